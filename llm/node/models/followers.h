// Followers of a run: commands `record export --follow`, for which this peer keeps the parameters that they haven't
// copied yet. A follower's claim outlasts restarts of both, and ends when it has all rounds, or after a day without a
// request. A disk that runs short ignores it (spare_rounds.h). Loop's thread.
//
//   HOME/runs/RUN/followers   for each: u64 its number | u64 the first round that it lacks | u64 Unix time of the claim
#ifndef LLM_NODE_MODELS_FOLLOWERS_H
#define LLM_NODE_MODELS_FOLLOWERS_H

#include "node/home/home.h"

enum { FOLLOWERS_MAX = 16, FOLLOWERS_KEPT_S = 24 * 3600 };
#define FOLLOWERS_NO_ROUND UINT64_MAX

// The first round whose parameters some follower lacks, or FOLLOWERS_NO_ROUND.
uint64_t followers_first_round(const struct home *home, const struct core_hash *run, uint64_t now_s);
// Keeps the parameters from `round` on for the follower; FOLLOWERS_NO_ROUND ends its claim. LIMIT, errors of
// home_write.
CORE_MUST_USE enum core_err followers_claim(const struct home *home, const struct core_hash *run, uint64_t follower,
                                            uint64_t round, uint64_t now_s);

#endif
