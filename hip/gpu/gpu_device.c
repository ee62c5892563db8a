#include "hip/gpu/gpu_device.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>

#include "hip/gpu/driver.h"
#include "hip/gpu/gpu_system.h"

enum {
    ATTRIBUTE_UNITS_NVIDIA = 16,  // CU_DEVICE_ATTRIBUTE_MULTIPROCESSOR_COUNT
    ATTRIBUTE_UNITS_AMD = 63,     // hipDeviceAttributeMultiprocessorCount
    ATTRIBUTE_WATCHDOG = 17,      // CU_DEVICE_ATTRIBUTE_KERNEL_EXEC_TIMEOUT
    ATTRIBUTE_SHARES = 18,        // CU_DEVICE_ATTRIBUTE_INTEGRATED
    ATTRIBUTE_MODE = 20,          // CU_DEVICE_ATTRIBUTE_COMPUTE_MODE
    ATTRIBUTE_MAJOR = 75,         // CU_DEVICE_ATTRIBUTE_COMPUTE_CAPABILITY_MAJOR
    ATTRIBUTE_MINOR = 76,         // CU_DEVICE_ATTRIBUTE_COMPUTE_CAPABILITY_MINOR
    MODE_EXCLUSIVE = 3,           // CU_COMPUTEMODE_EXCLUSIVE_PROCESS
    // Waiting threads sleep; by default, both drivers keep a core busy with polling.
    DEVICE_SLEEPS = 4,  // CU_CTX_SCHED_BLOCKING_SYNC, hipDeviceScheduleBlockingSync
};

enum {
    EXCLUSIVE_WAIT_MS = 15000,
    EXCLUSIVE_RETRY_MS = 100,
    OWN_PART = 8,            // a card that shows 1/8 more memory than it has counts the machine's, too
    PROPERTIES_ROOM = 8192,  // bytes; AMD's properties have 1,472 in ROCm 6
    PROPERTIES_NAME = 256,   // their first member, the card's name
};

// X(field of cudaDeviceProp, number and name of a CU_DEVICE_ATTRIBUTE, number and name of a hipDeviceAttribute)
#define PROPERTIES(X)                                                                                                \
    X(multiProcessorCount, 16, MULTIPROCESSOR_COUNT, 63, MultiprocessorCount)                                        \
    X(maxThreadsPerMultiProcessor, 39, MAX_THREADS_PER_MULTIPROCESSOR, 57, MaxThreadsPerMultiProcessor)              \
    X(maxBlocksPerMultiProcessor, 106, MAX_BLOCKS_PER_MULTIPROCESSOR, 25, MaxBlocksPerMultiProcessor)                \
    X(regsPerMultiprocessor, 82, MAX_REGISTERS_PER_MULTIPROCESSOR, 72, MaxRegistersPerMultiprocessor)                \
    X(sharedMemPerMultiprocessor, 81, MAX_SHARED_MEMORY_PER_MULTIPROCESSOR, 10002, MaxSharedMemoryPerMultiprocessor) \
    X(sharedMemPerBlockOptin, 97, MAX_SHARED_MEMORY_PER_BLOCK_OPTIN, 74, MaxSharedMemoryPerBlock)                    \
    X(major, 75, COMPUTE_CAPABILITY_MAJOR, 23, ComputeCapabilityMajor)                                               \
    X(minor, 76, COMPUTE_CAPABILITY_MINOR, 61, ComputeCapabilityMinor)                                               \
    X(clockRate, 13, CLOCK_RATE, 5, ClockRate)                                                                       \
    X(memoryClockRate, 36, MEMORY_CLOCK_RATE, 60, MemoryClockRate)                                                   \
    X(memoryBusWidth, 37, GLOBAL_MEMORY_BUS_WIDTH, 59, MemoryBusWidth)                                               \
    X(l2CacheSize, 38, L2_CACHE_SIZE, 19, L2CacheSize)                                                               \
    X(integrated, 18, INTEGRATED, 16, Integrated)

// NVIDIA's errors after which, says its manual, a process gets nothing more from any of its devices.
static const int final_errors[] = {226, 700, 702, 710, 714, 715, 716, 717, 718, 719, 721, 810, 911};

// ---- properties. A driver that fails to tell one leaves it unknown ----

// 0: unknown.
static int ask_attribute(const struct gpu_driver *driver, int number, int attribute)
{
    int value = 0;
    return DRIVER_CALL(driver, attribute, &value, attribute, number) ? 0 : value;
}

bool gpu_device_property(const struct gpu_device *d, const char *name, int *value)
{
    static const struct {
        const char *name;
        int attributes[2];  // NVIDIA's, and AMD's
    } rows[] = {
#define PROPERTY_ROW(name, nvidia, nvidia_name, amd, amd_name) {#name, {nvidia, amd}},
        PROPERTIES(PROPERTY_ROW)};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].name, name) == 0)
            return !DRIVER_CALL(d->driver, attribute, value, rows[i].attributes[d->amd], d->number);
    return false;
}

