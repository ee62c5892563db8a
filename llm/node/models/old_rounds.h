// Parameters of old rounds, kept in the run's folder for replays of their units after no peer needs them any more.
// Parameters up to 16 MB are kept for every round, larger ones for every tenth; of these the latest 500, and at most
// 128 MB a run, until the run rests (finished_runs.h). They are files of their own type, so that the peer doesn't train
// from them after a restart.
#ifndef LLM_NODE_MODELS_OLD_ROUNDS_H
#define LLM_NODE_MODELS_OLD_ROUNDS_H

#include "node/home/home.h"

struct old_rounds {
    bool known;
    uint64_t step;    // interval of kept rounds, ..
    uint64_t window;  // .. and for how many rounds they are kept; 0: none
};

// Should a run's file `name` with the parameters of `round` be kept? It was needed until `age` rounds ago. The run's
// first such file decides for all, since they have the same size.
bool old_rounds_stays(struct old_rounds *o, const struct home *home, const char *name, uint64_t age, uint64_t round);
// Changes a params- file into one of them, and gets its new name. False: that failed.
bool old_rounds_put(const struct home *home, const char *name, char kept[RUN_FILE_NAME]);

#endif
