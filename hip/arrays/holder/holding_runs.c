// The stages of a RUN (holding.h).
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/common/tally.h"
#include "hip/arrays/holder/holding_parts.h"
#include "core/check.h"

enum run_stage { RUN_NEW, RUN_EXCHANGING, RUN_COMPUTING, RUN_PATCHING };

// ---- the beginning ----

static struct mycel_array *array_named(void *holding, uint32_t number)
{
    const struct held_array *a = holding_array(holding, number);
    return a ? a->array : NULL;
}

void holding_drop_run(struct array_holding *h)
{
    holding_forget_tallies(h);
    array_operation_free(h->run);
    free(h->part);
    h->run = h->part = NULL;
}

// The search for races sees the blocks of one piece, so a launch that has one isn't divided.
static bool may_divide(const struct array_holding *h)
{
    const uint64_t runs = h->run->code->runs;
    return !h->devices && runs & (runs + 1) && !(h->run->flags & (ARRAY_TRACE_ALL | MYCEL_CALL_SERIAL));
}

// The ranges of a launch count as one of the kernel's runs. Each is searched for races as that run would be, until a
// search has covered all blocks.
static void count_range(struct array_holding *h)
{
    struct mycel_code *code = h->run->code;
    if (code->cut.launch != h->run->launch) {
        code->cut.launch = h->run->launch;
        code->cut.runs = code->runs;
        code->cut.is_searched = false;
    }
    code->runs = code->cut.runs;
    if (code->cut.is_searched) h->run->flags |= MYCEL_CALL_UNTRACED;
    code->cut.is_searched |= (h->run->flags & ARRAY_SEARCHES_ALL) != 0;
}

static bool take_blocks(struct array_holding *h, const struct array_message *message)
{
    const uint64_t first = message->run.first, count = message->run.count, length = message->run.length,
                   period = message->run.period;
    if ((first | count | length | period | message->run.inner | message->run.inner_count) > UINT32_MAX) return false;
    const uint64_t end = length && count ? first + (count - 1) / length * period + length : first + count;
    const bool allows_rows = !h->devices && !message->run.inner_count;
    const bool has_rows = !length || (allows_rows && length < period && count % length == 0);
    h->pieces[0] = (struct array_blocks){(uint32_t)first, (uint32_t)count, (uint32_t)length, (uint32_t)period};
    h->piece_count = count > 0;
    if (h->run->flags & ARRAY_SEARCHES_ALL && h->shares.count > 1) return false;  // it would lack others' bytes
    if (h->run->flags & ARRAY_IS_RANGE && count) count_range(h);
    h->has_inner = message->run.inner_count && may_divide(h);
    return has_rows && end <= h->run->blocks && message->run.inner + message->run.inner_count <= count;
}

static bool take_range(struct array_holding *h, const struct array_message *message)
{
    const struct array_operation *op = h->run;
    const uint64_t begin = op->operands->number + message->run.first;
    if (message->run.first > op->size || message->run.count > op->size - message->run.first) return false;
    h->unwritten = span_clip(holding_array(h, op->operands->array->number)->own,
                             (struct kernel_range){begin, begin + message->run.count});
    return h->part = malloc(sizeof *op + 2 * sizeof *op->operands);
}

static bool has_addresses(const struct array_holding *h)
{
    for (uint32_t number = 0; number < h->array_room; number++) {
        const struct mycel_array *a = h->arrays[number] ? h->arrays[number]->array : NULL;
        if (a && a->address != (uintptr_t)a->memory.bytes) return false;
    }
    return true;
}

static bool begin_run(struct array_holding *h, const struct array_message *message)
{
    holding_drop_run(h);
    h->run = array_run_read(message->bytes, (struct array_names){array_named, holding_code, h});
    h->run_step = message->run.step;
    h->round++;
    h->piece_count = 0;
    h->unwritten = span_solid(0, 0);
    h->has_inner = h->has_begun = false;
    if (!h->run || !(h->run->code ? take_blocks : take_range)(h, message)) return holding_fail(h, HOLDING_INVALID);
    if (h->run->flags & MYCEL_CALL_STORED_POINTERS && !has_addresses(h))
        return holding_fail(h, "it can't put the arrays at the addresses that stored pointers have");
    // A GPU copies whole ranges, which may include pages that a cache has closed.
    for (uint32_t i = 0; h->devices && i < h->run->count; i++) {
        struct held_array *a = h->run->operands[i].array ? h->arrays[h->run->operands[i].array->number] : NULL;
        if (a && !holding_is_armed(a)) holding_drop_cache(h, a);
    }
    holding_begin_sparse(h);
    holding_prefetch(h);
    return !h->run->is_tallied || !h->piece_count || holding_copy_tallies(h);
}

// ---- work ----

static void put_inner_first(struct array_holding *h, const struct array_message *message)
{
    const uint32_t first = h->pieces->first, end = first + h->pieces->count;
    const uint32_t inner = first + (uint32_t)message->run.inner, inner_end = inner + (uint32_t)message->run.inner_count;
    h->piece_count = 0;
    if (inner_end < end)
        h->pieces[h->piece_count++] = (struct array_blocks){.first = inner_end, .count = end - inner_end};
    if (first < inner) h->pieces[h->piece_count++] = (struct array_blocks){.first = first, .count = inner - first};
    h->pieces[h->piece_count++] = (struct array_blocks){.first = inner, .count = inner_end - inner};
    h->has_inner = false;
    h->has_work = true;
}

