// An all-reduce on a grid of integers, with magnitudes and a sum from a member that lies. Nothing is read or written
// beyond the vectors.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "gossip/reduce/exchange.h"

enum { COUNT = 5 };

// The input's next bytes, or zeros, in memory of exactly that size. The caller frees it.
static uint8_t *vector_of(struct reader *in, size_t size)
{
    uint8_t *bytes = calloc(1, size);
    const struct slice given = input_bytes(in, size);
    if (given.size) memcpy(bytes, given.data, given.size);
    return bytes;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    struct all_reduce x = {.count = COUNT};
    x.type = read_u8(&in) % 16;
    x.op = read_u8(&in) % 8;
    x.flags = read_u8(&in) % 4;
    x.programs = (uint32_t)input_number(&in, 2);
    if (!exchange_valid(&x) || exchange_sums_exactly(&x)) return 0;  // reduce_exact.c has the latter
    uint8_t *magnitudes = vector_of(&in, exchange_magnitudes_bytes(&x));
    if (exchange_check(&x, magnitudes) == CORE_ERR_OK) {
        const uint32_t counted = 1 + read_u16(&in) % x.programs;
        const uint32_t own = exchange_bits(&x, magnitudes, 1), bits = exchange_bits(&x, magnitudes, counted);
        uint8_t *one = vector_of(&in, COUNT * own / 8), *others = vector_of(&in, COUNT * bits / 8);
        uint8_t *sum = malloc(COUNT * bits / 8), *result = malloc(COUNT * exchange_element_bytes(x.type));
        const struct exchange_input inputs[] = {{one, own}, {others, bits}};
        enum core_err err = exchange_add(&x, sum, bits, inputs, 2, COUNT);
        if (!err) err = exchange_decode(&x, magnitudes, counted, 0, COUNT, sum, bits, result);
        check(!err || err == CORE_ERR_TOO_LARGE);
        free(one);
        free(others);
        free(sum);
        free(result);
    }
    free(magnitudes);
    return 0;
}
