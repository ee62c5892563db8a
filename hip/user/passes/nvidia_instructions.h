// Instructions of NVIDIA's GPUs that LLVM doesn't choose. Pure; any thread.
//
// - It copies and clears a struct such as float4 in pieces of 8 bytes, which costs up to a third of the memory's
//   bandwidth. Short, aligned copies get accesses of 16 bytes.
// - It takes seven instructions to convert a float to an integer of 32 bits, with saturation and 0 for NaN. The GPU's
//   `cvt` does just that. For doubles and longer integers, its NaN differs.
#ifndef HIP_USER_PASSES_NVIDIA_INSTRUCTIONS_H
#define HIP_USER_PASSES_NVIDIA_INSTRUCTIONS_H

#include "hip/user/formats/bundle.h"

// Of an optimised module. The caller frees `text`. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_nvidia_choose_instructions(struct slice module, struct slice *text);

#endif
