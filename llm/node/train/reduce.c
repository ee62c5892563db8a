// WORK_REDUCE: one sum of the aggregation plan, on the worker for sums, so that it never waits for training.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/sum.h"
#include "node/blobs.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "llm/node/train/work.h"
#include "runs/train/trainer.h"

struct reduce_job {
    struct worker_job job;
    struct work_parts *parts;
    struct work_reduce work;
    struct run_spec spec;
    struct blob *inputs[WORK_INPUTS_MAX];  // held
    struct blob *out;
    struct buffer_pool *slabs;  // memory that peers of this host can read; NULL: not needed
};

static enum core_err reduce(struct reduce_job *j)
{
    struct sum_input inputs[WORK_INPUTS_MAX];
    for (uint32_t i = 0; i < j->work.count; i++) {
        const struct work_input *in = &j->work.inputs[i];
        if (j->inputs[i]->size != work_input_bytes(&j->work, i)) return CORE_ERR_MALFORMED;
        inputs[i] = (struct sum_input){.data = j->inputs[i]->data, .bits = in->bits, .weight = in->weight};
    }
    j->out = blob_new(sum_bytes(j->work.bits, j->work.elements), j->slabs);
    if (!j->out) return CORE_ERR_NO_MEMORY;
    enum core_err err = run_trainer(&j->spec)->sum_shard(&j->spec, &j->work, inputs, j->out->data);
    if (j->parts->self->fault_sum) j->out->data[0] ^= 1;
    return err;
}

static void reduce_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    job->err = reduce((struct reduce_job *)job);
}

static void report(struct work_parts *p, const struct work_reduce *w, enum core_err err)
{
    struct work_result result = {
        .kind = WORK_REDUCE, .err = err, .run = w->key.run, .round = w->key.round, .attempt = w->key.attempt};
    result.reduce.key = w->key;
    work_done(p->protocol, &result);
}

static void reduce_done(struct worker_job *job)
{
    struct reduce_job *j = (struct reduce_job *)job;
    struct work_parts *p = j->parts;
    if (!job->err) {
        job->err = blobs_put(p->blobs, &j->work.key, j->out);
        j->out = NULL;
    }
    if (job->err != CORE_ERR_INTERRUPTED) report(p, &j->work, job->err);
    for (int i = 0; i < WORK_INPUTS_MAX; i++) blob_release(j->inputs[i]);
    blob_release(j->out);
    free(j);
}

void work_reduce_start(struct work_parts *p, const struct local_run *run, const struct work_reduce *w)
{
    check(w->count <= WORK_INPUTS_MAX);
    if (blobs_find(p->blobs, &w->key)) {
        report(p, w, CORE_ERR_OK);
        return;
    }
    struct reduce_job *j = calloc(1, sizeof *j);
    if (!j) {
        report(p, w, CORE_ERR_NO_MEMORY);
        return;
    }
    j->job = (struct worker_job){.name = "reduce", .priority = JOB_URGENT, .run = reduce_run, .done = reduce_done};
    j->parts = p;
    j->work = *w;
    j->spec = run->spec;
    j->slabs = p->devices->peers > 1 ? blobs_slabs(p->blobs) : NULL;
    bool missing = false;
    for (uint32_t i = 0; i < w->count && !missing; i++) {
        struct blob *blob = blobs_find(p->blobs, &w->inputs[i].key);
        if (blob)
            j->inputs[i] = blob_hold(blob);
        else
            missing = true;
    }
    if (!missing) {
        worker_submit(&p->rt->sums, &j->job);
        return;
    }
    for (int i = 0; i < WORK_INPUTS_MAX; i++) blob_release(j->inputs[i]);
    free(j);
    report(p, w, CORE_ERR_NOT_FOUND);
}
