// The supervisor as a process: its signals, its children, and its end. One thread.
//
// It changes no signal's action, but blocks them and reads them. So its children ignore the same ones as its caller, as
// under nohup.
//
// With --detach there is a *front*, the supervisor's parent. It waits in the shell's place until the job is submitted,
// and then ends with status 0. Until then, the supervisor dies with it.
#ifndef TOOLS_JOB_PROCESS_H
#define TOOLS_JOB_PROCESS_H

#include <stdbool.h>
#include <sys/types.h>

// Returns the descriptor for job_process_next_signal, or -1 with errno. With a front, it returns only in the child.
int job_process_begin(bool has_front);
int job_process_next_signal(void);         // 0: there is none now
bool job_process_is_ended_by(int number);  // as a process without handlers would be
bool job_process_leave_front(void);        // false: there is none
pid_t job_process_fork(void);              // The child leads a session, and dies with its parent.
void job_process_restore(void);            // gives a child the caller's signals and limits
// `ending` is a status as waitpid gives it.
_Noreturn void job_process_end_alike(int ending);

#endif
