// Tokenizers made from a seed beside a naive twin, which merges strings as the method is written down; what a file may
// get wrong; texts in pieces.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/philox.h"
#include "llm/model/files/gguf.h"
#include "llm/model/text/tokenizer.h"
#include "llm/model/text/wordpiece.h"
#include "unit/llm/model/text/parts.h"

enum { LETTERS = 6, TOKENS = 160, SPECIALS = 3, PIECE = 24 };

// The alphabet is a to f, '\n' and the space, which a file spells as U+010A and U+0120.
struct made {
    float scores[TOKENS + SPECIALS];
    char tokens[TOKENS + SPECIALS][2 * PIECE], merges[TOKENS][4 * PIECE];
    struct slice token_list[TOKENS + SPECIALS], merge_list[TOKENS];
    uint8_t types[TOKENS + SPECIALS];
    struct tokenizer_keys keys;
};

static void add_token(struct made *m, const char *text, uint8_t type)
{
    uint32_t *count = &m->keys.vocabulary.token_count;
    snprintf(m->tokens[*count], sizeof m->tokens[0], "%s", text);
    m->token_list[*count] = of(m->tokens[*count]);
    m->types[(*count)++] = type;
}

static void make(struct made *m, uint64_t seed)
{
    static const char *const special[SPECIALS] = {"<|end|>", "<|end|>>", "<own>"};
    struct rng r = rng_from(seed, 1);
    memset(m, 0, sizeof *m);
    struct vocabulary_keys *v = &m->keys.vocabulary;
    for (int i = 0; i < LETTERS; i++) add_token(m, (char[]){(char)('a' + i), 0}, TOKEN_NORMAL);
    add_token(m, "\u0120", TOKEN_NORMAL);
    add_token(m, "\u010a", TOKEN_NORMAL);
    add_token(m, "<", TOKEN_NORMAL);
    while (v->token_count < TOKENS) {
        const char *left = m->tokens[rng_below(&r, v->token_count)], *right = m->tokens[rng_below(&r, v->token_count)];
        char both[4 * PIECE];
        snprintf(both, sizeof both, "%s%s", left, right);
        bool known = strlen(both) >= PIECE;
        for (uint32_t i = 0; i < v->token_count; i++) known |= !strcmp(m->tokens[i], both);
        if (known) continue;
        snprintf(m->merges[v->merge_count], sizeof m->merges[0], "%s %s", left, right);
        m->merge_list[v->merge_count] = of(m->merges[v->merge_count]);
        v->merge_count++;
        add_token(m, both, TOKEN_NORMAL);
    }
    for (int i = 0; i < SPECIALS; i++) add_token(m, special[i], i < 2 ? TOKEN_CONTROL : TOKEN_OWN);
    v->tokens = m->token_list;
    v->merges = m->merge_list;
    v->types = m->types;
    m->keys.pre = of("gpt-2");
    m->keys.begin = m->keys.end = TOKEN_NONE;
}

// SentencePiece's: a to f, the space and pieces of them with a score each; '\n' by its byte, all else unknown.
static void make_pieces(struct made *m, uint64_t seed)
{
    struct rng r = rng_from(seed, 4);
    memset(m, 0, sizeof *m);
    struct vocabulary_keys *v = &m->keys.vocabulary;
    for (int i = 0; i < LETTERS; i++) add_token(m, (char[]){(char)('a' + i), 0}, TOKEN_NORMAL);
    add_token(m, "\u2581", TOKEN_NORMAL);
    add_token(m, "<0x0A>", TOKEN_BYTE);
    add_token(m, "<unk>", TOKEN_UNKNOWN);
    while (v->token_count < TOKENS) {
        const uint32_t left = rng_below(&r, v->token_count), right = rng_below(&r, v->token_count);
        char both[4 * PIECE];
        snprintf(both, sizeof both, "%s%s", m->tokens[left], m->tokens[right]);
        bool known = strlen(both) >= PIECE || strchr(both, '<') || (seed % 2 && strstr(m->tokens[right], "\u2581"));
        for (uint32_t i = 0; i < v->token_count; i++) known |= !strcmp(m->tokens[i], both);
        if (known) continue;
        m->scores[v->token_count] = -(float)rng_below(&r, 1u << 20) - (float)v->token_count / 1024;
        add_token(m, both, TOKEN_NORMAL);
    }
    for (int i = 0; i < SPECIALS; i++)
        add_token(m, i < 2 ? (i ? "<|end|>>" : "<|end|>") : "<own>", i < 2 ? TOKEN_CONTROL : TOKEN_OWN);
    v->tokens = m->token_list;
    v->types = m->types;
    v->scores = m->scores;
    m->keys.begin = m->keys.end = TOKEN_NONE;
    m->keys.adds_space = true;
}

