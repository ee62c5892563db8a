#include "hip/gpu/gpu_system.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/system_root.h"

enum { PATH_SIZE = 512, TEXT_SIZE = 64 };
enum { NODES_MAX = 256 };  // of processors and cards, in the kernel's topology

static bool has_file(const char *file)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s%s", system_root(), file);
    return access(path, F_OK) == 0;
}

bool gpu_system_has_module(bool amd)
{
    if (amd) return has_file("/dev/kfd");
    // NVIDIA's files in /dev may be made only at their first use, and containers may lack its folder in /proc.
    return has_file("/proc/driver/nvidia") || has_file("/dev/nvidiactl") || has_file("/dev/nvmap");
}

bool gpu_system_is_wsl(void)
{
    return has_file("/dev/dxg");
}

bool gpu_system_has_driver(void)
{
    if (gpu_system_has_module(false) || gpu_system_has_module(true) || gpu_system_is_wsl()) return true;
    return getenv("MYCEL_CUDA_LIBRARY") || getenv("MYCEL_HIP_LIBRARY");
}

bool gpu_system_forbids(char *why, size_t why_size)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/dev/kfd", system_root());
    if (faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) == 0 || errno != EACCES) return false;
    snprintf(why, why_size, "permission denied for /dev/kfd, which belongs to the group render");
    return true;
}

// Reads the beginning of a file; "" if that fails, as it does for a sensor that the GPU lacks.
static const char *read_text(const char *folder, const char *name, char text[TEXT_SIZE])
{
    char path[2 * PATH_SIZE];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd < 0 ? 0 : read(fd, text, TEXT_SIZE - 1);
    if (fd >= 0) close(fd);
    text[size > 0 ? size : 0] = 0;
    return text;
}

// GPU_UNKNOWN: the file has none, or a negative one.
static uint64_t read_number(const char *folder, const char *name)
{
    char text[TEXT_SIZE];
    return isdigit((unsigned char)*read_text(folder, name, text)) ? strtoull(text, NULL, 10) : GPU_UNKNOWN;
}

static const char *pci_folder(const char *pci, char folder[PATH_SIZE])
{
    snprintf(folder, PATH_SIZE, "%s/sys/bus/pci/devices/%s", system_root(), pci);
    return folder;
}

bool gpu_system_memory(const char *pci, uint64_t *out)
{
    char folder[PATH_SIZE];
    const uint64_t bytes = read_number(pci_folder(pci, folder), "mem_info_vram_total");
    *out = bytes == GPU_UNKNOWN ? 0 : bytes;
    return bytes != GPU_UNKNOWN;
}

bool gpu_system_available_memory(uint64_t *out)
{
    static const char key[] = "MemAvailable:";
    char path[PATH_SIZE], line[TEXT_SIZE];
    bool is_found = false;
    snprintf(path, sizeof path, "%s/proc/meminfo", system_root());
    FILE *f = fopen(path, "re");
    while (f && !is_found && fgets(line, sizeof line, f)) is_found = strncmp(line, key, strlen(key)) == 0;
    if (f) fclose(f);
    *out = is_found ? strtoull(line + strlen(key), NULL, 10) << 10 : 0;  // it counts KiB
    return is_found;
}

// A node of the kernel's topology.
struct node {
    uint32_t number;
    char address[16];
    uint32_t version;  // 0: it is no card, or can't be read
    uint32_t render_minor;
    uint64_t hive;
};

static struct node read_node(const char *node)
{
    char path[PATH_SIZE], key[64];
    struct node n = {.number = (uint32_t)strtoul(node, NULL, 10)};
    unsigned long long value, domain = 0, location = 0;
    snprintf(path, sizeof path, "%s/sys/class/kfd/kfd/topology/nodes/%s/properties", system_root(), node);
    FILE *f = fopen(path, "re");
    while (f && fscanf(f, "%63s %llu", key, &value) == 2) {
        if (!strcmp(key, "domain")) domain = value;
        if (!strcmp(key, "location_id")) location = value;  // bus, device and function in 8, 5 and 3 bits
        if (!strcmp(key, "gfx_target_version")) n.version = (uint32_t)value;
        if (!strcmp(key, "drm_render_minor")) n.render_minor = (uint32_t)value;
        if (!strcmp(key, "hive_id")) n.hive = value;
    }
    if (f) fclose(f);
    snprintf(n.address, sizeof n.address, "%04llx:%02llx:%02llx.%llx", domain & 0xffff, location >> 8 & 0xff,
             location >> 3 & 0x1f, location & 7);
    return n;
}

