// Several loads in flight for a loop such as `for (; i < n; i += stride) sum += x[i]`. With one load for each thread, a
// GPU leaves much of its memory's bandwidth idle. LLVM can't count such a loop's turns, since `i` may wrap, so it
// doesn't unroll it. This pass puts a second loop in front, which runs four turns at once while the conditions of all
// four hold. Each operation keeps its place in the order, so the bits stay. Pure; any thread.
#ifndef HIP_USER_PASSES_STRIDED_LOOPS_H
#define HIP_USER_PASSES_STRIDED_LOOPS_H

#include "hip/user/formats/bundle.h"

// Of an optimised module. The caller frees `text`. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_strided_loops_unroll(struct slice module, struct slice *text);

#endif
