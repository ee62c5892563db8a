// cuRAND's generators for the host's code.
#pragma once
#pragma GCC system_header

#include <cuda_runtime_api.h>

#define CURAND_H_  // NVIDIA's samples test it
#define CURAND_VERSION 10300

#define MYCEL_RAND(name)  curand##name
#define MYCEL_NAMED(name) CURAND_##name
#include "mycel_generators.h"

#ifdef MYCEL_EXTRA_NAMES
#define CURAND_VER_MAJOR 10
#define CURAND_VER_MINOR 3
#define CURAND_VER_PATCH 0
#define CURAND_VER_BUILD 0
static inline curandStatus_t curandGetProperty(libraryPropertyType part, int *value)
{
    const int parts[] = {CURAND_VER_MAJOR, CURAND_VER_MINOR, CURAND_VER_PATCH};
    if (!value || (unsigned)part > PATCH_LEVEL) return CURAND_STATUS_OUT_OF_RANGE;
    *value = parts[part];
    return CURAND_STATUS_SUCCESS;
}
#endif
