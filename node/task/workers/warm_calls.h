// Rows of Python's calls in the list of work (node/look/work_list.h). A row is one connection of a program. The asker's
// peer has a record of it, which outlives its channels by a few seconds, so that the row can say why they were refused.
// A lender knows only its own workers. Loop's thread.
#ifndef NODE_TASK_WORKERS_WARM_CALLS_H
#define NODE_TASK_WORKERS_WARM_CALLS_H

#include "node/look/work_list.h"
#include "node/task/workers/warm.h"

// ---- at the asker ----
void warm_calls_opened(const struct warm_channel *c, const struct session *s);
void warm_calls_answered(struct warm_channel *c, uint32_t answers);
void warm_calls_ended(const struct warm_channel *c);
void verb_calls_left(struct tasks *all, struct session *s);  // a program says how many calls are unfinished
void warm_calls_second(struct tasks *all);
void warm_calls_close(struct tasks *all);

// ---- at both ends ----
void warm_calls_noted(struct warm_channel *c, struct slice note);  // of a loop's program
void warm_calls_list(const struct tasks *all, struct work_list *l);

#endif
