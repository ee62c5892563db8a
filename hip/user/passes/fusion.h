// Fusion of products and sums (`mycel cc --fuse`). With FUSION_FLAG, Clang marks each product that an expression adds
// or subtracts, and leaves the choice to the target. This makes the choice once, for all targets. Pure; any thread.
#ifndef HIP_USER_PASSES_FUSION_H
#define HIP_USER_PASSES_FUSION_H

#include "hip/user/formats/bundle.h"

#define FUSION_FLAG "-ffp-contract=on"

// Fuses the marked floats and doubles of a whole file's module, which has line tables. Those in our own headers stay
// apart, and so keep their bits; `folder` is the last name in the path of their temporary folder. The caller frees
// `text`. NO_MEMORY.
CORE_MUST_USE enum core_err fusion_settle(struct slice whole, const char *folder, struct slice *text);

#endif
