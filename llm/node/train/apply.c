// WORK_APPLY: the outer step, on one of the devices. It computes new parameters from the sums, their hash, the next
// exponents and, if requested, the held-out loss. The result is reported once the parameters and their inner state are
// durable.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/sum.h"
#include "gossip/reduce/tree.h"
#include "runs/train/program/program_update.h"
#include "runs/train/update/compress.h"
#include "llm/model/outer.h"
#include "node/blobs.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "llm/node/train/work.h"
#include "llm/node/models/model_kernels.h"
#include "runs/train/update_code.h"

struct apply_job {
    struct device_job device_job;
    struct work_parts *parts;  // for a worker: home only
    struct work_apply work;
    struct run_spec spec;
    struct run_text text;   // held; empty if this peer lacks it
    struct snapshot *from;  // held; NULL: load `from_name`
    char from_name[RUN_FILE_NAME];
    struct run_inner *inner;            // held, with keep_inner
    struct blob *sums[TREE_SHARD_MAX];  // held
    struct snapshot *to;                // output; at first a state to overwrite, or NULL
    struct program_outer *program;      // in a run of programs
    struct work_result result;
};

enum { STEP_BLOCK = 1 << 17 };  // elements processed at a time

struct block {
    uint64_t first, count;  // range of the flat vector
    const uint8_t *sums;
};

// One block of a shard: copies the old values and adds the update while the block is in the cache.
static enum core_err step_block(struct apply_job *j, const struct outer_step *outer, int64_t *sums,
                                const struct block *b, int64_t *largest)
{
    const struct snapshot *from = j->from;
    const size_t bytes = b->count * sizeof(float);
    if (from) {
        memcpy(j->to->params + b->first, from->params + b->first, bytes);
        if (j->to->momentum && from->momentum) memcpy(j->to->momentum + b->first, from->momentum + b->first, bytes);
        if (j->to->momentum && !from->momentum) memset(j->to->momentum + b->first, 0, bytes);
    }
    enum core_err err = sum_unpack(sums, b->sums, j->work.bits, b->count);
    if (!err && j->program) return program_outer_apply(j->program, sums, b->count, j->to->params, j->to->momentum);
    return err ? err : outer_apply(outer, sums, b->first, b->count, j->to->params, j->to->momentum, largest);
}

static enum core_err step_shards(struct apply_job *j, const struct outer_step *outer, int64_t *sums, int64_t *largest)
{
    const struct work_apply *w = &j->work;
    for (uint32_t s = 0; s < w->shards; s++) {
        const struct shard_span span = update_shard_span(&j->spec, w->shards, s);
        if (j->sums[s]->size != sum_bytes(w->bits, span.elements)) return CORE_ERR_MALFORMED;
        if (j->program && sum_unpack(j->program->prefix, j->sums[s]->data, w->bits, span.prefix))
            return CORE_ERR_MALFORMED;
        for (uint64_t at = 0; at < span.count; at += STEP_BLOCK) {
            struct block b = {.first = span.first + at,
                              .count = span.count - at < STEP_BLOCK ? span.count - at : STEP_BLOCK};
            b.sums = j->sums[s]->data + sum_bytes(w->bits, span.prefix + at);
            enum core_err err = step_block(j, outer, sums, &b, largest);
            if (err) return err;
        }
    }
    return CORE_ERR_OK;
}

static enum core_err begin_program_step(struct apply_job *j)
{
    free(j->program);
    j->program = calloc(1, sizeof *j->program);
    if (!j->program) return CORE_ERR_NO_MEMORY;
    j->program->spec = &j->spec;
    j->program->exponents = j->work.exponents;
    return CORE_ERR_OK;
}

