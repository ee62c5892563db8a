// Internals of the rules for a round's cut (public_round.h), for this folder's files only. public_cut.c decides about
// units and the run, and public_places.c about guests.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_CUT_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_CUT_H

#include "runs/train/public/public_round.h"

// Lists each guest on trial that has opened a result, if the state doesn't yet. NO_MEMORY.
CORE_MUST_USE enum core_err public_places_list_trials(struct public_round *round);
// Ends lapsed places and exclusions, and gives places to the guests whose trial of this round is CONFIRMED. Then it
// counts the guests for `next`, which has its time, and forgets those beyond the limit. NO_MEMORY.
CORE_MUST_USE enum core_err public_places_settle(struct public_round *round, struct public_manifest *next);

#endif
