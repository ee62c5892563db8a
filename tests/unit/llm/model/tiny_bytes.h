// A model of bytes with two of everything, for tests that train or read one.
#ifndef TESTS_UNIT_LLM_MODEL_TINY_BYTES_H
#define TESTS_UNIT_LLM_MODEL_TINY_BYTES_H

#include "llm/model/config.h"

static const struct model_config tiny = {.name = "tiny",
                                         .layers = 2,
                                         .width = 24,
                                         .heads = 2,
                                         .inner = 20,
                                         .vocab = CONFIG_VOCAB,
                                         .context = 12,
                                         .batch = 3,
                                         .tied = true,
                                         .rope_base = 10000,
                                         .norm_epsilon = 1e-5f};

#endif
