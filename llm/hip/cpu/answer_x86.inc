// Integer operations of answer.inc in AVX2, with AVX-512 VNNI dot products if the compiler's target has them.
#include <immintrin.h>

#define ANSWER_PANELS 2
#if defined(__AVX512VNNI__)
#define ANSWER_BYTES   127  // largest activation for BYTES: one instruction sums the products, of any size
#define ANSWER_KEEP(x) __asm__("" : "+v"(x))
#else
#define ANSWER_BYTES   63
#define ANSWER_KEEP(x) __asm__("" : "+x"(x))  // keeps the compiler from reordering sums
#endif

INLINE __m128i row_word(const uint8_t *p)
{
    int32_t word;
    memcpy(&word, p, sizeof word);
    return _mm_cvtsi32_si128(word);
}

INLINE __m128i four_words(const uint8_t *const rows[4], size_t at)
{
    return _mm_unpacklo_epi64(_mm_unpacklo_epi32(row_word(rows[0] + at), row_word(rows[1] + at)),
                              _mm_unpacklo_epi32(row_word(rows[2] + at), row_word(rows[3] + at)));
}

// Loads two binary16 numbers from each row, at byte `at`.
INLINE struct two row_halves(const uint8_t *const rows[ANSWER_LANES], size_t at)
{
    const __m128i a = four_words(rows, at), b = four_words(rows + 4, at), low = _mm_set1_epi32(0xffff);
    return (struct two){
        (floats)_mm256_cvtph_ps(_mm_packus_epi32(_mm_and_si128(a, low), _mm_and_si128(b, low))),
        (floats)_mm256_cvtph_ps(_mm_packus_epi32(_mm_srli_epi32(a, 16), _mm_srli_epi32(b, 16))),
    };
}

INLINE floats lanes_fma(floats a, floats b, floats c)
{
    return (floats)_mm256_fmadd_ps((__m256)a, (__m256)b, (__m256)c);
}

INLINE __m256i four_of(const int8_t *x)
{
    int32_t word;
    memcpy(&word, x, sizeof word);
    return _mm256_set1_epi32(word);
}

// Partial sums of eight outputs.
typedef __m256i part;

// Adds four unsigned columns of eight outputs times four activations.
INLINE part part_add(part p, bytes w, const int8_t *x)
{
#if defined(__AVX512VNNI__)
    return _mm256_dpbusd_epi32(p, (__m256i)w, four_of(x));
#else
    return _mm256_add_epi16(p, _mm256_maddubs_epi16((__m256i)w, four_of(x)));
#endif
}

INLINE ints part_sum(part p)
{
#if defined(__AVX512VNNI__)
    return (ints)p;
#else
    return (ints)_mm256_madd_epi16(p, _mm256_set1_epi16(1));
#endif
}

// The same directly in 32 bits, for integers up to 127, or up to 255 with activations up to ANSWER_BYTES.
INLINE ints offset_add(ints acc, bytes w, const int8_t *x)
{
#if defined(__AVX512VNNI__)
    return (ints)_mm256_dpbusd_epi32((__m256i)acc, (__m256i)w, four_of(x));
#else
    return acc + part_sum(_mm256_maddubs_epi16((__m256i)w, four_of(x)));
#endif
}

// acc + a b, for pairs of 16-bit integers.
INLINE __m256i add_pairs(__m256i acc, __m256i a, __m256i b)
{
#if defined(__AVX512VNNI__)
    return _mm256_dpwssd_epi32(acc, a, b);
#else
    return _mm256_add_epi32(acc, _mm256_madd_epi16(a, b));
#endif
}

// The same for signed integers.
INLINE ints signed_add(ints acc, bytes w, const int8_t *x)
{
    const __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8((__m256i)w), _mm256_sign_epi8(four_of(x), (__m256i)w));
    return (ints)add_pairs((__m256i)acc, pairs, _mm256_set1_epi16(1));
}

