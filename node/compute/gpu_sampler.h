// The sampler of one vendor's GPUs: it decides which queries are due, and makes them. They may hang with the driver,
// so gpu_readings.h gives it a thread.
//
// Memory is read each time. The processes are listed when it has changed, and the sensors are read while somebody
// watches; both also every GPU_SAMPLER_SLOW_MS.
//
// Linux powers some GPUs down after seconds without use, as in laptops. A query wakes such a GPU, or keeps it awake:
//
//   asleep --a program wakes it--> queried --idle for GPU_SAMPLER_GRACE_MS--> resting --Linux suspends it--> asleep
//                                     ^                                          |
//                                     +--- a query, every GPU_SAMPLER_REST_MS, finds it in use
//
// Invariants
//   1. A sleeping GPU gets no query. AMD's memory is a counter of the kernel, and is always read.
//   2. NVML is closed while all GPUs sleep or rest, and isn't opened while one sleeps.
#ifndef NODE_COMPUTE_GPU_SAMPLER_H
#define NODE_COMPUTE_GPU_SAMPLER_H

#include "hip/facts.h"
#include "hip/gpu/gpu_reading.h"
#include "hip/gpu/gpu_system.h"

enum { GPU_SAMPLER_SLOW_MS = 10000, GPU_SAMPLER_GRACE_MS = 10000, GPU_SAMPLER_REST_MS = 30000 };

// The findings about a GPU beside its reading.
struct gpu_condition {
    uint32_t alarms;  // how often its memory could be read, and then no longer
    char loss[64];    // NVML's words while it reports the GPU as lost; else ""
    uint64_t linked;  // the vendor's GPUs that NVLink or XGMI joins it to, as bits of their indexes in the sampler
};

struct sampled_gpu {
    struct hip_facts facts;
    struct gpu_reading reading;
    char why[HIP_WHY_SIZE];  // the reason why its memory is unknown; "": it is known
    struct gpu_condition condition;
    bool is_readable;  // The last query of its memory had an answer.
    uint64_t hive;     // AMD's
    enum gpu_power_state power;
    void *handle;          // NVML's
    uint32_t kfd_id;       // AMD's
    bool has_computing;    // a process had a context on it at the last listing
    uint64_t in_use_ms;    // when it was last seen in use, or asleep
    uint64_t queried_ms;   // the time of the last query
    uint64_t slow_due_ms;  // processes and sensors are due then
};

// Zeroed at first, but for `amd`.
struct gpu_sampler {
    bool amd;
    struct nvml *nvml;
    uint64_t nvml_retry_ms;  // after it has failed to open
    char nvml_why[HIP_WHY_SIZE];
    uint32_t count;
    uint32_t linked_count;  // NVML has told the links between so many GPUs
    struct sampled_gpu gpus[HIP_MAX_DEVICES];
};

// `now_ms` is of a clock that all peers of the host share, so that they query a resting GPU in the same second.
void gpu_sampler_add(struct gpu_sampler *s, const struct hip_facts *facts, uint64_t now_ms);
void gpu_sampler_sample(struct gpu_sampler *s, bool is_watched, uint64_t now_ms);
void gpu_sampler_close(struct gpu_sampler *s);  // The next sample opens it again.

#endif
