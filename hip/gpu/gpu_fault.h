// Faults of a GPU: the causes for which a peer withdraws it (node/compute/gpu_health.h). Pure; any thread.
#ifndef HIP_GPU_GPU_FAULT_H
#define HIP_GPU_GPU_FAULT_H

#include <stdint.h>

// These numbers are sent to other peers and never change.
enum gpu_fault {
    GPU_FAULT_NONE = 0,
    GPU_FAULT_LOST = 1,          // The driver starts, but the GPU doesn't answer it.
    GPU_FAULT_MISMATCH = 2,      // The driver's library and its kernel module have different versions.
    GPU_FAULT_DRIVER = 3,        // The driver doesn't start in a new process, or shows other GPUs there.
    GPU_FAULT_UNOPENED = 4,      // No context can be made on it.
    GPU_FAULT_UNSUPPORTED = 5,   // It was missing at the start, and has turned out to be foreign (foreign_cards.h).
    GPU_FAULT_SANDBOX = 6,       // The driver starts, but not in a sandbox.
    GPU_FAULT_HIDDEN_NODES = 7,  // Likewise, in a sandbox that lacks the render nodes of AMD's other GPUs.
    GPU_FAULTS,
};

// A clause about the GPU, of at most 80 bytes. Both functions take a number from another peer, too.
const char *gpu_fault_text(uint64_t fault);
const char *gpu_fault_remedy(uint64_t fault);

#endif
