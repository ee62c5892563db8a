#include "llm/record/public_step.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/outer.h"
#include "runs/train/update/compress.h"

enum {
    STEP_VERSION = 1,
    HEAD_SIZE = 6,    // bytes before the tensors' scales
    SHIFT_MAX = 6,    // of a sum of PUBLIC_UNITS_MAX updates
    BLOCK = 1 << 16,  // elements that are applied at a time
};
_Static_assert(PUBLIC_UNITS_MAX == 1 << SHIFT_MAX && PUBLIC_UNITS_MAX * INT8_MAX <= INT16_MAX, "sums fit");

// A tensor's two bytes in a step.
struct scale {
    uint8_t shift, peak;
};

// With AdamW, a new model takes DiLoCo's values, which `mycel bench units` confirms. A pretrained one is near its goal
// and overshoots sooner. As in a private run with epochs, many updates carry it twice as far as their mean, and one
// update as far as itself.
void public_plan_outer(struct run_spec *training, uint32_t units)
{
    if (training->hyper.muon_factor > 0) {
        hyper_outer_of_muon(&training->hyper, units);
        return;
    }
    training->hyper.outer_rate = run_spec_pretrained(training) ? 1 : 0.7f;
    training->hyper.outer_momentum = run_spec_pretrained(training) ? 0.5f : 0.9f;
}

static float momentum_after(const struct hyper_parameters *hyper, uint32_t trained)
{
    const float warming = (float)((trained + 1.0) / (trained + 7.0));
    return warming < hyper->outer_momentum ? warming : hyper->outer_momentum;
}

static int32_t largest_magnitude(const int8_t *elements, uint64_t count)
{
    int8_t low = 0, high = 0;
    for (uint64_t i = 0; i < count; i++) {
        if (elements[i] < low) low = elements[i];
        if (elements[i] > high) high = elements[i];
    }
    return -low > high ? -low : high;
}

bool public_update_in_range(const struct run_spec *training, const int8_t *elements, uint64_t count)
{
    return largest_magnitude(elements, count) <= compress_limit(training->hyper.bits);
}

// ---- making a step ----

enum core_err public_sum_open(struct public_sum *sum, const struct run_spec *training)
{
    *sum = (struct public_sum){.training = training,
                               .sums = calloc(training->elements, sizeof *sum->sums),
                               .peaks = calloc(training->tensors, PUBLIC_UNITS_MAX)};
    if (sum->sums && sum->peaks) return CORE_ERR_OK;
    public_sum_close(sum);
    return CORE_ERR_NO_MEMORY;
}

void public_sum_close(struct public_sum *sum)
{
    free(sum->sums);
    free(sum->peaks);
    *sum = (struct public_sum){0};
}

static void insert_peak(uint8_t *ascending, uint32_t count, uint8_t peak)
{
    for (; count && ascending[count - 1] > peak; count--) ascending[count] = ascending[count - 1];
    ascending[count] = peak;
}

enum core_err public_sum_add(struct public_sum *sum, const int8_t *update)
{
    const struct run_spec *training = sum->training;
    uint8_t peaks[TENSORS_MAX];
    check(sum->units < PUBLIC_UNITS_MAX);
    for (uint32_t t = 0; t < training->tensors; t++) {
        const struct tensor tensor = tensors_at(spec_model(training), t);
        const int32_t peak = largest_magnitude(update + tensor.offset, tensor.count);
        if (peak > compress_limit(training->hyper.bits)) return CORE_ERR_MALFORMED;
        peaks[t] = (uint8_t)peak;
    }
    for (uint32_t t = 0; t < training->tensors; t++) {
        const struct tensor tensor = tensors_at(spec_model(training), t);
        int16_t *restrict sums = sum->sums + tensor.offset;
        for (uint64_t i = 0; i < tensor.count; i++) sums[i] = (int16_t)(sums[i] + update[tensor.offset + i]);
        insert_peak(sum->peaks + (size_t)t * PUBLIC_UNITS_MAX, sum->units, peaks[t]);
    }
    sum->units++;
    return CORE_ERR_OK;
}

static uint64_t elements_at(const struct run_spec *training)
{
    return HEAD_SIZE + (uint64_t)training->tensors * sizeof(struct scale);
}

uint64_t public_step_size(const struct run_spec *training)
{
    return elements_at(training) + tensors_parameters(spec_model(training));
}

// Returns the shift.
static uint8_t round_tensor(const int16_t *sums, uint64_t count, int8_t *elements)
{
    int32_t largest = 0;
    uint8_t shift = 0;
    for (uint64_t i = 0; i < count; i++)
        if (abs(sums[i]) > largest) largest = abs(sums[i]);
    while (largest > INT8_MAX << shift) shift++;
    // Half of the divisor less one rounds a tie down, and an odd quotient adds that one.
    const int32_t has_ties = shift > 0, below_half = (1 << shift) / 2 - has_ties;
    for (uint64_t i = 0; i < count; i++) {
        const int32_t magnitude = abs(sums[i]);
        const int32_t rounded = (magnitude + below_half + (magnitude >> shift & has_ties)) >> shift;
        elements[i] = (int8_t)(sums[i] < 0 ? -rounded : rounded);
    }
    return shift;
}

