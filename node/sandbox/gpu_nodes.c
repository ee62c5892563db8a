#include "node/sandbox/gpu_nodes.h"

#include <ctype.h>
#include <glob.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

// NVIDIA's driver numbers the files of its capabilities so (/proc/driver/nvidia-caps/mig-minors): 1 configures MIG, 2
// monitors it. Then each of 32 cards has 15 instances, with one file for the instance and 8 for its parts.
enum { MIG_FIRST = 3, MIG_PER_CARD = 15 * 9, MIG_CARDS = 32 };
static const char mig_prefix[] = "nvidia-caps/nvidia-cap";

static bool is_capability(const char *name)
{
    return strncmp(name, mig_prefix, strlen(mig_prefix)) == 0;
}

// The minor number of the card to whose MIG instance this capability gives access; -1: it is another capability.
static int mig_card(const char *name)
{
    const long place = strtol(name + strlen(mig_prefix), NULL, 10) - MIG_FIRST;
    return place >= 0 && place / MIG_PER_CARD < MIG_CARDS ? (int)(place / MIG_PER_CARD) : -1;
}

size_t gpu_nodes_find(const char *dev, char names[GPU_NODES_MAX][GPU_NODE_SIZE])
{
    static const char *const patterns[] = {
        "dri/renderD*", "kfd", "nvidia[0-9]*", "nvidiactl", "nvidia-uvm", "dxg", "nvidia-caps/nvidia-cap[0-9]*"};
    size_t count = 0;
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        char pattern[GPU_NODE_SIZE + 256];
        glob_t found;
        snprintf(pattern, sizeof pattern, "%.250s/%s", dev, patterns[i]);
        if (glob(pattern, 0, NULL, &found)) continue;
        for (size_t k = 0; k < found.gl_pathc && count < GPU_NODES_MAX; k++) {
            const char *name = found.gl_pathv[k] + strlen(dev) + 1;
            if (is_capability(name) && mig_card(name) < 0) continue;
            count += snprintf(names[count], GPU_NODE_SIZE, "%s", name) < GPU_NODE_SIZE;
        }
        globfree(&found);
    }
    return count;
}

enum { ROOM = 512, LINE = 256 };

// Number of NVIDIA's device file; -1: the driver doesn't know the card.
static int nvidia_minor(const char *root, const char *pci)
{
    char path[ROOM], line[LINE];
    int minor = -1;
    snprintf(path, sizeof path, "%.300s/proc/driver/nvidia/gpus/%.15s/information", root, pci);
    FILE *f = fopen(path, "re");
    while (f && minor < 0 && fgets(line, sizeof line, f)) (void)!sscanf(line, "Device Minor: %d", &minor);
    if (f) fclose(f);
    return minor;
}

static bool is_drawn_by(const char *root, const char *node, const char *pci)
{
    char path[ROOM];
    snprintf(path, sizeof path, "%.300s/sys/class/drm/%.60s/device", root, strrchr(node, '/') + 1);
    char *device = realpath(path, NULL);
    const char *slash = device ? strrchr(device, '/') : NULL;
    const bool same = slash && strcmp(slash + 1, pci) == 0;
    free(device);
    return same;
}

static bool is_shared(const char *name)
{
    const bool is_numbered = strncmp(name, "nvidia", 6) == 0 && isdigit((unsigned char)name[6]);
    return !is_numbered && strncmp(name, "dri/", 4) != 0 && !is_capability(name);
}

// Marks the nodes that only this card has. False: the system names none.
static bool mark_card(const char *root, char *address, char names[GPU_NODES_MAX][GPU_NODE_SIZE], size_t count,
                      bool marked[GPU_NODES_MAX])
{
    char own[32];
    bool found = false;
    for (char *c = address; *c; c++) *c = (char)tolower((unsigned char)*c);  // CUDA writes capitals
    const int minor = nvidia_minor(root, address);
    snprintf(own, sizeof own, "nvidia%d", minor);
    for (size_t i = 0; i < count; i++) {
        const bool is_drawn = strncmp(names[i], "dri/", 4) == 0;
        const bool is_own = is_drawn ? is_drawn_by(root, names[i], address) : strcmp(names[i], own) == 0;
        marked[i] |= is_own || (is_capability(names[i]) && mig_card(names[i]) == minor);
        found |= is_own;
    }
    return found;
}

