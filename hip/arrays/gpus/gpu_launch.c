#include "hip/arrays/gpus/gpu_launch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/check.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/guards.h"

enum {
    LENT_LAUNCH_S = 10,
    FLIGHT_LAUNCHES = 1024,  // as many as NVIDIA's driver queues
    BRIEF_US = 50,           // of a launch that two events would delay notably
    BRIEF_UNTIMED = 15,
    AMD_BLOCKS_MOST = 1 << 21,  // its grids have fewer than 2^32 threads
    FLIGHT_US = 500000,         // for which a cancellation may wait. A whole program has none
};

static void add_blame(struct array_blame *b, const struct array_operation *op)
{
    if (!b->count++) b->first = op;
    if (op->kind != ARRAY_LAUNCH || op->code == b->first->code) return;
    size_t k = 0;
    while (k + 1 < ARRAY_BLAMED_OTHERS && b->others[k] && b->others[k] != op->code) k++;
    if (!b->others[k]) b->others[k] = op->code;
}

bool array_gpu_is_busy(const struct array_gpu *g)
{
    const struct array_gpu_flight *f = &g->flight;
    return f->launches.count >= FLIGHT_LAUNCHES || f->expected_us > FLIGHT_US || f->note_count + 2 > ARRAY_GPU_NOTES;
}

void array_gpu_note_operation(struct array_gpu *g, const struct array_operation *op)
{
    add_blame(op->kind == ARRAY_LAUNCH ? &g->flight.launches : &g->flight.others, op);
}

// ---- events. The first one is the last that was read, so all times come from the GPU's own clock ----

static void record_event(struct array_gpu *g, uint32_t number)
{
    if (!g->events[number]) g->events[number] = gpu_event_open(&g->session.device, GPU_EVENT_TIMED);
    gpu_event_record(g->session.streams, g->events[number]);
}

static void add_note(struct array_gpu *g, struct array_gpu_note note)
{
    if (!g->events[0]) {
        record_event(g, 0);
        (void)gpu_stream_wait(g->session.streams);
        g->clock_ms = 1e-6 * (double)array_clock_ns();
    }
    check(g->flight.note_count < ARRAY_GPU_NOTES);
    g->notes[g->flight.note_count++] = note;
    record_event(g, g->flight.note_count);
}

void array_gpu_mark(struct array_gpu *g, const struct array_operation *op, double *ms)
{
    array_gpu_note_operation(g, op);
    array_gpu_join_streams(g);
    add_note(g, (struct array_gpu_note){.ms = ms});
}

// Reads the first ones, whose events the GPU has passed.
static void read_notes(struct array_gpu *g, uint32_t count)
{
    for (uint32_t k = 0; k < count; k++) {
        const struct array_gpu_note *n = &g->notes[k];
        const float ms = gpu_event_elapsed_ms(&g->session.device, g->events[k], g->events[k + 1]);
        g->clock_ms += ms;
        if (n->ms) *n->ms = g->clock_ms;
        if (!n->module) continue;
        launcher_window_update(&n->module->image.window, n->blocks, (uint64_t)(1000 * ms));
        n->module->block_us = 1000.0 * ms / n->blocks;
        n->module->is_timed = false;
        n->module->untimed = !g->is_sliced || 1000 * ms < BRIEF_US ? BRIEF_UNTIMED : 0;
        g->measured_ms += ms;
    }
    g->flight.note_count -= count;
    for (uint32_t k = 0; k <= g->flight.note_count; k++) {
        struct gpu_event *unread = g->events[count + k];
        g->events[count + k] = g->events[k];
        g->events[k] = unread;
    }
    memmove(g->notes, g->notes + count, g->flight.note_count * sizeof *g->notes);
}

// ---- reads ----

