#include "llm/node/train/replay.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/epochs.h"
#include "runs/train/line.h"
#include "node/compute/devices.h"
#include "llm/node/train/train_data.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/store/shared_store.h"
#include "node/store/transfers.h"
#include "llm/node/models/inner_steps.h"
#include "llm/node/train/residual_fetch.h"
#include "llm/node/train/shard_fetch.h"
#include "mesh/store/object.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/models/tensor_files.h"

struct replay {
    struct device_job job;  // first
    struct work_parts *parts;
    struct replay_task task;
    enum replay_stage stage;
    bool waiting;    // for a transfer
    bool computing;  // on a device: `task.run` belongs to the loop, the fields below to the thread
    bool cancelled;
    bool fetched[REPLAY_STAGES];                          // fetched into the store, to be removed again
    struct core_hash data_shards[DATA_SHARDS_WIDTH_MAX];  // the same
    uint32_t data_shard_count;
    struct core_hash run;
    struct run_spec spec;
    struct run_text text;                          // held while it computes
    char params_name[RUN_FILE_NAME];               // "": in the store
    bool inner_here;                               // in the run's folder; false: in the store
    struct core_hash tensors[CONFIG_TENSORS_MAX];  // tensors of the computed update
    bool checks_shards;
    struct work_train unit;  // as far as its shards depend on it
    struct residual_fetch residual;
    struct replay_result result;
};

// ---- on the device's thread ----

static enum core_err load_params(struct replay *r, float *params)
{
    const struct core_hash *wanted = &r->task.manifest.params;
    if (!r->params_name[0]) {
        enum core_err err = shared_store_vector(r->parts->store, wanted, spec_model(&r->spec), params);
        if (err) return err;
        struct core_hash hash = tensors_hash(spec_model(&r->spec), params, NULL);
        return hash_equal(&hash, wanted) ? CORE_ERR_OK : CORE_ERR_VERIFY_FAILED;
    }
    struct snapshot *s;
    enum core_err err = snapshot_load(&r->parts->rt->home, &r->run, r->params_name, spec_model(&r->spec), false, &s);
    if (err) return err;
    memcpy(params, s->params, r->spec.elements * sizeof *params);
    snapshot_release(s);
    return CORE_ERR_OK;
}

static enum core_err load_inner(struct replay *r, struct inner_state *state)
{
    const struct commit *commit = &r->task.commit;
    inner_state_reset(state);
    if (commit->fresh) return CORE_ERR_OK;
    uint8_t *bytes = NULL;
    size_t size = 0, limit = (size_t)inner_state_size(spec_model(&r->spec));
    char name[RUN_FILE_NAME];
    run_inner_name(name, &r->run, commit->round, &commit->state_in);
    enum core_err err = r->inner_here ? home_read(&r->parts->rt->home, name, limit, &bytes, &size)
                                      : shared_store_bytes(r->parts->store, &commit->state_in, limit, &bytes, &size);
    if (!err) err = inner_state_decode((struct slice){bytes, size}, state);
    free(bytes);
    if (err) return err;
    struct core_hash hash = inner_state_hash(state);
    return hash_equal(&hash, &commit->state_in) ? CORE_ERR_OK : CORE_ERR_VERIFY_FAILED;
}

// A text that stays on this peer is converted again, and must match the commitment in the commit.
static enum core_err find_own_text(struct replay *r)
{
    struct commit_text said;
    struct train_data d = {.home = &r->parts->rt->home, .file = {.fd = -1}};
    if (r->text.state != RUN_TEXT_READY) {
        enum core_err err = train_data_make(&d, r->parts->store, r->parts->bases, &r->spec, r->result.why);
        r->text = d.text;
        d.text = (struct run_text){0};
        train_data_free(&d);
        if (err) return err;
    }
    if (commit_text_get(&r->task.commit, &said) && hash_equal(&said.root, &r->text.own_root)) return CORE_ERR_OK;
    snprintf(r->result.why, sizeof r->result.why, "'%s' has changed since the run", r->spec.own_text);
    return CORE_ERR_NOT_FOUND;
}

