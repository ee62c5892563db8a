// Default values of a kernel's parameters, from the declarations that Clang prints with -ast-print. Pure; any thread.
#ifndef HIP_USER_COMPILER_DEFAULTS_H
#define HIP_USER_COMPILER_DEFAULTS_H

#include "hip/user/formats/bundle.h"

// Takes the defaults that are plain numbers. `instance` is the kernel as from excerpt_instance, such as "::ns::k<4>".
// `printed` has every declaration whose name contains the kernel's.
void kernel_defaults_read(struct kernel_signature *s, const char *instance, const char *printed);

#endif
