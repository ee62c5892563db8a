// Reductions of arbitrary partials: an error, or a sum that unpacking and adding confirms.
#include <stdlib.h>

#include "core/check.h"
#include "gossip/reduce/sparse.h"

// Any bytes are a sparse contribution. It ends with the input, so that reading further is noticed.
static void sum_sparse(const uint8_t *data, size_t size)
{
    enum { MOST = 32 * SPARSE_BLOCK };
    const size_t elements = (size_t)(1 + data[0] % 32) * SPARSE_BLOCK, exact = (size_t)(data[1] % 2) * SPARSE_BLOCK;
    if (size < sparse_bytes(elements, exact)) return;
    const struct sum_input input = {data + size - sparse_bytes(elements, exact), SPARSE_BITS, 1 + data[2] % 63u};
    const uint32_t bits = sum_bits_of(SPARSE_VALUE_BITS, input.weight);
    uint8_t out[2 * MOST];
    int8_t values[MOST];
    int64_t sums[MOST];
    if (sparse_reduce(out, bits, &input, 1, elements, exact) || sum_unpack(sums, out, bits, elements)) abort();
    sparse_decode(values, input.data, exact, 0, elements);
    for (size_t i = 0; i < elements; i++) check(sums[i] == values[i] * (int64_t)input.weight);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 4) return 0;
    sum_sparse(data, size);
    static const uint32_t widths[] = {8, 16, 24, 32, 64, 2, 4, 6, 12, 15, 17};  // the last is invalid
    enum { WIDTHS = sizeof widths / sizeof *widths };
    const uint32_t in = widths[data[0] % WIDTHS], to = widths[data[1] % WIDTHS], weight = data[2] % 65;
    const size_t half = (size - 3) / 2, elements = half * 8 / in;
    if (elements == 0 || elements > 512) return 0;
    const struct sum_input inputs[2] = {{data + 3, in, weight}, {data + 3 + half, in, 1}};
    uint8_t out[512 * 8];
    if (sum_reduce(out, to, inputs, 2, elements) != CORE_ERR_OK) return 0;
    int64_t a[512], b[512], c[512];
    if (sum_unpack(a, inputs[0].data, in, elements) || sum_unpack(b, inputs[1].data, in, elements)) abort();
    if (sum_unpack(c, out, to, elements)) abort();
    for (size_t i = 0; i < elements; i++) check(a[i] * (int64_t)weight + b[i] == c[i]);
    return 0;
}
