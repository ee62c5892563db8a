#include "hip/gpu/driver.h"

#include <dlfcn.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/gpu/driver_library.h"
#include "hip/gpu/gpu_system.h"
#include "hip/gpu/gpu_visible.h"

enum {
    NOT_INITIALIZED = 3,  // CUDA_ERROR_NOT_INITIALIZED
    STUB_LIBRARY = 34,    // CUDA_ERROR_STUB_LIBRARY
    NO_DEVICE = 100,      // CUDA_ERROR_NO_DEVICE, hipErrorNoDevice
    NOT_READY = 802,      // CUDA_ERROR_SYSTEM_NOT_READY
    MISMATCH = 803,       // CUDA_ERROR_SYSTEM_DRIVER_MISMATCH
    NO_COMPAT = 804,      // CUDA_ERROR_COMPAT_NOT_SUPPORTED_ON_DEVICE: a GeForce's answer to a newer library
};

#define FORK_REMEDY "fork before the first use of a GPU, or use multiprocessing's method 'spawn'"

struct symbol {
    const char *name;
    size_t offset;
};

#define SYMBOL_NVIDIA(field, nvidia, amd, arguments) {#nvidia, offsetof(struct gpu_driver, field)},
#define SYMBOL_AMD(field, nvidia, amd, arguments)    {#amd, offsetof(struct gpu_driver, field)},
#define SYMBOL(field, symbol, arguments)             {#symbol, offsetof(struct gpu_driver, field)},
static const struct symbol symbols_nvidia[] = {DRIVER_CALLS(SYMBOL_NVIDIA) DRIVER_CALLS_NVIDIA(SYMBOL)};
static const struct symbol symbols_amd[] = {DRIVER_CALLS(SYMBOL_AMD) DRIVER_CALLS_AMD(SYMBOL)};
static const struct symbol graphs_nvidia[] = {DRIVER_CALLS_GRAPHS(SYMBOL_NVIDIA)};
static const struct symbol graphs_amd[] = {DRIVER_CALLS_GRAPHS(SYMBOL_AMD)};
static const struct symbol mapping_nvidia[] = {DRIVER_CALLS_MAPPING(SYMBOL_NVIDIA)};
static const struct symbol mapping_amd[] = {DRIVER_CALLS_MAPPING(SYMBOL_AMD)};

// NVIDIA's newer headers give these calls their name with _v2, which has the same arguments; older drivers lack it.
static const char *const renamed[] = {"cuDevicePrimaryCtxRelease", "cuDevicePrimaryCtxSetFlags", "cuEventElapsedTime"};

static void *symbol_find(void *library, const char *name)
{
    void *found = NULL;
    for (size_t i = 0; i < sizeof renamed / sizeof *renamed; i++) {
        char newer[64];
        snprintf(newer, sizeof newer, "%s_v2", renamed[i]);
        if (!strcmp(name, renamed[i])) found = dlsym(library, newer);
    }
    return found ? found : dlsym(library, name);
}

const char *driver_error(const struct gpu_driver *d, int error, char text[GPU_ERROR_NAME_SIZE])
{
    if (driver_has_ended()) return "its driver has shut down at exit";
    const char *name = d->error_name ? d->error_name(error) : NULL;
    if (name || (d->error_text && d->error_text(error, &name) == 0 && name)) return name;
    snprintf(text, GPU_ERROR_NAME_SIZE, "error %d", error);
    return text;
}

static enum core_err fail(struct gpu_driver *d, enum core_err err)
{
    driver_close(d);
    return err;
}

// Fills in the table. Returns the name of the first symbol that the driver lacks, or NULL.
static const char *find_all(struct gpu_driver *d, const struct symbol *symbols, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        void *found = symbol_find(d->library, symbols[i].name);
        if (!found) return symbols[i].name;
        memcpy((char *)d + symbols[i].offset, &found, sizeof found);
    }
    return NULL;
}

static void find_optional(struct gpu_driver *d)
{
    if (!d->amd) {
        (void)find_all(d, &(struct symbol){"cuDeviceGetUuid_v2", offsetof(struct gpu_driver, uuid)}, 1);
        return;
    }
    (void)find_all(d, &(struct symbol){"hipGetErrorName", offsetof(struct gpu_driver, error_name)}, 1);
    if (find_all(d, &(struct symbol){"hipGetDevicePropertiesR0600", offsetof(struct gpu_driver, properties)}, 1))
        (void)find_all(d, &(struct symbol){"hipGetDeviceProperties", offsetof(struct gpu_driver, properties)}, 1);
}

// A second call could register exit handlers that run before ours (driver_lifetime.h).
static int initialise_once(const struct gpu_driver *d)
{
    static void *_Atomic initialised[2];  // each vendor's library
    const int error = initialised[d->amd] == d->library ? 0 : d->init(0);
    if (!error) initialised[d->amd] = d->library;
    return error;
}

bool driver_has_mismatch(const struct gpu_driver *d)
{
    return !d->amd && (d->init_error == MISMATCH || d->init_error == NO_COMPAT);
}

