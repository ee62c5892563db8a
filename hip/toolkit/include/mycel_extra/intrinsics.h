// Further intrinsics of integers, warps and memory, in plain C++.
#pragma once
#pragma GCC system_header

// ---- lanes and bits ----

MYCEL_SPARE uint64_t __lanemask_eq() { return 1u << __lane_id(); }
MYCEL_SPARE uint64_t __lanemask_lt() { return (1u << __lane_id()) - 1; }
MYCEL_SPARE uint64_t __lanemask_gt() { return ~1u << __lane_id(); }
MYCEL_SPARE uint64_t __ballot64(int yes) { return __ballot(yes); }
MYCEL_SPARE int __uni_sync(unsigned mask, int yes) { return __all_sync(mask, yes) | !__any_sync(mask, yes); }
template <class T> MYCEL_INLINE uint64_t __match_any(T value) { return __match_any_sync(__activemask(), value); }
template <class T> MYCEL_INLINE uint64_t __match_all(T value, int *are_equal) { return __match_all_sync(__activemask(), value, are_equal); }

// The place of the set bit that has `below` set bits under it. The mask must have one.
MYCEL_INLINE unsigned mycel_find_bit(unsigned mask, unsigned below)
{
    unsigned place = 0;
    for (unsigned step = 16; step; step /= 2) place += __popc(mask & ((1u << (place + step)) - 1)) <= below ? step : 0;
    return place;
}
MYCEL_SPARE unsigned __fns(unsigned mask, unsigned base, int offset)
{
    const int is_set = mask >> base & 1, below = __popc(mask & ((1u << base) - 1));
    if (offset == 0) return is_set ? base : ~0u;
    const unsigned rank = below + offset + (offset > 0 ? -1 : is_set);
    return rank < __popc(mask) ? mycel_find_bit(mask, rank) : ~0u;
}

