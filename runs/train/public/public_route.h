// The cheapest way to a round's model. A step has an eighth of the bytes of a model and its outer state, so a peer that
// has a recent model applies the steps since. Pure; any thread.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_ROUTE_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_ROUTE_H

#include "runs/train/public/public_manifest.h"

enum public_move {
    PUBLIC_MOVE_NONE,   // the peer has the model
    PUBLIC_MOVE_STEP,   // apply the step of the manifest of `*at` to the model of the manifest before, and ask again
    PUBLIC_MOVE_WHOLE,  // fetch the model's own objects
};

// The next move towards the model of `round`, by at most `most_steps` steps. `has` gets the history's context.
enum public_move public_route_next(const struct public_history *history,
                                   bool (*has)(void *context, const struct public_model *model), uint64_t round,
                                   uint64_t most_steps, uint64_t *at);

#endif
