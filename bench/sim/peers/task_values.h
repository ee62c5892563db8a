// Values of simulated parts in a reduced task, and the checker of their total, which adds them up in 128-bit integers
// without the code under test. Pure.
#ifndef BENCH_SIM_PEERS_TASK_VALUES_H
#define BENCH_SIM_PEERS_TASK_VALUES_H

#include "runs/task/work.h"

// Gives the reply the value of `part`: `width` doubles of very different sizes. The caller frees reply->value.
void task_values_give(struct task_reply *reply, uint32_t part, uint32_t width);
// Is `total` the sum of the first `parts` values? `left_out` may be NULL.
bool task_values_add_up(struct slice total, uint32_t parts, uint32_t width, bool (*left_out)(uint32_t part));

#endif
