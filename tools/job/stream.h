// Client of a running job's streams (python/mycel/_ranks/_access). The job's attempt listens on a Unix socket in its
// record, and both ends check that the other is of their own user. The functions block; one thread.
//
//   client --request--> attempt    one line of JSON, with `open`, and optionally the name of a `host`
//          <--answer---            one line, with `host`, or with an `error` and an exit `status`
//          <--frames-->            of a session (session_frames.h)
//
//   `open`    further fields                         the stream leads to
//   command   `words` in hex; `terminal`, or null    a further process, or without words the user's shell
//   main      `terminal`, or null                    the job's own command, which waits for it. A refusal has no answer
//   ssh                                              the host's sshd
//   port      `port`, and a connected socket         that port. The attempt takes the socket over, and doesn't answer
//   nothing                                          The answer also has `is_local`: the host is this machine
#ifndef TOOLS_JOB_STREAM_H
#define TOOLS_JOB_STREAM_H

#include <jansson.h>
#include <limits.h>

#include "node/job/records.h"
#include "tools/cli/call.h"

#define STREAM_SOCKET "streams"  // in the record

enum { STREAM_FAILED = 255 };  // the exit status after a failure of ours, as of ssh

// Sends the request, which it releases, with the descriptor `passed` unless that is -1. Returns the socket, or -1 if no
// attempt listens in that record.
int stream_request(const char *record, json_t *request, int passed);
json_t *stream_read_answer(int socket);  // NULL: the attempt has ended. Its texts are safe for a terminal.

// ---- for commands. They return an exit status, and have printed the error if it isn't 0 ----

// A job that this user has started with this home.
struct stream_job {
    char id[JOB_ID_SIZE];
    char record[PATH_MAX];
};

int stream_find_job(struct call *call, const char *digits, struct stream_job *job);
bool stream_job_has_ended(const struct call *call, const struct stream_job *job);
// Waits until the job runs, and opens a stream. It releases the request, and the caller the answer.
int stream_open(struct call *call, const struct stream_job *job, json_t *request, int *socket, json_t **answer);

#endif
