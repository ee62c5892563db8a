#include "tests/fake/system.h"

#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "tests/fake/gfx942.h"
#include "tests/fake/own_kernel.h"
#include "tests/fake/real_library.h"

enum {
    OUT_OF_MEMORY = 2,
    UNAVAILABLE = 46,
    NO_BINARY = 209,
    UNCORRECTABLE = 214,
    INVALID_PTX = 218,
    NO_COMPILER = 221,
    UNITS = 2,
    UNIT_THREADS = 1536,  // as on NVIDIA's sm_86
    UNIT_BLOCKS = 16,
    WAVE_US = 100,
    NEWEST_CAPABILITY = 120,
};

// ---- what the environment says (fake.h) ----

static const char *hang_file;

// "launch:500" or "launch:500:once".
static void read_fail(const char *text)
{
    static char call[32];
    char once[8] = "";
    if (sscanf(text, "%31[a-z_]:%u:%7s", call, &fake_control.fail_after, once) < 1) return;
    fake_control.fail = call;
    fake_control.fail_once = !strcmp(once, "once");
}

__attribute__((constructor)) static void read_environment(void)
{
    const char *devices = getenv("MYCEL_FAKE_DEVICES"), *memory = getenv("MYCEL_FAKE_MEMORY");
    const char *version = getenv("MYCEL_FAKE_VERSION"), *fail = getenv("MYCEL_FAKE_FAIL");
    if (devices) fake_control.devices = (int)strtol(devices, NULL, 10);
    if (fake_control.devices > DEVICES_MAX) fake_control.devices = DEVICES_MAX;
    if (memory) fake_control.memory = strtoull(memory, NULL, 10);
    if (version) fake_control.version = (int)strtol(version, NULL, 10);
    if (fail) read_fail(fail);
    const char *capability = getenv("MYCEL_FAKE_CAPABILITY");
    if (capability) fake_control.capability = (int)strtol(capability, NULL, 10);
    hang_file = getenv("MYCEL_FAKE_HANG");
    fake_control.late = getenv("MYCEL_FAKE_LATE");
    fake_control.lost = getenv("MYCEL_FAKE_LOST");
    fake_control.flip = getenv("MYCEL_FAKE_FLIP");
    fake_control.crash = getenv("MYCEL_FAKE_CRASH");
}

// ---- loading an image ----

static void *do_nothing(void *argument)
{
    return argument;
}

// ROCm gives its threads an affinity to all processors, and has no queue without them.
static bool start_thread(void)
{
    pthread_attr_t attributes;
    pthread_t thread;
    cpu_set_t all;
    memset(&all, 0xff, sizeof all);
    pthread_attr_init(&attributes);
    pthread_attr_setaffinity_np(&attributes, sizeof all, &all);
    const int error = pthread_create(&thread, &attributes, do_nothing, NULL);
    pthread_attr_destroy(&attributes);
    if (error) fprintf(stderr, "pthread_create failed: %s\n", strerror(error));
    return !error && !pthread_join(thread, NULL);
}

static bool take_memory(void)
{
    static void *volatile taken;
    const char *bytes = getenv("MYCEL_FAKE_HOST_MEMORY");
    const size_t size = bytes && !taken ? strtoull(bytes, NULL, 10) : 0;
    if (size && (taken = malloc(size))) memset(taken, 1, size);
    return !size || taken;
}

static int capability(void)
{
    return fake_control.capability ? fake_control.capability : NEWEST_CAPABILITY;
}

int system_load_image(const void *image, bool amd, int device)
{
    const char *needed = getenv("MYCEL_FAKE_NEEDS"), *unusable = getenv("MYCEL_FAKE_UNUSABLE");
    void *library = needed ? dlopen(needed, RTLD_NOW | RTLD_LOCAL) : NULL;
    if (needed && !library) {
        fprintf(stderr, "no %s\n", needed);
        return NO_COMPILER;
    }
    if (library) dlclose(library);  // so it isn't among the loaded ones, as after a hit in NVIDIA's cache
    if (!take_memory()) return OUT_OF_MEMORY;
    if (unusable && strtol(unusable, NULL, 10) == device) return NO_BINARY;
    if (amd) return start_thread() ? 0 : NO_BINARY;
    const char *target = strstr(image, ".target sm_");
    const long number = target ? strtol(target + strlen(".target sm_"), NULL, 10) : 0;
    if (number > capability()) return INVALID_PTX;
    if (getenv("MYCEL_FAKE_CAPABILITY")) system_trace(device, "target", (uint64_t)number);
    return 0;
}

