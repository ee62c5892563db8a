// Search for lost inputs, on the peer that made a task. A worker can't tell an input that is gone from one whose holder
// is away, so it tries for ever. The maker looks for each input that is still needed, and the task has failed if no
// member has one (tasks_cancel_failed). Loop's thread.
//
//   QUIET --workers keep saying that they can't fetch--> LISTING: the inputs that this peer's store lacks
//     ^                                                     |
//     |________ all came, or a holder is away ________ FETCHING them, one at a time --nobody has it--> LOST
//
// LOST lasts as long as the task is in memory, so that its reports can name the input.
#ifndef NODE_TASK_LOST_INPUTS_H
#define NODE_TASK_LOST_INPUTS_H

#include "core/hash.h"

struct tasks;

void lost_inputs_second(struct tasks *all);
void lost_inputs_close(struct tasks *all);
// The sentence that names the task's lost input; NULL: none is known.
const char *lost_inputs_cause(const struct tasks *all, const struct core_hash *run);

#endif
