// A batch over a small model, and questions to it.
#ifndef TESTS_UNIT_LLM_MODEL_ASKED_BATCH_H
#define TESTS_UNIT_LLM_MODEL_ASKED_BATCH_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/answer/batch.h"
#include "llm/model/files/base.h"
#include "llm/model/text/tokenizer.h"
#include "unit/llm/model/tiny.h"

struct fixture {
    struct slice file;
    struct model_base *base;
    struct tokenizer *tokenizer;
    struct hip_device *device;
};

UNUSED static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    const struct model_config tiny = tiny_config(FAMILY_LLAMA);
    char why[CONFIG_WHY_SIZE];
    f->file = tiny_model(&tiny, HIP_WEIGHT_Q8_0, 3);
    assert_int_equal(model_base_open(&f->base, f->file, why), CORE_ERR_OK);
    assert_int_equal(tokenizer_open(&f->tokenizer, model_base_file(f->base), why), CORE_ERR_OK);
    assert_int_equal(hip_device_open("cpu", NULL, &f->device), CORE_ERR_OK);
    return 0;
}

UNUSED static int teardown(void **state)
{
    struct fixture *f = *state;
    hip_device_close(f->device);
    tokenizer_close(f->tokenizer);
    model_base_close(f->base);
    free((void *)(uintptr_t)f->file.data);
    free(f);
    return 0;
}

UNUSED static struct batch *open_batch_kept(const struct fixture *f, uint64_t memory_bytes, enum hip_kept kept)
{
    struct batch *b;
    const struct batch_options options = {.reader = {.config = model_base_config(f->base),
                                                     .weights = model_base_weights(f->base),
                                                     .profile = HIP_PROFILE_ANSWER_Q8,
                                                     .kv_type = kept},
                                          .tokenizer = f->tokenizer,
                                          .memory_bytes = memory_bytes};
    assert_int_equal(batch_open(&b, f->device, &options), CORE_ERR_OK);
    return b;
}

UNUSED static struct batch *open_batch(const struct fixture *f, uint64_t memory_bytes)
{
    return open_batch_kept(f, memory_bytes, HIP_KEPT_F32);
}

UNUSED static struct question ask(const struct fixture *f, const char *text, uint64_t seed, uint32_t wanted)
{
    struct question q = {
        .max_tokens = wanted, .allowance = wanted, .sampling = {.temperature = 1, .top_p = 0.95f, .seed = seed}};
    size_t count;
    assert_int_equal(
        tokenizer_encode(f->tokenizer, (struct slice){(const uint8_t *)text, strlen(text)}, false, &q.tokens, &count),
        CORE_ERR_OK);
    q.prompt = (uint32_t)count;
    q.tokens = realloc(q.tokens, (count + wanted) * sizeof *q.tokens);
    assert_non_null(q.tokens);
    return q;
}

#endif
