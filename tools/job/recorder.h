// The supervisor's bookkeeping: it writes a job's record (node/task/ranks/records.h), and keeps the job registered with
// its peer, also across that one's restarts (registry.h beside it). No failure here ends a job. One thread.
#ifndef TOOLS_JOB_RECORDER_H
#define TOOLS_JOB_RECORDER_H

#include "client/control.h"
#include "node/home/home.h"
#include "node/overview/curves.h"
#include "node/task/ranks/records.h"
#include "tools/job/output_log.h"

enum { RECORDER_EARLY_BYTES = 1 << 16, JOB_CANCELLED_STATUS = 130 };

struct recorder {
    char home[HOME_PATH_SIZE];
    json_t *row;    // NULL: the job isn't submitted yet
    json_t *facts;  // as the peer gets them
    json_t *figures;
    struct curves curves;
    struct output_log log;  // Its folder is -1 if the job has no record.
    struct control_client peer;
    uint64_t connect_ms, save_ms;
    char cancelled_by[64];  // "": nobody
    size_t early_size;
    uint8_t early[RECORDER_EARLY_BYTES];  // the output before the submission
};

struct recorder *recorder_new(void);  // It lives as long as the process.
// Registers the job and begins its record. Returns the answer for the command: `id` and `job_number`, or an `error`, or
// all three if only the record has failed.
json_t *recorder_submit(struct recorder *r, const json_t *submission);
void recorder_add_output(struct recorder *r, struct slice data);
void recorder_take_note(struct recorder *r, const json_t *note);  // python/mycel/_ranks/_recorder.py has the notes
// Reads the peer's news, or connects again. True: the job is cancelled, and only a signal can tell its command.
bool recorder_hear_peer(struct recorder *r);
// Records the end. `cause` may be NULL, and then is the command's last one.
void recorder_end(struct recorder *r, int status, const char *cause);

#endif
