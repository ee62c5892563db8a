// Results for two things that C++ leaves undefined, and that programs for NVIDIA's GPUs do. Only `mycel cc` sets them,
// when it builds a file, so they hold on all targets and members. Pure; any thread.
//
//   a shift by the width or more   moves all bits out, as in PTX, whose count is an unsigned number of 32 bits
//   a missing `return`             gives 0 for a number or a pointer
//
// Clang has already folded shifts of two constants; tools/cc/respelling.c takes care of them.
#ifndef HIP_USER_PASSES_UNDEFINED_H
#define HIP_USER_PASSES_UNDEFINED_H

#include "hip/user/formats/bundle.h"

#define UNDEFINED_RETURN_FLAG "-fno-strict-return"  // a function that lacks its `return` ends, and doesn't trap

// Rewrites a whole file's module before any optimisation. The caller frees `text`. NO_MEMORY.
CORE_MUST_USE enum core_err undefined_settle(struct slice whole, struct slice *text);

#endif
