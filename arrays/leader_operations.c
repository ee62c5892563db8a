#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/leader_parts.h"
#include "arrays/totals.h"
#include "core/check.h"

enum {
    IN_FLIGHT_MAX = 1024,
    AHEAD_NS = 4000000,     // of work that one holder has queued, beside two round trips
    LOGGED_MOST = 4 << 20,  // bytes of a write
};

// ---- kernels ----

// NULL: no memory.
static struct leader_code *entry_of_code(struct leader *l, struct mycel_code *code)
{
    uint32_t number = 1;
    if (code->number) return &l->codes[code->number];
    while (number < l->code_room && l->codes[number].code) number++;
    if (number >= l->code_room) {
        struct leader_code *grown = realloc(l->codes, 2 * (size_t)number * sizeof *grown);
        if (!grown) return NULL;
        memset(grown + l->code_room, 0, (2 * number - l->code_room) * sizeof *grown);
        l->codes = grown;
        l->code_room = 2 * number;
    }
    code->number = number;
    code->users++;
    l->codes[number].code = code;
    return &l->codes[number];
}

void leader_unload(struct leader *l, struct leader_code *c)
{
    for (; c->known; c->known &= c->known - 1)
        array_stream_put(&l->directory.out[__builtin_ctz(c->known)],
                         (struct array_letter){LETTER_UNLOAD, .number = c->code->number});
    if (c->code) c->code->number = 0;
    array_code_release(c->code);
    c->code = NULL;
}

// ---- runs ----

// Holders part between whole rows or planes of blocks where there are many, so that fewer chunks have two writers.
static uint32_t unit_of(const struct array_operation *op, uint32_t holders)
{
    const struct kernel_signature *s = op->code ? &op->code->bundle.signature : NULL;
    if (!s || !s->rows) return 1;
    const uint64_t row = (op->over[0] - 1) / s->block_x + 1, plane = row * ((op->over[1] - 1) / s->block_y + 1);
    return (uint32_t)(op->blocks / plane >= 4 * (uint64_t)holders ? plane
                      : op->blocks / row >= 4 * (uint64_t)holders ? row
                                                                  : 1);
}

static void send_run(struct leader *l, struct array_operation *op, struct leader_code *code)
{
    const struct spread_plan *plan = &l->spread.plan;
    const bool is_whole = op->flags & (MYCEL_CALL_SERIAL | MYCEL_CALL_ONE_HOST) || op->blocks < plan->count;
    const uint32_t unit = unit_of(op, plan->count), units = op->blocks / unit;
    // After its BORDERS a holder hands out no chunks, so it may send them only once the loop's exchange has settled.
    const bool is_divisible = op->code && !op->has_totals && !is_whole && !(op->flags & MYCEL_CALL_STORED_POINTERS);
    const bool has_settled = is_divisible && !l->directory.has_fetched;
    const enum array_company company = plan->count == 1 ? RUN_ALONE : has_settled ? RUN_BORDERS_FIRST : RUN_SHARED;
    l->directory.has_fetched = false;
    for (uint32_t place = 0, first = 0, end; first < op->blocks; place++, first = end) {
        const uint32_t holder = plan->holders[place], bit = UINT32_C(1) << holder;
        struct array_stream *out = &l->directory.out[holder];
        end = is_whole || place + 1 == plan->count ? op->blocks : unit * (uint32_t)(units * plan->ends[place] + 0.5);
        if (end == first) continue;
        if (code && !(code->known & bit))
            array_stream_put(out,
                             (struct array_letter){LETTER_CODE, .number = op->code->number, .bytes = op->code->bytes});
        if (code) code->known |= bit;
        array_stream_put(out, (struct array_letter){
                                  LETTER_RUN, (uint8_t)company, 0, first, end - first, {l->run.data, l->run.size}});
        op->unmet = op->awaited |= bit;
    }
}

// False: some aren't dealt yet.
static bool use_arrays(struct leader *l, const struct array_operation *op)
{
    struct directory *d = &l->directory;
    const uint32_t all = op->flags & MYCEL_CALL_STORED_POINTERS ? d->room : 0;
    for (uint32_t number = 0; number < all; number++)
        if (d->entries[number].is_open && !directory_deal(d, &d->entries[number], &l->spread.plan)) return false;
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].array && !directory_deal(d, directory_entry(d, op->operands[i].array), &l->spread.plan))
            return false;
    for (uint32_t number = 0; number < all; number++)
        if (d->entries[number].is_open) directory_use(d, &d->entries[number], true);
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].array) directory_use(d, directory_entry(d, op->operands[i].array), op->written >> i & 1);
    return true;
}

// Long launches may follow short ones, and a plan can't change until all that are in flight have ended.
static bool has_room_in_flight(const struct leader *l, const struct array_operation *op)
{
    const double run_ns = MAX(l->run_ns, leader_alone_ns(op));
    const double round_trip_ns = l->spread.holders[l->spread.plan.holders[0]].round_trip_ns;
    if (l->in_flight < 2) return true;
    return l->in_flight < IN_FLIGHT_MAX && l->run_ns > 0 && l->in_flight * run_ns < AHEAD_NS + 2 * round_trip_ns;
}

