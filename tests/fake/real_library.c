#include "tests/fake/real_library.h"

#include <string.h>

#include "tests/fake/fake.h"
#include "tests/fake/own_kernel.h"
#include "tests/fake/system.h"

enum { NO_DEVICE = 100 };
enum { AGENT_KIND = 17, KIND_GPU = 1, AGENT_ADDRESS = 0xa006 };  // HSA_AGENT_INFO_DEVICE, HSA_AMD_AGENT_INFO_BDFID

static void *library;
static int buses[DEVICES_MAX], bus_count;

#define REAL(name, ...) ((int (*)(__VA_ARGS__))dlsym(library, name))

static int add_agent(uint64_t agent, void *unused)
{
    (void)unused;
    int kind = 0, address = 0;
    (void)REAL("hsa_agent_get_info", uint64_t, int, int *)(agent, AGENT_KIND, &kind);
    if (kind != KIND_GPU || bus_count == DEVICES_MAX) return 0;
    (void)REAL("hsa_agent_get_info", uint64_t, int, int *)(agent, AGENT_ADDRESS, &address);
    buses[bus_count++] = address >> 8;
    return 0;
}

// HIP reports each failure of ROCr's start as a lack of devices.
static int start_rocr(void)
{
    if (REAL("hsa_init", void)()) return NO_DEVICE;
    return REAL("hsa_iterate_agents", int (*)(uint64_t, void *), void *)(add_agent, NULL) ? NO_DEVICE : 0;
}

static int start_cuda(void)
{
    int count = 0, error = REAL("cuInit", unsigned)(0);
    if (!error) error = REAL("cuDeviceGetCount", int *)(&count);
    for (int device = 0; !error && device < count && device < DEVICES_MAX; device++) {
        char address[16] = "";
        error = REAL("cuDeviceGetPCIBusId", char *, int, int)(address, sizeof address, device);
        buses[bus_count++] = (int)strtol(address + strlen("0000:"), NULL, 16);
    }
    return error;
}

int real_library_start(void)
{
    static int error;
    const char *path = getenv("MYCEL_FAKE_ABOVE");
    if (!path || library) return error;
    library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (!library) return NO_DEVICE;
    error = dlsym(library, "hsa_init") ? start_rocr() : start_cuda();
    fake_control.devices = error ? 0 : bus_count;
    fprintf(stderr, "the real library shows %d GPUs\n", fake_control.devices);
    return error;
}

int real_library_bus(int device)
{
    return library && device < bus_count ? buses[device] : -1;
}