static struct gpu_processor ask_nvidias_processor(const struct gpu_driver *driver, int number)
{
    struct gpu_processor processor = {0};
    int major = 0, minor = 0;
    if (DRIVER_CALL(driver, attribute, &major, ATTRIBUTE_MAJOR, number) ||
        DRIVER_CALL(driver, attribute, &minor, ATTRIBUTE_MINOR, number))
        return processor;
    processor.capability = 10 * major + minor;
    snprintf(processor.name, sizeof processor.name, "sm_%d", processor.capability);
    return processor;
}

// Unlike Linux's name for it, the driver's follows HSA_OVERRIDE_GFX_VERSION, and exists in WSL2. Its place among the
// properties has changed between releases of ROCm.
static struct gpu_processor ask_amds_processor(const struct gpu_driver *driver, int number)
{
    struct gpu_processor processor = {0};
    _Alignas(16) char properties[PROPERTIES_ROOM] = {0};
    if (!driver->properties || DRIVER_CALL(driver, properties, properties, number)) return processor;
    const char *name = memmem(properties + PROPERTIES_NAME, sizeof properties - PROPERTIES_NAME - 1, "gfx", 3);
    if (name) snprintf(processor.name, sizeof processor.name, "%.*s", (int)strcspn(name, ":"), name);
    return processor;
}

static struct gpu_processor ask_processor(const struct gpu_driver *driver, int number)
{
    return driver->amd ? ask_amds_processor(driver, number) : ask_nvidias_processor(driver, number);
}

// True if its memory is the machine's.
static bool shares_memory(const struct gpu_device *d)
{
    uint64_t own;
    if (!d->amd) return ask_attribute(d->driver, d->number, ATTRIBUTE_SHARES);
    return gpu_system_memory(d->facts.pci, &own) && d->facts.memory_bytes > own + own / OWN_PART;
}

static void ask_properties(struct gpu_device *d, uint32_t index)
{
    const struct gpu_driver *driver = d->driver;
    struct hip_facts *f = &d->facts;
    size_t memory = 0;
    if (DRIVER_CALL(driver, name, f->name, sizeof f->name, d->number))
        snprintf(f->name, sizeof f->name, "GPU %u", index);
    if (!DRIVER_CALL(driver, memory, &memory, d->number)) f->memory_bytes = memory;
    if (DRIVER_CALL(driver, pci, f->pci, sizeof f->pci, d->number)) f->pci[0] = 0;
    for (char *c = f->pci; *c; c++) *c = (char)tolower((unsigned char)*c);  // NVIDIA's are in capitals, Linux' not
    (void)driver_find_instance(driver, d->number, f->instance);
    f->shares_memory = shares_memory(d);
    f->exclusive = !d->amd && ask_attribute(driver, d->number, ATTRIBUTE_MODE) == MODE_EXCLUSIVE;
    const int units = ask_attribute(driver, d->number, d->amd ? ATTRIBUTE_UNITS_AMD : ATTRIBUTE_UNITS_NVIDIA);
    f->units = (uint32_t)MAX(units, 0);
    if (DRIVER_CALL(driver, version, &d->driver_version)) d->driver_version = 0;
    if (d->driver_version) snprintf(f->driver, sizeof f->driver, "%d", d->driver_version);
    d->processor = ask_processor(driver, d->number);
    f->capability = (uint32_t)d->processor.capability;
    d->has_watchdog = gpu_system_is_wsl() || (!d->amd && ask_attribute(driver, d->number, ATTRIBUTE_WATCHDOG));
    d->has_graphs = driver->has_graphs;
}

// ---- listing ----

static void describe_gpu(const struct gpu_driver *driver, int index, struct gpu_listed *gpu)
{
    char text[GPU_ERROR_NAME_SIZE];
    size_t memory = 0;
    int number = 0;
    int error = DRIVER_CALL(driver, get, &number, index);
    if (!error) error = driver_find_id(driver, number, gpu->id);
    if (!error) error = DRIVER_CALL(driver, memory, &memory, number);
    if (error) {
        snprintf(gpu->error, sizeof gpu->error, "%s", driver_error(driver, error, text));
        return;
    }
    gpu->memory_bytes = memory;
    gpu->processor = ask_processor(driver, number);
}

enum core_err gpu_device_list(bool amd, struct gpu_listing *out)
{
    struct gpu_driver driver;
    *out = (struct gpu_listing){0};
    const enum core_err err = driver_open(amd, &driver, out->why, sizeof out->why);
    if (err) {
        out->has_mismatch = driver_has_mismatch(&driver);
        return err;
    }
    out->count = MIN(driver.device_count, HIP_MAX_DEVICES);
    for (uint32_t index = 0; index < out->count; index++) describe_gpu(&driver, (int)index, &out->of[index]);
    driver_close(&driver);
    return CORE_ERR_OK;
}

