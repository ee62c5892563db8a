#include "mesh/store/keep/table.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

static const uint8_t *key_of(const void *elements, size_t stride, uint32_t number)
{
    return (const uint8_t *)elements + number * stride;
}

static uint32_t first_slot(const struct key_table *t, const void *key)
{
    uint32_t n;
    memcpy(&n, key, sizeof n);
    return n & (t->size - 1);
}

void table_close(struct key_table *t)
{
    free(t->slots);
    *t = (struct key_table){0};
}

int64_t table_find(const struct key_table *t, const void *elements, size_t stride, const void *key)
{
    if (!t->size) return TABLE_NONE;
    for (uint32_t i = first_slot(t, key); t->slots[i]; i = (i + 1) & (t->size - 1)) {
        if (memcmp(key_of(elements, stride, t->slots[i] - 1), key, TABLE_KEY) == 0) return t->slots[i] - 1;
    }
    return TABLE_NONE;
}

// *at: the next home that such a key may have, and the steps from there.
int64_t table_begins(const struct key_table *t, const void *elements, size_t stride, const uint8_t first[2],
                     uint64_t *at)
{
    uint16_t two;
    memcpy(&two, first, sizeof two);
    for (; t->size; *at = ((*at >> 32) + 1) << 32) {
        const uint64_t home = (two & (t->size - 1)) + (*at >> 32 << 16);
        if (home >= t->size) break;
        for (uint32_t number; (number = t->slots[(home + (uint32_t)*at) & (t->size - 1)]);) {
            const uint8_t *key = key_of(elements, stride, number - 1);
            ++*at;
            if (first_slot(t, key) == home && memcmp(key, first, sizeof two) == 0) return number - 1;
        }
    }
    return TABLE_NONE;
}

static void put(struct key_table *t, const void *key, uint32_t number)
{
    uint32_t i = first_slot(t, key);
    while (t->slots[i]) i = (i + 1) & (t->size - 1);
    t->slots[i] = number + 1;
}

bool table_enter(struct key_table *t, const void *elements, size_t stride, uint32_t number)
{
    if (2 * (t->used + 1) > t->size) {
        struct key_table grown = {.size = t->size ? 2 * t->size : 64, .used = t->used};
        grown.slots = calloc(grown.size, sizeof *grown.slots);
        if (!grown.slots) return false;
        for (uint32_t i = 0; i < t->size; i++)
            if (t->slots[i]) put(&grown, key_of(elements, stride, t->slots[i] - 1), t->slots[i] - 1);
        free(t->slots);
        *t = grown;
    }
    put(t, key_of(elements, stride, number), number);
    t->used++;
    return true;
}

static uint32_t slot_of(const struct key_table *t, const void *key, uint32_t number)
{
    uint32_t i = first_slot(t, key);
    while (t->slots[i] != number + 1) {
        check(t->slots[i]);
        i = (i + 1) & (t->size - 1);
    }
    return i;
}

void table_remove(struct key_table *t, const void *elements, size_t stride, uint32_t number)
{
    uint32_t hole = slot_of(t, key_of(elements, stride, number), number);
    // Moves later entries into the free slot if they may be there, so that no search ends too early.
    for (uint32_t i = (hole + 1) & (t->size - 1); t->slots[i]; i = (i + 1) & (t->size - 1)) {
        const uint32_t home = first_slot(t, key_of(elements, stride, t->slots[i] - 1));
        if (((i - home) & (t->size - 1)) < ((i - hole) & (t->size - 1))) continue;
        t->slots[hole] = t->slots[i];
        hole = i;
    }
    t->slots[hole] = 0;
    t->used--;
}

void table_moved(struct key_table *t, const void *elements, size_t stride, uint32_t from, uint32_t to)
{
    t->slots[slot_of(t, key_of(elements, stride, from), from)] = to + 1;
}
