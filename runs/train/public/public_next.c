// The plan of the next round: its stage, its units, and who may confirm them.
#include <stdlib.h>
#include <sys/param.h>

#include "runs/train/public/public_cut.h"

static int by_value(const void *a, const void *b)
{
    const uint64_t one = *(const uint64_t *)a;
    const uint64_t other = *(const uint64_t *)b;
    return (one > other) - (one < other);
}

uint64_t public_median(uint64_t *values, uint32_t count)
{
    qsort(values, count, sizeof *values, by_value);
    return values[count / 2];
}

// At the start and after going back, all honest guests fetch a whole model, and meanwhile false keys would have the
// units to themselves. The rules of 2.0 allow a number of rounds for that.
static enum core_err find_ready_by_rounds(const struct public_round *round, const struct public_manifest *next,
                                          uint32_t *ready)
{
    const uint32_t rounds = 1 + public_units(round->spec, 0, next->honest) / PUBLIC_WARM_UP_UNITS;
    struct public_manifest earlier;
    bool warms_up = next->round < rounds || next->back_round != PUBLIC_NO_ROUND;
    for (uint32_t age = 1; age < rounds && !warms_up; age++) {
        if (!round->history.manifest_at(round->history.context, next->round - age, &earlier)) return CORE_ERR_NOT_FOUND;
        warms_up = earlier.back_round != PUBLIC_NO_ROUND;
    }
    *ready = warms_up ? 0 : MIN(next->delivered, next->honest);
    return CORE_ERR_OK;
}

// Each waiting guest may be an honest one that still downloads, and those downloads may starve the guests that have
// delivered. So none counts as ready until few wait. False keys can prolong that, but never shorten it.
static uint32_t find_ready(const struct public_manifest *opener, const struct public_reports *reports,
                           bool awaits_owners, struct public_manifest *next)
{
    uint64_t counts[PUBLIC_STEWARDS_MAX];
    if (next->back_round != PUBLIC_NO_ROUND || !opener->units) {
        next->warm_up = 1;
        return 0;
    }
    for (uint32_t i = 0; i < reports->count; i++) counts[i] = reports->items[i].waiting;
    const uint32_t waiting = (uint32_t)MIN(public_median(counts, reports->count), next->honest);
    const bool are_ready = next->delivered && !awaits_owners && waiting * PUBLIC_WARM_UP_PART <= next->honest;
    if (opener->warm_up && opener->warm_up < PUBLIC_WARM_UP_MOST && !are_ready) next->warm_up = opener->warm_up + 1;
    return next->warm_up ? 0 : MIN(next->delivered, next->honest);
}

static bool has_delivered(const struct public_round *round, const struct public_vouch *vouch)
{
    for (const struct public_entry *entry = round->entries; entry < round->entries + round->entry_count; entry++)
        if (entry->is_opened && id_equal(&entry->seal.guest, &vouch->guest))
            return public_standing_of(round->state, &vouch->guest) == PUBLIC_COUNTED;
    return false;
}

// The owners whose vouched guests have delivered. The warm-up awaits a majority of all owners, since two conspirators
// with fast lines would have a unit to themselves.
static uint32_t count_vouched(const struct public_round *round, bool *is_minority)
{
    const struct public_vouches *vouches = &round->state->vouches;
    uint64_t owners = 0;  // sets of each owner's first vouch
    uint64_t present = 0;
    _Static_assert(PUBLIC_VOUCHED_MAX <= 64, "a set has room for all vouches");
    for (const struct public_vouch *vouch = vouches->items; vouch < vouches->items + vouches->count; vouch++) {
        uint32_t first = 0;
        while (vouches->items[first].owner != vouch->owner) first++;
        if (vouch->owner) owners |= UINT64_C(1) << first;
        if (vouch->owner && has_delivered(round, vouch)) present |= UINT64_C(1) << first;
    }
    const int count = __builtin_popcountll(present);
    *is_minority = owners && 2 * count <= __builtin_popcountll(owners);
    return (uint32_t)count;
}

// Returns the number of challenges.
static uint32_t count_cases(const struct public_state *state, struct public_manifest *next)
{
    uint32_t challenges = 0;
    for (const struct public_case *c = state->cases; c < state->cases + state->case_count; c++) {
        challenges += c->is_challenge;
        if (c->is_check && !next->unchecked) next->unchecked = c->round + 1;
    }
    next->cases = state->case_count;
    return challenges;
}

enum core_err public_next_plan(const struct public_round *round, const struct public_reports *reports,
                               struct public_manifest *next)
{
    const uint32_t rounds = public_rounds(round->spec, next);
    const bool is_held_back = count_cases(round->state, next) >= PUBLIC_CHALLENGES_MOST;
    if (next->ending != PUBLIC_COMPLETE || next->model.trained >= rounds) {
        const bool awaits_samples = round->opener->is_vouched_only;
        const bool settles = next->cases || awaits_samples || public_state_awaits_openings(round->state);
        next->stage = settles ? PUBLIC_SETTLING : PUBLIC_FINISHED;
        next->vouched = round->opener->vouched;
        return CORE_ERR_OK;
    }
    uint32_t ready = 0;
    bool is_minority;
    const uint32_t vouched = count_vouched(round, &is_minority);
    const enum core_err err = next->rules ? CORE_ERR_OK : find_ready_by_rounds(round, next, &ready);
    if (next->rules) ready = next->ready = find_ready(round->opener, reports, is_minority, next);
    if (next->back_round == PUBLIC_NO_ROUND && !(next->warm_up && is_minority)) next->vouched = vouched;
    next->stage = PUBLIC_TRAINING;
    next->units = is_held_back ? 1 : public_units(round->spec, rounds, ready);
    next->is_vouched_only = !is_held_back && public_vouched_units(next->vouched) > next->units;
    if (next->is_vouched_only) next->units = public_vouched_units(next->vouched);
    return err;
}
