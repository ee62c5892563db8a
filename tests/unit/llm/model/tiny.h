// Small language models for tests: a whole GGUF file with a tokenizer of bytes, a few merges and ChatML's tokens, and
// seeded random weights, made in memory.
#ifndef TESTS_UNIT_LLM_MODEL_TINY_H
#define TESTS_UNIT_LLM_MODEL_TINY_H

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/philox.h"
#include "llm/model/files/describe.h"
#include "llm/model/files/draft_layer.h"
#include "llm/model/files/family.h"
#include "llm/model/files/pack.h"
#include "llm/model/files/tensor_names.h"

#define UNUSED __attribute__((unused))

enum {
    TINY_END,    // <|endoftext|>
    TINY_START,  // <|im_start|>
    TINY_STOP,   // <|im_end|>
    TINY_BYTES,  // the 256 bytes, in their order
    TINY_MERGED = TINY_BYTES + 256,
    TINY_VOCAB = TINY_MERGED + 5,
};

// Two layers, four heads of queries on two of keys where they can be shared, four experts where there are any. Rows are
// long enough for Q8_0.
UNUSED static struct model_config tiny_config(enum model_family family)
{
    struct model_config c = families[family]->has;
    memcpy(c.name, "tiny", 5);
    c.layers = 2;
    c.width = 64;
    c.heads = 4;
    c.inner = 96;
    c.vocab = TINY_VOCAB;
    c.context = 256;
    c.batch = 1;
    c.tied = family != FAMILY_LLAMA;
    c.rope_base = 10000;
    c.norm_epsilon = 1e-5f;
    c.family = family;
    c.kv_heads = c.form.positions ? 4 : 2;
    c.head_width = c.head_norms ? 32 : 16;
    if (c.form.window_every) c.form.window = 16, c.form.attention_width = c.form.scaled_embedding ? 16 : 0;
    if (c.form.rope) c.rope_scaling = (struct rope_scaling){4, 1, 32, 64}, c.form.rope_magnitude = 1.25f;
    if (c.form.rope == ROPE_FACTORS) c.rope_scaling = (struct rope_scaling){1, 0, 0, 256};
    if (c.form.attend_every)
        c.form.attend_every = 2, c.form.state_heads = 4, c.form.state_keys = 2, c.form.state_width = 16,
        c.form.state_past = 4;
    if (c.form.attend_every && c.form.experts) c.form.shared = 64;
    if (c.form.lanes) c.form.lanes = 4, c.form.lanes_rank = 32;
    if (c.form.experts) c.form.experts = 4, c.form.experts_used = 2;
    if (c.form.normed_values) {
        c.layers = 4;
        c.form.window_every = 2;
        c.form.attention_width = 1;
        c.form.whole_width = 64;
        c.form.whole_turned = 16;
        c.form.cap = 30;
        if (c.form.experts) c.form.shared = 64, c.form.keys_as_values = true, c.form.whole_keys = 1;
        if (!c.form.experts) c.form.borrow = 2, c.form.borrow_inner = 2 * c.inner, c.form.inputs = 32;
    }
    if (c.form.routes_apart) c.form.route_scale = 1.5f, c.form.dense = 1, c.form.dense_inner = 128, c.form.shared = 96;
    return c;
}

