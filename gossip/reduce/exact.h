// Exact sums of integers and doubles. A number is a two's-complement mantissa times a power of two, so additions don't
// round, and any order gives the same bits. A sum stays in 128 bits while it fits, and then moves to a long accumulator
// (accumulator.h).
//
//   number   head | mantissa
//   head     3 bytes, low bits first: 12 exponent + 1074 | 9 bytes of the mantissa | 1 is a float | 2 zero
//
// A written mantissa is odd and as short as possible; 0 has no bytes and an exponent field of 0. Pure; any thread.
#ifndef GOSSIP_REDUCE_EXACT_H
#define GOSSIP_REDUCE_EXACT_H

#include <stdbool.h>

#include "core/bytes.h"
#include "core/error.h"

enum {
    EXACT_WORDS = 34,                      // of the longest number; 77 bits are left above the largest double
    EXACT_SIZE_MAX = 3 + 8 * EXACT_WORDS,  // bytes of a number
    EXACT_SINGLE_MAX = 3 + 9,              // bytes of one double or 64-bit integer
    EXACT_TEXT_SIZE = 48,
};

// Zeroed, it is the integer 0.
struct exact {
    uint64_t low, high;  // the mantissa; with `is_long`, `low` is the address of the accumulator, which it owns
    int16_t exponent;
    bool is_float;  // some term was no integer type
    bool is_long;
};

struct exact exact_of_double(double finite);
struct exact exact_of_integer(__int128 number);
void exact_free(struct exact *x);

// Add a number to each of `count` sums: written ones, which have passed exact_skip, or unaligned doubles. After
// NO_MEMORY, or NON_FINITE, only some sums have theirs.
CORE_MUST_USE enum core_err exact_add(struct exact *sums, uint32_t count, struct reader *numbers);
CORE_MUST_USE enum core_err exact_add_doubles(struct exact *sums, uint32_t count, const uint8_t *doubles);
// Checks untrusted bytes; the reader fails at a false number. `single`: it must fit EXACT_SINGLE_MAX.
void exact_skip(struct reader *r, bool single);
void exact_skip_many(struct reader *r, uint32_t count, bool single);
struct exact exact_read_single(struct reader *r);  // of a checked number
void exact_write(struct writer *w,
                 const struct exact *x);  // may change the 16 bytes behind the number, if there is room
// Writes a number in two's complement, whose lowest bit is worth 2^-1074.
void exact_write_words(struct writer *w, const uint64_t words[EXACT_WORDS], bool is_float);
size_t exact_size_most(const struct exact *x);  // bytes that exact_write needs at most

// Compares two single numbers by value; of equal ones the float is the greater.
int exact_compare(const struct exact *a, const struct exact *b);
// Reads a checked number, rounded to the nearest double, ties to even; beyond the largest it is infinite.
double exact_read_double(struct reader *r);
// The same, divided by `count`, as Python's statistics.fmean. It is finite even if the sum is beyond the largest
// double.
double exact_read_mean(struct reader *r, uint32_t count);
// Reads a checked sum of floats, rounded once to the nearest float.
float exact_read_float(struct reader *r);
// Reads a checked number's whole part, modulo 2^64.
uint64_t exact_read_wrapped(struct reader *r);
// Reads a checked number, and writes it for JSON: all digits of an integer, or as exact_double_text.
void exact_read_text(struct reader *r, char text[EXACT_TEXT_SIZE]);
// Few digits that read back as the same double, with a point or an exponent; infinity is 1e999.
void exact_double_text(double x, char text[EXACT_TEXT_SIZE]);

#endif