static enum core_err check_shards(struct replay *r, const int8_t *update)
{
    struct core_hash digest;
    const enum core_err err = residual_fetch_digest(&r->residual, update, &r->job.job.cancelled, &digest);
    if (!err) r->result.shards = update_compare(&r->task.commit, &digest);
    return err;
}

static enum core_err take_steps(struct replay *r, struct compute *compute)
{
    struct inner_state state = {0};
    const bool carries = run_spec_carries(&r->spec);
    float *params = calloc(r->spec.elements, sizeof *params);
    int8_t *update = malloc(r->spec.elements);
    enum core_err err = params && update ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err && r->spec.own_text[0])
        err = find_own_text(r);
    else if (!err && r->text.state != RUN_TEXT_READY)
        err = run_text_open(r->parts->store, &r->spec, &r->text);
    if (!err) err = run_text_enter_round(r->parts->store, &r->spec, r->task.commit.round, &r->text);
    if (!err && carries) err = inner_state_open(&state, spec_model(&r->spec));
    if (!err) err = load_params(r, params);
    if (!err && carries) err = load_inner(r, &state);
    if (!err) {
        struct train_result result;
        struct inner_steps steps = {.spec = &r->spec,
                                    .data = &r->text.data,
                                    .round = r->task.commit.round,
                                    .steps = manifest_steps(&r->task.manifest, &r->spec),
                                    .slot = r->task.commit.slot,
                                    .windows = pace_windows(&r->task.manifest, &r->spec, r->task.commit.slot),
                                    .most = commit_steps(&r->task.commit),
                                    .share = epochs_share(&r->task.manifest, &r->spec, r->task.commit.slot),
                                    .params = params,
                                    .exponents = r->task.manifest.exponents,
                                    .sparse = r->task.manifest.sparse,
                                    .state = carries ? &state : NULL,
                                    .update = update,
                                    .cancelled = &r->job.job.cancelled};
        err = inner_steps_take(&steps, compute, &result);
    }
    if (!err) r->result.root = tensors_hash_update(spec_model(&r->spec), update, r->tensors);
    if (!err && r->checks_shards) err = check_shards(r, update);
    if (!err && carries) {
        const struct core_hash left = inner_state_hash(&state);
        r->result.state_differs = !hash_equal(&left, &r->task.commit.state_out);
    }
    if (state.m) inner_state_close(&state);
    free(params);
    free(update);
    return err;
}

static void steps_run(struct device_job *job, struct compute *compute)
{
    struct replay *r = (struct replay *)job;
    job->job.err = take_steps(r, compute);
    if (job->job.err == CORE_ERR_NO_MEMORY) compute_why(compute, r->result.why);
    // The CPU's secondary thread does no training otherwise, so its memory is freed.
    if (!compute->place.gpu) compute_shut(compute);
}

static void steps_undo(struct device_job *job)
{
    ((struct replay *)job)->result.why[0] = 0;
}

// ---- end of a replay ----

static void end(struct replay *r, enum replay_trouble trouble, enum core_err err)
{
    struct work_parts *p = r->parts;
    check(!r->computing);
    r->result.trouble = trouble;
    r->result.err = err;
    r->result.stage = r->stage;
    if (!r->cancelled) r->task.ended(r->task.context, &r->result);
    transfers_cancel(p->transfers, r);
    const struct core_hash *const roots[REPLAY_STAGES] = {[REPLAY_PARAMS] = &r->task.manifest.params,
                                                          [REPLAY_STATE] = &r->task.commit.state_in,
                                                          [REPLAY_UPDATE] = &r->task.commit.update_root};
    pthread_mutex_lock(&p->store->mutex);
    for (int i = 0; i < REPLAY_STAGES; i++) {
        bool spare = !roots[i] || !r->fetched[i] || object_pinned(p->store->store, roots[i]);
        if (!spare && object_remove(p->store->store, roots[i]) != CORE_ERR_OK)
            event_emit(&p->rt->events, "problem.store", EV_HASH("object", roots[i]));
    }
    pthread_mutex_unlock(&p->store->mutex);
    for (uint32_t i = 0; i < r->data_shard_count; i++) shard_fetch_remove(p->store, &r->data_shards[i]);
    free(r);
}

