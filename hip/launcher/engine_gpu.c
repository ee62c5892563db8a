// The engine on a GPU, which feeds it with rounds of parts (gpu_round.h) in time slices (gpu_session.h). Two slices are
// in flight, so the GPU runs the second while the host takes the results of the first and prepares a third. A task has
// two open rounds for that. The last slice that its call queues is already one of the next call's parts. That call
// adopts the round if it begins with them, and otherwise drops it.
//
// Invariants
//   1. Rounds are queued and delivered in the order of their parts. Only the newest one has blocks left to queue.
//   2. Between two calls at most one round is open, with one slice in flight.
#include "core/check.h"
#include "hip/launcher/gpu_round.h"

enum { SLICES = 2 };

static struct {
    struct gpu_round rounds[GPU_ROUNDS];   // a ring of `places`
    struct launcher_slice slices[SLICES];  // a ring
    uint32_t places, oldest_round, round_count, oldest_slice, slice_count;
    uint32_t next;          // the call's first part that is in no round yet
    uint32_t ahead_number;  // of the first part of a round that stays open after its call
} engine;

// The k-th of the open rounds, from the oldest one on.
static struct gpu_round *round_at(uint32_t k)
{
    return &engine.rounds[(engine.oldest_round + k) % engine.places];
}

static enum launcher_end refuse(struct launcher *l)
{
    const char *what =
        l->gpu.device.error ? "can't take the kernel's inputs" : "has too little memory for the kernel's buffers";
    (void)gpu_session_fail(&l->gpu, what, l->why);
    return LAUNCHER_REFUSED;
}

static uint64_t await_slice(struct launcher *l)
{
    const uint64_t took_us = launcher_slice_await(&l->gpu, &engine.slices[engine.oldest_slice]);
    engine.oldest_slice = (engine.oldest_slice + 1) % SLICES;
    engine.slice_count--;
    return took_us;
}

static void close_round(struct launcher *l)
{
    gpu_round_close(l, round_at(0));
    engine.oldest_round = (engine.oldest_round + 1) % engine.places;
    engine.round_count--;
}

// The parts from `ran` on will run again. Their rounds haven't restored the arrays.
static void drop_rounds(struct launcher *l)
{
    while (engine.slice_count) (void)await_slice(l);
    while (engine.round_count) close_round(l);
    for (uint32_t k = 0; k < GPU_ROUNDS; k++) engine.rounds[k].arrays_reset = 0;
    engine.next = l->ran;
}

// The round that the last call has begun becomes this call's first, if it has the right parts.
static bool adopt_round(struct launcher *l)
{
    check(engine.round_count <= 1 && engine.slice_count == engine.round_count);
    if (!engine.round_count || !l->count || l->parts->number != engine.ahead_number) return false;
    struct gpu_round *r = round_at(0);
    for (struct gpu_group *g = r->groups; g < r->groups + r->group_count; g++) g->first -= r->first;
    r->first = 0;
    engine.next = r->parts;
    launcher_answer_alive(l);
    return true;
}

// False: the GPU has no room for it, or has failed.
static bool open_round(struct launcher *l, uint32_t end)
{
    struct gpu_round *r = round_at(engine.round_count);
    const uint32_t place = (uint32_t)(r - engine.rounds);
    *r = (struct gpu_round){.place = place, .first = engine.next, .arrays_reset = r->arrays_reset, .has_blocks = true};
    if (!gpu_round_open(l, r, end)) return false;
    engine.round_count++;
    engine.next += r->parts;
    return true;
}

// The part in front of which the next round must end; `next`: there is none for now.
static uint32_t next_round_end(const struct launcher *l, uint64_t due_us)
{
    const bool is_late = engine.next && launcher_now_us() >= due_us;
    if (engine.round_count == engine.places || is_late || engine.next > l->count) return engine.next;
    return engine.next < l->count ? l->count : l->count + l->ahead;
}

