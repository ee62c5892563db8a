// hipRAND's generators for the host's code. They give cuRAND's sequences, as hipRAND does on NVIDIA's GPUs.
#pragma once
#pragma GCC system_header

#include <hip/hip_runtime_api.h>

#define MYCEL_RAND(name)  hiprand##name
#define MYCEL_NAMED(name) HIPRAND_##name
#include "../mycel_generators.h"

#ifdef MYCEL_EXTRA_NAMES
#include <hip/hip_fp16.h>
#define HIPRAND_VERSION                 201100
#define HIPRAND_STATUS_NOT_IMPLEMENTED  ((hiprandStatus_t)1000)
#define HIPRAND_XORWOW_DEFAULT_SEED     0ull
#define HIPRAND_PHILOX4x32_DEFAULT_SEED 0ull
#endif
