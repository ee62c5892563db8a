// Models out of GGUF files that this test makes: each architecture's tensors by their place, and what is wrong with
// files that don't agree with themselves. And numbers packed as files have them.
#include "unit/llm/model/tiny.h"

#include <math.h>
#include <string.h>

#include "unit_test.h"
#include "llm/model/files/base.h"
#include "llm/model/files/llama3.h"

static struct model_base *open_good(struct slice file)
{
    struct model_base *base;
    char why[CONFIG_WHY_SIZE] = "";
    if (model_base_open(&base, file, why)) fail_msg("refused: %s", why);
    return base;
}

static void assert_same(const struct model_config *a, const struct model_config *b)
{
    uint8_t raw[2][CONFIG_ENCODED_MAX];
    struct writer w[2] = {writer_over(raw[0], sizeof raw[0]), writer_over(raw[1], sizeof raw[1])};
    config_encode(&w[0], a);
    config_encode(&w[1], b);
    assert_true(!w[0].overflowed && w[0].size == w[1].size);
    assert_memory_equal(raw[0], raw[1], w[0].size);
}

static void a_model_comes_back(void **state)
{
    for (uint32_t family = FAMILY_LLAMA; family < FAMILY_COUNT; family++) {
        const struct model_config config = tiny_config((enum model_family)family);
        if (config.form.reads) continue;  // it has neither a last norm nor a head
        const struct slice file = tiny_model(&config, HIP_WEIGHT_F16, 1);
        struct model_base *base = open_good(file);
        assert_same(model_base_config(base), &config);
        const struct model_weights *w = model_base_weights(base);
        const struct layer_weights *l = &w->layers[1];
        assert_int_equal(w->embedding.rows, TINY_VOCAB);
        assert_true(config.form.lanes || (w->final_norm.rows == 1 && w->final_norm.type == HIP_WEIGHT_F32));
        assert_true((w->head.data == w->embedding.data) == config.tied);
        const struct model_layer form = config_layer(&config, 1);
        assert_true(l->q.rows == (config.form.gated ? 8 : 4) * form.head_width &&
                    l->k.rows == form.kv_heads * form.head_width && l->down.columns == 96);
        const bool pairs = families[family]->pairs;
        assert_int_equal(l->q.pairs, pairs ? 4 : 0);
        assert_int_equal(l->k.pairs, pairs ? 2 : 0);
        assert_int_equal(l->v.pairs, 0);
        assert_true((l->q_bias.data != NULL) == config.biases &&
                    (l->k_norm.data != NULL) == (config.head_norms || config.form.wide_norms));
        const struct gguf *opened = model_base_file(base);
        const struct gguf_tensor *up =
            gguf_find_tensor(opened, config.form.experts ? "blk.1.ffn_up_exps.weight" : "blk.1.ffn_up.weight");
        if (up) {
            const bool joined = up->size[1] == 2 * config.inner;  // behind its gates
            assert_ptr_equal(l->up.data, up->data.data + (joined ? up->data.size / 2 : 0));
        } else {  // each expert's gate and what it gates are one matrix
            assert_ptr_equal(l->gate.data, gguf_find_tensor(opened, "blk.1.ffn_gate_up_exps.weight")->data.data);
        }
        model_base_close(base);
        free((void *)(uintptr_t)file.data);
    }
}

// A description that names one model beside another's sizes: computing with both would read past the file.
static void only_its_own_adapters_fit(void **state)
{
    char why[CONFIG_WHY_SIZE] = "";
    const struct model_config config = tiny_config(FAMILY_LLAMA);
    const struct slice file = tiny_model(&config, HIP_WEIGHT_F16, 1);
    struct model_base *base = open_good(file);
    struct model_config c = config;
    c.batch = 3;
    c.adapter = (struct adapter){.rank = 2, .alpha = 4, .targets = PROJECTIONS_ALL};
    assert_int_equal(model_base_fits(base, &c, why), CORE_ERR_OK);
    uint32_t *const sizes[] = {&c.layers, &c.width, &c.heads, &c.kv_heads, &c.head_width, &c.inner, &c.vocab};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        *sizes[i] *= 2;
        assert_int_equal(model_base_fits(base, &c, why), CORE_ERR_MALFORMED);
        assert_non_null(strstr(why, "for another model"));
        *sizes[i] /= 2;
    }
    c.biases = true;
    assert_int_equal(model_base_fits(base, &c, why), CORE_ERR_MALFORMED);
    model_base_close(base);
    free((void *)(uintptr_t)file.data);
}

