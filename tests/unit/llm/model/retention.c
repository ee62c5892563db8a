// Retention: the order of windows, the protected subspace, and the same bits on every device.
#include "llm/model/retention.h"

#include "unit_test.h"

#include "fake/fake.h"
#include "llm/model/tensors.h"
#include "llm/model/trainer.h"
#include "unit/llm/model/twin.h"

// General windows have only the first GENERAL_TOKENS tokens, as many as the first layer's input has directions.
enum { OWN = 7, GENERAL = 5, WINDOW = CONTEXT + 1, GENERAL_TOKENS = WIDTH / 8, STEPS = 6 };
static const struct retention usual = {.general = GENERAL, .period = 3, .weight = 5, .sampled = 5, .directions = 64};

static uint32_t text[OWN + GENERAL][WINDOW];
static const struct dataset data = {.train = (const uint8_t *)text, .train_size = sizeof text};

// The first token of a window is its number, or, in a general one, a general token.
static void fill_text(uint32_t turn)
{
    for (uint32_t w = 0; w < OWN + GENERAL; w++)
        for (uint32_t t = 0; t < WINDOW; t++) {
            const uint32_t token = w + t * t * (w + 1) + t / 3;
            text[w][t] = w < OWN ? token % VOCAB : token % GENERAL_TOKENS + turn;
            if (t < 3 || t + w % 3 >= WINDOW) text[w][t] |= DATA_ONLY_READ;
        }
}

static uint32_t number_of(const uint32_t *window)
{
    uint32_t w = 0;
    while (w < OWN + GENERAL && memcmp(window, text[w], sizeof text[w])) w++;
    assert_true(w < OWN + GENERAL);
    return w;
}

static void each_window_is_read_equally_often(void **state)
{
    uint32_t batch[BATCH][WINDOW], firsts = 0;
    fill_text(0);
    for (uint32_t slot = 0; slot < 3; slot++) {
        uint32_t times[OWN + GENERAL] = {0};
        for (uint64_t step = 0; step < 3 * OWN * GENERAL; step++) {
            const bool general = retention_batch(&usual, &data, &config, step, slot, (uint8_t *)batch);
            assert_int_equal(general, step % 3 == 2);
            for (uint32_t i = 0; i < BATCH; i++) {
                assert_int_equal(number_of(batch[i]) >= OWN, general);
                times[number_of(batch[i])]++;
            }
            if (step == 0) firsts |= 1u << number_of(batch[0]);
        }
        for (uint32_t w = 0; w < OWN + GENERAL; w++) assert_int_equal(times[w], BATCH * (w < OWN ? 2 * GENERAL : OWN));
    }
    assert_int_equal(__builtin_popcount(firsts), 3);  // slots begin apart
}

static void strange_numbers_are_refused(void **state)
{
    static const struct retention strange[] = {{0, 3, 5, 0, 0},    {5, 1, 5, 5, 64},  {5, 3, 0, 5, 64},
                                               {5, 3, 1001, 5, 8}, {5, 3, 5, 6, 64},  {99, 3, 5, 65, 64},
                                               {5, 3, 5, 0, 64},   {5, 3, 5, 5, 257}, {5, 3, 5, 5, 0}};
    struct model_config half = config, whole = config;
    half.adapter.first_frozen = true;
    whole.adapter = (struct adapter){0};
    for (size_t i = 0; i < sizeof strange / sizeof *strange; i++) assert_false(retention_sound(&strange[i], &config));
    assert_true(retention_sound(&usual, &config) && retention_sound(&(struct retention){5, 3, 5, 0, 0}, &half));
    assert_false(retention_sound(&usual, &half) || retention_sound(&usual, &whole));
    assert_true(retention_fits(&usual, &data, &config));
    assert_false(retention_fits(&usual, &(struct dataset){.train_size = sizeof text - 4}, &config));
    assert_false(retention_fits(&usual, &(struct dataset){.train_size = GENERAL * sizeof text[0]}, &config));
}

struct bench {
    struct frozen frozen;
    struct hip_device *device;
    struct trainer *trainer;
    enum core_err err;       // of the last task
    int prepared, stops_at;  // windows read for the subspace; 0: it isn't stopped
};

static void open_bench(struct bench *b, const char *device, struct hip_options options)
{
    char why[CONFIG_WHY_SIZE];
    *b = (struct bench){0};
    frozen_open(&b->frozen);
    assert_int_equal(hip_device_open(device, &options, &b->device), 0);
    assert_int_equal(trainer_open(&b->trainer, b->device, &config, &b->frozen.weights, HIP_PROFILE_REPRO_FP32, 0, why),
                     0);
}

static void close_bench(struct bench *b)
{
    trainer_close(b->trainer);
    hip_device_close(b->device);
    frozen_close(&b->frozen);
}

static bool count_prepared(void *context)
{
    struct bench *b = context;
    return ++b->prepared != b->stops_at;
}

