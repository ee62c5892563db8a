// Internals of the rules for a round's cut (public_round.h), for this folder's files only. public_cut.c decides about
// units and the run, public_places.c about guests, public_supports.c about the guests that units rest on, and
// public_next.c about the next round.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_CUT_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_CUT_H

#include "runs/train/public/public_round.h"

// Lists each guest on trial that has opened a result, if the state doesn't yet. NO_MEMORY.
CORE_MUST_USE enum core_err public_places_list_trials(struct public_round *round);
// Ends lapsed places and exclusions, and gives places to the guests whose trial of this round is CONFIRMED. Then it
// counts the guests for `next`, which has its time, and forgets those beyond the limit. NO_MEMORY.
CORE_MUST_USE enum core_err public_places_settle(struct public_round *round, struct public_manifest *next);

// These do nothing under the rules of 2.0. The first adds the supports of the units that `next` counts.
void public_supports_add(struct public_round *round, const struct public_manifest *next);
// The supports of a unit, which lie side by side. Returns their number.
uint32_t public_supports_find(const struct public_state *state, uint64_t round, uint32_t unit, uint32_t *first);
// Removes the supports of excluded guests and of void rounds, and opens a check for each unit that has lost its last.
void public_supports_settle(struct public_state *state, const struct public_manifest *next);

// Sets the stage and the units of `next`, which has all else. NOT_FOUND: the history lacks a manifest.
CORE_MUST_USE enum core_err public_next_plan(const struct public_round *round, const struct public_reports *reports,
                                             struct public_manifest *next);
uint64_t public_median(uint64_t *values, uint32_t count);  // it sorts them

#endif
