#include "node/task/task_draft.h"

#include <stdlib.h>

#include "node/clock.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/store/shared_files.h"
#include "node/task/queues.h"
#include "node/task/reach.h"
#include "node/task/tasks.h"
#include "mesh/store/holds.h"

enum { DESCRIPTION_ROOM = 16 * 1024 };

enum core_err task_draft_add(struct tasks *all, struct task_draft *d, bool sent, const struct task_input *input,
                             enum core_err put)
{
    const enum core_err err = put ? put : task_inputs_add(&d->inputs, sent, input);
    if (err && !input->stored && !hash_is_zero(&input->object)) object_release(all->store->store, &input->object);
    return err;
}

static enum core_err store_list(struct tasks *all, struct task_draft *d)
{
    struct task_inputs checked;
    uint8_t *bytes;
    size_t size;
    enum core_err err = task_inputs_write(&d->inputs, &bytes, &size);
    if (err) return err;
    err = task_inputs_read((struct slice){bytes, size}, &checked);  // checks the list in the same way as its workers
    task_inputs_free(&checked);
    if (!err) err = shared_store_put_bytes(all->store, (struct slice){bytes, size}, d->readers, &d->spec.inputs);
    if (!err) err = shared_store_sync(all->store);
    free(bytes);
    d->list_size = size;
    return err;
}

enum core_err task_draft_finish(struct tasks *all, struct task_draft *d)
{
    const enum core_err err = task_order_finish(all, d);
    if (err) return err;
    const uint32_t parts = d->inputs.table.rows ? d->inputs.table.rows : d->inputs.part_count;
    // A table's cells are never pasted into a shell's script.
    if (d->inputs.table.rows && !d->spec.tail.placeholders) d->spec.tail.placeholders = TASK_PLACEHOLDERS_NAME;
    if (parts) d->spec.parts = parts * d->spec.replicas;
    if (d->spec.parts > TASK_PARTS_MAX) return CORE_ERR_TOO_LARGE;
    return parts || d->inputs.sent_count ? store_list(all, d) : CORE_ERR_OK;
}

// The objects that the draft has put: the list of its files, then these. False: there are no more.
static bool next_object(const struct task_draft *d, uint32_t *at, struct task_input *out)
{
    const struct task_inputs *in = &d->inputs;
    while (*at < 1 + in->sent_count + in->part_count) {
        const uint32_t i = (*at)++;
        *out = !i                    ? (struct task_input){.object = d->spec.inputs, .size = d->list_size}
               : i <= in->sent_count ? in->sent[i - 1]
                                     : in->parts[i - 1 - in->sent_count];
        if (!out->stored && !hash_is_zero(&out->object)) return true;
    }
    return false;
}

static bool is_here(const struct tasks *all, const struct core_hash *object)
{
    struct keep_object o;
    return !keep_find(all->keeper->keep, object, &o) && o.here;
}

// `again`: the task has had these names before, so only objects that this peer has lost since are announced.
static void keep_inputs(struct tasks *all, const struct task_draft *d, const struct core_hash *run, bool again)
{
    struct task_input input;
    for (uint32_t at = 0, number = 0; next_object(d, &at, &input); number++) {
        if (!again || !is_here(all, &input.object))
            tasks_keep(all, run, &input.object, input.size, d->readers, "in", number);
        keeper_release(all->keeper, &input.object);
    }
}

void task_draft_join(struct tasks *all, const struct task_draft *d, const struct core_hash *run)
{
    keep_inputs(all, d, run, true);
}

// If the same task is started again, its time makes it a different one.
enum core_err task_spec_start(struct tasks *all, struct task_spec *spec, struct core_hash *run)
{
    struct protocol *protocol = all->protocol;
    uint8_t bytes[DESCRIPTION_ROOM];
    enum core_err err = CORE_ERR_EXISTS;
    spec->member_count = peer_deciders(protocol->peer, spec->members, TASK_DECIDERS_MAX);
    for (spec->created_ms = peer_job_time(protocol->peer, &task_kind, node_wall_ms()); err == CORE_ERR_EXISTS;
         spec->created_ms++) {
        struct writer w = writer_over(bytes, sizeof bytes);
        task_spec_encode(&w, spec, &all->self->key, run);
        if (w.overflowed) return CORE_ERR_TOO_LARGE;
        err = peer_run_start(protocol->peer, (struct slice){bytes, w.size}, all->rt->now_ms, &protocol->out);
    }
    if (!err)
        event_emit(&all->rt->events, "task.started", EV_HASH("task", run), EV_U64("parts", spec->parts),
                   EV_U64("deciders", spec->member_count));
    return err;
}

enum core_err task_draft_start(struct tasks *all, struct task_draft *d, struct core_hash *run)
{
    const bool is_queued = queues_want(d);
    enum core_err err = d->values.size && !is_queued ? variables_keep(all, d->values) : CORE_ERR_OK;
    if (!err) err = is_queued ? queues_add(all, d, run) : task_spec_start(all, &d->spec, run);
    if (!err) keep_inputs(all, d, run, false);
    protocol_perform(all->protocol);
    return err;
}

void task_draft_forget(struct tasks *all, const struct task_draft *d)
{
    struct task_input input;
    for (uint32_t at = 0; next_object(d, &at, &input);) {
        keeper_release(all->keeper, &input.object);
        if (!is_here(all, &input.object)) keeper_forget(all->keeper, &input.object);
    }
}
