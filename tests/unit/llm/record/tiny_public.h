// Description of a tiny public run, for tests of its unit and its step.
#ifndef TESTS_UNIT_LLM_RECORD_TINY_PUBLIC_H
#define TESTS_UNIT_LLM_RECORD_TINY_PUBLIC_H

#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/record/public_step.h"

static inline struct public_spec tiny_public(const struct model_config *config)
{
    struct public_spec spec = {.training = {.level = LEVEL_NOW,
                                            .seed = 7,
                                            .hyper = hyper_of_adapter(),
                                            .elements = tensors_elements(config),
                                            .tensors = tensors_count(config),
                                            .rounds = 20,
                                            .ramp = 2}};
    struct run_spec *training = &spec.training;
    *spec_model(training) = *config;
    training->hyper.inner_steps = 3;
    public_plan_outer(training, 1);
    return spec;
}

#endif
