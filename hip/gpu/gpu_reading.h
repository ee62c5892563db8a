// A reading of a GPU: its memory, utilisation, temperature and power, as the system reports them for all programs.
#ifndef HIP_GPU_GPU_READING_H
#define HIP_GPU_GPU_READING_H

#include <stdbool.h>
#include <stdint.h>

#define GPU_UNKNOWN UINT64_MAX

// Each number may be GPU_UNKNOWN. The first two are known together, and so are the next two, which add up to the
// second.
struct gpu_reading {
    uint64_t total_bytes;  // without the memory that the driver reserves for itself
    uint64_t used_bytes;   // at most total_bytes; the rest is free
    uint64_t mycel_bytes;  // used by any peer of this host, and by the programs that they run
    uint64_t other_bytes;  // used by other programs. Unknown in WSL2 and in containers, unless nothing is used
    uint64_t utilisation_percent;
    uint64_t temperature_celsius;
    uint64_t power_milliwatts;
    bool is_asleep;  // Linux has powered it down, so nothing computes on it
};

#define GPU_READING_UNKNOWN                                                                                          \
    ((struct gpu_reading){GPU_UNKNOWN, GPU_UNKNOWN, GPU_UNKNOWN, GPU_UNKNOWN, GPU_UNKNOWN, GPU_UNKNOWN, GPU_UNKNOWN, \
                          false})

enum { GPU_PROCESSES_MAX = 256 };

// The processes that have memory on a GPU.
struct gpu_processes {
    struct gpu_process {
        uint32_t pid;  // see gpu_system_shares_pids
        uint64_t bytes;
    } of[GPU_PROCESSES_MAX];
    uint32_t count;
    bool is_complete;   // the driver has listed them all, each with its memory
    bool any_computes;  // one of them uses CUDA or ROCm, and doesn't only draw
};

#endif
