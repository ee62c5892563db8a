// `bench profiles`: the held-out loss on the plays in repro-int8, beside repro-fp32 with the same seed, after each
// quarter of a run. Every model is scored in repro-fp32. The parts train from nothing, with seeds 1 to 3 or --seed;
// `whole` and `adapter` go on from --model FILE, and an adapter is also trained in lesson-q8.
#ifndef BENCH_PROFILES_H
#define BENCH_PROFILES_H

#include "bench/bench.h"

#define BENCH_PROFILES_PARTS "small 3m 10m 16-trainers whole adapter"

int bench_profiles(struct bench *b);

#endif
