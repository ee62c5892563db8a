// NVML, as far as it repeats the device's properties: its handle and its clocks. Any other name fails the build.
#pragma once
#pragma clang system_header
#include <cuda_runtime_api.h>

typedef enum { NVML_SUCCESS, NVML_ERROR_INVALID_ARGUMENT = 2, NVML_ERROR_NOT_FOUND = 6 } nvmlReturn_t;
typedef enum { NVML_CLOCK_GRAPHICS, NVML_CLOCK_SM, NVML_CLOCK_MEM } nvmlClockType_t;
typedef struct nvmlDevice_st *nvmlDevice_t;

static inline const char *nvmlErrorString(nvmlReturn_t error)
{
    return error == NVML_SUCCESS ? "Success" : error == NVML_ERROR_NOT_FOUND ? "Not Found" : "Invalid Argument";
}
static inline nvmlReturn_t nvmlInit(void) { return NVML_SUCCESS; }
static inline nvmlReturn_t nvmlShutdown(void) { return NVML_SUCCESS; }

static inline nvmlReturn_t nvmlDeviceGetHandleByIndex(unsigned index, nvmlDevice_t *device)
{
    if (index) return NVML_ERROR_INVALID_ARGUMENT;
    return *device = (nvmlDevice_t)1, NVML_SUCCESS;
}

// The device's domain, bus and number are all 0.
static inline nvmlReturn_t nvmlDeviceGetHandleByPciBusId(const char *id, nvmlDevice_t *device)
{
    return *id && !id[__builtin_strspn(id, "0:.")] ? nvmlDeviceGetHandleByIndex(0, device) : NVML_ERROR_NOT_FOUND;
}

static inline nvmlReturn_t nvmlDeviceGetClockInfo(nvmlDevice_t device, nvmlClockType_t clock, unsigned *megahertz)
{
    int kilohertz = 0;
    if (!device || cudaDeviceGetAttribute(&kilohertz, clock == NVML_CLOCK_MEM ? cudaDevAttrMemoryClockRate : cudaDevAttrClockRate, 0))
        return NVML_ERROR_INVALID_ARGUMENT;
    return *megahertz = (unsigned)kilohertz / 1000, NVML_SUCCESS;
}
