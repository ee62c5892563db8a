// CUDA's and HIP's intrinsics that have one result, in plain C++; and the names of types from the C headers.

#if !defined(MYCEL_PROGRAM) || defined(MYCEL_HIP)
using uchar = unsigned char;
using ushort = unsigned short;
using uint = unsigned;
using ulong = unsigned long;
using ullong = unsigned long long;
#endif
#ifndef MYCEL_HOSTED
using u_char = unsigned char;
using u_short = unsigned short;
using u_int = unsigned;
using u_long = unsigned long;
using u_int8_t = unsigned char;
using u_int16_t = unsigned short;
using u_int32_t = unsigned;
using u_int64_t = unsigned long;
using ssize_t = long;
using intptr_t = long;
using intmax_t = long;
using uintmax_t = unsigned long;
using float_t = float;
using double_t = double;
#endif

// ---- memory; hints for caches are left out ----

#define MYCEL_LOAD(name)  template <class T> MYCEL_INLINE T name(const T *at) { return *at; }
#define MYCEL_STORE(name) template <class T, class V> MYCEL_INLINE void name(T *at, V value) { *at = value; }
MYCEL_LOAD(__ldg)
MYCEL_LOAD(__ldca)
MYCEL_LOAD(__ldcg)
MYCEL_LOAD(__ldcs)
MYCEL_LOAD(__ldlu)
MYCEL_STORE(__stwb)
MYCEL_STORE(__stcg)
MYCEL_STORE(__stcs)
MYCEL_STORE(__stwt)
MYCEL_SPARE void *memcpy(void *to, const void *from, size_t size) { return __builtin_memcpy(to, from, size); }
MYCEL_SPARE void *memset(void *to, int byte, size_t size) { return __builtin_memset(to, byte, size); }
MYCEL_SPARE void __trap() { __builtin_trap(); }
MYCEL_SPARE void abort() { __builtin_trap(); }

// ---- integers ----

#define MYCEL_EXTREMES(prefix, T)                                \
    MYCEL_SPARE T prefix##min(T a, T b) { return b < a ? b : a; } \
    MYCEL_SPARE T prefix##max(T a, T b) { return b > a ? b : a; }
MYCEL_EXTREMES(u, unsigned)
MYCEL_EXTREMES(ll, long long)
MYCEL_EXTREMES(ull, unsigned long long)
MYCEL_SPARE long labs(long x) { return x < 0 ? -x : x; }
MYCEL_SPARE long long llabs(long long x) { return x < 0 ? -x : x; }
MYCEL_SPARE unsigned __umul24(unsigned a, unsigned b) { return (a & 0xffffff) * (b & 0xffffff); }
MYCEL_SPARE int __mul24(int a, int b) { return (a << 8 >> 8) * (b << 8 >> 8); }
MYCEL_SPARE int __mulhi(int a, int b) { return (long)a * b >> 32; }
MYCEL_SPARE long long __mul64hi(long long a, long long b)
{
    return __umul64hi(a, b) - (a < 0 ? b : 0) - (b < 0 ? a : 0);
}
MYCEL_SPARE unsigned long long __brevll(unsigned long long x) { return __builtin_bitreverse64(x); }
MYCEL_SPARE unsigned __sad(int a, int b, unsigned sum) { return sum + (a < b ? b - a : a - b); }
MYCEL_SPARE unsigned __usad(unsigned a, unsigned b, unsigned sum) { return sum + (a < b ? b - a : a - b); }
MYCEL_SPARE int __hadd(int a, int b) { return ((long)a + b) >> 1; }
MYCEL_SPARE int __rhadd(int a, int b) { return ((long)a + b + 1) >> 1; }
MYCEL_SPARE unsigned __uhadd(unsigned a, unsigned b) { return ((uint64_t)a + b) >> 1; }
MYCEL_SPARE unsigned __urhadd(unsigned a, unsigned b) { return ((uint64_t)a + b + 1) >> 1; }

#define MYCEL_FUNNELS(suffix, by)                                                                            \
    MYCEL_SPARE unsigned __funnelshift_l##suffix(unsigned low, unsigned high, unsigned shift)                \
    {                                                                                                        \
        return ((uint64_t)high << 32 | low) << (by) >> 32;                                                   \
    }                                                                                                        \
    MYCEL_SPARE unsigned __funnelshift_r##suffix(unsigned low, unsigned high, unsigned shift)                \
    {                                                                                                        \
        return ((uint64_t)high << 32 | low) >> (by);                                                         \
    }
MYCEL_FUNNELS(, shift & 31)
MYCEL_FUNNELS(c, shift < 32 ? shift : 32)

MYCEL_SPARE unsigned __byte_perm(unsigned low, unsigned high, unsigned selectors)
{
    unsigned bytes = 0;
    for (int k = 0; k < 4; k++) bytes |= (((uint64_t)high << 32 | low) >> 8 * (selectors >> 4 * k & 7) & 255) << 8 * k;
    return bytes;
}

