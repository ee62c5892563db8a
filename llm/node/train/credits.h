// Credits for training runs (node/runs/credits.h). Any thread.
#ifndef LLM_NODE_TRAIN_CREDITS_H
#define LLM_NODE_TRAIN_CREDITS_H

#include "node/runs/credits.h"

extern const struct credit_rules train_credits;

#endif
