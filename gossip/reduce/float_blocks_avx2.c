// Block coder for AVX2.
#include <immintrin.h>

#include "gossip/reduce/float_blocks.h"

typedef uint8_t bytes_vector __attribute__((vector_size(32), aligned(1)));

static inline uint64_t lane_bits(bytes_vector mask)
{
    return (uint32_t)_mm256_movemask_epi8((__m256i)mask);
}

static inline uint32_t lane_sum(bytes_vector v)
{
    const __m256i quarters = _mm256_sad_epu8((__m256i)v, _mm256_setzero_si256());
    const __m128i halves = _mm256_castsi256_si128(quarters) + _mm256_extracti128_si256(quarters, 1);
    return (uint32_t)(halves[0] + halves[1]);
}

// The processor finds only the least of eight words, so the bytes are inverted.
static inline uint8_t lane_max(bytes_vector v)
{
    const __m128i half = ~_mm_max_epu8(_mm256_castsi256_si128((__m256i)v), _mm256_extracti128_si256((__m256i)v, 1));
    return (uint8_t)~_mm_cvtsi128_si32(_mm_minpos_epu16(_mm_min_epu8(half, _mm_srli_epi16(half, 8))));
}

static inline bytes_vector reverse_bits(bytes_vector v)
{
    const __m256i nibbles =
        _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 8, 4, 12, 2, 10, 6, 14, 1, 9, 5, 13, 3, 11, 7, 15));
    return (bytes_vector)(_mm256_shuffle_epi8(nibbles << 4, (__m256i)(v & 15)) |
                          _mm256_shuffle_epi8(nibbles, (__m256i)(v >> 4)));
}

#include "gossip/reduce/float_blocks.inc"

const struct float_block_coder float_blocks_avx2 = {pack_block, unpack_block};