// The committed update has arrived: the roots of its parts show the first tensor that differs.
static void find_difference(struct replay *r)
{
    struct shared_store *s = r->parts->store;
    struct object_index index;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open(s->store, &r->task.commit.update_root, &index);
    pthread_mutex_unlock(&s->mutex);
    if (err) return;
    for (uint32_t i = 0; i < index.part_count && i < r->spec.tensors && !r->result.differs; i++) {
        const struct object_part *part = &index.parts[i];
        struct core_hash chunks = hash_merkle_root(index.chunks + part->first, part->count);
        struct core_hash root = hash_part(part->size, &chunks);
        if (hash_equal(&root, &r->tensors[i])) continue;
        r->result.differs = true;
        r->result.tensor = i;
        r->result.committed_tensor = root;
        r->result.replayed_tensor = r->tensors[i];
    }
    object_index_free(&index);
}

static void go_on(struct replay *r);

static void steps_finished(struct worker_job *job)
{
    struct replay *r = (struct replay *)job;
    r->computing = false;
    residual_fetch_end(&r->residual);
    run_text_release(&r->text);
    r->result.equal = !job->err && hash_equal(&r->result.root, &r->task.commit.update_root);
    if (job->err || r->cancelled || r->result.equal) {
        end(r, job->err ? REPLAY_NOT_TAKEN : REPLAY_DONE, job->err);
        return;
    }
    r->stage = REPLAY_UPDATE;
    go_on(r);
}

static void submit(struct replay *r)
{
    const uint32_t windows = pace_windows(&r->task.manifest, &r->spec, r->task.commit.slot);
    r->job = (struct device_job){.job = {.name = "replay"},
                                 .kind = SCHED_CLASS_OTHER,
                                 .subject = r->run,
                                 .gflop = compute_gflop(spec_model(&r->spec), commit_steps(&r->task.commit)),
                                 .memory_bytes = work_memory(r->parts->bases, &r->spec, windows),
                                 .aside = true,
                                 .run = steps_run,
                                 .undo = steps_undo,
                                 .finished = steps_finished};
    if (r->task.run->text.state == RUN_TEXT_READY) r->text = run_text_hold(&r->task.run->text);
    r->checks_shards = r->spec.may_be_sparse && update_work_of(&r->task.manifest, &r->task.commit, &r->unit);
    r->unit.patience_ms = line_residual_ms(&r->task.manifest);
    if (r->checks_shards) residual_fetch_begin(&r->residual, r->parts, &r->spec, &r->unit);
    r->computing = true;
    devices_submit(r->parts->devices, &r->job);
}

// ---- fetching data ----

static void fetched(void *context, enum core_err err)
{
    struct replay *r = context;
    check(r->waiting);
    r->waiting = false;
    r->fetched[r->stage] = true;
    if (r->stage == REPLAY_UPDATE) {
        if (!err) find_difference(r);
        end(r, REPLAY_DONE, CORE_ERR_OK);
        return;
    }
    if (err) {
        end(r, REPLAY_NOT_FETCHED, err);
        return;
    }
    if (r->stage != REPLAY_TEXT || !spec_shards(&r->spec)->count) r->stage++;
    go_on(r);
}

static void fetch(struct replay *r, const struct core_hash *root, const struct core_id *from)
{
    r->waiting = true;
    enum core_err err = transfers_start(r->parts->transfers, root, from, fetched, r);
    if (!err) return;
    r->waiting = false;
    end(r, REPLAY_NOT_ASKED, err);
}

static void report_progress(struct replay *r, enum replay_source source)
{
    r->task.progress(r->task.context, r->stage, source);
}