static enum core_err step(struct apply_job *j, struct compute *compute, int64_t *largest)
{
    struct outer_step outer = {.config = spec_model(&j->spec),
                               .rate = j->spec.hyper.outer_rate,
                               .momentum = j->spec.hyper.outer_momentum,
                               .weight = j->work.weight,
                               .exponents = j->work.exponents};
    struct hip_device *device;
    int64_t *sums = malloc(STEP_BLOCK * sizeof *sums);
    enum core_err err = sums ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err && run_is_program(&j->spec)) err = begin_program_step(j);
    // Copying everything to a GPU would take longer than the step on this thread.
    const bool uses_device = !compute->place.gpu && !j->program;
    if (!err && uses_device) err = compute_device(compute, HIP_USE_TRAINING, &device);
    if (!err && uses_device) err = hip_stream_open(device, &outer.cpu);
    if (!err) err = step_shards(j, &outer, sums, largest);
    if (outer.cpu) hip_stream_close(outer.cpu);
    free(sums);
    return err;
}

static enum core_err evaluate(struct apply_job *j, struct compute *compute)
{
    const struct held_out h = {.params = j->to->params,
                               .data = &j->text.data,
                               .part = {.windows = RUN_VAL_WINDOWS, .stride = 1},
                               .cancelled = &j->device_job.job.cancelled};
    uint64_t read;
    enum core_err err = work_held_out_loss(compute, &j->spec, &h, &read, &j->result.apply.val_loss);
    j->result.apply.evaluated = !err && read > 0;
    return err;
}

static enum core_err apply(struct apply_job *j, struct compute *compute)
{
    const struct work_apply *w = &j->work;
    enum core_err err = CORE_ERR_OK;
    if (!j->from)
        err = snapshot_load(&j->parts->rt->home, &w->top.run, j->from_name, spec_model(&j->spec), false, &j->from);
    // A whole model's state is changed in place: no other job has this copy.
    if (!err && run_spec_is_large(&j->spec) && !j->from->has_inner &&
        !j->from->momentum == !(j->spec.hyper.outer_momentum > 0)) {
        j->to = j->from;
        j->from = NULL;
    }
    if (!err && !j->to) err = snapshot_new(&j->to, w->elements, j->spec.hyper.outer_momentum > 0);
    if (err) return err;
    int64_t largest[CONFIG_TENSORS_MAX] = {0};
    err = step(j, compute, largest);
    if (err) return err;
    j->to->round = w->round + 1;
    j->to->attempt = w->attempt;
    struct home_making file;
    err = snapshot_save_begin(&j->parts->rt->home, &w->top.run, j->to, &file);
    if (err) return err;
    j->to->params_hash = tensors_hash(spec_model(&j->spec), j->to->params, NULL);
    j->to->outer_hash = outer_hash(spec_model(&j->spec), j->spec.hyper.outer_momentum, j->to->momentum);
    if (j->inner) {
        j->to->has_inner = true;
        j->to->inner_hash = j->inner->hash;
        j->to->inner = run_inner_hold(j->inner);
    }
    j->result.apply.params_hash = j->to->params_hash;
    j->result.apply.outer_hash = j->to->outer_hash;
    if (j->program)
        program_outer_exponents(j->program, j->result.apply.exponents);
    else
        compress_next_exponents(tensors_count(spec_model(&j->spec)), run_spec_update_bits(&j->spec, w->sparse),
                                run_spec_wire_bits(&j->spec), w->exponents, largest, w->weight,
                                j->result.apply.exponents);
    err = snapshot_save_end(&file, j->to);
    if (!err && w->evaluate) err = evaluate(j, compute);
    return err;
}

static void apply_run(struct device_job *device_job, struct compute *compute)
{
    device_job->job.err = apply((struct apply_job *)device_job, compute);
}

// The device failed during the evaluation: repeats the step, too.
static void apply_undo(struct device_job *device_job)
{
    struct apply_job *j = (struct apply_job *)device_job;
    snapshot_release(j->to);
    j->to = NULL;
}

static void finish(struct work_parts *p, struct local_run *run, struct apply_job *j)
{
    if (!j->device_job.job.err && run) {
        runs_snapshot_add(p->runs, run, j->to);
        j->to = NULL;
    }
    j->result.err = j->device_job.job.err;
    if (device_job_counts(&j->device_job)) work_done(p->protocol, &j->result);
    snapshot_release(j->from);
    snapshot_release(j->to);
    run_inner_release(j->inner);
    for (int s = 0; s < TREE_SHARD_MAX; s++) blob_release(j->sums[s]);
    run_text_release(&j->text);
    free(j->program);
    free(j);
}

