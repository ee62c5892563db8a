// The headers that mycel brings for users' kernels: those of device/; in stubs/, the cutter's stand-ins for CUDA's,
// HIP's and C's; and in sdk/, CUDA's and HIP's for a file that is compiled whole.
#ifndef HIP_USER_DEVICE_HEADERS_H
#define HIP_USER_DEVICE_HEADERS_H

#include <stdbool.h>

struct kernel_header {
    const char *folder, *name, *text;
};
extern const struct kernel_header kernel_headers[];  // the last has no name
enum { KERNEL_MODULE_HEADERS = 17 };                 // the first ones, which are all that a module's images need

bool kernel_headers_mention(const char *identifier);  // as a whole word

#endif