// True: the parameters are here; false: they are being fetched, or the replay has ended.
static bool find_params(struct replay *r)
{
    const struct core_hash *params = &r->task.manifest.params;
    bool here = runs_snapshot_file(r->parts->runs, &r->task.run->id, r->task.commit.round, params, r->params_name);
    report_progress(r, here ? REPLAY_HERE : REPLAY_FETCHED);
    if (here) return true;
    r->params_name[0] = 0;
    fetch(r, params, NULL);
    return false;
}

// The member to ask first for data that only the trainer has.
static const struct core_id *trainer_of(const struct replay *r)
{
    const struct core_id *trainer = &r->task.commit.trainer;
    return id_equal(trainer, &r->parts->self->key.id) ? NULL : trainer;
}

static bool find_state(struct replay *r)
{
    const struct commit *commit = &r->task.commit;
    char name[RUN_FILE_NAME];
    run_inner_name(name, &r->run, commit->round, &commit->state_in);
    r->inner_here = home_has(&r->parts->rt->home, name);
    report_progress(r, commit->fresh ? REPLAY_FRESH : r->inner_here ? REPLAY_HERE : REPLAY_FETCHED);
    if (commit->fresh || r->inner_here) return true;
    fetch(r, &commit->state_in, trainer_of(r));
    return false;
}

// Gets a shard of the round that the store lacks. False: there is none.
static bool lacks_data_shard(struct replay *r, struct core_hash *root)
{
    const struct data_shards *shards = spec_shards(&r->spec);
    struct slice list = {0};
    uint8_t *bytes = shards->count ? run_text_read_list(r->parts->store, &r->spec.dataset, &list.size) : NULL;
    bool lacks = false;
    list.data = bytes;
    for (uint32_t i = 0; bytes && run_spec_fits_list(&r->spec, list) && i < shards->width && !lacks; i++) {
        *root = run_spec_shard(&r->spec, list, data_shards_first(shards, r->task.commit.round) + i);
        lacks = !shared_store_has(r->parts->store, root);
    }
    free(bytes);
    return lacks;
}

static bool find_text(struct replay *r)
{
    bool here = r->spec.own_text[0] || r->task.run->text.state == RUN_TEXT_READY ||
                shared_store_has(r->parts->store, &r->spec.dataset);
    struct core_hash wanted = r->spec.dataset;
    if (here && r->data_shard_count < DATA_SHARDS_WIDTH_MAX && lacks_data_shard(r, &wanted)) {
        r->data_shards[r->data_shard_count++] = wanted;
        here = false;
    }
    report_progress(r, here ? REPLAY_HERE : REPLAY_FETCHED);
    if (!here) fetch(r, &wanted, NULL);
    return here;
}

static void go_on(struct replay *r)
{
    if (r->stage == REPLAY_PARAMS) {
        if (!find_params(r)) return;
        r->stage = REPLAY_STATE;
    }
    if (r->stage == REPLAY_STATE) {
        if (!find_state(r)) return;
        r->stage = REPLAY_TEXT;
    }
    if (r->stage == REPLAY_TEXT) {
        if (!find_text(r)) return;
        r->stage = REPLAY_STEPS;
    }
    if (r->stage == REPLAY_STEPS) {
        report_progress(r, REPLAY_HERE);
        submit(r);
        return;
    }
    report_progress(r, REPLAY_FETCHED);
    fetch(r, &r->task.commit.update_root, trainer_of(r));
}

enum core_err replay_start(struct replay **out, struct work_parts *p, const struct replay_task *task)
{
    check(task->run && task->run->has_spec && task->progress && task->ended);
    struct replay *r = *out = calloc(1, sizeof *r);
    if (!r) return CORE_ERR_NO_MEMORY;
    r->parts = p;
    r->task = *task;
    r->run = task->run->id;
    r->spec = task->run->spec;
    go_on(r);
    return CORE_ERR_OK;
}

bool replay_waits(const struct replay *r)
{
    return r->waiting;
}

void replay_cancel(struct replay *r)
{
    check(!r->cancelled);
    r->cancelled = true;
    if (r->computing)
        atomic_store(&r->job.job.cancelled, true);
    else
        end(r, REPLAY_NOT_TAKEN, CORE_ERR_INTERRUPTED);
}
