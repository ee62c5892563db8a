// Checks of the machine: its port, disk, limits and devices.
#include "node/doctor/checks.h"

#include <string.h>

#include "hip/check_log.h"
#include "node/doctor/checks_text.h"

enum {
    FILES_WANTED = 1024,  // about eight for each of 128 links
    LOCKED_WANTED = 64 << 10,
    GROUP_WANTED = 256 << 20,
    DISK_FULL_BYTES = 16 << 20,  // enough for a vote, a record and a probe of 4 MiB for a while
    FILES_LEFT = 64,
    PER_CENT_LOW = 3,
};
static const uint64_t disk_low_bytes = (uint64_t)1 << 30;

void checks_port(struct checks *c, const struct checks_port_facts *f)
{
    char port[16];
    snprintf(port, sizeof port, "%u", f->port);
    switch (f->state) {
    case PORT_FREE: checks_pass(c, CHECK_PORT, "%s is free", f->listen); break;
    case PORT_ANSWERS: checks_pass(c, CHECK_PORT, "%u answers on this machine", f->port); break;
    case PORT_UNKNOWN: checks_skip(c, CHECK_PORT, "which one is not known"); break;
    case PORT_TAKEN:
        checks_add(c, TROUBLE_PORT_IN_USE, NULL, "port", port, "who", f->owner[0] ? f->owner : "another process", NULL);
        break;
    case PORT_ELSEWHERE: checks_add(c, TROUBLE_PORT_NOT_HERE, NULL, "listen", f->listen, NULL); break;
    case PORT_DENIED: checks_add(c, TROUBLE_PORT_FORBIDDEN, NULL, "listen", f->listen, "why", f->why, NULL); break;
    case PORT_MUTE: checks_add(c, TROUBLE_PORT_CLOSED, NULL, "port", port, "why", f->why, NULL); break;
    }
}

void checks_disk(struct checks *c, const struct checks_disk_facts *f)
{
    char room[CHECKS_SHORT], size[CHECKS_SHORT];
    checks_size(room, f->free_bytes);
    checks_size(size, f->size_bytes);
    bool no_files = f->files && f->files_free < FILES_LEFT;
    if (no_files) snprintf(room, sizeof room, "%llu files", (unsigned long long)f->files_free);
    // A small disk with enough room isn't reported as nearly full.
    bool low = f->free_bytes < disk_low_bytes && f->free_bytes < f->size_bytes / 100 * PER_CENT_LOW;
    if (f->free_bytes < DISK_FULL_BYTES || no_files)
        checks_add(c, TROUBLE_DISK_FULL, NULL, "free", room, "size", size, "home", f->home, NULL);
    else if (low)
        checks_add(c, TROUBLE_DISK_LOW, NULL, "free", room, "size", size, "home", f->home, NULL);
    else
        checks_pass(c, CHECK_DISK, "%s free of %s", room, size);
}

void checks_limits(struct checks *c, const struct checks_limits_facts *f)
{
    char have[CHECKS_SHORT], want[CHECKS_SHORT];
    const uint32_t before = c->count;
    if (f->open_files < FILES_WANTED)
        checks_add(c, TROUBLE_LIMIT_FILES, NULL, "have", checks_number(have, f->open_files), "want",
                   checks_number(want, FILES_WANTED), NULL);
    if (f->locked_bytes < LOCKED_WANTED)
        checks_add(c, TROUBLE_LIMIT_LOCKED, NULL, "have", checks_size(have, f->locked_bytes), "want",
                   checks_size(want, LOCKED_WANTED), NULL);
    if (f->group_bytes < GROUP_WANTED)
        checks_add(c, TROUBLE_LIMIT_MEMORY, NULL, "have", checks_size(have, f->group_bytes), "want",
                   checks_size(want, GROUP_WANTED), NULL);
    if (f->cpus < 2 && f->cpus_machine > f->cpus)
        checks_add(c, TROUBLE_LIMIT_CPUS, NULL, "have", checks_number(have, f->cpus), "size",
                   checks_number(want, f->cpus_machine), NULL);
    if (c->count == before)
        checks_pass(c, CHECK_LIMITS, "%s open files, memory %s, %u of %u cpus", checks_number(have, f->open_files),
                    checks_size(want, f->group_bytes), f->cpus, f->cpus_machine);
}

