// Muon's step beside the rule of its paper in doubles, and its part in a trainer's step. golden.c has its trajectory.
#include "llm/model/muon.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "unit_test.h"

#include "core/philox.h"
#include "fake/fake.h"
#include "llm/model/trainer.h"

enum { SIDE_MOST = 72, MATRIX_MOST = 300 * SIDE_MOST, ELEMENTS_MOST = 1 << 17 };
#define GRAD_SCALE 0.25f
#define BETA       0.75f
#define RATE       0.01f
#define KEEP       0.99f

// Its matrices are 120 x 72, 72 x 40, 300 x 72 and 72 x 150, so no side is a multiple of a block.
static const struct model_config ragged = {.name = "ragged",
                                           .family = FAMILY_QWEN3,
                                           .layers = 2,
                                           .width = 72,
                                           .heads = 2,
                                           .kv_heads = 2,
                                           .head_width = 20,
                                           .inner = 150,
                                           .vocab = CONFIG_VOCAB,
                                           .context = 16,
                                           .batch = 1,
                                           .biases = true,
                                           .head_norms = true,
                                           .rope_base = 10000,
                                           .norm_epsilon = 1e-5f};

struct vectors {
    float params[ELEMENTS_MOST], grads[ELEMENTS_MOST], momentum[ELEMENTS_MOST];
};
static struct vectors before, after;

static bool is_matrix(const struct tensor *t)
{
    return strncmp(t->name, "layers.", 7) == 0 && t->rows > 1;
}

// Rows and columns differ in size, so that the singular values spread over more than a factor of ten.
static int fill(void **state)
{
    struct rng r = rng_from(1, 2);
    assert_true(tensors_elements(&ragged) <= ELEMENTS_MOST);
    tensors_init(&ragged, 1, before.params);
    for (uint32_t i = 0; i < tensors_count(&ragged); i++) {
        const struct tensor t = tensors_at(&ragged, i);
        for (uint64_t k = 0; k < t.count; k++) {
            const float size = (float)((1 + k / t.columns % 3) * (1 + k % t.columns % 4)) * 0x1p-34f;
            before.grads[t.offset + k] = (float)(int32_t)rng_u32(&r) * size;
            before.momentum[t.offset + k] = (float)(int32_t)rng_u32(&r) * size * GRAD_SCALE;
        }
    }
    return 0;
}

// Takes a step from `before` to `after`.
static enum core_err step_on(const char *name, enum hip_isa isa, uint32_t threads, const struct model_config *c)
{
    struct hip_device *device;
    struct muon_step s = {.config = c, .grad_scale = GRAD_SCALE, .beta = BETA, .rate = RATE, .keep = KEEP};
    void *memory;
    assert_int_equal(hip_device_open(name, &(struct hip_options){.threads = threads, .isa = isa}, &device), 0);
    assert_int_equal(hip_stream_open(device, &s.stream), CORE_ERR_OK);
    hip_stream_profile(s.stream, HIP_PROFILE_REPRO_INT8);
    assert_int_equal(hip_alloc(device, muon_memory(c), &s.memory), CORE_ERR_OK);
    assert_int_equal(hip_alloc(device, sizeof before, &memory), CORE_ERR_OK);
    s.params = memory;
    s.grads = s.params + ELEMENTS_MOST;
    s.momentum = s.grads + ELEMENTS_MOST;
    hip_upload(s.stream, memory, &before, sizeof before);
    const enum core_err err = muon_take_step(&s);
    hip_download(s.stream, &after, memory, sizeof after);
    assert_int_equal(hip_stream_wait(s.stream), CORE_ERR_OK);
    hip_stream_close(s.stream);
    hip_free(device, s.memory);
    hip_free(device, memory);
    hip_device_close(device);
    return err;
}

// ---- the reference: a matrix is wide here, with `side` rows ----

static uint64_t place_of(const struct tensor *t, uint32_t row, uint32_t column)
{
    return t->offset + (t->rows <= t->columns ? row * t->columns + column : column * t->columns + row);
}

// out = x x^T
static void gram_of(const double *x, uint32_t side, uint32_t length, double *out)
{
    for (uint32_t i = 0; i < side * side; i++) {
        out[i] = 0;
        for (uint32_t k = 0; k < length; k++) out[i] += x[i / side * length + k] * x[i % side * length + k];
    }
}

// Five times X = a X + (b A + c A A) X with A = X X^T, from a matrix of norm 1 (Jordan 2024).
static void orthogonalise(double *x, uint32_t side, uint32_t length)
{
    static double a[SIDE_MOST * SIDE_MOST], b[SIDE_MOST * SIDE_MOST], next[MATRIX_MOST];
    double squares = 0;
    for (uint32_t i = 0; i < side * length; i++) squares += x[i] * x[i];
    for (uint32_t i = 0; i < side * length; i++) x[i] /= sqrt(squares);
    for (int iteration = 0; iteration < 5; iteration++) {
        gram_of(x, side, length, a);
        gram_of(a, side, side, b);
        for (uint32_t i = 0; i < side * side; i++) b[i] = -4.775 * a[i] + 2.0315 * b[i];
        for (uint32_t i = 0; i < side * length; i++) {
            next[i] = 3.4445 * x[i];
            for (uint32_t k = 0; k < side; k++) next[i] += b[i / length * side + k] * x[k * length + i % length];
        }
        memcpy(x, next, sizeof *x * side * length);
    }
}

