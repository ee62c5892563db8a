#include "hip/gpu/nvml.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SENSOR_OF_DIE = 0,    // NVML_TEMPERATURE_GPU
    BY_NVLINK = 2,        // NVML_P2P_CAPS_INDEX_NVLINK
    GPU_IS_LOST = 15,     // NVML_ERROR_GPU_IS_LOST
    RESET_REQUIRED = 16,  // NVML_ERROR_RESET_REQUIRED
};

// nvmlMemory_t
struct memory_v1 {
    uint64_t total, free, used;
};

// nvmlMemory_v2_t
struct memory_v2 {
    uint32_t version;
    uint64_t total, reserved, free, used;
};

// nvmlUtilization_t
struct utilisation {
    unsigned gpu, memory;
};

// nvmlProcessInfo_v1_t, which the calls without a suffix take. The struct of the newer calls changed its size within
// driver 535 (github.com/XuehaiPan/nvitop/pull/79).
struct process_v1 {
    uint32_t pid;
    uint64_t bytes;  // all ones under Windows' driver
};

// X(field, symbol, arguments). Each returns 0 for success.
#define NVML_CALLS(X)                                                                                     \
    X(init, nvmlInit_v2, (void))                                                                          \
    X(shutdown, nvmlShutdown, (void))                                                                     \
    X(find, nvmlDeviceGetHandleByPciBusId_v2, (const char *pci, void **gpu))                              \
    X(memory_v1, nvmlDeviceGetMemoryInfo, (void *gpu, struct memory_v1 *out))                             \
    X(memory_v2, nvmlDeviceGetMemoryInfo_v2, (void *gpu, struct memory_v2 *out))                          \
    X(utilisation, nvmlDeviceGetUtilizationRates, (void *gpu, struct utilisation *out))                   \
    X(temperature, nvmlDeviceGetTemperature, (void *gpu, int sensor, unsigned *celsius))                  \
    X(power, nvmlDeviceGetPowerUsage, (void *gpu, unsigned *milliwatts))                                  \
    X(link, nvmlDeviceGetP2PStatus, (void *gpu, void *other, int way, int *obstacle))                     \
    X(computing, nvmlDeviceGetComputeRunningProcesses, (void *gpu, unsigned *count, struct process_v1 *)) \
    X(drawing, nvmlDeviceGetGraphicsRunningProcesses, (void *gpu, unsigned *count, struct process_v1 *))

// A query is NULL if the library lacks it.
struct nvml {
#define NVML_FIELD(field, symbol, arguments) int(*field) arguments;  // NOLINT(bugprone-macro-parentheses)
    NVML_CALLS(NVML_FIELD)
#undef NVML_FIELD
    const char *(*error_text)(int error);
    int last_error;  // as nvml_find_loss needs it
};

// It lies beside CUDA's driver (driver.c).
static void *load_library(void)
{
    enum { FLAGS = RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE };
    static const char *const names[] = {"/usr/lib/wsl/lib/libnvidia-ml.so.1", "libnvidia-ml.so.1",
                                        "/usr/local/nvidia/lib64/libnvidia-ml.so.1"};
    const char *given = getenv("MYCEL_NVML_LIBRARY");
    void *library = NULL;
    if (given && *given) return dlopen(given, FLAGS);
    for (size_t i = 0; !library && i < sizeof names / sizeof *names; i++) library = dlopen(names[i], FLAGS);
    return library;
}

static void load_symbol(void *library, const char *name, void *field)
{
    void *found = dlsym(library, name);
    memcpy(field, &found, sizeof found);
}

static bool load(struct nvml *n)
{
    void *library = load_library();
    if (!library) return false;
#define NVML_LOAD(field, symbol, arguments) load_symbol(library, #symbol, &n->field);
    NVML_CALLS(NVML_LOAD)
#undef NVML_LOAD
    load_symbol(library, "nvmlErrorString", &n->error_text);
    dlclose(library);  // It stays, by RTLD_NODELETE.
    return n->init && n->shutdown && n->find && n->error_text;
}

