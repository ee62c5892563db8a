#include "llm/model/files/hf_unigram.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

#define BAR "\u2581"

bool hf_unigram_is(const json_t *tokenizer)
{
    return json_is(json_object_get(json_object_get(tokenizer, "model"), "type"), "Unigram");
}

enum token_type hf_unigram_type(const json_t *tokenizer, uint64_t index, struct slice token)
{
    const json_t *model = json_object_get(tokenizer, "model");
    uint64_t unknown;
    if (json_whole(json_object_get(model, "unk_id"), &unknown) && unknown == index) return TOKEN_UNKNOWN;
    const bool byte = token.size == 6 && memcmp(token.data, "<0x", 3) == 0 && token.data[5] == '>';
    return byte && json_is_true(json_object_get(model, "byte_fallback")) ? TOKEN_BYTE : TOKEN_NORMAL;
}

// Combined effect of normalizer and pre-tokenizer: a table of characters, and words with leading spaces.
struct steps {
    const json_t *letters;
    bool joins, cuts, adds_space, unknown;
};

static bool is_spaces(const json_t *pattern)
{
    return json_is(json_object_get(pattern, "Regex"), " {2,}");
}

static void read_step(const json_t *step, struct steps *s)
{
    const json_t *type = json_object_get(step, "type"), *inner = json_object_get(step, "normalizers");
    if (!step || json_is_null(step)) return;
    if (!inner) inner = json_object_get(step, "pretokenizers");
    if (json_is(type, "Sequence")) {
        for (size_t i = 0; i < json_array_size(inner); i++) {
            if (json_is(json_object_get(json_array_get(inner, i), "type"), "Sequence"))
                s->unknown = true;
            else
                read_step(json_array_get(inner, i), s);
        }
    } else if (json_is(type, "Precompiled") && !s->letters) {
        s->letters = json_object_get(step, "precompiled_charsmap");
    } else if (json_is(type, "WhitespaceSplit") ||
               (json_is(type, "Replace") && is_spaces(json_object_get(step, "pattern")))) {
        s->joins = true;
    } else if (json_is(type, "Metaspace") && json_is(json_object_get(step, "replacement"), BAR)) {
        const json_t *scheme = json_object_get(step, "prepend_scheme");
        s->cuts = !json_is_false(json_object_get(step, "split"));
        s->adds_space = scheme ? !json_is(scheme, "never") : !json_is_false(json_object_get(step, "add_prefix_space"));
    } else if (!json_is(type, "Strip")) {  // no space is left at a text's end
        s->unknown = true;
    }
}

static enum core_err put_letters(struct slice packed, struct gguf_writer *out, char *why)
{
    uint8_t *bytes = malloc(packed.size + 1);
    size_t size = 0;
    if (!bytes) return CORE_ERR_NO_MEMORY;
    const bool good = sodium_base642bin(bytes, packed.size, (const char *)packed.data, packed.size, NULL, &size, NULL,
                                        sodium_base64_VARIANT_ORIGINAL) == 0;
    if (good) gguf_put_array(out, "tokenizer.ggml.precompiled_charsmap", GGUF_U8, size);
    for (size_t i = 0; i < size && good; i++) gguf_add_u8(out, bytes[i]);
    free(bytes);
    return good ? CORE_ERR_OK
                : error_text_say(why, CORE_ERR_MALFORMED, "tokenizer.json: precompiled_charsmap isn't valid base64");
}

enum core_err hf_unigram_put(const json_t *tokenizer, uint32_t count, struct gguf_writer *out, char *why)
{
    const json_t *vocab = json_object_get(json_object_get(tokenizer, "model"), "vocab");
    struct steps s = {0};
    read_step(json_object_get(tokenizer, "normalizer"), &s);
    read_step(json_object_get(tokenizer, "pre_tokenizer"), &s);
    if (s.unknown || !s.joins || !s.cuts)
        return error_text_say(
            why, CORE_ERR_UNSUPPORTED,
            "tokenizer.json: unsupported normalizer; only SentencePiece's for letters and spaces is supported");
    gguf_put_array(out, "tokenizer.ggml.scores", GGUF_F32, count);
    for (uint32_t i = 0; i < count; i++)
        gguf_add_f32(out, (float)json_number_value(json_array_get(json_array_get(vocab, i), 1)));
    gguf_put_flag(out, "tokenizer.ggml.add_space_prefix", s.adds_space);
    gguf_put_flag(out, "tokenizer.ggml.remove_extra_whitespaces", true);
    const struct slice letters = json_slice(s.letters);
    return letters.size ? put_letters(letters, out, why) : CORE_ERR_OK;
}
