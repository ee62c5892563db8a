// The kernel tests' memory on a device of its own: their stack and what they take with malloc are known here, and a
// launch gets copies of what its arguments point to, brought back when it is done. Included before llm/hip/device.h, so
// that every launch comes here.
#ifndef TESTS_DEVICE_MIRROR_H
#define TESTS_DEVICE_MIRROR_H

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#define hip_launch mirror_launch
#include "llm/hip/device.h"
#undef hip_launch

void *mirror_malloc(size_t size);
void *mirror_calloc(size_t count, size_t size);
void mirror_free(void *p);

// The usable GPUs, found once; says aloud what is not usable, and that there are none.
uint32_t mirror_devices(const struct hip_found **found);
bool mirror_is_emulated(const struct hip_found *found);
// Runs `test` on a stream of each. With none the test is skipped.
void mirror_each(void (*test)(struct hip_stream *s));

#endif
