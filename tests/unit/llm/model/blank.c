// Blank models: a tokenizer and a form come back from their file, and nothing takes them for a model with weights.
#include "llm/model/files/blank.h"

#include "unit/llm/model/tiny.h"

#include "unit_test.h"
#include "llm/model/files/base.h"
#include "llm/model/text/tokenizer.h"

static char why[CONFIG_WHY_SIZE];
static struct slice donor;  // a model of another family and size, with the tokenizer

static struct model_config form(bool tied)
{
    struct model_config c = *config_preset("135m");
    c.tied = tied;
    return c;
}

static struct slice make(struct model_config *config)
{
    struct writer file = {0};
    if (blank_make(donor, config, &file, why)) fail_msg("refused: %s", why);
    return (struct slice){file.data, file.size};
}

static void release(struct slice file)
{
    free((void *)(uintptr_t)file.data);
}

static void form_and_tokenizer_come_back(void **state)
{
    for (int tied = 0; tied < 2; tied++) {
        struct model_config config = form(tied);
        const struct slice file = make(&config);
        struct model_base *base;
        struct tokenizer *tokenizer;
        uint32_t tensors;
        assert_int_equal(config.vocab, TINY_VOCAB);
        assert_int_equal(model_base_open_any(&base, file, why), CORE_ERR_OK);
        const struct model_config *back = model_base_config(base);
        assert_true(model_base_is_blank(base) && back->family == FAMILY_LLAMA && back->tied == tied);
        assert_true(back->layers == 30 && back->kv_heads == 3 && back->vocab == TINY_VOCAB && back->context == 1024);
        assert_int_equal(model_base_fits(base, &config, why), CORE_ERR_OK);
        (void)gguf_tensors(model_base_file(base), &tensors);
        assert_int_equal(tensors, 0);
        assert_int_equal(tokenizer_open(&tokenizer, model_base_file(base), why), CORE_ERR_OK);
        assert_int_equal(gguf_find_key(model_base_file(base), "tokenizer.ggml.merges")->count, 5);
        assert_non_null(gguf_find_key(model_base_file(base), "tokenizer.chat_template"));
        tokenizer_close(tokenizer);
        model_base_close(base);
        release(file);
    }
}

static void it_is_no_model_with_weights(void **state)
{
    struct model_config config = form(true);
    const struct slice file = make(&config);
    struct model_base *base;
    assert_int_equal(model_base_open(&base, file, why), CORE_ERR_UNSUPPORTED);
    assert_true(!base && strstr(why, "no weights"));
    assert_int_equal(model_base_open_any(&base, file, why), CORE_ERR_OK);
    config.adapter = (struct adapter){8, 16, PROJECTIONS_ALL, false};
    assert_int_equal(model_base_fits(base, &config, why), CORE_ERR_MALFORMED);
    config.adapter = (struct adapter){0};
    config.vocab++;
    assert_int_equal(model_base_fits(base, &config, why), CORE_ERR_MALFORMED);
    model_base_close(base);
    assert_int_equal(model_base_open_any(&base, donor, why), CORE_ERR_OK);
    assert_false(model_base_is_blank(base));
    model_base_close(base);
    release(file);
}

// llama.cpp's files of vocabularies are like that.
static void a_file_without_tensors_needs_the_mark(void **state)
{
    struct model_config config = form(true);
    const struct slice file = make(&config);
    struct model_base *base;
    uint8_t *key = memmem(file.data, file.size, BLANK_TIED_KEY, strlen(BLANK_TIED_KEY));
    assert_non_null(key);
    *key = 'x';
    assert_int_equal(model_base_open_any(&base, file, why), CORE_ERR_MALFORMED);
    assert_non_null(strstr(why, "token_embd.weight"));
    release(file);
}

static void it_takes_a_tokenizer_and_a_sound_form(void **state)
{
    struct model_config config = form(true);
    struct gguf_writer keys = {0};
    struct writer bare = {0};
    struct writer file = {0};
    describe_put(&config, &keys);
    assert_int_equal(gguf_write_head(&keys, tiny_write, &bare), CORE_ERR_OK);
    const struct slice unfit[] = {{bare.data, bare.size}, {donor.data, 100}, {(const uint8_t *)"{}", 2}};
    for (size_t i = 0; i < sizeof unfit / sizeof *unfit; i++) {
        why[0] = 0;
        assert_int_not_equal(blank_make(unfit[i], &config, &file, why), CORE_ERR_OK);
        assert_true(why[0] && !file.size);
    }
    config.kv_heads = 2;  // of 9 heads
    assert_int_equal(blank_make(donor, &config, &file, why), CORE_ERR_USAGE);
    gguf_writer_free(&keys);
    free(bare.data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(form_and_tokenizer_come_back),
        cmocka_unit_test(it_is_no_model_with_weights),
        cmocka_unit_test(a_file_without_tensors_needs_the_mark),
        cmocka_unit_test(it_takes_a_tokenizer_and_a_sound_form),
    };
    const struct model_config config = tiny_config(FAMILY_QWEN3);
    donor = tiny_model(&config, HIP_WEIGHT_Q8_0, 1);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    release(donor);
    return failed;
}
