// The verb credits: members' contributions to runs (docs/reference/json.md). Loop's thread.
#ifndef NODE_RUNS_VERBS_CREDITS_H
#define NODE_RUNS_VERBS_CREDITS_H

#include "node/runs/run_folders.h"

struct keeper;
struct session;

void verb_credits(struct run_folders *all, const struct keeper *keeper, struct session *s);

#endif
