// Built-in kernels of the program, as the runtime uses them: to measure and to test a device. The application supplies
// them (tools/application.h); a program without one measures and tests nothing.
#ifndef NODE_COMPUTE_DEVICE_KERNELS_H
#define NODE_COMPUTE_DEVICE_KERNELS_H

#include "node/compute/rates.h"

struct compute;
struct hw_trial;

struct device_kernels {
    // Measures a peer's device on its thread, for about `seconds`. An error says that the device doesn't work.
    enum core_err (*measure)(struct compute *c, double seconds, struct hip_facts *facts, struct rates *out);
    // The same without a peer. `why` (HIP_WHY_SIZE bytes) gets the reason for a failure, else "".
    void (*measure_found)(const struct hip_found *device, struct rates *out, char *why);
    // `threads` are the CPU's.
    void (*trial)(const char *name, uint32_t threads, struct hw_trial *t);
};

#endif
