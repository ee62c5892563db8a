// Runs seeds in several processes: each runs every n-th seed. Results return through pipes and are delivered in order,
// so that the output doesn't depend on the number of processes. If a process dies, only its current seed is lost.
#ifndef BENCH_SIM_PEERS_JOBS_H
#define BENCH_SIM_PEERS_JOBS_H

#include <stddef.h>
#include <stdint.h>

struct jobs {
    uint64_t count;    // seeds, by index
    uint64_t workers;  // maximum number of processes; 1: runs in this process
    size_t size;       // bytes of a result
    void (*run)(void *context, uint64_t index, void *result);
    // Takes a result; NULL: the process died.
    void (*take)(void *context, uint64_t index, const void *result);
    void *context;
};

enum { JOBS_WORKERS_MAX = 64 };

void jobs_run(const struct jobs *jobs);

#endif
