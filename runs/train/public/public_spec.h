// Description of a public run: an ordinary training's description, and the stewards' settings around it. The run's id
// is its hash. docs/specs/public-runs.md has the bytes. Pure; any thread.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_SPEC_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_SPEC_H

#include "runs/train/run_spec.h"

enum {
    PUBLIC_KIND = 7,  // in runs/description.h
    PUBLIC_STEWARDS_LEAST = 4,
    PUBLIC_STEWARDS_MAX = 16,
    PUBLIC_UNITS_MAX = 64,
    PUBLIC_STEWARDS_UNIT = 0,   // the unit that the stewards compute themselves, and guests on trial with them
    PUBLIC_PLACES = 4096,       // counted guests
    PUBLIC_BLOCK_PLACES = 4,    // counted guests of one address block
    PUBLIC_VOUCHED_MAX = 64,    // guests
    PUBLIC_VOUCHED_COPIES = 3,  // vouched guests for each unit that they confirm
    PUBLIC_SAMPLE_ROUNDS = 2,   // a steward replays one of their units in one of so many rounds
    PUBLIC_LATE_ROUNDS = 4,     // rounds after its own in which a seal can be opened
    PUBLIC_WAIT_LEAST_MS = 100,
    PUBLIC_DAY_MS = 86400000,
};
#define PUBLIC_WRONG_UNITS 0.01  // a run expects fewer from keys without a vouch, over all its rounds

// A run keeps the rules that it began with. The version byte of its manifests, reports and states is 1 more.
enum public_rules { PUBLIC_RULES_2_0, PUBLIC_RULES_2_1 };

// Stewards, ascending by id.
struct public_stewards {
    uint32_t count;
    struct core_id ids[PUBLIC_STEWARDS_MAX];
};

struct public_spec {
    // The model, its data, its first state and its settings. `rounds` is the number of outer steps, and `deadline_ms`
    // the time from a manifest until the stewards take no more seals. Its members mean nothing.
    struct run_spec training;
    struct core_hash mesh;
    struct public_stewards stewards;  // at the start
    uint32_t honest;                  // number of honest guests that the stewards count on, 0 to PUBLIC_PLACES
    uint32_t copies;                  // honest guests for each unit; 0: as PUBLIC_WRONG_UNITS needs, since 2.1
    uint32_t open_ms, deliver_ms;     // longest waits for the openings, and then for the updates
    struct core_hash id;              // the run's, after encoding or decoding
    struct core_hash block_key_hash;  // hash_bytes of public_block_key
    enum public_rules rules;
    struct core_hash block_key_object;  // since 2.1: root of the object with that key, which only stewards get
};

// Can strangers repeat every unit of this training with equal bits, whatever their speed? NULL: yes; else the reason.
// The caller checks the numerics profile.
const char *public_training_refusal(const struct run_spec *training);
// Sets `open_ms` and `deliver_ms` from the training's deadline and size.
void public_spec_plan_waits(struct public_spec *spec);
// The stewards' secret for the tags of address blocks, as the run's maker derives it from its key.
struct core_hash public_block_key(const struct core_key *maker, uint64_t created_ms);

// Signs the training and the whole with the maker's key, and sets `block_key_hash`; `run` receives the id. At most
// DESCRIPTION_LIMIT bytes, or the writer overflows.
void public_spec_encode(struct writer *w, struct public_spec *spec, const struct core_key *maker,
                        struct core_hash *run);
// For untrusted bytes. Errors of description_read and run_spec_decode.
CORE_MUST_USE enum core_err public_spec_decode(struct slice bytes, struct public_spec *spec, struct core_hash *run);

uint64_t public_unit_tokens(const struct public_spec *spec);  // trained in one unit
// The units of a round, the stewards' included, for so many honest guests in a run of so many outer steps.
uint32_t public_units(const struct public_spec *spec, uint32_t rounds, uint32_t honest);
// The same if the vouched guests of so many owners confirm them.
uint32_t public_vouched_units(uint32_t vouched);
// The chance that two conspirators among so many owners have a unit to themselves.
double public_pair_chance(uint32_t vouched);
// The chance that a round sums a wrong unit at worst: (U - 1) (1 - 1/U)^H, which is also their expected number.
double public_wrong_chance(uint32_t units, uint32_t honest);

// ---- sets of stewards ----
uint32_t public_quorum(const struct public_stewards *s);
uint32_t public_witnesses(const struct public_stewards *s);  // the fewest among whom one is honest
uint32_t public_steward_index(const struct public_stewards *s, const struct core_id *id);  // `count`: it is none
void public_stewards_sort(struct public_stewards *s);
void public_stewards_write(struct writer *w, const struct public_stewards *s);
void public_stewards_read(struct reader *r, struct public_stewards *s);

#endif
