// A batch script in the command of `job run`. Its #SBATCH lines become the flags that the command lacks, and its array
// becomes a sweep of `env SLURM_ARRAY_TASK_ID={} COMMAND`. The job's Python gets the rest, for the script's variables,
// its output and `srun` (python/mycel/_ranks/_batch). One thread.
#ifndef TOOLS_JOB_BATCH_SCRIPT_H
#define TOOLS_JOB_BATCH_SCRIPT_H

#include <jansson.h>

#include "tools/task/task_parts.h"

// Completes the call's arguments, and sets `batch` to the fields for Python, or to NULL if the command has no such
// script. Returns the exit status, after printing an error.
int batch_script_follow(struct call *call, json_t **batch);
// Adds the array's bounds to `batch`, if the sweep is an array. Returns the exit status, after printing an error.
int batch_script_note_array(const struct call *call, json_t *batch, const struct task_parts *parts);

#endif