// ---- opening ----

// Sets the device's number to that of the index, and returns whether that is the requested GPU.
static bool try_index(struct gpu_device *d, const struct gpu_request *request, uint32_t index)
{
    char id[HIP_ID_SIZE] = "";
    if (index >= d->driver->device_count || DEVICE_CALL(d, get, &d->number, (int)index)) return false;
    if (!request->id) return true;
    d->error = driver_find_id(d->driver, d->number, id);
    return !d->error && strcasecmp(id, request->id) == 0;
}

static bool find_number(struct gpu_device *d, const struct gpu_request *request)
{
    if (try_index(d, request, request->index)) return true;
    for (uint32_t index = 0; request->id && index < d->driver->device_count; index++)
        if (try_index(d, request, index)) return true;
    return false;
}

static void hold_context(struct gpu_device *d, bool waits)
{
    (void)DRIVER_CALL(d->driver, context_flags, d->number, DEVICE_SLEEPS);  // refused where it is in use, with the same
    for (int waited_ms = 0;; waited_ms += EXCLUSIVE_RETRY_MS) {
        DEVICE_CALL(d, context_hold, &d->context, d->number);
        if (d->error != GPU_ERROR_UNAVAILABLE || !waits || waited_ms >= EXCLUSIVE_WAIT_MS) break;
        (void)gpu_device_take_error(d);
        nanosleep(&(struct timespec){.tv_nsec = EXCLUSIVE_RETRY_MS * 1000000L}, NULL);
    }
    if (d->error) d->context = NULL;
}

static enum core_err open_driver(struct gpu_device *d, struct gpu_refusal *out)
{
    struct gpu_driver *driver = malloc(sizeof *driver);
    *out = (struct gpu_refusal){.cause = GPU_NO_DRIVER};
    if (!driver) return CORE_ERR_NO_MEMORY;
    const enum core_err err = driver_open(d->amd, driver, out->text, sizeof out->text);
    if (err)
        free(driver);
    else
        d->driver = driver;
    return err;
}

static enum core_err refuse(struct gpu_device *d, struct gpu_refusal *out)
{
    char text[GPU_ERROR_NAME_SIZE];
    *out = (struct gpu_refusal){.cause = GPU_NOT_SHOWN, .count = d->driver->device_count, .error = d->error};
    if (d->error) {
        out->cause = GPU_NOT_OPENED;
        snprintf(out->text, sizeof out->text, "%s", gpu_error_name(d, d->error, text));
    }
    gpu_device_close(d);
    return out->error ? gpu_error_code(out->error) : CORE_ERR_NOT_FOUND;
}

enum core_err gpu_device_open(struct gpu_device *d, struct gpu_request request, struct gpu_refusal *out)
{
    check(!gpu_device_is_open(d));
    *d = (struct gpu_device){.amd = request.amd};
    const enum core_err err = open_driver(d, out);
    if (err) return err;
    if (!find_number(d, &request)) return refuse(d, out);
    if (!d->amd) hold_context(d, request.waits);
    if (!gpu_device_select(d)) return refuse(d, out);
    if (d->amd) (void)DRIVER_CALL(d->driver, device_flags, DEVICE_SLEEPS);
    ask_properties(d, request.index);
    return CORE_ERR_OK;
}

void gpu_device_close(struct gpu_device *d)
{
    if (!gpu_device_is_open(d)) return;
    // A failed context is released, too: NVIDIA's driver frees its memory and forgets its errors only then.
    if (d->context) (void)DRIVER_CALL(d->driver, context_release, d->number);
    driver_close(d->driver);
    free(d->driver);
    d->driver = NULL;
    d->context = NULL;
    d->error = 0;
}

bool gpu_device_is_open(const struct gpu_device *d)
{
    return d->driver;
}

bool gpu_device_select(struct gpu_device *d)
{
    if (d->amd) return !DEVICE_CALL(d, device_set, d->number);
    return !DEVICE_CALL(d, context_set, d->context);
}

// ---- errors ----

void gpu_device_fail(struct gpu_device *d, int error)
{
    check(error);
    if (!d->error) d->error = error;
}

int gpu_device_take_error(struct gpu_device *d)
{
    const int error = d->error;
    d->error = 0;
    return error;
}

const char *gpu_error_name(const struct gpu_device *d, int error, char text[GPU_ERROR_NAME_SIZE])
{
    check(gpu_device_is_open(d));
    return driver_error(d->driver, error, text);
}

bool gpu_error_is_final(const struct gpu_device *d, int error)
{
    for (size_t i = 0; i < sizeof final_errors / sizeof *final_errors && !d->amd; i++)
        if (error == final_errors[i]) return true;
    return false;
}

enum core_err gpu_error_code(int error)
{
    if (!error) return CORE_ERR_OK;
    return error == GPU_ERROR_NO_MEMORY ? CORE_ERR_NO_MEMORY : CORE_ERR_IO;
}
