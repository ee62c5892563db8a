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
    FLIGHT_LAUNCHES = 256,
    BRIEF_US = 50,  // of a launch that two events would delay notably
    BRIEF_UNTIMED = 15,
    FLIGHT_US = 500000,  // for which a cancellation may wait
};

static void add_blame(struct array_blame *b, const struct array_operation *op)
{
    if (!b->count++) b->first = op;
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
    add_note(g, (struct array_gpu_note){.ms = ms});
}

// After a wait.
static void read_notes(struct array_gpu *g)
{
    const uint32_t count = g->flight.note_count;
    for (uint32_t k = 0; k < count; k++) {
        const struct array_gpu_note *n = &g->notes[k];
        const float ms = gpu_event_elapsed_ms(&g->session.device, g->events[k], g->events[k + 1]);
        g->clock_ms += ms;
        if (n->ms) *n->ms = g->clock_ms;
        if (!n->module) continue;
        launcher_window_update(&n->module->image.window, n->blocks, (uint64_t)(1000 * ms));
        n->module->block_us = 1000.0 * ms / n->blocks;
        n->module->is_timed = false;
        n->module->untimed = 1000 * ms < BRIEF_US ? BRIEF_UNTIMED : 0;
        g->measured_ms += ms;
    }
    struct gpu_event *last = g->events[count];
    g->events[count] = g->events[0];
    g->events[0] = last;
    g->flight.note_count = 0;
}

// ---- reads ----

static bool has_read_room(struct array_gpu *g, uint64_t size)
{
    if (g->flight.read_count == ARRAY_GPU_READS || size > ARRAY_GPU_STAGED - g->flight.read_bytes) return false;
    if (size && !g->read_stage) g->read_stage = gpu_pinned_allocate(&g->session.device, ARRAY_GPU_STAGED);
    return !size || g->read_stage;
}

static void add_read(struct array_gpu *g, struct array_gpu_read read, const uint8_t *from, uint64_t size)
{
    struct array_gpu_flight *f = &g->flight;
    read.offset = f->read_bytes;
    gpu_stream_download(g->session.streams, read.is_direct ? read.op->data : (uint8_t *)g->read_stage + read.offset,
                        from, size);
    g->reads[f->read_count++] = read;
    if (!read.is_direct) f->read_bytes += size;
}

