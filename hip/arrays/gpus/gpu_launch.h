// Launches on one GPU (gpu.h). They are queued on its stream, and are *in flight* until it is *settled*: that waits
// once, checks the gaps that they may have written, and reads their events. So a warm launch is one call of the driver.
//
//   a share    measure -> the caller makes room -> queue, or run and settle
//
// Invariants
//   1. While operations are in flight, they and their kernels stay alive, and the GPU gives up no memory.
//   2. On a GPU with time slices, a launch is left in flight only if it fits its kernel's window, which events measure.
//      A longer one has at most two slices queued.
//   3. A copy's gaps change their pattern only while no launch in flight may have written them.
#ifndef HIP_ARRAYS_GPUS_GPU_LAUNCH_H
#define HIP_ARRAYS_GPUS_GPU_LAUNCH_H

#include "hip/arrays/cores/cores.h"
#include "hip/arrays/gpus/gpu.h"
#include "hip/arrays/gpus/gpu_helper_args.h"

// A kernel on the GPU. Starts zeroed.
struct array_gpu_module {
    struct launcher_image image;
    uint32_t shared_bytes;
    double block_us;   // as last measured
    uint32_t untimed;  // further queued launches that needn't be timed
    bool is_timed;     // a launch in flight is
};

// An array that an operation uses.
struct array_reached {
    struct mycel_array *array;
    struct kernel_range summed;  // around the elements with running sums
    uint32_t paired_size;  // of these, if they have pairs (hip/user/device/sums.inc); else 0. By array_gpu_measure
    bool may_read_outside, may_write_outside;
    struct array_gpu_copy *copy;  // once the GPU has room
};

struct array_gpu_failure {
    int err;                           // FAULT or CANCELLED; else 0
    const struct array_operation *op;  // the first one that may be its cause
    bool is_assertion;
    char why[ARRAY_WHY_SIZE];
};

struct array_gpu_share {
    struct array_gpu *gpu;
    struct array_gpu_module *module;
    const struct array_operation *op;
    const struct kernel_launch *launch;
    struct array_reached *reached;  // each array once, and the operands' first. None is empty
    uint32_t reached_count, reached_room;
    uint32_t nulls;  // a bit for each operand that it may use, but that is null or empty
    uint32_t first, count;
    bool merges_totals;         // the GPU does, and their targets are among the reached arrays
    struct array_cores *cores;  // their interruption ends it after a time slice
    // ---- by array_gpu_measure ----
    struct array_gpu_room room;
    uint64_t begins[KERNEL_PARAMETERS_MAX];  // of operands in the scratch, or 0
    uint32_t slice_most;                     // blocks
    // ---- answers ----
    uint64_t took_ns;  // of a queued one: as expected
    struct array_gpu_failure failure;
};

// ---- gpu_operands.c ----
// Of a selected GPU. False, with `why`.
bool array_gpu_module_open(struct array_gpu *g, struct array_gpu_module *m, const struct mycel_code *code,
                           char why[LAUNCHER_WHY_SIZE]);
void array_gpu_measure(struct array_gpu_share *s);
// Queues the upload of its scratch, unless the GPU has these bytes.
struct kernel_call array_gpu_upload_operands(const struct array_gpu_share *s);
// These queue the work in front of a share's blocks and behind them, if its running sums have pairs.
void array_gpu_begin_sums(const struct array_gpu_share *s);
void array_gpu_end_sums(const struct array_gpu_share *s);
uint64_t array_gpu_size_in_scratch(const struct array_gpu_share *s, uint32_t operand);
// The entries of an array's running sums, after the share has run.
struct array_gpu_sums {
    struct kernel_range bytes;  // of the array that have entries
    const uint8_t *entries;     // on the GPU
    uint64_t scale, stamp;
};
struct array_gpu_sums array_gpu_sums_of(const struct array_gpu_share *s, const struct mycel_array *a);

// ---- gpu_product.c ----
// Queues a whole launch with MYCEL_CALL_PRODUCT by the vendor's library. False: its kernel must run.
bool array_gpu_multiply(const struct array_gpu_share *s, const struct kernel_call *call);

// ---- gpu_tallies.c ----
// As tally_collect, with a selected GPU. The operand's bytes must be at home. The session has the GPU's failure.
bool array_gpu_collect_tally(const struct array_gpu_share *s, uint32_t operand, struct writer *list);

// ---- gpu_helpers.c, with a selected GPU ----
bool array_gpu_open_helpers(struct array_gpu *g);  // unless that has been tried. False: the next two aren't offered
// After the next wait, each gap's mark is 1 if it has lost its pattern, and otherwise 0. The marks are pinned.
void array_gpu_check_gaps(struct array_gpu *g, const struct array_gpu_gap *gaps, uint32_t count, uint32_t *marks);
// Queues the addition of exact sums to floats or doubles, by their `size`.
void array_gpu_merge_sums(struct array_gpu *g, const void *sums, void *elements, uint32_t count, uint32_t size);

// ---- gpu_overlap.c, with a selected GPU. These three surround an operation's work, which goes to that stream ----
struct gpu_stream *array_gpu_begin_work(struct array_gpu *g, enum array_gpu_stream wanted);
void array_gpu_claim(struct array_gpu *g, const void *at, uint64_t size, bool writes);
void array_gpu_end_work(struct array_gpu *g);
void array_gpu_join_streams(struct array_gpu *g);  // the main stream's later work follows all earlier work
void array_gpu_note_idle(struct array_gpu *g);     // after that and a wait

// ---- gpu_launch.c; all but the last two take a selected GPU ----
bool array_gpu_is_busy(const struct array_gpu *g);  // it should be settled before it gets more
void array_gpu_note_operation(struct array_gpu *g, const struct array_operation *op);  // a transfer is in flight
// `ms` gets the time, by array_clock_ns, at which the GPU has ended all earlier work. It is set by settling.
void array_gpu_mark(struct array_gpu *g, const struct array_operation *op, double *ms);
// Queues a READ of bytes that the copy has; settling delivers them. False: they don't fit this flight.
bool array_gpu_queue_read(struct array_gpu *g, const struct array_operation *op, const struct array_gpu_copy *copy,
                          bool is_pinned);
// One without totals, or with targets. Unless the GPU merges its totals, they lie in the `read_stage` after settling,
// as one of the `reads` says.
bool array_gpu_can_queue(const struct array_gpu_share *s);
void array_gpu_queue(struct array_gpu_share *s);
// With nothing in flight. Its totals then lie in the GPU's `staged`, at their `begins`.
void array_gpu_run(struct array_gpu_share *s);
void array_gpu_settle(struct array_gpu *g, struct array_gpu_failure *failure);

#endif
