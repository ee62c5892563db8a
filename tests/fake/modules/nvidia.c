// A stand-in for NVIDIA's kernel module below the real libcuda and NVML, for LD_PRELOAD. It has two GPUs, on the buses
// 1 and 2. Their device files have the module's numbers, so Linux itself decides whether a process may open them.
// Names follow NVIDIA's open kernel modules.
//
// MODULE_FOLDER has the module's files of /proc and /sys, and `version`, which a test may change. LIBRARY_VERSION is
// the real library's.
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define MODULE_FOLDER "/usr/local/src/module"
#ifndef LIBRARY_VERSION
#define LIBRARY_VERSION "0"
#endif

enum { GPUS = 2, FILES_MAX = 4096, OBJECTS_MAX = 256, VERSION_SIZE = 64 };

static enum { NOT_OURS, OF_MODULE, OF_UVM } files[FILES_MAX];
static bool is_attached[GPUS];
static uint32_t gpu_of_object[OBJECTS_MAX];  // by the end of its handle

// ---- files ----

static const char *redirect(const char *path, char moved[PATH_MAX])
{
    static const char *const starts[] = {"/proc/driver/nvidia", "/proc/modules", "/proc/devices", "/sys/module/nvidia"};
    for (size_t i = 0; path && i < sizeof starts / sizeof *starts; i++) {
        if (strncmp(path, starts[i], strlen(starts[i])) != 0) continue;
        snprintf(moved, PATH_MAX, MODULE_FOLDER "%s", path);
        return moved;
    }
    return path;
}

// ENXIO says that the process may open the device, which has no driver.
static int open_file(const char *path, int flags, va_list rest)
{
    char moved[PATH_MAX];
    int fd = (int)syscall(SYS_openat, AT_FDCWD, redirect(path, moved), flags, va_arg(rest, int));
    if (fd >= 0 || errno != ENXIO || strncmp(path, "/dev/nvidia", strlen("/dev/nvidia")) != 0) return fd;
    fd = (int)syscall(SYS_openat, AT_FDCWD, "/dev/zero", O_RDWR | O_CLOEXEC);
    if (fd >= 0 && fd < FILES_MAX) files[fd] = strstr(path, "uvm") ? OF_UVM : OF_MODULE;
    return fd;
}

int open(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    const int fd = open_file(path, flags, rest);
    va_end(rest);
    return fd;
}

FILE *fopen(const char *path, const char *mode)
{
    char moved[PATH_MAX];
    FILE *(*real)(const char *, const char *) = (FILE * (*)(const char *, const char *)) dlsym(RTLD_NEXT, "fopen");
    return real(redirect(path, moved), mode);
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));
FILE *fopen64(const char *path, const char *mode) __attribute__((alias("fopen")));

int access(const char *path, int mode)
{
    char moved[PATH_MAX];
    return (int)syscall(SYS_faccessat, AT_FDCWD, redirect(path, moved), mode);
}

int close(int fd)
{
    if (fd >= 0 && fd < FILES_MAX) files[fd] = NOT_OURS;
    return (int)syscall(SYS_close, fd);
}

// ---- controls: their parameters are words, and a GPU's id is its bus times 256 ----

enum {
    GET_BUILD_VERSION = 0x101,
    GET_BUILD_VERSION_V2 = 0x13e,
    GET_ATTACHED_IDS = 0x201,
    GET_ID_INFO = 0x202,
    GET_DEVICE_IDS = 0x204,
    GET_ID_INFO_V2 = 0x205,
    GET_PROBED_IDS = 0x214,
    ATTACH_IDS = 0x215,
    GET_PCI_INFO = 0x21b,
    GET_UUID_FROM_ID = 0x275,
    GET_ADDRESS_SPACE = 0xd01,
    GET_SUBDEVICE_COUNT = 0x800280,
    GET_CLASSES = 0x800292,
    GET_GID_INFO = 0x2080014a,
    GET_ENGINES = 0x20800170,
    GET_GRAPHICS_INFO = 0x20801201,
    GET_SM_ORDER = 0x2080121b,
    GET_MEMORY_INFO = 0x20801303,
    GET_ARCH_INFO = 0x20801701,
    GET_BUS_INFO = 0x20801823,
    GET_COPY_ENGINE_CAPS = 0x20802a0a,
};
enum { IDS_MAX = 32, ATTACH_ALL = 0xffff, AMPERE = 0x170, UUID_SIZE = 41, UUID_SIZE_AT = 66 };

