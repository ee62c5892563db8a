// A model goes out as a Hugging Face folder and comes back, an adapter merged or alone; every number is compared with
// one that this test computes. And the folders that an import refuses.
#include "unit/llm/model/folder.h"

#include <math.h>

#include "unit_test.h"
#include "llm/model/files/json.h"
#include "llm/model/files/merged.h"
#include "llm/model/files/safetensors.h"
#include "llm/model/tensors.h"
#include "llm/model/text/tokenizer.h"
#include "llm/model/views.h"

static struct slice import(struct folder *f)
{
    char why[CONFIG_WHY_SIZE];
    struct writer out = {0};
    const struct folder_files files = {map, f};
    if (folder_import(&files, tiny_write, &out, why)) fail_msg("import: %s", why);
    return (struct slice){out.data, out.size};
}

static struct model_base *open_base(struct slice file)
{
    struct model_base *base;
    char why[CONFIG_WHY_SIZE];
    if (model_base_open(&base, file, why)) fail_msg("open: %s", why);
    return base;
}

static void assert_same_key(const struct gguf *a, const struct gguf *b, const char *name)
{
    const struct gguf_key *x = gguf_find_key(a, name), *y = gguf_find_key(b, name);
    if (!x != !y || (x && (x->value.size != y->value.size || memcmp(x->value.data, y->value.data, x->value.size) != 0)))
        fail_msg("key %s differs", name);
}

// transformers takes `rope_scaling` for another word for `rope_parameters`: null beside those of each kind of layer
// would take them away.
static void assert_rotated(struct folder *f)
{
    struct slice file;
    json_t *config;
    char why[CONFIG_WHY_SIZE];
    assert_int_equal(json_read(&config, *file_at(f, "config.json", &file), "", why), CORE_ERR_OK);
    const json_t *rope = json_object_get(config, "rope_parameters");
    assert_false(json_object_get(rope, "full_attention") && json_is_null(json_object_get(config, "rope_scaling")));
    json_decref(config);
}

// A GGUF file to a folder in F32 and back: the same numbers, the same tokenizer; and twice the same bytes.
static void a_model_goes_out_and_comes_back(void **state)
{
    static const char *const keys[] = {
        "tokenizer.ggml.tokens",   "tokenizer.ggml.token_type",   "tokenizer.ggml.merges",
        "tokenizer.ggml.pre",      "tokenizer.ggml.bos_token_id", "tokenizer.ggml.eos_token_id",
        "tokenizer.chat_template", "general.architecture",        "tokenizer.ggml.add_bos_token",
    };
    for (uint32_t family = FAMILY_LLAMA; family < FAMILY_COUNT; family++) {
        struct model_config config = tiny_config((enum model_family)family);
        if (family == FAMILY_LLAMA) config.rope_scaling = (struct rope_scaling){32, 1, 4, 8192};
        const struct slice file = tiny_model(&config, HIP_WEIGHT_F32, family);
        struct model_base *base = open_base(file);
        struct folder folder = {0};
        export(&folder, &(struct export_order){.base = base, .form = EXPORT_SAFETENSORS, .type = HIP_WEIGHT_F32});
        assert_rotated(&folder);
        const struct slice back = import(&folder), again = import(&folder);
        assert_true(back.size == again.size && memcmp(back.data, again.data, back.size) == 0);
        struct model_base *other = open_base(back);
        assert_memory_equal(&model_base_config(other)->rope_scaling, &config.rope_scaling, sizeof config.rope_scaling);
        uint32_t count;
        const struct gguf_tensor *t = gguf_tensors(model_base_file(base), &count);
        for (uint32_t i = 0; i < count; i++) {
            char name[64];
            snprintf(name, sizeof name, "%.*s", (int)t[i].name.size, (const char *)t[i].name.data);
            const struct gguf_tensor *u = gguf_find_tensor(model_base_file(other), name);
            assert_true(u && u->data.size == t[i].data.size && memcmp(u->data.data, t[i].data.data, u->data.size) == 0);
        }
        for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
            assert_same_key(model_base_file(base), model_base_file(other), keys[i]);
        model_base_close(base);
        model_base_close(other);
        free((void *)(uintptr_t)file.data);
        free((void *)(uintptr_t)back.data);
        free((void *)(uintptr_t)again.data);
        empty(&folder);
    }
}

