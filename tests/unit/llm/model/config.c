// Presets, model files, limits and canonical bytes of configurations.
#include "llm/model/config.h"

#include <string.h>

#include "unit_test.h"
#include "llm/model/tensors.h"

static void presets_are_the_documented_ones(void **state)
{
    const struct model_config *small = config_preset("small"), *baby = config_preset("baby");
    char why[CONFIG_WHY_SIZE];
    assert_non_null(small);
    assert_int_equal(small->layers, 4);
    assert_int_equal(small->width, 128);
    assert_int_equal(small->heads, 4);
    assert_int_equal(small->inner, 344);
    assert_int_equal(small->context, 64);
    assert_int_equal(small->batch, 12);
    assert_true(small->tied);
    assert_int_equal(baby->layers, 6);
    assert_int_equal(baby->width, 384);
    assert_int_equal(baby->context, 256);
    assert_int_equal(baby->batch, 64);
    assert_null(config_preset("large"));
    assert_int_equal(config_check(small, why), CORE_ERR_OK);
    assert_int_equal(config_check(baby, why), CORE_ERR_OK);
    struct hyper_parameters hyper = hyper_defaults();
    assert_int_equal(hyper_check(&hyper, why), CORE_ERR_OK);
}

static void a_model_file_starts_from_a_preset(void **state)
{
    static const char text[] =
        "\xef\xbb\xbf# mine\npreset = baby\r\n  name=tiny-1 ; note\n\nlayers = 2\ntied = no\nnorm_epsilon = 1e-6";
    struct model_config config;
    char why[CONFIG_WHY_SIZE] = "";
    assert_int_equal(config_parse(text, sizeof text - 1, &config, (char[CONFIG_LINE_SIZE]){0}, why), CORE_ERR_OK);
    assert_string_equal(config.name, "tiny-1");
    assert_int_equal(config.layers, 2);
    assert_int_equal(config.width, 384);
    assert_false(config.tied);
    assert_true(config.norm_epsilon == 1e-6f);
    static const char old_mac[] = "# mine\rlayers = 3\r";
    assert_int_equal(config_parse(old_mac, sizeof old_mac - 1, &config, (char[CONFIG_LINE_SIZE]){0}, why), CORE_ERR_OK);
    assert_int_equal(config.layers, 3);
}

