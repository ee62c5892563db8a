// Encoder slots: this peer encodes texts for members that serve an embedding model (remote_encoders.h is their side).
// It stores nothing of these texts.
//
//   asked -> the model's file is missing: FETCHING it, which is reported, and nothing is encoded
//         -> the model's runner (read_requests.h) opens it and encodes the texts -> the results are returned
//   without a request for ENCODER_SLOTS_IDLE_MS the model is closed; its file stays in the cache (peer_model_cache.h)
//
// Loop's thread.
#ifndef LLM_NODE_INFERENCE_ENCODER_SLOTS_H
#define LLM_NODE_INFERENCE_ENCODER_SLOTS_H

#include "core/message.h"
#include "llm/node/inference/inference.h"
#include "llm/node/inference/read_requests.h"

struct work_parts;

enum { ENCODER_SLOTS_MAX = 4, ENCODER_SLOTS_IDLE_MS = 600000, ENCODER_SLOTS_JOBS_MAX = 64, ENCODER_SLOTS_OF_ONE = 4 };

// A slot: a model, and where it runs.
struct encoder_slot {
    struct encoder_slots *all;  // NULL: unused
    struct core_hash model;
    bool fetching;
    bool ends;  // its runner is ending
    uint32_t jobs;
    uint64_t used_ms;
    struct runner *runner;  // NULL: not opened yet
    struct model_use use;
    struct placement_choice choice;
};

// Texts that are being encoded for a member.
struct encoder_job {
    struct encoder_slot *at;
    struct core_id from;
    uint64_t serial;
    struct read_request *request;
};

struct encoder_slots {
    struct work_parts *parts;
    struct encoder_slot items[ENCODER_SLOTS_MAX];
    struct encoder_job jobs[ENCODER_SLOTS_JOBS_MAX];
    uint32_t job_count;
};

// MALFORMED.
CORE_MUST_USE enum core_err encoder_slots_asked(struct encoder_slots *all, const struct core_id *from,
                                                const struct message *m);
void encoder_slots_second(struct encoder_slots *all);
void encoder_slots_close(struct encoder_slots *all);

#endif
