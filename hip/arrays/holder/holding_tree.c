// The instructions that go along the holders' tree: GATHER and MERGE are reductions, and MEET is a barrier.
#include <stdlib.h>
#include <sys/param.h>

#include "hip/arrays/common/tally.h"
#include "hip/arrays/common/totals.h"
#include "hip/arrays/holder/holding_parts.h"

enum tree_stage { TREE_NEW, TREE_BELOW, TREE_ABOVE, TREE_BACK };

static bool is_child(const struct array_holding *h, uint32_t place)
{
    return place > h->place && h->neighbours[place].parent == h->place;
}

// False: the holder has halted.
static bool take_totals(struct array_holding *h, struct neighbour *n, const struct kernel_launch *launch)
{
    for (const struct array_message *message; n->is_awaited && (message = holding_first_message(n));
         holding_consume(h, n)) {
        if (message->type == MESSAGE_TALLY && tally_append(&n->tally, h->run, message->bytes)) continue;
        if (message->type != MESSAGE_TOTALS || !array_totals_join(launch, &n->totals, message->bytes))
            return holding_blame(h, n->rank, 0);
        if (!message->totals.is_last) continue;
        const struct slice tally = {n->tally.data, n->tally.size};
        if (!tally_is_valid(h->run, tally)) return holding_blame(h, n->rank, 0);
        if (!tally_merge(&h->tally, tally)) return holding_fail(h, HOLDING_NO_MEMORY);
        tally_free(&n->tally);
        array_totals_merge(launch, h->totals.data, n->totals.data);
        free(n->totals.data);
        n->totals = (struct writer){0};
        n->is_awaited = false;
        h->awaited--;
    }
    return true;
}

// True: the totals of all its children are merged with its own. `of_all`: also of those that would tell the leader.
static bool reduce_children(struct array_holding *h, const struct kernel_launch *launch, bool of_all)
{
    if (h->stage > TREE_BELOW) return true;
    for (uint32_t place = h->place + 1; place < h->shares.count; place++) {
        struct neighbour *n = &h->neighbours[place];
        if (h->stage == TREE_NEW && is_child(h, place) && (of_all || !n->tells_totals)) holding_expect(h, n);
        if (!take_totals(h, n, launch)) return false;
    }
    h->stage = h->awaited ? TREE_BELOW : TREE_ABOVE;
    h->next = h->told = 0;
    return !h->awaited;
}

// `to` NULL stands for the leader, here and in the next two.
static bool may_report(const struct array_holding *h, const struct neighbour *to)
{
    return to ? holding_may_send(h, to) : !array_stream_is_full(&h->out);
}

static void report(struct array_holding *h, struct neighbour *to, struct array_message message)
{
    if (to)
        holding_send(h, to, message);
    else
        holding_tell(h, ARRAY_LEADER, message);
}

// True: all of it has left.
static bool send_tally(struct array_holding *h, struct neighbour *to, uint64_t step)
{
    while (h->tally_sent < h->tally.size) {
        const struct slice piece = {h->tally.data + h->tally_sent, MIN(h->tally.size - h->tally_sent, ARRAY_BLOCK)};
        if (!may_report(h, to)) return false;
        report(h, to, (struct array_message){MESSAGE_TALLY, .tally = {step}, .bytes = piece});
        h->tally_sent += piece.size;
    }
    tally_free(&h->tally);
    h->tally_sent = 0;
    return true;
}

// True: they have all left.
static bool send_totals(struct array_holding *h, const struct kernel_launch *launch, struct neighbour *to,
                        uint64_t step)
{
    uint8_t room[ARRAY_BLOCK];
    struct writer *neutral = &h->neighbours[h->place].totals;
    if (!neutral->size && !array_totals_join(launch, neutral, (struct slice){0}))
        return holding_fail(h, HOLDING_NO_MEMORY);
    for (bool is_last = false; !is_last;) {
        struct writer w = writer_over(room, sizeof room);
        if (!may_report(h, to)) return false;
        is_last = array_totals_pack(&w, (struct slice){h->totals.data, h->totals.size}, neutral->data, &h->next);
        report(h, to, (struct array_message){MESSAGE_TOTALS, .totals = {step, is_last}, .bytes = {room, w.size}});
    }
    h->next = neutral->size = 0;
    return true;
}

bool holding_gather(struct array_holding *h, const struct array_message *message)
{
    struct kernel_launch launch;
    const struct neighbour *own = &h->neighbours[h->place];
    if (!h->run || !(h->run->has_totals || h->run->is_tallied)) return holding_fail(h, HOLDING_INVALID);
    if (!holding_open_totals(h, &launch)) return false;
    if (message->gather.key && h->stage == TREE_NEW)
        h->totals_digest +=
            array_totals_digest(&launch, h->totals.data, message->gather.key * ARRAY_HOLDERS_MAX + h->place);
    struct neighbour *to = own->tells_totals ? NULL : &h->neighbours[own->parent];
    if (!reduce_children(h, &launch, false) || !send_tally(h, to, message->gather.step)) return false;
    if (!send_totals(h, &launch, to, message->gather.step)) return false;
    h->totals.size = 0;
    if (h->run->is_tallied) holding_drop_run(h);  // with its copies
    return true;
}

