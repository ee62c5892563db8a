// The supervisor of a job: a small process that is the parent of the job's command (python/mycel/_ranks). It passes
// signals in and output out, records the job (recorder.h), and ends as the command does.
//
//   shell --> [front] --> supervisor --> command --> agent --> this machine's ranks
//
// The command's stdout and stderr are pseudo-terminals where the user's are terminals, and pipes otherwise. It reads
// the user's stdin itself. Its notes come as lines of JSON, on the socket that MYCEL_JOB_NOTES names. There is a *front*
// only with --detach: it waits in the shell's place until the job is submitted, and then ends with status 0.
//
//   planning --"submit"--> submitted --"detach"--> detached        the command's end ends each state
//
// Invariants
//   1. A job has an ID and a record only once it is submitted, so usage errors, refusals and dry runs leave none.
//   2. A child leads its own session, so each signal reaches it once, through its parent.
//   3. The command dies with the supervisor, and the supervisor with the front unless it is detached.
#ifndef TOOLS_JOB_SUPERVISOR_H
#define TOOLS_JOB_SUPERVISOR_H

#include <stdbool.h>

// Returns only in the process that is to become the command. False with errno: there is no such process.
bool supervisor_start(bool may_detach);

#endif
