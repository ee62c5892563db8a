#include "runs/task/slot_set.h"

#include "core/check.h"

bool slot_set_has(const struct slot_set *set, uint32_t slot)
{
    check(slot < TASK_SLOTS_MAX);
    return set->words[slot / 64] >> slot % 64 & 1;
}

void slot_set_add(struct slot_set *set, uint32_t slot)
{
    check(slot < TASK_SLOTS_MAX);
    set->words[slot / 64] |= UINT64_C(1) << slot % 64;
}

void slot_set_remove(struct slot_set *set, const struct slot_set *others)
{
    for (uint32_t i = 0; i < SLOT_SET_WORDS; i++) set->words[i] &= ~others->words[i];
}

struct slot_set slot_set_below(uint32_t count)
{
    struct slot_set set = {{0}};
    for (uint32_t slot = 0; slot < count; slot++) slot_set_add(&set, slot);
    return set;
}

uint32_t slot_set_count(const struct slot_set *set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < SLOT_SET_WORDS; i++) count += (uint32_t)__builtin_popcountll(set->words[i]);
    return count;
}

uint32_t slot_set_next(const struct slot_set *set, uint32_t from)
{
    for (; from < TASK_SLOTS_MAX; from += 64 - from % 64) {
        const uint64_t rest = set->words[from / 64] >> from % 64;
        if (rest) return from + (uint32_t)__builtin_ctzll(rest);
    }
    return TASK_SLOTS_MAX;
}
