// Training steps in profile repro-int8: their gradient is close to that of repro-fp32, their bits depend neither on the
// device nor on the split into passes, and a GPU takes a step as one graph.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#ifdef MYCEL_TEST_DEVICE
#include "device/mirror.h"
#endif

#include "fake/fake.h"
#include "hip/check_log.h"
#include "llm/model/model.h"
#include "llm/model/trainer.h"

enum { TEXT = 1 << 14 };

// 1,152 rows a step, grouped keys, biases and norms of heads; no size is a multiple of a block.
static struct model_config ragged(void)
{
    return (struct model_config){.name = "ragged",
                                 .family = FAMILY_QWEN3,
                                 .layers = 2,
                                 .width = 136,
                                 .heads = 4,
                                 .kv_heads = 2,
                                 .head_width = 20,
                                 .inner = 150,
                                 .vocab = 300,
                                 .context = 128,
                                 .batch = 9,
                                 .biases = true,
                                 .head_norms = true,
                                 .rope_base = 10000,
                                 .norm_epsilon = 1e-5f};
}

// The caller frees the gradient.
static float *gradient_by(const struct model_config *c, struct model_plan plan, uint32_t threads)
{
    const size_t tokens = (size_t)c->batch * (c->context + 1);
    const size_t elements = tensors_elements(c);
    uint32_t *windows = calloc(tokens, sizeof *windows);
    float *losses = calloc(tokens, sizeof *losses);
    float *grads = calloc(2 * elements, sizeof *grads);
    struct hip_device *device;
    struct hip_stream *stream;
    struct model model;
    assert_true(windows && losses && grads);
    for (size_t i = 0; i < tokens; i++) windows[i] = (uint32_t)((i * i * 7 + i / 3) % c->vocab);
    tensors_init(c, 1, grads + elements);
    assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = threads}, &device), CORE_ERR_OK);
    assert_int_equal(hip_stream_open(device, &stream), CORE_ERR_OK);
    hip_stream_profile(stream, plan.int8 ? HIP_PROFILE_REPRO_INT8 : HIP_PROFILE_REPRO_FP32);
    assert_int_equal(model_open(&model, device, stream, c, NULL, plan), CORE_ERR_OK);
    assert_int_equal(model_gradient(&model, grads + elements, (uint8_t *)windows, c->batch, grads, losses),
                     CORE_ERR_OK);
    model_close(&model);
    hip_stream_close(stream);
    hip_device_close(device);
    free(windows);
    free(losses);
    return grads;
}

// Rounding to 8 bits costs a product about a hundredth, and a gradient has passed through a dozen products.
static void gradients_are_close_to_those_of_floats(void **state)
{
    const struct model_config c = ragged();
    float *exact = gradient_by(&c, (struct model_plan){512, KEEPS_ALL, false}, 2);
    float *rounded = gradient_by(&c, (struct model_plan){512, KEEPS_ALL, true}, 2);
    for (uint32_t i = 0; i < tensors_count(&c); i++) {
        const struct tensor t = tensors_at(&c, i);
        double error = 0;
        double size = 0;
        for (uint64_t k = t.offset; k < t.offset + t.count; k++) {
            error += pow((double)rounded[k] - (double)exact[k], 2);
            size += pow((double)exact[k], 2);
        }
        if (!(error > 0 && error < 0.08 * 0.08 * size)) fail_msg("%s is off by %g", t.name, sqrt(error / size));
    }
    free(exact);
    free(rounded);
}

static void passes_change_no_bit(void **state)
{
    static const struct model_plan plans[] = {
        {512, KEEPS_PRODUCTS, true}, {1024, KEEPS_INPUT, true}, {MODEL_PASS_ROWS_GPU, KEEPS_PRODUCTS, true}};
    const struct model_config c = ragged();
    float *expected = gradient_by(&c, (struct model_plan){2048, KEEPS_ALL, true}, 1);
    for (uint32_t i = 0; i < sizeof plans / sizeof *plans; i++) {
        float *got = gradient_by(&c, plans[i], i + 1);
        assert_memory_equal(got, expected, tensors_elements(&c) * sizeof *got);
        free(got);
    }
    free(expected);
}

static void memory_grows_no_faster_than_the_context(void **state)
{
    struct model_config c = *config_preset("baby");
    c.batch = 1;
    c.context = HIP_MAX_CONTEXT / 2;
    const uint64_t half = trainer_memory(&c, HIP_PROFILE_REPRO_INT8);
    c.context = HIP_MAX_CONTEXT;
    assert_true(trainer_memory(&c, HIP_PROFILE_REPRO_INT8) < 2 * half);
}