// SCALED integers are stored in panels as 0 to 63, so that the sum of four pairs of products fits 16 bits.
#define SCALED_MORE 32

INLINE __m256i scales_at(const int16_t *scale)
{
    return _mm256_loadu_si256((const __m256i *)(const void *)scale);
}

// Adds eight columns of eight outputs; `scale` [output][2] has each scale twice.
INLINE ints scaled_add(ints acc, const bytes w[2], const int8_t *x, const int16_t *scale)
{
    const __m256i pairs = _mm256_add_epi16(_mm256_maddubs_epi16((__m256i)w[0], four_of(x)),
                                           _mm256_maddubs_epi16((__m256i)w[1], four_of(x + 4)));
    return (ints)add_pairs((__m256i)acc, pairs, scales_at(scale));
}

// Subtracts the part of a block's sum that comes from SCALED_MORE.
INLINE ints scaled_less(ints acc, const int16_t scales[2][2 * ANSWER_LANES], const int16_t halves[2])
{
    int32_t sums;
    memcpy(&sums, halves, sizeof sums);
    const __m256i both = _mm256_blend_epi16(scales_at(scales[0]), scales_at(scales[1]), 0xaa);
    return acc - (ints)_mm256_slli_epi32(_mm256_madd_epi16(both, _mm256_set1_epi32(sums)), 5);
}

// Horizontal add: sums adjacent lanes of two rows, the first row's sums in the lower half.
#define MERGE(add, width, a, b) add(_mm256_unpacklo_##width(a, b), _mm256_unpackhi_##width(a, b))

// Dot products of a block of eight rows with the same 32 activations. `pairs`: for SCALED, the scales of both halves.
INLINE ints rows_dot(enum kind kind, const bytes w[ANSWER_LANES], const int8_t *x, ints pairs)
{
    const __m256i v = _mm256_loadu_si256((const __m256i *)(const void *)x), ones = _mm256_set1_epi16(1);
    __m256i t[ANSWER_LANES], four[2];
    if (kind == SMALL || kind == MIDDLE) {
        for (int i = 0; i < ANSWER_LANES; i++) t[i] = _mm256_maddubs_epi16((__m256i)w[i], v);
        for (int i = 0; i < 2; i++) {
            const __m256i a = MERGE(_mm256_add_epi16, epi32, t[4 * i], t[4 * i + 1]);
            const __m256i b = MERGE(_mm256_add_epi16, epi32, t[4 * i + 2], t[4 * i + 3]);
            four[i] = _mm256_madd_epi16(MERGE(_mm256_add_epi16, epi64, a, b), ones);
        }
    } else {
        for (int i = 0; i < ANSWER_LANES; i++) {
            t[i] = _mm256_maddubs_epi16(_mm256_abs_epi8((__m256i)w[i]), _mm256_sign_epi8(v, (__m256i)w[i]));
            t[i] = _mm256_madd_epi16(t[i], ones);
        }
        for (int i = 0; i < 2; i++) {
            const __m256i a = MERGE(_mm256_add_epi32, epi32, t[4 * i], t[4 * i + 1]);
            const __m256i b = MERGE(_mm256_add_epi32, epi32, t[4 * i + 2], t[4 * i + 3]);
            four[i] = MERGE(_mm256_add_epi32, epi64, a, b);
        }
    }
    if (kind == SCALED) {
        const __m256i first = (__m256i)(pairs << 16 >> 16), second = (__m256i)(pairs >> 16);
        four[0] = _mm256_mullo_epi32(four[0], _mm256_permute2x128_si256(first, second, 0x20));
        four[1] = _mm256_mullo_epi32(four[1], _mm256_permute2x128_si256(first, second, 0x31));
    }
    return (ints)_mm256_add_epi32(_mm256_permute2x128_si256(four[0], four[1], 0x20),
                                  _mm256_permute2x128_si256(four[0], four[1], 0x31));
}
