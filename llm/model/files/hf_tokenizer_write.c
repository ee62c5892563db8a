// Converts a GGUF file's tokenizer to tokenizer.json and tokenizer_config.json.
#include <string.h>

#include "llm/model/files/hf_pieces.h"
#include "llm/model/files/hf_tokenizer.h"
#include "llm/model/files/hf_words.h"
#include "llm/model/files/error_text.h"

// Text that JSON can hold; NULL for anything else.
static json_t *text_of(struct slice text)
{
    return json_stringn((const char *)text.data, text.size);
}

// Puts every token into the vocabulary, and those that are looked for in texts into the list of added ones too.
static enum core_err put_tokens(const struct gguf *keys, bool pieces, json_t *vocab, json_t *added, char *why)
{
    const struct gguf_key *tokens = gguf_find_key(keys, "tokenizer.ggml.tokens");
    const struct gguf_key *types = gguf_find_key(keys, "tokenizer.ggml.token_type");
    if (!tokens) return error_text_say(why, CORE_ERR_MALFORMED, "the file has no tokenizer (tokenizer.ggml.tokens)");
    struct slice text;
    json_int_t id = 0;
    for (size_t at = 0; gguf_next_text(tokens, &at, &text); id++) {
        const bool typed = types && types->array && (uint64_t)id < types->count;
        const int type = typed ? (int)gguf_number_at(types, (uint64_t)id) : TOKEN_NORMAL;
        if (type == TOKEN_UNUSED) continue;
        const bool named = !memchr(text.data, 0, text.size);  // a member's name ends at a zero
        json_t *word = !named ? NULL : pieces && type == TOKEN_NORMAL ? hf_pieces_spell(text) : text_of(text);
        if (!word)
            return error_text_say(why, CORE_ERR_UNSUPPORTED, "token %lld isn't valid UTF-8, which tokenizer.json needs",
                                  (long long)id);
        json_object_set_new(vocab, json_string_value(word), json_integer(id));
        if (type == TOKEN_CONTROL || type == TOKEN_OWN)
            json_array_append_new(added, json_pack("{s:I, s:O, s:b, s:b, s:b, s:b, s:b}", "id", id, "content", word,
                                                   "single_word", 0, "lstrip", 0, "rstrip", 0, "normalized", 0,
                                                   "special", type == TOKEN_CONTROL));
        json_decref(word);
    }
    return CORE_ERR_OK;
}

static json_t *merges_of(const struct gguf *keys)
{
    const struct gguf_key *merges = gguf_find_key(keys, "tokenizer.ggml.merges");
    json_t *list = json_array();
    struct slice text;
    for (size_t at = 0; merges && gguf_next_text(merges, &at, &text);) json_array_append_new(list, text_of(text));
    return list;
}

// The text of the token that a key names; NULL: there is none.
static json_t *token_of(const struct gguf *keys, const char *name, uint64_t *id)
{
    const struct gguf_key *tokens = gguf_find_key(keys, "tokenizer.ggml.tokens");
    if (!tokens || !gguf_whole(keys, name, id) || *id >= tokens->count) return NULL;
    struct slice text = {NULL, 0};
    size_t at = 0;
    for (uint64_t i = 0; i <= *id; i++)
        if (!gguf_next_text(tokens, &at, &text)) return NULL;
    return text_of(text);
}

// A text begins with the model's first token.
static json_t *begin_with(const json_t *token, uint64_t id)
{
    json_t *first = json_pack("{s:{s:O, s:i}}", "SpecialToken", "id", token, "type_id", 0);
    json_t *a = json_pack("{s:{s:s, s:i}}", "Sequence", "id", "A", "type_id", 0);
    json_t *b = json_pack("{s:{s:s, s:i}}", "Sequence", "id", "B", "type_id", 1);
    json_t *known = json_object();
    json_object_set_new(known, json_string_value(token),
                        json_pack("{s:O, s:[I], s:[O]}", "id", token, "ids", (json_int_t)id, "tokens", token));
    return json_pack("{s:s, s:[O, O], s:[o, o, o], s:o}", "type", "TemplateProcessing", "single", first, a, "pair",
                     first, a, b, "special_tokens", known);
}