// ---- totals with targets ----

// Gives them to the run's operands. False: they are invalid.
static bool read_targets(struct array_holding *h, struct slice bytes)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    if (!h->run || !h->run->has_totals || h->run->has_targets) return false;
    h->run->has_targets = true;
    for (uint32_t i = 0; i < h->run->count; i++) {
        struct array_operand *o = &h->run->operands[i];
        if (o->kind < MYCEL_VALUE_SUM) continue;
        const uint32_t size = kernel_types[h->run->code->bundle.signature.parameters[i].type].size;
        const struct held_array *a = holding_array(h, array_number_read(&r));
        o->target_offset = array_number_read(&r);
        if (!a || !size || size > sizeof(uint64_t) || o->target_offset > ARRAY_BYTES_MAX) return false;
        if (array_target_range(h->run, i).end > a->array->memory.size) return false;
        o->target = array_hold(a->array);
    }
    return reader_finished(&r);
}

static struct kernel_span part_of_target(const struct array_holding *h, uint32_t operand, uint32_t place)
{
    const struct mycel_array *target = h->run->operands[operand].target;
    if (!target) return span_solid(0, 0);
    return span_clip(holding_part(h, h->arrays[target->number], place), array_target_range(h->run, operand));
}

static bool owns_a_target(const struct array_holding *h, uint32_t place)
{
    for (uint32_t i = 0; i < h->run->count; i++) {
        const struct kernel_span part = part_of_target(h, i, place);
        if (span_size(&part)) return true;
    }
    return false;
}

// True: the holder has the totals of all, or doesn't need them.
static bool pass_to_owners(struct array_holding *h, const struct kernel_launch *launch, uint64_t step)
{
    if (!h->place) {
        for (; h->told + 1 < h->shares.count; h->told++)
            if (owns_a_target(h, h->told + 1) && !send_totals(h, launch, &h->neighbours[h->told + 1], step))
                return false;
        return true;
    }
    if (h->stage == TREE_ABOVE) {
        if (!send_totals(h, launch, &h->neighbours[h->neighbours[h->place].parent], step)) return false;
        array_totals_reset(launch, h->totals.data);
        if (owns_a_target(h, h->place)) holding_expect(h, h->neighbours);
        h->stage = TREE_BACK;
    }
    return take_totals(h, h->neighbours, launch) && !h->awaited;
}

bool holding_merge(struct array_holding *h, const struct array_message *message)
{
    struct kernel_launch launch;
    if (h->stage == TREE_NEW && !read_targets(h, message->bytes)) return holding_fail(h, HOLDING_INVALID);
    if (!holding_open_totals(h, &launch) || !reduce_children(h, &launch, true)) return false;
    if (!pass_to_owners(h, &launch, message->merge.step)) return false;
    for (uint32_t i = 0; i < h->run->count; i++) {
        const struct kernel_span own = part_of_target(h, i, h->place);
        for (struct kernel_range r = {0}; (r = span_run_from(&own, r.end)).end;) {
            const struct held_array *a = h->arrays[h->run->operands[i].target->number];
            if (!holding_fetch(h, a, r) || !holding_note_write(h, a, r)) return false;
            array_total_apply(h->run, &launch, i, h->totals.data, r, a->array->memory.bytes + r.begin);
        }
    }
    h->totals.size = 0;
    return true;
}

// ---- barriers ----

// True: the neighbour's next message has come, and is of this type.
static bool take_signal(struct array_holding *h, struct neighbour *n, enum array_message_type type)
{
    const struct array_message *message = holding_first_message(n);
    if (!message || message->type != type) return message && holding_blame(h, n->rank, 0);
    holding_consume(h, n);
    return true;
}

bool holding_meet(struct array_holding *h)
{
    struct neighbour *parent = &h->neighbours[h->neighbours[h->place].parent];
    for (uint32_t place = h->place + 1; place < h->shares.count && h->stage != TREE_ABOVE; place++) {
        struct neighbour *n = &h->neighbours[place];
        if (h->stage == TREE_NEW && is_child(h, place)) holding_expect(h, n);
        if (n->is_awaited && take_signal(h, n, MESSAGE_ARRIVED)) {
            n->is_awaited = false;
            h->awaited--;
        }
    }
    if (h->stage == TREE_NEW) h->stage = TREE_BELOW;
    if (h->awaited) return false;
    if (h->stage == TREE_BELOW && h->place) holding_send(h, parent, (struct array_message){.type = MESSAGE_ARRIVED});
    h->stage = TREE_ABOVE;
    if (h->place && !take_signal(h, parent, MESSAGE_PROCEED)) return false;
    for (uint32_t place = h->place + 1; place < h->shares.count; place++)
        if (is_child(h, place)) holding_send(h, &h->neighbours[place], (struct array_message){.type = MESSAGE_PROCEED});
    return true;
}
