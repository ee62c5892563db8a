// A public run's step, as a guest gets it from a steward or a reader from a record. Every step of accepted updates is
// valid, a valid one gives a sound model, and an invalid one changes nothing.
#include <math.h>
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "runs/train/update/compress.h"
#include "unit/llm/record/tiny_public.h"

enum { ELEMENTS_MOST = 1024 };

// Small, so that most changed bytes are a step's head and scales.
static const struct model_config config = {.layers = 1, .width = 2, .heads = 1, .inner = 3, .vocab = 4, .tied = true};

static void make_step(struct reader *in, const struct run_spec *training, uint8_t *step)
{
    int8_t update[ELEMENTS_MOST] = {1};
    struct public_sum sum;
    check(public_sum_open(&sum, training) == CORE_ERR_OK && public_sum_add(&sum, update) == CORE_ERR_OK);
    for (uint32_t more = read_u8(in) % PUBLIC_UNITS_MAX; more; more--) {
        const uint32_t before = sum.units;
        (void)input_spoil(in, (uint8_t *)update, training->elements, training->elements);
        const bool is_added = public_sum_add(&sum, update) == CORE_ERR_OK;
        check(sum.units == before + is_added);
    }
    public_step_make(&sum, step);
    public_sum_close(&sum);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    struct run_spec training = tiny_public(&config).training;
    struct public_model model = {0};
    float params[ELEMENTS_MOST] = {0}, momentum[ELEMENTS_MOST] = {0};
    uint8_t bytes[ELEMENTS_MOST];
    uint32_t units;
    check(training.elements <= ELEMENTS_MOST);
    training.hyper.bits = (uint8_t)(8 - read_u8(&in) % 7);
    memset(model.exponents, COMPRESS_EXPONENT_MAX - read_u8(&in) % 81, training.tensors);
    make_step(&in, &training, bytes);
    check(public_step_check(&training, (struct slice){bytes, public_step_size(&training)}, &units) == CORE_ERR_OK);
    const size_t length = input_spoil(&in, bytes, public_step_size(&training), sizeof bytes);
    uint8_t *step = memcpy(malloc(length), bytes, length);  // nothing lies behind it
    const bool is_valid = !public_step_apply(&training, (struct slice){step, length}, &model, params, momentum, NULL);
    free(step);
    check(model.trained == is_valid && run_exponents_sound(model.exponents, training.tensors));
    for (uint32_t i = 0; i < ELEMENTS_MOST; i++)
        check(is_valid ? isfinite(params[i]) : params[i] == 0 && momentum[i] == 0);
    return 0;
}