static bool mark_cards(const char *root, const char *pci, char names[GPU_NODES_MAX][GPU_NODE_SIZE], size_t count,
                       bool marked[GPU_NODES_MAX])
{
    for (size_t size; *pci; pci += size + (pci[size] == ',')) {
        char address[16];
        size = strcspn(pci, ",");
        snprintf(address, sizeof address, "%.*s", (int)size, pci);
        if (!mark_card(root, address, names, count, marked)) return false;
    }
    return true;
}

size_t gpu_nodes_of_card(const char *root, const char *pci, char names[GPU_NODES_MAX][GPU_NODE_SIZE], size_t count)
{
    bool marked[GPU_NODES_MAX] = {0};
    size_t used = 0;
    if (!mark_cards(root, pci, names, count, marked)) return count;
    for (size_t i = 0; i < count; i++)
        if (marked[i] || is_shared(names[i])) memmove(names[used++], names[i], GPU_NODE_SIZE);
    return used;
}

bool gpu_nodes_are_apart(const char *pci)
{
    char names[GPU_NODES_MAX][GPU_NODE_SIZE];
    bool marked[GPU_NODES_MAX] = {0};
    return mark_cards("", pci, names, gpu_nodes_find("/dev", names), marked);
}

size_t gpu_nodes_without_card(const char *root, const char *pci, char names[GPU_NODES_MAX][GPU_NODE_SIZE], size_t count)
{
    bool marked[GPU_NODES_MAX] = {0};
    char name[GPU_NODE_SIZE];
    size_t used = 0;
    if (!mark_cards(root, pci, names, count, marked)) return 0;
    for (size_t i = 0; i < count; i++) {
        if (marked[i]) continue;
        memcpy(name, names[i], GPU_NODE_SIZE);
        memmove(names[i], names[used], GPU_NODE_SIZE);
        memcpy(names[used++], name, GPU_NODE_SIZE);
    }
    return used;
}

size_t gpu_nodes_groups(const char *dev, gid_t groups[GPU_GROUPS_MAX])
{
    char names[GPU_NODES_MAX][GPU_NODE_SIZE];
    const size_t nodes = gpu_nodes_find(dev, names);
    size_t count = 0;
    for (size_t i = 0; i < nodes; i++) {
        char path[GPU_NODE_SIZE + 256];
        struct stat st;
        snprintf(path, sizeof path, "%.250s/%s", dev, names[i]);
        if (stat(path, &st) || !st.st_gid) continue;
        size_t known = 0;
        while (known < count && groups[known] != st.st_gid) known++;
        if (known == count && count < GPU_GROUPS_MAX) groups[count++] = st.st_gid;
    }
    return count;
}

size_t gpu_folders(char paths[GPU_FOLDERS_MAX][GPU_FOLDER_SIZE])
{
    // AMD's installer puts ROCm's own libdrm and its table of names into /opt/amdgpu.
    static const char *const fixed[] = {"/opt/rocm", "/opt/amdgpu", "/etc/OpenCL", "/etc/vulkan"};
    _Static_assert(sizeof fixed / sizeof *fixed + 1 == GPU_FOLDERS_MAX, "and one for ROCm's version");
    size_t count = 0;
    for (; count < sizeof fixed / sizeof *fixed; count++) snprintf(paths[count], GPU_FOLDER_SIZE, "%s", fixed[count]);
    // /opt/rocm is a link to /opt/rocm-VERSION, and the loader's cache may have either name.
    char *version = realpath("/opt/rocm", NULL);
    if (version && strncmp(version, "/opt/rocm-", strlen("/opt/rocm-")) == 0)
        count += snprintf(paths[count], GPU_FOLDER_SIZE, "%s", version) < GPU_FOLDER_SIZE;
    free(version);
    return count;
}
