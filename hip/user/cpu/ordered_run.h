// Ordered run: some blocks of a traced image (races.h) run to their ends in a chosen order, and their writes are
// undone. Two such runs tell whether a race changes any bits. Warps run apart as they do in vector code: each one goes
// on until its next barrier.
//
// A run belongs to the thread that opens it, and a thread has one at a time.
#ifndef HIP_USER_CPU_ORDERED_RUN_H
#define HIP_USER_CPU_ORDERED_RUN_H

#include "hip/user/cpu/cpu_image.h"

#define ORDERED_RUN_STEPS (UINT64_C(1) << 33)  // the usual limit, of about two seconds

// The end of a race's description (thread_races.h, race_detector.h).
#define ORDER_CHANGES_BITS "another order gives other bits"
#define ORDER_LOSES_WRITE  "one can undo the other's write"
#define ORDER_IS_UNTRIED   "another order couldn't be run to its end"

struct ordered_run {
    // ---- given; the rest is zero ----
    struct kernel_call call;
    uint32_t turns;  // one block runs in each
    uint32_t (*block_of)(const void *context, uint32_t turn);
    const void *context;
    bool reverses_blocks, reverses_threads;
    uint64_t steps_max;
    void (*give_up)(void);  // beyond those steps, or without room for the writes; it doesn't return
    // ---- its own ----
    struct kernel_cpu image;
    const void *frame;  // the image's stack lies below it
    struct written_lines *written;
    uint64_t printed;  // a digest
};

// `stacks` as for kernel_cpu_open_on. False: no memory; close it all the same.
bool ordered_run_open(struct ordered_run *r, struct slice traced, uint8_t *stacks);
void ordered_run_blocks(struct ordered_run *r);  // it may be left at any instruction
// Returns a digest of all that the blocks have changed and printed. It covers addresses, so two runs are comparable
// only if they have the same buffers.
uint64_t ordered_run_undo(struct ordered_run *r);
void ordered_run_close(struct ordered_run *r);

#endif
