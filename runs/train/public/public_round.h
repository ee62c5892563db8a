// The rules of a public run's round: from its manifest, the run's state, and three decided values with their lists,
// follow the next manifest and the next state. Stewards and readers of a record apply the same rules. Pure; one owner.
//
//   begin -> seals -> openings -> cut, which changes the state and gives the next manifest but for its work
//
// Invariants
//   1. No number of guests changes a verdict: it takes equal results of more than a third of the stewards.
//   2. A guests' unit counts only if counted guests of two address blocks or two vouched owners opened one result in
//      time, no counted guest opened another, and more than a third of the stewards hold the update. In a round with
//      more units than its honest guests allow, it takes the two owners.
//   3. Only a result that differs from a verdict excludes its guest.
//   4. Only a sealed result that equals a counted or judged unit's earns credit. Its copies share a unit's tokens.
//   5. Since 2.1, a guests' unit in the model has a support that isn't excluded, a check, or a verdict; but see
//      PUBLIC_SUPPORTS_MAX.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_ROUND_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_ROUND_H

#include "runs/train/public/public_report.h"
#include "runs/train/public/public_state.h"

// A seal that the round's decided lists have.
struct public_entry {
    struct public_seal seal;  // `block`: the guest's, or for a trial the one on which enough stewards agree
    bool is_trial, is_opened;
    uint32_t unit;  // when it is opened
    struct public_result result;
};

enum public_unit_state {
    PUBLIC_UNIT_MISSING,  // too few counted guests opened it; always so for the stewards' unit
    PUBLIC_UNIT_AGREED,
    PUBLIC_UNIT_DISPUTED,
};

// Changes of the guests' credit, for readers that sum it over the whole run. Any function may be NULL.
struct public_credits {
    void (*earned)(void *context, const struct core_id *guest, const char *name, uint64_t round, uint32_t unit,
                   uint64_t tokens);
    // A counted unit was wrong: all that it has earned so far is void.
    void (*overturned)(void *context, uint64_t round, uint32_t unit);
    void (*excluded)(void *context, const struct core_id *guest, uint64_t round, uint32_t unit);
    void *context;
};

struct public_round {
    const struct public_spec *spec;
    const struct public_manifest *opener;
    struct public_state *state;
    struct public_history history;  // up to `opener`
    struct public_credits credits;
    // ---- after the seals ----
    struct core_hash lot;  // orders the guests that wait for a place
    uint32_t entry_count;
    struct public_entry *entries;  // malloc'd; ascending by guest
    // ---- after the openings ----
    enum public_unit_state unit_states[PUBLIC_UNITS_MAX];
    struct public_result agreed[PUBLIC_UNITS_MAX];
    uint32_t late_count;
    struct public_opening *late;  // malloc'd: openings of earlier rounds' seals, ascending by guest and round
};

// Fill in the first five fields of a zeroed round, and call these in order. `lists` has one for each report, decoded
// and with checked signatures. NO_MEMORY.
CORE_MUST_USE enum core_err public_round_take_seals(struct public_round *round, const struct public_reports *reports,
                                                    const struct public_list *lists);
CORE_MUST_USE enum core_err public_round_take_openings(struct public_round *round, const struct public_reports *reports,
                                                       const struct public_list *lists);
// Changes the state, and writes the next manifest without `state`. If public_manifest_steps(next), `model` still has
// the opener's parameters: sum the counted updates, and call public_manifest_set_step. NOT_FOUND: the history lacks a
// manifest. After an error the state is unusable.
CORE_MUST_USE enum core_err public_round_take_cut(struct public_round *round, const struct public_reports *reports,
                                                  struct public_manifest *next);
void public_round_free(struct public_round *round);

struct public_entry *public_entry_find(const struct public_round *round, const struct core_id *guest);  // NULL: none
// Does the opening fit a seal of this round, or an unopened one in the state?
bool public_round_expects(const struct public_round *round, const struct public_opening *opening);

// Does the manifest take an outer step?
static inline bool public_manifest_steps(const struct public_manifest *next)
{
    return next->counted && next->back_round == PUBLIC_NO_ROUND;
}
// Of `model`, it takes the parameters, the outer state and the exponents.
void public_manifest_set_step(struct public_manifest *next, const struct core_hash *step,
                              const struct public_model *model, double held_out_loss);

#endif