// The step that the matrix has taken, without the decay, the rate, and the size of arXiv 2502.16982.
static void find_direction(const struct tensor *t, double *x)
{
    const uint32_t length = MAX(t->rows, t->columns);
    for (uint32_t i = 0; i < t->count; i++) {
        const uint64_t at = place_of(t, i / length, i % length);
        x[i] = (double)(KEEP * before.params[at] - after.params[at]) / ((double)RATE * 0.2 * sqrt(length));
    }
}

// Are all singular values on that side (1: above; -1: below) of the bound? Then Gauss finds only positive pivots in
// sign * (x x^T - bound^2).
static bool is_bounded(const double *x, uint32_t side, uint32_t length, double bound, int sign)
{
    static double a[SIDE_MOST * SIDE_MOST];
    gram_of(x, side, length, a);
    for (uint32_t i = 0; i < side; i++) a[i * side + i] -= bound * bound;
    for (uint32_t p = 0; p < side; p++) {
        if (!(sign * a[p * side + p] > 0)) return false;
        for (uint32_t i = p + 1; i < side; i++)
            for (uint32_t k = p + 1; k < side; k++)
                a[i * side + k] -= a[i * side + p] * a[p * side + k] / a[p * side + p];
    }
    return true;
}

static void compare_matrix(const struct tensor *t)
{
    static double expected[MATRIX_MOST], got[MATRIX_MOST];
    const uint32_t side = MIN(t->rows, t->columns);
    const uint32_t length = MAX(t->rows, t->columns);
    double error = 0;
    double size = 0;
    for (uint32_t i = 0; i < t->count; i++) {
        const uint64_t at = place_of(t, i / length, i % length);
        const double gradient = (double)GRAD_SCALE * (double)before.grads[at];
        const double momentum = (double)BETA * (double)before.momentum[at] + gradient;
        assert_true(fabs((double)after.momentum[at] - momentum) < 1e-6);
        expected[i] = gradient + (double)BETA * momentum;
    }
    orthogonalise(expected, side, length);
    find_direction(t, got);
    for (uint32_t i = 0; i < t->count; i++) {
        error += pow(got[i] - expected[i], 2);
        size += pow(expected[i], 2);
    }
    // Each of 15 products rounds by about a hundredth, and the polynomial's slope enlarges that.
    if (!(error < 0.12 * 0.12 * size)) fail_msg("%s is off by %g", t->name, sqrt(error / size));
    // The exact polynomial leaves them between 0.68 and 1.21.
    if (!is_bounded(got, side, length, 0.6, 1)) fail_msg("%s has a small singular value", t->name);
    if (!is_bounded(got, side, length, 1.3, -1)) fail_msg("%s has a large singular value", t->name);
}

static void a_step_is_the_orthogonalised_momentum(void **state)
{
    uint32_t matrices = 0;
    assert_int_equal(step_on("cpu", HIP_ISA_AUTO, 2, &ragged), CORE_ERR_OK);
    for (uint32_t i = 0; i < tensors_count(&ragged); i++) {
        const struct tensor t = tensors_at(&ragged, i);
        assert_int_equal(muon_trains(&ragged, &t), is_matrix(&t));
        matrices += is_matrix(&t);
        if (is_matrix(&t)) {
            compare_matrix(&t);
            continue;
        }
        assert_memory_equal(after.params + t.offset, before.params + t.offset, t.count * sizeof(float));
        assert_memory_equal(after.momentum + t.offset, before.momentum + t.offset, t.count * sizeof(float));
    }
    assert_int_equal(matrices, 2 * 4);
}

static struct core_hash hash_on(const char *name, enum hip_isa isa, uint32_t threads, const struct model_config *c)
{
    assert_int_equal(step_on(name, isa, threads, c), CORE_ERR_OK);
    return hash_bytes(&after, sizeof after);
}

static void threads_and_instruction_sets_change_no_bit(void **state)
{
    const struct core_hash expected = hash_on("cpu", HIP_ISA_PORTABLE, 1, &ragged);
    for (enum hip_isa isa = HIP_ISA_PORTABLE; isa < HIP_ISA_COUNT; isa++) {
        for (uint32_t threads = 1; threads <= 3 && hip_isa_available(isa); threads += 2) {
            const struct core_hash got = hash_on("cpu", isa, threads, &ragged);
            assert_true(hash_equal(&got, &expected));
        }
    }
}