static bool has_read_room(struct array_gpu *g, uint64_t size)
{
    if (g->flight.read_count == ARRAY_GPU_READS || size > ARRAY_GPU_STAGED - g->flight.read_bytes) return false;
    if (size && !g->read_stage) g->read_stage = gpu_pinned_allocate(&g->session.device, ARRAY_GPU_STAGED);
    return !size || g->read_stage;
}

// Returns the place for its bytes.
static void *add_read(struct array_gpu *g, struct array_gpu_read read, uint64_t size)
{
    struct array_gpu_flight *f = &g->flight;
    read.offset = f->read_bytes;
    g->reads[f->read_count++] = read;
    if (read.is_direct) return read.op->data;
    f->read_bytes += roundup(size, sizeof(uint64_t));  // marks are aligned
    return (uint8_t *)g->read_stage + read.offset;
}

// A direct read would overtake such a one.
static bool meets_staged_read(const struct array_gpu *g, const struct array_operation *op)
{
    const uintptr_t begin = (uintptr_t)op->data;
    for (const struct array_gpu_read *r = g->reads; r < g->reads + g->flight.read_count; r++) {
        const uintptr_t other = (uintptr_t)r->op->data;
        if (r->op->kind == ARRAY_READ && !r->is_direct && other < begin + op->size && begin < other + r->op->size)
            return true;
    }
    return false;
}

bool array_gpu_queue_read(struct array_gpu *g, const struct array_operation *op, const struct array_gpu_copy *copy,
                          bool is_pinned)
{
    const struct array_gpu_read read = {op, .is_direct = is_pinned && !meets_staged_read(g, op)};
    const uint8_t *from = copy->bytes + op->operands->number;
    if (!has_read_room(g, read.is_direct ? 0 : op->size)) return false;
    const bool overlaps = read.is_direct && op->size >= ARRAY_GPU_OVERLAPPED;
    struct gpu_stream *stream = array_gpu_begin_work(g, overlaps ? ARRAY_GPU_DOWNLOADS : ARRAY_GPU_MAIN);
    array_gpu_claim(g, from, op->size, false);
    if (read.is_direct) array_gpu_claim(g, op->data, op->size, true);
    gpu_stream_download(stream, add_read(g, read, op->size), from, op->size);
    array_gpu_end_work(g);
    array_gpu_note_operation(g, op);
    return true;
}

static void deliver_reads(const struct array_gpu *g, const struct array_gpu_failure *failure)
{
    for (const struct array_gpu_read *r = g->reads; r < g->reads + g->flight.read_count; r++)
        if (r->op->kind == ARRAY_READ && !r->is_direct && (!failure->err || r->op->serial < failure->op->serial))
            memcpy(r->op->data, (const uint8_t *)g->read_stage + r->offset, r->op->size);
}

// ---- settling ----

// Keeps the failure whose cause may be the earliest.
static void fail(struct array_gpu_failure *f, const struct array_gpu *g, struct array_blame blame, const char *cause)
{
    char name[2 * KERNEL_NAME_SIZE], others[5 * KERNEL_NAME_SIZE] = "";
    if (f->err && f->op->serial <= blame.first->serial) return;
    array_operation_name(blame.first, name);
    if (blame.count > 1) snprintf(others, sizeof others, ", or a later one of %u in flight,", blame.count);
    for (size_t k = 0; k < ARRAY_BLAMED_OTHERS && blame.others[k]; k++)
        snprintf(others + strlen(others), sizeof others - strlen(others), " %s %s,", k ? "or" : "perhaps of",
                 blame.others[k]->bundle.signature.name);
    *f = (struct array_gpu_failure){.err = MYCEL_FAULT, .op = blame.first};
    snprintf(f->why, sizeof f->why, "%s%s failed on %s: %s", name, others, g->name, cause);
}

static bool is_intact(const uint8_t *gap, uint64_t size, uint8_t pattern)
{
    return gap[0] == pattern && memcmp(gap, gap + 1, size - 1) == 0;
}

