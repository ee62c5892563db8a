// `bench tokens`: the held-out loss by the tokens read, for one trainer, and for four with dense or sparse updates.
// The trainers take turns in this process, so no network and no other load changes a result. Their settings, scales,
// codes and outer step are those of a run with --epochs on thin lines. It trains the preset `small` on the plays, or
// with --model FILE --data FOLDER an adapter for two epochs (bench/base.h). The part `longer` reads three,
// in the rounds of PCs at 20 Mbit/s. The loss is a mean over tokens, where a run's is one over windows.
// `python3 bench/figures lines` compares the parts.
#ifndef BENCH_TOKENS_H
#define BENCH_TOKENS_H

#include "bench/bench.h"

#define BENCH_TOKENS_PARTS "one dense sparse longer"

int bench_tokens(struct bench *b);

#endif
