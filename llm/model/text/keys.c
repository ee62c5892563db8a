// Reads a tokenizer from a GGUF file's keys, with the names that llama.cpp uses.
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/gguf.h"
#include "llm/model/files/error_text.h"
#include "llm/model/text/split.h"
#include "llm/model/text/tokenizer.h"

// An array of texts; NULL where the file has none or memory lacks (*err).
static struct slice *texts(const struct gguf *file, const char *name, uint32_t most, uint32_t *count, char *why,
                           enum core_err *err)
{
    const struct gguf_key *key = gguf_find_key(file, name);
    *count = 0;
    if (!key || !key->array || key->type != GGUF_TEXT) {
        *err = error_text_say(why, CORE_ERR_MALFORMED, "it has no tokenizer: the list %s is missing", name);
        return NULL;
    }
    if (key->count > most) {
        *err = error_text_say(why, CORE_ERR_TOO_LARGE, "%s has %llu entries; at most %u are supported", name,
                              (unsigned long long)key->count, most);
        return NULL;
    }
    struct slice *list = malloc((key->count + 1) * sizeof *list);
    if (!list) {
        *err = CORE_ERR_NO_MEMORY;
        return NULL;
    }
    for (size_t at = 0; *count < key->count && gguf_next_text(key, &at, &list[*count]);) ++*count;
    return list;
}

// Types by token; a file without them has ordinary tokens only.
static uint8_t *types(const struct gguf *file, uint32_t count)
{
    const struct gguf_key *key = gguf_find_key(file, "tokenizer.ggml.token_type");
    uint8_t *list = malloc(count + 1);
    for (uint32_t i = 0; list && i < count; i++) {
        const double type = key && key->array && i < key->count ? gguf_number_at(key, i) : TOKEN_NORMAL;
        list[i] = type >= TOKEN_NORMAL && type <= TOKEN_BYTE ? (uint8_t)type : TOKEN_UNUSED;
    }
    return list;
}

// Scores by token; NULL without memory, or where there are none (*err).
static float *scores(const struct gguf *file, uint32_t count, char *why, enum core_err *err)
{
    const struct gguf_key *key = gguf_find_key(file, "tokenizer.ggml.scores");
    if (!key || !key->array || key->type != GGUF_F32 || key->count < count) {
        *err = error_text_say(why, CORE_ERR_MALFORMED, "its tokenizer has no scores (tokenizer.ggml.scores)");
        return NULL;
    }
    float *list = malloc((count + 1) * sizeof *list);
    if (!list) *err = CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; list && i < count; i++) list[i] = (float)gguf_number_at(key, i);
    return list;
}

struct spelled {
    struct slice text;
    uint32_t token;
};

static int by_text(const void *a, const void *b)
{
    const struct slice *x = &((const struct spelled *)a)->text, *y = &((const struct spelled *)b)->text;
    const int order = memcmp(x->data, y->data, x->size < y->size ? x->size : y->size);
    return order ? order : (x->size > y->size) - (x->size < y->size);
}

// Pieces whose merges a file lists, and whose scores say nothing: what two tokens give, by the number of the merge, the
// earlier the higher.
static float *scores_of_merges(const struct vocabulary_keys *v, char *why, enum core_err *err)
{
    const uint32_t count = v->token_count;
    float *list = malloc((count + 1) * sizeof *list);
    struct spelled *sorted = malloc((count + 1) * sizeof *sorted);
    if (!list || !sorted) *err = CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < count && !*err; i++) {
        list[i] = -(float)v->merge_count - (float)i;
        sorted[i] = (struct spelled){v->tokens[i], i};
    }
    if (!*err) qsort(sorted, count, sizeof *sorted, by_text);
    for (uint32_t i = v->merge_count; i-- > 0 && !*err;) {
        const struct slice merge = v->merges[i];
        const uint8_t *space = merge.size ? memchr(merge.data, ' ', merge.size) : NULL;
        uint8_t both[2 * VOCABULARY_ADDED_MAX];
        const struct spelled *found = NULL;
        if (space && merge.size <= sizeof both) {
            const size_t left = (size_t)(space - merge.data), right = merge.size - left - 1;
            memcpy(both, merge.data, left);
            memcpy(both + left, space + 1, right);
            const struct spelled sought = {.text = {both, left + right}};
            found = bsearch(&sought, sorted, count, sizeof *sorted, by_text);
        }
        if (found)
            list[found->token] = -(float)i;
        else
            *err = error_text_say(why, CORE_ERR_MALFORMED,
                                  "the result of its tokenizer's merge %u isn't in the vocabulary", i + 1);
    }
    free(sorted);
    if (!*err) return list;
    free(list);
    return NULL;
}

