// The state of a public run between two rounds: its guests, their claims that can still matter, and the cases that
// wait for a replay. It follows from the chain and its lists (public_round.h). Each manifest names it as an object, so
// that a steward can begin there. Pure; one owner.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_STATE_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_STATE_H

#include "runs/train/public/public_seal.h"

enum {
    PUBLIC_LAPSE_ROUNDS = 3,        // rounds without a result opened in time, after which a place lapses
    PUBLIC_GUESTS_MAX = 16384,      // in the state; beyond them, those without a place are forgotten, the oldest first
    PUBLIC_CHALLENGES_MOST = 64,    // with so many open challenges, a round has only the stewards' unit
    PUBLIC_WARM_UP_UNITS = 16,      // 2.0: so has one more round after the start or going back for so many units
    PUBLIC_WARM_UP_PART = 16,       // the warm-up ends when at most this part of `honest` is still waiting, ..
    PUBLIC_WARM_UP_MOST = 32,       // .. or after so many rounds, since idle false keys could prolong it for ever
    PUBLIC_SUPPORTS_MAX = 1 << 18,  // beyond them, each unit keeps fewer
    PUBLIC_CASE_CLAIMS = 16,        // claims that stay for each side of a challenge, once its round is old
    PUBLIC_STATE_LIMIT = 16 << 20,  // bytes
};

// A key that the state doesn't list is on trial, too.
enum public_standing { PUBLIC_ON_TRIAL, PUBLIC_COUNTED, PUBLIC_EXCLUDED, PUBLIC_STANDINGS };

// What became of a guest's result.
enum public_outcome {
    PUBLIC_NO_OUTCOME,
    PUBLIC_CONFIRMED,    // it equals a counted or judged unit's, and earned credit
    PUBLIC_DIFFERS,      // it differs from the stewards' own
    PUBLIC_DISPUTED,     // it waits for a replay
    PUBLIC_UNCONFIRMED,  // its unit is missing, or it came late
    PUBLIC_NO_PLACE,     // confirmed on trial, but the run or the guest's address block has no place for it
    PUBLIC_OUTCOMES,
};

struct public_guest {
    struct core_id id;
    uint64_t block;  // the tag of the block in which it passed its trial
    char name[PUBLIC_NAME_SIZE];
    enum public_standing standing;
    enum public_outcome outcome;
    uint64_t outcome_round;
    uint64_t punctual_round;  // the last round in which it opened a result in time
    uint64_t excluded_ms;     // EXCLUDED: when; for a day its key and its block get no place
    uint64_t credit;          // in tokens: the copies of a unit divide its tokens
};

enum public_claim_kind {
    PUBLIC_SEALED,      // not opened yet
    PUBLIC_CONFIRMING,  // opened in time, for a unit that counted
    PUBLIC_CONTESTING,  // for a disputed unit, or opened late against a counted one
    PUBLIC_CLAIM_KINDS,
};

// A counted guest's seal.
struct public_claim {
    struct core_id guest;
    uint64_t round;
    enum public_claim_kind kind;
    struct core_hash commitment;  // SEALED
    uint32_t unit;                // the others
    struct public_result result;
    uint64_t credit;  // CONFIRMING: what it has earned
};

// A unit that the stewards replay. A *dispute* kept it out of its round, and is dropped after PUBLIC_LATE_ROUNDS. A
// *challenge* is against a counted unit, and stays until it is judged. A *check* is a challenge of a unit that rests on
// excluded guests alone; it also ends when its round becomes void.
struct public_case {
    uint64_t round;
    uint32_t unit;
    bool is_challenge, is_check;
};

// A guest on whose word a unit is in the model, while no replay has judged that unit.
struct public_support {
    uint32_t round, unit;
    struct core_id guest;
};

struct public_state {
    uint32_t guest_count, claim_count, case_count;
    struct public_guest *guests;  // malloc'd, as the others; ascending by id
    struct public_claim *claims;  // ascending by guest and round
    struct public_case *cases;    // ascending by round and unit
    // ---- since 2.1 ----
    enum public_rules rules;
    uint32_t support_count;
    struct public_support *supports;  // ascending by round, unit and guest
    struct public_vouches vouches;
};

void public_state_free(struct public_state *state);  // leaves the empty state, which is that of round 0
struct public_guest *public_guest_find(const struct public_state *state, const struct core_id *id);  // NULL: none
struct public_claim *public_claim_find(const struct public_state *state, const struct core_id *id, uint64_t round);
struct public_case *public_case_find(const struct public_state *state, uint64_t round, uint32_t unit);
// For qsort, in the order of the state.
int public_guest_compare(const void *a, const void *b);
int public_claim_compare(const void *a, const void *b);
int public_case_compare(const void *a, const void *b);
int public_support_compare(const void *a, const void *b);
uint64_t public_owner_of(const struct public_state *state, const struct core_id *id);  // 0: nobody vouches for it
enum public_standing public_standing_of(const struct public_state *state, const struct core_id *id);
// Is a seal still unopened that could prove a counted unit wrong?
bool public_state_awaits_openings(const struct public_state *state);

size_t public_state_size(const struct public_state *state);  // at least that of its bytes
void public_state_encode(struct writer *w, const struct public_state *state);
// UNKNOWN_VERSION, TRUNCATED, MALFORMED, NO_MEMORY. Free the state in any case.
CORE_MUST_USE enum core_err public_state_decode(struct slice bytes, struct public_state *state);

// For JSON: "on_trial", "counted", "excluded"; NULL, "confirmed", "differs", "disputed", "unconfirmed", "no_place".
const char *public_standing_name(enum public_standing standing);
const char *public_outcome_name(enum public_outcome outcome);

#endif