static void a_wrong_model_file_is_explained(void **state)
{
    static const struct {
        const char *text, *reason;
    } cases[] = {
        {"layers = 0", "line 1: layers is 0"},
        {"layers = 2.5", "line 1: layers is 2.5"},
        {"layers = two", "line 1: layers needs a number"},
        {"layers = nan", "line 1: layers needs a number"},
        {"layers", "line 1: expected 'key = value'"},
        {"\n\nlayer = 3", "line 3: unknown key 'layer'"},
        {"layers = 3\npreset = baby", "line 2: preset must come before"},
        {"preset = huge", "line 1: unknown preset 'huge'"},
        {"tied = 1", "line 1: tied must be yes or no"},
        {"width = 100\nheads = 8", "width 100 is not a multiple of 2 * heads (16)"},
        {"width = 512\nheads = 2", "heads of 256; at most 128"},
        {"vocab = 50257", "line 1: vocab is 50257"},
        {"name = a/b", "name must be"},
        {"batch = 4096\ncontext = 4096", "tokens a step"},
        {"kv_heads = 2", "kv_heads needs a tokenizer"},
        {"tokenizer =", "line 1: tokenizer needs a file"},
        {"tokenizer = a\nheads = 3", "width 128 is not a multiple of heads (3)"},
        {"tokenizer = a\nkv_heads = 3", "heads"},
        {"layers = 1; tokenizer = a", "line 1: 'tokenizer = a' follows a ';'"},
        {"layers = 1; kv_heads = 1", "line 1: 'kv_heads = 1' follows a ';'"},
        {"# nothing\n", "sets nothing"},
        {"layers = 1; width = 16; heads = 1", "line 1: 'width = 16; heads = 1' follows a ';'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct model_config config;
        char why[CONFIG_WHY_SIZE] = "";
        assert_int_equal(config_parse(cases[i].text, strlen(cases[i].text), &config, (char[CONFIG_LINE_SIZE]){0}, why),
                         CORE_ERR_USAGE);
        if (!strstr(why, cases[i].reason)) fail_msg("'%s' gave '%s'", cases[i].text, why);
    }
}

static void bytes_come_back_and_only_their_own(void **state)
{
    uint8_t raw[CONFIG_ENCODED_MAX];
    struct model_config config = *config_preset("small"), back;
    memset(config.name, 'x', CONFIG_NAME_SIZE - 1);
    struct writer w = writer_over(raw, sizeof raw);
    config_encode(&w, &config);
    assert_false(w.overflowed);
    struct reader r = reader_over(raw, w.size);
    assert_int_equal(config_decode(&r, &back), CORE_ERR_OK);
    assert_true(reader_finished(&r));
    uint8_t again[CONFIG_ENCODED_MAX];
    struct writer second = writer_over(again, sizeof again);
    config_encode(&second, &back);
    assert_int_equal(second.size, w.size);
    assert_memory_equal(again, raw, w.size);
    for (size_t cut = 0; cut < w.size; cut++) {
        r = reader_over(raw, cut);
        assert_int_equal(config_decode(&r, &back), CORE_ERR_TRUNCATED);
    }
    raw[0] = 9;
    r = reader_over(raw, w.size);
    assert_int_equal(config_decode(&r, &back), CORE_ERR_UNKNOWN_VERSION);
    raw[0] = 1;
    raw[5] = '/';
    r = reader_over(raw, w.size);
    assert_int_equal(config_decode(&r, &back), CORE_ERR_MALFORMED);
}

static struct model_config llama(void)
{
    return (struct model_config){.name = "llama",
                                 .layers = 30,
                                 .width = 576,
                                 .heads = 9,
                                 .inner = 1536,
                                 .vocab = 49152,
                                 .context = 256,
                                 .batch = 4,
                                 .tied = true,
                                 .rope_base = 100000,
                                 .norm_epsilon = 1e-5f,
                                 .family = FAMILY_LLAMA,
                                 .kv_heads = 3,
                                 .head_width = 64,
                                 .rope_scaling = {8, 1, 4, 8192},
                                 .adapter = {8, 16, PROJECTIONS_ALL, false}};
}

static void heads_are_at_most_512_wide(void **state)
{
    char why[CONFIG_WHY_SIZE];
    struct model_config config = llama();
    config.head_width = 512;
    assert_int_equal(config_check(&config, why), CORE_ERR_OK);
    config.head_width = 514;
    assert_int_equal(config_check(&config, why), CORE_ERR_USAGE);
}

static void other_families_are_version_2(void **state)
{
    uint8_t raw[CONFIG_ENCODED_MAX];
    const struct model_config config = llama();
    struct model_config back;
    struct writer w = writer_over(raw, sizeof raw);
    config_encode(&w, &config);
    assert_false(w.overflowed);
    // By hand: version, name, layers, and at the end rank, alpha 16 = 0x41800000, targets, no first factor frozen.
    static const uint8_t head[] = {2, 5, 0, 0, 0, 'l', 'l', 'a', 'm', 'a', 30, 0, 0, 0};
    static const uint8_t tail[] = {8, 0, 0, 0, 0, 0, 0x80, 0x41, 0x7f, 0, 0, 0, 0};
    assert_memory_equal(raw, head, sizeof head);
    assert_memory_equal(raw + w.size - sizeof tail, tail, sizeof tail);
    struct reader r = reader_over(raw, w.size);
    assert_int_equal(config_decode(&r, &back), CORE_ERR_OK);
    assert_true(reader_finished(&r));
    // Field by field: the bytes between two fields may be any.
    assert_string_equal(back.name, config.name);
    assert_int_equal(back.vocab, config.vocab);
    assert_int_equal(back.family, config.family);
    assert_int_equal(back.kv_heads, config.kv_heads);
    assert_int_equal(back.head_width, config.head_width);
    assert_memory_equal(&back.rope_scaling, &config.rope_scaling, sizeof config.rope_scaling);
    assert_int_equal(back.adapter.rank, config.adapter.rank);
    uint8_t again[CONFIG_ENCODED_MAX];
    struct writer second = writer_over(again, sizeof again);
    config_encode(&second, &back);
    assert_int_equal(second.size, w.size);
    assert_memory_equal(again, raw, w.size);
    for (size_t cut = 0; cut < w.size; cut++) {
        r = reader_over(raw, cut);
        assert_int_equal(config_decode(&r, &back), CORE_ERR_TRUNCATED);
    }
    raw[0] = 1;  // what version 1 ends before isn't there: its vocabulary is that of bytes
    r = reader_over(raw, w.size);
    assert_int_equal(config_decode(&r, &back), CORE_ERR_MALFORMED);
}

static void other_forms_are_version_3(void **state)
{
    uint8_t raw[CONFIG_ENCODED_MAX], plain[CONFIG_ENCODED_MAX];
    struct model_config config = llama(), back;
    struct writer w = writer_over(plain, sizeof plain);
    config_encode(&w, &config);
    const size_t before = w.size;
    config.family = FAMILY_MIXTRAL;
    config.form = (struct model_form){.experts = 8, .experts_used = 2};
    w = writer_over(raw, sizeof raw);
    config_encode(&w, &config);
    // By hand: number 1, 8 experts; number 2, 2 of them; the end.
    static const uint8_t tail[] = {1, 8, 0, 0, 0, 2, 2, 0, 0, 0, 0};
    assert_int_equal(raw[0], 3);
    assert_int_equal(w.size, before + sizeof tail);
    assert_memory_equal(raw + before, tail, sizeof tail);
    struct reader r = reader_over(raw, w.size);
    assert_int_equal(config_decode(&r, &back), CORE_ERR_OK);
    assert_true(reader_finished(&r) && config_same_form(&config, &back));
    for (size_t cut = 0; cut < w.size; cut++) {
        r = reader_over(raw, cut);
        assert_int_equal(config_decode(&r, &back), CORE_ERR_TRUNCATED);
    }
    static const struct {
        uint8_t at, value;
        enum core_err err;
    } wrong[] = {
        {0, 99, CORE_ERR_UNKNOWN_VERSION},  // a newer program's
        {5, 1, CORE_ERR_MALFORMED},         // twice
        {6, 0, CORE_ERR_MALFORMED},         // what is 0 isn't said
        {6, 9, CORE_ERR_MALFORMED},         // more than there are
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        uint8_t copy[CONFIG_ENCODED_MAX];
        memcpy(copy, raw, w.size);
        copy[before + wrong[i].at] = wrong[i].value;
        r = reader_over(copy, w.size);
        assert_int_equal(config_decode(&r, &back), wrong[i].err);
    }
    plain[0] = 3;
    plain[before] = 0;
    r = reader_over(plain, before + 1);
    assert_int_equal(config_decode(&r, &back), CORE_ERR_MALFORMED);  // a second spelling
}

static void what_an_architecture_cannot_be_is_explained(void **state)
{
    char why[CONFIG_WHY_SIZE] = "";
    struct model_config c = llama();
    assert_int_equal(config_check(&c, why), CORE_ERR_OK);
    c.kv_heads = 2;
    assert_int_equal(config_check(&c, why), CORE_ERR_USAGE);
    assert_string_equal(why, "9 query heads aren't a multiple of 2 key/value heads");
    c = llama();
    c.rope_scaling.high = 1;
    assert_int_equal(config_check(&c, why), CORE_ERR_USAGE);
    c = llama();
    c.adapter.rank = 0;
    assert_int_equal(config_check(&c, why), CORE_ERR_USAGE);
    c = llama();
    c.vocab = 600000;
    assert_int_equal(config_check(&c, why), CORE_ERR_USAGE);
    assert_string_equal(why, "vocab is 600000; it must be from 2 to 524288");
    c = *config_preset("small");
    c.adapter = (struct adapter){8, 16, PROJECTIONS_ALL, false};
    assert_int_equal(config_check(&c, why), CORE_ERR_USAGE);
}

static void hyper_parameters_that_cannot_be_are_malformed(void **state)
{
    uint8_t raw[HYPER_ENCODED_MAX];
    struct hyper_parameters hyper = hyper_defaults(), back;
    struct writer w = writer_over(raw, sizeof raw);
    hyper_encode(&w, &hyper);
    assert_false(w.overflowed);
    // By hand: version, inner_steps 10, warmup_steps 100, inner_rate 2e-3 = 0x3b03126f.
    static const uint8_t head[] = {1, 10, 0, 0, 0, 100, 0, 0, 0, 0x6f, 0x12, 0x03, 0x3b};
    assert_memory_equal(raw, head, sizeof head);
    struct reader r = reader_over(raw, w.size);
    assert_int_equal(hyper_decode(&r, &back), CORE_ERR_OK);
    assert_true(back.inner_rate == 2e-3f && back.bits == 8 && back.carry_state && back.outer_rate == 1);
    static const uint8_t nan[] = {0, 0, 0xc0, 0x7f}, minus_zero[] = {0, 0, 0, 0x80}, bits[] = {9};
    static const struct {
        size_t at;
        const uint8_t *bytes;
        size_t size;
    } wrong[] = {{9, nan, 4}, {13, minus_zero, 4}, {38, bits, 1}, {37, bits, 1}};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        uint8_t copy[HYPER_ENCODED_MAX];
        memcpy(copy, raw, sizeof raw);
        memcpy(copy + wrong[i].at, wrong[i].bytes, wrong[i].size);
        r = reader_over(copy, w.size);
        assert_int_equal(hyper_decode(&r, &back), CORE_ERR_MALFORMED);
    }
}

