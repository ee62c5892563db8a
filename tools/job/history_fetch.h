// Collection of a cluster's job history: the verb member asks each member for its lines, page by page, and several
// members at a time. One thread.
#ifndef TOOLS_JOB_HISTORY_FETCH_H
#define TOOLS_JOB_HISTORY_FETCH_H

#include "tools/cli/call.h"
#include "tools/job/history_report.h"

bool job_history_is_kept(const struct call *call);  // A peer runs, and its mesh is a cluster.
// Returns the exit status, after printing an error. With 0, call job_history_close.
int job_history_fetch(struct call *call, uint64_t since_s, struct job_history *out);
void job_history_warn(const struct job_history *h);  // names the members whose lines are missing, also with -q

#endif
