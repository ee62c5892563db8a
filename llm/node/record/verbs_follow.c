// The verb record_follow: renews a follower's claim on a run's parameters (llm/node/models/followers.h), and reports
// how far the run is, and how large its record will be.
#include <stdlib.h>

#include "core/json_values.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/node/models/finished_runs.h"
#include "llm/node/models/followers.h"
#include "llm/node/models/run_names.h"
#include "llm/node/record/verbs.h"
#include "llm/record/story.h"
#include "node/clock.h"
#include "node/parts.h"
#include "node/runtime.h"
#include "mesh/store/object.h"

// Beside its parameters, a round takes an index, and entries and signatures for each member.
enum { INDEX_BYTES_A_TENSOR = 8 + CORE_HASH_SIZE, LOG_BYTES_A_MEMBER = 600, LOG_BYTES = 800 };

// 0: this peer doesn't have it yet.
static uint64_t stored_bytes(struct shared_store *store, const struct core_hash *root)
{
    struct object_index index;
    pthread_mutex_lock(&store->mutex);
    const enum core_err err = object_open(store->store, root, &index);
    pthread_mutex_unlock(&store->mutex);
    if (err) return 0;
    const uint64_t size = index.size;
    object_index_free(&index);
    return size;
}

static void add_sizes(json_t *answer, struct work_parts *p, const struct run_status *status)
{
    const struct run_spec *spec = status->spec;
    const char *lacks = record_run_lacks(spec);
    if (!lacks && run_spec_carries(spec)) lacks = "its trainers carry state of their own from round to round";
    const uint64_t params = tensors_parameters(spec_model(spec)) * sizeof(float);
    const uint64_t index = (uint64_t)spec->tensors * INDEX_BYTES_A_TENSOR;
    const uint64_t log = LOG_BYTES + (uint64_t)status->head->member_count * LOG_BYTES_A_MEMBER;
    const uint64_t base = spec->has_base ? stored_bytes(p->store, &spec->base) : 0;
    json_object_update_new(answer, json_pack("{s:s?, s:I, s:I, s:I}", "lacks", lacks, "params_bytes",
                                             (json_int_t)(params + index), "log_bytes", (json_int_t)log, "stored_bytes",
                                             (json_int_t)(stored_bytes(p->store, &spec->dataset) + base)));
}

// False: the session has failed.
static bool claim(struct work_parts *p, struct session *s, const struct run_status *status)
{
    const char *follower = session_text(s, "follower");
    if (!follower) return true;
    const bool ends = session_flag(s, "ends");
    const uint64_t round = ends ? FOLLOWERS_NO_ROUND : session_count(s, "from_round", 0);
    const enum core_err err =
        followers_claim(&p->rt->home, &status->run, strtoull(follower, NULL, 16), round, node_wall_s());
    if (!err && ends) finished_runs_trim(p->runs, &status->run, status->head->round);
    if (err == CORE_ERR_LIMIT)
        session_fail(s, err, "resume one of their folders, or wait a day", "the run has %d followers", FOLLOWERS_MAX);
    else if (err)
        session_fail(s, err, "check the home's disk", "the follower can't be noted: %s", core_error_text(err));
    return !err;
}

void verb_record_follow(struct work_parts *p, struct session *s)
{
    struct local_run *run;
    struct run_status status;
    if (!run_resolve(p->runs, s, &run, &status)) return;
    if (!status.head) {
        session_fail(s, CORE_ERR_NOT_FOUND, "wait until this peer has caught up ('mycel runs')",
                     "no round of that run is known here");
        return;
    }
    if (!claim(p, s, &status)) return;
    const struct job *job = peer_job_find(p->protocol->peer, &status.run, &train_kind);
    json_t *answer = json_pack("{s:o, s:I, s:I, s:I}", "run", json_hash(&status.run), "entries",
                               (json_int_t)chain_count(job->chain) + 1, "round", (json_int_t)status.head->round,
                               "rounds", (json_int_t)manifest_rounds(status.head, status.spec));
    if (session_flag(s, "sizes")) add_sizes(answer, p, &status);
    session_end(s, 0, answer);
}