static enum leader_step begin_run(struct leader *l, struct array_operation *op)
{
    if (!leader_has_plan(l) || !has_room_in_flight(l, op) || !use_arrays(l, op)) return STEP_WAITS;
    struct leader_code *code = op->code ? entry_of_code(l, op->code) : NULL;
    l->directory.has_failed |= (op->code && !code) || !array_run_write(&l->run, op);
    if (l->directory.has_failed) return STEP_WAITS;
    send_run(l, op, code);
    return STEP_SENT;
}

// ---- writes and reads ----

// An array that the log doesn't use is written in the checkpoint, and then the write needn't be logged.
static enum leader_step begin_write(struct leader *l, struct array_operation *op)
{
    struct directory *d = &l->directory;
    struct directory_entry *e = directory_entry(d, op->operands->array);
    const struct slice bytes = {op->data, op->size};
    if (op->is_saved || !op->size) return STEP_SENT;
    if (!e->is_used && op->serial > l->delivered) {
        memcpy(e->array->memory.bytes + op->operands->number, bytes.data, bytes.size);
        e->has_bytes = op->is_saved = true;
        if (op->size > LOGGED_MOST) directory_undeal(d, e);
    } else {
        if (op->size > LOGGED_MOST) return STEP_NEEDS_CHECKPOINT;
        if (!leader_has_plan(l) || !use_arrays(l, op)) return STEP_WAITS;
        if (!op->room && !op->copy) {
            if (!(op->copy = malloc(op->size))) return STEP_NEEDS_CHECKPOINT;
            op->data = memcpy(op->copy, bytes.data, bytes.size);
            op->weight += op->size;
        }
    }
    directory_write(d, e, op->operands->number, bytes);
    return STEP_SENT;
}

// A read of much of what has changed might as well be a checkpoint.
static enum leader_step begin_read(struct leader *l, struct array_operation *op)
{
    struct directory *d = &l->directory;
    const struct directory_entry *e = directory_entry(d, op->operands->array);
    const uint64_t offset = op->operands->number;
    if (op->is_saved) return STEP_SENT;
    if (l->in_flight) return STEP_WAITS;
    if (e->is_dirty && op->size > ARRAY_PIECE && op->size >= d->dirty_bytes / 2) return STEP_NEEDS_CHECKPOINT;
    if (op->serial <= l->delivered && !(l->read = malloc(op->size + 1))) return d->has_failed = true, STEP_WAITS;
    op->is_saved = !e->is_dirty && op->serial > l->delivered;
    directory_read(d, e, (struct array_range){offset, offset + op->size}, l->read ? l->read : op->data);
    return STEP_SENT;
}

static enum leader_step begin_operation(struct leader *l, struct array_operation *op)
{
    struct mycel_array *a = op->count ? op->operands->array : NULL;
    switch (op->kind) {
    case ARRAY_WRITE: return begin_write(l, op);
    case ARRAY_READ: return begin_read(l, op);
    case ARRAY_RESERVE:
        l->needed = op->size;
        l->is_starved = op->serial > l->delivered && spread_memory(&l->spread) < MAX(op->size, 1);
        return l->is_starved ? STEP_WAITS : STEP_SENT;
    case ARRAY_ADMIT:
    case ARRAY_FORGET:
        if (a) directory_open(&l->directory, a, op->kind == ARRAY_ADMIT);
        if (op->code && op->code->number) leader_unload(l, &l->codes[op->code->number]);
        return l->directory.has_failed ? STEP_WAITS : STEP_SENT;
    default: return begin_run(l, op);
    }
}

// May `op` be sent while others are in flight?
static bool may_follow(const struct leader *l, const struct array_operation *op)
{
    if (l->spread.plan.count < 2) return l->running->kind != ARRAY_READ;
    const bool have_met = !l->running->unmet && !l->directory.reading;
    return have_met && l->in_flight == 1 && op->kind == ARRAY_LAUNCH;
}

enum leader_step leader_send_next(struct leader *l)
{
    struct array_operation *op = l->next;
    if (l->in_flight && !may_follow(l, op)) return STEP_WAITS;
    op->unmet = op->awaited = 0;
    const enum leader_step step = begin_operation(l, op);
    if (step != STEP_SENT) return step;
    l->overlaps += l->in_flight && l->spread.plan.count > 1;
    if (!l->in_flight++) l->earlier_ns = l->began_ns = l->counted_ns = l->now_ns;
    l->next = op->next;
    l->waiting--;
    return STEP_SENT;
}

// ---- answers ----

double leader_alone_ns(const struct array_operation *op)
{
    return op->code ? op->code->block_ns * op->blocks : 0;
}

