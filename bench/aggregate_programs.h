// Programs that take the mean of a vector of fp32 through their peers, as a user's programs do: peers of `mycel lab
// up`, a process with libmycel for each, a group. Elements are normally distributed, since the time of an exact sum
// depends on their exponents. One thread.
#ifndef BENCH_AGGREGATE_PROGRAMS_H
#define BENCH_AGGREGATE_PROGRAMS_H

#include <stdbool.h>
#include <stdint.h>

#include "bench/bench.h"

enum { AGGREGATE_PROGRAMS_MAX = 16, AGGREGATE_ROUNDS_MAX = 64 };

struct aggregate_programs;
struct lab_hosts;

struct aggregate_order {
    uint64_t elements;
    uint32_t rounds;  // after two that don't count
    bool shared;      // vectors lie in memory of mycel_alloc; else in that of malloc
    bool kill;        // the last peer is killed as the last round begins, which ends the group
};

// Starts `count` peers and programs; `hosts` NULL: on this machine's loopback. NULL, with the reason said, where they
// don't all come.
struct aggregate_programs *aggregate_programs_open(struct bench *b, uint32_t count, const struct lab_hosts *hosts);
void aggregate_programs_close(struct aggregate_programs *p);
// Fills `ms`, each from the first program's call until the last one's has returned. `cpu_ms` gets the processor time of
// all peers and programs for one round. False: a call failed, or a mean wasn't exact.
bool aggregate_programs_run(struct aggregate_programs *p, const struct aggregate_order *order, double *ms,
                            double *cpu_ms);

#endif
