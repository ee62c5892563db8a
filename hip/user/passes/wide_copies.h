// Wide copies for NVIDIA's GPUs. LLVM copies and clears a struct such as float4 in pieces of 8 bytes, which costs up to
// a third of the memory's bandwidth. Pure; any thread.
#ifndef HIP_USER_PASSES_WIDE_COPIES_H
#define HIP_USER_PASSES_WIDE_COPIES_H

#include "hip/user/formats/bundle.h"

bool kernel_may_copy_widely(struct slice module);  // of a kernel (module.h), or empty
// Gives the short, aligned copies of an optimised module accesses of 16 bytes. The caller frees `text`. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_copies_widen(struct slice module, struct slice *text);

#endif
