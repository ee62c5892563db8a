#include "llm/node/serve/http/fair_share.h"

static uint64_t tokens_of(const struct fair_use *u, const struct core_hash *asker)
{
    for (int i = 0; i < FAIR_ASKERS; i++)
        if (u->askers[i].tokens && hash_equal(&u->askers[i].asker, asker)) return u->askers[i].tokens;
    return 0;
}

void fair_use_add(struct fair_use *u, const struct core_hash *asker, uint64_t tokens, uint64_t now_ms)
{
    uint64_t halves = (now_ms - u->halved_ms) / FAIR_HALF_LIFE_MS;
    if (halves) u->halved_ms = now_ms;
    if (halves > 63) halves = 63;
    int place = 0;
    for (int i = 0; i < FAIR_ASKERS; i++) u->askers[i].tokens >>= halves;
    for (int i = 0; i < FAIR_ASKERS; i++) {
        const bool same = u->askers[i].tokens && hash_equal(&u->askers[i].asker, asker);
        if (u->askers[i].tokens < u->askers[place].tokens || same) place = i;
        if (same) break;
    }
    if (!hash_equal(&u->askers[place].asker, asker)) u->askers[place].tokens = 0;
    u->askers[place].asker = *asker;
    u->askers[place].tokens += tokens;
}

// The owner's programs are one asker, whatever keys they use.
static bool same_asker(const struct fair_question *a, const struct fair_question *b)
{
    return a->guest == b->guest && (!a->guest || hash_equal(&a->asker, &b->asker));
}

static uint32_t running_of(const struct fair_question *first, const struct fair_question *asker)
{
    uint32_t count = 0;
    for (const struct fair_question *q = first; q; q = q->next) count += q->running && (!asker || same_asker(q, asker));
    return count;
}

struct fair_question *fair_next(struct fair_question *first, uint32_t places, const struct fair_use *u)
{
    const uint32_t running = running_of(first, NULL);
    struct fair_question *best = NULL;
    uint32_t fewest = 0;
    uint64_t least = 0;
    if (running >= places) return NULL;
    for (struct fair_question *q = first; q; q = q->next) {
        if (q->running) continue;
        const uint32_t own = running_of(first, q);
        const uint64_t tokens = tokens_of(u, &q->asker);
        if (q->guest && own && running + 1 == places) continue;
        const bool comes_first = !best || (best->guest && !q->guest) ||
                                 (best->guest == q->guest && (own < fewest || (own == fewest && tokens < least)));
        if (!comes_first) continue;
        best = q;
        fewest = own;
        least = tokens;
    }
    return best;
}

uint32_t fair_before(const struct fair_question *first, const struct fair_question *q)
{
    uint32_t count = 0;
    for (const struct fair_question *w = first; w && w != q; w = w->next)
        count += !w->running && (same_asker(w, q) || (q->guest && !w->guest));
    return count;
}
