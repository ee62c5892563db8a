// `bench units`: the held-out loss of a public run with 1, 16 and 64 units a round, after equal rounds. This process
// computes each unit once, by the product's own unit and step, with a tiny model of bytes on the plays. Every machine
// gets the same bits. --full takes the published number of rounds, and else a tenth. Smaller is better.
//   search    each number of units tries the same outer rates and momenta, and then the best pair at other inner rates
//   defaults  one unit keeps that search, while 1, 16, 64 and a jumping number get the outer step's defaults
//   wider     the same as `defaults`, with a larger model and longer rounds
#ifndef BENCH_UNITS_H
#define BENCH_UNITS_H

#include "bench/bench.h"

#define BENCH_UNITS_PARTS "search defaults wider"

int bench_units(struct bench *b);

#endif
