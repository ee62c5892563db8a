#include "llm/model/files/hf_tokenizer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/hf_pieces.h"
#include "llm/model/files/hf_unigram.h"
#include "llm/model/files/hf_wordpiece.h"
#include "llm/model/files/hf_words.h"
#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"
#include "llm/model/text/pieces.h"
#include "llm/model/text/vocabulary.h"

// Every token's text and type, by number; a text of size 0 isn't given yet.
struct tokens {
    uint32_t count;
    struct slice *texts;
    uint8_t *types;
};

static enum core_err put_token(struct tokens *t, struct slice text, const json_t *id, uint8_t type, char *why)
{
    uint64_t number;
    const struct error_text_name name = error_text_name(text);
    if (!json_whole(id, &number) || text.size == 0)
        return error_text_say(why, CORE_ERR_MALFORMED, "tokenizer.json: token '%s' has no id", name.text);
    if (number >= t->count)
        return error_text_say(why, CORE_ERR_MALFORMED,
                              "tokenizer.json: token '%s' has id %llu, but the embedding has %u rows", name.text,
                              (unsigned long long)number, t->count);
    struct slice *at = &t->texts[number];
    if (at->size && (at->size != text.size || memcmp(at->data, text.data, text.size) != 0))
        return error_text_say(why, CORE_ERR_MALFORMED, "tokenizer.json: tokens '%s' and '%s' have the same id",
                              name.text, error_text_name(*at).text);
    *at = text;
    t->types[number] = type;
    return CORE_ERR_OK;
}

// Names that only a template writes, whatever the file says about them.
static bool looks_special(struct slice text)
{
    return text.size > 4 && memcmp(text.data, "<|", 2) == 0 && memcmp(text.data + text.size - 2, "|>", 2) == 0;
}

static enum core_err read_tokens(const json_t *tokenizer, struct tokens *t, char *why)
{
    json_t *vocab = json_object_get(json_object_get(tokenizer, "model"), "vocab");
    const json_t *added = json_object_get(tokenizer, "added_tokens");
    const bool unigram = hf_unigram_is(tokenizer);
    if (json_object_size(vocab) == 0 && !(unigram && json_array_size(vocab)))
        return error_text_say(why, CORE_ERR_MALFORMED, "tokenizer.json has no vocabulary (model.vocab)");
    const bool pieces = hf_pieces_is(tokenizer);
    enum core_err err = CORE_ERR_OK;
    for (void *at = json_object_iter(vocab); at && !err; at = json_object_iter_next(vocab, at)) {
        const char *word = json_object_iter_key(at);
        const struct slice text = {(const uint8_t *)word, strlen(word)};
        const enum token_type type = pieces ? hf_pieces_type(tokenizer, text) : TOKEN_NORMAL;
        err = put_token(t, text, json_object_iter_value(at), type, why);
    }
    for (size_t i = 0; i < json_array_size(vocab) && !err; i++) {
        json_t *number = json_real((double)i);
        const struct slice text = json_slice(json_array_get(json_array_get(vocab, i), 0));
        err = put_token(t, text, number, hf_unigram_type(tokenizer, i, text), why);
        json_decref(number);
    }
    for (size_t i = 0; i < json_array_size(added) && !err; i++) {
        const json_t *token = json_array_get(added, i);
        const struct slice text = json_slice(json_object_get(token, "content"));
        uint64_t number;
        // Fine-tuning adds a [PAD] and often leaves the embedding as it was: nothing reads such a token or writes it.
        if (json_whole(json_object_get(token, "id"), &number) && number >= t->count) continue;
        const bool special = json_is_true(json_object_get(token, "special")) || looks_special(text);
        enum token_type type = special ? TOKEN_CONTROL : TOKEN_OWN;
        if (pieces && hf_pieces_type(tokenizer, text) == TOKEN_UNKNOWN) type = TOKEN_UNKNOWN;
        if (unigram && json_whole(json_object_get(token, "id"), &number) &&
            hf_unigram_type(tokenizer, number, text) == TOKEN_UNKNOWN)
            type = TOKEN_UNKNOWN;
        err = put_token(t, text, json_object_get(token, "id"), type, why);
    }
    return err;
}

static void put_tokens(const struct tokens *t, bool pieces, bool wordpiece, struct gguf_writer *out)
{
    gguf_put_array(out, "tokenizer.ggml.tokens", GGUF_TEXT, t->count);
    for (uint32_t i = 0; i < t->count; i++) {
        uint8_t spaced[VOCABULARY_ADDED_MAX], spelled[HF_WORDPIECE_MAX];
        if (wordpiece && t->texts[i].size && t->types[i] == TOKEN_NORMAL) {
            gguf_add_text(out, hf_wordpiece_spell(t->texts[i], spelled));
            continue;
        }
        if (pieces && t->types[i] == TOKEN_OWN && t->texts[i].size <= sizeof spaced) {
            gguf_add_text(out, (struct slice){spaced, pieces_spaced(t->texts[i], spaced)});
            continue;
        }
        char unused[24];
        snprintf(unused, sizeof unused, "[PAD%u]", i);
        const struct slice none = {(const uint8_t *)unused, strlen(unused)};
        gguf_add_text(out, t->texts[i].size ? t->texts[i] : none);
    }
    gguf_put_array(out, "tokenizer.ggml.token_type", GGUF_I32, t->count);
    for (uint32_t i = 0; i < t->count; i++) gguf_add_i32(out, t->texts[i].size ? t->types[i] : TOKEN_UNUSED);
}