// `operand`: UINT32_MAX for an array that is none.
static void fail_outside(struct array_gpu_failure *f, const struct array_gpu *g, struct array_blame blame,
                         uint32_t operand, bool is_behind)
{
    const char *side = is_behind ? "past the end of" : "before";
    char cause[KERNEL_WHY_SIZE];
    if (operand == UINT32_MAX)
        snprintf(cause, sizeof cause, KERNEL_OUTSIDE ": %s an array that a stored pointer leads to", side);
    else
        snprintf(cause, sizeof cause, KERNEL_OUTSIDE ": %s '%s'", side,
                 blame.first->code->bundle.signature.parameters[operand].name);
    fail(f, g, blame, cause);
}

static uint32_t written_operand(const struct array_operation *op, const struct mycel_array *a)
{
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].array == a && op->written >> i & 1) return i;
    return UINT32_MAX;
}

// Waits, and returns a mark for each gap, which is 1 if it has lost its pattern. NULL: the GPU has failed.
static const uint32_t *mark_gaps(struct array_gpu *g, const struct array_gpu_gap *gaps, uint32_t count,
                                 uint32_t own_marks[2 * ARRAY_GPU_CHECKED])
{
    const bool has_helpers = count && array_gpu_open_helpers(g);
    if (has_helpers) array_gpu_check_gaps(g, gaps, count, g->helpers.marks);
    for (uint32_t k = 0; k < count && !has_helpers; k++)
        gpu_stream_download(g->session.streams, g->gaps + (size_t)k * ARRAY_FORGIVEN, gaps[k].at, gaps[k].size);
    if (!gpu_stream_wait(g->session.streams)) return NULL;
    for (uint32_t k = 0; k < count && !has_helpers; k++)
        own_marks[k] = !is_intact(g->gaps + (size_t)k * ARRAY_FORGIVEN, gaps[k].size, (uint8_t)gaps[k].pattern);
    return has_helpers ? g->helpers.marks : own_marks;
}

// Checks some of the copies whose gaps may have been written. It waits once, also if there are none.
static void check_suspects(struct array_gpu *g, struct array_gpu_failure *failure)
{
    struct array_gpu_copy *copies[ARRAY_GPU_CHECKED];
    struct array_gpu_gap gaps[2 * ARRAY_GPU_CHECKED];
    uint32_t own_marks[2 * ARRAY_GPU_CHECKED];
    uint32_t count = 0;
    for (; g->flight.suspects && count < ARRAY_GPU_CHECKED; g->flight.suspects = g->flight.suspects->next_suspect)
        copies[count++] = g->flight.suspects;
    for (uint32_t k = 0; k < 2 * count; k++) {
        const struct array_gpu_copy *copy = copies[k / 2];
        gaps[k] = (struct array_gpu_gap){array_gpu_gap(copy, k % 2), (uint32_t)array_gpu_gap_size(copy->array),
                                         copy->pattern};
    }
    const uint32_t *marks = mark_gaps(g, gaps, 2 * count, own_marks);
    if (!marks) return;
    for (uint32_t k = 0; k < 2 * count; k++) {
        const struct array_gpu_copy *copy = copies[k / 2];
        if (!marks[k]) continue;
        fail_outside(failure, g, copy->writers, written_operand(copy->writers.first, copy->array), k % 2);
        array_gpu_fill_gaps(g, copy);
    }
    for (uint32_t k = 0; k < count; k++) copies[k]->writers = (struct array_blame){0};
}

// Lists the gap behind each total of a scratch, and then the one in front. Returns their number.
static uint32_t list_gaps_of_totals(const struct array_gpu_read *r, const uint8_t *scratch,
                                    struct array_gpu_gap gaps[2 * KERNEL_PARAMETERS_MAX])
{
    struct kernel_launch launch;
    uint32_t count = 0;
    array_launch_describe(r->op, &launch);
    for (uint32_t i = 0; i < r->op->count; i++) {
        if (r->op->operands[i].kind < MYCEL_VALUE_SUM) continue;
        const uint8_t *total = scratch + r->begins[i], *end = total + kernel_buffer_size(&launch, i, 0);
        gaps[count++] = (struct array_gpu_gap){end, ARRAY_GPU_GAP, ARRAY_GPU_PATTERN};
        gaps[count++] = (struct array_gpu_gap){total - ARRAY_GPU_GAP, ARRAY_GPU_GAP, ARRAY_GPU_PATTERN};
    }
    return count;
}

