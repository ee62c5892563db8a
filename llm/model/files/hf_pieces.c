#include "llm/model/files/hf_pieces.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

#define BAR "\u2581"

bool hf_pieces_is(const json_t *tokenizer)
{
    const json_t *model = json_object_get(tokenizer, "model"), *type = json_object_get(model, "type");
    return json_is_true(json_object_get(model, "byte_fallback")) && (!type || json_is(type, "BPE"));
}

enum token_type hf_pieces_type(const json_t *tokenizer, struct slice token)
{
    const struct slice unknown = json_slice(json_object_get(json_object_get(tokenizer, "model"), "unk_token"));
    if (token.size == 6 && memcmp(token.data, "<0x", 3) == 0 && token.data[5] == '>') return TOKEN_BYTE;
    if (token.size == unknown.size && memcmp(token.data, unknown.data, token.size) == 0) return TOKEN_UNKNOWN;
    return TOKEN_NORMAL;
}

// Combined effect of normalizer and pre-tokenizer. GGUF can't express any others.
struct habits {
    bool adds_space, replaces, unknown;
};

static void read_step(const json_t *step, struct habits *h)
{
    const json_t *type = json_object_get(step, "type"), *pattern = json_object_get(step, "pattern");
    if (!step || json_is_null(step)) return;
    if (json_is(type, "Sequence")) {
        const json_t *steps = json_object_get(step, "normalizers");
        if (!steps) steps = json_object_get(step, "pretokenizers");
        for (size_t i = 0; i < json_array_size(steps); i++) {
            const json_t *inner = json_array_get(steps, i);
            if (json_is(json_object_get(inner, "type"), "Sequence"))
                h->unknown = true;
            else
                read_step(inner, h);
        }
    } else if (json_is(type, "Prepend") && json_is(json_object_get(step, "prepend"), BAR)) {
        h->adds_space = true;
    } else if (json_is(type, "Replace") && json_is(json_object_get(pattern, "String"), " ") &&
               json_is(json_object_get(step, "content"), BAR)) {
        h->replaces = true;
    } else if (json_is(type, "Metaspace") && json_is(json_object_get(step, "replacement"), BAR)) {
        const json_t *scheme = json_object_get(step, "prepend_scheme");
        h->replaces = true;
        h->adds_space |= scheme ? !json_is(scheme, "never") : !json_is_false(json_object_get(step, "add_prefix_space"));
    } else if (!json_is(type, "Split") || !json_is(json_object_get(pattern, "String"), " ")) {  // no space is left
        h->unknown = true;
    }
}

// Scores for merged tokens, from the number of the merge: the earlier, the higher.
static enum core_err read_scores(const json_t *model, float *scores, uint32_t count, char *why)
{
    const json_t *merges = json_object_get(model, "merges"), *vocab = json_object_get(model, "vocab");
    const size_t total = json_array_size(merges);
    for (uint32_t i = 0; i < count; i++) scores[i] = -(float)total - (float)i;
    for (size_t i = total; i-- > 0;) {
        const json_t *merge = json_array_get(merges, i);
        const char *both = json_string_value(merge), *left = json_string_value(json_array_get(merge, 0)),
                   *right = json_string_value(json_array_get(merge, 1));
        char joined[2 * VOCABULARY_ADDED_MAX];
        const char *space = both ? strchr(both, ' ') : NULL;
        size_t before = 0;
        if (space) {
            before = (size_t)(space - both);
            left = both;
            right = space + 1;
        } else if (left && right) {
            before = strlen(left);
        }
        uint64_t token = UINT64_MAX;
        if (before && before + strlen(right) < sizeof joined) {
            memcpy(joined, left, before);
            memcpy(joined + before, right, strlen(right) + 1);
            if (!json_whole(json_object_get(vocab, joined), &token)) token = UINT64_MAX;
        }
        if (token >= count)
            return error_text_say(why, CORE_ERR_MALFORMED,
                                  "tokenizer.json: the result of merge %zu isn't in the vocabulary", i + 1);
        scores[token] = -(float)i;
    }
    return CORE_ERR_OK;
}

