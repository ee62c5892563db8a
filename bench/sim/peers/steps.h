// Simulation of steps over resident shards (`mycel sim steps`, sched/steps). One caller runs a loop of steps of every
// kind, while messages get lost, peers crash, stall, join and withdraw, and holders drop shards. Each total must be
// the checker's, which adds each shard once, in integers. After the caller's end no peer may hold anything.
#ifndef BENCH_SIM_PEERS_STEPS_H
#define BENCH_SIM_PEERS_STEPS_H

#include <stdbool.h>
#include <stdint.h>

enum sim_steps_script {
    SIM_STEPS_MIXED,  // all of the following, two at a time, and a loader, a map over a list and shared arrays
    SIM_STEPS_SUMS,   // totals over one collection
    SIM_STEPS_CHAIN,  // each step reads the output of the one before
    SIM_STEPS_PARTS,  // numbered parts, without a collection
};

// One thing that goes wrong on purpose, from the third step on.
enum sim_steps_trouble {
    SIM_STEPS_NO_TROUBLE,
    SIM_STEPS_CHANGED_ARRAY,  // the caller changes its array, and a holder crashes
    SIM_STEPS_BAD_SHARD,      // shard 5 crashes every worker
    SIM_STEPS_DEADLY_SHARD,   // shard 5 crashes every peer but the leader, which lends nothing
    SIM_STEPS_JOINER,         // the last peer joins
    SIM_STEPS_CRASH,          // the last peer crashes three steps before the end
};

struct sim_steps_options {
    uint64_t seed;
    uint32_t nodes, shards, steps;
    uint32_t width;          // numbers in a value
    uint32_t work_bytes;     // of a step's arguments
    uint32_t sites;          // 60 ms apart; 0: one
    uint32_t shard_us;       // time of a shard on one slot
    uint32_t fast;           // peer 1 is so many times as fast; 0: as all
    uint64_t memory;         // bytes that each peer lends; 0: plenty. A shard has 1 MiB
    uint64_t (*heap)(void);  // bytes that the process has allocated; may be NULL
    bool faults;
    enum sim_steps_script script;
    enum sim_steps_trouble trouble;
};

struct sim_steps_report {
    bool failed;
    char what[256];
    uint32_t given_up;        // steps that failed by name, and that the caller repeated
    uint32_t outcome, shard;  // the failure that ended a run without faults (enum steps_outcome)
    uint64_t needed, available;
    uint64_t ran, fetched;  // shards, including repeated ones
    uint32_t members;       // whose shards counted in the last step
    // Of the last step.
    uint64_t step_us, step_bytes, leader_messages, value_bytes;
    uint64_t crossed_down, crossed_up;  // bytes that left the leader's site, and that entered it
    uint64_t heap_early, heap_late;     // most bytes allocated, in the first and in the last third of the steps
    uint64_t most_held;                 // shards, by one peer
};

// False, with `what`, if a check failed.
bool sim_steps_run(const struct sim_steps_options *options, struct sim_steps_report *report);
int sim_steps_main(int argc, char **argv);

#endif
