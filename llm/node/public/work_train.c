// PUBLIC_WORK_TRAIN: one unit, or its replay.
//
//   get the model -> the inner steps, on a device -> store the update, unless it is a replay
#include <stdlib.h>
#include <unistd.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/node/models/inner_steps.h"
#include "llm/node/models/model_kernels.h"
#include "llm/node/public/work.h"
#include "llm/record/public_unit.h"
#include "node/home/self.h"
#include "node/runtime.h"

static void count_step(void *task)
{
    atomic_fetch_add(&((struct public_task *)task)->steps_taken, 1);
}

static enum core_err train(struct public_task *t, struct compute *compute)
{
    static const _Atomic bool never;
    const struct run_spec *training = &t->run->spec.training;
    const struct self *self = t->parts->self;
    if (!t->bytes && !(t->bytes = malloc(training->elements))) return CORE_ERR_NO_MEMORY;
    if (!t->text.held) t->text = run_text_hold(&t->run->text);
    enum core_err err = run_text_enter_round(t->parts->store, training, t->work.round, &t->text);
    if (err) return public_task_explain(t, err, "the round's data can't be read: %s", core_error_text(err));
    const struct public_unit unit = {.spec = &t->run->spec,
                                     .model = &t->wanted,
                                     .rounds = t->rounds,
                                     .round = t->work.round,
                                     .unit = t->work.unit,
                                     .params = t->model->params,
                                     .data = &t->text.data,
                                     .update = (int8_t *)t->bytes};
    struct inner_steps steps = public_unit_steps(&unit);
    steps.cancelled = &t->job.job.cancelled;
    steps.step = count_step;
    steps.step_context = t;
    // All cheats make up the same update for a unit, so they confirm each other.
    const bool pretends = t->lies || self->fault_step_ms;
    if (pretends) steps.hurried = &never;
    struct train_result trained;
    err = pretends ? inner_steps_pretend(&steps, self->fault_step_ms, &trained)
                   : inner_steps_take(&steps, compute, &trained);
    if (err) return err;
    if (self->fault_slow) sleep(3);
    if (self->fault_update && !t->work.is_replay) inner_steps_spoil(&steps);
    t->result.result = public_unit_result(&unit, &trained);
    return CORE_ERR_OK;
}

static enum core_err store_update(struct public_task *t, struct compute *none)
{
    (void)none;
    enum core_err err =
        public_vector_put(&t->run->leases, &t->run->spec.training, t->bytes, 1, t->round + 1, &t->result.object);
    if (!err && !hash_equal(&t->result.object, &t->result.result.update)) err = CORE_ERR_VERIFY_FAILED;
    // A guest's update has other copies, so its seal doesn't wait for the disk.
    return err || !t->run->all->role->is_steward ? err : shared_store_sync(t->parts->store);
}

static void succeed(struct public_task *t)
{
    public_task_end(t, CORE_ERR_OK);
}

static void keep_update(struct public_task *t)
{
    t->run->unit_us = t->job.took_us;
    model_state_release(&t->model);
    public_task_on(t, &t->parts->rt->io, store_update, succeed);
}

static void start_steps(struct public_task *t)
{
    const struct public_runs *all = t->run->all;
    const struct run_spec *training = &t->run->spec.training;
    t->lies = t->parts->self->fault_cheat && all->role->is_counted && all->role->is_counted(all->own);
    t->job.kind = t->work.is_replay ? SCHED_CLASS_OTHER : SCHED_CLASS_TRAINING;
    t->job.aside = t->work.is_replay;
    t->job.gflop = compute_gflop(spec_model(training), training->hyper.inner_steps);
    public_task_on_device(t, train, t->work.is_replay ? succeed : keep_update);
}

void public_train_start(struct public_task *t)
{
    if (t->run->text.state == RUN_TEXT_READY)
        public_task_get_model(t, start_steps);
    else
        public_task_end(t, public_task_explain(t, CORE_ERR_NOT_FOUND, "the run's data isn't here yet"));
}
