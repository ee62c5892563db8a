// WORK_TRAIN: this peer's inner steps of a round, on one of its devices. The update's shards become blobs. If the run
// keeps inner state, the new one is pending. It is written to disk while the round goes on, so that the outer step
// needn't wait for it.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "core/json_values.h"
#include "gossip/reduce/tree.h"
#include "node/blobs.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/catalog.h"
#include "node/store/shared_store.h"
#include "llm/node/models/inner_steps.h"
#include "llm/node/train/residual_fetch.h"
#include "llm/node/train/shard_fetch.h"
#include "llm/node/train/work.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/models/tensor_files.h"

struct train_job {
    struct device_job device_job;
    struct work_parts *parts;  // for a worker: home and store only; the rest belongs to the loop
    struct work_train work;
    struct run_spec spec;
    struct run_text text;   // held
    struct snapshot *from;  // held; NULL: load `from_name`
    char from_name[RUN_FILE_NAME];
    struct run_inner *inner;  // output; NULL: the run keeps no inner state
    int8_t *update;           // out
    struct update_shards shards;
    struct shard_fetch data_shards;
    struct residual_fetch residual;  // for an audit
    _Atomic uint64_t began_us;       // begin of the steps; 0: not yet
    _Atomic uint32_t taken;          // number of steps taken; ..
    _Atomic uint64_t first_us;       // .. end of the first one, ..
    _Atomic uint64_t last_us;        // .. and of the last one
    _Atomic bool hurried;            // the others have finished: the steps so far are enough
    struct work_result result;
};

// Gets the initial inner state.
static enum core_err begin_inner(struct train_job *j)
{
    enum core_err err = run_inner_new(&j->inner, spec_model(&j->spec));
    if (err) return err;
    inner_state_reset(&j->inner->state);
    if (!j->work.fresh) {
        if (!j->from->inner) return CORE_ERR_NOT_FOUND;
        inner_state_copy(&j->inner->state, &j->from->inner->state);
        j->result.train.state_in = j->from->inner->hash;
    } else {
        j->result.train.state_in = inner_state_hash(&j->inner->state);
    }
    return CORE_ERR_OK;
}

static void note_step(void *context)
{
    struct train_job *j = context;
    const uint64_t now_us = node_clock_us();
    if (!atomic_load(&j->taken)) atomic_store(&j->first_us, now_us);
    atomic_store(&j->last_us, now_us);
    atomic_fetch_add(&j->taken, 1);
}

static enum core_err train(struct train_job *j, struct compute *compute)
{
    enum core_err err = CORE_ERR_OK;
    if (!j->from) {
        err = snapshot_load(&j->parts->rt->home, &j->work.run, j->from_name, spec_model(&j->spec), !j->work.fresh,
                            &j->from);
        if (err) return err;
        free(j->from->momentum);  // only the outer step needs it
        j->from->momentum = NULL;
    }
    if (j->work.carries) err = begin_inner(j);
    if (!err) err = run_text_enter_round(j->parts->store, &j->spec, j->work.round, &j->text);
    if (err) return err;
    j->update = malloc(j->work.elements);
    if (!j->update) return CORE_ERR_NO_MEMORY;
    struct inner_steps steps = {.spec = &j->spec,
                                .data = &j->text.data,
                                .round = j->work.round,
                                .steps = j->work.steps,
                                .slot = j->work.slot,
                                .windows = j->work.windows,
                                .most = j->work.most,
                                .share = j->work.share,
                                .params = j->from->params,
                                .exponents = j->work.exponents,
                                .sparse = j->work.sparse,
                                .state = j->inner ? &j->inner->state : NULL,
                                .update = j->update,
                                .cancelled = &j->device_job.job.cancelled,
                                .hurried = &j->hurried,
                                .step = note_step,
                                .step_context = j};
    struct train_result result;
    atomic_store(&j->began_us, node_clock_us());
    const uint32_t pretended_ms = j->parts->self->fault_step_ms;
    err =
        pretended_ms ? inner_steps_pretend(&steps, pretended_ms, &result) : inner_steps_take(&steps, compute, &result);
    if (err) return err;
    if (j->parts->self->fault_slow) sleep(3);
    if (j->parts->self->fault_update && !j->work.audit) inner_steps_spoil(&steps);
    j->result.train.update_root = tensors_hash_update(spec_model(&j->spec), j->update, NULL);
    if (j->inner) j->result.train.state_out = j->inner->hash = inner_state_hash(&j->inner->state);
    j->result.train.loss = result.loss;
    j->result.train.trace = steps.trace;
    j->result.train.tokens = result.tokens;
    j->result.train.weight = result.weight;
    j->result.train.text_root = j->text.own_root;
    j->result.train.text_tokens = j->text.data.train_size / data_token_size(spec_model(&j->spec));
    if (!j->work.audit) return update_shards_cut(j->parts, &j->spec, &j->work, j->update, &j->shards);
    if (!j->spec.may_be_sparse) return CORE_ERR_OK;
    return residual_fetch_digest(&j->residual, j->update, steps.cancelled, &j->result.train.digest);
}

