#include "llm/node/inference/memory.h"

#include <string.h>

#include "node/compute/devices.h"

uint64_t memory_for_weights(uint64_t memory)
{
    return memory / 4 * 3;
}

uint64_t memory_for_texts(uint64_t memory)
{
    return memory / 4;
}

void memory_add(struct model_memory *all, struct model_use *use)
{
    use->next = all->first;
    all->first = use;
}

void memory_remove(struct model_memory *all, const struct model_use *use)
{
    struct model_use **at = &all->first;
    while (*at && *at != use) at = &(*at)->next;
    if (*at) *at = use->next;
}

// Of all models but `except`.
static uint64_t used(const struct model_memory *all, const struct model_use *except, bool members)
{
    uint64_t bytes = 0;
    for (const struct model_use *u = all->first; u; u = u->next)
        if (u != except && !u->brief && (members || !u->for_member)) bytes += u->weights / 3 * 4;
    return bytes;
}

static uint64_t left(const struct model_memory *all, const struct model_use *use, bool members)
{
    const uint64_t taken = used(all, use, members), lent = devices_lend(all->devices);
    return lent > taken ? lent - taken : 0;
}

uint64_t memory_used(const struct model_memory *all)
{
    return used(all, NULL, true);
}

uint64_t memory_for_own(const struct model_memory *all, const struct model_use *use)
{
    return left(all, use, false);
}

uint64_t memory_for_member(const struct model_memory *all, const struct model_use *use)
{
    return left(all, use, true);
}

void memory_tell_devices(const struct model_memory *all)
{
    for (uint32_t i = 0; i < all->devices->count; i++) {
        struct device *d = &all->devices->device[i];
        uint64_t bytes = 0;
        for (struct model_use *u = all->first; u; u = u->next) {
            if (strcmp(u->place.device, d->name) != 0) continue;
            const uint64_t worked_us = atomic_load(&u->worked_us);
            d->answers_us += worked_us - u->told_us;
            u->told_us = worked_us;
            bytes += u->place.bytes;
        }
        if (i > DEVICE_CPU) devices_answer_with(all->devices, d, bytes);
    }
    all->devices->texts_bytes = memory_for_texts(memory_used(all));
}
