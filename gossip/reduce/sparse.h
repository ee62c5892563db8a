// Sparse code of a contribution: 13/16 of a bit an element. It keeps the sign of the largest of each four elements,
// and one magnitude for each block of 64. The encoder leaves the difference to its caller, for error feedback
// (arXiv 1901.09847). docs/specs/replay.md has the bits, and bench/methods/training.md the reasons.
//
// The first `exact` elements travel as they are, in a byte each. `elements` and `exact` are multiples of SPARSE_BLOCK.
//
// Guarantees: 1. The decoded values plus the difference are the input. 2. An element that is zero is never sent, so
// padding and masked weights stay as they are. 3. Any bytes of the right size decode. Pure; any thread.
#ifndef GOSSIP_REDUCE_SPARSE_H
#define GOSSIP_REDUCE_SPARSE_H

#include "gossip/reduce/sum.h"

enum {
    SPARSE_BLOCK = 64,
    SPARSE_BITS = 1,        // stands for this code where messages and work name an element's bits
    SPARSE_VALUE_BITS = 8,  // of the elements before and after the code
};

// A block's magnitude is the first level that reaches so many sevenths of its chosen elements' mean.
enum sparse_gain {
    SPARSE_NEAREST = 6,  // about that mean, which has the least error in this round
    SPARSE_AHEAD = 8,    // about 4/3 of it, which delivers a steady change sooner
};

size_t sparse_bytes(size_t elements, size_t exact);
// The exact elements among the `count` from `first` on.
size_t sparse_exact_within(size_t exact, size_t first, size_t count);
// Subtracts what it has written from the `values` behind the exact ones.
void sparse_encode(uint8_t *out, int8_t *values, size_t elements, size_t exact, enum sparse_gain gain);
// Decodes the `count` elements from `first` on.
void sparse_decode(int8_t *out, const uint8_t *data, size_t exact, size_t first, size_t count);
// As sum_reduce, for at most REDUCE_SLOTS inputs in this code.
CORE_MUST_USE enum core_err sparse_reduce(uint8_t *out, uint32_t out_bits, const struct sum_input *inputs, size_t count,
                                          size_t elements, size_t exact);

#endif
