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
    struct slice bytes[2];  // mapped, in place of tokens
    struct dataset data;
};

// The GGUF file at `path`, to learn in `batch` sequences of `context` tokens. False, with the reason on stderr.
bool bench_base_open(struct bench_base *b, const char *path, uint32_t context, uint32_t batch);
// The same with packed conversations in place of the plays: the files `train` and `held-out` of that folder
// (llm/model/text/documents.h). NULL: the plays.
bool bench_base_open_rows(struct bench_base *b, const char *path, const char *folder, uint32_t context, uint32_t batch);
// The plays in the tokens of that GGUF file. Of `config`, it sets only the vocabulary.
bool bench_base_open_tokens(struct bench_base *b, const char *path);
// The preset `small` and the bytes of the plays, without a file or weights.
bool bench_base_open_small(struct bench_base *b);
void bench_base_close(struct bench_base *b);

#endif
