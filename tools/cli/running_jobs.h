// The jobs of ranks that a peer's stop would end, for the commands that drain it. A set of jobs is a JSON object, which
// has their rows of the list of work by their ids. Any thread.
#ifndef TOOLS_CLI_RUNNING_JOBS_H
#define TOOLS_CLI_RUNNING_JOBS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct call;

enum { RUNNING_TEXT_SIZE = 1024 };

// Adds the running jobs among `rows` that have ranks on their peer, and `with_own` also those that it leads.
void running_jobs_add(json_t *jobs, const json_t *rows, bool with_own);
// "2 running parts and anna's job 1a2b3c4d (torchrun train.py)", safe for a terminal; "": nothing. `jobs` may be NULL.
const char *running_work_text(char out[RUNNING_TEXT_SIZE], uint32_t parts, json_t *jobs);
// Names the jobs that a stop of the call's peer is about to end. A peer that doesn't answer delays it by a second.
void running_jobs_warn_of_stop(const struct call *call);

#endif