static bool may_open(const char *device)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/dev/%s", system_root(), device);
    return faccessat(AT_FDCWD, path, R_OK | W_OK, AT_EACCESS) == 0;
}

uint32_t gpu_system_list_amd(char (*addresses)[16], uint32_t capacity)
{
    uint32_t count = 0;
    if (!may_open("kfd")) return 0;
    for (uint32_t i = 0; i < NODES_MAX && count < capacity; i++) {
        char name[32];
        snprintf(name, sizeof name, "%u", i);
        const struct node n = read_node(name);
        snprintf(name, sizeof name, "dri/renderD%u", n.render_minor);
        if (n.version && may_open(name)) memcpy(addresses[count++], n.address, sizeof n.address);
    }
    return count;
}

static bool opens_device(const char *device, char *why, size_t why_size)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/dev/%s", system_root(), device);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0) snprintf(why, why_size, "ROCm needs /dev/%s: %s", device, strerror(errno));
    if (fd >= 0) close(fd);
    return fd >= 0;
}

bool gpu_system_opens_amd(char *why, size_t why_size)
{
    if (!opens_device("kfd", why, why_size)) return false;
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        char name[32];
        snprintf(name, sizeof name, "%u", i);
        const struct node n = read_node(name);  // The kernel denies it for a GPU that a device cgroup hides.
        snprintf(name, sizeof name, "dri/renderD%u", n.render_minor);
        if (n.version && !opens_device(name, why, why_size)) return false;
    }
    return true;
}

// Its version is 0 if there is none.
static struct node find_node(const char *pci)
{
    char path[PATH_SIZE];
    struct node found = {0};
    snprintf(path, sizeof path, "%s/sys/class/kfd/kfd/topology/nodes", system_root());
    DIR *nodes = opendir(path);
    for (const struct dirent *e; nodes && !found.version && (e = readdir(nodes));) {
        if (e->d_name[0] == '.' || strlen(e->d_name) >= 16) continue;
        const struct node n = read_node(e->d_name);
        if (!strcmp(n.address, pci)) found = n;
    }
    if (nodes) closedir(nodes);
    return found;
}

uint32_t gpu_system_processor(const char *pci, char name[16])
{
    const uint32_t version = find_node(pci).version;
    snprintf(name, 16, "gfx%u%x%x", version / 10000 % 100, version / 100 % 100, version % 100);
    return version;
}

// The kernel tells that only by an ioctl, which would wake a discrete GPU. These are the processors of APUs in LLVM's
// "User Guide for AMDGPU Backend". Their gfx942 is also a discrete GPU's.
bool gpu_system_is_integrated(const char *pci)
{
    static const uint32_t versions[] = {70000,  80001,  90002,  90009,  90012,  100103, 100303, 100305,
                                        100306, 100307, 110003, 110500, 110501, 110502, 110503};
    const uint32_t version = find_node(pci).version;
    for (size_t i = 0; i < sizeof versions / sizeof *versions; i++)
        if (version == versions[i]) return true;
    return false;
}

uint64_t gpu_system_hive(const char *pci)
{
    return find_node(pci).hive;
}

// ---- readings ----

// Tools for saving power allow sleep for all devices, but NVIDIA's driver supports it only on some machines.
static bool driver_forbids_sleep(const char *pci)
{
    char folder[PATH_SIZE], text[TEXT_SIZE], word[16];
    snprintf(folder, sizeof folder, "%s/proc/driver/nvidia/gpus/%s", system_root(), pci);
    if (sscanf(read_text(folder, "power", text), "Runtime D3 status: %15s", word) != 1) return false;
    return !strcmp(word, "Disabled") || !strcmp(word, "Not");
}

enum gpu_power_state gpu_system_power_state(const char *pci)
{
    char folder[PATH_SIZE], text[TEXT_SIZE];
    if (!strstr(read_text(pci_folder(pci, folder), "power/control", text), "auto")) return GPU_STAYS_AWAKE;
    if (strstr(read_text(folder, "power/runtime_status", text), "suspend")) return GPU_ASLEEP;  // -ed or -ing
    return strstr(text, "unsupported") || driver_forbids_sleep(pci) ? GPU_STAYS_AWAKE : GPU_MAY_SLEEP;
}

