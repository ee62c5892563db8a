// Server for `up --http PORT`: the live page and its data, on 127.0.0.1 and read-only. docs/reference/json.md, "HTTP".
//
// libmicrohttpd (node/look/http_library.h) parses requests. The loop waits for its epoll descriptor, and all its
// callbacks run inside http_process, so there is no other thread and no lock. Requests are answered from cached views
// (node/look/http_views.h), and a stream sends each view that has changed. So neither can affect the protocol, and a
// slow reader costs only one text.
//
//   request  HEADERS -> refused (Host, method, path) | answered | SUSPENDED until its view is ready -> answered
//   stream   SENDING a text -> the next view or event that it hasn't sent | SUSPENDED until there is one
//
// At most HTTP_CONNECTIONS are open, of which HTTP_STREAMS may be streams; further ones get 503. Loop's thread.
#ifndef NODE_LOOK_HTTP_H
#define NODE_LOOK_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"
#include "core/event.h"

struct http;
struct metrics;
struct node_failure;
struct zmq_pollitem_t;

enum { HTTP_CONNECTIONS = 128, HTTP_STREAMS = 64 };

// The parts that it shows, and callbacks for facts about the whole peer.
struct http_parts {
    struct runtime *rt;
    const struct protocol *protocol;
    const struct drivers *drivers;
    struct control_server *control;
    const char *(*unready)(void *context);  // why this peer can't serve others now; NULL: it can
    void (*metrics)(void *context, struct metrics *m, size_t problems);
    void *context;
};

// Listens; port 0 takes any free one. CORE_ERR_IN_USE, CORE_ERR_NOT_FOUND without libmicrohttpd, explained in `why`.
// From then on the peer's events pass through this part, which shows them.
CORE_MUST_USE enum core_err http_open(struct http **out, const struct http_parts *parts, uint16_t port,
                                      struct node_failure *why);
// These accept NULL: the peer has no page.
void http_close(struct http *h);
uint16_t http_port(const struct http *h);  // 0: no page
uint32_t http_streams(const struct http *h);
void http_frame(struct http *h, const char *json);  // a film's frame, as a stream event (docs/reference/json.md)
size_t http_pollitems(const struct http *h, struct zmq_pollitem_t *items);  // at most one
void http_process(struct http *h, bool readable);
uint64_t http_wait_ms(const struct http *h);

#endif
