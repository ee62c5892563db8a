// Exact all-reduce of vectors: the sum, mean, minimum or maximum of the vectors of several programs, element by
// element. No addition loses anything, so every tree and every order gives the same bits on every machine.
// Pure; any thread; the caller owns every buffer.
//
// With EXCHANGE_EXACT each element of a sum or mean of floats is the exact one, rounded once, and a sum of zero is +0.
// Magnitudes then only tell whether all numbers are finite:
//
//   exchange_encode        each program: its elements travel as they are
//   exchange_exact_add     any member: adds vectors, or partial sums of them, to a partial sum
//   exchange_exact_round   the last member: adds them, divides (mean) and rounds to the type
//   exchange_decode        each program: copies the result
//
// Without it, floats are added as integers on a grid:
//
//   exchange_measure   each program: the magnitudes of its vector's blocks
//   exchange_join      the largest magnitude of all programs sets a block's grid: a power of two
//   exchange_encode    each program: elements are rounded to the grid and become integers
//   exchange_add       any member: adds integers, or sums of them, as often as the tree has levels
//   exchange_decode    each program: the sum is divided (mean) and rounded to the type, once
//
// With M the largest magnitude in a block (at least the type's smallest normal number) and S the number of programs, a
// result differs from the exact one by its last rounding and at most
//
//   f32                       S^2 2^-29 M, in 32 bits (M 2^-30 for each program that is alone)
//   f64, or EXCHANGE_WIDE     S^2 2^-61 M, in 64 bits
//   f16, bf16                 S 2^-15 M, in 16 bits, and sums in 24, or 32 above 256 programs
//   EXCHANGE_8_BITS           S 2^-7 M, in 8 bits, and sums in 16 or 24
//   i32, i64                  0, in as few bits as the magnitudes allow. A mean is rounded to the nearest integer, half
//                             to even
//   EXCHANGE_MIN, _MAX        0, in the type's own bits; -0 is below 0
//
// With EXCHANGE_MODULAR sums of i64 are modulo 2^64, and never too large.
//
// A mean's error is a sum's divided by S. Numbers that aren't finite end the operation (NON_FINITE), but a minimum or
// maximum may be infinite. With EXCHANGE_NAN their block becomes NaN instead; with EXCHANGE_EXACT, too, they stay in
// their element, as in IEEE 754. A sum beyond its type ends the operation (TOO_LARGE); with EXCHANGE_NAN a float
// becomes infinite instead.
#ifndef GOSSIP_REDUCE_EXCHANGE_H
#define GOSSIP_REDUCE_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"

// Numbers on the wire, and in client/mycel.h.
enum exchange_type {
    EXCHANGE_I32 = 1,
    EXCHANGE_I64,
    EXCHANGE_F16,
    EXCHANGE_BF16,
    EXCHANGE_F32,
    EXCHANGE_F64,
    EXCHANGE_TYPE_END
};
enum exchange_op { EXCHANGE_SUM = 1, EXCHANGE_MEAN, EXCHANGE_MIN, EXCHANGE_MAX, EXCHANGE_OP_END };
enum { EXCHANGE_WIDE = 1, EXCHANGE_8_BITS = 2, EXCHANGE_NAN = 4, EXCHANGE_MODULAR = 16, EXCHANGE_EXACT = 32 };  // flags

enum {
    EXCHANGE_PROGRAMS_MAX = 1024,
    EXCHANGE_BLOCK_LEAST = 1024,  // elements
    EXCHANGE_BLOCKS_MAX = 16384,
    EXCHANGE_SMALL = 4096,  // bytes of a vector that exchange_small takes
};

// What all programs agree on.
struct all_reduce {
    uint32_t type, op, flags;
    uint32_t programs;  // most programs that one sum may count; the grid leaves room for so many
    uint64_t count;     // elements of each vector
};

// Whether the fields are in range and fit together: call it before anything else with numbers from outside.
bool exchange_valid(const struct all_reduce *x);
uint32_t exchange_element_bytes(uint32_t type);                              // 0: there is no such type
bool exchange_may_be_exact(uint32_t type, uint32_t flags);                   // EXCHANGE_EXACT fits these
bool exchange_sums_exactly(const struct all_reduce *x);                      // a sum or mean with EXCHANGE_EXACT
bool exchange_all_finite(uint32_t type, const uint8_t *in, uint64_t count);  // of floats

