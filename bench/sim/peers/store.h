// Simulation of replica placement (`mycel sim store`, mesh/store/keep/keep.h) over virtual days, while peers leave
// permanently and others join. An object may be lost only if all peers with a copy left before a new copy could be
// made.
#ifndef BENCH_SIM_PEERS_STORE_H
#define BENCH_SIM_PEERS_STORE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"

struct store_options {
    uint64_t seed;
    uint32_t nodes, hosts, sites;  // hosts 0: each on its own
    uint32_t objects, days;
    uint32_t copies;        // of each object
    uint32_t leaving;       // percent of the peers leave each day
    uint32_t room_percent;  // space offered by the peers, in percent of the size of all copies
    uint64_t size;          // bytes of an object
    uint64_t bytes_per_ms;  // speed of copying
};

struct store_report {
    bool failed;
    char what[256];
    uint64_t left;                          // peers
    uint64_t copied, moved;                 // copies made, and those after the first 15 minutes
    uint64_t lost;                          // lost objects, each one unavoidable
    double expected;                        // losses, by the formula of docs/store.md
    double copies_mean;                     // of an object at the end
    uint64_t repair_ms_p50, repair_ms_max;  // from the loss of a copy until there were enough again
    uint64_t events;
    struct core_hash trace;
};

// False, with `what`, if a check failed.
bool store_run(const struct store_options *options, struct store_report *report);
int store_main(int argc, char **argv);

#endif