static struct tokenizer *open_made(const struct made *m)
{
    struct tokenizer *t;
    char why[CONFIG_WHY_SIZE] = "";
    enum core_err err = tokenizer_new(&t, &m->keys, why);
    assert_string_equal(why, "");
    assert_int_equal(err, CORE_ERR_OK);
    return t;
}

// One word of letters: in the merges' order, each joins all its neighbours from the left.
static size_t twin(const struct made *m, const char *word, uint32_t *out)
{
    size_t count = strlen(word);
    for (size_t i = 0; i < count; i++) out[i] = (uint32_t)(word[i] - 'a');
    for (bool joined = true; joined;) {
        joined = false;
        for (uint32_t k = 0; k < m->keys.vocabulary.merge_count && !joined; k++) {
            for (size_t i = 0; i + 1 < count && !joined; i++) {
                char both[4 * PIECE];
                snprintf(both, sizeof both, "%s %s", m->tokens[out[i]], m->tokens[out[i + 1]]);
                if (strcmp(both, m->merges[k]) != 0) continue;
                out[i] = LETTERS + 3 + k;
                memmove(out + i + 1, out + i + 2, (--count - i - 1) * sizeof *out);
                joined = true;
            }
        }
    }
    return count;
}

static void words_are_merged_as_by_hand(void **state)
{
    static struct made m;
    for (uint64_t seed = 0; seed < 12; seed++) {
        make(&m, seed);
        struct tokenizer *t = open_made(&m);
        struct rng r = rng_from(seed, 2);
        // Short words, and some that are long enough for the heap.
        for (int round = 0; round < 40; round++) {
            char word[256];
            uint32_t expected[256], *tokens;
            const size_t size = round % 8 ? 1 + rng_below(&r, 40) : 90 + rng_below(&r, 160);
            for (size_t i = 0; i < size; i++) word[i] = (char)('a' + rng_below(&r, round % 3 ? LETTERS : 2));
            word[size] = 0;
            size_t count, right = twin(&m, word, expected);
            assert_int_equal(tokenizer_encode(t, of(word), false, &tokens, &count), CORE_ERR_OK);
            assert_int_equal(count, right);
            assert_memory_equal(tokens, expected, count * sizeof *tokens);
            free(tokens);
        }
        tokenizer_close(t);
    }
}

// One text: of all neighbours that are a token together, the best score and then the leftmost joins first.
static size_t twin_of_pieces(const struct made *m, const char *text, uint32_t *out)
{
    const struct vocabulary_keys *v = &m->keys.vocabulary;
    size_t count = 0;
    out[count++] = LETTERS;  // the space in front
    for (const char *c = text; *c; c++) {
        const uint32_t token = *c == ' '    ? LETTERS
                               : *c == '\n' ? LETTERS + 1
                               : *c == '?'  ? LETTERS + 2
                                            : (uint32_t)(*c - 'a');
        if (*c != '?' || out[count - 1] != token) out[count++] = token;
    }
    for (;;) {
        size_t at = SIZE_MAX;
        uint32_t best = 0;
        for (size_t i = 0; i + 1 < count; i++) {
            char both[4 * PIECE];
            snprintf(both, sizeof both, "%s%s", m->tokens[out[i]], m->tokens[out[i + 1]]);
            for (uint32_t k = LETTERS + 3; k < TOKENS; k++) {
                if (strcmp(both, m->tokens[k]) != 0 || (at != SIZE_MAX && m->scores[k] <= m->scores[best])) continue;
                at = i;
                best = k;
            }
        }
        if (at == SIZE_MAX) return count;
        out[at] = best;
        memmove(out + at + 1, out + at + 2, (--count - at - 1) * sizeof *out);
        check(best < v->token_count);
    }
}

