#include "node/task/task_draft.h"

#include <stdlib.h>

#include "node/clock.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/store/shared_store.h"
#include "node/task/tasks.h"
#include "store/object.h"

enum { DESCRIPTION_ROOM = 16 * 1024 };

enum core_err task_draft_put(struct tasks *all, struct slice bytes, struct core_hash *object)
{
    struct shared_store *s = all->store;
    pthread_mutex_lock(&s->mutex);
    enum core_err err = object_put(s->store, &bytes, 1, object);
    if (!err) err = object_keep(s->store, object);
    pthread_mutex_unlock(&s->mutex);
    return err;
}

static enum core_err store_list(struct tasks *all, struct task_draft *d)
{
    struct shared_store *s = all->store;
    struct task_inputs checked;
    uint8_t *bytes;
    size_t size;
    enum core_err err = task_inputs_write(&d->inputs, &bytes, &size);
    if (err) return err;
    err = task_inputs_read((struct slice){bytes, size}, &checked);  // checks the list in the same way as its workers
    task_inputs_free(&checked);
    pthread_mutex_lock(&s->mutex);
    if (!err) err = object_put(s->store, &(struct slice){bytes, size}, 1, &d->spec.inputs);
    if (!err) err = object_keep(s->store, &d->spec.inputs);
    if (!err) err = store_sync(s->store);
    pthread_mutex_unlock(&s->mutex);
    free(bytes);
    d->list_size = size;
    return err;
}

enum core_err task_draft_finish(struct tasks *all, struct task_draft *d)
{
    const enum core_err err = task_order_finish(all, &d->order, &d->inputs);
    if (err) return err;
    const uint32_t parts = d->inputs.part_count;
    if (parts) d->spec.parts = parts * d->spec.replicas;
    if (d->spec.parts > TASK_PARTS_MAX) return CORE_ERR_TOO_LARGE;
    return parts || d->inputs.sent_count ? store_list(all, d) : CORE_ERR_OK;
}

static void keep_inputs(struct tasks *all, struct task_draft *d, const struct core_hash *run)
{
    uint32_t number = 0;
    if (d->list_size) tasks_keep(all, run, &d->spec.inputs, d->list_size, "in", number++);
    for (uint32_t i = 0; i < d->inputs.sent_count; i++)
        if (!d->inputs.sent[i].stored)
            tasks_keep(all, run, &d->inputs.sent[i].object, d->inputs.sent[i].size, "in", number++);
    for (uint32_t i = 0; i < d->inputs.part_count; i++)
        tasks_keep(all, run, &d->inputs.parts[i].object, d->inputs.parts[i].size, "in", number++);
}

// If the same task is started again, its time makes it a different one.
enum core_err task_draft_start(struct tasks *all, struct task_draft *d, struct core_hash *run)
{
    struct protocol *protocol = all->protocol;
    uint8_t bytes[DESCRIPTION_ROOM];
    enum core_err err = CORE_ERR_EXISTS;
    d->spec.member_count =
        peer_deciders(all->protocol->peer, task_spec_level(&d->spec), d->spec.members, TASK_DECIDERS_MAX);
    for (d->spec.created_ms = peer_job_time(protocol->peer, &task_kind, node_wall_ms()); err == CORE_ERR_EXISTS;
         d->spec.created_ms++) {
        struct writer w = writer_over(bytes, sizeof bytes);
        task_spec_encode(&w, &d->spec, &all->self->key, run);
        if (w.overflowed) return CORE_ERR_TOO_LARGE;
        err = peer_run_start(protocol->peer, (struct slice){bytes, w.size}, all->rt->now_ms, &protocol->out);
    }
    if (err) return err;
    keep_inputs(all, d, run);
    protocol_perform(protocol);
    event_emit(&all->rt->events, "task.started", EV_HASH("task", run), EV_U64("parts", d->spec.parts),
               EV_U64("deciders", d->spec.member_count));
    return CORE_ERR_OK;
}

void task_draft_forget(struct tasks *all, const struct task_draft *d)
{
    struct keep_object o;
    const struct {
        const struct task_input *list;
        uint32_t count;
    } lists[] = {{d->inputs.sent, d->inputs.sent_count}, {d->inputs.parts, d->inputs.part_count}};
    for (size_t k = 0; k < 2; k++)
        for (uint32_t i = 0; i < lists[k].count; i++)
            if (!lists[k].list[i].stored && (keep_find(all->keeper->keep, &lists[k].list[i].object, &o) || !o.here))
                keeper_forget(all->keeper, &lists[k].list[i].object);
}
