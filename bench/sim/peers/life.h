// Simulation of a long life (`mycel sim life`): four complete peers make groups, tasks, training runs and proposals,
// one after the other, and forget them. Peers crash, stay away until the others have forgotten what they missed, and
// restart with wrong clocks. Halfway one member floods the others with jobs that never end.
//
// Invariants
//   1. No honest peer's job is refused at its maker, and each ends on all peers that have it.
//   2. A peer neither works, writes nor votes for a job that it has forgotten, in any later life.
//   3. The council decides after the flood.
//   4. State is flat: in the second half no peer holds much more than some peer did in the first.
#ifndef BENCH_SIM_PEERS_LIFE_H
#define BENCH_SIM_PEERS_LIFE_H

#include <stdbool.h>
#include <stdint.h>

// Deliberate faults of the driver, to test the checks.
enum life_break { LIFE_WHOLE, LIFE_KEEPS_ENDED, LIFE_LOSES_TOMBSTONES, LIFE_DROPS_NOTICES };

struct life_options {
    uint64_t seed, jobs;
    enum life_break broken;
};

// The most that one peer has held.
struct life_state {
    uint64_t jobs;   // in memory, resting ones included
    uint64_t bytes;  // on disk, without the council's decisions, which are the mesh's record
};

struct life_report {
    bool failed;
    char what[256];
    uint64_t groups, tasks, runs, proposals, restarts, abandoned, virtual_ms;
    struct life_state halves[2];
};

bool life_run(const struct life_options *options, struct life_report *report);  // false: report->what says why
int life_main(int argc, char **argv);                                           // `mycel sim life ...`: the exit status

#endif
