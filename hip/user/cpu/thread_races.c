#include "hip/user/cpu/thread_races.h"

#include <stdio.h>
#include <sys/param.h>

#include "gossip/reduce/tiles.h"
#include "hip/user/device/operations.inc"

enum { WORD = 4, WARP = 32, RUN = 128 };

// The words of each RUN bytes have neighbouring slots, since the table is larger than the nearest caches.
static struct thread_word *slot_of(struct thread_races *d, const uint8_t *at)
{
    const uint64_t address = (uintptr_t)at, run = address / RUN + (address % WORD << 40);
    const uint64_t first = run * UINT64_C(0x9e3779b97f4a7c15) / (UINT64_MAX / THREAD_RACES_WORDS + 1);
    return &d->words[(first + address % RUN / WORD) % THREAD_RACES_WORDS];
}

static bool are_halves_of_wave(const struct thread_races *d, uint32_t thread, uint32_t other)
{
    return d->turn->expects_waves && thread / WARP == (other / WARP ^ 1);
}

static struct thread_access present_access(const struct thread_races *d)
{
    return (struct thread_access){d->now, d->thread, d->is_volatile};
}

// Whether an earlier access may also happen after the present thread's.
static bool is_unordered(const struct thread_races *d, struct thread_access a)
{
    if (a.time <= d->barrier || a.thread == d->thread) return false;
    if (a.is_volatile || d->is_volatile) return are_halves_of_wave(d, a.thread, d->thread);
    if (a.thread / WARP == d->thread / WARP && a.time < d->warps[a.thread / WARP]) return false;
    return a.time > d->signal || a.time > d->fences[a.thread] || a.time > d->fences[d->thread];
}

static void report(struct thread_races *d, struct thread_race race)
{
    race.is_within_wave = are_halves_of_wave(d, race.writer, race.other);
    if (!d->found.at || (race.loses_write && !d->found.loses_write)) d->found = race;
    d->count++;
}

static void note_read(struct thread_races *d, const uint8_t *at)
{
    // A long thread's reads would drive all writes out of the table.
    struct thread_word *w = slot_of(d, at);
    if (w->at != at && w->write.time > d->barrier) return;
    if (w->at != at) {
        *w = (struct thread_word){.at = at, .read = present_access(d)};
        return;
    }
    if (w->has_changed && is_unordered(d, w->write))
        report(d, (struct thread_race){.at = at, .writer = w->write.thread, .other = d->thread, .other_reads = true});
    if (!is_unordered(d, w->read)) w->read = present_access(d);
}

static void note_write(struct thread_races *d, const uint8_t *at, bool changes)
{
    struct thread_word *w = slot_of(d, at);
    if (w->at != at) {
        *w = (struct thread_word){.at = at, .write = present_access(d), .has_changed = changes};
        return;
    }
    const bool has_rival = is_unordered(d, w->write);
    const bool has_reader = is_unordered(d, w->read);
    if (changes && has_rival)
        report(d, (struct thread_race){
                      .at = at, .writer = w->write.thread, .other = d->thread, .loses_write = has_reader});
    else if (changes && has_reader)
        report(d, (struct thread_race){.at = at, .writer = d->thread, .other = w->read.thread, .other_reads = true});
    w->has_changed = changes;
    if (!has_rival) w->write = present_access(d);
}

static void finish_write(struct thread_races *d)
{
    const uint8_t *at = d->written;
    const uint32_t size = d->written_size;
    for (uint32_t k = 0; k < size; k += WORD)
        note_write(d, at + k, trace_bytes_differ(at + k, d->before + k, MIN(WORD, size - k)));
    d->written = NULL;
}

static void note_fence(struct thread_races *d, bool writes)
{
    const uint32_t signals = d->turn->signals;
    d->fences[d->thread] = d->now;
    if (signals == MYCEL_SIGNALS_UNKNOWN || (writes && signals == MYCEL_SIGNALS_READ)) d->signal = d->now;
}

static void note_access(struct thread_races *d, const uint8_t *at, uint64_t size, uint32_t kind)
{
    const bool writes = kind & MYCEL_TRACE_WRITE;
    d->is_volatile = kind & MYCEL_TRACE_VOLATILE;
    if (d->is_volatile) {
        const bool may_race = d->turn->expects_waves && !d->is_in_atomic && size;
        note_fence(d, writes);
        if (writes) d->is_in_atomic = false;
        if (!may_race) return;
    }
    size = MIN(size, THREAD_RACES_WRITE_MAX);
    if (writes) {
        tile_copy_granule(d->before, at, (uint32_t)size);
        d->written_size = (uint32_t)size;
        d->written = at;
        return;
    }
    for (uint64_t k = 0; k < size; k += WORD) note_read(d, at + k);
}

void thread_races_reset(struct thread_races *d, const uint8_t *stacks)
{
    d->found = (struct thread_race){0};
    d->count = 0;
    d->turn = (const struct mycel_block_turn *)(const void *)stacks;
    d->shared = UINTPTR_MAX;
    d->shared_end = 0;
    d->thread = 0;
    d->is_in_atomic = false;
    d->written = NULL;
    d->barrier = ++d->now;
}

void thread_races_note(struct thread_races *d, const uint8_t *at, uint64_t size, uint32_t kind)
{
    if (d->written) finish_write(d);
    d->now++;
    switch (kind) {
    case MYCEL_TRACE_THREAD:
        d->thread = (uint32_t)(size % KERNEL_BLOCK_MAX);
        d->is_in_atomic = false;
        break;
    case MYCEL_TRACE_BARRIER: d->barrier = d->now; break;
    case MYCEL_TRACE_WARP: d->warps[d->thread / WARP] = d->now; break;
    case MYCEL_TRACE_SHARED:
        d->shared = MIN(d->shared, (uintptr_t)at);
        d->shared_end = MAX(d->shared_end, (uintptr_t)at + size);
        break;
    case MYCEL_TRACE_ATOMIC: d->is_in_atomic = true; break;
    default:
        if (kind < MYCEL_TRACE_THREAD) note_access(d, at, size, kind);
    }
}

void thread_race_describe(const struct thread_race *race, const char *place, const char *harm,
                          char text[KERNEL_WHY_SIZE])
{
    const char *remedy = "They need __syncthreads() in between";
    if (race->other / WARP == race->writer / WARP) remedy = "They need __syncwarp() or __syncthreads() in between";
    if (race->is_within_wave) remedy = "A warp has 32 threads, not 64, so they need __syncthreads() in between";
    if (race->loses_write) remedy = "They need atomics, or __syncthreads() in between";
    snprintf(text, KERNEL_WHY_SIZE,
             "a race between a block's threads: thread %u %s %s, which thread %u writes, and %s. %s", race->other,
             race->other_reads ? "reads" : "changes", place, race->writer, harm, remedy);
}