static bool add_totals(struct leader *l, const struct array_operation *op, struct slice totals)
{
    struct kernel_launch launch;
    if (!op->has_totals) return !totals.size;
    array_launch_describe(op, &launch);
    if (totals.size != array_totals_offset(&launch, launch.count)) return false;
    if (!l->totals.size) {
        uint8_t *room = realloc(l->totals.data, totals.size);
        if (!room) return l->directory.has_failed = true;
        l->totals = (struct writer){.data = room, .size = totals.size};
        array_totals_reset(&launch, room);
    }
    array_totals_merge(&launch, l->totals.data, totals.data);
    return true;
}

bool leader_take_done(struct leader *l, uint32_t holder, const struct array_letter *letter)
{
    struct array_operation *op = l->running;
    struct spread_window *w = &l->spread.window;
    // A holder can't have computed for longer than the run was under way.
    const double took_ns = (double)MIN(letter->at, l->now_ns - l->earlier_ns + AHEAD_NS);
    if (!add_totals(l, op, letter->bytes)) return false;
    op->awaited &= ~(UINT32_C(1) << holder);
    op->unmet &= op->awaited;
    w->took_ns[holder] += took_ns;
    if (l->spread.plan.count == 1) {
        l->run_ns = l->run_ns > 0 ? (7 * l->run_ns + took_ns + 1) / 8 : took_ns + 1;
        const double block_ns = took_ns / op->blocks;
        if (op->code) op->code->block_ns = op->code->block_ns > 0 ? (3 * op->code->block_ns + block_ns) / 4 : block_ns;
    } else {
        // For a kernel that never ran alone, the shares' times add up.
        w->alone_ns += !leader_alone_ns(op) ? took_ns : op->awaited ? 0 : leader_alone_ns(op);
    }
    w->runs += !op->awaited;
    return true;
}

// It only has to tell a race from its absence.
static uint64_t digest_of(const uint8_t *bytes, size_t size)
{
    uint64_t sums[4] = {size, 1, 2, 3};
    for (size_t at = 0; at < size; at += sizeof sums) {
        uint64_t words[4] = {0};
        memcpy(words, bytes + at, MIN(sizeof words, size - at));
        for (int k = 0; k < 4; k++) {
            sums[k] = (sums[k] ^ words[k]) * UINT64_C(0x9e3779b97f4a7c15);
            sums[k] ^= sums[k] >> 29;
        }
    }
    return sums[0] + 3 * sums[1] + 5 * sums[2] + 7 * sums[3];
}

// False: it has failed.
static bool deliver(struct leader *l, struct array_operation *op)
{
    const bool is_repeated = op->serial <= l->delivered, reads = op->kind == ARRAY_READ && !op->is_saved;
    struct kernel_launch launch;
    char name[2 * KERNEL_NAME_SIZE], why[ARRAY_WHY_SIZE];
    if (!op->has_totals && !reads) return true;
    const uint64_t digest =
        reads ? digest_of(l->read ? l->read : op->data, op->size) : digest_of(l->totals.data, l->totals.size);
    free(l->read);
    l->read = NULL;
    l->totals.size = 0;
    l->spread.window.waits++;
    if (is_repeated && digest != op->digest) {
        array_operation_name(op, name);
        snprintf(why, sizeof why, "%s gave another result when it ran again after a loss: a kernel has a race", name);
        leader_fault(l, MYCEL_FAULT, why);
        return false;
    }
    op->digest = digest;
    if (is_repeated || reads) return true;
    array_launch_describe(op, &launch);
    array_totals_deliver(op, &launch, l->totals.data);
    return true;
}

void leader_deliver_next(struct leader *l)
{
    if (l->pending->kind <= ARRAY_COPY) l->setbacks = 0;
    l->delivered = l->pending->serial;
    l->pending = l->pending->next;
    l->calls.finished(l->calls.context, l->delivered);
}

void leader_finish_operations(struct leader *l)
{
    while (l->in_flight && !l->running->unmet && !l->directory.reading && !l->directory.has_failed) {
        struct array_operation *op = l->running;
        const struct directory_entry *e = op->count ? directory_entry(&l->directory, op->operands->array) : NULL;
        directory_meet(&l->directory);
        if (op->awaited || !deliver(l, op)) return;
        // The log keeps a closed array's checkpoint.
        l->log_weight += op->weight + (op->kind == ARRAY_FORGET && e && e->has_bytes ? e->array->memory.size : 0);
        l->running = op->next;
        l->in_flight--;
        l->has_just_finished = true;
        if (l->spread.plan.count > 1) l->earlier_ns = l->began_ns, l->began_ns = l->now_ns;
        if (op == l->pending) leader_deliver_next(l);
    }
}

void leader_prune_log(struct leader *l)
{
    check(!l->in_flight && !l->directory.dirty_bytes);
    for (struct array_operation *op; (op = l->oldest) != l->running; array_operation_free(op)) {
        if (op->kind == ARRAY_FORGET && op->count) directory_remove(&l->directory, op->operands->array);
        l->oldest = op->next;
    }
    if (!l->oldest) l->last = NULL;
    l->log_weight = l->unsaved_ns = 0;
}
