// Adapters of each family that can be taught: the loss of two texts and its gradients beside PyTorch's, which
// tests/fixtures/families holds for factors that follow from their names; and the same bits however a step is computed,
// on GPUs too.
#include "unit/llm/model/family_case.h"

#include <math.h>

#include "unit_test.h"
#include "fake/fake.h"
#include "llm/model/model.h"

enum { SEEN = 27, TEXTS = 2, RANK = 4, TOLD_OF_EACH = 5 };

struct way {
    uint32_t threads;
    enum workspace_keeps keeps;
    const char *device;
};

struct learned {
    float losses[TEXTS * SEEN], *grads;
};

static struct model_config taught(const struct model_base *base)
{
    struct model_config c = *model_base_config(base);
    c.context = SEEN;
    c.batch = TEXTS;
    c.adapter = (struct adapter){.rank = RANK, .alpha = 2 * RANK, .targets = config_targets(&c)};
    return c;
}

// Both factors by the rule of weights.
static float *some_adapter(const struct model_config *c)
{
    float *params = calloc(tensors_elements(c), sizeof *params);
    for (uint32_t i = 0; i < tensors_count(c); i++) {
        const struct tensor t = tensors_at(c, i);
        for (uint32_t k = 0; k < t.count; k++) params[t.offset + k] = number_of(seed_of(t.name), k, false);
    }
    return params;
}

static struct learned learn(const struct family_case *f, const struct model_config *c, const float *params,
                            struct way way)
{
    const size_t bytes = tensors_elements(c) * sizeof(float);
    struct learned out = {.grads = malloc(bytes)};
    struct hip_device *device;
    struct hip_stream *stream;
    struct model model;
    void *own, *grads;
    uint32_t texts[TEXTS * (SEEN + 1)];
    for (uint32_t i = 0; i < TEXTS * (SEEN + 1); i++) texts[i] = f->tokens[i];
    assert_int_equal(hip_device_open(way.device, &(struct hip_options){.threads = way.threads}, &device), CORE_ERR_OK);
    assert_int_equal(hip_stream_open(device, &stream), CORE_ERR_OK);
    assert_int_equal(
        model_open(&model, device, stream, c, model_base_weights(f->base), (struct model_plan){512, way.keeps, false}),
        CORE_ERR_OK);
    assert_int_equal(hip_alloc(device, bytes, &own), CORE_ERR_OK);
    assert_int_equal(hip_alloc(device, bytes, &grads), CORE_ERR_OK);
    hip_upload(stream, own, params, bytes);
    for (int twice = 0; twice < 2; twice++)  // what an earlier step left behind must not show
        assert_int_equal(model_gradient(&model, own, (const uint8_t *)texts, TEXTS, grads, out.losses), CORE_ERR_OK);
    hip_download(stream, out.grads, grads, bytes);
    assert_int_equal(hip_stream_wait(stream), CORE_ERR_OK);
    hip_free(device, grads);
    hip_free(device, own);
    model_close(&model);
    hip_stream_close(stream);
    hip_device_close(device);
    return out;
}

static void assert_as_pytorch(const char *name, const struct model_config *c, const json_t *theirs,
                              const struct learned *ours)
{
    double loss = 0;
    const double wanted_loss = json_number_value(json_object_get(theirs, "loss"));
    for (uint32_t i = 0; i < TEXTS * SEEN; i++) loss += (double)ours->losses[i] / (TEXTS * SEEN);
    if (!(fabs(loss - wanted_loss) < 1e-5 * wanted_loss))
        fail_msg("%s: a loss of %g, PyTorch's is %g", name, loss, wanted_loss);
    assert_int_equal(json_object_size(theirs), 1 + tensors_count(c));
    for (uint32_t i = 0; i < tensors_count(c); i++) {
        const struct tensor t = tensors_at(c, i);
        const json_t *told = json_object_get(theirs, t.name);
        const double largest = json_number_value(json_array_get(told, 0));
        assert_true(largest > 0);
        for (uint64_t k = 0; k < TOLD_OF_EACH; k++) {
            const uint64_t at = (k * 7919 + 3) % t.count;
            const double wanted = json_number_value(json_array_get(told, k + 1)),
                         got = (double)ours->grads[t.offset + at];
            if (!(fabs(got - wanted) < 1e-4 * largest))
                fail_msg("%s: %s[%u] has gradient %g, PyTorch's is %g; the largest %g", name, t.name, (uint32_t)at, got,
                         wanted, largest);
        }
    }
}

static void compare(const char *name, const char *gpu)
{
    struct way ways[] = {
        {1, KEEPS_PRODUCTS, "cpu"}, {2, KEEPS_INPUT, "cpu"}, {3, KEEPS_ALL, "cpu"}, {2, KEEPS_PRODUCTS, gpu}};
    struct family_case f;
    json_t *all = load(name);
    open_folder(&f, name, all, false);
    const struct model_config c = taught(f.base);
    char why[CONFIG_WHY_SIZE];
    if (!config_learns(&c, false, why)) fail_msg("%s: %s", name, why);
    float *params = some_adapter(&c);
    const struct learned first = learn(&f, &c, params, ways[0]);
    assert_as_pytorch(name, &c, json_object_get(all, "gradients"), &first);
    for (size_t i = 1; i < sizeof ways / sizeof ways[0] && ways[i].device; i++) {
        const struct learned other = learn(&f, &c, params, ways[i]);
        if (memcmp(first.losses, other.losses, sizeof first.losses) != 0)
            fail_msg("%s: other losses in way %zu", name, i);
        for (uint32_t t = 0; t < tensors_count(&c); t++) {
            const struct tensor at = tensors_at(&c, t);
            if (memcmp(first.grads + at.offset, other.grads + at.offset, at.count * sizeof(float)) != 0)
                fail_msg("%s: other gradients of %s in way %zu", name, at.name, i);
        }
        free(other.grads);
    }
    free(first.grads);
    free(params);
    json_decref(all);
    close_case(&f);
}

static void adapters_learn_as_in_pytorch(void **state)
{
    static const char *const names[] = {"llama",   "smollm3",   "gemma3",      "phi3",       "phi4",       "olmo2",
                                        "olmo3",   "gemma4",    "gemma4_wide", "gemma4_moe", "ministral3", "gpt2",
                                        "mixtral", "qwen3_moe", "gpt_oss",     "glm4_moe"};
    const char *gpu = fake_use() ? "nvidia" : NULL;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) compare(names[i], gpu);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(adapters_learn_as_in_pytorch)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
