#include "node/task/gpus/render_nodes.h"

#include <stdio.h>
#include <string.h>

#include "hip/facts.h"
#include "hip/gpu/gpu_system.h"
#include "hip/gpu/gpu_visible.h"
#include "node/sandbox/gpu_nodes.h"

// An entry that doesn't fit becomes "?", which stands for all device files.
static void append_address(char *list, size_t size, const char *pci)
{
    const size_t used = strlen(list);
    if (used + 1 + strlen(pci) + sizeof ",?" <= size)
        snprintf(list + used, size - used, ",%s", pci);
    else if (list[used - 1] != '?')
        snprintf(list + used, size - used, ",?");
}

bool render_nodes_find(struct render_nodes *out, const struct sandbox_affinity *affinity, bool shows_all)
{
    char listed[HIP_MAX_DEVICES][16], numbers[4 * HIP_MAX_DEVICES] = "";
    struct sandbox_affinity wider = *affinity;
    bool has_others = false;
    *out = (struct render_nodes){.affinity = *affinity};
    const uint32_t count = shows_all && affinity->gpu[0] ? gpu_system_list_amd(listed, HIP_MAX_DEVICES) : 0;
    for (uint32_t i = 0; i < count; i++) {
        const size_t used = strlen(numbers);
        if (strcasestr(affinity->gpu, listed[i])) {
            snprintf(numbers + used, sizeof numbers - used, "%s%u", used ? "," : "", i);
        } else {
            append_address(wider.gpu, sizeof wider.gpu, listed[i]);
            has_others = true;
        }
    }
    if (!numbers[0] || !has_others || !gpu_nodes_are_apart(affinity->gpu)) return false;
    out->affinity = wider;
    snprintf(out->setting, sizeof out->setting, GPU_VISIBLE_ROCR "=%.200s", numbers);
    return true;
}
