// Vocabularies, texts and documents from anyone: whatever opens gives known tokens and cuts texts where it says.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/text/corpus.h"

enum { ITEMS = 256 };

// Texts of up to 15 bytes, each after a byte with its size and, in the high half, a token's type.
static uint32_t items(struct reader *r, struct slice *list, uint8_t *types)
{
    uint32_t count = 0;
    for (const uint32_t wanted = read_u8(r); count < wanted && count < ITEMS && !r->failed && r->at < r->size;
         count++) {
        const uint8_t head = read_u8(r);
        const size_t left = r->size - r->at, length = (head & 15u) < left ? head & 15u : left;
        list[count] = (struct slice){r->data + r->at, length};
        if (types) types[count] = (uint8_t)(1 + (head >> 4) % 6);
        r->at += length;
    }
    return count;
}

static enum core_err take(void *context, uint32_t part, const void *tokens, size_t size)
{
    const struct tokenizer *t = context;
    check(part < CORPUS_PARTS && size % sizeof(uint32_t) == 0);
    for (size_t i = 0; i < size; i += sizeof(uint32_t)) {
        uint32_t token;
        memcpy(&token, (const uint8_t *)tokens + i, sizeof token);
        check((token & ~DATA_ONLY_READ) < tokenizer_count(t));
    }
    return CORE_ERR_OK;
}

static void use(const struct tokenizer *t, struct slice text)
{
    uint32_t *whole, *first;
    const uint32_t *second;
    size_t count, before = 0, after;
    const size_t cut = tokenizer_cut(t, text);
    check(cut <= text.size);
    check(tokenizer_encode(t, text, true, &whole, &count) == CORE_ERR_OK);
    check(tokenizer_encode(t, (struct slice){text.data, cut}, true, &first, &before) == CORE_ERR_OK);
    struct encoder *rest = encoder_new(t, text.size);
    check(rest);
    if (cut) encoder_go_on(rest);
    check(encoder_encode(rest, (struct slice){text.data + cut, text.size - cut}, true, &second, &after) == CORE_ERR_OK);
    check(count == before + after && memcmp(whole, first, before * sizeof *whole) == 0);
    check(after == 0 || memcmp(whole + before, second, after * sizeof *whole) == 0);
    free(whole);
    free(first);
    encoder_free(rest);
    const struct corpus_sink sink = {.write = take, .context = (void *)t};
    struct corpus_summary summary;
    char why[CONFIG_WHY_SIZE];
    if (corpus_make(t, NULL, text, (struct slice){0}, NULL, &sink, &summary, why) == CORE_ERR_OK)
        check(summary.documents > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const rules[] = {"gpt-2",  "smollm", "llama-bpe",   "qwen2",        "tekken", "gpt-4o",
                                        "qwen35", "falcon", "deepseek-v3", "deepseek-llm", "bloom",  ""};
    struct slice tokens[ITEMS], merges[ITEMS];
    uint8_t types[ITEMS];
    float scores[ITEMS];
    struct reader r = reader_over(data, size);
    const char *rule = rules[read_u8(&r) % 12];
    struct tokenizer_keys keys = {
        .vocabulary = {.tokens = tokens, .merges = merges, .types = types},
        .pre = {(const uint8_t *)rule, strlen(rule)},
        .begin = read_u8(&r),
        .end = TOKEN_NONE,
    };
    keys.adds_begin = keys.begin & 1;
    keys.vocabulary.token_count = items(&r, tokens, types);
    keys.vocabulary.merge_count = items(&r, merges, NULL);
    for (uint32_t i = 0; i < keys.vocabulary.token_count; i++) scores[i] = (float)(i * 37 % 64);
    if (!*rule) keys.vocabulary.scores = scores;
    keys.adds_space = keys.adds_begin;
    keys.vocabulary.unigram = !*rule && keys.begin & 2;
    if (keys.begin & 4) {
        keys.letters.size = read_u8(&r);
        if (keys.letters.size > r.size - r.at) keys.letters.size = r.size - r.at;
        keys.letters.data = r.data + r.at;
        r.at += keys.letters.size;
    }
    struct tokenizer *t;
    char why[CONFIG_WHY_SIZE];
    if (r.failed || tokenizer_new(&t, &keys, why)) return 0;
    use(t, (struct slice){data + r.at, size - r.at});
    tokenizer_close(t);
    return 0;
}
