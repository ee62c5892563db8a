// NVIDIA's management library (NVML), loaded at run time. It reads GPUs without a CUDA context. Any call may wake a
// sleeping GPU, or hang with the driver. One thread at a time.
#ifndef HIP_GPU_NVML_H
#define HIP_GPU_NVML_H

#include "hip/facts.h"
#include "hip/gpu/gpu_reading.h"

struct nvml;

// Loads and initialises it. NULL, with the reason in `why`: it is missing, or it fails.
struct nvml *nvml_open(char why[HIP_WHY_SIZE]);
void nvml_close(struct nvml *n);  // takes NULL
// The handle of the GPU at this PCI address, valid until nvml_close. NVML's numbers aren't CUDA's. NULL, with the
// reason in `why`: there is none.
void *nvml_find_gpu(struct nvml *n, const char *pci, char why[HIP_WHY_SIZE]);
// NVML's words, if the latest nvml_find_gpu or nvml_read_memory has found its GPU lost; else NULL.
const char *nvml_find_loss(const struct nvml *n);
// Does NVLink join the two, directly or by switches?
bool nvml_are_linked(const struct nvml *n, void *gpu, void *other);

// As their twins for AMD in gpu_system.h.
void nvml_read_memory(struct nvml *n, void *gpu, struct gpu_reading *r);
void nvml_read_sensors(const struct nvml *n, void *gpu, struct gpu_reading *r);
void nvml_list_processes(const struct nvml *n, void *gpu, struct gpu_processes *out);

#endif
