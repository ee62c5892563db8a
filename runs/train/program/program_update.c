#include "runs/train/program/program_update.h"

#include <math.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/sum.h"
#include "runs/train/update/compress.h"
#include "runs/train/update/outer.h"
#include "runs/train/update/streams.h"

enum { LIMIT = 127, DIGIT_ONE = 8, DIGIT_BITS = 4, DIVISOR_BITS = 24 };
enum { HALF_MOMENTUM_STEPS = 4 };  // rounds of so many steps have an outer momentum of at most 0.5
#define GOLDEN_RATIO 0x9e3779b9u   // of 2^32; its multiples spread evenly

uint64_t program_aligned(uint64_t count)
{
    return (count + TENSORS_ALIGN - 1) / TENSORS_ALIGN * TENSORS_ALIGN;
}

struct program_layout program_layout(const struct run_program *p)
{
    struct program_layout l = {.buffers = program_aligned(PROGRAM_STRETCH_AT + (uint64_t)PROGRAM_DIGITS * p->tensors)};
    l.tensors = l.elements = l.buffers + program_aligned(p->buffer_bytes);
    for (uint32_t t = 0; t < p->tensors; t++) l.elements += program_aligned(p->sizes[t]);
    return l;
}

// ---- states ----

uint64_t program_state_bytes(const struct run_program *p)
{
    return program_parameters(p) * sizeof(float) + p->buffer_bytes;
}

void program_state_write(const struct run_program *p, const float *params, void *state)
{
    const struct program_layout l = program_layout(p);
    const float *from = params + l.tensors;
    float *to = state;
    for (uint32_t t = 0; t < p->tensors; t++) {
        memcpy(to, from, p->sizes[t] * sizeof *to);
        to += p->sizes[t];
        from += program_aligned(p->sizes[t]);
    }
    int8_t *bytes = (int8_t *)to;
    for (uint32_t i = 0; i < p->buffer_bytes; i++) {
        const float byte = params[l.buffers + i];  // the creator may have put anything there
        bytes[i] = byte >= INT8_MIN && byte <= INT8_MAX ? (int8_t)byte : 0;
    }
}

// The largest magnitude; not finite if any number isn't. Magnitudes are ordered as their bits are.
static float largest_of(const float *values, uint32_t count)
{
    uint32_t most = 0, bits;
    for (uint32_t i = 0; i < count; i++) {
        memcpy(&bits, values + i, sizeof bits);
        bits &= INT32_MAX;
        if (bits > most) most = bits;
    }
    float largest;
    memcpy(&largest, &most, sizeof largest);
    return largest;
}

bool program_state_read(const struct run_program *p, const void *state, float *params)
{
    const struct program_layout l = program_layout(p);
    const float *from = state;
    float *to = params + l.tensors;
    for (uint32_t t = 0; t < p->tensors; t++) {
        memcpy(to, from, p->sizes[t] * sizeof *to);
        if (!isfinite(largest_of(to, p->sizes[t]))) return false;
        from += p->sizes[t];
        to += program_aligned(p->sizes[t]);
    }
    for (uint32_t i = 0; i < p->buffer_bytes; i++) params[l.buffers + i] = ((const int8_t *)from)[i];
    return true;
}

// ---- a trainer's update ----

// Writes the least stretch that holds `largest`, and returns the scale with it; 0: there is none.
static double stretch_to(float largest, int exponent, int8_t *digits)
{
    for (int k = 0; k < PROGRAM_DIGITS; k++) {
        const double unit = ldexp(1.0 / DIGIT_ONE, exponent + DIGIT_BITS * k);
        const double digit = ceil((double)largest / LIMIT / unit);
        if (!(digit <= LIMIT)) continue;
        digits[k] = (int8_t)fmax(digit, DIGIT_ONE);
        return digits[k] * unit;
    }
    return 0;
}

double program_stretch(const struct run_spec *spec, const int8_t *update, uint32_t tensor)
{
    check(tensor < spec->tensors);
    const int8_t *digits = update + PROGRAM_STRETCH_AT + (size_t)PROGRAM_DIGITS * tensor;
    double sum = 0;
    for (int k = 0; k < PROGRAM_DIGITS; k++) sum += ldexp(digits[k], DIGIT_BITS * k);
    return fmax(sum / DIGIT_ONE, 1);
}

double program_prefix_stretch(const int64_t *prefix, size_t tensor)
{
    const int64_t place = prefix[2 * tensor], digit = prefix[2 * tensor + 1];
    if (place < 0 || place >= PROGRAM_DIGITS || digit < DIGIT_ONE || digit > LIMIT) return 1;
    return ldexp((double)digit / DIGIT_ONE, DIGIT_BITS * (int)place);
}

static void round_dithered(const float *change, uint32_t count, float factor, uint32_t phase, int8_t *out)
{
    for (uint32_t i = 0; i < count; i++) {
        float value = change[i] * factor;
        if (!(value > -LIMIT)) value = -LIMIT;
        if (value > LIMIT) value = LIMIT;
        const int32_t dither = (int32_t)((phase + i * GOLDEN_RATIO) >> 16);
        out[i] = (int8_t)(((int32_t)(value * 0x1p16f) + dither) >> 16);
    }
}