// A copy within an array to higher offsets begins with its last range.
static struct array_blocks take_part(struct array_holding *h)
{
    const struct array_operation *op = h->run;
    struct kernel_span *left = &h->unwritten;
    struct kernel_range r = span_run_from(left, 0);
    if (op->kind == ARRAY_COPY && op->operands[0].number > op->operands[1].number && left->period) {
        r.end = span_offset_of(left, span_size(left) - 1) + 1;
        r.begin = span_run_from(left, r.end - MIN(r.end, left->width)).begin;
        if (span_run_from(left, r.begin).end < r.end) r = span_run_from(left, span_run_from(left, r.begin).end);
        left->end = r.begin;
    } else {
        left->begin = r.end;
    }
    struct array_operation *part = memcpy(h->part, op, sizeof *op + op->count * sizeof *op->operands);
    for (uint32_t i = 0; i < op->count; i++) part->operands[i].number += r.begin - op->operands->number;
    part->size = r.end - r.begin;
    part->blocks = (uint32_t)((part->size - 1) / ARRAY_PIECE + 1);
    return (struct array_blocks){.count = part->blocks};
}

bool array_holding_begin_work(struct array_holding *h, struct holding_work *work)
{
    if (!h->has_work || h->is_halted || h->failure) return false;
    check(!h->sends);  // invariant 2
    struct mycel_code *code = h->run->code;
    *work = code ? (struct holding_work){h->run, .blocks = h->pieces[--h->piece_count]}
                 : (struct holding_work){h->part, .blocks = take_part(h)};
    h->has_work = false;
    h->is_working = true;
    if (!code) return true;
    work->searched = h->run->flags & ARRAY_SEARCHES_ALL ? (struct array_blocks){.count = h->run->blocks} : work->blocks;
    holding_take_slice(h, work);
    // The pieces of a launch count as one of the kernel's runs.
    if (h->has_begun) {
        code->runs--;
        h->run->flags |= MYCEL_CALL_UNTRACED;
    }
    h->has_begun = true;
    const bool is_long = code->block_ns <= 0 || code->block_ns * work->blocks.count > HOLDING_REPORT_NS;
    if (h->unreported && is_long) holding_report(h);
    return true;
}

bool holding_open_totals(struct array_holding *h, struct kernel_launch *launch)
{
    array_launch_describe(h->run, launch);
    const size_t size = array_totals_offset(launch, launch->count);
    if (h->totals.size) return h->totals.size == size || holding_fail(h, HOLDING_INVALID);
    if (!array_writer_grow(&h->totals, size)) return holding_fail(h, HOLDING_NO_MEMORY);
    h->totals.size = size;
    array_totals_reset(launch, h->totals.data);
    return true;
}

void array_holding_end_work(struct array_holding *h, int err, struct array_outcome *out)
{
    struct kernel_launch launch;
    check(h->is_working);
    h->is_working = false;
    h->took_ns += MAX(out->took_ns, 2);  // without its waits, a short run may seem to take no time
    h->has_used_gpu |= out->has_used_gpu;
    holding_end_slice(h, out->accesses);
    if (err)
        holding_fault(h, out->why, ARRAY_FAULT_OTHER, "");
    else if (h->run->has_totals && holding_open_totals(h, &launch))
        array_totals_merge(&launch, h->totals.data, out->totals.data);
    if (!err && !h->tally.size) {
        tally_free(&h->tally);
        h->tally = out->tally;
        out->tally = (struct writer){0};
    }
    if (!err && !tally_merge(&h->tally, (struct slice){out->tally.data, out->tally.size}))
        (void)holding_fail(h, HOLDING_NO_MEMORY);
    tally_free(&out->tally);
}

// Nobody knows who has written whose bytes, so each holder tells all others when its patches have left.
static void end_traps(struct array_holding *h)
{
    const bool writes_elements = holding_end_sparse(h), writes_chunks = holding_disarm(h);
    for (uint32_t place = 0; (writes_elements || writes_chunks) && place < h->shares.count; place++) {
        if (place == h->place) continue;
        h->neighbours[place].owes_patched = true;
        holding_expect(h, &h->neighbours[place]);
    }
}

bool holding_run(struct array_holding *h, const struct array_message *message)
{
    if (h->stage == RUN_NEW && begin_run(h, message)) h->stage = RUN_EXCHANGING;
    if (h->stage == RUN_EXCHANGING) {
        holding_exchange(h);
        if (h->sends || h->has_work || h->is_working || !holding_has_edges(h)) return false;
        if (h->takes && h->has_inner) put_inner_first(h, message);
        if (h->takes) return false;
        holding_make_twins(h);
        h->stage = RUN_COMPUTING;
    }
    if (h->stage == RUN_COMPUTING && !h->is_working) {
        if (!holding_review_slice(h)) return false;
        h->has_work = h->piece_count || span_size(&h->unwritten);
        if (h->has_work || h->requests) return false;
        end_traps(h);
        h->stage = RUN_PATCHING;
    }
    if (h->stage != RUN_PATCHING || h->failure || !holding_patch(h)) return false;
    check(!h->patches && !h->awaited);  // invariant 1
    return true;
}
