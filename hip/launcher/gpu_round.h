// Round of the engine on a GPU (engine_gpu.c): as many parts as fit the window, with their memory and their results.
// Neighbouring parts form a group, which is one launch, if their rows lie together, the image can give each its own
// totals where they need that, and they are proven not to meet in an array. Groups run side by side, each on its
// stream. A large part takes several launches. Inside this folder; one thread.
//
//   work   marks | the inputs that have no copy of their own | for each total, its address in each slot
//          | for each slot: gap, total, gap, total .. gap | for each group: gap, array, gap, array .. gap
//   out    a slab for each group: gap, elements, gap. A step's stays, as the copy of its output
//
// Each open round has a *place*: its own slots and arrays. All parts add to one slot of totals, or each part of a round
// has its own: the GPU adds up a part's blocks, and only that sum leaves it. A GPU has no guard pages. So gaps hold a
// pattern, which is checked, and the first shards of each kernel are probed on the CPU, which finds a kernel that reads
// its neighbours' rows.
#ifndef HIP_LAUNCHER_GPU_ROUND_H
#define HIP_LAUNCHER_GPU_ROUND_H

#include "hip/launcher/gpu_copies.h"

enum { GPU_ROUNDS = 2 };  // that are open at once

struct gpu_group {
    uint32_t first, count;                         // among the call's parts
    uint64_t reached[KERNEL_PARAMETERS_MAX];       // of an array: the end of all that its parts access
    struct gpu_slab *outs[KERNEL_PARAMETERS_MAX];  // by argument
};

struct gpu_round {
    // ---- given ----
    uint32_t place, first;  // the latter among the call's parts
    uint32_t arrays_reset;  // groups whose arrays are as they are given; it stays for the next round in this place
    // ---- by opening it ----
    uint32_t parts;
    struct gpu_group groups[GPU_SLICE_CALLS];
    struct kernel_call calls[GPU_SLICE_CALLS];
    uint32_t ends[GPU_SLICE_CALLS], group_count;
    // ---- the engine's ----
    bool has_blocks;  // that aren't queued yet
    uint32_t slices;  // in flight
    uint64_t took_us;
};

// Brings a call's inputs to the GPU, while no round is open. Returns for how many of the wanted places it has made
// room, which are fewer for large arrays. 0: the GPU is full, or has failed.
uint32_t gpu_round_prepare_places(struct launcher *l, uint32_t places);
// Takes parts up to the one in front of `end`, and waits until their memory is ready. False: as above.
bool gpu_round_open(struct launcher *l, struct gpu_round *r, uint32_t end);
// Delivers the call's parts among those of a round that has run, and advances `l->ran`. `must_repeat`: one of several
// has hit a gap, so those from `l->ran` on must run again. Each is then a group of its own.
enum launcher_end gpu_round_deliver(struct launcher *l, const struct gpu_round *r, bool *must_repeat);
void gpu_round_close(struct launcher *l, const struct gpu_round *r);
// After the last round of a call whose parts share their totals. False, with `why`.
bool gpu_round_fetch_totals(struct launcher *l);
enum launcher_end gpu_round_blame_kernel(struct launcher *l);  // for the device's error, in `why`

#endif