struct nvml *nvml_open(char why[HIP_WHY_SIZE])
{
    struct nvml *n = calloc(1, sizeof *n);
    if (n && load(n)) {
        const int error = n->init();
        if (!error) return n;
        snprintf(why, HIP_WHY_SIZE, "NVML failed to initialise: %s", n->error_text(error));
    } else {
        snprintf(why, HIP_WHY_SIZE, "NVML (libnvidia-ml.so.1) cannot be loaded");
    }
    free(n);
    return NULL;
}

void nvml_close(struct nvml *n)
{
    if (n) (void)n->shutdown();
    free(n);
}

void *nvml_find_gpu(struct nvml *n, const char *pci, char why[HIP_WHY_SIZE])
{
    void *gpu = NULL;
    n->last_error = n->find(pci, &gpu);
    if (!n->last_error) return gpu;
    snprintf(why, HIP_WHY_SIZE, "NVML cannot open it: %s", n->error_text(n->last_error));
    return NULL;
}

const char *nvml_find_loss(const struct nvml *n)
{
    const bool is_lost = n->last_error == GPU_IS_LOST || n->last_error == RESET_REQUIRED;
    return is_lost ? n->error_text(n->last_error) : NULL;
}

bool nvml_are_linked(const struct nvml *n, void *gpu, void *other)
{
    int obstacle = -1;
    return n->link && !n->link(gpu, other, BY_NVLINK, &obstacle) && !obstacle;
}

// NVIDIA's headers disagree on whether `used` includes the driver's reserve of some 100 MB, so we go by `free`. Drivers
// before 510 have only the first version of the query.
void nvml_read_memory(struct nvml *n, void *gpu, struct gpu_reading *r)
{
    struct memory_v2 m = {.version = sizeof m | 2U << 24};
    struct memory_v1 old = {0};
    r->total_bytes = r->used_bytes = GPU_UNKNOWN;
    n->last_error = 0;
    if (!n->memory_v2 || n->memory_v2(gpu, &m)) {
        if (n->memory_v1) n->last_error = n->memory_v1(gpu, &old);
        if (!n->memory_v1 || n->last_error) return;
        m = (struct memory_v2){.total = old.total, .free = old.free};
    }
    if (m.total == GPU_UNKNOWN || m.reserved >= m.total || m.free > m.total) return;
    r->total_bytes = m.total - m.reserved;
    r->used_bytes = m.free < r->total_bytes ? r->total_bytes - m.free : 0;
}

void nvml_read_sensors(const struct nvml *n, void *gpu, struct gpu_reading *r)
{
    struct utilisation busy;
    unsigned value;
    r->utilisation_percent = r->temperature_celsius = r->power_milliwatts = GPU_UNKNOWN;
    if (n->utilisation && !n->utilisation(gpu, &busy) && busy.gpu <= 100) r->utilisation_percent = busy.gpu;
    if (n->temperature && !n->temperature(gpu, SENSOR_OF_DIE, &value)) r->temperature_celsius = value;
    if (n->power && !n->power(gpu, &value)) r->power_milliwatts = value;
}

// A process that both computes and draws is in both lists, each time with all its memory. False: something is missing.
static bool add_processes(int (*query)(void *, unsigned *, struct process_v1 *), void *gpu, struct gpu_processes *out)
{
    struct process_v1 list[GPU_PROCESSES_MAX];
    unsigned count = GPU_PROCESSES_MAX - out->count;
    bool has_sizes = true;
    if (!query || query(gpu, &count, list) || count > GPU_PROCESSES_MAX - out->count) return false;
    for (const struct process_v1 *p = list; p < list + count; p++) {
        bool is_listed = false;
        for (uint32_t i = 0; i < out->count; i++) is_listed |= out->of[i].pid == p->pid;
        if (!is_listed) out->of[out->count++] = (struct gpu_process){p->pid, p->bytes};
        has_sizes &= p->bytes != GPU_UNKNOWN;
    }
    return has_sizes;
}

void nvml_list_processes(const struct nvml *n, void *gpu, struct gpu_processes *out)
{
    out->count = 0;
    out->is_complete = add_processes(n->computing, gpu, out);
    out->any_computes = out->count > 0;
    out->is_complete &= add_processes(n->drawing, gpu, out);
}
