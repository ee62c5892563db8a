// Advice for names that mycel doesn't offer: the compiler only says that they are unknown. Pure; any thread.
#ifndef HIP_USER_COMPILER_ADVICE_H
#define HIP_USER_COMPILER_ADVICE_H

#include "hip/user/compiler/compile.h"

bool advice_is_type(const char *name);  // one that isn't offered, such as __half

struct advice_facts {
    const char *hosts;    // names of host code, as excerpt_keep lists them
    const char *missing;  // headers that weren't found, or ""
    const char *whole;    // why the file doesn't compile whole, or ""
};

// Rewrites the compiler's errors about such names. Returns whether the first error is about a function of `hosts`.
bool advice_give(char log[KERNEL_LOG_SIZE], const struct advice_facts *facts);

#endif