// Adds a working device to `names`, and reports one that doesn't work; false: it is the CPU.
static bool device(struct checks *c, const json_t *d, bool any_gpu_works, char *names, size_t size)
{
    const enum trouble broken = any_gpu_works ? TROUBLE_GPU_UNUSABLE : TROUBLE_DRIVER_BROKEN;
    const char *name = json_string_value(json_object_get(d, "name")),
               *why = json_string_value(json_object_get(d, "why"));
    size_t used = strlen(names);
    if (!name) return false;
    if (json_is_true(json_object_get(d, "usable")))
        snprintf(names + used, size - used, "%s%s", used ? ", " : "", name);
    else
        checks_add(c, json_is_true(json_object_get(d, "forbidden")) ? TROUBLE_DRIVER_FORBIDDEN : broken, NULL, "device",
                   name, "why", why ? why : "unknown reason", NULL);
    if (json_is_false(json_object_get(d, "tested")) && !json_array_size(json_object_get(d, "failed_checks")))
        checks_add(c, TROUBLE_GPU_UNTESTED, NULL, "device", name, NULL);
    return strcmp(name, "cpu") != 0;
}

// The names of a GPU's failed checks of matrix units, or of its others; false: there are none.
static bool failed_checks(const json_t *d, bool units, char *names, size_t size)
{
    size_t i;
    json_t *each;
    names[0] = 0;
    json_array_foreach(json_object_get(d, "failed_checks"), i, each)
    {
        const char *name = json_string_value(json_object_get(each, "name"));
        const size_t used = strlen(names);
        if (name && json_is_true(json_object_get(each, "matrix_units")) == units)
            snprintf(names + used, size - used, "%s%s", used ? ", " : "", name);
    }
    return names[0];
}

void checks_gpus(struct checks *c, const char *peer, const json_t *devices)
{
    char names[96];
    size_t i;
    json_t *d;
    json_array_foreach((json_t *)devices, i, d)
    {
        const char *name = json_string_value(json_object_get(d, "name")),
                   *work = json_string_value(json_object_get(d, "not_used_for"));
        if (name && work && failed_checks(d, false, names, sizeof names))
            checks_add(c, TROUBLE_GPU_WRONG, peer, "device", name, "work", work, "checks", names, NULL);
        if (name && failed_checks(d, true, names, sizeof names))
            checks_add(c, TROUBLE_GPU_UNITS, peer, "device", name, "checks", names, NULL);
        if (name && failed_checks(d, false, names, sizeof names) && strstr(names, HIP_CHECK_FEW_ROWS))
            checks_add(c, TROUBLE_GPU_FEW_ROWS, peer, "device", name, NULL);
        const char *obstacle = json_string_value(json_object_get(d, "kernel_obstacle"));
        if (name && obstacle) checks_add(c, TROUBLE_GPU_KERNELS, peer, "device", name, "why", obstacle, NULL);
    }
}

void checks_devices(struct checks *c, const json_t *devices, const json_t *pci, uint32_t silent_s)
{
    char names[256] = "", time[CHECKS_SHORT];
    if (silent_s) {
        checks_add(c, TROUBLE_DRIVER_SILENT, NULL, "time", checks_span(time, silent_s), NULL);
        return;
    }
    if (!json_is_array(devices)) {
        checks_skip(c, CHECK_DEVICES, "the devices couldn't be listed");
        return;
    }
    uint32_t gpus = 0;
    size_t i;
    json_t *d;
    bool any_gpu_works = false;
    json_array_foreach((json_t *)devices, i, d) any_gpu_works |= i && json_is_true(json_object_get(d, "usable"));
    json_array_foreach((json_t *)devices, i, d) gpus += device(c, d, any_gpu_works, names, sizeof names);
    const char *card = json_string_value(json_object_get(json_array_get(pci, 0), "name"));
    if (card && gpus == 0) checks_add(c, TROUBLE_DRIVER_MISSING, NULL, "device", card, NULL);
    if (!checks_has(c, CHECK_DEVICES)) checks_pass(c, CHECK_DEVICES, "%s", names[0] ? names : "none");
}

void checks_wsl(struct checks *c, const json_t *wsl)
{
    const char *network = json_string_value(json_object_get(wsl, "network")),
               *driver = json_string_value(json_object_get(wsl, "driver"));
    if (!network) return;
    if (strcmp(network, "mirrored") == 0)
        checks_pass(c, CHECK_ADDRESS, "this is WSL2 with Windows' own addresses, behind Windows' firewall");
    else
        checks_add(c, TROUBLE_WSL_APART, NULL, NULL);
    if (driver)
        checks_pass(c, CHECK_DEVICES, "Windows' driver lends %s", driver);
    else
        checks_skip(c, CHECK_DEVICES,
                    "Windows lends no driver for NVIDIA's cards; one is installed there, not in WSL2");
}