// The first `from` of the file becomes `to`, which is as long. NULL: nothing.
static void refused(const char *from, const char *to, size_t size, enum core_err err, const char *reason)
{
    const struct model_config config = tiny_config(FAMILY_LLAMA);
    const struct slice file = tiny_model(&config, HIP_WEIGHT_Q8_0, 1);
    uint8_t *at = memmem(file.data, file.size, from, size);
    if (!at) fail_msg("the file has no '%s'", from);
    memcpy(at, to, size);
    struct model_base *base;
    char why[CONFIG_WHY_SIZE] = "";
    const enum core_err got = model_base_open(&base, file, why);
    if (got != err || !strstr(why, reason)) fail_msg("%s: '%s', not '%s'", core_error_name(got), why, reason);
    assert_null(base);
    free((void *)(uintptr_t)file.data);
}
#define REFUSED(from, to, err, reason) refused(from, to, sizeof(from) - 1, CORE_ERR_##err, reason)

static void a_file_that_does_not_agree_is_explained(void **state)
{
    REFUSED("\5\0\0\0\0\0\0\0llama", "\5\0\0\0\0\0\0\0mamba", UNSUPPORTED,
            "architecture 'mamba'; supported: llama, qwen2");
    REFUSED("llama.block_count", "llama.block_cnunt", MALFORMED, "no key 'llama.block_count'");
    REFUSED("block_count\4\0\0\0\2", "block_count\4\0\0\0\3", MALFORMED, "no tensor 'blk.2.attn_norm.weight'");
    REFUSED("block_count\4\0\0\0\2", "block_count\4\0\0\0\1", UNSUPPORTED,
            "unexpected tensor 'blk.1.attn_norm.weight'");
    REFUSED("block_count\4\0\0\0\2\0\0\0", "block_count\4\0\0\0\xff\xff\xff\xff", UNSUPPORTED, "layers is");
    REFUSED("head_count\4\0\0\0\4", "head_count\4\0\0\0\0", MALFORMED,
            "'llama.attention.head_count' isn't a valid count");
    REFUSED("forward_length\4\0\0\0\x60", "forward_length\4\0\0\0\x40", MALFORMED,
            "'blk.0.ffn_gate.weight' has 96 rows of 64 numbers; the file's metadata needs 64 of 64");
    REFUSED("blk.1.ffn_up.weight", "blk.1.ffn_ap.weight", MALFORMED, "no tensor 'blk.1.ffn_up.weight'");
    REFUSED("ggml.tokens\11\0\0\0\10\0\0\0\10\1", "ggml.tokans\11\0\0\0\10\0\0\0\10\1", MALFORMED, "no tokenizer");
}

// The vocabulary that doesn't fit: an embedding of a row more than the tokenizer has tokens.
static void a_vocabulary_fits_its_embedding(void **state)
{
    struct model_config config = tiny_config(FAMILY_QWEN2);
    config.vocab++;
    const struct slice file = tiny_model(&config, HIP_WEIGHT_F32, 1);
    struct model_base *base;
    char why[CONFIG_WHY_SIZE] = "";
    assert_int_equal(model_base_open(&base, file, why), CORE_ERR_MALFORMED);
    assert_string_equal(why, "vocabulary size mismatch: the tokenizer has 264 tokens, the embedding 265 rows");
    free((void *)(uintptr_t)file.data);
}

