// The waiter: a small process that keeps a waiting job's turn in place of its Python (node/task/ranks/queue.h).
#ifndef TOOLS_JOB_WAITER_H
#define TOOLS_JOB_WAITER_H

// `mycel job-waiter HOME REQUEST COMMAND..`. It sends the request of ranks_place, again after each restart of the peer.
// Once the job has its places, it becomes the command, with MYCEL_JOB_PLACES="HASH SOCKET". Else it returns the job's
// exit status.
int job_waiter_main(const char *home, const char *request_text, char **command);

#endif
