// The application's part of a run's description (runs/train/run_spec.h): the model, and its retention. In a run of
// programs, the model is one flat tensor. Pure; any thread.
#ifndef LLM_JOBS_TRAIN_MODEL_SPEC_H
#define LLM_JOBS_TRAIN_MODEL_SPEC_H

#include "llm/hip/device.h"
#include "llm/model/config.h"
#include "llm/model/data_shards.h"
#include "llm/model/retention.h"
#include "runs/train/run_spec.h"

struct model_spec {
    struct model_config model;
    struct retention retention;  // since level 24; zero: none
    struct data_shards shards;
    bool is_blank;  // `base` has no weights, but only a tokenizer, so the parameters come from the seed
};
_Static_assert(sizeof(struct model_spec) <= RUN_APPLICATION_SIZE, "a description has room for its model");

// Pointers into a description, as constant as it is.
// clang-format off
#define model_spec_of(spec)                                                      \
    _Generic((spec),                                                             \
        const struct run_spec *: (const struct model_spec *)(spec)->application, \
        struct run_spec *: (struct model_spec *)(spec)->application)
// clang-format on
#define spec_model(spec)     (&model_spec_of(spec)->model)
#define spec_retention(spec) (&model_spec_of(spec)->retention)
#define spec_shards(spec)    (&model_spec_of(spec)->shards)

// For verbs and drivers, which do other work for programs.
static inline bool run_is_program(const struct run_spec *spec)
{
    return spec->trainer == TRAINER_PROGRAM;
}

// The run's profile, for estimates of memory: repro-fp32 if this program doesn't know its rules.
enum hip_profile spec_profile(const struct run_spec *spec);
// Does the run teach a model that has weights already?
bool run_spec_pretrained(const struct run_spec *spec);
// The shard at a position of the run's order; `list` has passed run_spec_fits_list.
struct core_hash run_spec_shard(const struct run_spec *spec, struct slice list, uint64_t position);
bool run_spec_fits_list(const struct run_spec *spec, struct slice list);
// Does the run train all parameters of its base, which may be blank?
bool run_spec_whole(const struct run_spec *spec);
// Is memory scarcer than time? A peer then keeps only one round's parameters, and closes the trainer between rounds.
bool model_is_large(const struct model_config *model);
bool run_spec_is_large(const struct run_spec *spec);
// The model that the run trains an adapter for; NULL: all parameters are trained.
const struct core_hash *run_spec_frozen(const struct run_spec *spec);
// Tokens in a step of one batch: the weight of an update, unless that follows the trainer's speed (pace.h).
uint64_t run_spec_weight(const struct run_spec *spec);
// Lets the rounds of a description follow the line, once its length, members and retention are settled.
void line_plan(struct run_spec *spec);

#endif
