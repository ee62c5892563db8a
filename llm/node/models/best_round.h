// The round of a run whose parameters had the lowest held-out loss, for runs that train an adapter. Its parameters stay
// on disk beside those of the last rounds, for users that chat with the model or export it. HOME/runs/RUN/best: u64
// round, f64 loss. Loop's thread.
#ifndef LLM_NODE_MODELS_BEST_ROUND_H
#define LLM_NODE_MODELS_BEST_ROUND_H

#include "runs/train/runs.h"
#include "node/home/home.h"

struct best_round {
    uint64_t round, looked;  // looked: the last round whose loss was compared
    double loss;
};

// 0: unknown.
uint64_t best_round_of(const struct home *h, const struct core_hash *run);
// Compares the last measured loss with the lowest; cheap.
void best_round_watch(const struct home *h, struct best_round *best, const struct run_status *status);

#endif