static void train_run(struct device_job *device_job, struct compute *compute)
{
    device_job->job.err = train((struct train_job *)device_job, compute);
}

// After a failure of the device, only the initial parameters are kept.
static void train_undo(struct device_job *device_job)
{
    struct train_job *j = (struct train_job *)device_job;
    run_inner_release(j->inner);
    j->inner = NULL;
    free(j->update);
    j->update = NULL;
    update_shards_release(&j->shards);
}

// ---- storing the result ----

struct keep_job {
    struct worker_job job;
    struct work_parts *parts;
    const struct home *home;
    struct core_hash run;
    uint64_t round;
    struct run_inner *inner;  // held, or NULL
    int8_t *update;
    uint64_t elements;
};

static void keep_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct keep_job *k = (struct keep_job *)job;
    if (k->inner) job->err = run_inner_save(k->home, &k->run, k->round + 1, k->inner);
    char name[RUN_FILE_NAME];
    run_update_name(name, &k->run, k->round);
    // The update is only for verification by others; the round doesn't need it.
    if (k->update && !job->err)
        job->err = home_write(k->home, name, (struct slice){(const uint8_t *)k->update, k->elements});
}

static void inner_written(struct worker_job *job)
{
    struct keep_job *k = (struct keep_job *)job;
    struct work_parts *p = k->parts;
    struct local_run *run = runs_find(p->runs, &k->run);
    if (run && run->saving == job) run->saving = NULL;
    if (run && !job->err && k->inner) {
        char name[RUN_FILE_NAME];
        runs_inner_saved(run, &k->inner->hash);
        run_inner_name(name, &run->id, k->round + 1, &k->inner->hash);
        tensor_file_offer(p->catalog, &run->id, &k->inner->hash, name, CATALOG_INNER, k->round + 1,
                          spec_model(&run->spec));
    }
    // The disk was slower than the round: the newer state still has to be written.
    if (run && !job->err && run->pending && !runs_inner_is_saved(run, &run->pending->hash))
        work_keep_inner(p, run, NULL);
    if (run && run->applied) work_apply_kept(p, run, job->err);
    if (job->err == CORE_ERR_NO_SPACE) runtime_disk_failed(p->rt, job->err, "inner state");
    run_inner_release(k->inner);
    free(k->update);
    free(k);
}

void work_keep_inner(struct work_parts *p, struct local_run *run, int8_t *update)
{
    struct keep_job *k = run->saving ? NULL : calloc(1, sizeof *k);
    if (!k) {
        free(update);
        return;
    }
    k->job = (struct worker_job){.name = "keep", .priority = JOB_URGENT, .run = keep_run, .done = inner_written};
    k->parts = p;
    k->home = &p->rt->home;
    k->run = run->id;
    k->round = run->pending_round;
    if (run->pending) k->inner = run_inner_hold(run->pending);
    k->update = update;
    k->elements = run->spec.elements;
    run->saving = &k->job;
    worker_submit(&p->rt->io, &k->job);
}