// The hash of the parameters after these steps. `hook` may be NULL.
static struct core_hash train_on(const char *name, enum hip_isa isa, const struct model_config *c, uint32_t steps,
                                 trainer_hook *hook, void *context)
{
    static uint8_t text[TEXT];
    const struct hyper_parameters hyper = hyper_defaults();
    const struct dataset data = data_split(text, TEXT);
    const struct train_task task = {.data = &data,
                                    .seed = 1,
                                    .steps = steps,
                                    .total_steps = 200,
                                    .hyper = &hyper,
                                    .hook = hook,
                                    .hook_context = context};
    float *params = calloc(tensors_elements(c), sizeof *params);
    char why[CONFIG_WHY_SIZE];
    struct hip_device *device;
    struct trainer *trainer;
    struct inner_state moments;
    struct train_result result;
    for (size_t i = 0; i < TEXT; i++) text[i] = (uint8_t)("the quick brown fox "[i % 20] + (i % 7 == 0));
    tensors_init(c, 1, params);
    assert_int_equal(hip_device_open(name, &(struct hip_options){.threads = 2, .isa = isa}, &device), CORE_ERR_OK);
    assert_int_equal(trainer_open(&trainer, device, c, NULL, HIP_PROFILE_REPRO_INT8, 0, why), CORE_ERR_OK);
    assert_int_equal(inner_state_open(&moments, c), CORE_ERR_OK);
    const enum core_err err = trainer_train_local(trainer, &task, &moments, params, &result);
    hip_device_why(device, why, sizeof why);
    if (err) fail_msg("%s: %s %s", name, core_error_text(err), why);
    const struct core_hash hash = tensors_hash(c, params, NULL);
    inner_state_close(&moments);
    trainer_close(trainer);
    hip_device_close(device);
    free(params);
    return hash;
}

static struct model_config tiny(void)
{
    struct model_config c = *config_preset("small");
    c.layers = c.batch = 1;
    c.width = c.inner = c.context = 32;
    return c;
}

#ifdef MYCEL_TEST_DEVICE
// On each instruction set, and on each GPU with dot products and with matrix units.
static void fifty_steps_of_small_have_one_hash(void **state)
{
    const struct hip_found *found;
    const uint32_t count = mirror_devices(&found);
    if (!count) skip();
    const struct model_config c = mirror_is_emulated(found) ? tiny() : *config_preset("small");
    const uint32_t steps = mirror_is_emulated(found) ? 3 : 50;
    const struct core_hash expected = train_on("cpu", HIP_ISA_PORTABLE, &c, steps, NULL, NULL);
    for (enum hip_isa isa = HIP_ISA_PORTABLE + 1; isa < HIP_ISA_COUNT; isa++) {
        if (!hip_isa_available(isa)) continue;
        const struct core_hash got = train_on("cpu", isa, &c, steps, NULL, NULL);
        assert_true(hash_equal(&got, &expected));
    }
    for (uint32_t i = 0; i < 2 * count; i++) {
        hip_checks_assume_tested(i % 2);
        const struct core_hash got = train_on(found[i / 2].name, HIP_ISA_AUTO, &c, steps, NULL, NULL);
        assert_true(hash_equal(&got, &expected));
    }
    hip_checks_assume_tested(false);
}
#else
// By the fourth step, scratch memory has its size, and a list of launches has come twice.
static bool count_calls(void *context, uint32_t step, uint32_t steps, double loss)
{
    struct fake_control *control = context;
    if (step >= 4) {
        assert_int_equal(control->graphs, 1);
        assert_int_equal(control->waits, 1);
    }
    control->graphs = control->waits = 0;
    return true;
}

static void a_step_is_one_graph_with_one_wait(void **state)
{
    struct fake_control *control = fake_use();
    const struct model_config c = tiny();
    if (!control) skip();
    control->late = control->guard = true;
    hip_checks_assume_tested(true);
    const struct core_hash expected = train_on("cpu", HIP_ISA_AUTO, &c, 5, NULL, NULL);
    for (int amd = 0; amd < 2; amd++) {
        const struct core_hash got = train_on(amd ? "amd" : "nvidia", HIP_ISA_AUTO, &c, 5, count_calls, control);
        assert_true(hash_equal(&got, &expected));
    }
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gradients_are_close_to_those_of_floats),
        cmocka_unit_test(passes_change_no_bit),
        cmocka_unit_test(memory_grows_no_faster_than_the_context),
#ifdef MYCEL_TEST_DEVICE
        cmocka_unit_test(fifty_steps_of_small_have_one_hash),
#else
        cmocka_unit_test(a_step_is_one_graph_with_one_wait),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
