// Training runs as the council names, starts and continues them.
#ifndef NODE_MODELS_VOTED_TRAINING_H
#define NODE_MODELS_VOTED_TRAINING_H

#include "node/voted_runs.h"

extern const struct voted_runs voted_training;

#endif
