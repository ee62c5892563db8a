#include "node/task/scripts/script_cards.h"

#include <stdio.h>

#include "node/compute/devices.h"
#include "node/compute/gpu_refusal.h"

uint64_t script_cards_with(const struct tasks *all, enum gpu_refusal refusal)
{
    const struct devices *devices = all->devices;
    uint64_t cards = 0;
    for (uint32_t device = 1; device < devices->count + devices->foreign_count; device++)
        if (gpu_refusal_find(devices, device) == refusal) cards |= UINT64_C(1) << (device - 1);
    return cards;
}

uint64_t script_cards_lent(const struct tasks *all)
{
    return script_cards_with(all, GPU_REFUSAL_NONE) & ~devices_spare_gpus(all->devices);
}

uint64_t script_cards_kept(const struct tasks *all)
{
    return script_cards_with(all, GPU_REFUSAL_WITHDRAWN) | script_cards_with(all, GPU_REFUSAL_AMD_NODES);
}

void script_cards_explain(const struct tasks *all, char why[TASK_WHY_SIZE])
{
    const struct devices *devices = all->devices;
    const uint64_t lent = script_cards_lent(all);
    enum gpu_refusal highest = GPU_REFUSAL_NONE;
    const char *name = "", *text = "";
    for (uint32_t device = 1; device < devices->count + devices->foreign_count; device++) {
        const enum gpu_refusal refusal = gpu_refusal_find(devices, device);
        const uint64_t bit = UINT64_C(1) << (device - 1);
        // No flag helps with an integrated GPU beside a better one, since scripts wouldn't get it anyway.
        const bool would_be_used = script_cards_best(all, lent | bit) & bit;
        if (would_be_used && refusal > highest) {
            highest = refusal;
            name = devices->device[device].name;
            text = gpu_refusal_text(devices, device);
        }
    }

    // Clients look for the words "lends no GPU".
    why[0] = 0;
    if (lent) {
        if (highest) snprintf(why, TASK_WHY_SIZE, "doesn't lend its GPU %s: %s", name, text);
    } else if (highest == GPU_REFUSAL_NOT_GRANTED) {
        snprintf(why, TASK_WHY_SIZE, "lends no GPU (--lend-gpu)");
    } else if (highest) {
        snprintf(why, TASK_WHY_SIZE, "lends no GPU: %s", text);
    } else if (devices->found_count) {
        const bool is_forbidden = devices->found[devices->found_count - 1].forbidden;
        snprintf(why, TASK_WHY_SIZE, "lends no GPU: %s (mycel hw)",
                 is_forbidden ? "its user may not open it" : "its driver doesn't work");
    }
}

uint64_t script_cards_best(const struct tasks *all, uint64_t cards)
{
    const struct devices *devices = all->devices;
    uint64_t best = 0, best_rank = 0;
    for (cards &= ~devices_spare_gpus(devices); cards; cards &= cards - 1) {
        const uint32_t device = (uint32_t)__builtin_ffsll((long long)cards);
        const struct device *d = &devices->device[device];
        const uint64_t rank = device < devices->count || d->is_late ? UINT64_MAX : d->facts.memory_bytes;
        if (rank < best_rank) continue;
        if (rank > best_rank) best = 0;
        best |= UINT64_C(1) << (device - 1);
        best_rank = rank;
    }
    return best;
}
