// A set of a peer's slots, as bits. Pure.
#ifndef RUNS_TASK_SLOT_SET_H
#define RUNS_TASK_SLOT_SET_H

#include <stdbool.h>
#include <stdint.h>

enum {
    TASK_SLOTS_MAX = 512,
    SLOT_SET_WORDS = TASK_SLOTS_MAX / 64,
};

struct slot_set {
    uint64_t words[SLOT_SET_WORDS];
};

bool slot_set_has(const struct slot_set *set, uint32_t slot);
void slot_set_add(struct slot_set *set, uint32_t slot);
void slot_set_remove(struct slot_set *set, const struct slot_set *others);
struct slot_set slot_set_below(uint32_t count);  // the slots 0 to count - 1
uint32_t slot_set_count(const struct slot_set *set);
uint32_t slot_set_next(const struct slot_set *set, uint32_t from);  // the first from there on; TASK_SLOTS_MAX: none

#endif
