// Objects ordered by due time: a binary heap of their numbers; each object stores its position in it.
#include "mesh/store/keep/keep_parts.h"

static void put(struct keep *k, uint32_t at, uint32_t number)
{
    k->queue[at] = number;
    k->objects[number].queue_at = at + 1;
}

static uint64_t due_at(const struct keep *k, uint32_t at)
{
    return k->objects[k->queue[at]].due_ms;
}

// Finds the place of an object that may stand too early or too late.
static void settle(struct keep *k, uint32_t at)
{
    const uint32_t number = k->queue[at];
    const uint64_t due_ms = k->objects[number].due_ms;
    for (; at && due_at(k, (at - 1) / 2) > due_ms; at = (at - 1) / 2) put(k, at, k->queue[(at - 1) / 2]);
    for (uint32_t next; (next = 2 * at + 1) < k->queued; at = next) {
        next += next + 1 < k->queued && due_at(k, next + 1) < due_at(k, next);
        if (due_at(k, next) >= due_ms) break;
        put(k, at, k->queue[next]);
    }
    put(k, at, number);
}

void queue_sort(struct keep *k, struct object *o)
{
    if (o->due_ms == UINT64_MAX) {
        if (!o->queue_at) return;
        const uint32_t at = o->queue_at - 1, last = --k->queued;
        o->queue_at = 0;
        if (at == last) return;
        put(k, at, k->queue[last]);
        settle(k, at);
        return;
    }
    if (!o->queue_at) put(k, k->queued++, (uint32_t)(o - k->objects));
    settle(k, o->queue_at - 1);
}