// All of a model as the vector of a run that teaches it whole: each number lies where the trainer looks for it, and
// where an export takes it from.
static void a_whole_model_is_a_vector(void **state)
{
    for (uint32_t family = FAMILY_LLAMA; family < FAMILY_COUNT; family++) {
        const struct model_config config = tiny_config((enum model_family)family);
        char why[CONFIG_WHY_SIZE];
        if (!config_learns(&config, true, why)) continue;
        const struct slice file = tiny_model(&config, HIP_WEIGHT_Q8_0, family);
        struct model_base *base = open_base(file);
        struct model_config trained = *model_base_config(base);
        struct model_views views;
        struct merged merged;
        float wanted[TINY_VOCAB], row[TINY_VOCAB], *params = malloc(tensors_elements(&trained) * sizeof *params);
        assert_int_equal(merged_begin(base, &trained, params, why), CORE_ERR_OK);
        assert_int_equal(merged_open(&merged, base, &trained, params, why), CORE_ERR_OK);
        assert_int_equal(model_views_open(&views, &trained, NULL), CORE_ERR_OK);
        model_views_point(&views, &trained, params);
        for (uint32_t i = 0; i < tensor_names_count(&trained); i++) {
            const struct place p = tensor_names_at(&trained, i);
            const struct hip_weight w = place_weight(model_base_weights(base), &p),
                                    own = place_weight(&views.weights, &p);
            for (uint32_t r = 0; r < p.rows; r++) {
                hip_weight_unpack(w.type, hip_weight_row(&w, r), 0, p.columns, wanted);
                assert_memory_equal((const float *)own.data + (size_t)r * p.columns, wanted, p.columns * sizeof *row);
                merged_row(&merged, &p, r, row);
                assert_memory_equal(row, wanted, p.columns * sizeof *row);
            }
        }
        trained.tied = !trained.tied;
        assert_int_equal(merged_begin(base, &trained, params, why), CORE_ERR_MALFORMED);
        merged_close(&merged);
        model_views_close(&views);
        free(params);
        model_base_close(base);
        free((void *)(uintptr_t)file.data);
    }
}

// --- Adapters ---

struct taught {
    struct slice file;
    struct model_base *base;
    struct model_config config;
    float *params;
};

static struct taught teach(enum model_family family, uint32_t targets)
{
    struct taught t = {.config = tiny_config(family)};
    t.file = tiny_model(&t.config, HIP_WEIGHT_Q8_0, 5);
    t.base = open_base(t.file);
    t.config.adapter = (struct adapter){.rank = 4, .alpha = 8, .targets = targets};
    t.params = malloc(tensors_elements(&t.config) * sizeof *t.params);
    assert_non_null(t.params);
    struct rng r = rng_from(9, 9);
    for (uint64_t i = 0; i < tensors_elements(&t.config); i++) t.params[i] = (float)(int32_t)rng_u32(&r) * 0x1p-32f;
    return t;
}

static void forget(struct taught *t)
{
    model_base_close(t->base);
    free((void *)(uintptr_t)t->file.data);
    free(t->params);
}

// W + 2 B A by the definition, in double precision; alpha 8 over rank 4 is 2.
static double wanted(const struct taught *t, const struct hip_weight *w, const char *a, const char *b, uint32_t row,
                     uint32_t column)
{
    float line[96];
    hip_weight_unpack(w->type, hip_weight_row(w, row), 0, w->columns, line);
    double sum = (double)line[column];
    const float *first = NULL, *second = NULL;
    for (uint32_t i = 0; i < tensors_count(&t->config); i++) {
        const struct tensor tensor = tensors_at(&t->config, i);
        if (strcmp(tensor.name, a) == 0) first = t->params + tensor.offset;
        if (strcmp(tensor.name, b) == 0) second = t->params + tensor.offset;
    }
    for (uint32_t k = 0; k < 4 && first; k++)
        sum += 2 * (double)second[row * 4 + k] * (double)first[k * w->columns + column];
    return sum;
}