// A direct read would overtake the staged ones, which may have the same destination.
bool array_gpu_queue_read(struct array_gpu *g, const struct array_operation *op, const struct array_gpu_copy *copy,
                          bool is_pinned)
{
    const struct array_gpu_read read = {op, .is_direct = is_pinned && !g->flight.read_bytes};
    if (!has_read_room(g, read.is_direct ? 0 : op->size)) return false;
    add_read(g, read, copy->bytes + op->operands->number, op->size);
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
    char name[2 * KERNEL_NAME_SIZE], others[64] = "";
    if (f->err && f->op->serial <= blame.first->serial) return;
    array_operation_name(blame.first, name);
    if (blame.count > 1) snprintf(others, sizeof others, ", or a later one of %u in flight,", blame.count);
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

// Checks some of the copies whose gaps may have been written. It waits once, also if there are none.
static void check_suspects(struct array_gpu *g, struct array_gpu_failure *failure)
{
    struct array_gpu_copy *copies[ARRAY_GPU_CHECKED];
    uint32_t count = 0;
    for (; g->flight.suspects && count < ARRAY_GPU_CHECKED; g->flight.suspects = g->flight.suspects->next_suspect)
        copies[count++] = g->flight.suspects;
    for (uint32_t k = 0; k < 2 * count; k++)
        gpu_stream_download(g->session.streams, g->gaps + (size_t)k * ARRAY_FORGIVEN,
                            array_gpu_gap(copies[k / 2], k % 2), array_gpu_gap_size(copies[k / 2]->array));
    if (!gpu_stream_wait(g->session.streams)) return;
    for (uint32_t k = 0; k < 2 * count; k++) {
        const struct array_gpu_copy *copy = copies[k / 2];
        if (is_intact(g->gaps + (size_t)k * ARRAY_FORGIVEN, array_gpu_gap_size(copy->array), copy->pattern)) continue;
        fail_outside(failure, g, copy->writers, written_operand(copy->writers.first, copy->array), k % 2);
        array_gpu_fill_gaps(g, copy);
    }
    for (uint32_t k = 0; k < count; k++) copies[k]->writers = (struct array_blame){0};
}

static void check_totals(const struct array_gpu *g, const struct array_gpu_read *r, const uint8_t *scratch,
                         struct array_gpu_failure *failure)
{
    struct kernel_launch launch;
    array_launch_describe(r->op, &launch);
    for (uint32_t k = 0; k < 2 * r->op->count; k++) {
        if (r->op->operands[k / 2].kind < MYCEL_VALUE_SUM) continue;
        const uint8_t *total = scratch + r->begins[k / 2];
        const bool is_behind = k % 2 == 0;
        const uint8_t *gap = is_behind ? total + kernel_buffer_size(&launch, k / 2, 0) : total - ARRAY_GPU_GAP;
        if (!is_intact(gap, ARRAY_GPU_GAP, ARRAY_GPU_PATTERN))
            fail_outside(failure, g, (struct array_blame){r->op, 1}, k / 2, is_behind);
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
    if (gpu_device_select(&session->device) && g->flight.asserting.count)
        gpu_stream_download(session->streams, &assertion, g->scratch.at, sizeof assertion);
    for (bool is_due = true; is_due && !session->device.error; is_due = g->flight.suspects) check_suspects(g, failure);
    read_notes(g);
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

static uint32_t slice_of(const struct array_gpu_share *s)
{
    return MIN(MAX(s->module->image.window.blocks, 1), s->slice_most);
}

bool array_gpu_can_queue(const struct array_gpu_share *s)
{
    for (const struct array_reached *r = s->reached; r < s->reached + s->reached_count; r++)
        if (needs_zeros(r) && r->copy->writers.count) return false;
    return s->count <= slice_of(s) && (!s->op->has_totals || has_read_room(s->gpu, s->room.scratch));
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

// Only one launch of a kernel is timed in each flight, since events take the GPU some time, too.
static void queue_slice(const struct array_gpu_share *s, struct kernel_call *call, bool wants_time)
{
    if (array_gpu_multiply(s, call)) {
        call->first_block = s->count;
        return;
    }
    const uint32_t blocks = MIN(s->first + s->count - call->first_block, slice_of(s));
    const bool times = wants_time && !s->module->is_timed;
    s->module->is_timed |= times;
    if (times) add_note(s->gpu, (struct array_gpu_note){0});
    launcher_image_launch(&s->gpu->session, &s->module->image, 0, *call, blocks);
    if (times) add_note(s->gpu, (struct array_gpu_note){.module = s->module, .blocks = blocks});
    call->first_block += blocks;
}

static struct array_gpu_read read_of_totals(const struct array_gpu_share *s)
{
    struct array_gpu_read read = {.op = s->op};
    memcpy(read.begins, s->begins, sizeof read.begins);
    return read;
}

void array_gpu_queue(struct array_gpu_share *s)
{
    check(array_gpu_can_queue(s) && s->op->has_totals == s->op->has_targets);
    struct kernel_call call = begin_launch(s);
    const bool is_brief = s->module->untimed && s->module->block_us * s->count < BRIEF_US;
    s->module->untimed -= is_brief;
    queue_slice(s, &call, !is_brief);
    array_gpu_end_sums(s);
    if (s->op->has_totals) add_read(s->gpu, read_of_totals(s), s->gpu->scratch.at, s->room.scratch);
    s->took_ns = (uint64_t)(1000 * s->module->block_us * s->count);
    s->gpu->flight.expected_us += s->module->block_us * s->count;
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
    while (call.first_block < end && !session->device.error && !array_cores_are_interrupted(s->cores)) {
        if (g->is_lent) alarm(LENT_LAUNCH_S);
        const uint32_t first = call.first_block;
        queue_slice(s, &call, true);
        if (call.first_block < end && gpu_stream_wait(session->streams)) read_notes(g);
        array_cores_count_gpu_blocks(s->cores, call.first_block - first);
    }
    array_gpu_end_sums(s);
    if (s->op->has_totals) gpu_stream_download(session->streams, g->staged, g->scratch.at, s->room.scratch);
    array_gpu_settle(g, &s->failure);
    if (g->is_lent) alarm(0);
    s->took_ns = (uint64_t)(1e6 * (g->measured_ms - measured_ms));
    const struct array_gpu_read totals = read_of_totals(s);
    if (!s->failure.err && s->op->has_totals) check_totals(g, &totals, g->staged, &s->failure);
    if (s->failure.err || call.first_block == end) return;
    s->failure = (struct array_gpu_failure){.err = MYCEL_CANCELLED, .op = s->op};
    array_operation_name(s->op, s->failure.why);
    strncat(s->failure.why, " was cancelled", sizeof s->failure.why - strlen(s->failure.why) - 1);
}
