// Further functions and constants of floats of 16 bits. half.inc includes this file.
#pragma once
#pragma GCC system_header

using nv_half = __half;
using nv_half2 = __half2;
using __nv_half = __half;
using __nv_half2 = __half2;
using __hip_bfloat16_raw = __nv_bfloat16_raw;

#define MYCEL_RAW_PAIR(Pair)                                                                           \
    struct alignas(4) Pair##_raw {                                                                     \
        unsigned short x, y;                                                                           \
        Pair##_raw() = default;                                                                        \
        constexpr Pair##_raw(unsigned short x, unsigned short y) : x(x), y(y) {}                       \
        constexpr Pair##_raw(const Pair &pair) : x(pair.x.data), y(pair.y.data) {}                     \
        __host__ __device__ operator Pair() const { return mycel_bits<Pair>(*this); }                  \
    };
MYCEL_RAW_PAIR(__half2)
MYCEL_RAW_PAIR(__nv_bfloat162)

// ---- arithmetic ----

MYCEL_OF_ONE Half mycel_saturate(Half a) { return a > 0 ? __hmin(a, 1) : Half(0); }
#define MYCEL_FOR_PAIRS(name, suffix) \
    MYCEL_OF_PAIR Pair name##2##suffix(Pair a, Pair b) { return {name##suffix(a.x, b.x), name##suffix(a.y, b.y)}; }
#define MYCEL_SATURATED(name)                                                                      \
    MYCEL_OF_ONE Half name##_sat(Half a, MYCEL_ALSO b) { return mycel_saturate(name(a, b)); }      \
    MYCEL_FOR_PAIRS(name, _sat) MYCEL_FOR_PAIRS(name, _rn)
MYCEL_SATURATED(__hadd) MYCEL_SATURATED(__hsub) MYCEL_SATURATED(__hmul)

// -0 counts as less than 0.
#define MYCEL_EXTREME_OR_NAN(name, joined)                                                         \
    MYCEL_OF_ONE Half name##_nan(Half a, MYCEL_ALSO b)                                             \
    {                                                                                              \
        if (a == b) return mycel_bits<Half>((unsigned short)(a.data joined b.data));               \
        return a != a || b != b ? Half(__builtin_nanf("")) : name(a, b);                           \
    }                                                                                              \
    MYCEL_FOR_PAIRS(name, _nan)
MYCEL_EXTREME_OR_NAN(__hmax, &) MYCEL_EXTREME_OR_NAN(__hmin, |)

#define MYCEL_CLAMPED_FMA(suffix, value)                                                           \
    MYCEL_OF_ONE Half __hfma##suffix(Half a, MYCEL_ALSO b, MYCEL_ALSO c) { return value; }         \
    MYCEL_OF_PAIR Pair __hfma2##suffix(Pair a, Pair b, Pair c) { return {__hfma##suffix(a.x, b.x, c.x), __hfma##suffix(a.y, b.y, c.y)}; }
MYCEL_CLAMPED_FMA(_sat, mycel_saturate(__hfma(a, b, c)))
MYCEL_CLAMPED_FMA(_relu, __hmax_nan(__hfma(a, b, c), 0))
MYCEL_OF_PAIR Pair __hcmadd(Pair a, Pair b, Pair c)
{
    return {__hfma(-a.y, b.y, __hfma(a.x, b.x, c.x)), __hfma(a.y, b.x, __hfma(a.x, b.y, c.y))};
}

#define MYCEL_STEPS(op, by)                                              \
    MYCEL_OF_ONE Half &operator op(Half &a) { return a = a + Half(by); } \
    MYCEL_OF_ONE Half operator op(Half &a, int)                          \
    {                                                                    \
        const Half old = a;                                              \
        op a;                                                            \
        return old;                                                      \
    }
MYCEL_STEPS(++, 1) MYCEL_STEPS(--, -1)

// ---- comparisons. Those with a u hold for NaN ----

#define MYCEL_MASK(name) \
    MYCEL_OF_PAIR unsigned __h##name##2_mask(Pair a, Pair b) { return __h##name(a.x, b.x) * 0xffffu | __h##name(a.y, b.y) * 0xffff0000u; }
