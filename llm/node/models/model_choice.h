// Model selection for `chat`, `generate --model` and `model export`: a named pretrained model, or a run with the
// parameters of its best round. A model that another member added, and that this peer has because a run trains it, is
// called MEMBER/NAME. Loop's thread.
#ifndef LLM_NODE_MODELS_MODEL_CHOICE_H
#define LLM_NODE_MODELS_MODEL_CHOICE_H

#include "llm/node/models/runs.h"

struct session;

enum { MODEL_CHOICE_NAME = 128 };

struct model_choice {
    struct core_hash base;  // the model's file, as an object of the store
    struct model_config config;
    struct local_run *run;  // NULL: the pretrained model
    uint64_t round;         // round of the run; its parameters:
    struct core_hash params;
    char params_name[RUN_FILE_NAME];
};

// Finds the model or run named by `text`, also as MODEL:RUN; fails the session otherwise. Runs of byte models are
// allowed, too: their `base` is zero.
bool model_choice_read(struct runs *runs, struct session *s, const char *text, struct model_choice *out);
// Selects a run with the parameters of that round, which this peer must have; fails the session otherwise.
bool model_choice_read_round(struct runs *runs, struct session *s, const char *text, double round,
                             struct model_choice *out);
// Selects a run's latest parameters on this peer, or, with `best`, those of its best round; false: there are none.
bool model_choice_round(struct runs *runs, struct local_run *run, const struct run_status *status, bool best,
                        struct model_choice *out);

// Gets the index-th model added by other members, and its name; false: there are fewer.
bool model_choice_of_others(struct runs *runs, uint32_t index, char name[MODEL_CHOICE_NAME], struct model_choice *out);
// Finds one of them by name (`text` may be NULL); false: there is none.
bool model_choice_of_others_named(struct runs *runs, const char *text, struct model_choice *out);

#endif