static void pieces_join_as_by_hand(void **state)
{
    static struct made m;
    for (uint64_t seed = 0; seed < 12; seed++) {
        make_pieces(&m, seed);
        struct tokenizer *t = open_made(&m);
        struct rng r = rng_from(seed, 5);
        for (int round = 0; round < 40; round++) {
            char text[256];
            uint32_t expected[257], *tokens;
            const size_t size = round % 8 ? 1 + rng_below(&r, 40) : 90 + rng_below(&r, 160);
            for (size_t i = 0; i < size; i++) text[i] = "abcdef  \n?"[rng_below(&r, round % 3 ? 10 : 2)];
            text[size] = 0;
            size_t count, right = twin_of_pieces(&m, text, expected);
            assert_int_equal(tokenizer_encode(t, of(text), false, &tokens, &count), CORE_ERR_OK);
            assert_int_equal(count, right);
            assert_memory_equal(tokens, expected, count * sizeof *tokens);
            free(tokens);
        }
        uint8_t piece[8];
        assert_true(tokenizer_piece(t, LETTERS, piece, sizeof piece) == 1 && piece[0] == ' ');
        assert_true(tokenizer_piece(t, LETTERS + 1, piece, sizeof piece) == 1 && piece[0] == '\n');
        tokenizer_close(t);
    }
}

static void encode(const struct tokenizer *t, struct slice text, bool specials, uint32_t *out, size_t *count)
{
    uint32_t *tokens;
    size_t made;
    assert_int_equal(tokenizer_encode(t, text, specials, &tokens, &made), CORE_ERR_OK);
    memcpy(out + *count, tokens, made * sizeof *out);
    *count += made;
    free(tokens);
}

static int by_score(const void *a, const void *b)
{
    const float x = **(const float *const *)a, y = **(const float *const *)b;
    return (x < y) - (x > y);
}

// Two tokens that are `whole` together, as a merge is written.
static void split_in_two(const struct made *m, const char *whole, char *merge)
{
    for (uint32_t left = 0; left < TOKENS; left++) {
        const size_t size = strlen(m->tokens[left]);
        if (strncmp(whole, m->tokens[left], size) != 0) continue;
        for (uint32_t right = 0; right < TOKENS; right++) {
            if (strcmp(whole + size, m->tokens[right]) != 0) continue;
            snprintf(merge, sizeof m->merges[0], "%s %s", m->tokens[left], m->tokens[right]);
            return;
        }
    }
    fail_msg("%s isn't made of two tokens", whole);
}

// The same vocabulary as Gemma 4's files have it: its merges in their order, and scores that say nothing.
static struct gguf *file_of_merges(struct made *m, uint8_t *bytes, size_t capacity)
{
    static const float nothing[TOKENS + SPECIALS];
    const float *order[TOKENS];
    uint32_t count = 0;
    for (uint32_t i = LETTERS + 3; i < TOKENS; i++) order[count++] = &m->scores[i];
    qsort(order, count, sizeof *order, by_score);
    for (uint32_t i = 0; i < count; i++) {
        split_in_two(m, m->tokens[order[i] - m->scores], m->merges[i]);
        m->merge_list[i] = of(m->merges[i]);
    }
    struct tokenizer_keys keys = m->keys;
    keys.vocabulary.merges = m->merge_list;
    keys.vocabulary.merge_count = count;
    keys.vocabulary.scores = nothing;
    return file_of(&keys, "gemma4", "", bytes, capacity);
}