static void list_ids(uint32_t *ids, bool only_attached)
{
    memset(ids, 0xff, IDS_MAX * sizeof *ids);
    for (uint32_t gpu = 0; gpu < GPUS; gpu++)
        if (is_attached[gpu] || !only_attached) *ids++ = (gpu + 1) << 8;
}

static void attach(const uint32_t *ids)
{
    for (int i = 0; i < IDS_MAX && ids[i] != UINT32_MAX; i++)
        for (uint32_t gpu = 0; gpu < GPUS; gpu++) is_attached[gpu] |= ids[i] == ATTACH_ALL || ids[i] == (gpu + 1) << 8;
}

// `rest` are the words from the board's id on.
static void describe(uint32_t *words, uint32_t *rest)
{
    const uint32_t id = words[0], instance = (id >> 8) - 1;
    words[2] = instance;
    rest[0] = id;
    rest[1] = instance;
    rest[2] = UINT32_MAX;  // no memory node
}

static void read_version(char version[VERSION_SIZE])
{
    FILE *file = fopen(MODULE_FOLDER "/version", "re");
    if (!file || !fgets(version, VERSION_SIZE, file)) version[0] = 0;
    if (file) fclose(file);
}

static void tell_build(uint32_t *words)
{
    char **texts = (char **)(words + 2);
    words[0] = VERSION_SIZE;
    if (!texts[0]) return;
    read_version(texts[0]);
    snprintf(texts[1], VERSION_SIZE, "rel/r");
    snprintf(texts[2], VERSION_SIZE, "x");
}

// Fills a list of pairs: the index of a fact, and its value.
static void tell_facts(uint32_t command, uint32_t gpu, uint32_t *pairs, uint32_t count)
{
    enum { MEMORY_KIB = 24 << 20 };
    const struct {
        uint32_t command, index, value;
    } facts[] = {
        {GET_GRAPHICS_INFO, 0xc, 0x806},      // the version of an SM
        {GET_GRAPHICS_INFO, 0xd, 48},         // its warps
        {GET_GRAPHICS_INFO, 0xe, 32},         // a warp's threads
        {GET_GRAPHICS_INFO, 0x20, 2},         // the SMs of a TPC
        {GET_MEMORY_INFO, 0x8, MEMORY_KIB},   // in all
        {GET_MEMORY_INFO, 0x9, MEMORY_KIB},   // of the heap
        {GET_MEMORY_INFO, 0x16, MEMORY_KIB},  // free
        {GET_BUS_INFO, 0x0, 3},               // PCI Express
        {GET_BUS_INFO, 0xf, gpu + 1},
    };
    for (uint32_t *pair = pairs; pair < pairs + 2 * (size_t)count; pair += 2) {
        pair[1] = command == GET_GRAPHICS_INFO;  // It has one of each other unit.
        for (size_t i = 0; i < sizeof facts / sizeof *facts; i++)
            if (facts[i].command == command && facts[i].index == pair[0]) pair[1] = facts[i].value;
    }
}

// What libcuda asks of a GPU before it counts it. That GPU is an Ampere with two SMs and one copy engine.
static void control_gpu(uint32_t command, uint32_t gpu, uint32_t *words)
{
    enum { REGISTERS = 3, GID_SIZE = 16, SM_COUNTS_AT = 1536 };
    // Each list begins with its length. The classes are those of computing, channels, copies, doorbells and memory.
    static const uint32_t classes[] = {8, 0xc7c0, 0xc56f, 0xc7b5, 0xc461, 0x2080, 0x90f1, 0x3e, 0x40};
    static const uint32_t engines[] = {2, 1, 9};
    switch (command) {
    case GET_ADDRESS_SPACE: words[2] = REGISTERS; break;
    case GET_CLASSES: memcpy(words, classes, sizeof classes); break;
    case GET_ENGINES: memcpy(words, engines, sizeof engines); break;
    case GET_GID_INFO: memcpy(words + 2, (uint32_t[]){GID_SIZE, gpu + 1, 0, 0, 0}, sizeof *words + GID_SIZE); break;
    case GET_GRAPHICS_INFO: tell_facts(command, gpu, *(uint32_t **)(words + 2), words[0]); break;
    case GET_MEMORY_INFO:
    case GET_BUS_INFO: tell_facts(command, gpu, words + 1, words[0]); break;
    case GET_SM_ORDER:
        words[4] = 1;  // the second SM's number in its TPC
        words[SM_COUNTS_AT] = 2 | 1 << 16;
        break;
    case GET_COPY_ENGINE_CAPS: words[0] = 1; break;
    default: break;
    }
}

