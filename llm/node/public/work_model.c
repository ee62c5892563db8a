// The way to a round's model, for MODEL, TRAIN and SUM (public_route.h). Models between two steps stay in memory.
//
//   route --STEP--> fetch the step -> load the model before it -> apply it -> route
//   route --WHOLE--> fetch its objects -> route
//   route --NONE--> store it, or load it -> the task's next stage
//
// A step that nobody delivers leads to the whole model. If a steward doesn't get that either, it takes any number of
// steps from a model that it keeps for good.
#include <stdlib.h>
#include <string.h>

#include "llm/node/public/work.h"
#include "llm/record/public_step.h"
#include "node/runtime.h"
#include "runs/train/public/public_route.h"

static void route(struct public_task *t);

static const struct run_spec *training_of(const struct public_task *t)
{
    return &t->run->spec.training;
}

static bool manifest_at(void *task, uint64_t round, struct public_manifest *out)
{
    const struct public_run *run = ((struct public_task *)task)->run;
    const struct public_history history = run->all->role->history(run->all->own, run);
    return history.manifest_at && history.manifest_at(history.context, round, out);
}

static bool is_state_of(const struct model_state *state, const struct public_model *model)
{
    return state && public_model_is_same(&state->model, model);
}

static bool has_model(void *task, const struct public_model *model)
{
    const struct public_task *t = task;
    if (!t->run->all->role->is_steward && is_state_of(t->run->model, model)) return true;
    return is_state_of(t->model, model) || public_model_is_stored(t->parts->store, training_of(t), model);
}

// A replay must not delay the round's sums.
static struct worker *worker_of(const struct public_task *t)
{
    return t->work.is_replay ? &t->parts->devices->aside.worker : &t->parts->rt->sums;
}

static uint64_t lease_of_model(const struct public_task *t)
{
    return t->round + (t->work.is_replay ? 1 : PUBLIC_KEPT_ROUNDS);
}

// ---- in memory ----

void public_task_claim_model(struct public_task *t)
{
    if (t->run->model == t->model && !t->work.is_replay) model_state_release(&t->run->model);
    if (t->model->references > 1) return;
    t->made = t->model;
    t->model = NULL;
}

enum core_err public_task_apply_step(struct public_task *t, struct slice step)
{
    const enum core_err err = t->made ? CORE_ERR_OK : model_state_copy(&t->made, training_of(t), t->model);
    if (err) return err;
    t->made->model = t->from;
    return public_step_apply(training_of(t), step, &t->made->model, t->made->params, t->made->momentum, NULL);
}

static void take_made(struct public_task *t)
{
    if (!t->made) return;
    model_state_release(&t->model);
    t->model = t->made;
    t->made = NULL;
}

void public_task_adopt_model(struct public_task *t)
{
    take_made(t);
    if (t->work.is_replay || !t->model || t->run->model == t->model) return;
    model_state_release(&t->run->model);
    t->run->model = model_state_hold(t->model);
}

static enum core_err load_model(struct public_task *t, struct compute *none)
{
    (void)none;
    const enum core_err err = model_state_load(&t->made, t->parts->store, training_of(t), &t->from);
    return err ? public_task_explain(t, err, "the model can't be read: %s", core_error_text(err)) : err;
}

// A guest has no use for an earlier model.
static void note_stored(struct public_task *t, const struct public_model *model)
{
    struct public_run *run = t->run;
    if (run->all->role->is_steward) return;
    if (!hash_equal(&run->stored.params, &model->params)) leases_shorten(&run->leases, &run->stored.params, 0);
    if (!hash_equal(&run->stored.outer, &model->outer)) leases_shorten(&run->leases, &run->stored.outer, 0);
    run->stored = *model;
}

// Gets `t->from` into `t->model`, or into `t->made`.
static void get_into_memory(struct public_task *t, public_stage *then)
{
    if (!is_state_of(t->model, &t->from)) model_state_release(&t->model);
    if (!t->model && is_state_of(t->run->model, &t->from)) t->model = model_state_hold(t->run->model);
    if (t->model) {
        then(t);
        return;
    }
    if (!t->work.is_replay) model_state_release(&t->run->model);
    note_stored(t, &t->from);
    public_task_on(t, worker_of(t), load_model, then);
}

// ---- steps ----

static bool is_equal(const struct public_model *a, const struct public_model *b)
{
    return public_model_is_same(a, b) && a->trained == b->trained && a->tensors == b->tensors &&
           memcmp(a->exponents, b->exponents, a->tensors) == 0;
}

static enum core_err apply_step(struct public_task *t, struct compute *none)
{
    (void)none;
    uint8_t *step;
    size_t size;
    enum core_err err =
        shared_store_bytes(t->parts->store, &t->step_root, public_step_size(training_of(t)), &step, &size);
    if (!err) err = public_task_apply_step(t, (struct slice){step, size});
    free(step);
    if (err) return public_task_explain(t, err, "a step can't be applied: %s", core_error_text(err));
    if (is_equal(&t->made->model, &t->to)) return CORE_ERR_OK;
    return public_task_explain(t, CORE_ERR_VERIFY_FAILED,
                               "outer step %u gives another model here than the stewards have signed; "
                               "run `mycel hw --test`",
                               t->to.trained);
}

static void route_on(struct public_task *t)
{
    take_made(t);
    t->is_unstored = true;
    route(t);
}

