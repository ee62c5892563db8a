#include "hip/user/cpu/ordered_run.h"

#include <string.h>
#include <sys/param.h>

#include "hip/user/device/hit_cells.inc"
#include "hip/user/device/operations.inc"

enum { LINE = 64, LINES_MAX = 1 << 18, SLOTS = 2 * LINES_MAX };

// A hash table of the memory that the blocks have written. Only the pages that it uses take memory.
struct written_lines {
    uint32_t count;
    uint32_t slots[SLOTS];  // an index into `lines`, plus 1; 0: free
    struct written_line {
        uint8_t *at;
        uint64_t kept;  // a bit for each byte of `before` that is valid. The others may belong to somebody else
        uint8_t before[LINE];
    } lines[LINES_MAX];
};

static _Thread_local struct ordered_run *running;  // the image's calls have no argument for it

static struct written_line *find_line(struct ordered_run *r, uint8_t *at)
{
    struct written_lines *w = r->written;
    uint64_t slot = mycel_hit_mix((uintptr_t)at) % SLOTS;
    while (w->slots[slot] && w->lines[w->slots[slot] - 1].at != at) slot = (slot + 1) % SLOTS;
    if (!w->slots[slot]) {
        if (w->count == LINES_MAX) r->give_up();
        w->lines[w->count].at = at;
        w->slots[slot] = ++w->count;
    }
    return &w->lines[w->slots[slot] - 1];
}

static void keep_bytes(struct ordered_run *r, uint8_t *at, uint64_t size)
{
    while (size) {
        const uint64_t first = (uintptr_t)at % LINE, count = MIN(size, LINE - first);
        struct written_line *line = find_line(r, at - first);
        for (uint64_t rest = UINT64_MAX >> (LINE - count) << first & ~line->kept; rest; rest &= rest - 1) {
            // A stray write faults here, so its byte mustn't count as kept before it has been read.
            const int byte = __builtin_ctzll(rest);
            line->before[byte] = ((const volatile uint8_t *)line->at)[byte];
            *(volatile uint64_t *)&line->kept |= UINT64_C(1) << byte;
        }
        at += count;
        size -= count;
    }
}

static void note_report(const uint8_t *at, uint64_t size, uint32_t kind)
{
    struct ordered_run *r = running;
    if (*r->image.steps > r->steps_max) r->give_up();
    if (kind == MYCEL_TRACE_PRINT) r->printed += mycel_hit_mix(size);
    const bool writes = kind < MYCEL_TRACE_THREAD && kind & MYCEL_TRACE_WRITE;
    if (writes && !kernel_cpu_owns(&r->image, r->frame, (uintptr_t)at)) keep_bytes(r, (uint8_t *)(uintptr_t)at, size);
}

bool ordered_run_open(struct ordered_run *r, struct slice traced, uint8_t *stacks)
{
    r->written = kernel_memory_map(sizeof *r->written, true);  // shared memory is beyond a sandbox's limit of data
    if (!r->written || kernel_cpu_open_on(&r->image, traced, stacks)) return false;
    *(struct mycel_block_turn *)(void *)r->image.stacks =
        (struct mycel_block_turn){.counts_totals = true, .keeps_warps_apart = true};
    running = r;
    kernel_cpu_tracer = note_report;
    return true;
}

void ordered_run_blocks(struct ordered_run *r)
{
    r->frame = __builtin_frame_address(0);
    for (uint32_t turn = 0; turn < r->turns; turn++) {
        r->call.first_block = r->block_of(r->context, r->reverses_blocks ? r->turns - 1 - turn : turn);
        kernel_cpu_run(&r->image, &r->call, 1, r->reverses_threads);
    }
}

uint64_t ordered_run_undo(struct ordered_run *r)
{
    uint64_t digest = r->printed;
    for (const struct written_line *line = r->written->lines; line < r->written->lines + r->written->count; line++) {
        for (uint64_t rest = line->kept; rest; rest &= rest - 1) {
            const int byte = __builtin_ctzll(rest);
            uint8_t *at = line->at + byte;
            if (*at == line->before[byte]) continue;  // its memory may be read-only, if the write has faulted
            digest += mycel_hit_mix((uint64_t)(uintptr_t)at << 8 | *at);
            *at = line->before[byte];
        }
    }
    return digest;
}

void ordered_run_close(struct ordered_run *r)
{
    kernel_cpu_tracer = NULL;
    running = NULL;
    if (r->image.stacks) memset(r->image.stacks, 0, sizeof(struct mycel_block_turn));
    kernel_cpu_close(&r->image);
    kernel_memory_unmap(r->written, sizeof *r->written);
}
