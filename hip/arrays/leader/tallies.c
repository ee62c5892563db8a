#include "hip/arrays/leader/tallies.h"

#include <stdlib.h>
#include <sys/param.h>

#include "hip/arrays/common/tally.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/plan.h"
#include "hip/arrays/leader/steps.h"
#include "core/check.h"

enum { ELEMENT_MOST = sizeof(uint64_t) };

static struct slice slice_of(const struct writer *list)
{
    return (struct slice){list->data, list->size};
}

uint64_t leader_tally_bytes(const struct array_operation *op)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < op->count; i++)
        if (op->tallies >> i & 1) bytes += op->operands[i].array->memory.size;
    return bytes;
}

const char *leader_refuse_tallies(const struct leader *l, const struct array_operation *op)
{
    const struct spread *s = leader_spread(l);
    if (l->audit_rate)
        return "audits can't check tallies that members share. Unset MYCEL_AUDITS, or use at most 16,384 bins";
    for (uint32_t place = 0; place < s->plan.count; place++) {
        const double own = spread_share(&s->plan, place) * (double)leader_open_bytes(l);
        if (own + SPREAD_TALLY_COPIES * (double)leader_tally_bytes(op) > (double)leader_facts_at(l, place)->memory)
            return "a member lacks the memory for a copy of its tallies. Lend more, or use fewer bins";
    }
    return NULL;
}

// No element may have two owners. False: another epoch must give the array that layout.
static bool align_layout(struct leader *l, struct leader_entry *e)
{
    const struct array_layout plain = array_layout_plain(e->array->memory.size);
    if (((uint64_t)e->layout.origin | e->layout.unit | e->layout.period) % ELEMENT_MOST == 0) return true;
    e->must_be_plain = true;
    if (leader_move(l, e, &plain)) return true;
    leader_replan(l);
    return false;
}

bool leader_prepare_tallies(struct leader *l, struct array_operation *op, bool has_several_ranges)
{
    op->is_tallied = leader_places(l) > 1 || (has_several_ranges && tally_has_reals(op, op->tallies));
    op->last_range->awaits_tally |= op->is_tallied;
    tally_free(&op->tally);  // it may have been tallied before a loss
    free(op->totals);
    op->totals = NULL;
    for (uint32_t i = 0; leader_places(l) > 1 && i < op->count; i++) {
        struct leader_entry *e = op->tallies >> i & 1 ? leader_entry(l, op->operands[i].array) : NULL;
        if (e && (!leader_load(l, e, false) || !align_layout(l, e))) return false;
    }
    return true;
}

bool leader_take_tally(struct leader *l, struct leader_rank *p, struct array_operation *op)
{
    if (!tally_is_valid(op, slice_of(&p->tally))) return false;
    l->counts.exchanged += p->tally.size;
    l->has_failed |= !tally_merge(&op->tally, slice_of(&p->tally));
    tally_free(&p->tally);
    return true;
}

static void send_piece(struct leader *l, const struct array_operation *op, struct leader_entry *e,
                       const struct array_message *apply)
{
    leader_await_readers(l, e);
    for (uint32_t place = 0; place < leader_places(l); place++) {
        const struct kernel_span part = span_clip(leader_part(l, e, place), apply->apply.range);
        if (span_size(&part)) leader_tell(l, leader_holder(l, place), *apply);
    }
    leader_note_write(l, e, apply->apply.range, op->position);
    leader_owe_step(l);
}

// Each piece has entries of one operand.
static void send_list(struct leader *l, const struct array_operation *op)
{
    struct tally_reader reader = {reader_over(op->tally.data, op->tally.size), 0}, ahead = reader;
    for (struct tally_entry first, e; tally_next(&ahead, &first); ahead = reader) {
        struct array_message apply = {MESSAGE_APPLY, .apply = {.key = reader.key, .range = {first.offset, 0}}};
        const size_t begin = reader.r.at;
        e = first;
        do {
            apply.apply.range.end = MAX(apply.apply.range.end, e.offset + tally_element_size(e.reduction));
            reader = ahead;
        } while (reader.r.at - begin < ARRAY_BLOCK && tally_next(&ahead, &e) && e.operand == first.operand);
        struct leader_entry *entry = leader_entry(l, op->operands[first.operand].array);
        apply.apply.array = entry->array->number;
        apply.bytes = (struct slice){op->tally.data + begin, reader.r.at - begin};
        send_piece(l, op, entry, &apply);
    }
}

void leader_finish_tallies(struct leader *l, struct array_operation *op)
{
    l->has_failed |= !tally_merge(&op->tally, slice_of(&op->subtally));
    if (!leader_follows_checkpoint(l, op)) tally_free(&op->subtally);
    if (op == op->last_range) {
        check(!op->tally.size || leader_log_sent(l) == op);
        send_list(l, op);
        tally_free(&op->tally);
        return;
    }
    tally_free(&op->next->subtally);
    op->next->subtally = op->tally;
    op->tally = (struct writer){0};
}
