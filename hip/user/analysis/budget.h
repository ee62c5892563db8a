// Budget of compiling. Clang's time for a kernel's vector code grows faster than the code, and most of all with its
// accesses to memory. The budget is one of size and not of time, so a busy machine chooses as an idle one does. Pure.
#ifndef HIP_USER_ANALYSIS_BUDGET_H
#define HIP_USER_ANALYSIS_BUDGET_H

#include "hip/user/formats/bundle.h"

// Clang's flags that keep every loop, even one with `#pragma unroll`. The count holds for loops below the threshold.
#define KERNEL_ROLLED_LOOPS "-fno-unroll-loops -mllvm -unroll-count=1 -mllvm -unroll-threshold=16384"

// Takes the module of usage.h. True: the kernel is *large*, so its final images would take more than about 2 s.
bool kernel_exceeds_budget(struct slice module);

#endif
