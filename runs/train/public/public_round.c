// The first two values of a round: its seals and its openings. public_cut.c has the third.
#include "runs/train/public/public_round.h"

#include <stdlib.h>

#include "core/check.h"

void public_round_free(struct public_round *round)
{
    free(round->entries);
    free(round->late);
    round->entries = NULL;
    round->late = NULL;
    round->entry_count = round->late_count = 0;
}

static int by_guest(const void *id, const void *entry)
{
    return id_compare(id, &((const struct public_entry *)entry)->seal.guest);
}

struct public_entry *public_entry_find(const struct public_round *round, const struct core_id *guest)
{
    if (!round->entry_count) return NULL;
    return bsearch(guest, round->entries, round->entry_count, sizeof *round->entries, by_guest);
}

// ---- seals ----

// Takes the seals of the next guest from the heads of the lists, and returns their number.
static uint32_t take_next_guest(const struct public_list *lists, uint32_t list_count, uint32_t *at,
                                const struct public_seal **seals)
{
    const struct core_id *least = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < list_count; i++)
        if (at[i] < lists[i].count && (!least || id_compare(&lists[i].seals[at[i]].guest, least) < 0))
            least = &lists[i].seals[at[i]].guest;
    for (uint32_t i = 0; least && i < list_count; i++)
        if (at[i] < lists[i].count && id_equal(&lists[i].seals[at[i]].guest, least))
            seals[count++] = &lists[i].seals[at[i]++];
    return count;
}

// Finds the first block in which enough stewards have seen the guest.
static bool find_block(const struct public_seal *const *seals, uint32_t count, uint32_t witnesses, uint64_t *block)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t same = 0;
        for (uint32_t k = 0; k < count; k++) same += seals[k]->block == seals[i]->block;
        *block = seals[i]->block;
        if (same >= witnesses) return true;
    }
    return false;
}

// One list is enough for a counted guest, since its signature proves the seal. A guest that signed several has the one
// in the first list.
static void add_entry(struct public_round *round, const struct public_seal *const *seals, uint32_t count)
{
    const struct public_guest *guest = public_guest_find(round->state, &seals[0]->guest);
    struct public_entry entry = {.seal = *seals[0], .is_trial = !guest || guest->standing == PUBLIC_ON_TRIAL};
    if (entry.is_trial) {
        if (!find_block(seals, count, public_witnesses(&round->opener->stewards), &entry.seal.block)) return;
    } else if (guest->standing == PUBLIC_COUNTED) {
        entry.seal.block = guest->block;
    } else {
        return;
    }
    round->entries[round->entry_count++] = entry;
}

enum core_err public_round_take_seals(struct public_round *round, const struct public_reports *reports,
                                      const struct public_list *lists)
{
    const struct public_seal *seals[PUBLIC_STEWARDS_MAX];
    uint32_t at[PUBLIC_STEWARDS_MAX] = {0}, counting[PUBLIC_STEWARDS_MAX] = {0}, guests = 0, count;
    check(!round->entries);
    round->lot = reports->hash;
    if (!round->opener->units) return CORE_ERR_OK;
    while (take_next_guest(lists, reports->count, counting, seals)) guests++;
    round->entries = calloc(guests + 1, sizeof *round->entries);
    if (!round->entries) return CORE_ERR_NO_MEMORY;
    while ((count = take_next_guest(lists, reports->count, at, seals))) add_entry(round, seals, count);
    return CORE_ERR_OK;
}

// ---- openings ----

bool public_round_expects(const struct public_round *round, const struct public_opening *opening)
{
    const bool is_current = opening->round == round->opener->round;
    const struct public_entry *entry = is_current ? public_entry_find(round, &opening->guest) : NULL;
    const struct public_claim *claim = entry ? NULL : public_claim_find(round->state, &opening->guest, opening->round);
    if (entry ? opening->unit >= round->opener->units : !claim || claim->kind != PUBLIC_SEALED) return false;
    const struct core_hash commitment = public_commitment(&round->opener->run, opening);
    return hash_equal(&commitment, entry ? &entry->seal.commitment : &claim->commitment);
}

// `is_taken` has a flag for each claim of the state.
static void take_opening(struct public_round *round, const struct public_opening *opening, bool *is_taken)
{
    if (opening->round == round->opener->round) {
        struct public_entry *entry = public_entry_find(round, &opening->guest);
        if (!entry || entry->is_opened || !public_round_expects(round, opening)) return;
        entry->is_opened = true;
        entry->unit = opening->unit;
        entry->result = opening->result;
        return;
    }
    const struct public_claim *claim = public_claim_find(round->state, &opening->guest, opening->round);
    if (!claim || is_taken[claim - round->state->claims] || !public_round_expects(round, opening)) return;
    is_taken[claim - round->state->claims] = true;
    round->late[round->late_count++] = *opening;
}

static void compare_copies(struct public_round *round)
{
    const struct public_entry *first[PUBLIC_UNITS_MAX] = {0};
    uint64_t first_owners[PUBLIC_UNITS_MAX] = {0};
    for (uint32_t i = 0; i < round->entry_count; i++) {
        const struct public_entry *entry = &round->entries[i];
        const uint32_t unit = entry->unit;
        if (!entry->is_opened || entry->is_trial || unit == PUBLIC_STEWARDS_UNIT) continue;
        if (!first[unit]) first[unit] = entry;
        const uint64_t owner = public_owner_of(round->state, &entry->seal.guest);
        if (!first_owners[unit]) first_owners[unit] = owner;
        const bool has_two_blocks = first[unit]->seal.block != entry->seal.block && !round->opener->is_vouched_only;
        const bool confirms = has_two_blocks || (owner && owner != first_owners[unit]);
        if (!public_result_equal(&first[unit]->result, &entry->result))
            round->unit_states[unit] = PUBLIC_UNIT_DISPUTED;
        else if (confirms && round->unit_states[unit] == PUBLIC_UNIT_MISSING)
            round->unit_states[unit] = PUBLIC_UNIT_AGREED;
    }
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++)
        if (round->unit_states[unit] == PUBLIC_UNIT_AGREED) round->agreed[unit] = first[unit]->result;
}

enum core_err public_round_take_openings(struct public_round *round, const struct public_reports *reports,
                                         const struct public_list *lists)
{
    check(!round->late);
    bool *is_taken = calloc(round->state->claim_count + 1, sizeof *is_taken);
    if (is_taken) round->late = malloc((round->state->claim_count + 1) * sizeof *round->late);
    if (!round->late) {
        free(is_taken);
        return CORE_ERR_NO_MEMORY;
    }
    for (uint32_t i = 0; i < reports->count; i++)
        for (uint32_t k = 0; k < lists[i].count; k++) take_opening(round, &lists[i].openings[k], is_taken);
    free(is_taken);
    qsort(round->late, round->late_count, sizeof *round->late, public_opening_compare);
    compare_copies(round);
    return CORE_ERR_OK;
}
