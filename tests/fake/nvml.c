// NVIDIA's management library, for MYCEL_NVML_LIBRARY. Its GPUs are the PCI folders under MYCEL_SYSTEM that
// have a file `nvml`, which a test may replace at any time (tests/e2e/support/gpu_hosts.py). Its lines:
//
//   total BYTES, reserved BYTES, used BYTES, utilisation PERCENT, temperature CELSIUS, power MILLIWATTS
//   computing PID BYTES, drawing PID BYTES     a process; -1 bytes as under Windows
//   error NUMBER                               the GPU's handle and memory answer with it; 15 is "GPU is lost"
//   nvlink NUMBER                              GPUs with the same number are linked
//
// A query whose line is missing is "not supported"; without `reserved`, that is the second version of the memory's. As
// the real library, it wakes a sleeping GPU at each query, and all of them at its start.
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fake/own_kernel.h"
#include "tests/fake/system.h"

enum { UNINITIALIZED = 1, NOT_SUPPORTED = 3, NOT_FOUND = 6, INSUFFICIENT_SIZE = 7, VERSION_MISMATCH = 25 };
enum { GPU_IS_LOST = 15, P2P_BY_NVLINK = 2, P2P_NOT_SUPPORTED = 5 };
enum { PATH_SIZE = 1024, MEMORY_V2 = 0x02000028 };

static glob_t gpus;  // A handle is the path of a GPU's file.

static void wake(const char *gpu)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%.*s/power/runtime_status", (int)(strrchr(gpu, '/') - gpu), gpu);
    FILE *status = fopen(path, "re");
    if (status && fgetc(status) == 's' && (status = freopen(path, "we", status))) fputs("active\n", status);
    if (status) fclose(status);
}

static FILE *begin_query(const char *gpu)
{
    if (!fake_control.nvml_sessions) abort();  // The handle has ended with its session.
    system_hang();
    fake_control.nvml_queries++;
    wake(gpu);
    return fopen(gpu, "re");
}

// Reads on to the next line with this key.
static bool find_line(FILE *file, const char *key, unsigned long long numbers[2])
{
    char line[128], word[32];
    while (file && fgets(line, sizeof line, file))
        if (sscanf(line, "%31s %llu %llu", word, numbers, numbers + 1) >= 2 && !strcmp(word, key)) return true;
    return false;
}

static bool find_number(FILE *file, const char *key, unsigned long long *out)
{
    unsigned long long numbers[2];
    if (!file || fseek(file, 0, SEEK_SET) || !find_line(file, key, numbers)) return false;
    *out = numbers[0];
    return true;
}

static int end_query(FILE *file, bool is_supported)
{
    if (file) fclose(file);
    return is_supported ? 0 : NOT_SUPPORTED;
}

// 0: the file has no such line.
static int read_number(const char *gpu, const char *key)
{
    FILE *file = fopen(gpu, "re");
    unsigned long long number = 0;
    (void)end_query(file, find_number(file, key, &number));
    return (int)number;
}

int nvmlInit_v2(void)
{
    char pattern[PATH_SIZE];
    const char *root = getenv("MYCEL_SYSTEM");
    system_hang();
    if (fake_control.nvml_sessions++) return 0;
    snprintf(pattern, sizeof pattern, "%s/sys/bus/pci/devices/*/nvml", root ? root : "");
    (void)glob(pattern, 0, NULL, &gpus);
    for (size_t i = 0; i < gpus.gl_pathc; i++) wake(gpus.gl_pathv[i]);
    return 0;
}

int nvmlShutdown(void)
{
    if (!fake_control.nvml_sessions) return UNINITIALIZED;
    if (!--fake_control.nvml_sessions) globfree(&gpus);
    return 0;
}

const char *nvmlErrorString(int error)
{
    if (error == GPU_IS_LOST) return "GPU is lost";
    return error == NOT_FOUND ? "Not Found" : "Unknown Error";
}

int nvmlDeviceGetHandleByPciBusId_v2(const char *pci, char **gpu)
{
    if (!fake_control.nvml_sessions) return UNINITIALIZED;
    for (size_t i = 0; i < gpus.gl_pathc; i++) {
        *gpu = gpus.gl_pathv[i];
        if (*pci && strcasestr(*gpu, pci)) return read_number(*gpu, "error");
    }
    return NOT_FOUND;
}

// Total, free and used, which includes the reserve.
int nvmlDeviceGetMemoryInfo(const char *gpu, unsigned long long out[3])
{
    if (read_number(gpu, "error")) return read_number(gpu, "error");
    FILE *file = begin_query(gpu);
    unsigned long long reserved = 0;
    if (!find_number(file, "total", &out[0]) || !find_number(file, "used", &out[2])) return end_query(file, false);
    (void)find_number(file, "reserved", &reserved);
    out[2] += reserved;
    out[1] = out[0] - out[2];
    return end_query(file, true);
}

// Version, total, reserved, free and used.
int nvmlDeviceGetMemoryInfo_v2(const char *gpu, unsigned long long out[5])
{
    if ((uint32_t)out[0] != MEMORY_V2) return VERSION_MISMATCH;
    if (read_number(gpu, "error")) return read_number(gpu, "error");
    FILE *file = begin_query(gpu);
    const bool has_all = find_number(file, "total", &out[1]) && find_number(file, "reserved", &out[2]) &&
                         find_number(file, "used", &out[4]);
    out[3] = out[1] - out[2] - out[4];
    return end_query(file, has_all);
}

int nvmlDeviceGetP2PStatus(const char *gpu, const char *other, int way, int *status)
{
    const int group = read_number(gpu, "nvlink");
    *status = way == P2P_BY_NVLINK && group && group == read_number(other, "nvlink") ? 0 : P2P_NOT_SUPPORTED;
    return 0;
}

static int read_sensor(const char *gpu, const char *key, unsigned *out)
{
    FILE *file = begin_query(gpu);
    unsigned long long value = 0;
    const bool is_supported = find_number(file, key, &value);
    *out = (unsigned)value;
    return end_query(file, is_supported);
}

int nvmlDeviceGetUtilizationRates(const char *gpu, unsigned out[2])
{
    out[1] = 1;  // the memory controller's
    return read_sensor(gpu, "utilisation", out);
}

int nvmlDeviceGetTemperature(const char *gpu, int sensor, unsigned *out)
{
    return sensor ? NOT_SUPPORTED : read_sensor(gpu, "temperature", out);
}

int nvmlDeviceGetPowerUsage(const char *gpu, unsigned *out)
{
    return read_sensor(gpu, "power", out);
}

static int list_processes(const char *gpu, const char *key, unsigned *count, unsigned long long (*out)[2])
{
    FILE *file = begin_query(gpu);
    const unsigned capacity = *count;
    unsigned long long process[2];
    for (*count = 0; find_line(file, key, process); ++*count)
        if (*count < capacity) memcpy(out[*count], process, sizeof process);
    (void)end_query(file, true);
    return *count > capacity ? INSUFFICIENT_SIZE : 0;
}

int nvmlDeviceGetComputeRunningProcesses(const char *gpu, unsigned *count, unsigned long long (*out)[2])
{
    return list_processes(gpu, "computing", count, out);
}

int nvmlDeviceGetGraphicsRunningProcesses(const char *gpu, unsigned *count, unsigned long long (*out)[2])
{
    return list_processes(gpu, "drawing", count, out);
}