// A merge is "left right", or both in a list.
static enum core_err put_merges(const json_t *tokenizer, struct gguf_writer *out, char *why)
{
    const json_t *merges = json_object_get(json_object_get(tokenizer, "model"), "merges");
    struct writer joined = {0};
    enum core_err err = CORE_ERR_OK;
    gguf_put_array(out, "tokenizer.ggml.merges", GGUF_TEXT, json_array_size(merges));
    for (size_t i = 0; i < json_array_size(merges) && !err; i++) {
        const json_t *merge = json_array_get(merges, i);
        struct slice text = json_slice(merge);
        const struct slice left = json_slice(json_array_get(merge, 0)), right = json_slice(json_array_get(merge, 1));
        if (json_array_size(merge) == 2 && left.size && right.size) {
            joined.size = 0;
            stream_writer_room(&joined, left.size + right.size + 1);
            write_bytes(&joined, left.data, left.size);
            write_u8(&joined, ' ');
            write_bytes(&joined, right.data, right.size);
            text = (struct slice){joined.data, joined.size};
        }
        const uint8_t *space = text.size ? memchr(text.data, ' ', text.size) : NULL;
        if (joined.overflowed)
            err = error_text_say(why, CORE_ERR_NO_MEMORY, "out of memory for the tokenizer");
        else if (!space || memchr(space + 1, ' ', text.size - (size_t)(space + 1 - text.data)))
            err = error_text_say(why, CORE_ERR_MALFORMED, "tokenizer.json: merge %zu isn't two tokens", i + 1);
        else
            gguf_add_text(out, text);
    }
    free(joined.data);
    return err;
}

// --- Tokens with a meaning ---

static uint32_t number_of(const struct tokens *t, struct slice text)
{
    for (uint32_t i = 0; i < t->count && text.size; i++)
        if (t->texts[i].size == text.size && memcmp(t->texts[i].data, text.data, text.size) == 0) return i;
    return TOKEN_NONE;
}

// By tokenizer_config.json ("bos_token", a text or an object), else by config.json ("bos_token_id", one or several).
static uint32_t special(const struct hf_tokenizer *in, const struct tokens *t, const char *kind)
{
    char name[32];
    snprintf(name, sizeof name, "%s_token", kind);
    const json_t *token = json_object_get(in->settings, name), *content = json_object_get(token, "content");
    const uint32_t found = number_of(t, json_slice(content ? content : token));
    if (found != TOKEN_NONE) return found;
    snprintf(name, sizeof name, "%s_token_id", kind);
    const json_t *id = json_object_get(in->config, name);
    if (json_is_array(id)) id = json_array_get(id, 0);
    uint64_t number;
    return json_whole(id, &number) && number < t->count ? (uint32_t)number : TOKEN_NONE;
}

// Returns the token that the post-processor puts before a text (`last` false) or behind it, or TOKEN_NONE.
static uint32_t find_added(const json_t *processor, const struct tokens *t, bool last)
{
    const json_t *steps = json_object_get(processor, "processors");
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);
        const uint32_t token = json_object_get(step, "processors") ? TOKEN_NONE : find_added(step, t, last);
        if (token != TOKEN_NONE) return token;
    }
    if (json_is(json_object_get(processor, "type"), "RobertaProcessing"))
        return number_of(t, json_slice(json_array_get(json_object_get(processor, last ? "sep" : "cls"), 0)));
    const json_t *single = json_object_get(processor, "single");
    const size_t count = json_array_size(single);
    if (count < 2) return TOKEN_NONE;
    const json_t *piece = json_object_get(json_array_get(single, last ? count - 1 : 0), "SpecialToken");
    return number_of(t, json_slice(json_object_get(piece, "id")));
}

static void put_specials(const struct hf_tokenizer *in, const struct tokens *t, struct gguf_writer *out)
{
    static const struct {
        const char *kind, *id, *adds;
    } kinds[] = {
        {"bos", "tokenizer.ggml.bos_token_id", "tokenizer.ggml.add_bos_token"},
        {"eos", "tokenizer.ggml.eos_token_id", "tokenizer.ggml.add_eos_token"},
        {"unk", "tokenizer.ggml.unknown_token_id", NULL},
        {"pad", "tokenizer.ggml.padding_token_id", NULL},
        {"cls", "tokenizer.ggml.cls_token_id", NULL},
        {"sep", "tokenizer.ggml.seperator_token_id", NULL},  // as llama.cpp spells it
    };
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const bool is_end = i == 1;
        const uint32_t added = find_added(json_object_get(in->tokenizer, "post_processor"), t, is_end);
        const bool closes = in->pools && is_end && added != TOKEN_NONE;
        const uint32_t token = closes ? added : special(in, t, kinds[i].kind);
        if (token != TOKEN_NONE) gguf_put_whole(out, kinds[i].id, token);
        if (!kinds[i].adds) continue;
        char name[32];
        snprintf(name, sizeof name, "add_%s_token", kinds[i].kind);
        const json_t *adds = json_object_get(in->settings, name);
        const bool said = json_is_boolean(adds) && !closes ? json_is_true(adds) : added == token;
        gguf_put_flag(out, kinds[i].adds, said && token != TOKEN_NONE);
    }
}

