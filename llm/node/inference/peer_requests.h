// Requests of other members of the mesh: layers (stages.h) and texts (encoder_slots.h) that this peer computes for
// them, and the model files that it keeps for that. Loop's thread.
#ifndef LLM_NODE_INFERENCE_PEER_REQUESTS_H
#define LLM_NODE_INFERENCE_PEER_REQUESTS_H

#include "llm/node/inference/encoder_slots.h"
#include "llm/node/inference/stages.h"

struct peer_requests {
    struct work_parts *parts;
    struct stages stages;
    struct encoder_slots slots;
};

void peer_requests_open(struct peer_requests *all, struct work_parts *parts);
// Is it a request, and not an answer to one of this peer's?
bool peer_requests_are(const struct message *m);
// MALFORMED.
CORE_MUST_USE enum core_err peer_requests_take(struct peer_requests *all, const struct core_id *from,
                                               const struct message *m);
void peer_requests_second(struct peer_requests *all);
// Deletes the least recently requested model file that isn't in use. False: there is none.
bool peer_requests_give_up(struct peer_requests *all);
// Ends the threads; after the jobs have come back through the inbox, call peer_requests_close.
void peer_requests_stop(struct peer_requests *all);
void peer_requests_close(struct peer_requests *all);

#endif
