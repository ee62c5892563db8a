// NVLink and XGMI between GPUs, from hwloc's matrices of bandwidths. Only hwloc's plugins for NVML and ROCm SMI measure
// those, so a peer gets them from a topology file. Otherwise it asks the drivers (node/compute/gpu_sampler.h).
#include <stdio.h>
#include <string.h>

#include "sched/topology_parts.h"

// The bit of the GPU that a matrix's object is, or belongs to; 0: it is a switch or a processor.
static uint64_t bit_of_gpu(const struct sched_topology *t, hwloc_obj_t o)
{
    char address[sizeof t->pci->address];
    while (o && o->type == HWLOC_OBJ_OS_DEVICE) o = o->parent;
    if (!o || o->type != HWLOC_OBJ_PCI_DEVICE) return 0;
    const struct hwloc_pcidev_attr_s *a = &o->attr->pcidev;
    snprintf(address, sizeof address, "%04x:%02x:%02x.%01x", a->domain & 0xffff, a->bus, a->dev, a->func);
    const struct sched_pci *gpu = sched_topology_pci(t, address);
    return gpu ? UINT64_C(1) << (gpu - t->pci) : 0;
}

static bool is_switch(hwloc_obj_t o)
{
    return o && o->subtype && strcmp(o->subtype, "NVSwitch") == 0;
}

static void join(struct sched_topology *t, uint64_t gpus)
{
    for (uint64_t rest = gpus; rest; rest &= rest - 1) t->pci[__builtin_ctzll(rest)].linked |= gpus & ~(rest & -rest);
}

// The switches of a machine form one fabric, though the matrix has no links between them.
static void add_matrix(struct sched_topology *t, const struct hwloc_distances_s *matrix)
{
    uint64_t switched = 0;
    for (unsigned i = 0; i < matrix->nbobjs; i++) {
        const uint64_t gpu = bit_of_gpu(t, matrix->objs[i]);
        for (unsigned k = 0; gpu && k < matrix->nbobjs; k++) {
            if (!matrix->values[(size_t)i * matrix->nbobjs + k]) continue;
            if (is_switch(matrix->objs[k])) switched |= gpu;
            join(t, gpu | bit_of_gpu(t, matrix->objs[k]));
        }
    }
    join(t, switched);
}

void topology_extract_links(hwloc_topology_t tree, struct sched_topology *t)
{
    static const char *const names[] = {"NVLinkBandwidth", "XGMIBandwidth"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        unsigned found = 1;
        struct hwloc_distances_s *matrix = NULL;
        if (hwloc_distances_get_by_name(tree, names[i], &found, &matrix, 0) || !found || !matrix) continue;
        add_matrix(t, matrix);
        hwloc_distances_release(tree, matrix);
    }
}