static struct model_config parse(const char *text, char tokenizer[CONFIG_LINE_SIZE])
{
    struct model_config config;
    char why[CONFIG_WHY_SIZE] = "";
    if (config_parse(text, strlen(text), &config, tokenizer, why)) fail_msg("'%s' gave '%s'", text, why);
    return config;
}

static void a_tokenizer_makes_a_llama_with_grouped_keys(void **state)
{
    char tokenizer[CONFIG_LINE_SIZE];
    struct model_config c =
        parse("kv_heads = 2\ntokenizer = my words.json # a note\nwidth = 192\nheads = 6", tokenizer);
    assert_string_equal(tokenizer, "my words.json");
    assert_true(c.family == FAMILY_LLAMA && c.kv_heads == 2 && c.head_width == 32);
    c = parse("preset = baby\ntokenizer = hf:a/b", tokenizer);
    assert_true(c.family == FAMILY_LLAMA && c.kv_heads == c.heads);
    c = parse("preset = 135m\nlayers = 2", tokenizer);
    assert_string_equal(tokenizer, "hf:HuggingFaceTB/SmolLM2-135M");
    assert_true(c.layers == 2 && c.kv_heads == 3 && c.head_width == 64);
    parse("preset = 1b\ntokenizer = a.gguf", tokenizer);
    assert_string_equal(tokenizer, "a.gguf");
    c = parse("layers = 2 ; token = byte, as in 2.0", tokenizer);
    assert_true(c.family == FAMILY_BYTES && !tokenizer[0]);
}

