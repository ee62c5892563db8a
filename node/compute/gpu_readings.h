// The latest readings of this host's GPUs. A thread takes them, so no call here waits for a driver. Loop's thread.
#ifndef NODE_COMPUTE_GPU_READINGS_H
#define NODE_COMPUTE_GPU_READINGS_H

#include "hip/gpu/gpu_reading.h"

struct device;

// The latest reading of a GPU, also of a foreign one or another peer's. Its memory is at most about 2 s old. All of it
// is unknown for the CPU, and while the driver hangs. Nothing announces a change: ask again each second.
struct gpu_reading gpu_readings_latest(const struct device *d);

#endif
