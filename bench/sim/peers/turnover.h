// Simulation of ephemeral members (`mycel sim ephemeral`): batch jobs of one to four complete peers come and go around
// five lasting ones. Each peer stores an object, some make a task, and all work on the tasks. A job ends by leaving or
// is killed, all its peers at once. The lasting members make tasks and proposals. Inventories reach every peer at once.
//
// Invariants
//   1. Every object that a lasting member had when its owner went is named by one, and on two, 31 days after the end.
//      An owner that leaves has waited for that.
//   2. All peers write the same value for a height. All parts of every task count, and every proposal closes.
//   3. No ephemeral member votes.
//   4. A lasting member lists only the members of the last eleven minutes, and at the end only the five.
#ifndef BENCH_SIM_PEERS_TURNOVER_H
#define BENCH_SIM_PEERS_TURNOVER_H

#include <stdbool.h>
#include <stdint.h>

// Deliberate faults, to test the checks.
enum turnover_break { TURNOVER_WHOLE, TURNOVER_INHERITS_NOTHING, TURNOVER_UNMARKED, TURNOVER_NEVER_FORGETS };

struct turnover_options {
    uint64_t seed, count;  // count: ephemeral members
    enum turnover_break broken;
};

struct turnover_report {
    bool failed;
    char what[256];
    uint64_t left, killed;
    uint64_t objects, early;  // early: their owners were killed before a copy was made
    uint64_t tasks, proposals, decisions;
    uint64_t listed_most, jobs_most;  // on a lasting member
    uint64_t virtual_ms;
};

bool turnover_run(const struct turnover_options *options, struct turnover_report *report);  // false: see report->what
int turnover_main(int argc, char **argv);  // `mycel sim ephemeral ...`: the exit status

#endif