template <class Byte, class T> MYCEL_INLINE T mycel_dot_bytes(T a, T b, T sum)
{
    for (int k = 0; k < 32; k += 8) sum += (Byte)(a >> k) * (Byte)(b >> k);
    return sum;
}
MYCEL_SPARE int __dp4a(int a, int b, int sum) { return mycel_dot_bytes<signed char>(a, b, sum); }
MYCEL_SPARE unsigned __dp4a(unsigned a, unsigned b, unsigned sum) { return mycel_dot_bytes<unsigned char>(a, b, sum); }

// ---- four bytes or two shorts in a word. A comparison gives all ones, and its __vset form 1 ----

#if defined(MYCEL_WHOLE)
#define MYCEL_PACKED_AS(name, Part, value)                                  \
    MYCEL_SPARE unsigned name(unsigned x, unsigned y = 0)                   \
    {                                                                       \
        constexpr int bits = 8 * sizeof(Part), ones = (1 << bits) - 1;      \
        constexpr int most = (Part)-1 < 0 ? ones / 2 : ones, least = most - ones; \
        unsigned all = 0;                                                   \
        for (int at = 0; at < 32; at += bits) {                             \
            const int a = (Part)(x >> at), b = (Part)(y >> at);             \
            all |= (unsigned)((value) & ones) << at;                        \
        }                                                                   \
        return all;                                                         \
    }
#define MYCEL_PACKED(name, sign, value) \
    MYCEL_PACKED_AS(__v##name##4, sign char, value) MYCEL_PACKED_AS(__v##name##2, sign short, value)
#define MYCEL_PACKED_BOTH(name, value) MYCEL_PACKED(name##s, signed, value) MYCEL_PACKED(name##u, unsigned, value)
#define MYCEL_PACKED_TEST(name, test)  MYCEL_PACKED_BOTH(cmp##name, -(test)) MYCEL_PACKED_BOTH(set##name, test)
MYCEL_PACKED(add, signed, a + b) MYCEL_PACKED(sub, signed, a - b)
MYCEL_PACKED(abs, signed, abs(a)) MYCEL_PACKED(neg, signed, -a)
MYCEL_PACKED(addss, signed, min(max(a + b, least), most)) MYCEL_PACKED(addus, unsigned, min(a + b, most))
MYCEL_PACKED(subss, signed, min(max(a - b, least), most)) MYCEL_PACKED(subus, unsigned, max(a - b, least))
MYCEL_PACKED(cmpeq, signed, -(a == b)) MYCEL_PACKED(cmpne, signed, -(a != b))
MYCEL_PACKED(seteq, signed, a == b) MYCEL_PACKED(setne, signed, a != b)
MYCEL_PACKED_BOTH(max, max(a, b)) MYCEL_PACKED_BOTH(min, min(a, b)) MYCEL_PACKED_BOTH(absdiff, abs(a - b))
MYCEL_PACKED_TEST(lt, a < b) MYCEL_PACKED_TEST(le, a <= b) MYCEL_PACKED_TEST(gt, a > b) MYCEL_PACKED_TEST(ge, a >= b)
#endif

// ---- floats that are rounded to the nearest, and conversions ----

#define MYCEL_NEAREST(letter, T, suffix)                             \
    MYCEL_SPARE T __##letter##add_rn(T a, T b) { return a + b; }     \
    MYCEL_SPARE T __##letter##sub_rn(T a, T b) { return a - b; }     \
    MYCEL_SPARE T __##letter##mul_rn(T a, T b) { return a * b; }     \
    MYCEL_SPARE T __##letter##div_rn(T a, T b) { return a / b; }     \
    MYCEL_SPARE T __##letter##rcp_rn(T a) { return 1 / a; }          \
    MYCEL_SPARE T __##letter##sqrt_rn(T a) { return __builtin_sqrt##suffix(a); }
MYCEL_NEAREST(f, float, f)
MYCEL_NEAREST(d, double, )
MYCEL_SPARE float __fmaf_rn(float a, float b, float c) { return fmaf(a, b, c); }
MYCEL_SPARE double __fma_rn(double a, double b, double c) { return fma(a, b, c); }
MYCEL_SPARE float __double2float_rn(double x) { return x; }

#define MYCEL_CONVERSIONS_OF(real, name, T)                        \
    MYCEL_SPARE T __##real##2##name##_rn(real x) { return rint(x); }  \
    MYCEL_SPARE T __##real##2##name##_rz(real x) { return x; }        \
    MYCEL_SPARE T __##real##2##name##_ru(real x) { return ceil(x); }  \
    MYCEL_SPARE T __##real##2##name##_rd(real x) { return floor(x); } \
    MYCEL_SPARE real __##name##2##real##_rn(T x) { return x; }
#define MYCEL_CONVERSIONS(name, T) MYCEL_CONVERSIONS_OF(float, name, T) MYCEL_CONVERSIONS_OF(double, name, T)
MYCEL_CONVERSIONS(int, int)
MYCEL_CONVERSIONS(uint, unsigned)
MYCEL_CONVERSIONS(ll, long long)
MYCEL_CONVERSIONS(ull, unsigned long long)

MYCEL_SPARE int __double2hiint(double x) { return __double_as_longlong(x) >> 32; }
MYCEL_SPARE int __double2loint(double x) { return __double_as_longlong(x); }
MYCEL_SPARE double __hiloint2double(long high, unsigned low) { return __longlong_as_double(high << 32 | low); }
