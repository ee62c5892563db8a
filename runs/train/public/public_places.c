// The guests' places in a public run: who keeps one, who gets one, and who is forgotten.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/public/public_cut.h"

enum core_err public_places_list_trials(struct public_round *round)
{
    struct public_state *state = round->state;
    struct public_guest *grown = realloc(state->guests, (state->guest_count + round->entry_count + 1) * sizeof *grown);
    if (!grown) return CORE_ERR_NO_MEMORY;
    uint32_t count = state->guest_count;
    state->guests = grown;
    for (uint32_t i = 0; i < round->entry_count; i++) {
        const struct public_entry *entry = &round->entries[i];
        if (!entry->is_opened || !entry->is_trial) continue;
        struct public_guest *guest = public_guest_find(state, &entry->seal.guest);
        if (!guest) *(guest = &grown[count++]) = (struct public_guest){.id = entry->seal.guest};
        guest->block = entry->seal.block;
        memcpy(guest->name, entry->seal.name, sizeof guest->name);
    }
    if (count > state->guest_count) qsort(grown, count, sizeof *grown, public_guest_compare);
    state->guest_count = count;
    return CORE_ERR_OK;
}

// A place doesn't depend on confirmation. Otherwise false keys could dispute all units until the honest guests are on
// trial again, and then have the units to themselves.
static void end_standings(struct public_round *round, uint64_t time_ms)
{
    for (uint32_t i = 0; i < round->state->guest_count; i++) {
        struct public_guest *guest = &round->state->guests[i];
        const bool has_lapsed = guest->standing == PUBLIC_COUNTED && round->opener->units &&
                                round->opener->round >= guest->punctual_round + PUBLIC_LAPSE_ROUNDS;
        const bool has_served = guest->standing == PUBLIC_EXCLUDED && time_ms - guest->excluded_ms >= PUBLIC_DAY_MS;
        if (has_lapsed || has_served) guest->standing = PUBLIC_ON_TRIAL;
    }
}

// ---- free places ----

struct applicant {
    struct core_hash lot;
    struct public_guest *guest;
    bool is_vouched;
};

struct block_use {
    uint64_t block;
    uint32_t places;  // an excluded guest takes them all
};

static int by_lot(const void *a, const void *b)
{
    const struct applicant *one = a;
    const struct applicant *other = b;
    return one->is_vouched != other->is_vouched ? other->is_vouched - one->is_vouched
                                                : hash_compare(&one->lot, &other->lot);
}

static int by_block(const void *a, const void *b)
{
    const struct block_use *one = a, *other = b;
    return (one->block > other->block) - (one->block < other->block);
}

static uint32_t find_applicants(const struct public_round *round, struct applicant *applicants)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < round->entry_count; i++) {
        const struct public_entry *entry = &round->entries[i];
        if (!entry->is_opened || !entry->is_trial) continue;
        struct public_guest *guest = public_guest_find(round->state, &entry->seal.guest);
        if (guest->standing != PUBLIC_ON_TRIAL || guest->outcome != PUBLIC_CONFIRMED) continue;
        uint8_t bytes[CORE_HASH_SIZE + CORE_ID_SIZE];
        memcpy(bytes, round->lot.bytes, CORE_HASH_SIZE);
        memcpy(bytes + CORE_HASH_SIZE, guest->id.bytes, CORE_ID_SIZE);
        applicants[count++] =
            (struct applicant){hash_bytes(bytes, sizeof bytes), guest, public_owner_of(round->state, &guest->id) != 0};
    }
    qsort(applicants, count, sizeof *applicants, by_lot);
    return count;
}

// Writes the applicants' blocks, each once, with the places that they have now. Returns their number.
static uint32_t find_uses(const struct public_state *state, const struct applicant *applicants, uint32_t count,
                          struct block_use *uses)
{
    uint32_t blocks = 0;
    for (uint32_t i = 0; i < count; i++) uses[i] = (struct block_use){.block = applicants[i].guest->block};
    qsort(uses, count, sizeof *uses, by_block);
    for (uint32_t i = 0; i < count; i++)
        if (!blocks || uses[blocks - 1].block != uses[i].block) uses[blocks++] = uses[i];
    for (uint32_t i = 0; i < state->guest_count; i++) {
        const struct public_guest *guest = &state->guests[i];
        const struct block_use key = {.block = guest->block};
        struct block_use *use = bsearch(&key, uses, blocks, sizeof key, by_block);
        if (use && guest->standing != PUBLIC_ON_TRIAL)
            use->places += guest->standing == PUBLIC_COUNTED ? 1 : PUBLIC_BLOCK_PLACES;
    }
    return blocks;
}

static enum core_err give_places(struct public_round *round, uint32_t *taken)
{
    struct applicant *applicants = calloc(round->entry_count + 1, sizeof *applicants);
    struct block_use *uses = calloc(round->entry_count + 1, sizeof *uses);
    const bool has_memory = applicants && uses;
    const uint32_t count = has_memory ? find_applicants(round, applicants) : 0;
    const uint32_t blocks = count ? find_uses(round->state, applicants, count, uses) : 0;
    for (uint32_t i = 0; i < count; i++) {
        struct public_guest *guest = applicants[i].guest;
        const struct block_use key = {.block = guest->block};
        struct block_use *use = bsearch(&key, uses, blocks, sizeof key, by_block);
        check(use);
        if (*taken >= PUBLIC_PLACES || (use->places >= PUBLIC_BLOCK_PLACES && !applicants[i].is_vouched)) {
            guest->outcome = PUBLIC_NO_PLACE;
            continue;
        }
        guest->standing = PUBLIC_COUNTED;
        use->places++;
        ++*taken;
    }
    free(applicants);
    free(uses);
    return has_memory ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

// ---- forgetting ----

// Counted guests come first, then excluded ones, and of the same standing the most recent.
static int by_need(const void *a, const void *b)
{
    static const int ranks[PUBLIC_STANDINGS] = {[PUBLIC_COUNTED] = 0, [PUBLIC_EXCLUDED] = 1, [PUBLIC_ON_TRIAL] = 2};
    const struct public_guest *one = a, *other = b;
    if (one->standing != other->standing) return ranks[one->standing] - ranks[other->standing];
    if (one->punctual_round != other->punctual_round) return one->punctual_round > other->punctual_round ? -1 : 1;
    return public_guest_compare(a, b);
}

static void forget_guests(struct public_state *state)
{
    if (state->guest_count <= PUBLIC_GUESTS_MAX) return;
    qsort(state->guests, state->guest_count, sizeof *state->guests, by_need);
    state->guest_count = PUBLIC_GUESTS_MAX;
    qsort(state->guests, state->guest_count, sizeof *state->guests, public_guest_compare);
}

enum core_err public_places_settle(struct public_round *round, struct public_manifest *next)
{
    struct public_state *state = round->state;
    end_standings(round, next->time_ms);
    next->guests = next->delivered = 0;
    for (uint32_t i = 0; i < state->guest_count; i++) next->guests += state->guests[i].standing == PUBLIC_COUNTED;
    const enum core_err err = give_places(round, &next->guests);
    for (uint32_t i = 0; i < round->entry_count; i++) {
        const struct public_entry *entry = &round->entries[i];
        next->delivered += entry->is_opened && public_standing_of(state, &entry->seal.guest) == PUBLIC_COUNTED;
    }
    forget_guests(state);
    return err;
}