#define MYCEL_UNORDERED(name, opposite, op, of_pairs)                               \
    MYCEL_COMPARISON(name##u, !__h##opposite(a, b)) MYCEL_MASK(name) MYCEL_MASK(name##u) \
    MYCEL_OF_PAIR bool operator op(Pair a, Pair b) { return of_pairs(a, b); }
MYCEL_UNORDERED(eq, ne, ==, __hbeq2) MYCEL_UNORDERED(ne, eq, !=, __hbneu2)
MYCEL_UNORDERED(lt, ge, <, __hblt2) MYCEL_UNORDERED(le, gt, <=, __hble2)
MYCEL_UNORDERED(gt, le, >, __hbgt2) MYCEL_UNORDERED(ge, lt, >=, __hbge2)
MYCEL_OF_PAIR Pair __hisnan2(Pair a) { return {__hisnan(a.x), __hisnan(a.y)}; }

// ---- conversions ----

// It saturates on the host, too. NaN gives 0, or as in CUDA the highest bit of 64.
template <class Integer> MYCEL_ANYWHERE Integer mycel_clamp_to(float x)
{
    const Integer highest_bit = (Integer)(1ull << (8 * sizeof(Integer) - 1)), least = highest_bit < 0 ? highest_bit : 0, most = ~least;
    if (x != x) return sizeof(Integer) == 8 ? highest_bit : 0;
    if (x <= (float)least) return least;
    return x >= (float)most ? most : (Integer)x;
}
// A float that rounds to 16 bits as the integer would, in every direction.
template <class Integer> MYCEL_ANYWHERE float mycel_odd_float(Integer x)
{
    const double low = (double)(x & 0xfff), high = (double)(x - (x & 0xfff)), sum = high + low;
    return mycel_round_to_odd(sum, low - (sum - high));
}

#define MYCEL_TO_INTEGER(name, Half, short_name, Integer, way, round) \
    MYCEL_ANYWHERE Integer __##name##2##short_name##_##way(Half x) { return mycel_clamp_to<Integer>(__builtin_##round(x)); }
#define MYCEL_FROM_INTEGER(name, Half, short_name, Integer, way) \
    MYCEL_ANYWHERE Half __##short_name##2##name##_##way(Integer x) { return __float2##name##_##way(mycel_odd_float(x)); }
#define MYCEL_DIRECTIONS(...)                                                              \
    MYCEL_TO_INTEGER(__VA_ARGS__, rd, floorf) MYCEL_TO_INTEGER(__VA_ARGS__, ru, ceilf)     \
    MYCEL_FROM_INTEGER(__VA_ARGS__, rd) MYCEL_FROM_INTEGER(__VA_ARGS__, ru) MYCEL_FROM_INTEGER(__VA_ARGS__, rz)
#define MYCEL_LONG_DIRECTIONS(...)                                                         \
    MYCEL_DIRECTIONS(__VA_ARGS__) MYCEL_FROM_INTEGER(__VA_ARGS__, rn)                      \
    MYCEL_TO_INTEGER(__VA_ARGS__, rn, rintf) MYCEL_TO_INTEGER(__VA_ARGS__, rz, truncf)
#define MYCEL_INTEGER_CONVERSIONS(name, Half)                                                                  \
    MYCEL_TO_INTEGER(name, Half, char, signed char, rz, truncf) MYCEL_TO_INTEGER(name, Half, uchar, unsigned char, rz, truncf) \
    MYCEL_DIRECTIONS(name, Half, short, short) MYCEL_DIRECTIONS(name, Half, ushort, unsigned short)            \
    MYCEL_DIRECTIONS(name, Half, int, int) MYCEL_DIRECTIONS(name, Half, uint, unsigned)                        \
    MYCEL_LONG_DIRECTIONS(name, Half, ll, long long) MYCEL_LONG_DIRECTIONS(name, Half, ull, unsigned long long)
// Programs have macros of these names.
#pragma push_macro("ll")
#undef ll
#pragma push_macro("ull")
#undef ull
MYCEL_INTEGER_CONVERSIONS(half, __half)
MYCEL_INTEGER_CONVERSIONS(bfloat16, __nv_bfloat16)
#pragma pop_macro("ll")
#pragma pop_macro("ull")

#ifdef MYCEL_WHOLE
MYCEL_THROUGH_FLOATS(tanh_approx, tanhf(x))
#endif

// ---- constants ----

#define CUDART_INF_FP16 __ushort_as_half(0x7c00)
#define CUDART_INF_BF16 __ushort_as_bfloat16(0x7f80)
#define CUDART_NAN_FP16 __ushort_as_half(0x7fff)
#define CUDART_NAN_BF16 __ushort_as_bfloat16(0x7fff)
#define CUDART_MIN_DENORM_FP16 __ushort_as_half(0x0001)
#define CUDART_MIN_DENORM_BF16 __ushort_as_bfloat16(0x0001)
#define CUDART_MAX_NORMAL_FP16 __ushort_as_half(0x7bff)
#define CUDART_MAX_NORMAL_BF16 __ushort_as_bfloat16(0x7f7f)
#define CUDART_NEG_ZERO_FP16 __ushort_as_half(0x8000)
#define CUDART_NEG_ZERO_BF16 __ushort_as_bfloat16(0x8000)
#define CUDART_ZERO_FP16 __ushort_as_half(0x0000)
#define CUDART_ZERO_BF16 __ushort_as_bfloat16(0x0000)
#define CUDART_ONE_FP16 __ushort_as_half(0x3c00)
#define CUDART_ONE_BF16 __ushort_as_bfloat16(0x3f80)
#define HIPRT_INF_FP16 __ushort_as_half(0x7c00)
#define HIPRT_INF_BF16 __ushort_as_bfloat16(0x7f80)
#define HIPRT_NAN_FP16 __ushort_as_half(0x7fff)
#define HIPRT_NAN_BF16 __ushort_as_bfloat16(0x7fff)
#define HIPRT_MIN_DENORM_FP16 __ushort_as_half(0x0001)
#define HIPRT_MIN_DENORM_BF16 __ushort_as_bfloat16(0x0001)
#define HIPRT_MAX_NORMAL_FP16 __ushort_as_half(0x7bff)
#define HIPRT_MAX_NORMAL_BF16 __ushort_as_bfloat16(0x7f7f)
#define HIPRT_NEG_ZERO_FP16 __ushort_as_half(0x8000)
#define HIPRT_NEG_ZERO_BF16 __ushort_as_bfloat16(0x8000)
#define HIPRT_ZERO_FP16 __ushort_as_half(0x0000)
#define HIPRT_ZERO_BF16 __ushort_as_bfloat16(0x0000)
#define HIPRT_ONE_FP16 __ushort_as_half(0x3c00)
#define HIPRT_ONE_BF16 __ushort_as_bfloat16(0x3f80)
