// SentencePiece's BPE out of tokenizer.json. Expected are the numbers that Hugging Face's tokenizers 0.21.4 gives for
// the same file.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include <sodium.h>

#include "llm/model/files/hf_tokenizer.h"
#include "llm/model/files/hf_words.h"
#include "llm/model/files/json.h"
#include "llm/model/text/tokenizer.h"
#include "unit/llm/model/tiny.h"

static const char file[] =
    "{'added_tokens': [{'id': 0, 'content': '<unk>', 'special': true}, {'id': 1, 'content': '<s>', 'special': true}],"
    " 'normalizer': {'type': 'Sequence', 'normalizers': [{'type': 'Prepend', 'prepend': '\u2581'},"
    "  {'type': 'Replace', 'pattern': {'String': ' '}, 'content': '\u2581'}]}, 'pre_tokenizer': null,"
    " 'model': {'type': 'BPE', 'unk_token': '<unk>', 'fuse_unk': true, 'byte_fallback': true,"
    "  'vocab': {'<unk>': 0, '<s>': 1, '</s>': 2, '<0x0A>': 3, '\u2581': 4, 'a': 5, 'b': 6, 'ab': 7, '\u2581a': 8,"
    "   '\u2581ab': 9, 'ba': 10}, 'merges': ['a b', ['\u2581', 'a'], 'b a', '\u2581 ab']}}";

enum { TOKENS = 11 };

// The keys that a GGUF file has for it, in `bytes`, to be freed after them; NULL with `why`.
static struct gguf *keys_of(char *text, uint32_t count, struct writer *bytes, char *why)
{
    for (char *c = text; *c; c++)
        if (*c == '\'') *c = '"';
    struct hf_tokenizer in = {0};
    assert_int_equal(json_read(&in.tokenizer, (struct slice){(uint8_t *)text, strlen(text)}, "tokenizer.json", why), 0);
    struct gguf_writer writer = {0};
    struct gguf *keys = NULL;
    if (!hf_tokenizer_read(&in, count, &writer, why)) {
        assert_int_equal(gguf_write_head(&writer, tiny_write, bytes), CORE_ERR_OK);
        assert_int_equal(gguf_open(&keys, (struct slice){bytes->data, bytes->size}, why), CORE_ERR_OK);
    }
    gguf_writer_free(&writer);
    json_decref(in.tokenizer);
    return keys;
}

static struct tokenizer *open_text(char *text, uint32_t count, char *why)
{
    struct writer bytes = {0};
    struct gguf *keys = keys_of(text, count, &bytes, why);
    struct tokenizer *made = NULL;
    if (keys) assert_int_equal(tokenizer_open(&made, keys, why), CORE_ERR_OK);
    gguf_close(keys);
    free(bytes.data);
    return made;
}

// The file with `from` written as `to`, opened; NULL with `why`.
static struct tokenizer *read(const char *from, const char *to, char *why)
{
    char text[2048];
    const char *at = from ? strstr(file, from) : file;
    assert_non_null(at);
    snprintf(text, sizeof text, "%.*s%s%s", (int)(at - file), file, from ? to : "", at + (from ? strlen(from) : 0));
    return open_text(text, TOKENS, why);
}

static void expect(const struct tokenizer *t, const char *text, const uint32_t *expected, size_t count)
{
    uint32_t *tokens;
    size_t made;
    assert_int_equal(tokenizer_encode(t, (struct slice){(const uint8_t *)text, strlen(text)}, false, &tokens, &made),
                     0);
    assert_int_equal(made, count);
    assert_memory_equal(tokens, expected, count * sizeof *tokens);
    free(tokens);
}
#define EXPECT(t, text, ...) expect(t, text, (uint32_t[]){__VA_ARGS__}, sizeof(uint32_t[]){__VA_ARGS__} / 4)

static void texts_have_the_makers_tokens(void **state)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct tokenizer *t = read(NULL, NULL, why);
    assert_non_null(t);
    EXPECT(t, "ab a\nb??", 9, 8, 3, 6, 0);
    EXPECT(t, "aba ba", 9, 5, 4, 10);
    EXPECT(t, " a", 4, 8);
    tokenizer_close(t);
    t = read("{'type': 'Prepend', 'prepend': '\u2581'},", "", why);
    assert_non_null(t);
    EXPECT(t, "ab a\nb??", 7, 8, 3, 6, 0);
    EXPECT(t, " a", 8);
    tokenizer_close(t);
}

// The file that is written for the same keys.
static json_t *written_again(char *text)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct writer bytes = {0}, out = {0};
    struct gguf *keys = keys_of(text, TOKENS, &bytes, why);
    const struct model_config config = {.context = 64};
    json_t *model = json_object(), *written = NULL, *settings = NULL, *again;
    assert_non_null(keys);
    if (hf_tokenizer_write(keys, &config, model, &written, &settings, why)) fail_msg("%s", why);
    assert_int_equal(json_write(written, 0, tiny_write, &out), CORE_ERR_OK);
    assert_int_equal(json_read(&again, (struct slice){out.data, out.size}, "tokenizer.json", why), CORE_ERR_OK);
    json_decref(model);
    json_decref(written);
    json_decref(settings);
    gguf_close(keys);
    free(bytes.data);
    free(out.data);
    return again;
}