enum core_err hf_pieces_put(const json_t *tokenizer, uint32_t count, struct gguf_writer *out, char *why)
{
    struct habits h = {0};
    read_step(json_object_get(tokenizer, "normalizer"), &h);
    read_step(json_object_get(tokenizer, "pre_tokenizer"), &h);
    if (h.unknown || !h.replaces)
        return error_text_say(why, CORE_ERR_UNSUPPORTED,
                              "tokenizer.json: unsupported normalizer; only SentencePiece's for spaces is supported");
    float *scores = malloc((count + 1) * sizeof *scores);
    if (!scores) return CORE_ERR_NO_MEMORY;
    enum core_err err = read_scores(json_object_get(tokenizer, "model"), scores, count, why);
    gguf_put_array(out, "tokenizer.ggml.scores", GGUF_F32, count);
    for (uint32_t i = 0; i < count && !err; i++) gguf_add_f32(out, scores[i]);
    gguf_put_flag(out, "tokenizer.ggml.add_space_prefix", h.adds_space);
    free(scores);
    return err;
}

// --- The other direction ---

json_t *hf_pieces_spell(struct slice bytes)
{
    char text[3 * VOCABULARY_ADDED_MAX + 1];
    size_t size = 0;
    if (bytes.size > VOCABULARY_ADDED_MAX) return NULL;
    for (size_t i = 0; i < bytes.size; i++) {
        const bool space = bytes.data[i] == ' ';
        memcpy(text + size, space ? BAR : (const char *)bytes.data + i, space ? strlen(BAR) : 1);
        size += space ? strlen(BAR) : 1;
    }
    return json_stringn(text, size);
}

// Merges can't name a byte's token, <0x09>: where one takes part, it stands in the vocabulary as the character it is.
static void spell_byte(const struct vocabulary *v, uint32_t token, json_t *vocab)
{
    char spelled[8];
    const struct slice byte = vocabulary_bytes(v, token);
    if (v->types[token] != TOKEN_BYTE || byte.size != 1) return;
    snprintf(spelled, sizeof spelled, "<0x%02X>", byte.data[0]);
    if (json_object_del(vocab, spelled)) return;
    json_t *word = hf_pieces_spell(byte);
    json_object_set_new(vocab, json_string_value(word), json_integer(token));
    json_decref(word);
}

// A person's own tokens are found before texts are merged: no merge needs them.
static json_t *merges_of(const struct vocabulary *v, json_t *vocab)
{
    uint32_t count;
    struct token_pair *pairs = vocabulary_pairs(v, &count);
    json_t *list = pairs ? json_array() : NULL;
    for (uint32_t i = 0; i < count && list; i++) {
        const uint32_t left = pairs[i].left, right = pairs[i].right;
        if (v->types[left] == TOKEN_OWN || v->types[right] == TOKEN_OWN) continue;
        spell_byte(v, left, vocab);
        spell_byte(v, right, vocab);
        json_t *a = hf_pieces_spell(vocabulary_bytes(v, left)), *b = hf_pieces_spell(vocabulary_bytes(v, right));
        json_array_append_new(list, json_sprintf("%s %s", json_string_value(a), json_string_value(b)));
        json_decref(a);
        json_decref(b);
    }
    free(pairs);
    return list;
}

json_t *hf_pieces_write(const struct tokenizer *t, json_t *vocab)
{
    const struct vocabulary *v = tokenizer_vocabulary(t);
    const bool spaced = tokenizer_adds_space(t);
    json_t *unknown = v->unknown == TOKEN_NONE ? NULL : hf_pieces_spell(vocabulary_bytes(v, v->unknown));
    json_t *normal = json_pack("[{s:s, s:{s:s}, s:s}]", "type", "Replace", "pattern", "String", " ", "content", BAR);
    if (spaced) json_array_insert_new(normal, 0, json_pack("{s:s, s:s}", "type", "Prepend", "prepend", BAR));
    json_t *decoders = json_pack("[{s:s, s:{s:s}, s:s}, {s:s}, {s:s}]", "type", "Replace", "pattern", "String", BAR,
                                 "content", " ", "type", "ByteFallback", "type", "Fuse");
    if (spaced)
        json_array_append_new(
            decoders, json_pack("{s:s, s:s, s:i, s:i}", "type", "Strip", "content", " ", "start", 1, "stop", 0));
    json_t *merges = merges_of(v, vocab);
    json_t *model = json_pack("{s:s, s:n, s:o?, s:n, s:n, s:b, s:b, s:b, s:O, s:o}", "type", "BPE", "dropout",
                              "unk_token", unknown, "continuing_subword_prefix", "end_of_word_suffix", "fuse_unk", 1,
                              "byte_fallback", 1, "ignore_merges", 0, "vocab", vocab, "merges", merges);
    return json_pack("{s:{s:s, s:o}, s:{s:s, s:o}, s:o}", "normalizer", "type", "Sequence", "normalizers", normal,
                     "decoder", "type", "Sequence", "decoders", decoders, "model", model);
}
