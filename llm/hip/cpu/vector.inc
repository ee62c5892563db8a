// Common vector operations for the four instruction sets: 16, 8, 4 or 1 lanes of binary32. Included by kernels_*.c
// only; the compiler's flags pick the width. Each operation is the IEEE one, so the lanes' bits do not depend on it.
// `_n` touches the first n lanes only (n may be W or more: all of them).
#include <math.h>
#include <stdint.h>
#include <string.h>

#define INLINE static inline __attribute__((always_inline, unused))

// clang-format off: one line an operation, the sets side by side
#if defined(__AVX512F__)
#include <immintrin.h>
#define W 16
typedef __m512 vf;
typedef __m512i vi;
INLINE __mmask16 lanes(size_t n)
{
    return n >= 16 ? (__mmask16)0xffff : (__mmask16)((1u << n) - 1);
}
INLINE vf v_set(float x)
{
    return _mm512_set1_ps(x);
}
INLINE vf v_load(const float *p)
{
    return _mm512_loadu_ps(p);
}
INLINE void v_store(float *p, vf x)
{
    _mm512_storeu_ps(p, x);
}
INLINE vf v_load_n(const float *p, size_t n)
{
    return _mm512_maskz_loadu_ps(lanes(n), p);
}
INLINE void v_store_n(float *p, vf x, size_t n)
{
    _mm512_mask_storeu_ps(p, lanes(n), x);
}
INLINE vf v_add(vf a, vf b)
{
    return _mm512_add_ps(a, b);
}
INLINE vf v_sub(vf a, vf b)
{
    return _mm512_sub_ps(a, b);
}
INLINE vf v_mul(vf a, vf b)
{
    return _mm512_mul_ps(a, b);
}
INLINE vf v_div(vf a, vf b)
{
    return _mm512_div_ps(a, b);
}
INLINE vf v_sqrt(vf a)
{
    return _mm512_sqrt_ps(a);
}
INLINE vf v_fma(vf a, vf b, vf c)
{
    return _mm512_fmadd_ps(a, b, c);
}
INLINE vf v_max(vf a, vf b)
{
    return _mm512_max_ps(a, b);
}  // a > b ? a : b
INLINE vf v_min(vf a, vf b)
{
    return _mm512_min_ps(a, b);
}  // a < b ? a : b
INLINE vf v_add_n(vf a, vf b, size_t n)
{
    return _mm512_mask_add_ps(a, lanes(n), a, b);
}
INLINE vf v_fma_n(vf a, vf b, vf c, size_t n)
{
    return _mm512_mask3_fmadd_ps(a, b, c, lanes(n));
}
INLINE vf v_max_n(vf a, vf b, size_t n)
{
    return _mm512_mask_max_ps(a, lanes(n), a, b);
}
INLINE vi v_bits(vf a)
{
    return _mm512_castps_si512(a);
}
INLINE vf v_float(vi a)
{
    return _mm512_castsi512_ps(a);
}
INLINE vi vi_set(int32_t x)
{
    return _mm512_set1_epi32(x);
}
INLINE vi vi_add(vi a, vi b)
{
    return _mm512_add_epi32(a, b);
}
INLINE vi vi_sub(vi a, vi b)
{
    return _mm512_sub_epi32(a, b);
}
INLINE vi vi_half(vi a)
{
    return _mm512_srai_epi32(a, 1);
}
INLINE vi vi_exponent(vi a)
{
    return _mm512_slli_epi32(a, 23);
}
INLINE vi vi_and(vi a, vi b)
{
    return _mm512_and_si512(a, b);
}
INLINE void v_store_i8(int8_t *p, vf x, size_t n)
{
    _mm512_mask_cvtepi32_storeu_epi8(p, lanes(n), _mm512_cvtps_epi32(x));
}
#elif defined(__AVX2__)
#include <immintrin.h>
#define W 8
typedef __m256 vf;
typedef __m256i vi;
INLINE __m256i lanes(size_t n)
{
    return _mm256_cmpgt_epi32(_mm256_set1_epi32(n >= 8 ? 8 : (int)n), _mm256_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7));
}
INLINE vf v_set(float x)
{
    return _mm256_set1_ps(x);
}
INLINE vf v_load(const float *p)
{
    return _mm256_loadu_ps(p);
}
INLINE void v_store(float *p, vf x)
{
    _mm256_storeu_ps(p, x);
}
INLINE vf v_load_n(const float *p, size_t n)
{
    return _mm256_maskload_ps(p, lanes(n));
}
INLINE void v_store_n(float *p, vf x, size_t n)
{
    _mm256_maskstore_ps(p, lanes(n), x);
}
INLINE vf v_add(vf a, vf b)
{
    return _mm256_add_ps(a, b);
}
INLINE vf v_sub(vf a, vf b)
{
    return _mm256_sub_ps(a, b);
}
INLINE vf v_mul(vf a, vf b)
{
    return _mm256_mul_ps(a, b);
}
INLINE vf v_div(vf a, vf b)
{
    return _mm256_div_ps(a, b);
}
INLINE vf v_sqrt(vf a)
{
    return _mm256_sqrt_ps(a);
}
INLINE vf v_fma(vf a, vf b, vf c)
{
    return _mm256_fmadd_ps(a, b, c);
}
INLINE vf v_max(vf a, vf b)
{
    return _mm256_max_ps(a, b);
}
INLINE vf v_min(vf a, vf b)
{
    return _mm256_min_ps(a, b);
}
INLINE vf keep_n(vf a, vf x, size_t n)
{
    return _mm256_blendv_ps(a, x, _mm256_castsi256_ps(lanes(n)));
}
INLINE vf v_add_n(vf a, vf b, size_t n)
{
    return keep_n(a, v_add(a, b), n);
}
INLINE vf v_fma_n(vf a, vf b, vf c, size_t n)
{
    return keep_n(c, v_fma(a, b, c), n);
}
INLINE vf v_max_n(vf a, vf b, size_t n)
{
    return keep_n(a, v_max(a, b), n);
}
INLINE vi v_bits(vf a)
{
    return _mm256_castps_si256(a);
}
INLINE vf v_float(vi a)
{
    return _mm256_castsi256_ps(a);
}
INLINE vi vi_set(int32_t x)
{
    return _mm256_set1_epi32(x);
}
INLINE vi vi_add(vi a, vi b)
{
    return _mm256_add_epi32(a, b);
}
INLINE vi vi_sub(vi a, vi b)
{
    return _mm256_sub_epi32(a, b);
}
INLINE vi vi_half(vi a)
{
    return _mm256_srai_epi32(a, 1);
}
INLINE vi vi_exponent(vi a)
{
    return _mm256_slli_epi32(a, 23);
}
INLINE vi vi_and(vi a, vi b)
{
    return _mm256_and_si256(a, b);
}
INLINE void v_store_i8(int8_t *p, vf x, size_t n)
{
    int32_t all[8];
    _mm256_storeu_si256((__m256i *)all, _mm256_cvtps_epi32(x));
    for (size_t i = 0; i < n && i < 8; i++) p[i] = (int8_t)all[i];
}
#elif defined(CPU_NEON)
#include <arm_neon.h>
#define W 4
typedef float32x4_t vf;
typedef int32x4_t vi;
INLINE vf v_set(float x)
{
    return vdupq_n_f32(x);
}
INLINE vf v_load(const float *p)
{
    return vld1q_f32(p);
}
INLINE void v_store(float *p, vf x)
{
    vst1q_f32(p, x);
}
INLINE vf v_load_n(const float *p, size_t n)
{
    if (n >= 4) return v_load(p);
    float all[4] = {0};
    for (size_t i = 0; i < n; i++) all[i] = p[i];
    return v_load(all);
}
INLINE void v_store_n(float *p, vf x, size_t n)
{
    if (n >= 4) {
        v_store(p, x);
        return;
    }
    float all[4];
    v_store(all, x);
    for (size_t i = 0; i < n; i++) p[i] = all[i];
}
INLINE vf v_add(vf a, vf b)
{
    return vaddq_f32(a, b);
}
INLINE vf v_sub(vf a, vf b)
{
    return vsubq_f32(a, b);
}
INLINE vf v_mul(vf a, vf b)
{
    return vmulq_f32(a, b);
}
INLINE vf v_div(vf a, vf b)
{
    return vdivq_f32(a, b);
}
INLINE vf v_sqrt(vf a)
{
    return vsqrtq_f32(a);
}
INLINE vf v_fma(vf a, vf b, vf c)
{
    return vfmaq_f32(c, a, b);
}
INLINE vf v_max(vf a, vf b)
{
    return vbslq_f32(vcgtq_f32(a, b), a, b);
}
INLINE vf v_min(vf a, vf b)
{
    return vbslq_f32(vcltq_f32(a, b), a, b);
}
INLINE vf keep_n(vf a, vf x, size_t n)
{
    static const uint32_t first[4] = {0, 1, 2, 3};
    return vbslq_f32(vcltq_u32(vld1q_u32(first), vdupq_n_u32(n >= 4 ? 4 : (uint32_t)n)), x, a);
}
INLINE vf v_add_n(vf a, vf b, size_t n)
{
    return keep_n(a, v_add(a, b), n);
}
INLINE vf v_fma_n(vf a, vf b, vf c, size_t n)
{
    return keep_n(c, v_fma(a, b, c), n);
}
INLINE vf v_max_n(vf a, vf b, size_t n)
{
    return keep_n(a, v_max(a, b), n);
}
INLINE vi v_bits(vf a)
{
    return vreinterpretq_s32_f32(a);
}
INLINE vf v_float(vi a)
{
    return vreinterpretq_f32_s32(a);
}
INLINE vi vi_set(int32_t x)
{
    return vdupq_n_s32(x);
}
INLINE vi vi_add(vi a, vi b)
{
    return vaddq_s32(a, b);
}
INLINE vi vi_sub(vi a, vi b)
{
    return vsubq_s32(a, b);
}
INLINE vi vi_half(vi a)
{
    return vshrq_n_s32(a, 1);
}
INLINE vi vi_exponent(vi a)
{
    return vshlq_n_s32(a, 23);
}
INLINE vi vi_and(vi a, vi b)
{
    return vandq_s32(a, b);
}
INLINE void v_store_i8(int8_t *p, vf x, size_t n)
{
    int32_t all[4];
    vst1q_s32(all, vcvtq_s32_f32(x));
    for (size_t i = 0; i < n && i < 4; i++) p[i] = (int8_t)all[i];
}
#else
#define W 1
typedef float vf;
typedef int32_t vi;
INLINE vf v_set(float x)
{
    return x;
}
INLINE vf v_load(const float *p)
{
    return *p;
}
INLINE void v_store(float *p, vf x)
{
    *p = x;
}
INLINE vf v_load_n(const float *p, size_t n)
{
    return n ? *p : 0.0f;
}
INLINE void v_store_n(float *p, vf x, size_t n)
{
    if (n) *p = x;
}
INLINE vf v_add(vf a, vf b)
{
    return a + b;
}
INLINE vf v_sub(vf a, vf b)
{
    return a - b;
}
INLINE vf v_mul(vf a, vf b)
{
    return a * b;
}
INLINE vf v_div(vf a, vf b)
{
    return a / b;
}
INLINE vf v_sqrt(vf a)
{
    return sqrtf(a);
}
INLINE vf v_fma(vf a, vf b, vf c)
{
    return hip_fma(a, b, c);
}
INLINE vf v_max(vf a, vf b)
{
    return a > b ? a : b;
}
INLINE vf v_min(vf a, vf b)
{
    return a < b ? a : b;
}
INLINE vf v_add_n(vf a, vf b, size_t n)
{
    return n ? a + b : a;
}
INLINE vf v_fma_n(vf a, vf b, vf c, size_t n)
{
    return n ? hip_fma(a, b, c) : c;
}
INLINE vf v_max_n(vf a, vf b, size_t n)
{
    return n ? v_max(a, b) : a;
}
INLINE vi v_bits(vf a)
{
    vi b;
    memcpy(&b, &a, sizeof b);
    return b;
}
INLINE vf v_float(vi a)
{
    vf b;
    memcpy(&b, &a, sizeof b);
    return b;
}
INLINE vi vi_set(int32_t x)
{
    return x;
}
INLINE vi vi_add(vi a, vi b)
{
    return (vi)((uint32_t)a + (uint32_t)b);
}
INLINE vi vi_sub(vi a, vi b)
{
    return (vi)((uint32_t)a - (uint32_t)b);
}
INLINE vi vi_half(vi a)
{
    return a >> 1;
}
INLINE vi vi_exponent(vi a)
{
    return (vi)((uint32_t)a << 23);
}
INLINE vi vi_and(vi a, vi b)
{
    return a & b;
}
INLINE void v_store_i8(int8_t *p, vf x, size_t n)
{
    if (n) *p = (int8_t)x;
}
#endif
// clang-format on