static void train_done(struct worker_job *job)
{
    struct train_job *j = (struct train_job *)job;
    struct work_parts *p = j->parts;
    struct local_run *run = runs_find(p->runs, &j->work.run);
    if (run && run->training == job) {
        run->training = NULL;
        j->work.attempt = j->result.attempt = run->train_asked.attempt;
    }
    residual_fetch_end(&j->residual);
    if (run && j->device_job.device) run->device = j->device_job.device;
    if (job->err == CORE_ERR_NO_MEMORY && run && j->device_job.device)
        compute_why(&j->device_job.device->compute, run->trouble);
    if (!job->err && !j->work.audit) job->err = update_shards_put(p, &j->spec, &j->work, &j->shards, &j->result);
    if (!job->err && run && !j->work.audit) {
        char name[RUN_FILE_NAME];
        run->trouble[0] = 0;
        run_inner_release(run->pending);
        run->pending = j->inner;
        run->pending_round = j->work.round;
        j->inner = NULL;
        run->trained = true;
        run->train_asked = j->work;
        run->train_result = j->result;
        run_update_name(name, &run->id, j->work.round);
        tensor_file_offer(p->catalog, &run->id, &j->result.train.update_root, name, CATALOG_UPDATE, j->work.round,
                          spec_model(&run->spec));
        work_keep_inner(p, run, j->update);
        j->update = NULL;
    }
    j->result.err = job->err;
    // Work is cancelled only if it isn't needed any more.
    if (device_job_counts(&j->device_job)) work_done(p->protocol, &j->result);
    snapshot_release(j->from);
    run_inner_release(j->inner);
    update_shards_release(&j->shards);
    free(j->update);
    run_text_release(&j->text);
    free(j);
}

// An earlier request had the same result: only the attempt in the shards' keys may have changed.
static bool answered_before(struct work_parts *p, struct local_run *run, const struct work_train *w)
{
    struct work_train *a = &run->train_asked;
    if (!run->trained || w->audit || (w->carries && !run->pending) || run->pending_round != w->round) return false;
    if (a->round != w->round || a->slot != w->slot || a->shards != w->shards || a->fresh != w->fresh ||
        !hash_equal(&a->params_hash, &w->params_hash))
        return false;
    for (uint32_t s = 0; s < w->shards; s++) {
        struct blob_key key = {.run = w->run,
                               .round = w->round,
                               .attempt = a->attempt,
                               .kind = BLOB_CONTRIBUTION,
                               .shard = s,
                               .slot = w->slot};
        struct blob *blob = blobs_find(p->blobs, &key);
        if (!blob) return false;
        if (a->attempt == w->attempt) continue;
        key.attempt = w->attempt;
        if (blobs_put(p->blobs, &key, blob_hold(blob))) return false;
    }
    a->attempt = run->train_result.attempt = w->attempt;
    return true;
}

void work_train_hurry(struct local_run *run, const struct work_hurry *w)
{
    struct train_job *j = (struct train_job *)run->training;
    if (j && run->train_asked.round == w->round && !run->train_asked.audit) atomic_store(&j->hurried, true);
}

bool work_train_pace(const struct local_run *run, double *step_s)
{
    const struct train_job *j = (const struct train_job *)run->training;
    const uint32_t taken = j ? atomic_load(&j->taken) : 0;
    const uint64_t began_us = j ? atomic_load(&j->began_us) : 0;
    *step_s = 0;
    if (taken > 1) {
        *step_s = (double)(atomic_load(&j->last_us) - atomic_load(&j->first_us)) / 1e6 / (taken - 1);
        return *step_s > 0;
    }
    // The first step may include reading the model from disk.
    const uint64_t since_us = taken ? atomic_load(&j->last_us) : began_us, now_us = node_clock_us();
    if (since_us && now_us > since_us) *step_s = (double)(now_us - since_us) / (taken ? 1e6 : 2e6);
    return false;
}

