#include "bench/sim/timeline.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

void timeline_close(struct timeline *t)
{
    free(t->keys);
    free(t->events);
    free(t->free);
    *t = (struct timeline){.event_size = t->event_size};
}

static bool before(const struct timeline_key *a, const struct timeline_key *b)
{
    return a->at != b->at ? a->at < b->at : a->order < b->order;
}

static void grow(struct timeline *t)
{
    t->room = t->room ? 2 * t->room : 1024;
    t->keys = realloc(t->keys, t->room * sizeof *t->keys);
    t->events = realloc(t->events, t->room * t->event_size);
    t->free = realloc(t->free, t->room * sizeof *t->free);
    check(t->event_size && t->keys && t->events && t->free);
}

void *timeline_add(struct timeline *t, uint64_t at, const void *event)
{
    if (t->count == t->room) grow(t);
    const uint32_t place = t->free_count ? t->free[--t->free_count] : t->used++;
    void *copy = t->events + place * t->event_size;
    if (event) memcpy(copy, event, t->event_size);
    const struct timeline_key key = {at, t->order++, place};
    struct timeline_key *keys = t->keys;
    size_t i = t->count++;
    for (; i > 0 && before(&key, &keys[(i - 1) / 4]); i = (i - 1) / 4) keys[i] = keys[(i - 1) / 4];
    keys[i] = key;
    return copy;
}

uint64_t timeline_next(const struct timeline *t)
{
    return t->count ? t->keys[0].at : UINT64_MAX;
}

bool timeline_take(struct timeline *t, uint64_t *at, void *event)
{
    if (!t->count) return false;
    struct timeline_key *keys = t->keys;
    const struct timeline_key last = keys[t->count - 1];
    *at = keys[0].at;
    memcpy(event, t->events + keys[0].place * t->event_size, t->event_size);
    t->free[t->free_count++] = keys[0].place;
    t->count--;
    size_t i = 0;
    for (;;) {
        const size_t first = 4 * i + 1;
        if (first >= t->count) break;
        const size_t end = first + 4 < t->count ? first + 4 : t->count;
        size_t child = first;
        for (size_t k = first + 1; k < end; k++)
            if (before(&keys[k], &keys[child])) child = k;
        if (!before(&keys[child], &last)) break;
        keys[i] = keys[child];
        i = child;
    }
    if (t->count) keys[i] = last;
    return true;
}