#define MYCEL_BIT_FIELDS(bits, T)                                                                             \
    MYCEL_SPARE T __bitextract_u##bits(T from, unsigned first, unsigned count)                                \
    {                                                                                                         \
        return from >> first % bits & (((T)1 << count % bits) - 1);                                           \
    }                                                                                                         \
    MYCEL_SPARE T __bitinsert_u##bits(T into, T field, unsigned first, unsigned count)                        \
    {                                                                                                         \
        return into ^ (__bitextract_u##bits(into >> first % bits ^ field, 0, count) << first % bits);         \
    }
MYCEL_BIT_FIELDS(32, unsigned)
MYCEL_BIT_FIELDS(64, uint64_t)
MYCEL_ANYWHERE unsigned short __nv_bswap16(unsigned short x) { return __builtin_bswap16(x); }
MYCEL_ANYWHERE unsigned __nv_bswap32(unsigned x) { return __builtin_bswap32(x); }
MYCEL_ANYWHERE unsigned long long __nv_bswap64(unsigned long long x) { return __builtin_bswap64(x); }

// ---- four bytes or two shorts in a word ----

MYCEL_PACKED(absss, signed, min(abs(a), most)) MYCEL_PACKED(negss, signed, min(-a, most))
MYCEL_PACKED_BOTH(avg, (a + b + (a + b >= 0)) >> 1) MYCEL_PACKED(haddu, unsigned, (a + b) >> 1)

#define MYCEL_DOTS(T, Shorts, Bytes)                                                                                   \
    MYCEL_SPARE T __dp4a(Bytes a, Bytes b, T sum) { return sum + a.x * b.x + a.y * b.y + a.z * b.z + a.w * b.w; }      \
    MYCEL_SPARE T __dp2a_lo(Shorts a, Bytes b, T sum) { return sum + a.x * b.x + a.y * b.y; }                          \
    MYCEL_SPARE T __dp2a_hi(Shorts a, Bytes b, T sum) { return sum + a.x * b.z + a.y * b.w; }                          \
    MYCEL_SPARE T __dp2a_lo(T a, T b, T sum) { return __dp2a_lo(__builtin_bit_cast(Shorts, a), __builtin_bit_cast(Bytes, b), sum); } \
    MYCEL_SPARE T __dp2a_hi(T a, T b, T sum) { return __dp2a_lo(a, b >> 16, sum); }
MYCEL_DOTS(int, short2, char4)
MYCEL_DOTS(unsigned, ushort2, uchar4)
#define MYCEL_DISTANCES(sign)                                                                                          \
    MYCEL_SPARE unsigned __vsad##sign##2(unsigned a, unsigned b) { return __dp2a_lo(__vabsdiff##sign##2(a, b), 0x101u, 0u); } \
    MYCEL_SPARE unsigned __vsad##sign##4(unsigned a, unsigned b) { return __dp4a(__vabsdiff##sign##4(a, b), 0x1010101u, 0u); }
MYCEL_DISTANCES(s)
MYCEL_DISTANCES(u)

// ---- minima and maxima for dynamic programming ----

#define MYCEL_PICKS(name, kind, T, pick, sum)                                               \
    MYCEL_SPARE T __vi##name##3_##kind(T a, T b, T c) { return pick(pick(a, b), c); }       \
    MYCEL_SPARE T __viadd##name##_##kind(T a, T b, T c) { return pick(sum, c); }
#define MYCEL_SIGNED_PICKS(name, kind, T, pick, sum, larger)                                \
    MYCEL_PICKS(name, kind, T, pick, sum)                                                   \
    MYCEL_SPARE T __vi##name##_##kind##_relu(T a, T b) { return larger(pick(a, b), 0); }    \
    MYCEL_SPARE T __vi##name##3_##kind##_relu(T a, T b, T c) { return larger(pick(pick(a, b), c), 0); } \
    MYCEL_SPARE T __viadd##name##_##kind##_relu(T a, T b, T c) { return larger(pick(sum, c), 0); }
#define MYCEL_TELLING_PICKS(name, sign, T)                                                  \
    MYCEL_SPARE T __vib##name##_##sign##32(T a, T b, bool *is_first)                        \
    {                                                                                       \
        *is_first = name(a, b) == a;                                                        \
        return name(a, b);                                                                  \
    }                                                                                       \
    MYCEL_SPARE unsigned __vib##name##_##sign##16x2(unsigned a, unsigned b, bool *high_is_first, bool *low_is_first) \
    {                                                                                       \
        const unsigned picked = __v##name##sign##2(a, b);                                   \
        *high_is_first = (picked ^ a) >> 16 == 0;                                           \
        *low_is_first = (picked ^ a) << 16 == 0;                                            \
        return picked;                                                                      \
    }
#define MYCEL_ALL_PICKS(name)                                                               \
    MYCEL_PICKS(name, u32, unsigned, name, a + b)                                           \
    MYCEL_PICKS(name, u16x2, unsigned, __v##name##u2, __vadd2(a, b))                        \
    MYCEL_SIGNED_PICKS(name, s32, int, name, a + b, max)                                    \
    MYCEL_SIGNED_PICKS(name, s16x2, unsigned, __v##name##s2, __vadd2(a, b), __vmaxs2)       \
    MYCEL_TELLING_PICKS(name, s, int)                                                       \
    MYCEL_TELLING_PICKS(name, u, unsigned)
MYCEL_ALL_PICKS(min)
MYCEL_ALL_PICKS(max)

// ---- memory ----

template <class T> MYCEL_INLINE T __ldcv(const T *at)
{
    if constexpr (__is_scalar(T)) return *(const volatile T *)at;
    __threadfence();
    return *at;
}

// Each element is added by itself, as on sm_90.
MYCEL_SPARE float2 atomicAdd(float2 *at, float2 v) { return {atomicAdd(&at->x, v.x), atomicAdd(&at->y, v.y)}; }
MYCEL_SPARE float4 atomicAdd(float4 *at, float4 v)
{
    return {atomicAdd(&at->x, v.x), atomicAdd(&at->y, v.y), atomicAdd(&at->z, v.z), atomicAdd(&at->w, v.w)};
}
#define MYCEL_ATOMIC_ALIAS(name, original) template <class T, class V> MYCEL_INLINE T name(T *at, V value) { return original(at, value); }
MYCEL_ATOMIC_ALIAS(safeAtomicMin, atomicMin) MYCEL_ATOMIC_ALIAS(unsafeAtomicMin, atomicMin)
MYCEL_ATOMIC_ALIAS(safeAtomicMax, atomicMax) MYCEL_ATOMIC_ALIAS(unsafeAtomicMax, atomicMax)

// ---- classes of floats, by the C library's inner names ----

#define MYCEL_CLASS_TESTS(name, test)                          \
    MYCEL_SPARE int __##name(double x) { return test(x); }     \
    MYCEL_SPARE int __##name##f(float x) { return test(x); }
MYCEL_CLASS_TESTS(isnan, isnan) MYCEL_CLASS_TESTS(isinf, isinf) MYCEL_CLASS_TESTS(finite, isfinite) MYCEL_CLASS_TESTS(signbit, signbit)
