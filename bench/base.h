// A language model that exists, with the plays as its tokens: what benchmarks of adapters train on.
#ifndef BENCH_BASE_H
#define BENCH_BASE_H

#include "core/bytes.h"
#include "llm/model/data.h"
#include "llm/model/weights.h"

struct model_base;

struct bench_base {
    struct slice file;  // mapped
    struct model_base *base;
    struct model_config config;  // with an adapter of rank 8 on all matrices
    const struct model_weights *weights;
    uint32_t *tokens[2];
    struct dataset data;
};

// The GGUF file at `path`, to learn in `batch` sequences of `context` tokens. False, with the reason on stderr.
bool bench_base_open(struct bench_base *b, const char *path, uint32_t context, uint32_t batch);
void bench_base_close(struct bench_base *b);

#endif
