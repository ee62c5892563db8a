// Output of a kernel's printf: the records of device/operations.inc, formatted and ordered by block and thread.
// A kernel may have overwritten them, so each is checked. Any thread.
#ifndef HIP_USER_FORMATS_PRINTED_H
#define HIP_USER_FORMATS_PRINTED_H

#include <stdio.h>

#include "hip/user/formats/bundle.h"
#include "hip/user/device/operations.inc"

#define KERNEL_PRINTED_NAME "mycel_printed"  // of the buffer, as a variable and as a parameter
#define KERNEL_PRINTED_LOST "a launch has printed more than 8 MiB: the rest is lost"
enum { KERNEL_PRINTED_WORDS = MYCEL_PRINTED_BYTES / 8 };

// `words`: the `size` words behind the buffer's first one. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_printed_write(FILE *to, const uint64_t *words, size_t size);
int kernel_printed_parameter(const struct kernel_signature *s);  // -1: the kernel doesn't print

#endif