void public_step_make(const struct public_sum *sum, uint8_t *step)
{
    const struct run_spec *training = sum->training;
    struct writer w = writer_over(step, elements_at(training));
    int8_t *elements = (int8_t *)step + elements_at(training);
    check(sum->units > 0);
    write_u8(&w, STEP_VERSION);
    write_u8(&w, (uint8_t)sum->units);
    write_u32(&w, training->tensors);
    for (uint32_t t = 0; t < training->tensors; t++) {
        const struct tensor tensor = tensors_at(spec_model(training), t);
        write_u8(&w, round_tensor(sum->sums + tensor.offset, tensor.count, elements));
        write_u8(&w, sum->peaks[(size_t)t * PUBLIC_UNITS_MAX + sum->units / 2]);
        elements += tensor.count;
    }
}

struct core_hash public_step_root(struct slice step)
{
    const struct core_hash part = tensors_hash_part(step.data, step.size);
    return hash_merkle_root(&part, 1);
}

// ---- applying a step ----

static struct scale scale_of(struct slice step, uint32_t tensor)
{
    const uint8_t *at = step.data + HEAD_SIZE + tensor * sizeof(struct scale);
    return (struct scale){at[0], at[1]};
}

enum core_err public_step_check(const struct run_spec *training, struct slice step, uint32_t *units)
{
    struct reader r = reader_over(step.data, step.size);
    const uint8_t version = read_u8(&r), count = read_u8(&r);
    const uint32_t tensors = read_u32(&r);
    const uint64_t size = public_step_size(training);
    if (step.size && version != STEP_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    if (step.size < size) return CORE_ERR_TRUNCATED;
    if (step.size > size || !count || count > PUBLIC_UNITS_MAX || tensors != training->tensors)
        return CORE_ERR_MALFORMED;
    const int32_t limit = compress_limit(training->hyper.bits);
    const int8_t *elements = (const int8_t *)step.data + elements_at(training);
    for (uint32_t t = 0; t < tensors; t++) {
        const struct scale scale = scale_of(step, t);
        const uint64_t length = tensors_at(spec_model(training), t).count;
        const int32_t largest = largest_magnitude(elements, length);
        if (scale.shift > SHIFT_MAX || scale.peak > limit || largest > INT8_MAX) return CORE_ERR_MALFORMED;
        if (largest << scale.shift > count * limit + (1 << scale.shift) / 2) return CORE_ERR_MALFORMED;
        elements += length;
    }
    *units = count;
    return CORE_ERR_OK;
}

static enum core_err step_tensors(const struct run_spec *training, struct slice step, const struct outer_step *outer,
                                  float *params, float *momentum)
{
    int64_t largest[TENSORS_MAX] = {0}, *sums = malloc(BLOCK * sizeof *sums);
    const int8_t *elements = (const int8_t *)step.data + elements_at(training);
    enum core_err err = sums ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint32_t t = 0; t < training->tensors && !err; t++) {
        const struct tensor tensor = tensors_at(outer->config, t);
        const int64_t factor = INT64_C(1) << scale_of(step, t).shift;
        for (uint64_t at = 0; at < tensor.count && !err; at += BLOCK) {
            const uint64_t count = tensor.count - at < BLOCK ? tensor.count - at : BLOCK;
            uint64_t padded = count;
            for (uint64_t i = 0; i < count; i++) sums[i] = elements[at + i] * factor;
            while (padded % TENSORS_ALIGN) sums[padded++] = 0;
            err = outer_apply(outer, sums, tensor.offset + at, padded, params, momentum, largest);
        }
        elements += tensor.count;
    }
    free(sums);
    return err;
}

enum core_err public_step_apply(const struct run_spec *training, struct slice step, struct public_model *model,
                                float *params, float *momentum, struct hip_stream *cpu)
{
    const struct model_config *config = spec_model(training);
    uint32_t units;
    enum core_err err = public_step_check(training, step, &units);
    if (err) return err;
    const struct outer_step outer = {.config = config,
                                     .rate = training->hyper.outer_rate,
                                     .momentum = momentum_after(&training->hyper, model->trained),
                                     .weight = units + 1,
                                     .exponents = model->exponents,
                                     .cpu = cpu};
    err = step_tensors(training, step, &outer, params, momentum);
    if (err) return err;
    for (uint32_t t = 0; t < training->tensors; t++) {
        const int64_t peak = scale_of(step, t).peak;
        compress_next_exponents(1, training->hyper.bits, false, &model->exponents[t], &peak, 1, &model->exponents[t]);
    }
    model->trained++;
    model->units += units;
    model->params = tensors_hash(config, params, NULL);
    model->outer = outer_hash(config, training->hyper.outer_momentum, momentum);
    return CORE_ERR_OK;
}
