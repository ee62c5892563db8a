// Training runs as the council names, starts and continues them.
#ifndef LLM_NODE_MODELS_VOTED_TRAINING_H
#define LLM_NODE_MODELS_VOTED_TRAINING_H

#include "node/voted_runs.h"

extern const struct voted_runs voted_training;

#endif
