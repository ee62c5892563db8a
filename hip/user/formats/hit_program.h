// Replay program of a kernel with lists of hits or flags (hit_recorder.h). It has the atomics and stores that the
// kernel's recorder leaves out, with all that the kernel computes from the atomics' old values. The compiler writes it
// into a bundle, and a program's runtime runs it on the records (hip/toolkit/hit_replay.h). Pure; any thread.
//
//   image   u32 line | slice refusal | unless that has more than its NUL: u8 enum hit_trait | u32 deferred |
//           u32 watched | 32 x (u64 begin | u64 end) | u16 registers | u16 steps | each step | slice recorder
//   step    u8 enum hit_operation | u8 bits | u16 to | u16 a | u16 b | u16 c | u64 number
//
// A record names a site, and runs the steps from that HIT_SITE up to the next one, on its thread's registers.
#ifndef HIP_USER_FORMATS_HIT_PROGRAM_H
#define HIP_USER_FORMATS_HIT_PROGRAM_H

#include "hip/user/device/operations.inc"
#include "hip/user/formats/reach.h"

enum {
    HIT_SITES_MAX = 256,
    HIT_STEPS_MAX = 4096,
    HIT_GUARDS_MAX = 64,          // whose arms the replay can skip
    HIT_PARAMETER_SHIFT = 48,     // an address is (its parameter + 1) << this, plus its offset, which may be negative
    HIT_RECORDER_PARAMETERS = 2,  // behind the kernel's: the table and its shape (device/hit_cells.inc)
    // Beside those of device/operations.inc.
    HIT_ATOMIC_INCREMENT = MYCEL_ATOMIC_SWAP_IF + 1,
    HIT_ATOMIC_DECREMENT,
};

enum hit_trait {
    HIT_TRAIT_BARRIERS = 1,
    HIT_TRAIT_INTERLEAVES = 2,  // one core doesn't run a block's threads one after the other, from barrier to barrier
    HIT_TRAIT_ENDS_LOOPS = 4,   // a hit may end the loops of other threads
    HIT_TRAIT_UNPROVEN_STORES = 8,  // the recorder's blocks aren't proven to keep to their own elements
    HIT_TRAIT_STEERS = 16,          // a hit may change what the recorder's threads do: by a poll, or by a guard
    HIT_TRAIT_TAKES_TURNS = 32,     // the kernel may wait (waiting.h), so it can only run in order to the grid's end
};

// A register has its value without a sign, in the low `bits`.
// clang-format off
enum hit_operation {
    HIT_SITE,      // `number` has a bit for each guarded arm in which the site lies
    HIT_CONSTANT,  // `number`
    HIT_INPUT,     // the record's input `number`
    HIT_ATOMIC,    // the operation `number` at the address a, with the value b and the expected one c
    HIT_STORE,     // the c low bytes of b at the address a
    // The recorder has branched by b, and the kernel by a. If they differ, the thread skips the arm whose bit is the
    // constant in c (for b = 0) or `number` (for b = 1). Without such a bit, the block can't be replayed.
    HIT_GUARD,
    HIT_STOP,      // the thread prints or may wait, so the block can't be replayed
    HIT_END,       // of the block's last thread
    HIT_MOVE,
    HIT_EXTEND,    // the sign of a, which has `number` bits
    HIT_SELECT,    // a ? b : c
    HIT_ADD, HIT_SUB, HIT_MUL, HIT_UDIV, HIT_SDIV, HIT_UREM, HIT_SREM, HIT_SHL, HIT_LSHR, HIT_ASHR,
    HIT_AND, HIT_OR, HIT_XOR, HIT_UMIN, HIT_UMAX, HIT_SMIN, HIT_SMAX,
    HIT_EQ, HIT_NE, HIT_ULT, HIT_ULE, HIT_UGT, HIT_UGE, HIT_SLT, HIT_SLE, HIT_SGT, HIT_SGE,
    HIT_OPERATIONS,
};
// clang-format on

struct hit_step {
    uint8_t operation, bits;
    uint16_t to, a, b, c;  // registers
    uint64_t number;
};

struct hit_program {
    uint32_t line;        // of the kernel's first atomic that shows the order of threads, or else of its first; or 0
    const char *refusal;  // why the kernel has no recorder, such as "it follows stored pointers"; or ""
    uint8_t traits;
    uint32_t deferred;  // a bit for each parameter that only the replay changes
    uint32_t watched;   // .. and for each one that the recorder reads as volatile, but that isn't deferred
    // Of a deferred parameter: the offsets that threads poll, as signed numbers. Zeros: none.
    struct kernel_range polled[KERNEL_PARAMETERS_MAX];
    uint32_t register_count, step_count, site_count;
    struct hit_step steps[HIT_STEPS_MAX];
    uint16_t sites[HIT_SITES_MAX];  // their first steps
    const char *recorder;           // a module (module.h)
};

// The caller frees `image`. NO_MEMORY.
CORE_MUST_USE enum core_err hit_program_write(const struct hit_program *p, struct slice *image);
// The texts of `p` point into the untrusted image. MALFORMED.
CORE_MUST_USE enum core_err hit_program_read(struct hit_program *p, struct slice image);

#endif
