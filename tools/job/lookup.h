// Lookup of a job by the first digits of its ID, among this home's records and the jobs that its peer lists.
#ifndef TOOLS_JOB_LOOKUP_H
#define TOOLS_JOB_LOOKUP_H

#include "node/task/ranks/records.h"
#include "tools/cli/client.h"

// Both return an exit status, and have printed the error if it isn't 0.
int job_find(struct call *call, const char *digits, json_t **row);  // The caller releases the row.
int job_find_record(struct call *call, const char *digits, char id[JOB_ID_DIGITS + 1]);

bool job_has_ended(const json_t *row);

#endif
