// The guests on whose word each unit is in the model. When the last of them is excluded, the stewards check the unit.
#include <stdlib.h>

#include "runs/train/public/public_cut.h"

enum { THINNED_MOST = 16 };  // supports of a unit, when the state first has too many

void public_supports_add(struct public_round *round, const struct public_manifest *next)
{
    struct public_state *state = round->state;
    const uint32_t before = state->support_count;
    if (!next->rules) return;
    for (const struct public_entry *entry = round->entries; entry < round->entries + round->entry_count; entry++) {
        const bool is_copy = entry->is_opened && !entry->is_trial && entry->unit != PUBLIC_STEWARDS_UNIT;
        const bool may_confirm = !round->opener->is_vouched_only || public_owner_of(state, &entry->seal.guest);
        if (is_copy && may_confirm && next->counted >> entry->unit & 1)
            state->supports[state->support_count++] =
                (struct public_support){(uint32_t)round->opener->round, entry->unit, entry->seal.guest};
    }
    qsort(state->supports + before, state->support_count - before, sizeof *state->supports, public_support_compare);
}

static bool is_of(const struct public_support *support, uint64_t round, uint32_t unit)
{
    return support->round == round && support->unit == unit;
}

uint32_t public_supports_find(const struct public_state *state, uint64_t round, uint32_t unit, uint32_t *first)
{
    uint32_t count = 0;
    for (*first = 0; *first < state->support_count && !is_of(&state->supports[*first], round, unit);) ++*first;
    while (*first + count < state->support_count && is_of(&state->supports[*first + count], round, unit)) count++;
    return count;
}

// Keeps at most `most` supports of each unit before the round `end`, and none of an excluded guest.
static void sift(struct public_state *state, uint64_t end, uint32_t most)
{
    const uint32_t cases = state->case_count;
    uint32_t kept = 0;
    uint32_t added = 0;
    for (uint32_t i = 0; i < state->support_count && state->supports[i].round < end;) {
        const struct public_support first = state->supports[i];
        const uint32_t before = kept;
        for (; i < state->support_count && is_of(&state->supports[i], first.round, first.unit); i++)
            if (kept - before < most && public_standing_of(state, &state->supports[i].guest) != PUBLIC_EXCLUDED)
                state->supports[kept++] = state->supports[i];
        if (kept > before) continue;
        struct public_case *open = public_case_find(state, first.round, first.unit);
        *(open ? open : &state->cases[cases + added++]) = (struct public_case){first.round, first.unit, true, true};
    }
    state->support_count = kept;
    state->case_count += added;
    if (added) qsort(state->cases, state->case_count, sizeof *state->cases, public_case_compare);
}

void public_supports_settle(struct public_state *state, const struct public_manifest *next)
{
    if (!next->rules) return;
    sift(state, next->back_round, UINT32_MAX);
    for (uint32_t most = THINNED_MOST; most && state->support_count > PUBLIC_SUPPORTS_MAX; most /= 2)
        sift(state, PUBLIC_NO_ROUND, most);
    const uint32_t oldest = state->support_count > PUBLIC_SUPPORTS_MAX ? state->support_count - PUBLIC_SUPPORTS_MAX : 0;
    state->support_count -= oldest;
    for (uint32_t i = 0; oldest && i < state->support_count; i++) state->supports[i] = state->supports[i + oldest];
}