static void explain_init(const struct gpu_driver *d, int error, char *why, size_t why_size)
{
    char text[GPU_ERROR_NAME_SIZE];
    const char *name = driver_error(d, error, text);
    if (!d->amd && error == STUB_LIBRARY)
        snprintf(why, why_size,
                 "NVIDIA's stub library was loaded instead of its driver: remove the toolkit's folder 'stubs' from "
                 "LD_LIBRARY_PATH, or install the driver");
    else if (driver_has_mismatch(d))
        snprintf(why, why_size,
                 "NVIDIA's library and its kernel module have different versions (%s), as after an upgrade: reboot",
                 name);
    else if (!d->amd && error == NOT_READY)
        snprintf(why, why_size,
                 "NVIDIA's driver isn't ready (%s): GPUs on an NVSwitch need the service nvidia-fabricmanager in the "
                 "driver's version; install and start it",
                 name);
    else if (!d->amd && error == NOT_INITIALIZED)  // another library may have used it in the parent
        snprintf(why, why_size, "NVIDIA's driver failed to initialise: %s; if this process is a fork, " FORK_REMEDY,
                 name);
    else
        snprintf(why, why_size, "%s's driver failed to initialise: %s; check its kernel module (dmesg) and reload it",
                 d->amd ? "AMD" : "NVIDIA", name);
}

enum core_err driver_open(bool amd, struct gpu_driver *d, char *why, size_t why_size)
{
    const char *vendor = amd ? "AMD" : "NVIDIA";
    *d = (struct gpu_driver){.amd = amd};
    if (why_size) *why = 0;
    if (driver_is_out_of_reach(amd)) {
        const char *cause = driver_has_ended() ? "has shut down at exit"
                                               : "doesn't work in a fork of a process that has used it; " FORK_REMEDY;
        if (why) snprintf(why, why_size, "%s's driver %s", vendor, cause);
        return CORE_ERR_REFUSED;
    }
    if (driver_is_inherited(amd) || driver_has_ended()) return CORE_ERR_NOT_FOUND;
    d->library = driver_library_open(amd, why, why_size);
    if (!d->library) return why_size && *why ? CORE_ERR_UNSUPPORTED : CORE_ERR_NOT_FOUND;
    const struct symbol *symbols = amd ? symbols_amd : symbols_nvidia;
    const size_t count =
        amd ? sizeof symbols_amd / sizeof *symbols_amd : sizeof symbols_nvidia / sizeof *symbols_nvidia;
    const char *missing = find_all(d, symbols, count);
    if (missing) {
        if (why) snprintf(why, why_size, "%s's driver is too old: it has no %s; install a newer one", vendor, missing);
        return fail(d, CORE_ERR_UNSUPPORTED);
    }
    d->has_graphs = !find_all(d, amd ? graphs_amd : graphs_nvidia, sizeof graphs_amd / sizeof *graphs_amd);
    d->has_mapping = !find_all(d, amd ? mapping_amd : mapping_nvidia, sizeof mapping_amd / sizeof *mapping_amd);
    find_optional(d);
    int error = initialise_once(d), devices = 0;
    d->init_error = error;
    if (!error) error = d->count(&devices);
    if (!error && devices > 0) d->device_count = (uint32_t)devices;
    driver_lifetime_begin(amd, d->device_count > 0);
    if (amd && (error || devices <= 0) && why_size && gpu_system_forbids(why, why_size))
        return fail(d, CORE_ERR_REFUSED);
    if (error == NO_DEVICE || (!error && devices <= 0)) return fail(d, CORE_ERR_NOT_FOUND);
    if (error) {
        if (why) explain_init(d, error, why, why_size);
        return fail(d, CORE_ERR_IO);
    }
    return CORE_ERR_OK;
}

void driver_close(struct gpu_driver *d)
{
    if (d->library) dlclose(d->library);
    d->library = NULL;
}

static bool shares_address(const struct gpu_driver *d, int device)
{
    char own[16], other[16];
    int count = 0, number, same = 0;
    if (d->pci(own, sizeof own, device) || d->count(&count)) return false;
    for (int i = 0; i < count; i++)
        same += !d->get(&number, i) && !d->pci(other, sizeof other, number) && !strcmp(own, other);
    return same > 1;
}

// The driver has no attribute for it. An instance has a name such as "NVIDIA H100 80GB HBM3 MIG 1g.10gb".
static bool is_instance(const struct gpu_driver *d, int device)
{
    const char *visible = getenv(GPU_VISIBLE_CUDA);
    char name[256];
    if (visible && strncmp(visible, "MIG-", strlen("MIG-")) == 0) return true;
    return (!d->name(name, sizeof name, device) && strstr(name, " MIG ")) || shares_address(d, device);
}

bool driver_find_instance(const struct gpu_driver *d, int device, char id[HIP_ID_SIZE])
{
    uint8_t uuid[16];
    id[0] = 0;
    if (!d->uuid || !is_instance(d, device) || d->uuid(uuid, device)) return false;
    size_t used = (size_t)snprintf(id, HIP_ID_SIZE, "MIG");
    for (size_t i = 0; i < sizeof uuid; i++) {
        const bool begins_group = i == 0 || (i >= 4 && i <= 10 && i % 2 == 0);  // of 4, 2, 2, 2 and 6 bytes
        used += (size_t)snprintf(id + used, HIP_ID_SIZE - used, "%s%02x", begins_group ? "-" : "", uuid[i]);
    }
    return true;
}

int driver_find_id(const struct gpu_driver *d, int device, char id[HIP_ID_SIZE])
{
    return driver_find_instance(d, device, id) ? 0 : d->pci(id, HIP_ID_SIZE, device);
}