static uint32_t token_of(const struct gguf *file, const char *name)
{
    uint64_t token;
    return gguf_whole(file, name, &token) && token < VOCABULARY_MAX ? (uint32_t)token : TOKEN_NONE;
}

static bool is_word(struct slice text, const char *word)
{
    return text.size == strlen(word) && memcmp(text.data, word, text.size) == 0;
}

// Defaults of the tokenizer's type for missing keys.
static void read_habits(const struct gguf *file, bool pieces, bool listed, struct tokenizer_keys *keys)
{
    if (!gguf_text(file, "tokenizer.ggml.pre", &keys->pre)) keys->pre = (struct slice){0};
    const struct split_rule *rule = split_find(keys->pre);
    if (!gguf_flag(file, "tokenizer.ggml.add_bos_token", &keys->adds_begin))
        keys->adds_begin = pieces || (rule && rule->begins);
    if (!gguf_flag(file, "tokenizer.ggml.add_space_prefix", &keys->adds_space)) keys->adds_space = pieces && !listed;
}

enum core_err tokenizer_open(struct tokenizer **out, const struct gguf *file, char *why)
{
    *out = NULL;
    struct slice model;
    if (!gguf_text(file, "tokenizer.ggml.model", &model))
        return error_text_say(why, CORE_ERR_MALFORMED, "it has no tokenizer: tokenizer.ggml.model is missing");
    const bool unigram = is_word(model, "t5"), listed = is_word(model, "gemma4"),
               pieces = unigram || listed || is_word(model, "llama"), words = is_word(model, "bert");
    if (!pieces && !words && !is_word(model, "gpt2"))
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "unsupported tokenizer type '%s'; supported: byte-level BPE ('gpt2'), SentencePiece "
                              "('llama', 'gemma4', 't5') and WordPiece ('bert')",
                              error_text_name(model).text);
    bool joins;
    if (unigram && gguf_flag(file, "tokenizer.ggml.remove_extra_whitespaces", &joins) && !joins)
        return error_text_say(
            why, CORE_ERR_UNSUPPORTED,
            "unsupported tokenizer setting: it keeps repeated spaces (tokenizer.ggml.remove_extra_whitespaces)");
    struct tokenizer_keys keys = {.begin = token_of(file, "tokenizer.ggml.bos_token_id"),
                                  .end = token_of(file, "tokenizer.ggml.eos_token_id")};
    struct vocabulary_keys *v = &keys.vocabulary;
    read_habits(file, pieces, listed, &keys);
    v->words = words;
    v->unigram = unigram;
    const struct gguf_key *letters = unigram ? gguf_find_key(file, "tokenizer.ggml.precompiled_charsmap") : NULL;
    if (letters && letters->array && (letters->type == GGUF_U8 || letters->type == GGUF_I8))
        keys.letters = letters->value;
    if (words) {
        keys.begin = token_of(file, "tokenizer.ggml.cls_token_id");
        keys.end = token_of(file, "tokenizer.ggml.seperator_token_id");  // as llama.cpp spells it
        if (keys.begin == TOKEN_NONE) keys.begin = token_of(file, "tokenizer.ggml.bos_token_id");
        if (keys.end == TOKEN_NONE) keys.end = token_of(file, "tokenizer.ggml.eos_token_id");
        keys.adds_begin = true;
    }
    enum core_err err = CORE_ERR_OK;
    struct slice *tokens = texts(file, "tokenizer.ggml.tokens", VOCABULARY_MAX, &v->token_count, why, &err),
                 *merges = NULL;
    float *score_list = NULL;
    if (!err && pieces && !listed) score_list = scores(file, v->token_count, why, &err);
    if (!err && (listed || (!pieces && !words)))
        merges = texts(file, "tokenizer.ggml.merges", VOCABULARY_MERGES_MAX, &v->merge_count, why, &err);
    uint8_t *type_list = types(file, v->token_count);
    v->tokens = tokens;
    v->merges = merges;
    if (!err && listed) score_list = scores_of_merges(v, why, &err);
    if (listed) v->merges = NULL, v->merge_count = 0;
    v->scores = score_list;
    v->types = type_list;
    if (!err && !type_list) err = CORE_ERR_NO_MEMORY;
    if (!err) err = tokenizer_new(out, &keys, why);
    free(tokens);
    free(merges);
    free(score_list);
    free(type_list);
    return err;
}
