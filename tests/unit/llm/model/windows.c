// Steps of more or fewer windows than the model's batch, as a run gives them to fast and slow trainers.
#include <stdlib.h>

#include "unit_test.h"
#include "llm/hip/device.h"
#include "runs/train/update/compress.h"
#include "llm/model/tensors.h"
#include "llm/model/trainer.h"
#include "unit/llm/model/tiny_bytes.h"

enum { TEXT_SIZE = 2000 };

static struct hip_device *device;
static struct hyper_parameters hyper;
static struct dataset data;
static uint8_t text[TEXT_SIZE];
static int8_t exponents[CONFIG_TENSORS_MAX], *updates[2];
static float *params;
static struct train_task task;

static int setup(void **state)
{
    const uint64_t elements = tensors_elements(&tiny);
    for (size_t i = 0; i < TEXT_SIZE; i++) text[i] = (uint8_t)("to be or not to be, "[i % 20] + (i % 7 == 0));
    data = data_split(text, TEXT_SIZE);
    hyper = hyper_defaults();
    params = malloc(elements * sizeof *params);
    for (int i = 0; i < 2; i++) updates[i] = malloc(elements);
    tensors_init(&tiny, 5, params);
    compress_first_exponents(tensors_count(&tiny), &hyper, 30, exponents);
    task = (struct train_task){.params = params,
                               .data = &data,
                               .seed = 11,
                               .round = 1,
                               .slot = 2,
                               .steps = 3,
                               .total_steps = 30,
                               .hyper = &hyper,
                               .exponents = exponents};
    return hip_device_open("cpu", &(struct hip_options){.threads = 1}, &device) != CORE_ERR_OK;
}

static int teardown(void **state)
{
    hip_device_close(device);
    for (int i = 0; i < 2; i++) free(updates[i]);
    free(params);
    return 0;
}

static struct trainer *open_trainer(uint32_t batch, uint64_t limit)
{
    struct trainer *trainer;
    char why[CONFIG_WHY_SIZE];
    struct model_config config = tiny;
    config.batch = batch;
    assert_int_equal(trainer_open(&trainer, device, &config, NULL, HIP_PROFILE_REPRO_FP32, limit, why), CORE_ERR_OK);
    return trainer;
}

// The bits are those that a model of such a batch gives, whatever the steps before had.
static void steps_have_as_many_windows_as_asked(void **state)
{
    static const uint32_t windows[] = {7, 1, 120, 3, 7};
    struct trainer *trainer = open_trainer(3, 0);
    struct train_result result, expected;
    double before, after;
    assert_int_equal(trainer_evaluate(trainer, params, &data, 0, NULL, NULL, &before), CORE_ERR_OK);
    for (size_t i = 0; i < sizeof windows / sizeof *windows; i++) {
        struct trainer *other = open_trainer(windows[i], 0);
        task.windows = 0;
        assert_int_equal(trainer_train(other, &task, NULL, updates[0], NULL, &expected), CORE_ERR_OK);
        trainer_close(other);
        task.windows = windows[i];
        assert_int_equal(trainer_train(trainer, &task, NULL, updates[1], NULL, &result), CORE_ERR_OK);
        assert_memory_equal(updates[0], updates[1], tensors_elements(&tiny));
        assert_true(result.loss == expected.loss && result.tokens == expected.tokens);
        assert_int_equal(result.weight, windows[i] * 12);
    }
    assert_int_equal(trainer_evaluate(trainer, params, &data, 0, NULL, NULL, &after), CORE_ERR_OK);
    assert_true(before == after);
    trainer_close(trainer);
}

// What can't be had leaves the trainer as it was.
static void steps_too_wide_are_refused(void **state)
{
    struct trainer *trainer = open_trainer(3, 2 * trainer_memory(&tiny, HIP_PROFILE_REPRO_FP32));
    struct train_result result;
    task.windows = 4096;
    assert_int_equal(trainer_train(trainer, &task, NULL, updates[0], NULL, &result), CORE_ERR_NO_MEMORY);
    task.windows = 0;
    assert_int_equal(trainer_train(trainer, &task, NULL, updates[0], NULL, &result), CORE_ERR_OK);
    trainer_close(trainer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steps_have_as_many_windows_as_asked),
        cmocka_unit_test(steps_too_wide_are_refused),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
