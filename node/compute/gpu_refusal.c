#include "node/compute/gpu_refusal.h"

#include "core/check.h"
#include "node/node.h"

static bool keeps_for_display(const struct devices *all, const struct device *d)
{
    return !all->options->lends_display && all->drawn_with && all->drawn_with(all->drawn_context, d, true);
}

// The reasons that come from the owner's settings.
static enum gpu_refusal find_owners_refusal(const struct devices *all, uint32_t device)
{
    check(device > DEVICE_CPU && device < all->count + all->foreign_count);
    const struct device *d = &all->device[device];
    if (!all->options->lends_gpus) return GPU_REFUSAL_NOT_GRANTED;

    // A foreign GPU has no lane, so its state doesn't tell whether this peer has it.
    const bool is_own_foreign = device >= all->count && devices_own_foreign(all, device);
    if (!is_own_foreign && device_state(all, d) == DEVICE_ELSEWHERE) return GPU_REFUSAL_LEFT_OUT;

    return keeps_for_display(all, d) ? GPU_REFUSAL_DISPLAY : GPU_REFUSAL_NONE;
}

enum gpu_refusal gpu_refusal_find(const struct devices *all, uint32_t device)
{
    const enum gpu_refusal refusal = find_owners_refusal(all, device);
    const struct device *d = &all->device[device];
    if (refusal) return refusal;
    if (device_has_failed(d) || d->health.fault == GPU_FAULT_LOST) return GPU_REFUSAL_FAILED;
    if (d->health.fault == GPU_FAULT_HIDDEN_NODES) return GPU_REFUSAL_AMD_NODES;
    return d->health.fault ? GPU_REFUSAL_WITHDRAWN : GPU_REFUSAL_NONE;
}

const char *gpu_refusal_text(const struct devices *all, uint32_t device)
{
    static const char *const texts[] = {
        [GPU_REFUSAL_LEFT_OUT] = "--gpus leaves it out, or another peer of its host has it",
        [GPU_REFUSAL_FAILED] = "it has failed (mycel hw)",
        [GPU_REFUSAL_DISPLAY] = "it drives a display (mycel lend --lend-display)",
        [GPU_REFUSAL_NOT_GRANTED] = "GPUs aren't lent (mycel lend --lend-gpu)",
    };
    const enum gpu_refusal refusal = gpu_refusal_find(all, device);
    check(refusal != GPU_REFUSAL_NONE);
    return texts[refusal] ? texts[refusal] : gpu_fault_text(all->device[device].health.fault);
}

bool gpu_refusal_hides_nodes(const struct devices *all)
{
    uint32_t lent = 0;
    if (all->options->lends_amd_nodes || all->render_node_count < 2) return false;
    // Without --gpus the owner lends each, though the host's other peers may have some now.
    const bool lends_all = !all->limits.gpus_named && !all->limits.gpus_limited && !all->allocation.tasks;
    for (uint32_t device = 1; device < all->count + all->foreign_count; device++) {
        const struct device *d = &all->device[device];
        const enum gpu_refusal refusal = find_owners_refusal(all, device);
        const bool is_with_other_peer = refusal == GPU_REFUSAL_LEFT_OUT && lends_all && !keeps_for_display(all, d);
        lent += d->name[0] == 'a' && (!refusal || is_with_other_peer);
    }
    return lent && lent < all->render_node_count;
}