// `fetched`: the launch's scratch, or the marks of its gaps.
static void check_totals(const struct array_gpu *g, const struct array_gpu_read *r, const void *fetched,
                         struct array_gpu_failure *failure)
{
    struct array_gpu_gap gaps[2 * KERNEL_PARAMETERS_MAX];
    const uint32_t count = list_gaps_of_totals(r, r->is_merged ? g->scratch.at : fetched, gaps);
    for (uint32_t k = 0, operand = 0; k < count; operand += k++ % 2) {
        while (r->op->operands[operand].kind < MYCEL_VALUE_SUM) operand++;
        if (r->is_merged ? ((const uint32_t *)fetched)[k] : !is_intact(gaps[k].at, ARRAY_GPU_GAP, ARRAY_GPU_PATTERN))
            fail_outside(failure, g, (struct array_blame){r->op, .count = 1}, operand, k % 2 == 0);
    }
}

static void fail_by_driver(struct array_gpu *g, struct array_gpu_failure *failure)
{
    const struct array_gpu_flight *f = &g->flight;
    char text[GPU_ERROR_NAME_SIZE], cause[KERNEL_WHY_SIZE];
    const char *error = gpu_error_name(&g->session.device, g->session.device.error, text);
    snprintf(cause, sizeof cause, f->null_name ? "%s, perhaps through the null pointer '%s'" : "%s", error,
             f->null_name);
    failure->err = MYCEL_OK;
    fail(failure, g, f->launches.count ? f->launches : f->others, cause);
    if (f->read_count && g->reads->op->serial < failure->op->serial) failure->op = g->reads->op;  // it may lack bytes
}

void array_gpu_settle(struct array_gpu *g, struct array_gpu_failure *failure)
{
    struct gpu_session *session = &g->session;
    char cause[KERNEL_WHY_SIZE];
    uint32_t assertion = 0;
    failure->err = MYCEL_OK;
    if (!array_gpu_has_flight(g)) return;
    // A GPU that has failed may have no copies any more.
    const bool is_selected = gpu_device_select(&session->device);
    array_gpu_join_streams(g);
    if (is_selected && g->flight.asserting.count)
        gpu_stream_download(session->streams, &assertion, g->scratch.at, sizeof assertion);
    for (bool is_due = true; is_due && !session->device.error; is_due = g->flight.suspects) check_suspects(g, failure);
    array_gpu_note_idle(g);
    read_notes(g, g->flight.note_count);
    if (assertion) {
        snprintf(cause, sizeof cause, KERNEL_ASSERTED "%u", assertion);
        const bool is_alone = !failure->err;
        fail(failure, g, g->flight.asserting, cause);
        failure->is_assertion = is_alone;
        gpu_stream_fill(session->streams, g->scratch.at, 0, sizeof assertion);
    }
    for (const struct array_gpu_read *r = g->reads; r < g->reads + g->flight.read_count && !session->device.error; r++)
        if (r->op->has_totals) check_totals(g, r, (const uint8_t *)g->read_stage + r->offset, failure);
    if (session->device.error) fail_by_driver(g, failure);
    deliver_reads(g, failure);
    g->flight = (struct array_gpu_flight){0};
}

// ---- a launch ----

// Gaps keep their pattern, which shows a write of zero, until a launch may read them.
static bool needs_zeros(const struct array_reached *r)
{
    return r->may_read_outside && r->array->memory.forgives && r->copy->pattern;
}

