// Plan of a training run: its method, from the request and the text. Pure; any thread.
//
//   train_plan_hyper (defaults) -> train_order.h (model and length) -> train_plan_make -> tokens -> train_plan_fit
//
// A user who sets a seed expects the same parameters as from every release. So a seed rules out whatever depends on the
// machines' speed (audits, batch sizes by speed, fewer steps, an early end). Unless the user asks to keep the defaults,
// it also rules out the methods of later releases: lessons (their steps, rate and tokens), general answers, packed
// rows, Muon, shards, and the profiles lesson-q8 and repro-int8.
#ifndef LLM_NODE_TRAIN_TRAIN_PLAN_H
#define LLM_NODE_TRAIN_TRAIN_PLAN_H

#include "llm/jobs/train/model_spec.h"
#include "llm/node/train/lesson/lesson_retention.h"
#include "llm/node/train/train_request.h"

struct train_data;

enum { TRAIN_BASE_VAL_WINDOWS = 16 };  // for pretrained models, where a token costs a hundred times as much as a byte

// What a seed turned off in a run that would have had it.
enum seed_off {
    SEED_OFF_LESSON = 1,
    SEED_OFF_GENERAL = 2,
    SEED_OFF_PACKING = 4,
    SEED_OFF_PROFILE = 8,
    SEED_OFF_TIMING = 16,
    SEED_OFF_FIELDS = 32,
    SEED_OFF_INT8 = 64,
    SEED_OFF_MUON = 128,
};
enum { SEED_OFF_KINDS = 8 };

struct train_plan {
    bool lesson;        // the text's tokens are made as a lesson's (llm/model/text/lesson_parts.h)
    bool retains;       // it may have retention
    bool asks_general;  // the model's answers to general questions are mixed in
    bool own_length;    // a lesson's text decides on the rounds, ..
    bool ends_early;    // .. and it may end once it is learned
    bool asks;          // the user's questions share the time for measurements
    bool own_measures;  // the user hasn't said how often the held-out loss is measured
    uint32_t windows;   // held-out windows that the user asks for; 0: as many as the time allows
    bool packs;         // conversations are packed (llm/model/text/row_packer.h), except in a lesson without epochs
    bool may_shard;     // a large text becomes shards (llm/model/data_shards.h)
    uint32_t readers;   // of a round's text; 0: the members
    uint32_t seed_off;  // set of enum seed_off
    bool follows_line;  // its rounds' steps follow the members' bandwidth (runs/train/line.h)
    struct lesson_given given;
    // ---- if there is no such run ----
    const char *why, *remedy;
};

// `spec` has its model and its profile.
bool train_plan_has_muon(const struct train_request *r, const struct run_spec *spec);
// Defaults for the model in `spec`. `brief`: the text is short, and is learned in fewer, larger rounds.
struct hyper_parameters train_plan_hyper(const struct train_request *r, const struct run_spec *spec, bool brief);
// The default for the model in `spec`.
enum hip_profile train_plan_profile(const struct train_request *r, const struct run_spec *spec);
// Sets the description's level (run_spec.h), and the settings that depend on it. `has_file`: the text is a file of this
// machine. USAGE, UNSUPPORTED.
CORE_MUST_USE enum core_err train_plan_make(struct train_plan *plan, const struct train_request *r, bool has_file,
                                            struct run_spec *spec);
// When the tokens are known: packing, retention, and the number of rounds. `budget`: this peer's bytes for training.
// LIMIT: the epochs take too many rounds.
CORE_MUST_USE enum core_err train_plan_fit(struct train_plan *plan, const struct train_data *text, uint64_t budget,
                                           struct run_spec *spec);

#endif