// A text, or a list of named ones of which "default" counts.
static void put_template(const struct hf_tokenizer *in, struct gguf_writer *out)
{
    const json_t *text = json_object_get(in->settings, "chat_template");
    for (size_t i = 0; i < json_array_size(text); i++) {
        const json_t *one = json_array_get(text, i);
        if (!json_is(json_object_get(one, "name"), "default")) continue;
        text = json_object_get(one, "template");
        break;
    }
    const struct slice found = in->chat_template.size ? in->chat_template : json_slice(text);
    if (found.size) gguf_put_text(out, "tokenizer.chat_template", found);
}

// Mistral's tokenizers were converted with LLaMA 3's expression for words until transformers 5, though the models
// learned with another one.
static const char *words_of_mistral(const struct hf_tokenizer *in, const struct tokens *t, const char *words)
{
    static const char instruction[] = "[INST]";
    const json_t *type = json_object_get(in->config, "model_type");
    const bool mistral = json_is(type, "mistral") || json_is(type, "ministral3");
    const struct slice token = {(const uint8_t *)instruction, sizeof instruction - 1};
    return mistral && strcmp(words, "llama-bpe") == 0 && number_of(t, token) != TOKEN_NONE ? "tekken" : words;
}

static enum core_err read_all(const struct hf_tokenizer *in, struct tokens *t, struct gguf_writer *out, char *why)
{
    const json_t *model = json_object_get(in->tokenizer, "model"), *type = json_object_get(model, "type");
    const bool pieces = hf_pieces_is(in->tokenizer), wordpiece = hf_wordpiece_is(in->tokenizer),
               unigram = hf_unigram_is(in->tokenizer);
    const char *words = "default";
    if (type && !json_is(type, "BPE") && !wordpiece && !unigram)
        return error_text_say(
            why, CORE_ERR_UNSUPPORTED,
            "tokenizer.json: unsupported tokenizer type '%s'; supported: byte-level BPE, SentencePiece and WordPiece",
            error_text_name(json_slice(type)).text);
    enum core_err err = wordpiece           ? hf_wordpiece_check(in->tokenizer, why)
                        : pieces || unigram ? CORE_ERR_OK
                                            : hf_words_read(in->tokenizer, &words, why);
    if (!err) err = read_tokens(in->tokenizer, t, why);
    if (err) return err;
    gguf_put_word(out, "tokenizer.ggml.model", pieces ? "llama" : wordpiece ? "bert" : unigram ? "t5" : "gpt2");
    gguf_put_word(out, "tokenizer.ggml.pre", words_of_mistral(in, t, words));
    put_tokens(t, pieces || unigram, wordpiece, out);
    if (unigram)
        err = hf_unigram_put(in->tokenizer, t->count, out, why);
    else if (pieces)
        err = hf_pieces_put(in->tokenizer, t->count, out, why);
    else if (!wordpiece)
        err = put_merges(in->tokenizer, out, why);
    put_specials(in, t, out);
    if (!pieces && !unigram) gguf_put_flag(out, "tokenizer.ggml.add_space_prefix", false);
    put_template(in, out);
    return err;
}

static json_int_t higher(json_int_t highest, const json_t *value)
{
    uint64_t id;
    return json_whole(value, &id) && (json_int_t)id > highest ? (json_int_t)id : highest;
}

uint32_t hf_tokenizer_count(const struct hf_tokenizer *in)
{
    json_t *vocab = json_object_get(json_object_get(in->tokenizer, "model"), "vocab");
    const json_t *added = json_object_get(in->tokenizer, "added_tokens");
    json_int_t highest = (json_int_t)json_array_size(vocab) - 1;
    for (void *at = json_object_iter(vocab); at; at = json_object_iter_next(vocab, at))
        highest = higher(highest, json_object_iter_value(at));
    for (size_t i = 0; i < json_array_size(added); i++)
        highest = higher(highest, json_object_get(json_array_get(added, i), "id"));
    return highest >= 0 && highest < CONFIG_VOCAB_MAX ? (uint32_t)highest + 1 : CONFIG_VOCAB_MAX;
}

enum core_err hf_tokenizer_read(const struct hf_tokenizer *in, uint32_t vocab, struct gguf_writer *out, char *why)
{
    struct tokens t = {vocab, calloc(vocab, sizeof *t.texts), calloc(vocab, 1)};
    enum core_err err = t.texts && t.types ? read_all(in, &t, out, why) : CORE_ERR_NO_MEMORY;
    if (err == CORE_ERR_NO_MEMORY) error_text_say(why, err, "out of memory for the tokenizer");
    free(t.texts);
    free(t.types);
    return err;
}
