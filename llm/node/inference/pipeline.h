// A served model with some layers on other peers (llm/node/inference/stages.h is their side). The route
// (llm/jobs/serve/route.h) and its messages belong to the loop; the model's thread submits passes and waits for them.
//
// The model's thread has several batches, so that several passes are in the pipeline: while the rows of one are with
// other peers, it computes another. Pieces of long texts are submitted ahead. So a single question keeps all peers
// busy, and a new one doesn't delay the others, since no batch waits for the pieces.
//
//   model's thread   divide: is there a path? -> submit: rows     computes other batches     take: rows, or begin anew
//   loop                                                   -> the first part -> .. -> the last part -> back
#ifndef LLM_NODE_INFERENCE_PIPELINE_H
#define LLM_NODE_INFERENCE_PIPELINE_H

#include <jansson.h>

#include "core/hash.h"
#include "core/message.h"
#include "mesh/identity/charter.h"
#include "llm/model/answer/batch.h"
#include "llm/model/answer/gpu_place.h"
#include "llm/model/config.h"
#include "llm/node/inference/pipeline_part.h"

struct devices;
struct gossip_member;
struct model_entry;
struct model_use;
struct network;
struct own_machines;
struct protocol;
struct runtime;
struct self;

enum { PIPELINE_ONLY_MAX = 32, PIPELINE_PARTS_MAX = 32, PIPELINE_BATCHES = 4 };

// Wishes for the placement of a model.
struct pipeline_request {
    uint32_t members;                        // minimum number of members, including this peer; 0: as few as possible
    struct core_id only[PIPELINE_ONLY_MAX];  // the only members to use, besides this peer
    uint32_t only_count;
};

// May this member read the model's questions? Without `only`, the owner's other machines and trusted members may.
bool pipeline_request_permits(const struct pipeline_request *wish, const struct self *self,
                              const struct own_machines *own, const struct gossip_member *m);

struct pipeline_options {
    struct runtime *rt;
    const struct self *self;
    const struct own_machines *own;
    struct protocol *protocol;
    struct network *network;
    struct devices *devices;
    const struct model_entry *model;
    const struct pipeline_request *wish;
    struct model_use *use;
    uint64_t memory_bytes;        // this peer's memory for it
    uint32_t context;             // maximum tokens of a text
    bool patient;                 // it was served before: works with fewer members until there are enough
    void (*wake)(void *context);  // there is something to send; called on the model's thread
    void *wake_context;
};

struct pipeline;

// ---- for the loop ----
CORE_MUST_USE enum core_err pipeline_open(struct pipeline **out, const struct pipeline_options *options);
// Releases the model's thread: from now on its calls fail.
void pipeline_stop(struct pipeline *s);
// Call it after that thread has ended. `for_good`: the model isn't served any more, and others don't need its file.
void pipeline_close(struct pipeline *s, bool for_good);
void pipeline_member_answer(struct pipeline *s, const struct core_id *from, const struct message *m);
void pipeline_member_lost(struct pipeline *s, const struct core_id *peer);
// Handles returned rows; false: they belong to another model.
bool pipeline_rows(struct pipeline *s, const struct core_id *from, const struct message *m);
void pipeline_tick(struct pipeline *s);
void pipeline_second(struct pipeline *s);
bool pipeline_busy(const struct pipeline *s);
void pipeline_send(struct pipeline *s);  // sends what the model's thread has submitted

// ---- for any thread ----
// Waits until the layers have been placed. From then on `told` is called when there is news for the model's thread.
// INTERRUPTED: it is being closed. FAILED, with `why` (CONFIG_WHY_SIZE bytes).
CORE_MUST_USE enum core_err pipeline_wait(struct pipeline *s, void (*told)(void *runner), void *runner, char *why);
// Gets this peer's layers. WOULD_BLOCK: other peers are being looked for. INTERRUPTED, FAILED.
CORE_MUST_USE enum core_err pipeline_divide(struct pipeline *s, struct answer_division *out);
// Sends a batch's rows through the other layers, and returns at once. The rows belong to the pipeline until they are
// taken.
void pipeline_submit(struct pipeline *s, uint32_t batch, const struct batch_handoff *leave);
// False: they aren't back. `err` WOULD_BLOCK: this division has ended.
bool pipeline_take(struct pipeline *s, uint32_t batch, enum core_err *err);
// The present path, this peer first; returns the number of its parts, 0: there is none yet.
uint32_t pipeline_path(struct pipeline *s, struct pipeline_part *out, uint32_t most);
// For the loop: sets this peer's present memory for the model, and gets the size of the layers that no member has
// memory for.
void pipeline_room(struct pipeline *s, uint64_t memory);
uint64_t pipeline_missing(const struct pipeline *s);

#endif
