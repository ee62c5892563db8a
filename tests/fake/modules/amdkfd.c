// A stand-in for amdkfd below the real ROCr, for LD_PRELOAD. Its GPUs have the ids 1001 and 1002 in the topology.
// It has one rule of the real module: a GPU gets no memory policy before its render node was opened.
#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { GPUS = 2, FIRST_ID = 1001, WAIT_US = 20000, TIMED_OUT = 1 };

// As in linux/kfd_ioctl.h, which needs libdrm's headers.
enum {
    KFD_CALLS = 'K',
    GET_VERSION = 0x01,
    SET_MEMORY_POLICY = 0x04,
    GET_CLOCK_COUNTERS = 0x05,
    CREATE_EVENT = 0x08,
    WAIT_EVENTS = 0x0c,
    GET_PROCESS_APERTURES = 0x14,
    ACQUIRE_VM = 0x15,
    ALLOC_MEMORY = 0x16,
    MAP_MEMORY = 0x18,
    UNMAP_MEMORY = 0x19,
    SET_XNACK_MODE = 0x21,
};

struct apertures {
    uint64_t lds_base, lds_limit, scratch_base, scratch_limit, gpuvm_base, gpuvm_limit;
    uint32_t gpu_id;
};

// clang-format off
union arguments {
    struct { uint32_t major, minor; } version;
    struct { uint64_t base, size; uint32_t gpu_id; } policy;
    struct { uint64_t counters[3], frequency; } clock;
    struct { uint64_t page; uint32_t trigger, type, resets, node, id, slot; } event;
    struct { uint64_t events; uint32_t count, for_all, timeout, result; } wait;
    struct { struct apertures *list; uint32_t count; } apertures;
    struct { uint32_t render_fd, gpu_id; } address_space;
    struct { uint64_t address, size, handle, offset; } memory;
    struct { uint64_t handle, gpus; uint32_t count, done; } mapping;
    int32_t xnack_mode;
};
// clang-format on

static bool has_address_space[GPUS];

static void list_apertures(struct apertures *list)
{
    for (uint32_t i = 0; list && i < GPUS; i++)
        list[i] = (struct apertures){.lds_base = UINT64_C(1) << 48,
                                     .lds_limit = UINT64_C(1) << 48 | UINT32_MAX,
                                     .scratch_base = UINT64_C(2) << 48,
                                     .scratch_limit = UINT64_C(2) << 48 | UINT32_MAX,
                                     .gpuvm_base = 0x10000,
                                     .gpuvm_limit = (UINT64_C(1) << 47) - 1,
                                     .gpu_id = FIRST_ID + i};
}

static int set_memory_policy(uint32_t gpu_id)
{
    if (has_address_space[(gpu_id - FIRST_ID) % GPUS]) return 0;
    errno = ESRCH;
    return -1;
}

// A call that isn't named here succeeds, and changes nothing.
static int answer(unsigned number, union arguments *args)
{
    static uint32_t handles, events;
    switch (number) {
    case GET_VERSION:
        args->version.major = 1;
        args->version.minor = 14;
        break;
    case GET_PROCESS_APERTURES:
        args->apertures.count = GPUS;
        list_apertures(args->apertures.list);
        break;
    case ACQUIRE_VM: has_address_space[(args->address_space.gpu_id - FIRST_ID) % GPUS] = true; break;
    case SET_MEMORY_POLICY: return set_memory_policy(args->policy.gpu_id);
    case ALLOC_MEMORY:
        args->memory.handle = ++handles;
        args->memory.offset = 0;
        break;
    case MAP_MEMORY:
    case UNMAP_MEMORY: args->mapping.done = args->mapping.count; break;
    case CREATE_EVENT: args->event.id = args->event.slot = args->event.trigger = ++events; break;
    case WAIT_EVENTS:
        usleep(WAIT_US);
        args->wait.result = TIMED_OUT;
        break;
    case GET_CLOCK_COUNTERS: args->clock.frequency = 1000000000; break;
    case SET_XNACK_MODE: args->xnack_mode = 0; break;
    default: break;
    }
    return 0;
}

int ioctl(int fd, unsigned long request, ...)
{
    va_list rest;
    va_start(rest, request);
    void *args = va_arg(rest, void *);
    va_end(rest);
    if (_IOC_TYPE(request) != KFD_CALLS) return (int)syscall(SYS_ioctl, fd, request, args);
    return answer(_IOC_NR(request), args);
}

// ---- libdrm_amdgpu: a device is the descriptor of its render node ----

enum { GPU_INFO_SIZE = 400 };  // at most that of struct amdgpu_gpu_info

int amdgpu_device_initialize(int fd, uint32_t *major, uint32_t *minor, intptr_t *device)
{
    *major = 3;
    *minor = 57;
    *device = fd;
    return 0;
}

int amdgpu_device_deinitialize(intptr_t device)
{
    (void)device;
    return 0;
}

int amdgpu_device_get_fd(intptr_t device)
{
    return dup((int)device);
}

const char *amdgpu_get_marketing_name(intptr_t device)
{
    (void)device;
    return "Radeon";
}

int amdgpu_query_gpu_info(intptr_t device, void *info)
{
    (void)device;
    memset(info, 0, GPU_INFO_SIZE);
    return 0;
}

int amdgpu_query_info(intptr_t device, unsigned query, unsigned size, void *value)
{
    (void)device;
    (void)query;
    memset(value, 0, size);
    return 0;
}
