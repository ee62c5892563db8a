#include "runs/train/program/program_sum.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/sparse.h"
#include "runs/train/update/streams.h"

enum {
    PIECE = 2 * PROGRAM_TENSORS_MAX,  // elements at a time; a prefix is one piece
    FRACTION_BITS = 32,               // of an input's factor
    SUM_BITS_MOST = 24,               // so 64 products with factors fit 63 bits
};
#define ROOT_OF_TWO 0x6a09e667u  // its fraction, of 2^32; the trainers' dither has another stride

uint32_t program_prefix_elements(const struct run_spec *spec)
{
    return spec->program.rules == PROGRAM_RULES_1_6 ? (uint32_t)program_aligned(2 * (uint64_t)spec->tensors) : 0;
}

void program_write_prefix(const struct run_spec *spec, const int8_t *update, int8_t *prefix)
{
    const int8_t *digits = update + PROGRAM_STRETCH_AT;
    memset(prefix, 0, program_prefix_elements(spec));
    for (size_t i = 0; i < (size_t)PROGRAM_DIGITS * spec->tensors; i++) {
        if (!digits[i]) continue;
        int8_t *pair = prefix + i / PROGRAM_DIGITS * 2;
        pair[0] = (int8_t)(i % PROGRAM_DIGITS);
        pair[1] = digits[i];
    }
}

// A sum in progress. Offsets count from the shard's prefix.
struct scaled_sum {
    const struct work_reduce *work;
    const struct sum_input *inputs;
    uint8_t *out;
    uint32_t phase;                    // of the dither
    int64_t factors[WORK_INPUTS_MAX];  // in the present tensor
    int64_t widest[PIECE];             // the sum's prefix
    int64_t prefixes[][PIECE];         // by input
};

static void read_piece(const struct scaled_sum *s, uint32_t input, uint64_t at, size_t count, int64_t *values)
{
    const struct sum_input *in = &s->inputs[input];
    if (in->bits == SPARSE_BITS) {
        int8_t bytes[PIECE];
        sparse_decode(bytes, in->data, s->work->exact, at, count);
        for (size_t i = 0; i < count; i++) values[i] = (int64_t)bytes[i];
        return;
    }
    const enum core_err err = sum_unpack(values, in->data + sum_bytes(in->bits, at), in->bits, count);
    check(!err);
}

static enum core_err write_piece(const struct scaled_sum *s, uint64_t at, size_t count, const int64_t *values)
{
    _Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the values are a sum of 64 bits as they lie in memory");
    const struct sum_input wide = {(const uint8_t *)values, 64, 1};
    return sum_reduce(s->out + sum_bytes(s->work->bits, at), s->work->bits, &wide, 1, count);
}

static enum core_err add_range(const struct scaled_sum *s, uint64_t from, uint64_t end)
{
    int64_t values[PIECE], sums[PIECE];
    enum core_err err = CORE_ERR_OK;
    for (uint64_t at = from; at < end && !err; at += PIECE) {
        const size_t count = end - at < PIECE ? end - at : PIECE;
        for (size_t i = 0; i < count; i++) sums[i] = (uint32_t)(s->phase + (at + i) * ROOT_OF_TWO);
        for (uint32_t input = 0; input < s->work->count; input++) {
            const int64_t factor = s->factors[input];
            read_piece(s, input, at, count, values);
            for (size_t i = 0; i < count; i++) sums[i] += values[i] * factor;
        }
        for (size_t i = 0; i < count; i++) sums[i] >>= FRACTION_BITS;
        err = write_piece(s, at, count, sums);
    }
    return err;
}

// Chooses a tensor's stretch, and the inputs' factors.
static void enter_tensor(struct scaled_sum *s, size_t tensor)
{
    double widest = 0;
    for (uint32_t i = 0; i < s->work->count; i++) {
        const double stretch = program_prefix_stretch(s->prefixes[i], tensor);
        if (stretch <= widest) continue;
        widest = stretch;
        memcpy(s->widest + 2 * tensor, s->prefixes[i] + 2 * tensor, 2 * sizeof *s->widest);
    }
    for (uint32_t i = 0; i < s->work->count; i++) {
        const double part = program_prefix_stretch(s->prefixes[i], tensor) / widest;
        check(part <= 1);  // invariant 3
        s->factors[i] = (int64_t)ldexp(part, FRACTION_BITS) * s->inputs[i].weight;
    }
}

// Adds the update's elements [from, to), as far as the shard has them.
static enum core_err add_part(const struct scaled_sum *s, uint32_t prefix, uint64_t from, uint64_t to)
{
    const uint64_t first = s->work->first, end = first + s->work->elements - prefix;
    if (from < first) from = first;
    if (to > end) to = end;
    return from < to ? add_range(s, prefix + from - first, prefix + to - first) : CORE_ERR_OK;
}

enum core_err program_sum_shard(const struct run_spec *spec, const struct work_reduce *work,
                                const struct sum_input *inputs, uint8_t *out)
{
    const uint32_t prefix = program_prefix_elements(spec);
    if (!prefix) return work_reduce_compute(work, inputs, work->count, out);
    check(work->elements > prefix && work->first + work->elements - prefix <= spec->elements);
    struct scaled_sum *s = calloc(1, sizeof *s + work->count * sizeof s->prefixes[0]);
    if (!s) return CORE_ERR_NO_MEMORY;
    const struct blob_key *key = &work->key;
    s->work = work;
    s->inputs = inputs;
    s->out = out;
    s->phase = stream_block(key->round, STREAM_DITHER, key->group, RUN_MEMBERS_MAX + key->level).word[0];
    for (uint32_t i = 0; i < work->count; i++) {
        check(inputs[i].bits <= (inputs[i].weight == 1 ? SUM_BITS_MOST : 8));
        read_piece(s, i, 0, prefix, s->prefixes[i]);
        s->factors[i] = (int64_t)inputs[i].weight << FRACTION_BITS;
    }
    uint64_t at = program_layout(&spec->program).tensors;
    enum core_err err = add_part(s, prefix, 0, at);
    for (uint32_t t = 0; t < spec->tensors && !err; t++) {
        const uint64_t end = at + program_aligned(spec->program.sizes[t]);
        enter_tensor(s, t);
        err = add_part(s, prefix, at, end);
        at = end;
    }
    if (!err) err = write_piece(s, 0, prefix, s->widest);
    free(s);
    return err;
}
