// Pipeline stages: layers that this peer computes for members that answer with a model (llm/node/inference/pipeline.h
// is their side). There is one stage for each such member and model, filled by a worker. It has the keys and values of
// texts, which can all be computed again.
//
//   asked for layers -> OPENING the model -> READY for one session after another -> closed after STAGE_IDLE_MS without
//                       ^  |                 |   a request, or when told that it isn't needed
//                       |  chunks are missing: FETCHING those for these layers
//                       +--+-----------------+-- asked for others
//   asked for the layers' file only -> OPENING its head -> FETCHING it -> PREFETCHED, until the layers are requested
//
// Its layers use a GPU as a whole model does (placement.h), together with their keys and values; rows go in and out. A
// stage stays READY when it moves to another device, by choice or because the GPU failed. It has then lost its keys and
// values. It reports that for the next pass that needs them, and the answering peer sends the texts again.
//
// Loop's thread, except for the worker's part of a stage.
#ifndef LLM_NODE_INFERENCE_STAGES_H
#define LLM_NODE_INFERENCE_STAGES_H

#include <jansson.h>

#include "core/message.h"
#include "llm/jobs/serve/pass.h"
#include "llm/jobs/serve/route.h"
#include "node/compute/throttle.h"
#include "llm/node/inference/adapter_cache.h"
#include "llm/node/inference/placement.h"
#include "node/compute/worker.h"
#include "llm/node/inference/inference.h"
#include "llm/node/inference/partial_file.h"
#include "sched/placement.h"

struct work_parts;

enum { STAGES_MAX = 16, STAGES_OF_ONE = 4, STAGE_IDLE_MS = 600000, STAGE_PASSES_MAX = 2 * ROUTE_PASSES_MAX };

struct stage {
    struct stages *all;
    struct core_id head;  // the answering peer
    struct core_hash model;
    uint64_t session;
    uint64_t serial;     // serial of the last pass received
    uint32_t from, end;  // layers
    uint32_t longest;    // requested maximum tokens of a text; 0: ANSWER_CONTEXT
    enum { STAGE_FETCHING, STAGE_OPENING, STAGE_READY, STAGE_PREFETCHED, STAGE_FAILED } state;
    uint32_t prefetch_from, prefetch_end;  // layers that may be requested later; `end` is 0: none
    bool planned;                          // the chunks for these are known
    uint32_t passes, jobs;                 // number in the worker, including waiting passes
    // Passes whose adapter is missing, and those behind them, in order.
    struct stage_job *first;
    bool fetching;                                // the parameters of that adapter are being fetched
    struct core_hash adapter;                     // the last adapter that was found here
    struct core_hash fetched[ADAPTER_CACHE_MAX];  // adapters held for it, in order
    uint32_t fetched_next;
    bool added_file;  // this peer didn't have the model before
    uint32_t tries;   // attempts to fetch the chunks for these layers
    bool over;        // freed when its last job has ended ..
    bool ended;       // .. together with the model's file
    uint64_t used_ms;
    struct placement_choice choice;
    struct model_use use;
    // Set once it is READY:
    uint32_t layers, context;
    struct model_config config;
    uint64_t bytes;                // size of the model's file
    uint32_t held_from, held_end;  // layers on this peer ..
    uint32_t held_longest;         // .. for texts of up to `longest` tokens
    // ---- for the worker ----
    struct base *base;             // the complete file, if this peer has it ..
    struct partial_file *partial;  // .. or the parts that these layers need; belongs to the loop while FETCHING
    struct placement placement;
    uint64_t reset_us;  // when its GPU last had no room for all texts
    struct adapter_cache adapters;
};

struct stages {
    struct work_parts *parts;
    // One thread of the lowest priority computes all stages.
    struct worker worker;
    struct sched_lane lane;
    struct sched_lane_binding binding;
    struct throttle throttle;
    struct hip_device *device;  // the thread's; NULL until its first job
    struct stage *items[STAGES_MAX];
    uint32_t count;
};

void stages_asked(struct stages *all, const struct core_id *from, const struct message *m);
// Handles a pass. MALFORMED.
CORE_MUST_USE enum core_err stages_rows(struct stages *all, const struct core_id *from, const struct message *m);
void stages_second(struct stages *all);
// Does a stage use this model's file?
bool stages_use(const struct stages *all, const struct core_hash *model);
// For `status`: a list of {peer, id, object, layers, bytes, device, no_gpu}.
json_t *stages_json(const struct stages *all);
// Ends the worker; its jobs come back through the inbox, and then call stages_close, which frees everything.
void stages_stop(struct stages *all);
void stages_close(struct stages *all);

#endif
