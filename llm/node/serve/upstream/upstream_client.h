// HTTP client for other programs' servers (`serve --from`), by libcurl on a thread of its own, so that neither the loop
// nor the API waits. It connects only to allowed addresses (upstream_address.h), checked for each connection after its
// name was resolved. It follows no redirects, uses no proxy, and sends no header but the server's key.
//
//   upstream_send -> WAITS -> FLOWS, once the server has answered -> ENDED or FAILED -> upstream_drop
//                                                                    upstream_drop at any time ends the connection
//
// Bytes that aren't fetched hold the server back. Any thread; `told` is called on the client's own.
#ifndef LLM_NODE_SERVE_UPSTREAM_UPSTREAM_CLIENT_H
#define LLM_NODE_SERVE_UPSTREAM_UPSTREAM_CLIENT_H

#include "llm/api/out.h"
#include "core/error.h"

enum { UPSTREAM_WHY_SIZE = 160, UPSTREAM_BEAT_MS = 5000 };

struct upstream_client;
struct upstream_call;
enum upstream_call_state { UPSTREAM_WAITS, UPSTREAM_FLOWS, UPSTREAM_ENDED, UPSTREAM_FAILED };

// `told`: a call has news, and every UPSTREAM_BEAT_MS while there are calls. NOT_FOUND: libcurl isn't installed, or is
// too old.
CORE_MUST_USE enum core_err upstream_client_open(struct upstream_client **out, void (*told)(void *context),
                                                 void *context);
void upstream_client_close(struct upstream_client *c);  // after all calls were dropped; accepts NULL

// Requests `path` of the server at `url` with `key` ("": none). An empty body: GET; otherwise POST, and `body` is taken
// over. NULL: no memory.
struct upstream_call *upstream_send(struct upstream_client *c, const char *url, const char *key, const char *path,
                                    struct text *body);
// Appends the new bytes to `out`. `status` is set from FLOWS on, `why` for FAILED.
enum upstream_call_state upstream_fetch(struct upstream_call *call, struct text *out, unsigned *status,
                                        char why[UPSTREAM_WHY_SIZE]);
void upstream_drop(struct upstream_call *call);

#endif