bool program_quantise(const struct run_program *p, const struct work_train *work, uint32_t steps, const void *state,
                      int8_t *update)
{
    const struct program_layout l = program_layout(p);
    check(work->elements == l.elements && work->slot < RUN_MEMBERS_MAX);
    const float *change = state;
    int8_t *out = update + l.tensors;
    memset(update, 0, l.elements);
    for (uint32_t t = 0; t < p->tensors; t++) {
        int8_t *digits = update + PROGRAM_STRETCH_AT + (size_t)PROGRAM_DIGITS * t;
        const double scale = stretch_to(largest_of(change, p->sizes[t]), work->exponents[t], digits);
        if (scale == 0 || scale > ldexp(1, COMPRESS_EXPONENT_MAX)) {
            memset(update, 0, l.elements);
            return false;
        }
        const uint32_t phase = stream_block(work->round, STREAM_DITHER, t, work->slot).word[0];
        round_dithered(change, p->sizes[t], (float)(1 / scale), phase, out);
        change += p->sizes[t];
        out += program_aligned(p->sizes[t]);
    }
    update[work->slot] = 1;
    update[PROGRAM_STEPS_AT] = (int8_t)(steps < LIMIT ? steps : LIMIT);
    update[PROGRAM_DONOR_AT] = work->gives_buffers;
    if (work->gives_buffers) memcpy(update + l.buffers, change, p->buffer_bytes);
    return true;
}

// ---- the outer step; a lying trainer may put anything into the sums ----

// The trainers' total weight, and their effective number (Kish): n for n equal weights.
static double weigh(const struct program_outer *o, double *trainers)
{
    int64_t total = 0, squares = 0;
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++) {
        const int64_t weight = o->head[slot];
        if (weight < 1 || weight > SUM_WEIGHT_MAX) continue;
        total += weight;
        squares += weight * weight;
    }
    *trainers = total ? (double)(total * total) / (double)squares : 0;
    return (double)total;
}

static double stretch_of_sum(const struct program_outer *o, uint32_t tensor, double weight)
{
    if (o->spec->program.rules == PROGRAM_RULES_1_6) return program_prefix_stretch(o->prefix, tensor);
    const int64_t *digits = o->head + PROGRAM_STRETCH_AT + (size_t)PROGRAM_DIGITS * tensor;
    double sum = 0;
    for (int k = 0; k < PROGRAM_DIGITS; k++) sum += ldexp((double)digits[k], DIGIT_BITS * k);
    return fmax(sum / DIGIT_ONE / weight, 1);
}

// A tensor's scale divided by the total weight, in the terms of outer.h: 2^exponent / divisor.
static uint64_t divisor_of(const struct program_outer *o, uint32_t tensor, double weight, int8_t *exponent)
{
    const double stretch = stretch_of_sum(o, tensor, weight);
    int power;
    const double fraction = frexp(fmin(ldexp(stretch, o->exponents[tensor]), ldexp(1, COMPRESS_EXPONENT_MAX)), &power);
    *exponent = (int8_t)(power + DIVISOR_BITS);
    return (uint64_t)ldexp(weight / fraction, DIVISOR_BITS);
}

// Without any momentum, outer_apply_range would leave the old one for a later round.
static float momentum_of(const struct program_outer *o, double weight, double trainers)
{
    const double steps = fmax((double)o->head[PROGRAM_STEPS_AT] / weight, 0);
    const double momentum = fmin(1 - 1 / trainers, steps / (steps + HALF_MOMENTUM_STEPS));
    return fminf(fmaxf((float)momentum, 0x1p-24f), o->spec->hyper.outer_momentum);
}

enum core_err program_outer_apply(struct program_outer *o, const int64_t *sums, uint64_t count, float *params,
                                  float *momentum)
{
    const struct run_program *p = &o->spec->program;
    const struct program_layout l = program_layout(p);
    const uint64_t first = o->done, end = first + count;
    check(end <= l.elements);
    o->done = end;
    for (uint64_t i = first; i < end && i < l.buffers + p->buffer_bytes; i++) {
        if (i < l.buffers)
            o->head[i] = sums[i - first];
        else if (o->head[PROGRAM_DONOR_AT] > 0)
            params[i] = (int8_t)(sums[i - first] / o->head[PROGRAM_DONOR_AT]);
    }
    double trainers;
    const double weight = weigh(o, &trainers);
    if (weight == 0) return CORE_ERR_OK;
    struct outer_range step = {.rate = o->spec->hyper.outer_rate, .mu = momentum_of(o, weight, trainers)};
    uint64_t at = l.tensors;
    for (uint32_t t = 0; t < p->tensors && at < end; t++) {
        const uint64_t from = at > first ? at : first;
        at += program_aligned(p->sizes[t]);
        const uint64_t to = at < end ? at : end;
        if (to <= from) continue;
        step.weight = divisor_of(o, t, weight, &step.exponent);
        step.sums = sums + (from - first);
        step.params = params + from;
        step.momentum = momentum + from;
        step.count = to - from;
        const enum core_err err = outer_apply_range(&step, NULL, &o->largest[t]);
        if (err) return err;
    }
    return CORE_ERR_OK;
}

void program_outer_exponents(const struct program_outer *o, int8_t *next)
{
    const struct run_spec *spec = o->spec;
    double trainers;
    const double weight = weigh(o, &trainers);
    check(o->done == spec->elements);
    for (uint32_t t = 0; t < spec->tensors; t++) {
        int8_t exponent = o->exponents[t];
        const uint64_t divisor = o->largest[t] ? divisor_of(o, t, weight, &exponent) : 1;
        compress_next_exponents(1, spec->hyper.bits, false, &exponent, &o->largest[t], divisor, &next[t]);
    }
}
