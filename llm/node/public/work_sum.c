// PUBLIC_WORK_SUM: a steward's outer step.
//
//   get the model -> sum the updates, make the step, apply it, and store both -> measure the held-out loss if due
#include <math.h>
#include <stdlib.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/node/models/held_out.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/models/tensor_files.h"
#include "llm/node/public/work.h"
#include "llm/record/public_plan.h"
#include "llm/record/public_step.h"
#include "node/runtime.h"

static enum core_err make_step(struct public_task *t)
{
    const struct run_spec *training = &t->run->spec.training;
    struct public_sum sum = {0};
    int8_t *update = calloc(training->elements, 1);
    enum core_err err = update ? public_sum_open(&sum, training) : CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < t->work.update_count && !err; i++) {
        err = shared_store_update(t->parts->store, &t->work.updates[i], spec_model(training), update);
        if (!err) err = public_sum_add(&sum, update);
        if (!err && atomic_load(&t->job.job.cancelled)) err = CORE_ERR_INTERRUPTED;
    }
    free(update);
    t->size = public_step_size(training);
    if (!err && !(t->bytes = malloc(t->size))) err = CORE_ERR_NO_MEMORY;
    if (!err) public_step_make(&sum, t->bytes);
    public_sum_close(&sum);
    return err;
}

static enum core_err take_step(struct public_task *t, struct compute *none)
{
    (void)none;
    struct leases *leases = &t->run->leases;
    enum core_err err = make_step(t);
    const struct slice step = {t->bytes, t->size};
    if (!err) err = public_task_apply_step(t, step);
    if (err) return public_task_explain(t, err, "the round's updates can't be summed: %s", core_error_text(err));
    err = leases_put(leases, &step, 1, t->round + 1, &t->result.object);
    return err ? err : model_state_store(t->made, &t->run->spec.training, leases, t->round + 1 + PUBLIC_KEPT_ROUNDS);
}

// It has no time limit, since all stewards must get the same bits. A loss that isn't finite counts as not measured.
static enum core_err measure(struct public_task *t, struct compute *compute)
{
    const struct run_spec *training = &t->run->spec.training;
    const struct held_out h = {.params = t->model->params,
                               .data = &t->run->text.data,
                               .part = {.windows = training->val_windows, .stride = 1},
                               .cancelled = &t->job.job.cancelled};
    uint64_t read;
    double loss = 0;
    const enum core_err err = work_held_out_loss(compute, training, &h, &read, &loss);
    t->result.held_out_loss = !err && isfinite(loss) ? loss : 0;
    return err == CORE_ERR_NON_FINITE ? CORE_ERR_OK : err;
}

static void succeed(struct public_task *t)
{
    t->result.model = &t->to;
    public_task_end(t, CORE_ERR_OK);
}

// Guests ask for the step as soon as other stewards have decided it, so it is offered before that.
static void finish_step(struct public_task *t)
{
    struct public_run *run = t->run;
    const struct run_spec *training = &run->spec.training;
    public_task_adopt_model(t);
    t->to = t->model->model;
    run->summed[0] = t->result.object;
    (void)public_model_objects(training, &t->to, run->summed + 1);
    run->all->role->changed(run->all->own, run);
    if (!public_measures_after(training, t->rounds, t->to.trained)) {
        succeed(t);
        return;
    }
    t->job.kind = SCHED_CLASS_OTHER;
    t->job.gflop =
        compute_reading_gflop(spec_model(training), (uint64_t)training->val_windows * spec_model(training)->context);
    public_task_on_device(t, measure, succeed);
}

static void start_step(struct public_task *t)
{
    t->from = t->wanted;
    public_task_claim_model(t);
    public_task_on(t, &t->parts->rt->sums, take_step, finish_step);
}

void public_sum_start(struct public_task *t)
{
    if (t->run->text.state == RUN_TEXT_READY)
        public_task_get_model(t, start_step);
    else
        public_task_end(t, public_task_explain(t, CORE_ERR_NOT_FOUND, "the run's data isn't here yet"));
}