// The parameters after a round, malloc'd; NULL: it failed.
static float *train(struct bench *b, struct retention retention)
{
    const size_t elements = tensors_elements(&config);
    float *first = calloc(elements, sizeof *first), *end = malloc(elements * sizeof *end);
    int8_t *update = malloc(elements), exponents[CONFIG_TENSORS_MAX] = {0};
    struct hyper_parameters hyper = hyper_of_adapter();
    struct train_result result;
    hyper.warmup_steps = 0;
    tensors_init(&config, 1, first);
    const struct train_task task = {.params = first,
                                    .data = &data,
                                    .retention = retention,
                                    .steps = STEPS,
                                    .total_steps = STEPS,
                                    .hyper = &hyper,
                                    .exponents = exponents,
                                    .hook_context = b,
                                    .preparing = count_prepared};
    const enum core_err err = trainer_train(b->trainer, &task, NULL, update, end, &result);
    b->err = err;
    free(first);
    free(update);
    if (err) free(end);
    return err ? NULL : end;
}

// The largest result of the first layer's first factor of q for this token.
static double response(const struct bench *b, const float *params, uint32_t token)
{
    const struct hip_weight *e = &b->frozen.weights.embedding;
    const float *factor = params + tensors_of_layer(&config, 0).adapter[PROJECTION_Q].a;
    float row[WIDTH];
    double x[WIDTH], input[WIDTH], most = 0;
    hip_weight_unpack(e->type, hip_weight_row(e, token), 0, WIDTH, row);
    for (uint32_t i = 0; i < WIDTH; i++) x[i] = (double)row[i];
    twin_norm(x, &b->frozen.layers[0].attention_norm, WIDTH, input);
    for (uint32_t r = 0; r < RANK; r++) {
        double sum = 0;
        for (uint32_t i = 0; i < WIDTH; i++) sum += (double)factor[r * WIDTH + i] * input[i];
        most = fmax(most, fabs(sum));
    }
    return most;
}

// The trainer's second task has other general tokens, so the subspace that it keeps doesn't apply.
static void the_adapter_ignores_general_tokens(void **state)
{
    struct bench b;
    open_bench(&b, "cpu", (struct hip_options){.threads = 1});
    for (uint32_t turn = 0; turn <= GENERAL_TOKENS; turn += GENERAL_TOKENS) {
        fill_text(turn);
        float *params = train(&b, usual);
        for (uint32_t token = 0; token < VOCAB; token++) {
            const bool general = token >= turn && token < turn + GENERAL_TOKENS;
            const double got = response(&b, params, token);
            if (general ? !(got < 1e-4) : !(got > 1e-2)) fail_msg("token %u gives %g", token, got);
        }
        free(params);
    }
    close_bench(&b);
}

static void expect_same(float *got, const float *wanted)
{
    assert_non_null(got);
    assert_memory_equal(got, wanted, tensors_elements(&config) * sizeof *got);
    free(got);
}

static void the_subspace_is_found_once_and_may_be_interrupted(void **state)
{
    struct bench b;
    fill_text(0);
    open_bench(&b, "cpu", (struct hip_options){.threads = 1});
    b.stops_at = 2;
    assert_null(train(&b, usual));
    assert_int_equal(b.err, CORE_ERR_INTERRUPTED);
    float *wanted = train(&b, usual);
    free(train(&b, (struct retention){GENERAL, 3, 5, 0, 0}));
    expect_same(train(&b, usual), wanted);
    assert_int_equal(b.prepared, 2 + usual.sampled);
    trainer_set_profile(b.trainer, HIP_PROFILE_LESSON_Q8);
    free(train(&b, usual));
    assert_int_equal(b.prepared, 2 + 2 * usual.sampled);
    free(wanted);
    close_bench(&b);
}

static void the_subspace_counts_for_the_memory_limit(void **state)
{
    struct bench b;
    char why[CONFIG_WHY_SIZE];
    fill_text(0);
    open_bench(&b, "cpu", (struct hip_options){.threads = 1});
    trainer_close(b.trainer);
    assert_int_equal(trainer_open(&b.trainer, b.device, &config, &b.frozen.weights, HIP_PROFILE_REPRO_FP32,
                                  trainer_memory(&config, HIP_PROFILE_REPRO_FP32), why),
                     0);
    assert_null(train(&b, usual));
    assert_int_equal(b.err, CORE_ERR_NO_MEMORY);
    close_bench(&b);
}

static void every_device_gives_the_same_bits(void **state)
{
    struct bench b;
    fill_text(0);
    open_bench(&b, "cpu", (struct hip_options){.threads = 1, .isa = HIP_ISA_PORTABLE});
    float *wanted = train(&b, usual);
    close_bench(&b);
    open_bench(&b, "cpu", (struct hip_options){.threads = 3});
    expect_same(train(&b, usual), wanted);
    close_bench(&b);
    struct fake_control *control = fake_use();
    if (control) {
        control->late = control->guard = true;
        open_bench(&b, "nvidia", (struct hip_options){.threads = 1});
        expect_same(train(&b, usual), wanted);
        close_bench(&b);
    }
    free(wanted);
    if (!control) skip();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_window_is_read_equally_often),
        cmocka_unit_test(strange_numbers_are_refused),
        cmocka_unit_test(the_adapter_ignores_general_tokens),
        cmocka_unit_test(the_subspace_is_found_once_and_may_be_interrupted),
        cmocka_unit_test(the_subspace_counts_for_the_memory_limit),
        cmocka_unit_test(every_device_gives_the_same_bits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