void work_apply_kept(struct work_parts *p, struct local_run *run, enum core_err err)
{
    check(run->applied);
    struct apply_job *j = (struct apply_job *)run->applied;
    if (!err && !runs_inner_is_saved(run, &j->inner->hash)) return;  // that was another state
    run->applied = NULL;
    j->device_job.job.err = err;
    finish(p, run, j);
}

static void apply_done(struct worker_job *job)
{
    struct apply_job *j = (struct apply_job *)job;
    struct work_parts *p = j->parts;
    struct local_run *run = runs_find(p->runs, &j->work.top.run);
    bool wait = !job->err && run && j->inner && !runs_inner_is_saved(run, &j->inner->hash);
    if (!wait || run->applied) {
        finish(p, run, j);
        return;
    }
    run->applied = job;
    if (!run->saving && run->pending == j->inner) work_keep_inner(p, run, NULL);
    if (!run->saving) {  // no job writes it: it will be requested again
        run->applied = NULL;
        job->err = CORE_ERR_IO;
        finish(p, run, j);
    }
}

void work_apply_start(struct work_parts *p, struct local_run *run, const struct work_apply *w)
{
    check(w->shards <= TREE_SHARD_MAX && w->elements == run->spec.elements);
    struct work_result failed = {.kind = WORK_APPLY, .run = w->top.run, .round = w->round, .attempt = w->attempt};
    failed.err = CORE_ERR_NO_MEMORY;
    struct apply_job *j = calloc(1, sizeof *j);
    if (!j) {
        work_done(p->protocol, &failed);
        return;
    }
    j->device_job = (struct device_job){
        .job = {.name = "apply"},
        .kind = SCHED_CLASS_AGGREGATION,
        .subject = run->id,
        .for_others = !id_equal(&run->spec.creator, &p->self->key.id) && !run->program_by_hand,
        .memory_bytes =
            run_is_program(&run->spec) ? 0 : trainer_memory(spec_model(&run->spec), spec_profile(&run->spec)),
        .near = run->device,
        .run = apply_run,
        .undo = apply_undo,
        .finished = apply_done};
    j->parts = p;
    j->work = *w;
    j->spec = run->spec;
    if (run->text.state == RUN_TEXT_READY) j->text = run_text_hold(&run->text);
    j->result = (struct work_result){.kind = WORK_APPLY, .run = w->top.run, .round = w->round, .attempt = w->attempt};
    j->work.evaluate = w->evaluate && run->text.state == RUN_TEXT_READY;
    struct blob_key key = w->top;
    failed.err = CORE_ERR_OK;
    for (key.shard = 0; key.shard < w->shards; key.shard++) {
        struct blob *blob = blobs_find(p->blobs, &key);
        if (!blob)
            failed.err = CORE_ERR_NOT_FOUND;
        else
            j->sums[key.shard] = blob_hold(blob);
    }
    const bool whole = run_spec_is_large(&run->spec);  // its momentum is only in the file
    struct snapshot *from = whole ? NULL : runs_snapshot(run, w->round, &w->params_hash);
    if (from)
        j->from = snapshot_hold(from);
    else if (!runs_snapshot_file(p->runs, &run->id, w->round, &w->params_hash, j->from_name))
        failed.err = CORE_ERR_NOT_FOUND;
    if (w->keep_inner) {
        if (run->pending && run->pending_round == w->round)
            j->inner = run_inner_hold(run->pending);
        else
            failed.err = CORE_ERR_NOT_FOUND;
    }
    if (failed.err) {
        j->device_job.job.err = failed.err;
        finish(p, run, j);
        return;
    }
    if (!whole) j->to = runs_snapshot_spare(run, j->from);
    devices_submit(p->devices, &j->device_job);
}