static void listed_merges_join_as_by_hand(void **state)
{
    static struct made m;
    static uint8_t bytes[1 << 16];
    for (uint64_t seed = 0; seed < 12; seed++) {
        make_pieces(&m, seed);
        struct gguf *file = file_of_merges(&m, bytes, sizeof bytes);
        struct tokenizer *t;
        char why[CONFIG_WHY_SIZE] = "";
        assert_int_equal(tokenizer_open(&t, file, why), CORE_ERR_OK);
        struct rng r = rng_from(seed, 6);
        for (int round = 0; round < 40; round++) {
            char text[64] = " ";  // which the twin puts in front by itself
            uint32_t expected[64], tokens[64];
            const size_t size = 2 + rng_below(&r, 40);
            for (size_t i = 1; i < size; i++) text[i] = "abcdef  \n"[rng_below(&r, round % 3 ? 9 : 2)];
            text[size] = 0;
            size_t count = 0, right = twin_of_pieces(&m, text + 1, expected);
            encode(t, of(text), false, tokens, &count);
            assert_int_equal(count, right);
            assert_memory_equal(tokens, expected, count * sizeof *tokens);
        }
        tokenizer_close(t);
        gguf_close(file);
    }
    struct tokenizer_keys keys = m.keys;
    struct slice wrong = of("a nothing");
    keys.vocabulary.merges = &wrong;
    keys.vocabulary.merge_count = 1;
    struct gguf *file = file_of(&keys, "gemma4", "", bytes, sizeof bytes);
    struct tokenizer *t;
    char why[CONFIG_WHY_SIZE] = "";
    assert_int_equal(tokenizer_open(&t, file, why), CORE_ERR_MALFORMED);
    assert_string_equal(why, "the result of its tokenizer's merge 1 isn't in the vocabulary");
    gguf_close(file);
}

static void specials_are_found_where_they_may(void **state)
{
    static struct made m;
    make(&m, 3);
    struct tokenizer *t = open_made(&m);
    const uint32_t end = tokenizer_control(t, "<|end|>"), longer = tokenizer_control(t, "<|end|>>"), own = TOKENS + 2;
    uint32_t tokens[64];
    size_t count = 0;
    assert_int_equal(end, TOKENS);
    assert_int_equal(tokenizer_control(t, "<|end"), TOKEN_NONE);
    assert_true(tokenizer_is_control(t, end) && !tokenizer_is_control(t, own) && !tokenizer_is_control(t, 0));
    encode(t, of("a<|end|><|end|>><own>"), true, tokens, &count);
    assert_int_equal(count, 4);
    assert_true(tokens[0] == 0 && tokens[1] == end && tokens[2] == longer && tokens[3] == own);
    // What a person writes never becomes a control token; bytes without a token are left out.
    count = 0;
    encode(t, of("a<|end|><own>"), false, tokens, &count);
    for (size_t i = 0; i + 1 < count; i++) assert_true(tokens[i] < TOKENS);
    assert_int_equal(tokens[count - 1], own);
    uint8_t piece[4];
    assert_int_equal(tokenizer_piece(t, end, piece, sizeof piece), 7);
    assert_memory_equal(piece, "<|en", 4);
    assert_int_equal(tokenizer_piece(t, 6, piece, sizeof piece), 1);
    assert_int_equal(piece[0], ' ');
    assert_int_equal(tokenizer_piece(t, UINT32_MAX, piece, sizeof piece), 0);
    tokenizer_close(t);
}

