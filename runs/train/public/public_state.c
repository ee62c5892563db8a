#include "runs/train/public/public_state.h"

#include <stdlib.h>

#include "core/check.h"

enum {
    GUEST_LEAST = CORE_ID_SIZE + 2 + 2 + 5 * 8,  // bytes
    CLAIM_LEAST = CORE_ID_SIZE + 8 + 1 + CORE_HASH_SIZE,
    CLAIM_MOST = CLAIM_LEAST + 1 + 8 + 8,
    CASE_SIZE = 8 + 1 + 1,
    SUPPORT_SIZE = 4 + 1 + CORE_ID_SIZE,
};

void public_state_free(struct public_state *state)
{
    free(state->guests);
    free(state->claims);
    free(state->cases);
    free(state->supports);
    *state = (struct public_state){0};
}

// ---- queries ----

int public_guest_compare(const void *a, const void *b)
{
    return id_compare(&((const struct public_guest *)a)->id, &((const struct public_guest *)b)->id);
}

int public_claim_compare(const void *a, const void *b)
{
    const struct public_claim *one = a, *other = b;
    const int order = id_compare(&one->guest, &other->guest);
    return order ? order : (one->round > other->round) - (one->round < other->round);
}

int public_case_compare(const void *a, const void *b)
{
    const struct public_case *one = a, *other = b;
    if (one->round != other->round) return one->round < other->round ? -1 : 1;
    return (int)one->unit - (int)other->unit;
}

int public_support_compare(const void *a, const void *b)
{
    const struct public_support *one = a;
    const struct public_support *other = b;
    if (one->round != other->round) return one->round < other->round ? -1 : 1;
    return one->unit != other->unit ? (int)one->unit - (int)other->unit : id_compare(&one->guest, &other->guest);
}

uint64_t public_owner_of(const struct public_state *state, const struct core_id *id)
{
    const struct public_vouch *vouch = public_vouch_find(&state->vouches, id);
    return vouch ? vouch->owner : 0;
}

struct public_guest *public_guest_find(const struct public_state *state, const struct core_id *id)
{
    const struct public_guest key = {.id = *id};
    return state->guest_count ? bsearch(&key, state->guests, state->guest_count, sizeof key, public_guest_compare)
                              : NULL;
}

struct public_claim *public_claim_find(const struct public_state *state, const struct core_id *id, uint64_t round)
{
    const struct public_claim key = {.guest = *id, .round = round};
    return state->claim_count ? bsearch(&key, state->claims, state->claim_count, sizeof key, public_claim_compare)
                              : NULL;
}

struct public_case *public_case_find(const struct public_state *state, uint64_t round, uint32_t unit)
{
    const struct public_case key = {.round = round, .unit = unit};
    return state->case_count ? bsearch(&key, state->cases, state->case_count, sizeof key, public_case_compare) : NULL;
}

enum public_standing public_standing_of(const struct public_state *state, const struct core_id *id)
{
    const struct public_guest *guest = public_guest_find(state, id);
    return guest ? guest->standing : PUBLIC_ON_TRIAL;
}

bool public_state_awaits_openings(const struct public_state *state)
{
    for (uint32_t i = 0; i < state->claim_count; i++)
        if (state->claims[i].kind == PUBLIC_SEALED) return true;
    return false;
}

const char *public_standing_name(enum public_standing standing)
{
    static const char *const names[PUBLIC_STANDINGS] = {"on_trial", "counted", "excluded"};
    check(standing < PUBLIC_STANDINGS);
    return names[standing];
}

const char *public_outcome_name(enum public_outcome outcome)
{
    static const char *const names[PUBLIC_OUTCOMES] = {NULL,       "confirmed",   "differs",
                                                       "disputed", "unconfirmed", "no_place"};
    check(outcome < PUBLIC_OUTCOMES);
    return names[outcome];
}

// ---- writing ----

size_t public_state_size(const struct public_state *state)
{
    const size_t additions = (size_t)state->support_count * SUPPORT_SIZE + sizeof state->vouches;
    return 1 + 4 * 4 + additions + (size_t)state->guest_count * (GUEST_LEAST + PUBLIC_NAME_SIZE) +
           (size_t)state->claim_count * CLAIM_MOST + (size_t)state->case_count * CASE_SIZE;
}

static void write_guest(struct writer *w, const struct public_guest *guest)
{
    write_id(w, &guest->id);
    write_u64(w, guest->block);
    public_name_write(w, guest->name);
    write_u8(w, (uint8_t)guest->standing);
    write_u8(w, (uint8_t)guest->outcome);
    write_u64(w, guest->outcome_round);
    write_u64(w, guest->punctual_round);
    write_u64(w, guest->excluded_ms);
    write_u64(w, guest->credit);
}

static void write_claim(struct writer *w, const struct public_claim *claim)
{
    write_id(w, &claim->guest);
    write_u64(w, claim->round);
    write_u8(w, (uint8_t)claim->kind);
    if (claim->kind == PUBLIC_SEALED) {
        write_hash(w, &claim->commitment);
        return;
    }
    write_u8(w, (uint8_t)claim->unit);
    public_result_write(w, &claim->result);
    write_u64(w, claim->credit);
}

