// The reasons why a GPU isn't lent to other members' scripts and ranks. The owner reads them in `mycel lend`, and the
// borrower in its plan or its notices, so each text names the flag or the command that helps. Loop's thread.
#ifndef NODE_COMPUTE_GPU_REFUSAL_H
#define NODE_COMPUTE_GPU_REFUSAL_H

#include "node/compute/devices.h"

// A message with room for one reason takes the highest. A display, which the owner did not choose, outranks --gpus.
enum gpu_refusal {
    GPU_REFUSAL_NONE,
    GPU_REFUSAL_LEFT_OUT,
    GPU_REFUSAL_WITHDRAWN,  // from new work only (gpu_health.h)
    GPU_REFUSAL_FAILED,
    GPU_REFUSAL_AMD_NODES,
    GPU_REFUSAL_DISPLAY,
    GPU_REFUSAL_NOT_GRANTED,
};

// `device` may be a foreign GPU.
enum gpu_refusal gpu_refusal_find(const struct devices *all, uint32_t device);
// A clause about a GPU that isn't lent, such as "it has failed (mycel hw)".
const char *gpu_refusal_text(const struct devices *all, uint32_t device);
// True if members' work gets only the render nodes of its own AMD GPUs, without which ROCm may not start: one of the
// others isn't lent, and the owner hasn't agreed to --lend-amd-nodes.
bool gpu_refusal_hides_nodes(const struct devices *all);

#endif