#define V_PARTIALS (32 / W)  // vectors that hold the 32 partials of a row reduction

// How many of the W lanes from i on lie before `count`; W or more means all.
INLINE size_t left(size_t count, size_t i)
{
    return count - i;
}

INLINE vf v_abs(vf a)
{
    return v_float(vi_and(v_bits(a), vi_set(0x7fffffff)));
}
INLINE vf v_neg(vf a)
{
    return v_float(vi_sub(v_bits(a), vi_set(INT32_MIN)));
}

// As v_load_n and v_store_n, but without a mask for whole vectors: AMD's processors store slowly under a mask.
INLINE vf v_load_some(const float *p, size_t n)
{
    return n >= W ? v_load(p) : v_load_n(p, n);
}
INLINE void v_store_some(float *p, vf x, size_t n)
{
    if (n >= W)
        v_store(p, x);
    else
        v_store_n(p, x, n);
}

// Operations on lanes of 32-bit integers that the compiler knows for every width.
typedef int32_t v_signed __attribute__((vector_size(4 * W)));
typedef uint32_t v_unsigned __attribute__((vector_size(4 * W)));
typedef float v_real __attribute__((vector_size(4 * W)));

INLINE vi vi_load(const void *p)
{
    vi x;
    memcpy(&x, p, sizeof x);
    return x;
}
INLINE void vi_store(void *p, vi x)
{
    memcpy(p, &x, sizeof x);
}
INLINE vi vi_max(vi a, vi b)
{
    return (vi)__builtin_elementwise_max((v_signed)a, (v_signed)b);
}
INLINE vi vi_xor(vi a, vi b)
{
    return a ^ b;
}
INLINE vi vi_shift_left(vi a, int bits)
{
    return (vi)((v_unsigned)a << bits);
}
INLINE vf v_convert(vi a)
{
    return v_float((vi) __builtin_convertvector((v_signed)a, v_real));
}

