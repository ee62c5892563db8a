// A line of a host's job history: one attempt of one job on that host. It has no arguments. Pure.
//
//   u8 1 | 8 bytes of the job's ID | u32 attempt | id person | u32 number in its sweep | u32 the sweep's jobs |
//   u64 started | u64 ended | u64 GPU time | u32 folded jobs | u8 state | u8 status | u8 percent | u8 GPUs |
//   u64 NVIDIA's GPUs | u64 AMD's GPUs | u8 size, the person's name | u8 size, the job's name
#ifndef NODE_JOB_HISTORY_LINE_H
#define NODE_JOB_HISTORY_LINE_H

#include "core/bytes.h"
#include "core/sign.h"

enum { HISTORY_ID_SIZE = 8, HISTORY_NAME_SIZE = 48, HISTORY_TITLE_SIZE = 96, HISTORY_LINE_BYTES_MAX = 245 };
enum { HISTORY_DAYS = 90, HISTORY_VENDORS = 2, HISTORY_NO_PERCENT = 255 };

// These numbers are stored and sent, and never change.
enum history_state {
    HISTORY_ENDED,  // Its starter hasn't told how.
    HISTORY_DONE,
    HISTORY_FAILED,
    HISTORY_CANCELLED,
    HISTORY_RESTARTED,  // The job has outlived this attempt.
    HISTORY_LOST,       // Its supervisor, its starter or this host's peer went away.
    HISTORY_RUNNING,
    HISTORY_STATES
};

// The facts of a line that only the job's starter knows.
struct history_claim {
    uint32_t number, total;  // in its sweep, and of that sweep's jobs; 0: it has no sweep
    uint8_t state, status;
};

struct history_line {
    uint8_t job[HISTORY_ID_SIZE];  // the lasting ID (registry.h)
    uint32_t attempt;              // It is equal on all hosts of one attempt.
    struct core_id person;
    struct history_claim claim;
    uint64_t started_ms, ended_ms;  // Unix time, by the host's clock. A running job ends now.
    uint64_t gpu_ms;                // summed over its GPUs
    uint32_t folded;                // It is the sum of so many short jobs, and has no ID; 0: it is one attempt.
    uint8_t percent;                // the GPUs' mean utilisation
    uint8_t gpu_count;
    uint64_t gpus[HISTORY_VENDORS];  // a bit for each number in a name such as "nvidia:3"
    char name[HISTORY_NAME_SIZE], title[HISTORY_TITLE_SIZE];
};

extern const char *const history_state_names[HISTORY_STATES];
extern const char *const history_vendor_names[HISTORY_VENDORS];

enum history_state history_state_of(const char *name);  // HISTORY_ENDED for any other text, and for NULL
void history_line_add_gpu(struct history_line *line, const char *device);
void history_line_write(struct writer *w, const struct history_line *line);
// For untrusted bytes. Its texts are plain, and its times are in order and before the year 10000. False: it is invalid.
bool history_line_read(struct slice bytes, struct history_line *out);

#endif
