// Request of the verb `train` (docs/reference/json.md), parsed once. Nothing is checked here. Texts and lists belong to
// the JSON; a text that isn't given is NULL, a number NAN. Pure; any thread.
#ifndef LLM_NODE_TRAIN_TRAIN_REQUEST_H
#define LLM_NODE_TRAIN_TRAIN_REQUEST_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct train_request {
    const char *optimizer;
    bool dry_run;
    struct slice tokenizer;  // of a new model, as a GGUF file; the verb sets it
    const char *name, *profile;
    bool detach, propose;
    // ---- the model ----
    const char *model, *model_text, *from, *targets;
    double from_round, context, batch, lora, alpha;
    bool half, full;
    // ---- the text ----
    const char *data, *data_name, *source, *licence, *brought_by;
    json_t *files, *ask, *tests;
    double parts;
    uint64_t held_out_from;
    bool plain, no_search, no_general;
    // ---- the method ----
    double inner_steps, warmup_steps, inner_rate, outer_rate, outer_momentum, bits;
    double rounds, epochs, for_s, deadline_s, weight, val_every, val_windows, audits;
    double honest, copies;  // of a public run
    uint64_t seed;
    bool seed_given;  // the user expects the same parameters as always (train_plan.h)
    bool old_method;  // .. and has not asked to keep the defaults
    bool old_fields;  // .. so the program read other fields of its data
    bool seed_wrong;  // it isn't a whole number
};

struct train_request train_request_of(const json_t *json);
bool train_given(double number);
double train_number(double number, double otherwise);
uint32_t train_count(double number, uint32_t otherwise);  // limited to 0 .. UINT32_MAX

#endif
