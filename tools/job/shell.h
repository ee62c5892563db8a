// job shell: a further session in a running job, as ssh's ProxyCommand has one, too. Without an ID it starts a job.
#ifndef TOOLS_JOB_SHELL_H
#define TOOLS_JOB_SHELL_H

#include "tools/job/stream.h"

// Opens the request's stream, and runs its session on the standard streams. It releases the request. Returns the exit
// status of the process there, or else one of ours, after printing the cause.
int shell_run(struct call *call, const struct stream_job *job, json_t *request);
// A shell gets a terminal if its input is one. A command gets none if its output is redirected, which then stays clean.
bool shell_wants_terminal(const struct args *args);

#endif