// A text that is cut where tokenizer_cut says gives the tokens of the whole.
static void texts_can_be_cut(void **state)
{
    static const char *const parts[] = {"a",    "b",       "c",     "ef", " ",  "  ", "\n",
                                        "\n\n", "<|end|>", "<own>", "<",  "|>", "'s"};
    static const char *const rules[] = {"gpt-2",  "smollm", "llama-bpe",   "qwen2",        "tekken",
                                        "gpt-4o", "qwen35", "deepseek-v3", "deepseek-llm", "viking"};
    static struct made m;
    int cuts = 0;
    for (uint64_t seed = 0; seed < 240; seed++) {
        if (seed % 12 > 9)
            make_pieces(&m, seed);
        else
            make(&m, 5);
        if (seed % 12 <= 9) m.keys.pre = of(rules[seed % 12]);
        struct tokenizer *t = open_made(&m);
        struct rng r = rng_from(seed, 3);
        char text[512] = "";
        for (int i = 0; i < 100; i++) strncat(text, parts[rng_below(&r, 13)], sizeof text - strlen(text) - 1);
        const struct slice whole = of(text);
        const size_t cut = tokenizer_cut(t, (struct slice){whole.data, whole.size / 2});
        uint32_t together[512], apart[512];
        size_t count = 0, count_apart = 0;
        encode(t, whole, true, together, &count);
        if (cut) encode(t, (struct slice){whole.data, cut}, true, apart, &count_apart);
        struct encoder *e = encoder_new(t, whole.size);
        const uint32_t *rest;
        size_t more;
        assert_non_null(e);
        if (cut) encoder_go_on(e);
        assert_int_equal(encoder_encode(e, (struct slice){whole.data + cut, whole.size - cut}, true, &rest, &more), 0);
        memcpy(apart + count_apart, rest, more * sizeof *rest);
        count_apart += more;
        encoder_free(e);
        assert_int_equal(count, count_apart);
        assert_memory_equal(together, apart, count * sizeof *apart);
        cuts += cut > 0;
        tokenizer_close(t);
    }
    assert_in_range(cuts, 200, 240);
}