static json_t *settings_of(const struct gguf *keys, const struct tokenizer *t, const struct model_config *config,
                           json_t *model, json_t **processor)
{
    static const char *const names[][3] = {
        {"tokenizer.ggml.bos_token_id", "bos_token", "bos_token_id"},
        {"tokenizer.ggml.eos_token_id", "eos_token", "eos_token_id"},
        {"tokenizer.ggml.unknown_token_id", "unk_token", NULL},
        {"tokenizer.ggml.padding_token_id", "pad_token", "pad_token_id"},
    };
    json_t *out = json_pack("{s:s, s:I, s:b}", "tokenizer_class", "PreTrainedTokenizerFast", "model_max_length",
                            (json_int_t)config->context, "clean_up_tokenization_spaces", 0);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        uint64_t id = 0;
        json_t *token = token_of(keys, names[i][0], &id);
        if (names[i][2]) json_object_set_new(model, names[i][2], token ? json_integer((json_int_t)id) : json_null());
        if (!token) continue;
        if (i == 0 && tokenizer_begin(t) == id) *processor = begin_with(token, id);
        json_object_set_new(out, names[i][1], token);
    }
    struct slice chat;
    if (gguf_text(keys, "tokenizer.chat_template", &chat)) json_object_set_new(out, "chat_template", text_of(chat));
    return out;
}

// Byte-level BPE's part.
static json_t *write_bytes_level(const struct gguf *keys, const struct split_rule *rule, json_t *vocab)
{
    json_t *bpe = json_pack("{s:s, s:n, s:n, s:n, s:n, s:b, s:b, s:b, s:O, s:o}", "type", "BPE", "dropout", "unk_token",
                            "continuing_subword_prefix", "end_of_word_suffix", "fuse_unk", 0, "byte_fallback", 0,
                            "ignore_merges", rule->whole_words, "vocab", vocab, "merges", merges_of(keys));
    return json_pack("{s:o?, s:o, s:{s:s, s:b, s:b, s:b}, s:o}", "normalizer",
                     rule->composed ? json_pack("{s:s}", "type", "NFC") : NULL, "pre_tokenizer", hf_words_write(rule),
                     "decoder", "type", "ByteLevel", "add_prefix_space", 1, "trim_offsets", 1, "use_regex", 1, "model",
                     bpe);
}

static enum core_err write_all(const struct gguf *keys, const struct tokenizer *t, const struct model_config *config,
                               json_t *model, json_t **tokenizer, json_t **settings, char *why)
{
    struct slice words = {NULL, 0};
    json_t *vocab = json_object(), *added = json_array(), *processor = NULL;
    enum core_err err = put_tokens(keys, tokenizer_is_pieces(t), vocab, added, why);
    *settings = settings_of(keys, t, config, model, &processor);
    gguf_text(keys, "tokenizer.ggml.pre", &words);
    json_t *parts =
        tokenizer_is_pieces(t) ? hf_pieces_write(t, vocab) : write_bytes_level(keys, split_find(words), vocab);
    *tokenizer = json_pack("{s:s, s:n, s:n, s:o, s:O?, s:O?, s:o?, s:O, s:O}", "version", "1.0", "truncation",
                           "padding", "added_tokens", added, "normalizer", json_object_get(parts, "normalizer"),
                           "pre_tokenizer", json_object_get(parts, "pre_tokenizer"), "post_processor", processor,
                           "decoder", json_object_get(parts, "decoder"), "model", json_object_get(parts, "model"));
    json_decref(parts);
    json_decref(vocab);
    if (!err && (!*tokenizer || !*settings))
        err = error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory for the tokenizer");
    return err;
}

enum core_err hf_tokenizer_write(const struct gguf *keys, const struct model_config *config, json_t *model,
                                 json_t **tokenizer, json_t **settings, char *why)
{
    struct tokenizer *t;
    enum core_err err = tokenizer_open(&t, keys, why);
    if (!err && !tokenizer_vocabulary(t)->pairs)
        err = error_text_say(why, CORE_ERR_UNSUPPORTED, "its tokenizer has no merges: export it as gguf");
    if (!err) err = write_all(keys, t, config, model, tokenizer, settings, why);
    tokenizer_close(t);
    return err;
}