// Of Llama 3.1, heads of 128 over 500000: by the rule of struct rope_scaling the first 29 pairs stay, from the 36th on
// all are divided by 8 (waves of 8192 / 4 and of 8192 tokens lie between 28 and 29, 34 and 35 times log 500000 / 64).
static void llama3_has_its_factors(void **state)
{
    struct model_config config = tiny_config(FAMILY_LLAMA);
    config.head_width = 128;
    config.rope_base = 500000;
    config.rope_scaling = (struct rope_scaling){8, 1, 4, 8192};
    float factors[64];
    llama3_factors(&config, &config.rope_scaling, factors);
    for (uint32_t i = 0; i < 64; i++) {
        if (i <= 28)
            assert_true(factors[i] == 1);
        else if (i >= 35)
            assert_true(factors[i] == 8);
        else
            assert_true(factors[i] > factors[i - 1] && factors[i] < 8);
    }
    const struct slice file = tiny_model(&config, HIP_WEIGHT_F16, 1);
    struct model_base *base = open_good(file);
    assert_memory_equal(&model_base_config(base)->rope_scaling, &config.rope_scaling, sizeof config.rope_scaling);
    model_base_close(base);
    free((void *)(uintptr_t)file.data);
}

// A NaN among the numbers, or as the scale of a block, in the last row of a matrix.
static void numbers_that_are_not_finite_are_found(void **state)
{
    static const enum hip_weight_type types[] = {HIP_WEIGHT_F16, HIP_WEIGHT_Q8_0};
    const struct model_config config = tiny_config(FAMILY_LLAMA);
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        const struct slice file = tiny_model(&config, types[i], 1);
        struct model_base *base = open_good(file);
        const struct gguf_tensor *t = gguf_find_tensor(model_base_file(base), "blk.1.ffn_up.weight");
        uint8_t *last =
            (uint8_t *)(uintptr_t)t->data.data + t->data.size - hip_weight_row_size(types[i], (uint32_t)t->size[0]);
        char why[CONFIG_WHY_SIZE] = "";
        assert_int_equal(gguf_check_finite(model_base_file(base), why), CORE_ERR_OK);
        last[0] = 0;
        last[1] = 0x7e;
        assert_int_equal(gguf_check_finite(model_base_file(base), why), CORE_ERR_NON_FINITE);
        assert_string_equal(why, "tensor 'blk.1.ffn_up.weight' contains NaN or infinity");
        model_base_close(base);
        free((void *)(uintptr_t)file.data);
    }
}

static void packed_numbers_are_the_nearest(void **state)
{
    uint8_t raw[34];
    for (uint32_t bits = 0; bits < 0x7c00; bits++) {  // each half, and what lies between two goes to the even one
        const float low = hip_weight_from_f16((uint16_t)bits), high = hip_weight_from_f16((uint16_t)(bits + 1));
        const float middle = bits == 0x7bff ? 65520 : low + (high - low) / 2;
        const float numbers[3] = {-low, middle, nextafterf(middle, 0)};
        assert_int_equal(pack_numbers(HIP_WEIGHT_F16, numbers, 3, raw), bits != 0x7bff);
        assert_int_equal(raw[0] | raw[1] << 8, bits | 0x8000);
        assert_int_equal(raw[2] | raw[3] << 8, bits + (bits & 1));
        assert_int_equal(raw[4] | raw[5] << 8, bits);
    }
    const float numbers[] = {1, -1.00390625f, 1.01171875f, 3.4e38f};
    assert_true(pack_numbers(HIP_WEIGHT_BF16, numbers, 3, raw));
    assert_memory_equal(raw, "\x80\x3f\x80\xbf\x82\x3f", 6);
    assert_false(pack_numbers(HIP_WEIGHT_BF16, numbers, 4, raw));
    float block[32] = {127, -63.6f, 0.4f, -127}, back[32];
    assert_true(pack_numbers(HIP_WEIGHT_Q8_0, block, 32, raw));
    hip_weight_unpack(HIP_WEIGHT_Q8_0, raw, 0, 32, back);
    assert_true(back[0] == 127 && back[1] == -64 && back[2] == 0 && back[3] == -127 && back[31] == 0);
    block[7] = NAN;
    assert_false(pack_numbers(HIP_WEIGHT_Q8_0, block, 32, raw) ||
                 pack_numbers(HIP_WEIGHT_F32, block, 32, (uint8_t *)back));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_model_comes_back),
        cmocka_unit_test(only_its_own_adapters_fit),
        cmocka_unit_test(a_file_that_does_not_agree_is_explained),
        cmocka_unit_test(a_vocabulary_fits_its_embedding),
        cmocka_unit_test(llama3_has_its_factors),
        cmocka_unit_test(numbers_that_are_not_finite_are_found),
        cmocka_unit_test(packed_numbers_are_the_nearest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