// What other programs make of an adapter's two factors, alpha / rank times their product, is what is merged: of tensors
// that join several matrices, too.
static void assert_factors(const struct taught *t, const struct merged *m, const struct place *p)
{
    const uint32_t rank = merged_rank(m, p);
    const struct hip_weight w = place_weight(model_base_weights(t->base), p);
    float all[3 * 4 * 256], second[3 * 4], row[256], was[256];
    for (uint32_t k = 0; k < rank; k++) merged_first(m, p, k, all + (size_t)k * p->columns);
    for (uint32_t r = 0; r < p->rows && rank; r += 5) {
        merged_second(m, p, r, second);
        merged_row(m, p, r, row);
        hip_weight_unpack(w.type, hip_weight_row(&w, r), 0, p->columns, was);
        for (uint32_t i = 0; i < p->columns; i++) {
            double sum = (double)was[i];
            for (uint32_t k = 0; k < rank; k++)
                sum += 8.0 / rank * (double)second[k] * (double)all[(size_t)k * p->columns + i];
            if (!(fabs((double)row[i] - sum) < 1e-5))
                fail_msg("%s row %u column %u: %g, not %g", p->gguf, r, i, (double)row[i], sum);
        }
    }
}

static void an_adapter_is_merged(void **state)
{
    for (uint32_t family = FAMILY_LLAMA; family < FAMILY_COUNT; family++) {
        const struct model_config config = tiny_config((enum model_family)family);
        char why[CONFIG_WHY_SIZE];
        if (!config_learns(&config, false, why)) continue;
        const uint32_t all = config_targets(&config);
        const bool feeds = all >> PROJECTION_DOWN & 1;
        struct taught t = teach((enum model_family)family, all & ~(1u << PROJECTION_K));
        struct folder folder = {0};
        export(&folder, &(struct export_order){
                            .base = t.base, .trained = &t.config, .params = t.params, .type = HIP_WEIGHT_TYPES});
        assert_string_equal(folder.names[0], "model.gguf");
        struct slice file;
        struct model_base *merged = open_base(*file_at(&folder, "model.gguf", &file));
        const struct layer_weights *old = &model_base_weights(t.base)->layers[1];
        const struct layer_weights *new = &model_base_weights(merged)->layers[1];
        struct merged m;
        bool joined = false;
        assert_int_equal(merged_open(&m, t.base, &t.config, t.params, why), CORE_ERR_OK);
        for (uint32_t i = 0; i < tensor_names_count(&config); i++) {
            const struct place p = tensor_names_at(&config, i);
            if (p.layer == 1 && p.projection != PROJECTIONS) assert_factors(&t, &m, &p);
            joined = joined || (p.projection == PROJECTION_Q && p.joined);
        }
        merged_close(&m);
        assert_true(new->q.type == HIP_WEIGHT_F16 &&new->out.type == HIP_WEIGHT_F16);
        assert_true(new->k.type == (joined ? HIP_WEIGHT_F16 : HIP_WEIGHT_Q8_0));
        if (!joined) assert_memory_equal(new->k.data, old->k.data, 34 * 2 * (size_t) new->k.rows);
        for (uint32_t row = 0; row < 64; row += 7)
            for (uint32_t column = 0; column < 64; column += 5) {
                float q[64], down[96];
                hip_weight_unpack(HIP_WEIGHT_F16, hip_weight_row(&new->q, row), 0, 64, q);
                const double q_wanted = wanted(&t, &old->q, "layers.1.q.a", "layers.1.q.b", row, column);
                assert_true(fabs((double)q[column] - q_wanted) < 1e-3);
                if (!feeds) continue;
                hip_weight_unpack(HIP_WEIGHT_F16, hip_weight_row(&new->down, row), 0, 96, down);
                const double down_wanted = wanted(&t, &old->down, "layers.1.down.a", "layers.1.down.b", row, column);
                assert_true(fabs((double)down[column] - down_wanted) < 1e-3);
            }
        model_base_close(merged);
        empty(&folder);
        forget(&t);
    }
}

