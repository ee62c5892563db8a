// The models of a public run, computed from its record: from the parameters of round 0 by the recorded steps, and each
// step from its units, which are trained again on this machine's CPU. One thread.
#ifndef LLM_RECORD_PUBLIC_REPLAY_H
#define LLM_RECORD_PUBLIC_REPLAY_H

#include <jansson.h>

#include "llm/record/public_reader.h"

enum { PUBLIC_SPARE_MODELS = 2 };

struct public_weights {
    uint64_t round;            // of the manifest that names them
    float *params, *momentum;  // flat vectors in one allocation; NULL: there are none
};

// Zeroed, it has no model.
struct public_models {
    struct public_weights present;
    struct public_weights spares[PUBLIC_SPARE_MODELS];  // of rounds that the run will go back to
};

// Makes `present` the model of the manifest of `round`, and checks each step on the way. Errors as the reader's; the
// models can then only be freed.
CORE_MUST_USE enum core_err public_models_reach(struct public_models *models, struct public_reader *r, uint64_t round);
void public_models_free(struct public_models *models);

enum { PUBLIC_ALL_UNITS = PUBLIC_UNITS_MAX };

// Rounds count from 1 here, as users see them.
struct public_replay_order {
    uint64_t first, last;  // 0: nothing is trained again
    uint32_t unit;         // PUBLIC_ALL_UNITS: all counted ones, and then the step
    void (*computing)(void *context, uint64_t round, uint32_t unit);  // may be NULL
    void *context;
};
// Reads "ROUND/UNIT", "ROUND", "FIRST-LAST" or "all"; NULL means the model's newest unit. USAGE, NOT_FOUND.
CORE_MUST_USE enum core_err public_replay_choose(const struct public_reader *r, const char *text,
                                                 struct public_replay_order *order);

// For a folder whose whole log the reader has taken: checks that all objects are there, that each step leads to its
// manifest's model, and that the latest model's files have that model. Adds the fields `steps_checked` and `replay` to
// `report` (docs/reference/json.md). A wrong unit is no error; the first one in the model ends the work, and
// `*wrong_round` receives its round from 1 on, else 0. NOT_FOUND: a replay lacks its objects.
CORE_MUST_USE enum core_err public_replay(struct public_reader *r, struct record_folder *f,
                                          const struct public_replay_order *order, json_t *report,
                                          uint64_t *wrong_round);

#endif