static void expect_same(const json_t *a, const json_t *b, const char *name)
{
    assert_true(json_equal(json_object_get(a, name), json_object_get(b, name)));
}

// The file says again what was read. All pairs stand among its merges that give a token; a byte's token that takes part
// in one is spelled as its character.
static void pieces_are_written_as_they_were_read(void **state)
{
    static const char *const merges[] = {"a b", "\u2581 a", "b a", "\u2581 ab", "\u2581a b"};
    char text[2048], why[CONFIG_WHY_SIZE];
    json_t *was;
    snprintf(text, sizeof text, "%s", file);
    json_t *again = written_again(text);
    assert_int_equal(json_read(&was, (struct slice){(uint8_t *)text, strlen(text)}, "tokenizer.json", why), 0);
    const json_t *a = json_object_get(was, "model"), *b = json_object_get(again, "model");
    expect_same(was, again, "normalizer");
    expect_same(a, b, "vocab");
    expect_same(a, b, "unk_token");
    expect_same(a, b, "byte_fallback");
    for (size_t i = 0; i < 5; i++) assert_true(json_is(json_array_get(json_object_get(b, "merges"), i), merges[i]));
    assert_int_equal(json_array_size(json_object_get(b, "merges")), 5);
    json_decref(was);
    json_decref(again);

    static const char from[] = "'ba': 10}, 'merges': ['a b', ['\u2581', 'a'], 'b a', ";
    const char *at = strstr(file, from);
    snprintf(text, sizeof text, "%.*s'\\n\\n': 10}, 'merges': ['a b', ['\u2581', 'a'], %s", (int)(at - file), file,
             at + strlen(from));
    again = written_again(text);
    b = json_object_get(again, "model");
    assert_true(json_real_value(json_object_get(json_object_get(b, "vocab"), "\n")) == 3);
    assert_null(json_object_get(json_object_get(b, "vocab"), "<0x0A>"));
    assert_true(json_is(json_array_get(json_object_get(b, "merges"), 4), "\n \n"));
    json_decref(again);
}

