// Check of the #if directives around an excerpt. The preprocessor takes an unknown macro for 0, so a missing header or
// a test for a GPU could change a kernel in silence. Reads the source's headers; any thread.
#ifndef HIP_USER_COMPILER_CONDITIONS_H
#define HIP_USER_COMPILER_CONDITIONS_H

#include "hip/user/compiler/excerpt.h"
#include "hip/user/compiler/toolchain.h"

// The headers that weren't found, as "a.h, b.h", but for those of the system and of known libraries.
const char *conditions_missing_headers(struct excerpt *e, const struct toolchain *tools);
bool conditions_need_system(struct excerpt *e, const struct toolchain *tools);  // some header is none of ours
// After excerpt_keep. Fails where kept code depends on a macro that one of the `missing` headers may define, or where
// it would lose code for __CUDA_ARCH__ that has no stand-in, or only one for a single thread.
void conditions_check(struct excerpt *e, const struct toolchain *tools, struct slice source, const char *missing);

#endif
