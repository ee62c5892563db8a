// Bundles for queued launches (arrays/calls.h). Such a launch is bound where no compiler is, so its bundle has further
// images, which other readers ignore:
//
//   traced-x86-64, traced-neon   the image for the race detector (race_detector.h)
//   uses                         for each parameter: u8 enum kernel_use | u8 alignment | u8 granule | u16 totals
//
// `totals` has a bit for each enum kernel_kind as which the parameter's values can be merged.
#ifndef HIP_USER_QUEUED_H
#define HIP_USER_QUEUED_H

#include "hip/user/compile.h"

#define KERNEL_USES_IMAGE   "uses"
#define KERNEL_TRACED_IMAGE "traced-"

enum kernel_use {
    KERNEL_USE_WRITES = 1,      // in any way
    KERNEL_USE_ATOMICS = 2,     // on integers
    KERNEL_USE_ADDS_REALS = 4,  // by atomicAdd, which needs exact sums
};

// As kernel_compile, with these images.
CORE_MUST_USE enum core_err kernel_compile_for_queue(struct kernel_request *r);

#endif
