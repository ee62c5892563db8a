// The trial of a job on each GPU for `mycel hw --test`: the check that precedes a member's job (gpu_check.h).
#ifndef NODE_TASK_GPUS_JOB_TRIAL_H
#define NODE_TASK_GPUS_JOB_TRIAL_H

#include <jansson.h>
#include <stdbool.h>

// Adds "jobs" to the report's "test" (docs/reference/json.md), which fails if one of them does. `hides_nodes` is as in
// struct gpu_check. It forks, so call it before this process opens a driver or a thread.
void job_trial_add(json_t *report, bool hides_nodes);

#endif