// The halving tree over 32 partials.
INLINE float v_tree(const vf *p)
{
#if W == 16
    vf s = v_add(p[0], p[1]);
    __m256 e = _mm256_add_ps(_mm512_castps512_ps256(s), _mm512_extractf32x8_ps(s, 1));
#elif W == 8
    __m256 e = v_add(v_add(p[0], p[2]), v_add(p[1], p[3]));
#endif
#if W >= 8
    __m128 q = _mm_add_ps(_mm256_castps256_ps128(e), _mm256_extractf128_ps(e, 1));
    q = _mm_add_ps(q, _mm_movehl_ps(q, q));
    return _mm_cvtss_f32(_mm_add_ss(q, _mm_movehdup_ps(q)));
#else
    float s[32];
    for (int i = 0; i < V_PARTIALS; i++) v_store(s + i * W, p[i]);
    for (int h = 16; h; h /= 2) {
        for (int i = 0; i < h; i++) s[i] += s[i + h];
    }
    return s[0];
#endif
}

// The largest lane; exact, so in any order.
INLINE float v_largest(vf a)
{
    float s[W], m;
    v_store(s, a);
    m = s[0];
    for (int i = 1; i < W; i++) m = s[i] > m ? s[i] : m;
    return m;
}

// e^x, the steps of hip_math_exp on every lane.
INLINE vf v_exp(vf x)
{
    x = v_max(v_set(-104.0f), x);  // in this order a NaN stays one
    x = v_min(v_set(89.0f), x);
    const vf magic = v_set(12582912.0f);  // 1.5 * 2^23: adding it rounds to an integer, found in the low bits
    vf t = v_fma(x, v_set(1.44269504088896341f), magic);
    vf n = v_sub(t, magic);
    vf r = v_fma(n, v_set(-0.693359375f), x);
    r = v_fma(n, v_set(2.12194440e-4f), r);
    vf p = v_set(1.9875691500e-4f);
    p = v_fma(p, r, v_set(1.3981999507e-3f));
    p = v_fma(p, r, v_set(8.3334519073e-3f));
    p = v_fma(p, r, v_set(4.1665795894e-2f));
    p = v_fma(p, r, v_set(1.6666665459e-1f));
    p = v_fma(p, r, v_set(5.0000001201e-1f));
    p = v_add(v_fma(p, v_mul(r, r), r), v_set(1.0f));
    vi k = vi_sub(v_bits(t), vi_set(0x4b400000));
    vi low = vi_half(k);  // 2^k in two factors: both are normal, so only the second product rounds
    vf first = v_float(vi_exponent(vi_add(low, vi_set(127))));
    vf second = v_float(vi_exponent(vi_add(vi_sub(k, low), vi_set(127))));
    return v_mul(v_mul(p, first), second);
}

// 1 / (1 + exp(-x)).
INLINE vf v_sigmoid(vf x)
{
    return v_div(v_set(1.0f), v_add(v_set(1.0f), v_exp(v_neg(x))));
}
