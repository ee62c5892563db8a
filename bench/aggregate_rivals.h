// Other people's all-reduce, measured as ours: bench/rivals/{mpi,gloo,pccl,hivemind}_allreduce, installed by
// bench/rivals/collectives.sh. One thread.
#ifndef BENCH_AGGREGATE_RIVALS_H
#define BENCH_AGGREGATE_RIVALS_H

#include <stdbool.h>
#include <stdint.h>

enum { AGGREGATE_RIVALS = 6 };

// "OpenMPI, shared memory"; NULL past the last.
const char *aggregate_rival_name(uint32_t rival);
// Runs `rounds` all-reduces of fp32 among `count` processes after two that don't count; fills `ms` (room for as many),
// returns how many. 0 with `why` where it isn't installed or failed.
uint32_t aggregate_rival_run(uint32_t rival, uint32_t count, uint64_t elements, uint32_t rounds, double *ms,
                             char why[256]);

#endif
