#include "hip/arrays/leader/reductions.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/digest.h"
#include "hip/arrays/common/tally.h"
#include "hip/arrays/common/totals.h"
#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/steps.h"
#include "hip/arrays/leader/tallies.h"
#include "core/check.h"

bool leader_load_targets(struct leader *l, const struct array_operation *op)
{
    for (const struct array_operand *o = op->operands; o < op->operands + op->count; o++)
        if (o->target && !leader_load(l, leader_entry(l, o->target), false)) return false;
    return true;
}

// No element of a target may have two owners.
static bool can_holders_merge(const struct leader *l, const struct array_operation *op)
{
    for (uint32_t i = 0; i < op->count; i++) {
        const struct leader_entry *e = leader_entry(l, op->operands[i].target);
        if (!e) continue;
        const uint64_t edges =
            (uint64_t)e->layout.origin | e->layout.unit | e->layout.period | op->operands[i].target_offset;
        if (edges % kernel_types[op->code->bundle.signature.parameters[i].type].size) return false;
    }
    return true;
}

static void send_merge(struct leader *l, const struct array_operation *op)
{
    uint8_t bytes[KERNEL_PARAMETERS_MAX * 2 * ARRAY_NUMBER_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (const struct array_operand *o = op->operands; o < op->operands + op->count; o++) {
        if (!o->target) continue;
        array_number_write(&w, o->target->number);
        array_number_write(&w, o->target_offset);
    }
    leader_tell_holders(
        l, (struct array_message){MESSAGE_MERGE, .merge = {leader_last_step(l) + 1}, .bytes = {bytes, w.size}});
}

// The operation's `copy` has the bytes of all its targets. Returns how many of them lie in front of an operand's.
static uint64_t offset_of_target(const struct array_operation *op, uint32_t operand)
{
    uint64_t offset = 0;
    for (uint32_t i = 0; i < operand; i++)
        if (op->operands[i].target) offset += array_target_range(op, i).end - op->operands[i].target_offset;
    return offset;
}

static void read_targets(struct leader *l, struct array_operation *op)
{
    if (!op->copy) op->copy = malloc(offset_of_target(op, op->count) + 1);
    l->has_failed |= !op->copy;
    for (uint32_t i = 0; op->copy && i < op->count; i++) {
        const struct leader_entry *e = leader_entry(l, op->operands[i].target);
        const struct leader_read read = {.op = op, .to = (uint8_t *)op->copy + offset_of_target(op, i)};
        if (e) leader_ask_for_bytes(l, e, read, array_target_range(op, i), &op->answers);
    }
}

static void send_gather(struct leader *l, struct array_operation *op)
{
    const uint64_t key = l->audit_rate && leader_places(l) > 1 ? op->position + 1 : 0;
    struct kernel_launch launch;
    array_launch_describe(op, &launch);
    op->totals = malloc(array_totals_offset(&launch, launch.count) + 1);  // a tallied range may have none
    l->has_failed |= !op->totals;
    if (op->totals) array_totals_reset(&launch, op->totals);
    leader_tell_holders(l, (struct array_message){MESSAGE_GATHER, .gather = {leader_last_step(l) + 1, key}});
    for (uint32_t place = 0; place < leader_places(l); place++) op->answers += leader_holder(l, place)->tells_totals;
    if (op->has_targets) read_targets(l, op);
}

void leader_send_reduction(struct leader *l, struct array_operation *op)
{
    check(!op->has_targets || !l->audit_rate);
    free(op->totals);
    op->totals = NULL;
    if (op->has_targets && !op->last_range && can_holders_merge(l, op))
        send_merge(l, op);
    else
        send_gather(l, op);
    // A target changes only after all holders have given their totals, so it needn't wait for its readers.
    for (uint32_t i = 0; i < op->count; i++) {
        struct leader_entry *e = leader_entry(l, op->operands[i].target);
        if (!e) continue;
        leader_note_write(l, e, array_target_range(op, i), 0);
        e->written_position = MAX(e->written_position, op->position);
        e->used_position = MAX(e->used_position, op->position);
    }
}

bool leader_take_totals(struct leader *l, struct leader_rank *p, struct array_operation *op,
                        const struct array_message *message)
{
    struct kernel_launch launch;
    if (!op || !op->totals || !p->tells_totals || message->totals.step <= p->totals_step) return false;
    if (message->type == MESSAGE_TALLY) return tally_append(&p->tally, op, message->bytes);
    array_launch_describe(op, &launch);
    if (!array_totals_join(&launch, &p->totals, message->bytes)) return false;
    if (!message->totals.is_last) return true;
    if (!leader_take_tally(l, p, op)) return false;
    array_totals_merge(&launch, op->totals, p->totals.data);
    p->totals_step = message->totals.step;
    p->totals.size = 0;
    if (--op->answers) return true;
    // Rounding the sums takes time, which only an audit is worth.
    const struct kernel_range all = {0, array_totals_offset(&launch, launch.count)};
    const uint64_t key = leader_value_key(l, op);
    leader_note_value(l, op, NULL,
                      l->audit_rate ? array_totals_digest(&launch, op->totals, key)
                                    : array_digest(op->totals, all, key));
    return true;
}

bool leader_is_merging(const struct leader *l)
{
    const struct array_operation *op = leader_log_sent(l);
    return leader_log_flight(l).count && ((op->has_targets && op->totals) || op->awaits_tally);
}

// Targets may overlap. The later ones then begin with these bytes, and are written over them.
static void write_target(struct leader *l, const struct array_operation *op, const struct kernel_launch *launch,
                         uint32_t operand)
{
    const struct mycel_array *target = op->operands[operand].target;
    const struct kernel_range all = array_target_range(op, operand);
    uint8_t *copy = op->copy, *bytes = copy + offset_of_target(op, operand);
    array_total_apply(op, launch, operand, op->totals, all, bytes);
    for (uint32_t i = operand + 1; i < op->count; i++) {
        if (op->operands[i].target != target) continue;
        const struct kernel_range later = array_target_range(op, i);
        const uint64_t begin = MAX(all.begin, later.begin), end = MIN(all.end, later.end);
        if (begin < end)
            memcpy(copy + offset_of_target(op, i) + (begin - later.begin), bytes + (begin - all.begin), end - begin);
    }
    for (uint64_t at = all.begin; at < all.end; at += ENTRY_SMALL) {  // so small a write never waits
        const struct kernel_range part = {at, MIN(at + ENTRY_SMALL, all.end)};
        (void)leader_stream(l, leader_entry(l, target), part, bytes + (at - all.begin), &(uint64_t){0});
    }
}

void leader_merge_totals(struct leader *l, struct array_operation *op)
{
    struct kernel_launch launch;
    if (!op->totals) return;
    check(op == leader_log_sent(l));
    array_launch_describe(op, &launch);
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].target) write_target(l, op, &launch, i);
    leader_measure_wait(l);
    free(op->totals);
    free(op->copy);
    op->copy = op->totals = NULL;
}
