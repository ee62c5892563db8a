#include "gossip/reduce/pipeline/segment_task.h"

#include "core/check.h"
#include "gossip/reduce/exchange.h"
#include "gossip/reduce/float_pack.h"

void segment_fail(struct segment_task *t, enum pipeline_cause cause, uint32_t culprit)
{
    if (t->has_failed) return;
    t->has_failed = true;
    t->cause = cause;
    t->culprit = culprit;
}

void *segment_allocate(struct segment_task *t, size_t bytes, uint8_t **data)
{
    void *holder = t->options->owner.allocate(t->options->owner.context, bytes, data);
    if (!holder) segment_fail(t, PIPELINE_NO_MEMORY, t->options->self);
    return holder;
}

void segment_send(struct segment_task *t, uint64_t members, struct segment_data content)
{
    check(t->sent_count < PIPELINE_MEMBERS_MAX);
    t->options->owner.keep(content.holder);
    t->sent[t->sent_count].members = members;
    t->sent[t->sent_count++].content = content;
}

void segment_send_floats(struct segment_task *t, uint64_t members, struct segment_data content)
{
    // Only the calls of sums have a type.
    const struct float_packing how = {.width = exchange_element_bytes(t->call.type),
                                      .divisor = t->layout.positions,
                                      .least_bytes = t->options->packed_least};
    if (!t->packs_vectors || !segment_leaves_host(t, members) || content.data.size <= how.least_bytes) {
        segment_send(t, members, content);
        return;
    }
    uint8_t *packed;
    void *holder = segment_allocate(t, content.data.size, &packed);
    if (!holder) return;
    const size_t bytes = float_pack(&how, content.data, (struct slice){0}, packed);
    const enum chunk_what what = content.what == ROUTE_RESULT ? ROUTE_PACKED_RESULT : ROUTE_PACKED_ADDEND;
    t->plain_bytes += content.data.size;
    if (bytes) content = (struct segment_data){what, {packed, bytes}, holder};
    t->packed_bytes += content.data.size;
    segment_send(t, members, content);
    t->options->owner.drop(holder);
}

void *segment_unpack(struct segment_task *t, const struct chunk_arrival *a, struct slice *plain)
{
    const size_t bytes = float_unpacked_size(a->content.data);
    const bool has_size = bytes && bytes <= message_info(MESSAGE_GROUP_CHUNK)->bulk_limit;
    uint8_t *out = NULL;
    void *holder = has_size ? segment_allocate(t, bytes, &out) : NULL;
    *plain = (struct slice){out, bytes};
    if (holder && float_unpack(a->content.data, out, bytes)) return holder;
    segment_fail(t, PIPELINE_MALFORMED, a->from);
    t->options->owner.drop(holder);
    return NULL;
}

void segment_task_run(struct segment_task *t)
{
    if (t->rises) segment_add(t);
    if (t->falls && !t->has_failed) segment_copy(t);
}
