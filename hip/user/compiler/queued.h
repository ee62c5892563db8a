// Bundles for queued launches (hip/arrays/common/calls.h). Such a launch is bound where no compiler is, so its bundle
// has further images, which other readers ignore:
//
//   traced-x86-64, traced-neon   the image for the race detector (race_detector.h)
//   uses                         for each parameter: u8 enum kernel_use | u8 alignment | u8 granule | u16 totals;
//                                then enum kernel_trait: u16 for a whole program's kernel, and otherwise u8
//   merges                       for each parameter: u8 enum kernel_reduction (usage.h). It is left out if all are NONE
//   bins                         for each bin set of a tally (bins.h): u8 parameter | u8 enum kernel_reduction |
//                                u32 period | i64 low | i64 high. It is left out if there is none
//   hits                         hit_program.h; only with KERNEL_RECORD_HITS, and if the kernel shows its order
//
// `totals` has a bit for each enum kernel_kind as which the parameter's values can be merged.
#ifndef HIP_USER_COMPILER_QUEUED_H
#define HIP_USER_COMPILER_QUEUED_H

#include "hip/user/compiler/compile.h"

#define KERNEL_USES_IMAGE   "uses"
#define KERNEL_MERGES_IMAGE "merges"
#define KERNEL_BINS_IMAGE   "bins"
#define KERNEL_TRACED_IMAGE "traced-"
#define KERNEL_HITS_IMAGE   "hits"

#define KERNEL_RECORD_HITS "-DMYCEL_RECORD_HITS"  // the option by which a program's runtime asks for that image

// With this option, a program's kernel is compiled for the cores and for a row of KERNEL_ANY_BLOCK_MAX threads. Its
// images then run shorter rows too, and its bundle has no reach. The limit is odd, so the last vector may lack lanes.
#define KERNEL_ANY_BLOCK "-DMYCEL_ANY_BLOCK"
enum { KERNEL_ANY_BLOCK_MAX = KERNEL_BLOCK_MAX - 1 };

enum kernel_use {
    KERNEL_USE_WRITES = 1,      // in any way
    KERNEL_USE_ATOMICS = 2,     // on integers
    KERNEL_USE_ADDS_REALS = 4,  // by atomicAdd, which needs exact sums
    KERNEL_USE_READS = 8,       // only in a program's kernel
    KERNEL_USE_COMMUTES = 16,   // kernel_usage_commutes
    KERNEL_USE_SUMS = 32,       // its elements have running sums
};

enum kernel_trait {           // all but NATIVE only of a whole program's kernel (usage.h)
    KERNEL_TRAIT_SERIAL = 1,  // it has a fence, or may have atomics on any array
    KERNEL_TRAIT_FOLLOWS_POINTERS = 2,
    KERNEL_TRAIT_SHOWS_ORDER = 4,
    KERNEL_TRAIT_NATIVE = 8,  // GPUs use their own arithmetic, and their own atomics in place of running sums
    KERNEL_TRAIT_READS_CLOCK = 16,
    KERNEL_TRAIT_ASSERTS = 32,   // it needs KERNEL_VALUE_TABLE
    KERNEL_TRAIT_MAY_WAIT = 64,  // its blocks must take turns (hip/arrays/cores/waiting_blocks.h)
    KERNEL_TRAIT_RUNNING_SUMS = 128,
    KERNEL_TRAIT_STORES_POINTERS = 256,
    KERNEL_TRAIT_TRANSLATES = 512,        // on GPUs, it knows arrays by the program's addresses (translation.h)
    KERNEL_TRAIT_WRITES_ANYWHERE = 1024,  // through the pointers that it follows ..
    KERNEL_TRAIT_SUMS_ANYWHERE = 2048,    // .. also to running sums
    KERNEL_TRAIT_SUMS_SHARED = 4096,      // it may have running sums in shared memory
    KERNEL_TRAIT_SUMS_DOUBLES = 8192,
    KERNEL_TRAIT_LOCKS = 16384,  // kernel_usage_locks
};

static inline bool kernel_has_sums_on_gpus(uint32_t traits)
{
    return traits & KERNEL_TRAIT_RUNNING_SUMS && !(traits & KERNEL_TRAIT_NATIVE);
}

// As kernel_compile, with these images; with the macro MYCEL_UNTRACED, without the traced ones.
CORE_MUST_USE enum core_err kernel_compile_for_queue(struct kernel_request *r);

#endif