static void peft_gets_the_factors_as_they_are(void **state)
{
    struct taught t = teach(FAMILY_LLAMA, 1 << PROJECTION_K);
    struct folder folder = {0};
    export(&folder,
           &(struct export_order){
               .base = t.base, .trained = &t.config, .params = t.params, .form = EXPORT_PEFT, .base_name = "tiny"});
    struct slice file;
    struct safetensors *s;
    struct safetensor a, b;
    json_t *config;
    char why[CONFIG_WHY_SIZE];
    assert_int_equal(json_read(&config, *file_at(&folder, "adapter_config.json", &file), "", why), CORE_ERR_OK);
    assert_true(json_is(json_array_get(json_object_get(config, "target_modules"), 0), "k_proj"));
    assert_true(json_float(config, "r", 0) == 4 && json_float(config, "lora_alpha", 0) == 8);
    assert_int_equal(safetensors_open(&s, *file_at(&folder, "adapter_model.safetensors", &file), "", why), CORE_ERR_OK);
    assert_int_equal(safetensors_find(s, "base_model.model.model.layers.0.self_attn.k_proj.lora_A.weight", &a, why), 0);
    assert_int_equal(safetensors_find(s, "base_model.model.model.layers.0.self_attn.k_proj.lora_B.weight", &b, why), 0);
    assert_true(a.rows == 4 && a.columns == 64 && b.rows == 32 && b.columns == 4);
    assert_memory_equal(a.data, t.params + tensors_of_layer(&t.config, 0).adapter[PROJECTION_K].a, 4 * 4 * 64);
    assert_memory_equal(b.data, t.params + tensors_of_layer(&t.config, 0).adapter[PROJECTION_K].b, 4 * 4 * 32);
    json_decref(config);
    safetensors_close(s);
    empty(&folder);
    forget(&t);
}

// First factors that nobody taught are written out with the second ones.
static void frozen_factors_go_out_too(void **state)
{
    struct taught t = teach(FAMILY_QWEN3, 1 << PROJECTION_V | 1 << PROJECTION_UP);
    struct model_config half = t.config;
    half.adapter.first_frozen = true;
    float *params = calloc(tensors_elements(&half), sizeof *params);
    float *factors = malloc(tensors_frozen(&half) * sizeof *factors);
    tensors_freeze(&half, factors);
    for (uint32_t i = 0; i < tensors_count(&half); i++) {
        const enum projection p = i % 2 ? PROJECTION_UP : PROJECTION_V;
        const struct tensor second = tensors_at(&half, i), a = tensors_at(&t.config, 2 * i),
                            b = tensors_at(&t.config, 2 * i + 1);
        memcpy(t.params + a.offset, factors + tensors_frozen_at(&half, i / 2, p), a.count * sizeof *params);
        memcpy(params + second.offset, t.params + b.offset, b.count * sizeof *params);
    }
    for (enum export_form form = EXPORT_GGUF; form <= EXPORT_GGUF_ADAPTER; form++) {
        struct folder both = {0}, one = {0};
        struct export_order order = {
            .base = t.base, .trained = &t.config, .params = t.params, .form = form, .type = HIP_WEIGHT_TYPES};
        export(&both, &order);
        order.trained = &half;
        order.params = params;
        export(&one, &order);
        for (uint32_t i = 0; i < both.count; i++) {
            assert_int_equal(one.files[i].size, both.files[i].size);
            assert_memory_equal(one.files[i].data, both.files[i].data, both.files[i].size);
        }
        empty(&both);
        empty(&one);
    }
    free(factors);
    free(params);
    forget(&t);
}

