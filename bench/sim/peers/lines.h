// Access lines of simulated peers (sim_options.line). Each peer sends and receives bulk data at the line's rate, one
// transfer after the other in each direction. Other messages have their own channel, and don't wait for bulk data.
#ifndef BENCH_SIM_PEERS_LINES_H
#define BENCH_SIM_PEERS_LINES_H

#include "bench/sim/peers/world.h"

// Queues a transfer on both peers' lines, and returns the microseconds until it has arrived.
uint64_t lines_transfer_us(struct world *w, uint32_t from, uint32_t to, uint64_t bytes);

#endif
