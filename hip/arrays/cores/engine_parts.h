// State of an engine (engine.h), for its two files.
#ifndef HIP_ARRAYS_CORES_ENGINE_PARTS_H
#define HIP_ARRAYS_CORES_ENGINE_PARTS_H

#include "hip/arrays/cores/fibers.h"
#include "hip/arrays/cores/private_copies.h"
#include "hip/arrays/cores/trial.h"
#include "hip/arrays/cores/waiting_blocks.h"

// A core's totals: each ends at a guard, and the rest of its first page is a margin.
struct engine_core {
    _Alignas(128) struct kernel_call call;
    uint8_t *stacks;
    uint64_t run;        // the last one in which it took part
    uint32_t assertion;  // the number of one that has failed
    struct {
        uint8_t *memory, *buffer;
        uint64_t room;
    } totals[KERNEL_PARAMETERS_MAX];
    struct running_sums sums;
};

struct array_engine {
    struct array_cores *cores;
    struct array_engine_hooks hooks;
    struct engine_core *of;
    struct writer totals;
    struct trial_reports *trial_memory;
    struct kernel_reach *reach;  // idle_blocks.h
    // ---- of the running operation ----
    uint64_t runs;
    const struct array_operation *op;
    struct array_blocks blocks;  // jobs count them from 0 on
    struct array_slice slice;
    struct fibers *fibers;  // or NULL
    struct kernel_launch launch;
    const uint8_t *stray;  // a byte of a margin that has changed
    uint32_t marked[2];    // a bit for each operand whose margin in front, or behind, has a pattern only for this run
    struct stray_reads reads;
    struct waiting_blocks waiting;
    struct array_trial trial;
    struct private_copies copies;
    bool is_shared;    // several cores run the present job's atomics
    bool is_settling;  // the launch settles its running sums at its end, so these may defer
};

// Gives a core's sums a window for each array. `addresses`: the operands', which may lie in its copies.
void engine_add_windows(const struct array_engine *e, const uint64_t *addresses, struct running_sums *sums);
// As array_cores_run, for a launch that has MYCEL_CALL_SERIAL.
void engine_run_atomics(struct array_engine *e, struct array_job *job);
void engine_end_atomics(struct array_engine *e, struct array_job *job, struct array_outcome *out);  // after it

#endif