static void start_step(struct public_task *t)
{
    take_made(t);
    public_task_claim_model(t);
    public_task_on(t, worker_of(t), apply_step, route_on);
}

static void prepare_step(struct public_task *t)
{
    get_into_memory(t, start_step);
}

static void fail_to_fetch(struct public_task *t)
{
    const enum core_err err = t->fetch.err ? t->fetch.err : CORE_ERR_NOT_FOUND;
    public_task_end(t, public_task_explain(t, err, "no steward has delivered the model of round %llu: %s",
                                           (unsigned long long)t->work.round + 1, core_error_text(err)));
}

static void go_without_steps(struct public_task *t)
{
    t->most_steps = 0;
    route(t);
}

static void take_step(struct public_task *t, uint64_t at)
{
    struct public_manifest before, after;
    if (!manifest_at(t, at - 1, &before) || !manifest_at(t, at, &after)) {
        go_without_steps(t);
        return;
    }
    t->from = before.model;
    t->to = after.model;
    t->step_root = after.step;
    t->otherwise = go_without_steps;
    public_task_fetch(t, &after.step, public_step_size(training_of(t)),
                      t->run->all->role->is_steward ? LEASE_FOR_GOOD : t->round, prepare_step);
}

// ---- the whole model ----

static void go_by_all_steps(struct public_task *t)
{
    t->most_steps = UINT64_MAX;
    route(t);
}

static void fetch_whole(struct public_task *t)
{
    struct core_hash roots[2];
    if (t->object == public_model_objects(training_of(t), &t->wanted, roots)) {
        route(t);
        return;
    }
    t->otherwise = t->run->all->role->is_steward ? go_by_all_steps : fail_to_fetch;
    t->fetch.is_once = true;
    t->fetch.is_model = t->object == 0;
    if (t->fetch.is_model && training_of(t)->hyper.outer_momentum > 0) {
        const enum core_err err = leases_take(&t->run->leases, &roots[1], lease_of_model(t));
        if (err) {
            public_task_end(t, err);
            return;
        }
    }
    public_task_fetch(t, &roots[t->object++], training_of(t)->elements * sizeof(float), lease_of_model(t), fetch_whole);
}

// ---- the end of the way ----

static void arrive(struct public_task *t)
{
    const struct public_runs *all = t->run->all;
    if (t->made || is_state_of(t->model, &t->wanted)) public_task_adopt_model(t);
    leases_extend(&t->run->leases, &t->wanted.params, lease_of_model(t));
    leases_extend(&t->run->leases, &t->wanted.outer, lease_of_model(t));
    if (t->has_tried_whole) note_stored(t, &t->wanted);
    t->needed_round = UINT64_MAX;
    if (all->role->changed && (t->is_unstored || t->has_tried_whole)) all->role->changed(all->own, t->run);
    t->with_model(t);
}

static enum core_err store_model(struct public_task *t, struct compute *none)
{
    (void)none;
    return model_state_store(t->model, training_of(t), &t->run->leases, lease_of_model(t));
}

static void end_storing(struct public_task *t, enum core_err err)
{
    t->run->is_storing = false;
    if (!err) note_stored(t, &t->model->model);
}

static void succeed(struct public_task *t)
{
    public_task_end(t, CORE_ERR_OK);
}

// A guest needs the model on its disk only after a restart or a rest, so its unit doesn't wait for that.
static void store_aside(const struct public_task *t)
{
    const struct public_work work = {.kind = PUBLIC_WORK_PUT, .round = t->work.round};
    struct public_task *storing = t->run->is_storing ? NULL : public_task_new(t->run, &work);
    if (!storing) return;
    storing->model = model_state_hold(t->model);
    storing->ended = end_storing;
    t->run->is_storing = true;
    public_task_on(storing, &t->parts->devices->aside.worker, store_model, succeed);
}

static void store_and_arrive(struct public_task *t)
{
    if (t->run->all->role->is_steward) {
        public_task_on(t, worker_of(t), store_model, arrive);
        return;
    }
    store_aside(t);
    arrive(t);
}

static void route(struct public_task *t)
{
    const struct public_history history = {manifest_at, t};
    uint64_t at = 0;
    const enum public_move move = public_route_next(&history, has_model, t->work.round, t->most_steps, &at);
    if (move == PUBLIC_MOVE_STEP) {
        take_step(t, at);
    } else if (move == PUBLIC_MOVE_WHOLE && t->has_tried_whole) {
        fail_to_fetch(t);
    } else if (move == PUBLIC_MOVE_WHOLE) {
        t->has_tried_whole = true;
        fetch_whole(t);
    } else if (t->is_unstored && is_state_of(t->model, &t->wanted)) {
        store_and_arrive(t);
    } else if (t->work.kind == PUBLIC_WORK_MODEL) {
        arrive(t);
    } else {
        t->from = t->wanted;
        get_into_memory(t, arrive);
    }
}

void public_task_get_model(struct public_task *t, public_stage *then)
{
    struct public_manifest m;
    if (!manifest_at(t, t->work.round, &m)) {
        public_task_end(t, public_task_explain(t, CORE_ERR_NOT_FOUND, "the manifest of round %llu isn't known here",
                                               (unsigned long long)t->work.round + 1));
        return;
    }
    t->wanted = m.model;
    t->with_model = then;
    t->most_steps = PUBLIC_KEPT_ROUNDS;
    t->needed_round = t->run->round;
    t->rounds = public_rounds(&t->run->spec, &m);
    public_task_get_shards(t, route);
}
