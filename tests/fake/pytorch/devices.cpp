#include "tests/fake/pytorch/devices.h"

#include <cstring>
#include <sstream>
#include <vector>

#include "tests/fake/pytorch/runtime.h"

// The defaults of tests/fake/driver.c.
constexpr long DEVICES = 2, MEMORY_BYTES = 2L << 30, FIRST_BUS = 0xa;
// The driver's own defaults don't suit every PyTorch that we test.
constexpr int CAPABILITY = 86, DRIVER_VERSION = 13090;

static thread_local int current;
static unsigned contexts;  // a bit for each visible GPU

// A lender passes its CUDA_* variables into a script's sandbox, but not MYCEL_*. So each setting has two names.
static const char *read_setting(const std::string &name)
{
    const char *text = getenv(("MYCEL_FAKE_" + name).c_str());
    return text ? text : getenv(("CUDA_FAKE_" + name).c_str());
}

static long read_number(const char *name, long usual)
{
    const char *text = read_setting(name);
    return text ? strtol(text, nullptr, 10) : usual;
}

static int read_bus(size_t number)
{
    const char *buses = read_setting("BUSES");
    const size_t at = number * strlen("0a,");
    return buses && strlen(buses) > at ? strtol(buses + at, nullptr, 16) : FIRST_BUS + number;
}

static std::vector<int> read_visible()
{
    const long count = read_number("DEVICES", DEVICES);
    const char *list = getenv("CUDA_VISIBLE_DEVICES");
    std::vector<int> numbers;
    if (!list) {
        for (int number = 0; number < count; number++) numbers.push_back(number);
        return numbers;
    }
    // As in CUDA, the first invalid entry ends the list.
    std::istringstream entries(list);
    for (int number; entries >> number && number >= 0 && number < count; entries.ignore()) numbers.push_back(number);
    return numbers;
}

// The driver's number of each visible GPU. As in CUDA, the first call fixes them.
static const std::vector<int> &visible()
{
    static const auto &numbers = *new std::vector<int>(read_visible());
    return numbers;
}

static bool exists(int device)
{
    return device >= 0 && size_t(device) < visible().size();
}

int device_use_current()
{
    contexts |= 1u << current;
    return current;
}

size_t device_memory_bytes()
{
    return read_number("MEMORY", MEMORY_BYTES);
}

EXPORT unsigned fake_contexts()
{
    Lock lock;
    return contexts;
}

EXPORT cudaError_t cudaDriverGetVersion(int *version)
{
    *version = DRIVER_VERSION;
    return cudaSuccess;
}

EXPORT cudaError_t cudaGetDeviceCount(int *count)
{
    *count = visible().size();
    return *count ? cudaSuccess : runtime_fail(cudaErrorNoDevice);
}

EXPORT cudaError_t cudaGetDevice(int *device)
{
    *device = current;
    return exists(current) ? cudaSuccess : runtime_fail(cudaErrorNoDevice);
}

// It makes a context at once, as it does since CUDA 12.
EXPORT cudaError_t cudaSetDevice(int device)
{
    if (!exists(device)) return runtime_fail(cudaErrorInvalidDevice);
    Lock lock;
    current = device;
    device_use_current();
    return cudaSuccess;
}

EXPORT cudaError_t cudaGetDeviceProperties(cudaDeviceProp *properties, int device)
{
    if (!exists(device)) return runtime_fail(cudaErrorInvalidDevice);
    const int number = visible()[device], capability = read_number("CAPABILITY", CAPABILITY);
    *properties = {};
    snprintf(properties->name, sizeof properties->name, "Emulated device %d", number);
    properties->totalGlobalMem = device_memory_bytes();
    properties->pciBusID = read_bus(number);
    properties->uuid.bytes[0] = char(properties->pciBusID);
    properties->major = capability / 10;
    properties->minor = capability % 10;
    properties->multiProcessorCount = read_number("UNITS", 2);
    properties->warpSize = 32;
    properties->maxThreadsPerBlock = 1024;
    properties->maxThreadsPerMultiProcessor = 1536;
    return cudaSuccess;
}

// Its name in CUDA 12.
EXPORT cudaError_t cudaGetDeviceProperties_v2(cudaDeviceProp *properties, int device)
{
    return cudaGetDeviceProperties(properties, device);
}

EXPORT cudaError_t cudaDeviceGetPCIBusId(char *address, int size, int device)
{
    if (!exists(device)) return runtime_fail(cudaErrorInvalidDevice);
    snprintf(address, size_t(size), "0000:%02X:00.0", unsigned(read_bus(visible()[device])));
    return cudaSuccess;
}

// The GPUs have no optional feature.
EXPORT cudaError_t cudaDeviceGetAttribute(int *value, cudaDeviceAttr, int)
{
    *value = 0;
    return cudaSuccess;
}

EXPORT cudaError_t cudaDeviceCanAccessPeer(int *can, int, int)
{
    *can = false;
    return cudaSuccess;
}

// ---- the driver's functions that PyTorch calls itself ----

EXPORT int cuInit(unsigned)
{
    return 0;
}

EXPORT int cuDevicePrimaryCtxGetState(int device, unsigned *flags, int *is_active)
{
    *flags = 0;
    *is_active = fake_contexts() >> device & 1;
    return 0;
}

EXPORT int cuCtxGetCurrent(void **context)
{
    *context = &contexts;  // PyTorch only compares it with null.
    return 0;
}
