// Fast path of exchange_exact.c, for the usual elements of bf16 and f32. Pure; any thread.
#ifndef GOSSIP_REDUCE_EXCHANGE_VECTORS_H
#define GOSSIP_REDUCE_EXCHANGE_VECTORS_H

#include <stdbool.h>
#include <stdint.h>

enum { VECTOR_SUM_STEP = 32 };  // elements that are added at a time, at most

struct vector_addend {
    const uint8_t *data;
    bool has_heads;  // it is a partial sum
};

struct vector_sum {
    uint32_t type, divisor;
    const struct vector_addend *addends;
    uint32_t count;
    uint8_t *out;
    bool writes_heads;  // of a partial sum, and no results
};

// Adds the elements from `first` on, and returns the first one that it has left. It stops before a step that passes
// `end`, or that has an element which a head can't hold, or which isn't finite.
uint64_t exchange_add_vectors(const struct vector_sum *s, uint64_t first, uint64_t end);

#endif
