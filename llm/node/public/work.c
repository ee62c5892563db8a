// The start of all work, and the kinds that only move objects: PUT, GET, UPDATE and DROP.
#include "llm/node/public/work.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/node/models/tensor_files.h"
#include "llm/record/public_step.h"
#include "node/runtime.h"

static void succeed(struct public_task *t)
{
    public_task_end(t, CORE_ERR_OK);
}

// ---- PUT and GET ----

static enum core_err write_object(struct public_task *t, struct compute *none)
{
    (void)none;
    const struct slice bytes = {t->bytes, t->size};
    const enum core_err err = leases_put(&t->run->leases, &bytes, 1, t->round + 1, &t->result.object);
    return err ? err : shared_store_sync(t->parts->store);
}

static void start_put(struct public_task *t, struct slice bytes)
{
    t->size = bytes.size;
    t->bytes = malloc(bytes.size + 1);
    if (!t->bytes) {
        public_task_end(t, CORE_ERR_NO_MEMORY);
        return;
    }
    memcpy(t->bytes, bytes.data, bytes.size);
    public_task_on(t, &t->parts->rt->io, write_object, succeed);
}

// The same bytes in several parts would have another root, which a record's reader couldn't compute from them.
static enum core_err read_object(struct public_task *t, struct compute *none)
{
    (void)none;
    struct shared_store *s = t->parts->store;
    struct object_index index;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_open(s->store, &t->work.object, &index);
    pthread_mutex_unlock(&s->mutex);
    if (!err && index.part_count != 1) err = CORE_ERR_MALFORMED;
    object_index_free(&index);
    if (!err) err = shared_store_bytes(s, &t->work.object, t->work.size_limit, &t->bytes, &t->size);
    t->result.object = t->work.object;
    t->result.bytes = (struct slice){t->bytes, err ? 0 : t->size};
    return err ? err : shared_store_sync(s);
}

static void read_fetched(struct public_task *t)
{
    public_task_on(t, &t->parts->rt->io, read_object, succeed);
}

// ---- UPDATE ----

static enum core_err check_update(struct public_task *t, struct compute *none)
{
    (void)none;
    const struct run_spec *training = &t->run->spec.training;
    int8_t *update = calloc(training->elements, 1);
    if (!update) return CORE_ERR_NO_MEMORY;
    enum core_err err = shared_store_update(t->parts->store, &t->work.object, spec_model(training), update);
    if (!err && !public_update_in_range(training, update, training->elements)) err = CORE_ERR_MALFORMED;
    free(update);
    // A steward reports that it holds the update, and must still have it after a crash.
    return err ? err : shared_store_sync(t->parts->store);
}

static void check_fetched(struct public_task *t)
{
    t->result.object = t->work.object;
    public_task_on(t, &t->parts->rt->sums, check_update, succeed);
}

// The root fixes an object's size, so no other source has a smaller one.
static void fail_update(struct public_task *t)
{
    public_task_end(t, t->fetch.err == CORE_ERR_TOO_LARGE ? CORE_ERR_MALFORMED : t->fetch.err);
}

static void start_update(struct public_task *t)
{
    t->otherwise = fail_update;
    public_task_fetch(t, &t->work.object, tensors_parameters(spec_model(&t->run->spec.training)), t->round + 1,
                      check_fetched);
}

// ---- MODEL ----

static void end_model(struct public_task *t)
{
    public_task_fetch_ahead(t);
    succeed(t);
}

// A steward that is behind asks in each round. Side by side, none of those downloads might end.
static void start_model(struct public_task *t)
{
    public_task_get_model(t, end_model);
}

// ---- DROP ----

static bool is_over(const struct public_task *t, uint64_t round)
{
    const enum public_work_kind kind = t->work.kind;
    if (t->ended || t->work.is_replay || kind == PUBLIC_WORK_MODEL || kind == PUBLIC_WORK_INPUTS) return false;
    return t->work.round < round;
}

static void drop(struct public_run *run, uint64_t round)
{
    const struct public_runs *all = run->all;
    if (round > run->round) run->round = round;
    public_tasks_drop(run, is_over, round);
    if (all->role->changed) all->role->changed(all->own, run);
    public_run_sweep(run);
}

void public_work_start(struct public_run *run, struct slice payload)
{
    const struct public_work *w = (const void *)payload.data;
    check(payload.size >= sizeof *w && w->source_count <= PUBLIC_SOURCES_MAX && w->update_count <= PUBLIC_UNITS_MAX);
    if (w->kind == PUBLIC_WORK_DROP) {
        drop(run, w->round);
        return;
    }
    struct public_task *t = public_task_new(run, w);
    if (!t) {
        const struct public_work_result failed = {.serial = w->serial, .err = CORE_ERR_NO_MEMORY};
        run->all->role->done(run->all->own, run, &failed);
        return;
    }
    const bool is_timed = w->patience_ms && (w->kind == PUBLIC_WORK_GET || w->kind == PUBLIC_WORK_UPDATE);
    if (is_timed) t->until_ms = t->parts->rt->now_ms + w->patience_ms;
    switch (w->kind) {
    case PUBLIC_WORK_PUT: start_put(t, (struct slice){payload.data + sizeof *w, payload.size - sizeof *w}); break;
    case PUBLIC_WORK_GET: public_task_fetch(t, &w->object, w->size_limit, t->round + 1, read_fetched); break;
    case PUBLIC_WORK_INPUTS: public_task_line_up(t, public_inputs_start); break;
    case PUBLIC_WORK_MODEL: public_task_line_up(t, start_model); break;
    case PUBLIC_WORK_TRAIN: public_train_start(t); break;
    case PUBLIC_WORK_UPDATE: start_update(t); break;
    case PUBLIC_WORK_SUM: public_sum_start(t); break;
    case PUBLIC_WORK_DROP: break;
    }
}
