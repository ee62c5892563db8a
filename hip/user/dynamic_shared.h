// Dynamic shared memory. No macro can make `extern __shared__` mean one thing and `__shared__` another on a CPU, so the
// source's text is rewritten, line for line:
//
//   extern __shared__ float s[];    extern MYCEL_DYNAMIC float s[] asm("mycel_dynamic");
//
// device/runtime.inc defines that symbol, with the size that the image is compiled for. Pure; any thread.
#ifndef HIP_USER_DYNAMIC_SHARED_H
#define HIP_USER_DYNAMIC_SHARED_H

#include <stdio.h>

#include "core/bytes.h"

void kernel_shared_rewrite(FILE *to, struct slice text);

#endif
