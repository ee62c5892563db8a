// Credits for tasks (node/runs/credits.h). Any thread.
#ifndef NODE_TASK_CREDITS_H
#define NODE_TASK_CREDITS_H

#include "node/runs/credits.h"

extern const struct credit_rules task_credits;

#endif
