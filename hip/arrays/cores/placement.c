#include "hip/arrays/cores/placement.h"

#include <dlfcn.h>
#include <linux/mempolicy.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "hip/arrays/common/memory.h"

// ---- hwloc 2, whose header the Python package is built without ----

enum { HWLOC_DEPTH_OF_NODES = -3, HWLOC_EXCLUDES = 1 };

// The beginning of struct hwloc_obj.
struct hwloc_object {
    int type;
    char *subtype;
    unsigned os_index;
    char *name;
    uint64_t total_memory;
    void *attributes;
    int depth;
    unsigned logical_index;
    void *next_cousin, *previous_cousin, *parent;
    unsigned sibling_rank;
    void *next_sibling, *previous_sibling;
    unsigned arity;
    void *children, *first_child, *last_child;
    int is_symmetric;
    unsigned memory_arity;
    void *first_memory_child;
    unsigned io_arity;
    void *first_io_child;
    unsigned misc_arity;
    void *first_misc_child;
    void *cpuset;
};

struct hwloc {
    int (*init)(void **tree);
    int (*set_components)(void *tree, unsigned long flags, const char *name);  // since 2.1; may be NULL
    int (*load)(void *tree);
    void (*destroy)(void *tree);
    const struct hwloc_object *(*object_at)(void *tree, int depth, unsigned index);
    int (*has)(const void *set, unsigned index);
};

static bool find_function(void *library, const char *name, void *function)
{
    void *found = dlsym(library, name);
    memcpy(function, (const void *)&found, sizeof found);
    return found;
}

static bool open_hwloc(struct hwloc *h)
{
    void *library = dlopen("libhwloc.so.15", RTLD_NOW | RTLD_LOCAL);
    if (!library) return false;
    (void)find_function(library, "hwloc_topology_set_components", (void *)&h->set_components);
    const bool has_topology = find_function(library, "hwloc_topology_init", (void *)&h->init) &&
                              find_function(library, "hwloc_topology_load", (void *)&h->load) &&
                              find_function(library, "hwloc_topology_destroy", (void *)&h->destroy);
    return has_topology && find_function(library, "hwloc_get_obj_by_depth", (void *)&h->object_at) &&
           find_function(library, "hwloc_bitmap_isset", (void *)&h->has);
}

// hwloc takes milliseconds, which most machines can spare a short program.
static bool may_have_several_nodes(void)
{
    char online[8] = "";
    if (getenv("HWLOC_XMLFILE") || getenv("HWLOC_SYNTHETIC") || getenv("HWLOC_FSROOT")) return true;
    FILE *file = fopen("/sys/devices/system/node/online", "re");
    if (!file) return false;
    const bool has_several = fgets(online, sizeof online, file) && strpbrk(online, ",-");
    fclose(file);
    return has_several;
}

// Takes the nodes that have usable CPUs. A CPU with several kinds of memory belongs to the first of their nodes.
static void read_nodes(struct array_placement *p, cpu_set_t left)
{
    struct hwloc h;
    void *tree;
    if (!may_have_several_nodes() || !open_hwloc(&h) || h.init(&tree)) return;
    // That component would move this thread to each CPU in turn.
    if (h.set_components) (void)h.set_components(tree, HWLOC_EXCLUDES, "x86");
    const bool is_loaded = !h.load(tree);
    for (unsigned index = 0; is_loaded && p->count < PLACEMENT_NODES_MAX; index++) {
        const struct hwloc_object *object = h.object_at(tree, HWLOC_DEPTH_OF_NODES, index);
        if (!object) break;
        struct placed_node node = {.number = object->os_index};
        for (unsigned cpu = 0; cpu < CPU_SETSIZE; cpu++) {
            if (!CPU_ISSET(cpu, &left) || !h.has(object->cpuset, cpu)) continue;
            CPU_SET(cpu, &node.cpus);
            CPU_CLR(cpu, &left);
        }
        if (CPU_COUNT(&node.cpus)) p->nodes[p->count++] = node;
    }
    h.destroy(tree);
}

// ---- the plan ----

void array_placement_plan(struct array_placement *p, uint32_t threads, const cpu_set_t *usable, int home)
{
    struct array_placement machine = {0};
    uint32_t all_cpus = 0, first = 0, cpus = 0, placed = 0;
    if (threads > 1) read_nodes(&machine, *usable);
    for (uint32_t i = 0; i < machine.count; i++) {
        all_cpus += (uint32_t)CPU_COUNT(&machine.nodes[i].cpus);
        if (home >= 0 && CPU_ISSET(home, &machine.nodes[i].cpus)) first = i;
    }
    p->count = 0;
    for (uint32_t i = 0; all_cpus && i < machine.count; i++) {
        struct placed_node node = machine.nodes[(first + i) % machine.count];
        cpus += (uint32_t)CPU_COUNT(&node.cpus);
        node.end = howmany(threads * cpus, all_cpus);
        if (node.end > placed) p->nodes[p->count++] = node;
        placed = node.end;
    }
    if (p->count == 1) p->count = 0;
}

uint64_t array_placement_halo(const struct array_placement *p, uint32_t index, uintptr_t begin, uint64_t size)
{
    if (index + 1 == p->count) return size;
    const uintptr_t exact = begin + size * p->nodes[index].end / p->nodes[p->count - 1].end;
    const uintptr_t nearest = (exact + ARRAY_HUGE_PAGE / 2) / ARRAY_HUGE_PAGE * ARRAY_HUGE_PAGE;
    return MIN(MAX(nearest, begin) - begin, size);
}

// ---- its effects ----

void array_placement_bind(const struct array_placement *p, uint32_t thread)
{
    const struct placed_node *node = p->nodes;
    while (node < p->nodes + p->count && node->end <= thread) node++;
    if (node < p->nodes + p->count) (void)sched_setaffinity(0, sizeof node->cpus, &node->cpus);
}

// A preference lets a full node pass pages on to another one.
static void prefer_node(uint8_t *begin, uint64_t size, uint32_t number)
{
    enum { BITS = 1024, WORD = 8 * sizeof(unsigned long) };
    unsigned long mask[BITS / WORD] = {0};
    if (!size || number >= BITS) return;
    mask[number / WORD] = 1ul << number % WORD;
    (void)!syscall(SYS_mbind, begin, size, MPOL_PREFERRED, mask, BITS, MPOL_MF_MOVE);
}

void array_placement_spread(const struct array_placement *p, uint8_t *begin, uint64_t size)
{
    int policy = MPOL_DEFAULT;
    if (!p->count || size < (uint64_t)p->count * ARRAY_HUGE_PAGE) return;
    if (syscall(SYS_get_mempolicy, &policy, NULL, 0, NULL, 0) || policy != MPOL_DEFAULT) return;
    uint64_t from = 0;
    for (uint32_t i = 0; i < p->count; i++) {
        const uint64_t to = array_placement_halo(p, i, (uintptr_t)begin, size);
        prefer_node(begin + from, to - from, p->nodes[i].number);
        from = to;
    }
}
