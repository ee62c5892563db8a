#include "bench/sim/peers/task_values.h"

#include <stdlib.h>

#include "core/check.h"
#include "core/philox.h"
#include "gossip/reduce/aggregate.h"

static const double unit = 0x1p-30;

// A multiple of `unit`: 32 bits, shifted by up to 55.
static __int128 next_number(struct rng *rng)
{
    const __int128 digits = (int32_t)rng_u32(rng);
    return digits * ((__int128)1 << rng_below(rng, 56));
}

// Both halves of 104 bits are exact as doubles, so only their sum rounds.
static double rounded(__int128 units)
{
    return ((double)(int64_t)(units >> 52) * 0x1p52 + (double)(int64_t)(units & ((INT64_C(1) << 52) - 1))) * unit;
}

void task_values_give(struct task_reply *reply, uint32_t part, uint32_t width)
{
    const size_t room = 3 * (size_t)AGGREGATE_HEAD_MAX + (size_t)width * EXACT_SINGLE_MAX;
    const struct aggregate_field field = {
        .form = AGGREGATE_LIST, .op = AGGREGATE_SUM, .length = width, .parts = 1, .first = part, .count = width};
    struct rng rng = rng_from(part, 1);
    struct writer w = writer_over(malloc(room), room);
    check(w.data);
    aggregate_write_head(&w, 1, 1);
    aggregate_write_field(&w, &field);
    for (uint32_t i = 0; i < width; i++) {
        const struct exact x = exact_of_double(rounded(next_number(&rng)));
        exact_write(&w, &x);
    }
    reply->value = (struct slice){w.data, w.size};
    reply->size = aggregate_shape(&field);
    reply->object = hash_bytes(w.data, w.size);
}

bool task_values_add_up(struct slice total, uint32_t parts, uint32_t width, bool (*left_out)(uint32_t part))
{
    __int128 *sums = calloc(width, sizeof *sums);
    uint32_t added = 0;
    check(sums);
    for (uint32_t part = 0; part < parts; part++) {
        struct rng rng = rng_from(part, 1);
        if (left_out && left_out(part)) continue;
        for (uint32_t i = 0; i < width; i++) sums[i] += next_number(&rng);
        added++;
    }
    struct aggregate_reader r = aggregate_read(total);
    struct aggregate_field f;
    bool same =
        aggregate_read_field(&r, &f) && !r.fields_left && r.parts == added && f.parts == added && f.count == width;
    for (uint32_t i = 0; same && i < width; i++) same = exact_read_double(&f.numbers) == rounded(sums[i]);
    free(sums);
    return same;
}
