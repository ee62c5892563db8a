#include "llm/model/files/blank.h"

#include <string.h>

#include "llm/model/files/describe.h"
#include "llm/model/text/tokenizer.h"

void blank_put_tokenizer(const struct gguf *from, struct gguf_writer *out)
{
    static const char prefix[] = "tokenizer.";
    uint32_t count;
    const struct gguf_key *keys = gguf_keys(from, &count);
    for (uint32_t i = 0; i < count; i++)
        if (keys[i].name.size >= sizeof prefix && memcmp(keys[i].name.data, prefix, sizeof prefix - 1) == 0)
            gguf_put_key(out, &keys[i]);
}

enum core_err blank_make(struct slice vocabulary, struct model_config *config, struct writer *out, char *why)
{
    struct gguf *keys = NULL;
    struct tokenizer *tokenizer = NULL;
    struct gguf_writer w = {0};
    enum core_err err = gguf_open(&keys, vocabulary, why);
    if (!err) err = tokenizer_open(&tokenizer, keys, why);
    if (!err) config->vocab = (uint32_t)gguf_find_key(keys, "tokenizer.ggml.tokens")->count;
    if (!err) err = config_check(config, why);
    if (!err) {
        describe_put(config, &w);
        gguf_put_flag(&w, BLANK_TIED_KEY, config->tied);
        blank_put_tokenizer(keys, &w);
        err = gguf_write_head(&w, stream_writer_keep, out);
    }
    gguf_writer_free(&w);
    tokenizer_close(tokenizer);
    gguf_close(keys);
    return err;
}