static void queue_slices(struct launcher *l, uint64_t due_us)
{
    while (engine.slice_count < SLICES && !l->gpu.device.error) {
        if (!engine.round_count || !round_at(engine.round_count - 1)->has_blocks) {
            const uint32_t end = next_round_end(l, due_us);
            if (end == engine.next || !open_round(l, end)) return;
        }
        struct gpu_round *r = round_at(engine.round_count - 1);
        struct launcher_slice *slice = &engine.slices[(engine.oldest_slice + engine.slice_count++) % SLICES];
        r->has_blocks = launcher_slice_queue(&l->gpu, &l->code->gpu, slice, r->calls, r->ends, r->group_count);
        r->slices++;
    }
}

static enum launcher_end deliver_round(struct launcher *l)
{
    bool must_repeat;
    const enum launcher_end end = gpu_round_deliver(l, round_at(0), &must_repeat);
    close_round(l);
    if (must_repeat) drop_rounds(l);
    return end;
}

// Waits for the oldest slice, and delivers its round if that is then complete.
static enum launcher_end finish_slice(struct launcher *l)
{
    struct gpu_round *r = round_at(0);
    const uint32_t blocks = engine.slices[engine.oldest_slice].blocks;
    const uint64_t took_us = await_slice(l);
    if (l->gpu.device.error) return gpu_round_blame_kernel(l);
    check(r->slices);
    launcher_window_update(&l->code->gpu.window, blocks, took_us);
    r->took_us += took_us;
    l->took_us += took_us;
    if (!--r->slices && !r->has_blocks) return deliver_round(l);
    launcher_answer_alive(l);
    return LAUNCHER_RAN;
}

static enum launcher_end run_rounds(struct launcher *l)
{
    const uint64_t due_us = launcher_now_us() + l->limit_us;
    enum launcher_end end = LAUNCHER_RAN;
    while (l->ran < l->count && !end) {
        queue_slices(l, due_us);
        if (!engine.slice_count && l->ran && !l->gpu.device.error && launcher_now_us() >= due_us) break;
        end = engine.slice_count ? finish_slice(l) : refuse(l);
    }
    if (engine.round_count) engine.ahead_number = l->parts[round_at(0)->first].number;
    return end;
}

// A GPU that lacks the room for two rounds runs one at a time. So do steps, whose rounds move and evict rows.
static bool prepare_call(struct launcher *l)
{
    if (adopt_round(l)) return true;
    drop_rounds(l);
    engine.oldest_round = 0;
    engine.places = l->parts_have_totals ? gpu_round_prepare_places(l, GPU_ROUNDS) : 0;
    if (!engine.places) engine.places = gpu_round_prepare_places(l, 1);
    return engine.places && (l->count || gpu_stream_wait(l->gpu.streams));
}

enum launcher_end launcher_gpu_run(struct launcher *l)
{
    if (!gpu_device_is_open(&l->gpu.device) && !gpu_session_open(&l->gpu, l->device, l->pci, l->why))
        return LAUNCHER_REFUSED;
    if (!l->code->gpu.function && !launcher_image_open(&l->gpu, &l->code->gpu, &l->bundle, l->why))
        return LAUNCHER_REFUSED;
    const enum launcher_end end = prepare_call(l) ? run_rounds(l) : refuse(l);
    return end || l->parts_have_totals || gpu_round_fetch_totals(l) ? end : LAUNCHER_FAULTED;
}

uint64_t launcher_gpu_memory(const struct launcher_plan *plan)
{
    // Room for either driver with its compiler, the staging buffer and a round's results. It isn't measured on
    // hardware.
    const uint64_t driver = UINT64_C(2) << 30;
    uint64_t bytes = driver + launcher_changes_most(&plan->launch);
    for (uint32_t i = 0; i < plan->launch.count; i++) {
        const uint64_t size = kernel_buffer_size(&plan->launch, i, launcher_blocks_most(plan));
        bytes += plan->launch.arguments[i].kind == KERNEL_INOUT ? 2 * size : size;
    }
    return bytes;
}
