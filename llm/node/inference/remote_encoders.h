// Remote encoders: members that encode texts for an embedding model served here (llm/node/inference/encoder_slots.h is
// their side), if the owner wants that: `serve --spread`. A member's result has the same bits as this peer's.
//
//   NEW --asked to get ready--> it lacks the program, the memory or the permission: asked again after AGAIN_MS
//                           --> it fetches the model: asked again after a second
//                           --> READY: gets up to ENCODER_PORTIONS portions at a time, so that it never idles
//
// No request waits for a member: when there is nothing else left to do, this peer also encodes the texts that aren't
// back yet, and the first result counts. So a lost, late or silent member costs nothing more.
#ifndef LLM_NODE_INFERENCE_REMOTE_ENCODERS_H
#define LLM_NODE_INFERENCE_REMOTE_ENCODERS_H

#include <jansson.h>

#include "core/message.h"
#include "llm/node/inference/pipeline.h"

enum { REMOTE_ENCODERS_MAX = PIPELINE_PARTS_MAX - 1, ENCODER_PORTIONS = 2 };

struct remote_encoders;

struct remote_encoders_options {
    struct runtime *rt;
    const struct self *self;
    const struct own_machines *own;
    struct protocol *protocol;
    struct network *network;
    struct core_hash model;
    const struct pipeline_request *wish;  // maximum number of members, including this peer
    void (*wake)(void *context);          // there is something to send; called on any thread
    void *context;
};

// ---- for the loop ----
CORE_MUST_USE enum core_err remote_encoders_open(struct remote_encoders **out,
                                                 const struct remote_encoders_options *options);
// Ends all exchange. `for_good`: the model isn't served any more. Accepts NULL, like the functions below.
void remote_encoders_close(struct remote_encoders *h, bool for_good);
void remote_encoders_send(struct remote_encoders *h);
void remote_encoders_answer(struct remote_encoders *h, const struct core_id *from, const struct message *m);
void remote_encoders_member_lost(struct remote_encoders *h, const struct core_id *peer);
void remote_encoders_second(struct remote_encoders *h);
json_t *remote_encoders_json(const struct remote_encoders *h);  // names of the READY members

// ---- for any thread ----
// Number of portions that members could take now.
uint32_t remote_encoders_free(struct remote_encoders *h);
// Takes over `bytes` (llm/jobs/serve/texts.h), from malloc. False: no member is free, and the caller keeps them.
bool remote_encoders_give(struct remote_encoders *h, uint64_t serial, uint8_t *bytes, size_t size);

struct encoder_result {
    uint64_t serial;
    float *numbers;  // the caller frees it; NULL: there is no result
    size_t count;
};
bool remote_encoders_take(struct remote_encoders *h, struct encoder_result *out);

#endif