// A control that isn't named here succeeds, and changes nothing.
static void control(uint32_t command, uint32_t object, uint32_t *words)
{
    switch (command) {
    case GET_BUILD_VERSION: tell_build(words); break;
    case GET_BUILD_VERSION_V2: read_version((char *)words); break;
    case GET_ATTACHED_IDS: list_ids(words, true); break;
    case GET_ID_INFO: describe(words, words + 7); break;
    case GET_DEVICE_IDS: words[0] = (1 << GPUS) - 1; break;
    case GET_ID_INFO_V2: describe(words, words + 5); break;
    case GET_PROBED_IDS:
        list_ids(words, false);
        memset(words + IDS_MAX, 0xff, IDS_MAX * sizeof *words);  // None is excluded.
        break;
    case ATTACH_IDS: attach(words); break;
    case GET_PCI_INFO:
        words[1] = 0;
        words[2] = words[0] >> 8;
        break;
    case GET_UUID_FROM_ID:
        snprintf((char *)(words + 2), UUID_SIZE, "GPU-%08x-0000-0000-0000-000000000000", words[0]);
        words[UUID_SIZE_AT] = UUID_SIZE;
        break;
    case GET_SUBDEVICE_COUNT: words[0] = 1; break;
    case GET_ARCH_INFO:
        words[0] = AMPERE;
        words[1] = 2;
        break;
    default: control_gpu(command, gpu_of_object[object % OBJECTS_MAX], words);
    }
}

// ---- ioctls ----

enum { RM_CONTROL = 0x2a, RM_ALLOC = 0x2b, CARD_INFO = 200, CHECK_VERSION = 210 };

struct card_info {
    uint8_t is_valid;
    struct {
        uint32_t domain;
        uint8_t bus, slot, function;
        uint16_t vendor, device;
    } pci;
    uint32_t id;
    uint16_t interrupt;
    uint64_t windows[4];
    uint32_t minor;
    uint8_t name[10];
};

struct version_check {
    uint32_t command, is_recognised;
    char version[VERSION_SIZE];
};

struct control_call {
    uint32_t client, object, command, flags;
    uint32_t *parameters;
    uint32_t size, status;
};

static int check_version(struct version_check *check)
{
    char own[VERSION_SIZE] = "";
    read_version(own);
    const bool only_asks = check->command == '2';
    check->is_recognised = only_asks || strcmp(own, LIBRARY_VERSION) == 0;
    memcpy(check->version, own, sizeof own);
    if (check->is_recognised) return 0;
    errno = EINVAL;
    return -1;
}

static void list_cards(struct card_info *cards, size_t size)
{
    memset(cards, 0, size);
    for (uint32_t gpu = 0; gpu < GPUS; gpu++)
        cards[gpu] = (struct card_info){.is_valid = true,
                                        .pci = {.bus = (uint8_t)(gpu + 1), .vendor = 0x10de, .device = 0x2204},
                                        .id = (gpu + 1) << 8,
                                        .minor = gpu};
}

// The call has two sizes, and its status is near the end.
static void allocate(uint32_t *words, size_t size)
{
    enum { PARENT_AT = 1, HANDLE_AT, CLASS_AT, PARAMETERS_AT, SHORT_SIZE = 32, DEVICE = 0x80 };
    const uint32_t *parameters = *(uint32_t **)(words + PARAMETERS_AT);
    if (!words[HANDLE_AT]) words[HANDLE_AT] = 0xc1d00001;
    gpu_of_object[words[HANDLE_AT] % OBJECTS_MAX] =
        words[CLASS_AT] == DEVICE && parameters ? parameters[0] : gpu_of_object[words[PARENT_AT] % OBJECTS_MAX];
    words[size == SHORT_SIZE ? 7 : 10] = 0;
}

int ioctl(int fd, unsigned long request, ...)
{
    va_list rest;
    va_start(rest, request);
    void *args = va_arg(rest, void *);
    va_end(rest);
    if (fd < 0 || fd >= FILES_MAX || files[fd] == NOT_OURS) return (int)syscall(SYS_ioctl, fd, request, args);
    if (files[fd] == OF_UVM) return 0;
    struct control_call *call = args;
    switch (_IOC_NR(request)) {
    case CHECK_VERSION: return check_version(args);
    case CARD_INFO: list_cards(args, _IOC_SIZE(request)); break;
    case RM_ALLOC: allocate(args, _IOC_SIZE(request)); break;
    case RM_CONTROL:
        control(call->command, call->object, call->parameters);
        call->status = 0;
        break;
    default: break;
    }
    return 0;
}
