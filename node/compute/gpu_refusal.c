#include "node/compute/gpu_refusal.h"

#include "core/check.h"
#include "node/node.h"

enum gpu_refusal gpu_refusal_find(const struct devices *all, uint32_t device)
{
    check(device > DEVICE_CPU && device < all->count + all->foreign_count);
    const struct device *d = &all->device[device];
    if (!all->options->lends_gpus) return GPU_REFUSAL_NOT_GRANTED;

    // A foreign GPU has no lane, so its state doesn't tell whether this peer has it.
    const bool is_own_foreign = device >= all->count && devices_own_foreign(all, device);
    const enum device_state state = is_own_foreign ? DEVICE_UP : device_state(all, d);
    if (state == DEVICE_ELSEWHERE) return GPU_REFUSAL_LEFT_OUT;

    const bool drives_display = all->drawn_with && all->drawn_with(all->drawn_context, d, true);
    if (drives_display && !all->options->lends_display) return GPU_REFUSAL_DISPLAY;
    return state == DEVICE_UP ? GPU_REFUSAL_NONE : GPU_REFUSAL_FAILED;
}

const char *gpu_refusal_text(enum gpu_refusal refusal)
{
    static const char *const texts[] = {
        [GPU_REFUSAL_LEFT_OUT] = "--gpus leaves it out, or another peer of its host has it",
        [GPU_REFUSAL_FAILED] = "it has failed (mycel hw)",
        [GPU_REFUSAL_DISPLAY] = "it drives a display (mycel lend --lend-display)",
        [GPU_REFUSAL_NOT_GRANTED] = "GPUs aren't lent (mycel lend --lend-gpu)",
    };
    check(refusal != GPU_REFUSAL_NONE);
    return texts[refusal];
}
