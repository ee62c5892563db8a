// A sweep's ledger: the state of each of its jobs, as the sum of the events in its record (events.h). One thread.
//
//   jobs.json   [[KEY, NAME], ..], in the order of the jobs' numbers. A key stands for a job's command line. A later
//               command only appends to the list
//   "job"       an event with a `job`'s number, its `state`, and after its end its `status`
//   "queued"    these `jobs` wait again
//   "ended", "resumed"   all that wait or run are cancelled
#ifndef TOOLS_JOB_SWEEP_LEDGER_H
#define TOOLS_JOB_SWEEP_LEDGER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define SWEEP_LIST        "jobs.json"
#define SWEEP_CANCEL_LIST "cancel-jobs"  // Commands append the numbers of the jobs to cancel, a line each.

enum sweep_state { SWEEP_WAITING, SWEEP_RUNNING, SWEEP_DONE, SWEEP_FAILED, SWEEP_CANCELLED, SWEEP_STATES };

// It starts zeroed.
struct sweep_ledger {
    json_t *list;  // as in jobs.json
    struct sweep_entry {
        uint8_t state, status;
    } * entries;  // The first is that of job 1.
    uint32_t count, counts[SWEEP_STATES];
    FILE *events;
};

extern const char *const sweep_state_names[SWEEP_STATES];

bool sweep_ledger_open(struct sweep_ledger *l, const char *home, const char *id);  // false: the record is no sweep's
void sweep_ledger_update(struct sweep_ledger *l);                                  // reads the new events
void sweep_ledger_close(struct sweep_ledger *l);
void sweep_ledger_grow(struct sweep_ledger *l);  // after the list has: its new jobs wait
void sweep_ledger_set(struct sweep_ledger *l, uint32_t number, enum sweep_state state, int status);
void sweep_ledger_cancel_open(struct sweep_ledger *l);  // those that wait or run
enum sweep_state sweep_state_of(const char *name);      // SWEEP_STATES: there is none
json_t *sweep_ledger_counts(const struct sweep_ledger *l);
const char *sweep_ledger_name(const struct sweep_ledger *l, uint32_t number);

#endif
