// Repeats an answer to compare it with a receipt (receipt.h): a request without a client, whose result waits in the
// API. Any thread.
#ifndef LLM_NODE_SERVE_HTTP_REPLAY_H
#define LLM_NODE_SERVE_HTTP_REPLAY_H

#include <jansson.h>

#include "llm/api/request.h"
#include "core/bytes.h"

struct api;

struct replayed {
    bool same;
    uint32_t tokens;
    json_t *texts;  // list of the answers' texts; the caller gets the reference
};

// Returns its number; 0: the request isn't possible, and `why` has the reason.
uint64_t replay_begin(struct api *a, const json_t *receipt, struct slice request, struct request_error *why);
// True: it has ended and is freed. `why->status` 0: `out` has the result; else `why` has the error.
bool replay_take(struct api *a, uint64_t number, struct replayed *out, struct request_error *why);
// Drops a request; accepts the number of one that has ended.
void replay_drop(struct api *a, uint64_t number);

#endif