// The matrices are 96 x 32, 32 x 32, 80 x 32 and 32 x 40.
static struct model_config tiny(void)
{
    struct model_config c = *config_preset("small");
    c.layers = c.batch = 1;
    c.width = c.context = 32;
    c.inner = 40;
    return c;
}

static void gpus_change_no_bit(void **state)
{
    const struct model_config c = tiny();
    struct fake_control *control = fake_use();
    if (!control) skip();
    control->late = control->guard = true;
    const struct core_hash expected = hash_on("cpu", HIP_ISA_AUTO, 1, &c);
    for (int amd = 0; amd < 2; amd++) {
        const unsigned long launches = control->launches;
        const struct core_hash got = hash_on(amd ? "amd" : "nvidia", HIP_ISA_AUTO, 1, &c);
        assert_true(hash_equal(&got, &expected) && control->launches > launches);
    }
}

static void a_matrix_without_a_gradient_only_decays(void **state)
{
    const struct tensor t = tensors_at(&ragged, tensors_find(&ragged, tensors_of_layer(&ragged, 1).out));
    memset(before.grads + t.offset, 0, t.count * sizeof(float));
    memset(before.momentum + t.offset, 0, t.count * sizeof(float));
    assert_int_equal(step_on("cpu", HIP_ISA_AUTO, 1, &ragged), CORE_ERR_OK);
    for (uint64_t k = t.offset; k < t.offset + t.count; k++) assert_true(after.params[k] == KEEP * before.params[k]);
    const struct tensor next = tensors_at(&ragged, tensors_find(&ragged, tensors_of_layer(&ragged, 1).gate_up));
    compare_matrix(&next);
}

static void a_gradient_that_is_not_finite_fails_the_step(void **state)
{
    const float values[] = {NAN, INFINITY, 1e30f};  // the square of the last one overflows
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        before.grads[tensors_of_layer(&ragged, 1).down + 7] = values[i];
        assert_int_equal(step_on("cpu", HIP_ISA_AUTO, 1, &ragged), CORE_ERR_NON_FINITE);
    }
}

static void train_one_step(const struct model_config *c, float muon_factor, float *params)
{
    static uint8_t text[4096];
    struct hyper_parameters hyper = hyper_of_muon(c);
    const struct dataset data = data_split(text, sizeof text);
    const struct train_task task = {.data = &data, .seed = 1, .steps = 1, .total_steps = 200, .hyper = &hyper};
    char why[CONFIG_WHY_SIZE];
    struct hip_device *device;
    struct trainer *trainer;
    struct inner_state moments;
    struct train_result result;
    hyper.muon_factor = muon_factor;
    for (size_t i = 0; i < sizeof text; i++) text[i] = (uint8_t)(i * i / 7);
    tensors_init(c, 1, params);
    assert_int_equal(hip_device_open("cpu", &(struct hip_options){.threads = 1}, &device), CORE_ERR_OK);
    assert_int_equal(trainer_open(&trainer, device, c, NULL, HIP_PROFILE_REPRO_INT8, 0, why), CORE_ERR_OK);
    assert_int_equal(inner_state_open(&moments, c), CORE_ERR_OK);
    assert_int_equal(trainer_train_local(trainer, &task, &moments, params, &result), CORE_ERR_OK);
    inner_state_close(&moments);
    trainer_close(trainer);
    hip_device_close(device);
}

// With a factor of 2, a matrix moves twice as far. So AdamW adds nothing to it.
static void a_trainer_leaves_all_other_tensors_to_adamw(void **state)
{
    struct model_config c = tiny();
    float *first = before.params, *adamw = before.grads, *once = after.params, *twice = after.grads;
    c.tied = false;
    tensors_init(&c, 1, first);
    train_one_step(&c, 0, adamw);
    train_one_step(&c, 1, once);
    train_one_step(&c, 2, twice);
    for (uint32_t i = 0; i < tensors_count(&c); i++) {
        const struct tensor t = tensors_at(&c, i);
        assert_int_equal(memcmp(once + t.offset, adamw + t.offset, t.count * sizeof *once) != 0, is_matrix(&t));
        assert_memory_not_equal(once + t.offset, first + t.offset, t.count * sizeof *once);
        for (uint64_t k = t.offset; k < t.offset + t.count && is_matrix(&t); k++)
            assert_true(fabsf(twice[k] - first[k] - 2 * (once[k] - first[k])) < 1e-7f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_step_is_the_orthogonalised_momentum, fill),
        cmocka_unit_test_setup(threads_and_instruction_sets_change_no_bit, fill),
        cmocka_unit_test_setup(gpus_change_no_bit, fill),
        cmocka_unit_test_setup(a_matrix_without_a_gradient_only_decays, fill),
        cmocka_unit_test_setup(a_gradient_that_is_not_finite_fails_the_step, fill),
        cmocka_unit_test(a_trainer_leaves_all_other_tensors_to_adamw),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
