// `bench step`: a training step of the presets in milliseconds, tokens a second and GFLOP/s, on 1 thread and on 2 (or
// on 1 and --threads). With --compare on 2 (or --threads) alone, in turns with PyTorch, eager and compiled, and JAX:
// the same shapes, the same optimiser, so the same FLOPs. With --model FILE an adapter of a language model instead, 4
// windows of 256 tokens a step, and the most memory held, beside PyTorch with PEFT on the dequantised model.
// The first figure is that of the default profile, and the others stand beside it. The model of 100M runs only if it is
// named, with 2 windows a step, or with --full 16.
#ifndef BENCH_STEP_H
#define BENCH_STEP_H

#include "bench/bench.h"

#define BENCH_STEP_PARTS "small baby 100m"

int bench_step(struct bench *b);

#endif