// ---- exclusive mode: a lock on a file that sandboxes show, too ----

static int lock = -1;
static unsigned holds;

int system_context_hold(void)
{
    const char *path = getenv("MYCEL_FAKE_EXCLUSIVE");
    if (!path) return 0;
    if (lock < 0) lock = open(path, O_RDONLY | O_CLOEXEC);
    if (flock(lock, LOCK_EX | LOCK_NB)) return UNAVAILABLE;
    holds++;
    return 0;
}

void system_context_release(void)
{
    if (holds && !--holds) flock(lock, LOCK_UN);
}

void system_count_context(int device, int change)
{
    const char *path = getenv("MYCEL_FAKE_CONTEXTS");
    FILE *file = path ? fopen(path, "ae") : NULL;
    if (!file) return;
    fprintf(file, "%d %d %d\n", getpid(), device, change);
    fclose(file);
}

// ---- states that a test sets by files ----

bool system_has_mismatch(void)
{
    const char *path = getenv("MYCEL_FAKE_MISMATCH");
    return path && access(path, F_OK) == 0;
}

static bool has_file_of(const char *variable, int device)
{
    char path[4096];
    const char *start = getenv(variable);
    return start && snprintf(path, sizeof path, "%s.%d", start, device) > 0 && access(path, F_OK) == 0;
}

int system_context_error(int device)
{
    if (has_file_of("MYCEL_FAKE_REFUSES", device)) return UNCORRECTABLE;
    return has_file_of("MYCEL_FAKE_FULL", device) ? OUT_OF_MEMORY : 0;
}

// ---- waves ----

static unsigned number_of(const char *variable, unsigned usual)
{
    const char *text = getenv(variable);
    return text ? (unsigned)strtoul(text, NULL, 10) : usual;
}

unsigned system_blocks_per_unit(unsigned threads)
{
    return MIN(UNIT_THREADS / threads, UNIT_BLOCKS);
}

double system_launch_us(uint64_t blocks, unsigned threads)
{
    const unsigned block_us = number_of("MYCEL_FAKE_BLOCK_US", 0);
    const uint64_t wave = (uint64_t)number_of("MYCEL_FAKE_UNITS", UNITS) * system_blocks_per_unit(threads);
    const uint64_t waves = (blocks + wave - 1) / wave;
    return (double)(block_us ? blocks * block_us : waves * number_of("MYCEL_FAKE_WAVE_US", WAVE_US));
}

// A sleep that ends late is made up for by the next one.
void system_await_launch(double launch_us)
{
    static _Thread_local double late_us;
    struct timespec began, ended;
    if (!getenv("MYCEL_FAKE_WAITS")) return;
    clock_gettime(CLOCK_MONOTONIC, &began);
    if (launch_us > late_us) usleep((useconds_t)(launch_us - late_us));
    clock_gettime(CLOCK_MONOTONIC, &ended);
    late_us += (double)(ended.tv_sec - began.tv_sec) * 1e6 + (double)(ended.tv_nsec - began.tv_nsec) / 1e3 - launch_us;
}

void system_await_start(void)
{
    usleep(number_of("MYCEL_FAKE_START_US", 0));
}

// ---- facts ----

int system_list_visible(int devices[DEVICES_MAX])
{
    const char *list = getenv("MYCEL_FAKE_MIG") ? getenv("CUDA_VISIBLE_DEVICES") : NULL;
    int count = 0;
    for (; !list && count < fake_control.devices && count < DEVICES_MAX; count++) devices[count] = count;
    for (unsigned byte; list && count < DEVICES_MAX && sscanf(list, "MIG-%2x", &byte) == 1;) {
        devices[count++] = (int)byte - 1;
        list += strcspn(list, ",");
        list += *list == ',';
    }
    return count;
}

