// Run scheduler: several runs on one peer take turns, and this decides which one begins its next unit of work (a
// round's training). Each peer decides for itself.
//
//   RESTS --could begin a unit--> WANTS --turn_next gives it the turn--> WORKS --the unit is done--> RESTS
//
// Next is the run whose units took the least of this peer's time, divided by its weight (start-time fair queueing, as
// in sched/fair.h). If that run rests, the others wait for it for at most TURN_PATIENCE_MS. A run thus keeps its turn
// during the short break between two rounds; if it waits longer for other peers, other runs use the time.
//
// Peers need not agree on an order. A unit that has begun ends, whatever other peers do, and a run waits only for its
// members' units. Therefore no two runs can wait for each other, in whatever order each peer takes them.
//
// Invariants
//   1. No unit begins while another one works on this peer. The exception is a run that was given its turn earlier and
//      wasn't ready then.
//   2. No run starves: a run in WANTS is next once each other run has had as much time for its weight, give or take a
//      unit. A run can't save up time: a new or returning run begins at the level of the others.
//   3. No run holds a turn without using it: after TURN_PATIENCE_MS the next run gets a turn, too.
// Pure; one owner, one thread.
#ifndef RUNS_RUN_SCHEDULER_H
#define RUNS_RUN_SCHEDULER_H

#include <stdbool.h>
#include <stdint.h>

enum turn_need { TURN_RESTS, TURN_WANTS, TURN_WORKS };
enum { TURN_PATIENCE_MS = 1000, TURN_WEIGHT_MAX = 64 };

// State of one run, zero at first.
struct turn {
    enum turn_need need;
    bool given;         // it may begin
    uint64_t since_ms;  // time of the last change of `need`, or of `given`
    uint64_t used;      // its share of time: milliseconds, times TURN_WEIGHT_MAX, divided by its weight
    uint64_t took_ms;   // duration of its last unit
};

// Sets what the run needs now. All runs share `served`: the value of `used` with which the latest unit began.
void turn_needs(struct turn *t, enum turn_need need, uint32_t weight, uint64_t *served, uint64_t now_ms);
// Gives the next run its turn, and returns it. NULL: there is none yet; then call again at `wake_ms` at the latest.
struct turn *turn_next(struct turn *const *turns, uint32_t count, uint64_t now_ms, uint64_t *wake_ms);

#endif