static void what_is_not_known_is_named(void **state)
{
    static const struct {
        const char *from, *to, *reason;
    } cases[] = {
        {"'Prepend'", "'Lowercase'", "tokenizer.json: unsupported normalizer"},
        {"'b a'", "'b b'", "tokenizer.json: the result of merge 3 isn't in the vocabulary"},
        {"'b a'", "'ba'", "tokenizer.json: the result of merge 3 isn't in the vocabulary"},
        {"'BPE'", "'WordLevel'", "tokenizer.json: unsupported tokenizer type 'WordLevel'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char why[CONFIG_WHY_SIZE] = "";
        assert_null(read(cases[i].from, cases[i].to, why));
        assert_non_null(strstr(why, cases[i].reason));
    }
}

static void words_are_cut_as_the_file_says(void **state)
{
    static const char *const names[] = {"gpt-2",  "smollm", "command-r", "llama-bpe", "smaug-bpe",  "qwen2",
                                        "tekken", "gpt-4o", "stablelm2", "qwen35",    "deepseek-v3"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct split_rule *rule = split_find((struct slice){(const uint8_t *)names[i], strlen(names[i])});
        assert_non_null(rule);
        json_t *json = json_pack("{s:o, s:o, s:{s:b}}", "pre_tokenizer", hf_words_write(rule), "normalizer",
                                 rule->composed ? json_pack("{s:s}", "type", "NFC") : json_null(), "model",
                                 "ignore_merges", rule->whole_words);
        const char *found = "";
        char why[CONFIG_WHY_SIZE] = "";
        assert_int_equal(hf_words_read(json, &found, why), CORE_ERR_OK);
        assert_string_equal(found, names[i]);
        json_decref(json);
    }
}

// Mistral's folders have LLaMA 3's expression by mistake; a LLaMA in Mistral's form has it by right.
static void mistral_cuts_words_in_its_own_way(void **state)
{
    static const char *const cases[][3] = {{"mistral", "[INST]", "tekken"},
                                           {"ministral3", "[INST]", "tekken"},
                                           {"mistral", "<|x|>", "llama-bpe"},
                                           {"llama", "[INST]", "llama-bpe"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct split_rule *rule = split_find((struct slice){(const uint8_t *)"llama-bpe", 9});
        struct hf_tokenizer in = {.config = json_pack("{s:s}", "model_type", cases[i][0])};
        struct gguf_writer writer = {0};
        struct writer bytes = {0};
        struct gguf *keys;
        struct slice words;
        char why[CONFIG_WHY_SIZE];
        in.tokenizer = json_pack("{s:o, s:{s:b, s:{s:f, s:f}, s:[]}}", "pre_tokenizer", hf_words_write(rule), "model",
                                 "ignore_merges", 1, "vocab", "a", 0.0, cases[i][1], 1.0, "merges");
        if (hf_tokenizer_read(&in, 2, &writer, why)) fail_msg("%s", why);
        assert_int_equal(gguf_write_head(&writer, tiny_write, &bytes), CORE_ERR_OK);
        assert_int_equal(gguf_open(&keys, (struct slice){bytes.data, bytes.size}, why), CORE_ERR_OK);
        assert_true(gguf_text(keys, "tokenizer.ggml.pre", &words));
        assert_true(words.size == strlen(cases[i][2]) && memcmp(words.data, cases[i][2], words.size) == 0);
        gguf_close(keys);
        gguf_writer_free(&writer);
        free(bytes.data);
        json_decref(in.tokenizer);
        json_decref(in.config);
    }
}

// A table that makes "a" of "A", and one letter of "e" with U+0301; base64, to be freed.
static char *letters(uint32_t first)
{
    enum { UNITS = 0xd3a, LEAF = 1 << 8 };
    static const char texts[] = "a\0\u00e9";
    static uint8_t bytes[4 * (UNITS + 1) + sizeof texts];
    uint32_t units[UNITS] = {[0] = first,
                             [0x141] = 'A' | LEAF | 0x200 << 10,
                             [0x341] = 1u << 31,
                             [0x165] = 'e' | 0x400 << 10,
                             [0x5a9] = 0xcc | 0x800 << 10,
                             [0xd28] = 0x81 | LEAF | 0x10 << 10,
                             [0xd38] = 1u << 31 | 2};
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u32(&w, sizeof units);
    for (int i = 0; i < UNITS; i++) write_u32(&w, units[i]);
    write_bytes(&w, texts, sizeof texts);
    const size_t size = sodium_base64_ENCODED_LEN(sizeof bytes, sodium_base64_VARIANT_ORIGINAL);
    char *packed = malloc(size);
    assert_non_null(packed);
    return sodium_bin2base64(packed, size, bytes, sizeof bytes, sodium_base64_VARIANT_ORIGINAL);
}

static struct tokenizer *read_unigram(char *table, bool bytes, const char *spaces, char *why)
{
    static char text[32768];
    snprintf(
        text, sizeof text,
        "{'added_tokens': [{'id': 0, 'content': '<unk>', 'special': true}],"
        " 'normalizer': {'type': 'Precompiled', 'precompiled_charsmap': '%s'}, 'pre_tokenizer': {'type': 'Sequence',"
        "  'pretokenizers': [{'type': '%s'}, {'type': 'Metaspace', 'replacement': '\u2581'}]},"
        " 'model': {'type': 'Unigram', 'unk_id': 0, 'byte_fallback': %s, 'vocab': [['<unk>', 0.0],"
        "  ['\u2581', -2.0], ['a', -2.5], ['b', -3.0], ['ab', -4.0], ['\u2581a', -4.25], ['\u2581ab', -8.5],"
        "  ['\u00e9', -5.0], ['aba', -6.5]%s]}}",
        table, spaces, bytes ? "true" : "false", bytes ? ", ['<0x63>', 0.0], ['<0xC3>', 0.0], ['<0xBC>', 0.0]" : "");
    free(table);
    return open_text(text, TOKENS + 1, why);
}

// Expected are the numbers of tokenizers 0.22.2.
static void the_likeliest_tokens_write_a_word(void **state)
{
    char why[CONFIG_WHY_SIZE] = "";
    for (int bytes = 0; bytes < 2; bytes++) {
        struct tokenizer *t = read_unigram(letters(0x100 << 10), bytes, "WhitespaceSplit", why);
        if (!t) fail_msg("%s", why);
        EXPECT(t, "ab  aba\n", 1, 4, 1, 8);
        EXPECT(t, "ABAB", 5, 0, 2, 0);
        EXPECT(t, "e\u0301 b\u0301", 1, 7, 1, 3, 0);
        EXPECT(t, " xyz", 1, 0);
        if (bytes)
            EXPECT(t, "acc\u00fcb a\u2581b", 5, 9, 9, 10, 11, 3, 5, 1, 3);
        else
            EXPECT(t, "acc\u00fcb a\u2581b", 5, 0, 3, 5, 1, 3);
        tokenizer_close(t);
    }
    assert_null(read_unigram(letters(0x100 << 10), false, "Whitespace", why));
    assert_non_null(strstr(why, "normalizer"));
    // Numbers that lead out of the table lead nowhere.
    struct tokenizer *t = read_unigram(letters(UINT32_MAX), false, "WhitespaceSplit", why);
    assert_non_null(t);
    EXPECT(t, "a A", 5, 1, 0);
    tokenizer_close(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_have_the_makers_tokens),      cmocka_unit_test(pieces_are_written_as_they_were_read),
        cmocka_unit_test(what_is_not_known_is_named),        cmocka_unit_test(words_are_cut_as_the_file_says),
        cmocka_unit_test(mistral_cuts_words_in_its_own_way), cmocka_unit_test(the_likeliest_tokens_write_a_word),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
