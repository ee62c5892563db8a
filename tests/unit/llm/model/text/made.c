#include <stdio.h>
#include <string.h>

#include "unit/llm/model/text/parts.h"

struct slice of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static void put(struct writer *w, const char *text)
{
    write_u64(w, strlen(text));
    write_bytes(w, text, strlen(text));
}

static void put_text(struct writer *w, const char *name, const char *value)
{
    put(w, name);
    write_u32(w, GGUF_TEXT);
    put(w, value);
}

static void put_texts(struct writer *w, const char *name, const struct slice *list, uint32_t count)
{
    put(w, name);
    write_u32(w, GGUF_ARRAY);
    write_u32(w, GGUF_TEXT);
    write_u64(w, count);
    for (uint32_t i = 0; i < count; i++) {
        write_u64(w, list[i].size);
        write_bytes(w, list[i].data, list[i].size);
    }
}

struct gguf *file_of(const struct tokenizer_keys *keys, const char *kind, const char *template, uint8_t *bytes,
                     size_t capacity)
{
    struct writer w = writer_over(bytes, capacity);
    const struct vocabulary_keys *v = &keys->vocabulary;
    char pre[32];
    snprintf(pre, sizeof pre, "%.*s", (int)keys->pre.size, (const char *)keys->pre.data);
    write_bytes(&w, "GGUF", 4);
    write_u32(&w, 3);
    write_u64(&w, 0);
    write_u64(&w, 6u + (*template != 0) + (v->scores != NULL));
    put_text(&w, "tokenizer.ggml.model", kind);
    put_text(&w, "tokenizer.ggml.pre", pre);
    if (*template) put_text(&w, "tokenizer.chat_template", template);
    put_texts(&w, "tokenizer.ggml.tokens", v->tokens, v->token_count);
    put_texts(&w, "tokenizer.ggml.merges", v->merges, v->merge_count);
    if (v->scores) {
        put(&w, "tokenizer.ggml.scores");
        write_u32(&w, GGUF_ARRAY);
        write_u32(&w, GGUF_F32);
        write_u64(&w, v->token_count);
        write_bytes(&w, v->scores, v->token_count * sizeof *v->scores);
    }
    put(&w, "tokenizer.ggml.token_type");
    write_u32(&w, GGUF_ARRAY);
    write_u32(&w, GGUF_I32);
    write_u64(&w, v->token_count);
    for (uint32_t i = 0; i < v->token_count; i++) write_u32(&w, v->types[i]);
    put(&w, "tokenizer.ggml.bos_token_id");
    write_u32(&w, GGUF_U32);
    write_u32(&w, keys->begin);
    while (w.size % 32) write_u8(&w, 0);
    assert_false(w.overflowed);
    struct gguf *file;
    char why[CONFIG_WHY_SIZE] = "";
    enum core_err err = gguf_open(&file, (struct slice){bytes, w.size}, why);
    assert_string_equal(why, "");
    assert_int_equal(err, CORE_ERR_OK);
    return file;
}

struct gguf *byte_model(const char *template, struct tokenizer **tokenizer)
{
    static const char *const control[] = {"<|im_start|>",
                                          "<|im_end|>",
                                          "<|begin_of_text|>",
                                          "<|start_header_id|>",
                                          "<|end_header_id|>",
                                          "<|eot_id|>",
                                          "<s>",
                                          "[INST]",
                                          "[/INST]",
                                          "</s>",
                                          "<|endoftext|>"};
    enum { CONTROLS = sizeof control / sizeof control[0], COUNT = 256 + CONTROLS };
    static char spelled[256][4];
    static uint8_t bytes[1 << 15];
    static struct gguf *file;
    static struct tokenizer *made;
    struct slice tokens[COUNT];
    uint8_t types[COUNT];
    for (uint32_t b = 0, next = 0x100; b < 256; b++) {
        const bool plain = (b > 0x20 && b < 0x7f) || (b > 0xa0 && b != 0xad);
        const uint32_t point = plain ? b : next++;
        snprintf(spelled[b], sizeof spelled[b], point < 0x80 ? "%c" : "%c%c",
                 point < 0x80 ? (int)point : (int)(0xc0 | point >> 6), (int)(0x80 | (point & 0x3f)));
        tokens[b] = of(spelled[b]);
        types[b] = TOKEN_NORMAL;
    }
    for (uint32_t i = 0; i < CONTROLS; i++) {
        tokens[256 + i] = of(control[i]);
        types[256 + i] = TOKEN_CONTROL;
    }
    const struct tokenizer_keys keys = {.vocabulary = {.tokens = tokens, .types = types, .token_count = COUNT},
                                        .pre = of("gpt-2"),
                                        .begin = TOKEN_NONE};
    tokenizer_close(made);
    gguf_close(file);
    file = file_of(&keys, "gpt2", template, bytes, sizeof bytes);
    char why[CONFIG_WHY_SIZE] = "";
    assert_int_equal(tokenizer_open(&made, file, why), CORE_ERR_OK);
    *tokenizer = made;
    return file;
}