int cuDeviceGetUuid_v2(uint8_t uuid[16], int device);
int cuDeviceGetUuid_v2(uint8_t uuid[16], int device)
{
    memset(uuid, device + 1, 16);
    return 0;
}

int system_shared_limit(void)
{
    if (capability() >= 80) return 99 << 10;
    return (capability() >= 75 ? 64 : 48) << 10;
}

bool system_attribute(int attribute, int *value)
{
    switch (attribute) {
    case 16:  // NVIDIA's number, and AMD's
    case 63: *value = (int)number_of("MYCEL_FAKE_UNITS", UNITS); return true;
    case 17: *value = getenv("MYCEL_FAKE_DISPLAY") != NULL; return true;
    case 18: *value = fake_control.shares; return true;
    case 20: *value = getenv("MYCEL_FAKE_EXCLUSIVE") ? 3 : 0; return true;
    case 75: *value = capability() / 10; return true;
    case 76: *value = capability() % 10; return true;
    case 97: *value = system_shared_limit(); return true;
    case 89: *value = true; return true;
    default: return false;
    }
}

int system_fail_call(int usual_error)
{
    struct fake_control *c = &fake_control;
    if (c->fail_after) {
        c->fail_after--;
        return 0;
    }
    if (c->fail_once) c->fail = NULL;
    const char *error = getenv("MYCEL_FAKE_ERROR");
    return error ? (int)strtol(error, NULL, 10) : usual_error;
}

bool system_is_gone(int device)
{
    char path[4096];
    if (!fake_control.lost) return false;
    snprintf(path, sizeof path, "%s.%d", fake_control.lost, device);
    return access(path, F_OK) == 0;
}

long system_bus(int device)
{
    if (getenv("MYCEL_FAKE_MIG")) device = 0;
    const char *buses = getenv("MYCEL_FAKE_BUSES");
    long bus =
        buses && strlen(buses) > 3 * (size_t)device ? strtol(buses + 3 * (size_t)device, NULL, 16) : device + 0xa;
    return real_library_bus(device) >= 0 ? real_library_bus(device) : bus;
}

const char *system_amd_processor(void)
{
    const char *named = getenv("MYCEL_FAKE_PROCESSOR");
    if (named) return named;
    if (gfx942_is_used()) return "gfx942";
    return fake_control.target ? fake_control.target : "gfx1201";
}

// Only gcnArchName is filled in, at its place in ROCm 6.
int hipGetDevicePropertiesR0600(void *properties, int device);
int hipGetDevicePropertiesR0600(void *properties, int device)
{
    enum { PROCESSOR_AT = 1160, PROCESSOR_SIZE = 256 };
    (void)device;
    snprintf((char *)properties + PROCESSOR_AT, PROCESSOR_SIZE, "%s:xnack-", system_amd_processor());
    return 0;
}

bool system_is_mapped_file(const void *address)
{
    char line[4096];
    bool found = false;
    FILE *maps = fopen("/proc/self/maps", "re");
    while (maps && !found && fgets(line, sizeof line, maps)) {
        unsigned long long from, end, inode;
        found = sscanf(line, "%llx-%llx %*s %*s %*s %llu", &from, &end, &inode) == 3 && inode &&
                (uintptr_t)address >= from && (uintptr_t)address < end;
    }
    if (maps) fclose(maps);
    return found;
}

void system_spoil(const void *results, size_t size)
{
    enum { LEAST = 3072 };  // so that totals stay right
    uint8_t *bytes = (uint8_t *)(uintptr_t)results;
    if (!fake_control.flip || strcmp(fake_control.flip, "users") || size < LEAST) return;
    const bool is_gap = !memcmp(bytes, bytes + 1, size - 1);  // around an array, where a change is a fault
    if (!is_gap) bytes[size / 2] ^= 1;
}

void system_trace(int device, const char *call, uint64_t number)
{
    const char *path = getenv("MYCEL_FAKE_TRACE");
    FILE *file = path ? fopen(path, "ae") : NULL;
    if (!file) return;
    fprintf(file, "%d %s %llu\n", device, call, (unsigned long long)number);
    fclose(file);
}

void system_hang(void)
{
    enum { LOOK_US = 50000 };
    while (hang_file && access(hang_file, F_OK) == 0) usleep(LOOK_US);
}
