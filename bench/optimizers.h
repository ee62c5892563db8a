// `bench optimizers`: the held-out loss on the plays after a run with Muon's defaults, beside a run of AdamW's that
// reads 1 / 0.6 times as many tokens. Each run has its own whole schedule. The part `12m` needs the tokenizer of
// --model FILE, which may be a GGUF file without weights.
#ifndef BENCH_OPTIMIZERS_H
#define BENCH_OPTIMIZERS_H

#include "bench/bench.h"

#define BENCH_OPTIMIZERS_PARTS "small 8-trainers 12m plain"

int bench_optimizers(struct bench *b);

#endif