// The blocks that may run without a pause for others.
static uint32_t window_of(const struct array_gpu_share *s)
{
    return s->gpu->is_sliced ? MAX(s->module->image.window.blocks, 1) : UINT32_MAX;
}

static uint32_t slice_of(const struct array_gpu_share *s)
{
    return MIN(MIN(window_of(s), s->slice_most), s->gpu->session.device.amd ? AMD_BLOCKS_MOST : INT32_MAX);
}

static uint64_t fetched_size(const struct array_gpu_share *s)
{
    return s->merges_totals ? 2 * sizeof(uint32_t) * s->op->count : s->room.scratch;
}

bool array_gpu_can_queue(const struct array_gpu_share *s)
{
    for (const struct array_reached *r = s->reached; r < s->reached + s->reached_count; r++)
        if (needs_zeros(r) && r->copy->writers.count) return false;
    return s->count <= window_of(s) && (!s->op->has_totals || has_read_room(s->gpu, fetched_size(s)));
}

static struct kernel_call begin_launch(const struct array_gpu_share *s)
{
    struct array_gpu *g = s->gpu;
    struct array_gpu_flight *f = &g->flight;
    const struct kernel_signature *signature = &s->op->code->bundle.signature;
    for (const struct array_reached *r = s->reached; r < s->reached + s->reached_count; r++) {
        if (needs_zeros(r)) {
            check(!r->copy->writers.count);
            r->copy->pattern = 0;
            array_gpu_fill_gaps(g, r->copy);
        }
        if (!r->may_write_outside) continue;
        if (!r->copy->writers.count) {
            r->copy->next_suspect = f->suspects;
            f->suspects = r->copy;
        }
        add_blame(&r->copy->writers, s->op);
    }
    array_gpu_note_operation(g, s->op);
    if (s->op->code->traits & KERNEL_TRAIT_ASSERTS) add_blame(&f->asserting, s->op);
    for (uint32_t i = 0; i < s->op->count; i++)
        if (s->nulls >> i & 1 && !s->op->operands[i].array) f->null_name = signature->parameters[i].name;
    const struct kernel_call call = array_gpu_upload_operands(s);
    array_gpu_begin_sums(s);
    launcher_image_fill(&g->session, &s->module->image, signature, call);
    return call;
}

static void queue_slice(const struct array_gpu_share *s, struct kernel_call *call, bool times)
{
    if (array_gpu_multiply(s, call)) {
        call->first_block = s->count;
        return;
    }
    const uint32_t blocks = MIN(s->first + s->count - call->first_block, slice_of(s));
    s->module->is_timed |= times;
    if (times) add_note(s->gpu, (struct array_gpu_note){0});
    launcher_image_launch(&s->gpu->session, &s->module->image, 0, *call, blocks);
    if (times) add_note(s->gpu, (struct array_gpu_note){.module = s->module, .blocks = blocks});
    call->first_block += blocks;
}

static struct array_gpu_read read_of_totals(const struct array_gpu_share *s)
{
    struct array_gpu_read read = {.op = s->op, .is_merged = s->merges_totals};
    memcpy(read.begins, s->begins, sizeof read.begins);
    return read;
}

static void merge_totals(const struct array_gpu_share *s)
{
    for (uint32_t i = 0; i < s->op->count; i++) {
        const struct array_operand *o = &s->op->operands[i];
        const struct array_reached *r = s->reached;
        if (!o->target) continue;
        while (r->array != o->target) r++;
        array_gpu_merge_sums(s->gpu, s->gpu->scratch.at + s->begins[i], r->copy->bytes + o->target_offset,
                             (uint32_t)o->number, kernel_types[s->launch->arguments[i].type].size);
    }
}

