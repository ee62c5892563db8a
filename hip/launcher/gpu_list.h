// List of this machine's GPUs, with the target for which each one needs users' kernels. The drivers are asked without a
// context and without an image, so this works while another process has a GPU in exclusive mode. Any thread.
#ifndef HIP_LAUNCHER_GPU_LIST_H
#define HIP_LAUNCHER_GPU_LIST_H

#include "hip/facts.h"
#include "hip/launcher/launcher.h"

enum { GPU_LIST_MAX = HIP_MAX_DEVICES };

struct gpu_list {
    uint32_t count;
    struct launcher_gpu of[GPU_LIST_MAX];  // NVIDIA's first
    uint64_t memory[GPU_LIST_MAX];
    char unusable[LAUNCHER_UNUSABLE_SIZE];  // the name and the trouble of a GPU or driver that is left out; or ""
};

// A listed GPU may still refuse to open, or refuse an image.
void gpu_list_find(struct gpu_list *list);
uint32_t gpu_list_targets(const struct gpu_list *list);  // a mask of kernel_targets

#endif