json_t *work_train_steps_json(const struct local_run *run)
{
    const struct train_job *j = (const struct train_job *)run->training;
    if (!j || !atomic_load(&j->began_us)) return NULL;
    const struct work_train *w = &j->work;
    const uint32_t steps = w->most ? w->most : j->spec.epochs.count ? w->share.steps : w->steps.count;
    const uint32_t taken = atomic_load(&j->taken);
    double step_s;
    if (!work_train_pace(run, &step_s) && taken)
        step_s = (double)(atomic_load(&j->first_us) - atomic_load(&j->began_us)) / 1e6;
    const bool known = taken && step_s > 0;
    const double since_s = known ? (double)(atomic_load(&j->last_us) - atomic_load(&j->began_us)) / 1e6 : 0;
    const double running_s = (double)(node_clock_us() - atomic_load(&j->began_us)) / 1e6 - since_s;
    const double left_s = (steps - taken) * step_s - (running_s < step_s ? running_s : step_s);
    return json_pack("{s:I, s:b, s:i, s:i, s:o, s:o}", "round", (json_int_t)w->round + 1, "audit", w->audit, "taken",
                     (int)taken, "all", (int)steps, "tokens_per_s",
                     known ? json_number((double)w->windows * spec_model(&j->spec)->context / step_s) : json_null(),
                     "left_s", known ? json_number(left_s > 0 ? left_s : 0) : json_null());
}

static void submit_with_shards(void *context, enum core_err err)
{
    struct train_job *j = context;
    struct local_run *run = runs_find(j->parts->runs, &j->work.run);
    if (err) {
        j->device_job.job.err = err;
        train_done(&j->device_job.job);
        return;
    }
    if (run && !j->work.audit) shard_fetch_ahead(j->parts, run, j->work.round);
    devices_submit(j->parts->devices, &j->device_job);
}

void work_train_start(struct work_parts *p, struct local_run *run, const struct work_train *w)
{
    check(w->shards <= TREE_SHARD_MAX && w->elements == run->spec.elements);
    check(w->steps.count > 0);
    if (answered_before(p, run, w)) {
        work_done(p->protocol, &run->train_result);
        return;
    }
    struct work_result failed = {.kind = WORK_TRAIN, .run = w->run, .round = w->round, .attempt = w->attempt};
    failed.train.audit = w->audit;
    if (run->training) {
        // The same request is in progress; the result of any other one isn't needed any more.
        if (run->train_asked.round == w->round && hash_equal(&run->train_asked.params_hash, &w->params_hash) &&
            run->train_asked.fresh == w->fresh && run->train_asked.audit == w->audit &&
            run->train_asked.slot == w->slot && !atomic_load(&run->training->cancelled)) {
            run->train_asked.attempt = w->attempt;
            return;
        }
        atomic_store(&run->training->cancelled, true);
    }
    struct train_job *j = calloc(1, sizeof *j);
    failed.err = CORE_ERR_NO_MEMORY;
    if (!j || run->text.state != RUN_TEXT_READY) {
        if (j) failed.err = CORE_ERR_NOT_FOUND;
        free(j);
        work_done(p->protocol, &failed);
        return;
    }
    struct snapshot *from = runs_snapshot(run, w->round, &w->params_hash);
    if (from && !w->fresh && !from->inner) from = NULL;
    if (!from && run_spec_is_large(&run->spec))
        runs_snapshots_release(run);  // there is room for one round's parameters
    if (from)
        j->from = snapshot_hold(from);
    else if (!runs_snapshot_file(p->runs, &run->id, w->round, &w->params_hash, j->from_name)) {
        free(j);
        failed.err = CORE_ERR_NOT_FOUND;
        work_done(p->protocol, &failed);
        return;
    }
    j->device_job = (struct device_job){.job = {.name = "train"},
                                        .kind = SCHED_CLASS_TRAINING,
                                        .subject = run->id,
                                        .for_others = !id_equal(&run->spec.creator, &p->self->key.id),
                                        .gflop = compute_gflop(spec_model(&run->spec), w->steps.count) * w->windows /
                                                 spec_model(&run->spec)->batch,
                                        .memory_bytes = work_memory(p->bases, &run->spec, w->windows),
                                        .near = run->device,
                                        .run = train_run,
                                        .undo = train_undo,
                                        .finished = train_done};
    j->parts = p;
    j->work = *w;
    j->shards.slabs = p->devices->peers > 1 ? blobs_slabs(p->blobs) : NULL;
    j->spec = run->spec;
    j->text = run_text_hold(&run->text);
    j->result = failed;
    j->result.err = CORE_ERR_OK;
    run->training = &j->device_job.job;
    run->trained = false;
    run->train_asked = *w;
    if (w->audit) residual_fetch_begin(&j->residual, p, &j->spec, &j->work);
    shard_fetch_start(&j->data_shards, p, run, w->round, submit_with_shards, j);
}