// llama.cpp adds B A to rows that lie in pairs: heads of 16 whose row 1 is the models' row 8.
static void a_gguf_adapter_has_its_rows_in_pairs(void **state)
{
    struct taught t = teach(FAMILY_LLAMA, PROJECTIONS_ALL);
    struct folder folder = {0};
    export(&folder, &(struct export_order){
                        .base = t.base, .trained = &t.config, .params = t.params, .form = EXPORT_GGUF_ADAPTER});
    struct slice file;
    struct gguf *g;
    char why[CONFIG_WHY_SIZE];
    double alpha;
    assert_int_equal(gguf_open(&g, *file_at(&folder, "adapter.gguf", &file), why), CORE_ERR_OK);
    assert_true(gguf_number(g, "adapter.lora.alpha", &alpha) && alpha == 8);
    uint32_t count;
    gguf_tensors(g, &count);
    assert_int_equal(count, 2 * 2 * PROJECTIONS);
    const struct gguf_tensor *b = gguf_find_tensor(g, "blk.1.attn_q.weight.lora_b");
    const float *second = t.params + tensors_of_layer(&t.config, 1).adapter[PROJECTION_Q].b;
    assert_true(b->size[0] == 4 && b->size[1] == 64);
    assert_memory_equal(b->data.data, second, 16);
    assert_memory_equal(b->data.data + 16, second + 8 * 4, 16);
    assert_memory_equal(b->data.data + 17 * 16, second + (16 + 8) * 4, 16);
    struct model_base *none;
    assert_int_equal(model_base_open(&none, file, why), CORE_ERR_UNSUPPORTED);
    assert_non_null(strstr(why, "this file is a LoRA adapter"));
    gguf_close(g);
    empty(&folder);
    forget(&t);
}

// A run from scratch whose tokens are bytes: other programs see LLaMA's architecture and a tokenizer of 256 tokens.
static void a_model_of_bytes_goes_out_too(void **state)
{
    struct model_config config = *config_preset("small");
    config.layers = 1;
    float *params = malloc(tensors_elements(&config) * sizeof *params);
    assert_non_null(params);
    tensors_init(&config, 3, params);
    struct folder folder = {0};
    export(&folder, &(struct export_order){.trained = &config, .params = params, .type = HIP_WEIGHT_F32});
    struct slice file;
    struct model_base *base = open_base(*file_at(&folder, "model.gguf", &file));
    const struct layer_weights *l = &model_base_weights(base)->layers[0];
    const struct tensors_layer at = tensors_of_layer(&config, 0);
    assert_memory_equal(hip_weight_row(&l->k, 5), params + at.qkv + (128 + 5) * 128, 4 * 128);
    assert_memory_equal(hip_weight_row(&l->up, 7), params + at.gate_up + (344 + 7) * 128, 4 * 128);
    struct tokenizer *t;
    char why[CONFIG_WHY_SIZE];
    uint32_t *tokens;
    size_t count;
    if (tokenizer_open(&t, model_base_file(base), why)) fail_msg("tokenizer: %s", why);
    assert_int_equal(tokenizer_encode(t, (struct slice){(const uint8_t *)"a \xc3\xa9\n", 5}, false, &tokens, &count),
                     0);
    static const uint32_t bytes[] = {'a', ' ', 0xc3, 0xa9, '\n'};
    assert_int_equal(count, 5);
    assert_memory_equal(tokens, bytes, sizeof bytes);
    free(tokens);
    tokenizer_close(t);
    model_base_close(base);
    empty(&folder);
    free(params);
}

static bool says(const struct gguf *g, const char *name, const char *text)
{
    struct slice said;
    return gguf_text(g, name, &said) && said.size == strlen(text) && memcmp(said.data, text, said.size) == 0;
}