// ---- magnitudes: two bytes a block ----

uint32_t exchange_block(const struct all_reduce *x);   // elements of a block but the last: a power of two
uint32_t exchange_blocks(const struct all_reduce *x);  // an integer vector is one block
size_t exchange_magnitudes_bytes(const struct all_reduce *x);
// The magnitudes of the blocks from `block` on that the `count` elements at `in` belong to. `in` begins with a block.
void exchange_measure(const struct all_reduce *x, const void *in, uint64_t count, uint8_t *magnitudes);
// The larger magnitude of each block.
void exchange_join(const struct all_reduce *x, uint8_t *into, const uint8_t *from);
// NON_FINITE: the operation ends. MALFORMED: no vector of this type has such magnitudes.
CORE_MUST_USE enum core_err exchange_check(const struct all_reduce *x, const uint8_t *magnitudes);

// ---- integers ----

// Bits of an element in a sum of `programs` vectors: 8, 16, 24, 32, 64 or 128.
uint32_t exchange_bits(const struct all_reduce *x, const uint8_t *magnitudes, uint32_t programs);
// The elements `first` to `first + count` of a vector; `in` points to the first of them. `out` takes exchange_bits for
// one program.
void exchange_encode(const struct all_reduce *x, const uint8_t *magnitudes, uint64_t first, uint64_t count,
                     const void *in, uint8_t *out);

struct exchange_input {
    const uint8_t *data;
    uint32_t bits;  // at most those of the output
};
enum { EXCHANGE_INPUTS_MAX = 64 };
// Adds (or takes the least or largest of) 1 to EXCHANGE_INPUTS_MAX inputs. TOO_LARGE: the sum doesn't fit `bits`, so an
// input is false; MALFORMED: a width that no sum has. `out` may be the first input where both have the same bits.
CORE_MUST_USE enum core_err exchange_add(const struct all_reduce *x, uint8_t *out, uint32_t bits,
                                         const struct exchange_input *inputs, uint32_t inputs_count, uint64_t count);
// The result's elements from a sum of `counted` programs. TOO_LARGE: one doesn't fit the type. Never writes past `out`,
// whatever the sum says.
CORE_MUST_USE enum core_err exchange_decode(const struct all_reduce *x, const uint8_t *magnitudes, uint32_t counted,
                                            uint64_t first, uint64_t count, const uint8_t *sum, uint32_t bits,
                                            void *out);

// ---- exact sums of floats ----

// The end of a partial sum: digits of the few elements that doubles can't hold. Set `limit`, and free `data`.
struct exchange_terms {
    uint8_t *data;
    size_t size, room, limit;
};
// Adds 1 to EXCHANGE_PROGRAMS_MAX inputs of `count` elements: vectors or partial sums, as their sizes tell. The partial
// sum is `heads`, of twice a vector's bytes, followed by `terms`. MALFORMED: an input is neither; LIMIT; NO_MEMORY.
CORE_MUST_USE enum core_err exchange_exact_add(const struct all_reduce *x, const struct slice *inputs,
                                               uint32_t inputs_count, uint64_t count, uint8_t *heads,
                                               struct exchange_terms *terms);
// The result of such inputs, which hold the vectors of `counted` programs. An overflow is infinite. MALFORMED as above.
CORE_MUST_USE enum core_err exchange_exact_round(const struct all_reduce *x, const struct slice *inputs,
                                                 uint32_t inputs_count, uint64_t count, uint32_t counted, uint8_t *out);
// TOO_LARGE if exchange_decode would say so of these elements of a result.
CORE_MUST_USE enum core_err exchange_exact_check(const struct all_reduce *x, const uint8_t *magnitudes, uint64_t first,
                                                 uint64_t count, const uint8_t *sum);

// ---- small vectors ----

// All steps at once for vectors of up to EXCHANGE_SMALL bytes: `out` is the result of `counted` vectors. `x->programs`
// counts, too. Errors as above.
CORE_MUST_USE enum core_err exchange_small(const struct all_reduce *x, const uint8_t *const *vectors, uint32_t counted,
                                           uint8_t *out);

#endif