static void wrong_vocabularies_are_explained(void **state)
{
    static struct made m;
    static const struct {
        const char *merge, *pre, *reason;
    } cases[] = {
        {"a zz", "gpt-2", "merge 3 of its tokenizer refers to unknown tokens"},
        {"ab", "gpt-2", "merge 3 of its tokenizer refers to unknown tokens"},
        {" ", "gpt-2", "merge 3 of its tokenizer refers to unknown tokens"},
        {NULL, "", "its pre-tokenizer type is missing (tokenizer.ggml.pre); convert the model again"},
        {NULL, "bert\033[2J", "unknown pre-tokenizer type 'bert?[2J'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct tokenizer *t;
        char why[CONFIG_WHY_SIZE] = "";
        make(&m, 8);
        if (cases[i].merge) m.merge_list[3] = of(cases[i].merge);
        m.keys.pre = of(cases[i].pre);
        assert_int_not_equal(tokenizer_new(&t, &m.keys, why), CORE_ERR_OK);
        assert_null(t);
        assert_string_equal(why, cases[i].reason);
    }
}

static void a_file_carries_its_tokenizer(void **state)
{
    static struct made m;
    static uint8_t bytes[1 << 16];
    char why[CONFIG_WHY_SIZE] = "";
    struct tokenizer *t;
    make(&m, 4);
    m.keys.pre = of("llama-bpe");
    m.keys.begin = TOKENS;
    struct gguf *file = file_of(&m.keys, "gpt2", "", bytes, sizeof bytes);
    assert_int_equal(tokenizer_open(&t, file, why), CORE_ERR_OK);
    gguf_close(file);
    memset(bytes, 0, sizeof bytes);  // it is needed no more
    assert_int_equal(tokenizer_count(t), TOKENS + SPECIALS);
    assert_int_equal(tokenizer_begin(t), TOKENS);  // Llama 3's texts begin so
    assert_int_equal(tokenizer_end(t), TOKEN_NONE);
    uint32_t tokens[8];
    size_t count = 0;
    encode(t, of("<|end|>f"), true, tokens, &count);
    assert_true(count == 2 && tokens[0] == TOKENS && tokens[1] == 5);
    tokenizer_close(t);
    file = file_of(&m.keys, "llama", "", bytes, sizeof bytes);
    assert_int_equal(tokenizer_open(&t, file, why), CORE_ERR_MALFORMED);
    assert_string_equal(why, "its tokenizer has no scores (tokenizer.ggml.scores)");
    gguf_close(file);
    file = file_of(&m.keys, "rwkv", "", bytes, sizeof bytes);
    assert_int_equal(tokenizer_open(&t, file, why), CORE_ERR_UNSUPPORTED);
    assert_string_equal(why, "unsupported tokenizer type 'rwkv'; supported: byte-level BPE ('gpt2'), SentencePiece "
                             "('llama', 'gemma4', 't5') and WordPiece ('bert')");
    gguf_close(file);
    make_pieces(&m, 6);
    m.keys.begin = TOKENS;
    file = file_of(&m.keys, "llama", "", bytes, sizeof bytes);
    assert_int_equal(tokenizer_open(&t, file, why), CORE_ERR_OK);
    gguf_close(file);
    count = 0;
    encode(t, of("<|end|>"), true, tokens, &count);
    encode(t, of("?"), true, tokens, &count);
    assert_true(count == 3 && tokens[0] == TOKENS && tokens[1] == LETTERS && tokens[2] == LETTERS + 2);
    assert_int_equal(tokenizer_begin(t), TOKENS);  // such texts begin so unless the file says otherwise
    tokenizer_close(t);
}

// BERT's: small letters without accents, marks and Chinese characters by themselves, the longest token first.
static void words_begin_with_their_longest_token(void **state)
{
    static const char *const names[] = {"[UNK]",    "[CLS]", "[SEP]",   "\u2581cafe",
                                        "\u2581na", "ive",   "\u2581,", "\u2581\u6771"};
    static const uint32_t wanted[] = {3, 6, 4, 5, 7, 0, 4};
    static struct made m;
    struct tokenizer *t;
    uint32_t *tokens;
    size_t count;
    char why[CONFIG_WHY_SIZE];
    memset(&m, 0, sizeof m);
    for (int i = 0; i < 8; i++) add_token(&m, names[i], i < 3 ? TOKEN_CONTROL : TOKEN_NORMAL);
    m.keys.vocabulary.tokens = m.token_list;
    m.keys.vocabulary.types = m.types;
    m.keys.vocabulary.words = true;
    assert_int_equal(tokenizer_new(&t, &m.keys, why), CORE_ERR_OK);
    assert_int_equal(tokenizer_encode(t, of("CAF\u00c9,na\u00efve\t\u6771x  NA"), false, &tokens, &count), CORE_ERR_OK);
    assert_int_equal(count, sizeof wanted / sizeof wanted[0]);
    assert_memory_equal(tokens, wanted, sizeof wanted);
    free(tokens);
    tokenizer_close(t);
}

// What Hugging Face's BertNormalizer and BertPreTokenizer give, whose tables are of Unicode 8.
static void younger_marks_are_letters(void **state)
{
    static const struct {
        const char *text, *words;
    } cases[] = {
        {"a\u061bb\u061dc", " a \u061b b\u061dc"},                        // punctuation of Unicode 1 and 14
        {"a\u0301b\u0afac", " ab\u0afac"},                                // accents of Unicode 1 and 10
        {"a\u1734b\u166dc", " ab \u166d c"},                              // both are others today
        {"\ua7cb\U00010d50 \U00011938", " \u0264\U00010d70 \U00011938"},  // letters of Unicode 16 and 13
    };
    struct unicode *u = unicode_new();
    assert_non_null(u);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t words[WORDPIECE_GROWTH * 32];
        const size_t size = wordpiece_words(u, of(cases[i].text), words);
        assert_int_equal(size, strlen(cases[i].words));
        assert_memory_equal(words, cases[i].words, size);
    }
    unicode_free(u);
}

const struct CMUnitTest tokenizer_tests[] = {
    cmocka_unit_test(younger_marks_are_letters),
    cmocka_unit_test(words_begin_with_their_longest_token),
    cmocka_unit_test(words_are_merged_as_by_hand),
    cmocka_unit_test(pieces_join_as_by_hand),
    cmocka_unit_test(listed_merges_join_as_by_hand),
    cmocka_unit_test(specials_are_found_where_they_may),
    cmocka_unit_test(texts_can_be_cut),
    cmocka_unit_test(wrong_vocabularies_are_explained),
    cmocka_unit_test(a_file_carries_its_tokenizer),
    {0},
};