bool gpu_system_shares_pids(void)
{
    static const char first_namespace[] = "pid:[4026531836]";  // Linux's PROC_PID_INIT_INO
    char path[PATH_SIZE], own[TEXT_SIZE] = "";
    snprintf(path, sizeof path, "%s/proc/self/ns/pid", system_root());
    const bool is_contained = readlink(path, own, sizeof own - 1) > 0 && strcmp(own, first_namespace) != 0;
    return !is_contained && !may_open("dxg");
}

void gpu_system_read_memory(const char *pci, struct gpu_reading *r)
{
    char folder[PATH_SIZE];
    const uint64_t total = read_number(pci_folder(pci, folder), "mem_info_vram_total");
    const uint64_t used = read_number(folder, "mem_info_vram_used");
    r->total_bytes = r->used_bytes = GPU_UNKNOWN;
    if (!total || total == GPU_UNKNOWN || used == GPU_UNKNOWN) return;
    r->total_bytes = total;
    r->used_bytes = used < total ? used : total;
}

// A thousandth of the first of two files that has a number.
static uint64_t read_sensor(const char *monitor, const char *usual, const char *other)
{
    uint64_t value = read_number(monitor, usual);
    if (value == GPU_UNKNOWN) value = read_number(monitor, other);
    return value == GPU_UNKNOWN ? value : value / 1000;
}

// docs.kernel.org/gpu/amdgpu/thermal.html. Some GPUs have only the junction's temperature, or only the momentary power.
void gpu_system_read_sensors(const char *pci, struct gpu_reading *r)
{
    char folder[PATH_SIZE], path[PATH_SIZE + TEXT_SIZE];
    const uint64_t percent = read_number(pci_folder(pci, folder), "gpu_busy_percent");
    r->utilisation_percent = percent <= 100 ? percent : GPU_UNKNOWN;
    r->temperature_celsius = r->power_milliwatts = GPU_UNKNOWN;
    snprintf(path, sizeof path, "%s/hwmon", folder);
    DIR *monitors = opendir(path);
    for (const struct dirent *e; monitors && (e = readdir(monitors));) {
        if (e->d_name[0] == '.') continue;
        snprintf(path, sizeof path, "%s/hwmon/%.16s", folder, e->d_name);
        r->temperature_celsius = read_sensor(path, "temp1_input", "temp2_input");
        r->power_milliwatts = read_sensor(path, "power1_average", "power1_input");
    }
    if (monitors) closedir(monitors);
}

uint32_t gpu_system_kfd_id(const char *pci)
{
    char folder[PATH_SIZE];
    const struct node n = find_node(pci);
    snprintf(folder, sizeof folder, "%s/sys/class/kfd/kfd/topology/nodes/%u", system_root(), n.number);
    const uint64_t id = read_number(folder, "gpu_id");
    return n.version && id != GPU_UNKNOWN ? (uint32_t)id : 0;
}

// Unlike /proc/PID/fdinfo, these files are open to all users. A process has none for a GPU that its cgroup hides, and
// older kernels have none at all.
void gpu_system_list_processes(uint32_t kfd_id, struct gpu_processes *out)
{
    char folder[PATH_SIZE], name[TEXT_SIZE];
    bool has_process = false, has_size = false;
    snprintf(folder, sizeof folder, "%s/sys/class/kfd/kfd/proc", system_root());
    DIR *processes = kfd_id ? opendir(folder) : NULL;
    *out = (struct gpu_processes){0};
    if (!processes) return;
    for (const struct dirent *e; out->count < GPU_PROCESSES_MAX && (e = readdir(processes));) {
        const uint32_t pid = (uint32_t)strtoul(e->d_name, NULL, 10);
        if (!pid) continue;
        has_process = true;
        snprintf(name, sizeof name, "%u/vram_%u", pid, kfd_id);
        const uint64_t bytes = read_number(folder, name);
        if (bytes == GPU_UNKNOWN) continue;
        has_size = true;
        if (bytes) out->of[out->count++] = (struct gpu_process){pid, bytes};
    }
    closedir(processes);
    out->is_complete = has_size == has_process && out->count < GPU_PROCESSES_MAX;
    out->any_computes = out->count > 0;
}
