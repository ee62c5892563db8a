// Block coder for the vectors that every processor of its architecture has: NEON or SSE2.
#include "gossip/reduce/float_blocks.h"

typedef uint8_t bytes_vector __attribute__((vector_size(16), aligned(1)));

#ifdef __aarch64__
#include <arm_neon.h>

static inline uint64_t lane_bits(bytes_vector mask)
{
    const uint8x16_t bits = mask & (bytes_vector){1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
    return vaddv_u8(vget_low_u8(bits)) | (uint64_t)vaddv_u8(vget_high_u8(bits)) << 8;
}

static inline uint32_t lane_sum(bytes_vector v)
{
    return vaddlvq_u8(v);
}

static inline uint8_t lane_max(bytes_vector v)
{
    return vmaxvq_u8(v);
}

static inline bytes_vector reverse_bits(bytes_vector v)
{
    return vrbitq_u8(v);
}
#else
#include <emmintrin.h>

static inline uint64_t lane_bits(bytes_vector mask)
{
    return (uint32_t)_mm_movemask_epi8((__m128i)mask);
}

static inline uint32_t lane_sum(bytes_vector v)
{
    const __m128i halves = _mm_sad_epu8((__m128i)v, _mm_setzero_si128());
    return (uint32_t)(halves[0] + halves[1]);
}

static inline uint8_t lane_max(bytes_vector v)
{
    uint8_t most = 0;
    for (size_t i = 0; i < sizeof v; i++) most = v[i] > most ? v[i] : most;
    return most;
}

static inline bytes_vector reverse_bits(bytes_vector v)
{
    v = v << 4 | v >> 4;
    v = (v & 0x33) << 2 | (v >> 2 & 0x33);
    return (v & 0x55) << 1 | (v >> 1 & 0x55);
}
#endif

#include "gossip/reduce/float_blocks.inc"

const struct float_block_coder float_blocks_baseline = {pack_block, unpack_block};
