#include "hip/launcher/gpu_list.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "hip/gpu/gpu_device.h"

// The generic targets of LLVM, for processors that have no row in kernel_targets.
static const struct {
    const char *processors, *target;
} families[] = {{"gfx9[45]?", "gfx9-4-generic"},
                {"gfx103?", "gfx10-3-generic"},
                {"gfx11??", "gfx11-generic"},
                {"gfx120?", "gfx12-generic"}};

static uint32_t choose_code_object(const char *processor)
{
    int row = kernel_target_find(processor);
    for (size_t i = 0; i < sizeof families / sizeof *families && row < 0; i++)
        if (!fnmatch(families[i].processors, processor, 0)) row = kernel_target_find(families[i].target);
    return row < 0 ? 0 : UINT32_C(1) << row;
}

// An unknown processor gets its vendor's base targets. The driver compiles PTX for any GPU from its number on.
static uint32_t choose_targets(bool amd, const struct gpu_processor *processor)
{
    if (!processor->name[0]) return kernel_targets_of(amd ? KERNEL_AMD : KERNEL_NVIDIA) & KERNEL_BASE_TARGETS;
    if (amd) return choose_code_object(processor->name);
    return kernel_targets_best(kernel_targets_up_to((uint32_t)processor->capability));
}

static void add_gpu(struct gpu_list *list, bool amd, uint32_t index, const struct gpu_listed *listed)
{
    struct launcher_gpu *g = &list->of[list->count];
    snprintf(g->name, sizeof g->name, "%s:%u", amd ? "amd" : "nvidia", index);
    snprintf(g->pci, sizeof g->pci, "%s", listed->id);
    g->targets = choose_targets(amd, &listed->processor);
    if (listed->error[0])
        snprintf(list->unusable, sizeof list->unusable, "%s: it has failed: %s", g->name, listed->error);
    else if (!g->targets)
        snprintf(list->unusable, sizeof list->unusable, "%s: mycel has no kernels for its processor, %s", g->name,
                 listed->processor.name);
    else
        list->memory[list->count++] = listed->memory_bytes;
}

void gpu_list_find(struct gpu_list *list)
{
    *list = (struct gpu_list){0};
    for (int amd = 0; amd < 2; amd++) {
        struct gpu_listing listing;
        if (gpu_device_list(amd, &listing) && listing.why[0])
            snprintf(list->unusable, sizeof list->unusable, "%s: %s", amd ? "amd" : "nvidia", listing.why);
        for (uint32_t i = 0; i < listing.count && list->count < GPU_LIST_MAX; i++)
            add_gpu(list, amd, i, &listing.of[i]);
    }
}

uint32_t gpu_list_targets(const struct gpu_list *list)
{
    uint32_t targets = 0;
    for (uint32_t i = 0; i < list->count; i++) targets |= list->of[i].targets;
    return targets;
}