// These are the published sizes of SmolLM2's two models, and of TinyLlama with its own 32,000 tokens and untied head.
static void presets_of_tokens_have_their_models_sizes(void **state)
{
    static const char *const names[] = {"135m", "360m", "1b"};
    char why[CONFIG_WHY_SIZE];
    struct model_config tiny_llama = *config_preset("1b");
    assert_int_equal(tensors_parameters(config_preset("135m")), 134515008);
    assert_int_equal(tensors_parameters(config_preset("360m")), 361821120);
    tiny_llama.vocab = 32000;
    tiny_llama.tied = false;
    assert_int_equal(tensors_parameters(&tiny_llama), 1100048384);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct hyper_parameters hyper = hyper_of_muon(config_preset(names[i]));
        assert_int_equal(config_check(config_preset(names[i]), why), CORE_ERR_OK);
        assert_int_equal(hyper_check(&hyper, why), CORE_ERR_OK);
        assert_true(hyper.muon_factor > 0 && !hyper.carry_state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(presets_are_the_documented_ones),
        cmocka_unit_test(a_model_file_starts_from_a_preset),
        cmocka_unit_test(a_wrong_model_file_is_explained),
        cmocka_unit_test(bytes_come_back_and_only_their_own),
        cmocka_unit_test(heads_are_at_most_512_wide),
        cmocka_unit_test(other_families_are_version_2),
        cmocka_unit_test(other_forms_are_version_3),
        cmocka_unit_test(what_an_architecture_cannot_be_is_explained),
        cmocka_unit_test(hyper_parameters_that_cannot_be_are_malformed),
        cmocka_unit_test(a_tokenizer_makes_a_llama_with_grouped_keys),
        cmocka_unit_test(presets_of_tokens_have_their_models_sizes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
