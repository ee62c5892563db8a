// The application's part of a run's description (runs/train/run_spec.h): the model, and its retention. In a run of
// programs, the model is one flat tensor. Pure; any thread.
#ifndef LLM_JOBS_TRAIN_MODEL_SPEC_H
#define LLM_JOBS_TRAIN_MODEL_SPEC_H

#include "llm/hip/device.h"
#include "llm/model/config.h"
#include "llm/model/retention.h"
#include "runs/train/run_spec.h"

struct model_spec {
    struct model_config model;
    struct retention retention;  // since level 24; zero: none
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

// For verbs and drivers, which do other work for programs.
static inline bool run_is_program(const struct run_spec *spec)
{
    return spec->trainer == TRAINER_PROGRAM;
}

// The run's profile, for estimates of memory: repro-fp32 if this program doesn't know its rules.
enum hip_profile spec_profile(const struct run_spec *spec);
// Does the run train all parameters of an existing model, starting from its weights?
bool run_spec_whole(const struct run_spec *spec);
// The model that the run trains an adapter for; NULL: all parameters are trained.
const struct core_hash *run_spec_frozen(const struct run_spec *spec);
// Tokens in a step of one batch: the weight of an update, unless that follows the trainer's speed (pace.h).
uint64_t run_spec_weight(const struct run_spec *spec);
// Lets the rounds of a description follow the line, once its length, members and retention are settled.
void line_plan(struct run_spec *spec);

#endif
