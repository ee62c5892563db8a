// Reports on the job history of a cluster: its hosts' lines as rows of jobs, as sums of use, and as each GPU's time
// line (docs/reference/json.md, job). A line is its host's own word. Pure.
//
// A *job* is the lines with one person's key, one ID and one number in a sweep. Its last attempt gives its state and
// its GPUs. A sweep's jobs count singly in the sums, and are one row.
#ifndef TOOLS_JOB_HISTORY_REPORT_H
#define TOOLS_JOB_HISTORY_REPORT_H

#include <jansson.h>

#include "node/job/history_line.h"

enum { HISTORY_SPANS_PER_PERIOD = 500 };  // A time line merges spans that are shorter than this part of it.

struct history_item {
    struct history_line line;
    uint32_t host;  // its index in `members`
};

// Set `members`, and zero the rest. The reports reorder the items.
struct job_history {
    json_t *members;  // rows of the verb peers
    json_t *silent;   // {peer, id, cause} for each member whose lines are missing, or some of them
    struct history_item *items;
    size_t count, capacity;
    json_t *names;  // of persons, by their keys; made by the first report
};

// Adds the lines of a member's untrusted answer, and gives the position of its next page, or 0. False: it is invalid.
bool job_history_add_page(struct job_history *h, uint32_t host, const json_t *answer, uint64_t *next);
void job_history_close(struct job_history *h);

// The caller releases each result.
json_t *job_history_rows(struct job_history *h);  // The job that ended last is the last one.
// {usage, people, hosts}. Only the time from `since_ms` on counts.
json_t *job_history_usage(struct job_history *h, uint64_t since_ms);
json_t *job_history_gpus(struct job_history *h, uint64_t since_ms, uint64_t until_ms);

// ---- for the reports ----
const char *job_history_name(struct job_history *h, const struct core_id *person);
void job_history_sort(struct job_history *h, int (*compare)(const void *, const void *));
int history_compare_jobs(const struct history_item *a, const struct history_item *b);  // 0: they are of one job

// A mean utilisation, weighted by GPU time. Zeroed at first.
struct history_mean {
    double percent_ms, measured_ms;
};

void history_mean_add(struct history_mean *mean, const struct history_line *line, double gpu_ms);
json_t *history_mean_json(struct history_mean mean);  // from 0 to 1, or null

#endif