// A model that nobody taught keeps its numbers and what the file says of them, and gets another chat template where one
// is asked for; a taught one says of which run and type it is.
static void a_file_says_what_it_is(void **state)
{
    struct taught t = teach(FAMILY_LLAMA, PROJECTIONS_ALL);
    struct folder came = {0}, taught = {0};
    export(&came, &(struct export_order){.base = t.base, .type = HIP_WEIGHT_TYPES, .chat_template = "[INST]"});
    export(&taught,
           &(struct export_order){
               .base = t.base, .trained = &t.config, .params = t.params, .type = HIP_WEIGHT_Q8_0, .run = "12"});
    struct slice file;
    uint64_t before = 0, after = 0;
    struct model_base *same = open_base(*file_at(&came, "model.gguf", &file));
    const struct gguf *old = model_base_file(t.base), *new = model_base_file(same);
    assert_true(says(new, "tokenizer.chat_template", "[INST]"));
    assert_true(gguf_whole(old, "general.file_type", &before) == gguf_whole(new, "general.file_type", &after));
    assert_int_equal(after, before);
    assert_memory_equal(gguf_find_tensor(new, "blk.1.attn_q.weight")->data.data,
                        gguf_find_tensor(old, "blk.1.attn_q.weight")->data.data, 64 * 2 * 34);
    model_base_close(same);
    same = open_base(*file_at(&taught, "model.gguf", &file));
    assert_true(says(model_base_file(same), EXPORT_RUN_KEY, "12"));
    assert_true(says(model_base_file(same), EXPORT_WEIGHTS_KEY, "Q8_0"));
    assert_true(gguf_whole(model_base_file(same), "general.file_type", &after) && after == 7);
    assert_int_equal(model_base_weights(same)->layers[0].q.type, HIP_WEIGHT_Q8_0);
    model_base_close(same);
    empty(&came);
    empty(&taught);
    forget(&t);
}

static void what_cannot_be_exported_is_explained(void **state)
{
    struct taught t = teach(FAMILY_QWEN3, PROJECTIONS_ALL);
    struct folder folder = {0};
    const struct export_sink sink = {begin, add, &folder};
    char why[CONFIG_WHY_SIZE];
    struct export_order order = {.base = t.base, .form = EXPORT_PEFT};
    assert_int_equal(export_model(&order, &sink, why), CORE_ERR_USAGE);
    assert_non_null(strstr(why, "there is no adapter"));
    order = (struct export_order){.base = t.base, .form = EXPORT_SAFETENSORS, .type = HIP_WEIGHT_Q8_0};
    assert_int_equal(export_model(&order, &sink, why), CORE_ERR_USAGE);
    order = (struct export_order){
        .base = t.base, .trained = &t.config, .params = t.params, .form = EXPORT_PEFT, .type = HIP_WEIGHT_Q8_0};
    assert_int_equal(export_model(&order, &sink, why), CORE_ERR_USAGE);
    assert_string_equal(why, "an adapter alone is written in F32");
    struct model_config other = t.config;
    other.layers = 30;
    order = (struct export_order){.base = t.base, .trained = &other, .params = t.params};
    assert_int_equal(export_model(&order, &sink, why), CORE_ERR_MALFORMED);
    assert_string_equal(why, "the adapter is for another model: that has 30 layers, this one 2");
    assert_int_equal(folder.count, 0);
    t.params[0] = NAN;
    order = (struct export_order){.base = t.base, .trained = &t.config, .params = t.params, .type = HIP_WEIGHT_TYPES};
    assert_int_equal(export_model(&order, &sink, why), CORE_ERR_NON_FINITE);
    assert_string_equal(why, "tensor 'blk.0.attn_q.weight' has a value that is out of range for F16");
    empty(&folder);
    forget(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_model_goes_out_and_comes_back),
        cmocka_unit_test(a_whole_model_is_a_vector),
        cmocka_unit_test(an_adapter_is_merged),
        cmocka_unit_test(peft_gets_the_factors_as_they_are),
        cmocka_unit_test(frozen_factors_go_out_too),
        cmocka_unit_test(a_gguf_adapter_has_its_rows_in_pairs),
        cmocka_unit_test(a_model_of_bytes_goes_out_too),
        cmocka_unit_test(a_file_says_what_it_is),
        cmocka_unit_test(what_cannot_be_exported_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