void public_state_encode(struct writer *w, const struct public_state *state)
{
    write_u8(w, (uint8_t)(1 + state->rules));
    write_u32(w, state->guest_count);
    write_u32(w, state->claim_count);
    write_u32(w, state->case_count);
    for (uint32_t i = 0; i < state->guest_count; i++) write_guest(w, &state->guests[i]);
    for (uint32_t i = 0; i < state->claim_count; i++) write_claim(w, &state->claims[i]);
    for (uint32_t i = 0; i < state->case_count; i++) {
        write_u64(w, state->cases[i].round);
        write_u8(w, (uint8_t)state->cases[i].unit);
        write_u8(w, (uint8_t)(state->cases[i].is_challenge + state->cases[i].is_check));
    }
    if (!state->rules) return;
    public_vouches_write(w, &state->vouches);
    write_u32(w, state->support_count);
    for (uint32_t i = 0; i < state->support_count; i++) {
        write_u32(w, state->supports[i].round);
        write_u8(w, (uint8_t)state->supports[i].unit);
        write_id(w, &state->supports[i].guest);
    }
}

// ---- reading ----

static uint32_t read_below(struct reader *r, uint32_t limit)
{
    const uint32_t value = read_u8(r);
    if (value >= limit) r->failed = true;
    return r->failed ? 0 : value;
}

static void read_guest(struct reader *r, struct public_guest *guest)
{
    guest->id = read_id(r);
    guest->block = read_u64(r);
    public_name_read(r, guest->name);
    guest->standing = (enum public_standing)read_below(r, PUBLIC_STANDINGS);
    guest->outcome = (enum public_outcome)read_below(r, PUBLIC_OUTCOMES);
    guest->outcome_round = read_u64(r);
    guest->punctual_round = read_u64(r);
    guest->excluded_ms = read_u64(r);
    guest->credit = read_u64(r);
}

static void read_claim(struct reader *r, struct public_claim *claim)
{
    claim->guest = read_id(r);
    claim->round = read_u64(r);
    claim->kind = (enum public_claim_kind)read_below(r, PUBLIC_CLAIM_KINDS);
    if (claim->kind == PUBLIC_SEALED) {
        claim->commitment = read_hash(r);
        return;
    }
    claim->unit = read_below(r, PUBLIC_UNITS_MAX);
    claim->result = public_result_read(r);
    claim->credit = read_u64(r);
}

static void read_items(struct reader *r, struct public_state *state)
{
    for (uint32_t i = 0; i < state->guest_count && !r->failed; i++) {
        read_guest(r, &state->guests[i]);
        if (i && public_guest_compare(&state->guests[i - 1], &state->guests[i]) >= 0) r->failed = true;
    }
    for (uint32_t i = 0; i < state->claim_count && !r->failed; i++) {
        read_claim(r, &state->claims[i]);
        if (i && public_claim_compare(&state->claims[i - 1], &state->claims[i]) >= 0) r->failed = true;
    }
    for (uint32_t i = 0; i < state->case_count && !r->failed; i++) {
        state->cases[i].round = read_u64(r);
        state->cases[i].unit = read_below(r, PUBLIC_UNITS_MAX);
        const uint32_t kind = read_below(r, 2 + state->rules);
        state->cases[i].is_challenge = kind > 0;
        state->cases[i].is_check = kind > 1;
        if (i && public_case_compare(&state->cases[i - 1], &state->cases[i]) >= 0) r->failed = true;
    }
}

static enum core_err read_additions(struct reader *r, struct public_state *state, size_t size)
{
    public_vouches_read(r, &state->vouches);
    const size_t count = read_u32(r);
    if (count > PUBLIC_SUPPORTS_MAX || count * SUPPORT_SIZE > size) return CORE_ERR_MALFORMED;
    state->supports = calloc(count + 1, sizeof *state->supports);
    if (!state->supports) return CORE_ERR_NO_MEMORY;
    for (; state->support_count < count && !r->failed; state->support_count++) {
        struct public_support *support = &state->supports[state->support_count];
        support->round = read_u32(r);
        support->unit = read_below(r, PUBLIC_UNITS_MAX);
        support->guest = read_id(r);
        if (state->support_count && public_support_compare(support - 1, support) >= 0) r->failed = true;
    }
    return CORE_ERR_OK;
}

enum core_err public_state_decode(struct slice bytes, struct public_state *state)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    *state = (struct public_state){0};
    const uint32_t rules = read_u8(&r) - 1u;
    if (rules > PUBLIC_RULES_2_1) return r.failed ? CORE_ERR_TRUNCATED : CORE_ERR_UNKNOWN_VERSION;
    state->rules = (enum public_rules)rules;
    const size_t guests = read_u32(&r), claims = read_u32(&r), cases = read_u32(&r);
    if (guests > PUBLIC_GUESTS_MAX) return CORE_ERR_MALFORMED;
    if (guests * GUEST_LEAST + claims * CLAIM_LEAST + cases * CASE_SIZE > bytes.size) return CORE_ERR_TRUNCATED;
    state->guests = calloc(guests + 1, sizeof *state->guests);
    state->claims = calloc(claims + 1, sizeof *state->claims);
    state->cases = calloc(cases + 1, sizeof *state->cases);
    if (!state->guests || !state->claims || !state->cases) return CORE_ERR_NO_MEMORY;
    state->guest_count = (uint32_t)guests;
    state->claim_count = (uint32_t)claims;
    state->case_count = (uint32_t)cases;
    read_items(&r, state);
    const enum core_err err = rules ? read_additions(&r, state, bytes.size) : CORE_ERR_OK;
    return err ? err : signed_finished(&r);
}
