// Dynamic shared memory (`extern __shared__`) of a module on CPUs. One image serves launches of all sizes. Its array
// has the largest size, and checks of bounds read the launch's size from a constant that the optimiser can't see. The
// compiler driver writes that constant into each bundle's copy of the image, so launchers know nothing of this. Pure.
#ifndef HIP_USER_IR_DYNAMIC_MEMORY_H
#define HIP_USER_IR_DYNAMIC_MEMORY_H

#include "hip/user/ir/ir.h"

#define DYNAMIC_MEMORY       "@mycel.dynamic"
#define DYNAMIC_MEMORY_BYTES "@mycel.dynamic.bytes"  // an i64; a module that lacks it has an array of the exact size

void dynamic_memory_define_size(FILE *to);  // writes that constant into a module
// Gives the array its size for Clang's checks in the plain build, which know only objects. It takes an unoptimised
// module. The caller frees the text. NO_MEMORY.
CORE_MUST_USE enum core_err dynamic_memory_bound(struct slice module, struct slice *text);

#endif
