#include "llm/model/files/hf_wordpiece.h"

#include <string.h>

#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

bool hf_wordpiece_is(const json_t *tokenizer)
{
    const json_t *model = json_object_get(tokenizer, "model"), *type = json_object_get(model, "type");
    // Files of 2020 lack the type, but have a member that no other type has.
    return type ? json_is(type, "WordPiece") : json_object_get(model, "max_input_chars_per_word") != NULL;
}

enum core_err hf_wordpiece_check(const json_t *tokenizer, char *why)
{
    const json_t *model = json_object_get(tokenizer, "model"), *normal = json_object_get(tokenizer, "normalizer"),
                 *words = json_object_get(tokenizer, "pre_tokenizer");
    const json_t *prefix = json_object_get(model, "continuing_subword_prefix");
    if (json_is(json_object_get(normal, "type"), "BertNormalizer") &&
        json_is_true(json_object_get(normal, "lowercase")) && !json_is_false(json_object_get(normal, "clean_text")) &&
        !json_is_false(json_object_get(normal, "strip_accents")) &&
        !json_is_false(json_object_get(normal, "handle_chinese_chars")) &&
        json_is(json_object_get(words, "type"), "BertPreTokenizer") && (!prefix || json_is(prefix, "##")))
        return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_UNSUPPORTED,
                          "tokenizer.json: cased BERT tokenizers aren't supported; use an uncased model");
}

struct slice hf_wordpiece_spell(struct slice token, uint8_t out[HF_WORDPIECE_MAX])
{
    static const char bar[] = "\u2581";
    const size_t size = sizeof bar - 1;
    if (token.size > 2 && memcmp(token.data, "##", 2) == 0) return (struct slice){token.data + 2, token.size - 2};
    if (token.size + size > HF_WORDPIECE_MAX) return token;
    memcpy(out, bar, size);
    memcpy(out + size, token.data, token.size);
    return (struct slice){out, token.size + size};
}
