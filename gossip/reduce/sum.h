// Exact sums of quantised updates: int8 inputs times small integer weights, computed only in integers, so any tree and
// any order of arrival give the same bits. On the wire a sum takes 8, 16, 24, 32 or 64 bits an element, little-endian
// two's complement, as narrow as the weights in it allow. In *packed* rounds contributions and sums may also take any
// other width from 2 to 15: element i then begins at bit i * bits, counted from the first byte's lowest. Pure, any
// thread; the caller owns every buffer.
#ifndef GOSSIP_REDUCE_SUM_H
#define GOSSIP_REDUCE_SUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

enum {
    SUM_WEIGHT_MAX = 63,    // after sum_weights
    SUM_INPUTS_MAX = 4096,  // inputs of one reduction
};

// One addend: a contribution (its bits and weight) or a partial sum (its bits, weight 1).
struct sum_input {
    const uint8_t *data;  // sum_bytes(bits, elements) bytes
    uint32_t bits;
    uint32_t weight;
};

// Contributions' integer weights: `raw` (tokens a step) divided by their common factor, then, where the largest is
// above 63, scaled so that it is 63 (rounded half up, at least 1). 0 stays 0. `raw` values < 2^56.
void sum_weights(uint32_t *weights, const uint64_t *raw, size_t count);

// Bits of an element in a sum whose weights add up to `total_weight`: every int8 input fits, including -128.
uint32_t sum_bits(uint64_t total_weight);
// The same where contributions have `packed` bits; 0: the round isn't packed. Weight 1 gives a contribution's bits.
uint32_t sum_bits_of(uint32_t packed, uint64_t total_weight);
bool sum_bits_valid(uint32_t bits);   // a width of whole bytes
bool sum_bits_packed(uint32_t bits);  // one of the others
// Bytes of `elements` at `bits`; 0 for an invalid width or an overflow.
size_t sum_bytes(uint32_t bits, size_t elements);

// out[i] = sum over inputs of weight * input[i], stored at `out_bits`. Inputs' order does not matter.
// CORE_ERR_MALFORMED: an invalid width or weight (0, > 63), or too many inputs. CORE_ERR_TOO_LARGE: a value does not
// fit `out_bits`, or a 64-bit input's is above 2^44 in magnitude (a false partial sum). `out` must not overlap an
// input; on error it is unspecified.
CORE_MUST_USE enum core_err sum_reduce(uint8_t *out, uint32_t out_bits, const struct sum_input *inputs, size_t count,
                                       size_t elements);

// A contribution to its wire form of 2 to 8 bits, which its elements fit.
void sum_pack(uint8_t *out, uint32_t bits, const int8_t *values, size_t elements);
// Wire form to int64.
CORE_MUST_USE enum core_err sum_unpack(int64_t *out, const uint8_t *data, uint32_t bits, size_t elements);

#endif
