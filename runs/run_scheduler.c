#include "runs/run_scheduler.h"

#include <stddef.h>

#include "core/check.h"

void turn_needs(struct turn *t, enum turn_need need, uint32_t weight, uint64_t *served, uint64_t now_ms)
{
    check(weight > 0 && weight <= TURN_WEIGHT_MAX);
    if (need == t->need) return;
    if (t->need == TURN_WORKS) {
        t->took_ms = now_ms > t->since_ms ? now_ms - t->since_ms : 0;
        t->used += t->took_ms * TURN_WEIGHT_MAX / weight;
    }
    if (need != TURN_RESTS && t->used < *served) t->used = *served;
    if (need == TURN_WORKS) *served = t->used;
    t->need = need;
    t->given = false;
    t->since_ms = now_ms;
}

// Does `next` have to wait for `t`? It does if `t` was given its turn, or would be before `next` if it wanted one.
static bool goes_ahead(const struct turn *t, const struct turn *next)
{
    return t->given || (t->need == TURN_RESTS && t->used < next->used);
}

struct turn *turn_next(struct turn *const *turns, uint32_t count, uint64_t now_ms, uint64_t *wake_ms)
{
    struct turn *next = NULL;
    bool works = false;
    *wake_ms = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        struct turn *t = turns[i];
        works |= t->need == TURN_WORKS;
        t->given &= t->need == TURN_WANTS;
        if (t->need == TURN_WANTS && !t->given && (!next || t->used < next->used)) next = t;
    }
    if (works) return NULL;
    for (uint32_t i = 0; i < count && next; i++) {
        const uint64_t until_ms = turns[i]->since_ms + TURN_PATIENCE_MS;
        if (now_ms < until_ms && goes_ahead(turns[i], next) && until_ms < *wake_ms) *wake_ms = until_ms;
    }
    if (!next || *wake_ms != UINT64_MAX) return NULL;
    next->given = true;
    next->since_ms = now_ms;
    return next;
}
