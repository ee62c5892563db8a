// WORK_MEASURE: this peer's part of the held-out loss, on one of its devices.
#include <stdlib.h>
#include <string.h>

#include "node/compute/devices.h"
#include "node/protocol.h"
#include "llm/node/models/base_models.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "llm/node/train/learning_summary.h"
#include "llm/node/train/work.h"
#include "llm/node/models/model_kernels.h"

struct loss_job {
    struct device_job device_job;
    struct work_parts *parts;  // for a worker: home only
    struct work_measure work;
    struct run_spec spec;
    struct run_text text;   // held
    struct snapshot *from;  // held; NULL: load `from_name`
    char from_name[RUN_FILE_NAME];
    struct work_result result;
    struct learning_summary before, now;  // answers before the first round, and with this round's parameters
    json_t *report;                       // the resulting report; NULL: none
};

static void put_in_words(struct loss_job *j, struct compute *compute)
{
    const struct tokenizer *t;
    struct base *base;
    char why[CONFIG_WHY_SIZE];
    if (!j->before.count || !j->now.count || base_hold(*compute->bases, &j->spec.base, &base, why)) return;
    if (!base_tokenizer(*compute->bases, base, &t, why))
        j->report = learning_summary_json(&j->before, &j->now, &j->text.data, spec_model(&j->spec), t);
    base_release(*compute->bases, base);
}

static enum core_err measure(struct loss_job *j, struct compute *compute)
{
    const struct work_measure *w = &j->work;
    uint64_t read;
    enum core_err err = CORE_ERR_OK;
    if (!j->from)
        err = snapshot_load(&j->parts->rt->home, &w->run, j->from_name, spec_model(&j->spec), false, &j->from);
    if (err) return err;
    const struct held_out h = {.params = j->from->params,
                               .data = &j->text.data,
                               .part = {.windows = w->windows,
                                        .first = w->first,
                                        .stride = w->stride,
                                        .most = w->most,
                                        .answer = run_spec_pretrained(&j->spec) ? learning_summary_add : NULL,
                                        .to = &j->now},
                               .most_ms = w->most_ms,
                               .cancelled = &j->device_job.job.cancelled};
    err = work_held_out_loss(compute, &j->spec, &h, &read, &j->result.measure.loss);
    if (!err) j->result.measure.windows = (uint32_t)read;
    if (!err) put_in_words(j, compute);
    return err;
}

static void measure_run(struct device_job *device_job, struct compute *compute)
{
    device_job->job.err = measure((struct loss_job *)device_job, compute);
}

static void measure_undo(struct device_job *device_job)
{
    struct loss_job *j = (struct loss_job *)device_job;
    j->now.count = 0;
    json_decref(j->report);
    j->report = NULL;
}

static void end(struct loss_job *j, enum core_err err)
{
    struct local_run *run = runs_find(j->parts->runs, &j->work.run);
    if (run && !err && !j->work.round && !run->learned_from && (run->learned_from = malloc(sizeof j->now)))
        memcpy(run->learned_from, &j->now, sizeof j->now);
    if (run && j->report) {
        json_object_set_new(j->report, "round", json_integer((json_int_t)j->work.round));
        json_decref(run->learned);
        run->learned = json_incref(j->report);
        run->learned_count++;
    }
    json_decref(j->report);
    j->result.err = err;
    if (err != CORE_ERR_INTERRUPTED || device_job_counts(&j->device_job)) work_done(j->parts->protocol, &j->result);
    snapshot_release(j->from);
    run_text_release(&j->text);
    free(j);
}

static void measure_done(struct worker_job *job)
{
    end((struct loss_job *)job, job->err);
}

void work_measure_start(struct work_parts *p, struct local_run *run, const struct work_measure *w)
{
    struct loss_job *j = calloc(1, sizeof *j);
    if (!j) {
        struct work_result failed = {.kind = WORK_MEASURE, .err = CORE_ERR_NO_MEMORY, .run = w->run, .round = w->round};
        work_done(p->protocol, &failed);
        return;
    }
    const uint64_t tokens = (uint64_t)(w->windows / (w->stride ? w->stride : 1) + 1) * spec_model(&run->spec)->context;
    j->device_job = (struct device_job){.job = {.name = "measure"},
                                        .kind = SCHED_CLASS_OTHER,
                                        .subject = run->id,
                                        .for_others = !id_equal(&run->spec.creator, &p->self->key.id),
                                        .gflop = compute_reading_gflop(spec_model(&run->spec), tokens),
                                        .memory_bytes = work_memory(p->bases, &run->spec, 0),
                                        .near = run->device,
                                        .run = measure_run,
                                        .undo = measure_undo,
                                        .finished = measure_done};
    j->parts = p;
    j->work = *w;
    j->spec = run->spec;
    if (run->learned_from && w->round) memcpy(&j->before, run->learned_from, sizeof j->before);
    j->result = (struct work_result){.kind = WORK_MEASURE, .run = w->run, .round = w->round};
    struct snapshot *from = runs_snapshot(run, w->round, &w->params_hash);
    if (from) j->from = snapshot_hold(from);
    const bool here = from || runs_snapshot_file(p->runs, &run->id, w->round, &w->params_hash, j->from_name);
    if (!here || run->text.state != RUN_TEXT_READY) {
        end(j, CORE_ERR_NOT_FOUND);
        return;
    }
    j->text = run_text_hold(&run->text);
    devices_submit(p->devices, &j->device_job);
}