// A file that is written into memory; free(data).
UNUSED static enum core_err tiny_write(void *context, const void *bytes, size_t size)
{
    struct writer *w = context;
    stream_writer_room(w, size);
    write_bytes(w, bytes, size);
    return w->overflowed ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

// A byte in the alphabet of byte-level BPE: itself where it is printable, otherwise U+0100 and what follows.
UNUSED static struct slice tiny_byte(uint32_t byte, uint8_t out[2])
{
    uint32_t point = 0x100;
    for (uint32_t b = 0; b <= byte; b++) {
        const bool plain = (b > 0x20 && b < 0x7f) || (b > 0xa0 && b != 0xad);
        if (b == byte)
            point = plain ? b : point;
        else if (!plain)
            point++;
    }
    if (point < 0x80) {
        out[0] = (uint8_t)point;
        return (struct slice){out, 1};
    }
    out[0] = (uint8_t)(0xc0 | point >> 6);
    out[1] = (uint8_t)(0x80 | (point & 63));
    return (struct slice){out, 2};
}

static const char *const tiny_specials[] = {"<|endoftext|>", "<|im_start|>", "<|im_end|>"};
static const char *const tiny_merged[] = {"th", "the", "\xc4\xa0the", "an", "and"};  // U+0120 is the space
static const char *const tiny_merges[] = {"t h", "th e", "\xc4\xa0 the", "a n", "an d"};

UNUSED static void tiny_put_tokenizer(struct gguf_writer *w)
{
    gguf_put_word(w, "tokenizer.ggml.model", "gpt2");
    gguf_put_word(w, "tokenizer.ggml.pre", "smollm");
    gguf_put_array(w, "tokenizer.ggml.tokens", GGUF_TEXT, TINY_VOCAB);
    for (uint32_t i = 0; i < TINY_VOCAB; i++) {
        uint8_t byte[2];
        const char *word = i < TINY_BYTES ? tiny_specials[i] : i >= TINY_MERGED ? tiny_merged[i - TINY_MERGED] : "";
        gguf_add_text(w, *word ? (struct slice){(const uint8_t *)word, strlen(word)} : tiny_byte(i - TINY_BYTES, byte));
    }
    gguf_put_array(w, "tokenizer.ggml.token_type", GGUF_I32, TINY_VOCAB);
    for (uint32_t i = 0; i < TINY_VOCAB; i++) gguf_add_i32(w, i < TINY_BYTES ? 3 : 1);
    gguf_put_array(w, "tokenizer.ggml.merges", GGUF_TEXT, 5);
    for (uint32_t i = 0; i < 5; i++)
        gguf_add_text(w, (struct slice){(const uint8_t *)tiny_merges[i], strlen(tiny_merges[i])});
    gguf_put_whole(w, "tokenizer.ggml.bos_token_id", TINY_START);
    gguf_put_whole(w, "tokenizer.ggml.eos_token_id", TINY_STOP);
    gguf_put_flag(w, "tokenizer.ggml.add_bos_token", false);
    gguf_put_word(
        w, "tokenizer.chat_template",
        "{% for message in messages %}{{'<|im_start|>' + message['role'] + '\n' + message['content'] + "
        "'<|im_end|>' + '\n'}}{% endfor %}{% if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% endif %}");
}

// Numbers up to 1 / sqrt(columns), of norms and of what divides from 0.5 to 1.5, of what decays below 0.
UNUSED static void tiny_fill(struct rng *r, const struct place *p, float *out)
{
    const bool norm = p->vector && (strstr(p->gguf, "norm") || p->spread.in_config || p->decays);
    float scale = 1;
    while (scale * scale * (float)p->columns > 1 && !p->vector) scale /= 2;
    for (size_t i = 0; i < (size_t)p->rows * p->columns; i++) {
        const float number = (float)(int32_t)rng_u32(r) * 0x1p-31f;
        out[i] = norm ? 1 + number / 2 : number * scale;
        if (p->decays) out[i] = -out[i];
    }
}

// The file's bytes, to be freed; matrices in `type`, vectors in fp32. `next`: with the layer that guesses further
// ahead.
UNUSED static struct slice tiny_model_with(const struct model_config *config, enum hip_weight_type type, uint64_t seed,
                                           bool next)
{
    struct gguf_writer w = {0};
    struct writer file = {0};
    struct rng r = rng_from(seed, 0);
    const uint32_t model = tensor_names_count(config), count = model + (next ? draft_layer_count(config) : 0);
    if (next)
        draft_layer_describe(config, &w);
    else
        describe_put(config, &w);
    describe_put_type(type, &w);
    tiny_put_tokenizer(&w);
    describe_put_factors(config, &w);
    for (uint32_t i = 0; i < count; i++) {
        const struct place p = i < model ? tensor_names_at(config, i) : draft_layer_at(config, i - model);
        describe_put_place(&p, p.exact ? HIP_WEIGHT_F32 : type, &w);
    }
    check(gguf_write_head(&w, tiny_write, &file) == CORE_ERR_OK);
    check(describe_write_factors(config, tiny_write, &file) == CORE_ERR_OK);
    for (uint32_t i = 0; i < count; i++) {
        const struct place p = i < model ? tensor_names_at(config, i) : draft_layer_at(config, i - model);
        const enum hip_weight_type form = p.exact ? HIP_WEIGHT_F32 : type;
        const uint32_t numbers_count = p.rows * p.columns;
        const size_t size = hip_weight_row_size(form, p.columns) * p.rows;
        float *numbers = malloc(numbers_count * sizeof *numbers);
        uint8_t *bytes = malloc(size);
        check(numbers && bytes);
        tiny_fill(&r, &p, numbers);
        check(pack_numbers(form, numbers, numbers_count, bytes));
        check(tiny_write(&file, bytes, size) == CORE_ERR_OK);
        check(gguf_end_data(size, tiny_write, &file) == CORE_ERR_OK);
        free(numbers);
        free(bytes);
    }
    gguf_writer_free(&w);
    return (struct slice){file.data, file.size};
}

UNUSED static struct slice tiny_model(const struct model_config *config, enum hip_weight_type type, uint64_t seed)
{
    return tiny_model_with(config, type, seed, false);
}

#endif
