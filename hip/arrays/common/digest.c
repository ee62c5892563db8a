#include "hip/arrays/common/digest.h"

#include <string.h>
#include <sys/param.h>

// A float's NaN as x86, Arm and AMD make it, as NVIDIA does, and the high half of a double's; each without its sign.
enum { FLOAT_NAN = 0x7fc00000, NVIDIA_NAN = 0x7fffffff, DOUBLE_NAN = 0x7ff80000 };

// The integer -1 stays as it is, since holders may share a word of an array of bytes.
static uint32_t merge_nans(uint32_t half)
{
    const uint32_t magnitude = half & INT32_MAX;
    if (magnitude < FLOAT_NAN) return half;
    if (magnitude == FLOAT_NAN || magnitude == NVIDIA_NAN) return UINT32_MAX;
    return magnitude == DOUBLE_NAN ? magnitude : half;
}

// Each half has its own factor of 64 bits. With one for the whole word, two wrong signs would cancel.
static uint64_t weigh_word(uint64_t index, uint32_t low, uint32_t high)
{
    uint64_t factor = index * UINT64_C(0x9e3779b97f4a7c15);
    factor = (factor ^ factor >> 32) * UINT64_C(0xd6e8feb86659fd93);
    factor ^= factor >> 29;
    return low * (factor | 1) + high * (factor << 32 | factor >> 32 | 1);
}

// For a range within one word.
static uint64_t weigh_part(const uint8_t *bytes, struct kernel_range r, uint64_t first_index)
{
    const uint64_t begin = r.begin % 8, end = begin + (r.end - r.begin);
    uint32_t halves[2] = {0};
    memcpy((uint8_t *)halves + begin, bytes, end - begin);
    if (begin == 0 && end >= 4) halves[0] = merge_nans(halves[0]);
    if (begin <= 4 && end == 8) halves[1] = merge_nans(halves[1]);
    return weigh_word(first_index + r.begin / 8, halves[0], halves[1]);
}

uint64_t array_digest(const uint8_t *bytes, struct kernel_range r, uint64_t key)
{
    const uint64_t first_index = (key + 1) * UINT64_C(0xbf58476d1ce4e5b9);
    uint64_t at = MIN(roundup(r.begin, 8), r.end);
    uint64_t sum = weigh_part(bytes, (struct kernel_range){r.begin, at}, first_index);
    for (; r.end - at >= 8; at += 8) {
        uint32_t halves[2];
        memcpy(halves, bytes + (at - r.begin), sizeof halves);
        sum += weigh_word(first_index + at / 8, merge_nans(halves[0]), merge_nans(halves[1]));
    }
    return sum + weigh_part(bytes + (at - r.begin), (struct kernel_range){at, r.end}, first_index);
}

uint64_t array_digest_packed(const uint8_t *packed, struct span_walk w, uint64_t size, uint64_t key)
{
    uint64_t sum = 0;
    for (struct kernel_range r; size && (r = span_walk_next(&w, size)).end; size -= r.end - r.begin) {
        sum += array_digest(packed, r, key);
        packed += r.end - r.begin;
    }
    return sum;
}
