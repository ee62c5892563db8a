#include "llm/model/files/bytes_keys.h"

#include <stdlib.h>

#include "llm/model/files/describe.h"

// Byte-level BPE writes printable bytes as themselves, the others as U+0100 and up.
static void put_bytes(struct gguf_writer *w)
{
    uint32_t next = 0x100;
    for (uint32_t byte = 0; byte < CONFIG_VOCAB; byte++) {
        const bool plain = (byte > 0x20 && byte < 0x7f) || (byte > 0xa0 && byte != 0xad);
        const uint32_t point = plain ? byte : next++;
        const uint8_t two[] = {(uint8_t)(0xc0 | point >> 6), (uint8_t)(0x80 | (point & 63))}, one = (uint8_t)point;
        gguf_add_text(w, point < 0x80 ? (struct slice){&one, 1} : (struct slice){two, 2});
    }
}

enum core_err bytes_keys_open(struct bytes_keys *out, const struct model_config *config, char *why)
{
    struct gguf_writer w = {0};
    describe_put(config, &w);
    gguf_put_word(&w, "tokenizer.ggml.model", "gpt2");
    gguf_put_word(&w, "tokenizer.ggml.pre", "gpt-2");
    gguf_put_array(&w, "tokenizer.ggml.tokens", GGUF_TEXT, CONFIG_VOCAB);
    put_bytes(&w);
    gguf_put_array(&w, "tokenizer.ggml.token_type", GGUF_I32, CONFIG_VOCAB);
    for (uint32_t i = 0; i < CONFIG_VOCAB; i++) gguf_add_i32(&w, 1);
    gguf_put_array(&w, "tokenizer.ggml.merges", GGUF_TEXT, 0);
    gguf_put_flag(&w, "tokenizer.ggml.add_bos_token", false);
    *out = (struct bytes_keys){0};
    enum core_err err = gguf_write_head(&w, stream_writer_keep, &out->file);
    gguf_writer_free(&w);
    return err ? err : gguf_open(&out->gguf, (struct slice){out->file.data, out->file.size}, why);
}

void bytes_keys_close(struct bytes_keys *k)
{
    gguf_close(k->gguf);
    free(k->file.data);
}