static void queue_totals(const struct array_gpu_share *s)
{
    struct array_gpu *g = s->gpu;
    struct array_gpu_gap gaps[2 * KERNEL_PARAMETERS_MAX];
    const struct array_gpu_read read = read_of_totals(s);
    void *fetched = add_read(g, read, fetched_size(s));
    if (s->merges_totals) {
        merge_totals(s);
        array_gpu_check_gaps(g, gaps, list_gaps_of_totals(&read, g->scratch.at, gaps), fetched);
    } else {
        gpu_stream_download(g->session.streams, fetched, g->scratch.at, s->room.scratch);
        g->flight.has_unmerged_totals = true;
    }
}

// Only one launch of a kernel is timed in each flight, since events take the GPU some time, too.
void array_gpu_queue(struct array_gpu_share *s)
{
    check(array_gpu_can_queue(s) && s->op->has_totals == s->op->has_targets);
    struct kernel_call call = begin_launch(s);
    const bool is_brief = !s->gpu->is_sliced || s->module->block_us * s->count < BRIEF_US;
    const bool is_untimed = s->module->untimed && is_brief;
    s->module->untimed -= is_untimed;
    while (call.first_block < s->first + s->count) queue_slice(s, &call, !is_untimed && !s->module->is_timed);
    array_gpu_end_sums(s);
    if (s->op->has_totals) queue_totals(s);
    s->took_ns = (uint64_t)(1000 * s->module->block_us * s->count);
    if (!(s->op->flags & MYCEL_CALL_PROGRAM)) s->gpu->flight.expected_us += s->module->block_us * s->count;
}

// Each slice is queued while the one before it runs, so the GPU never idles. The last one is left in flight, and the
// result is its number of blocks.
static uint32_t run_slices(const struct array_gpu_share *s, struct kernel_call *call)
{
    struct array_gpu *g = s->gpu;
    struct gpu_device *device = &g->session.device;
    const uint32_t end = s->first + s->count;
    uint32_t running = 0;
    for (uint32_t k = 0; call->first_block < end && !device->error && !array_cores_are_interrupted(s->cores); k++) {
        const uint32_t first = call->first_block, earlier_notes = g->flight.note_count;
        queue_slice(s, call, true);
        if (call->first_block < end) {
            if (!g->slice_ends[k % 2]) g->slice_ends[k % 2] = gpu_event_open(device, GPU_EVENT_AWAITED);
            gpu_event_record(g->session.streams, g->slice_ends[k % 2]);
        }
        if (running) {
            gpu_event_wait(device, g->slice_ends[(k + 1) % 2]);
            if (g->is_lent) alarm(LENT_LAUNCH_S);
            read_notes(g, earlier_notes);
            array_cores_count_gpu_blocks(s->cores, running);
        }
        running = call->first_block - first;
    }
    return running;
}

void array_gpu_run(struct array_gpu_share *s)
{
    struct array_gpu *g = s->gpu;
    struct gpu_session *session = &g->session;
    const uint32_t end = s->first + s->count;
    const double measured_ms = g->measured_ms;
    check(!array_gpu_has_flight(g));
    (void)gpu_device_select(&session->device);
    struct kernel_call call = begin_launch(s);
    if (g->is_lent) alarm(LENT_LAUNCH_S);
    const uint32_t last_blocks = run_slices(s, &call);
    array_gpu_end_sums(s);
    if (s->op->has_totals) gpu_stream_download(session->streams, g->staged, g->scratch.at, s->room.scratch);
    array_gpu_settle(g, &s->failure);
    if (g->is_lent) alarm(0);
    array_cores_count_gpu_blocks(s->cores, last_blocks);
    s->took_ns = (uint64_t)(1e6 * (g->measured_ms - measured_ms));
    const struct array_gpu_read totals = read_of_totals(s);
    if (!s->failure.err && s->op->has_totals) check_totals(g, &totals, g->staged, &s->failure);
    if (s->failure.err || call.first_block == end) return;
    s->failure = (struct array_gpu_failure){.err = MYCEL_CANCELLED, .op = s->op};
    array_operation_name(s->op, s->failure.why);
    strncat(s->failure.why, " was cancelled", sizeof s->failure.why - strlen(s->failure.why) - 1);
}
