// Groups of programs that sum vectors (runs/group), as a kind of the simulator: `mycel sim --groups`.
#ifndef BENCH_SIM_PEERS_GROUP_H
#define BENCH_SIM_PEERS_GROUP_H

#include "bench/sim/peers/kind.h"

extern const struct sim_kind sim_group;

#endif
