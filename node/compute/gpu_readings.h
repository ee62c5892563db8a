// The latest readings of this host's GPUs. A thread for each vendor takes them once a second (gpu_sampler.h), so a
// driver that hangs costs only its own readings. Any thread.
#ifndef NODE_COMPUTE_GPU_READINGS_H
#define NODE_COMPUTE_GPU_READINGS_H

#include "hip/facts.h"
#include "hip/gpu/gpu_reading.h"

enum { GPU_READINGS_HANG_MS = 5000 };  // A driver that takes longer for one sample counts as hanging.

struct device;
struct gpu_condition;
struct gpu_readings;

// Begins to read the usable and the foreign GPUs of hip_devices_find's result. It waits up to 2 s for each vendor's
// first readings. NULL, which the other functions take: there is no memory.
struct gpu_readings *gpu_readings_open(const struct hip_found *found, uint32_t count);
// It waits up to 2 s for a thread, and then leaves it to its driver.
void gpu_readings_close(struct gpu_readings *all);

// ---- these never wait for a driver ----

// Begins to read a GPU that was found later. Only one thread may call it.
void gpu_readings_add(struct gpu_readings *all, const struct hip_found *gpu);
// The latest reading of a GPU, also of a foreign one or another peer's. Its memory is at most about 2 s old. All of it
// is unknown for the CPU, and while the driver hangs. Nothing announces a change: ask again each second.
struct gpu_reading gpu_readings_latest(const struct device *d);
// The same by a name such as "nvidia:0". `why` gets the reason why the memory is unknown, or "".
struct gpu_reading gpu_readings_find(struct gpu_readings *all, const char *name, char why[HIP_WHY_SIZE]);
// As the sampler's, but the bits of `linked` are the numbers in the GPUs' names. Zero for an unknown name.
void gpu_readings_condition(struct gpu_readings *all, const char *name, struct gpu_condition *out);
// Somebody looks at the readings: the sensors are read at once, and each second for a minute.
void gpu_readings_watch(struct gpu_readings *all);
// The time for which the vendor's driver has been hanging; 0: it answers.
uint64_t gpu_readings_hang_ms(struct gpu_readings *all, bool amd);

#endif
