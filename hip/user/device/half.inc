// Floats of 16 bits under CUDA's and HIP's names, for the host and the device. They are structs with the bits, and
// all devices give the results of half_bits.inc.
#pragma once
#pragma clang system_header

#include "mycel_sdk.h"
#include "mycel_half_bits.h"
#ifndef __clang__
#include <type_traits>
#define __is_arithmetic(T) std::is_arithmetic<T>::value
#endif

// ---- operations on the bits. In a kernel, those of halves are the target's (half_link.inc) ----

#ifdef MYCEL_WHOLE
extern "C" {
__device__ float mycel_link_half_widen(unsigned bits);
__device__ unsigned mycel_link_half_narrow(float x), mycel_link_half(int operation, unsigned a, unsigned b, unsigned c);
__device__ unsigned mycel_link_half_pair(int operation, unsigned a, unsigned b, unsigned c);
}
#define MYCEL_ON_BOTH_SIDES(Result, name, parameters, portable, linked)                  \
    template <bool wide> static inline __host__ Result name parameters { return portable; } \
    template <bool wide> MYCEL_INLINE Result name parameters { return wide ? portable : linked; }
#else
#define MYCEL_ON_BOTH_SIDES(Result, name, parameters, portable, linked) \
    template <bool wide> MYCEL_ANYWHERE Result name parameters { return portable; }
#endif
MYCEL_ON_BOTH_SIDES(float, mycel_widen, (unsigned bits), mycel_widen_bits(bits, wide), mycel_link_half_widen(bits))
MYCEL_ON_BOTH_SIDES(unsigned short, mycel_narrow, (float x), mycel_narrow_bits(x, wide), mycel_link_half_narrow(x))
MYCEL_ON_BOTH_SIDES(unsigned short, mycel_compute, (int operation, unsigned a, unsigned b, unsigned c),
                    mycel_compute_bits(operation, a, b, c, wide), mycel_link_half(operation, a, b, c))
MYCEL_ON_BOTH_SIDES(unsigned, mycel_compute_pair, (int operation, unsigned a, unsigned b, unsigned c),
                    mycel_compute_pair_bits(operation, a, b, c, wide), mycel_link_half_pair(operation, a, b, c))

// A float holds each integer that is finite as a half.
template <bool wide, class Number> MYCEL_ANYWHERE float mycel_before_narrowing(Number x)
{
    return sizeof x < 4 || (!wide && Number(0.5) == 0) ? (float)x : mycel_round_to_odd((double)x);
}

// ---- the types ----

#define MYCEL_ASSIGNMENT(Name, wide, op, name)                                           \
    MYCEL_ANYWHERE Name operator op(Name &a, Name b)                                     \
    {                                                                                    \
        return a.data = mycel_compute<wide>(MYCEL_HALF_##name, a.data, b.data, 0), a;    \
    }
#define MYCEL_SMALL(Name, Pair, wide)                                                                               \
    struct Name##_raw { unsigned short x; };                                                                        \
    struct Pair;                                                                                                    \
    struct Name {                                                                                                   \
        static constexpr bool mycel_wide = wide;                                                                    \
        using mycel_pair = Pair;                                                                                    \
        unsigned short data;                                                                                        \
        Name() = default;                                                                                           \
        __host__ __device__ constexpr Name(Name##_raw raw) : data(raw.x) {}                                         \
        __host__ __device__ Name(float x) : data(mycel_narrow<wide>(x)) {}                                          \
        template <class Number, class = char[__is_arithmetic(Number) ? 1 : -1]>                                     \
        __host__ __device__ Name(Number x) : Name(mycel_before_narrowing<wide>(x)) {}                               \
        template <class Other, bool = Other::mycel_wide>                                                            \
        __host__ __device__ explicit Name(Other x) : Name((float)x) {}                                              \
        __host__ __device__ operator float() const { return mycel_widen<wide>(data); }                              \
        __host__ __device__ operator Name##_raw() const { return {data}; }                                          \
    };                                                                                                              \
    struct alignas(4) Pair {                                                                                        \
        using mycel_one = Name;                                                                                     \
        Name x, y;                                                                                                  \
        Pair() = default;                                                                                           \
        __host__ __device__ Pair(Name x, Name y) : x(x), y(y) {}                                                    \
    };                                                                                                              \
    MYCEL_ASSIGNMENT(Name, wide, +=, add)                                                                           \
    MYCEL_ASSIGNMENT(Name, wide, -=, sub)                                                                           \
    MYCEL_ASSIGNMENT(Name, wide, *=, mul)                                                                           \
    MYCEL_ANYWHERE Name operator/=(Name &a, Name b) { return a = (float)a / (float)b; }
MYCEL_SMALL(__half, __half2, false)
MYCEL_SMALL(__nv_bfloat16, __nv_bfloat162, true)
MYCEL_SMALL(hip_bfloat16, mycel_hip_bfloat162, true)
using half = __half;
using half2 = __half2;
using nv_bfloat16 = __nv_bfloat16;
using nv_bfloat162 = __nv_bfloat162;
using __hip_bfloat16 = __nv_bfloat16;
using __hip_bfloat162 = __nv_bfloat162;

// ---- arithmetic. With a number of another type, an operator computes in floats ----

template <class Type> struct mycel_same { using type = Type; };
#define MYCEL_OF_ONE  template <class Half, bool = Half::mycel_wide> MYCEL_ANYWHERE
#define MYCEL_OF_PAIR template <class Pair, typename Pair::mycel_one * = nullptr> MYCEL_ANYWHERE
#define MYCEL_ALSO    typename mycel_same<Half>::type

MYCEL_OF_ONE Half mycel_apply(int operation, Half a, Half b, Half c = {})
{
    return a.data = mycel_compute<Half::mycel_wide>(operation, a.data, b.data, c.data), a;
}
MYCEL_OF_PAIR Pair mycel_apply(int operation, Pair a, Pair b, Pair c = {})
{
    return mycel_bits<Pair>(mycel_compute_pair<Pair::mycel_one::mycel_wide>(
        operation, mycel_bits<unsigned>(a), mycel_bits<unsigned>(b), mycel_bits<unsigned>(c)));
}

#define MYCEL_ARITHMETIC(op, name, of_one, of_pair)                            \
    MYCEL_OF_ONE Half operator op(Half a, Half b) { return of_one; }           \
    MYCEL_OF_ONE Half __h##name(Half a, MYCEL_ALSO b) { return a op b; }       \
    MYCEL_OF_ONE Half __h##name##_rn(Half a, MYCEL_ALSO b) { return a op b; }  \
    MYCEL_OF_PAIR Pair operator op(Pair a, Pair b) { return of_pair; }         \
    MYCEL_OF_PAIR Pair &operator op##=(Pair &a, Pair b) { return a = a op b; } \
    MYCEL_OF_PAIR Pair __h##name##2(Pair a, Pair b) { return a op b; }
MYCEL_ARITHMETIC(+, add, mycel_apply(MYCEL_HALF_add, a, b), mycel_apply(MYCEL_HALF_add, a, b))
MYCEL_ARITHMETIC(-, sub, mycel_apply(MYCEL_HALF_sub, a, b), mycel_apply(MYCEL_HALF_sub, a, b))
MYCEL_ARITHMETIC(*, mul, mycel_apply(MYCEL_HALF_mul, a, b), mycel_apply(MYCEL_HALF_mul, a, b))
MYCEL_ARITHMETIC(/, div, (float)a / (float)b, Pair(a.x / b.x, a.y / b.y))
#define __h2div __hdiv2

MYCEL_OF_ONE Half __hfma(Half a, MYCEL_ALSO b, MYCEL_ALSO c) { return mycel_apply(MYCEL_HALF_fma, a, b, c); }
MYCEL_OF_PAIR Pair __hfma2(Pair a, Pair b, Pair c) { return mycel_apply(MYCEL_HALF_fma, a, b, c); }
MYCEL_OF_ONE Half __hneg(Half a) { return a.data ^= 0x8000, a; }
MYCEL_OF_ONE Half __habs(Half a) { return a.data &= 0x7fff, a; }
MYCEL_OF_ONE Half operator-(Half a) { return __hneg(a); }
MYCEL_OF_ONE Half __hmax(Half a, MYCEL_ALSO b) { return b > a || a != a ? b : a; }
MYCEL_OF_ONE Half __hmin(Half a, MYCEL_ALSO b) { return b < a || a != a ? b : a; }
MYCEL_OF_ONE bool __hisnan(Half a) { return a != a; }
MYCEL_OF_ONE int __hisinf(Half a) { return (a == __builtin_inff()) - (a == -__builtin_inff()); }
MYCEL_OF_PAIR Pair __hneg2(Pair a) { return {-a.x, -a.y}; }
MYCEL_OF_PAIR Pair operator-(Pair a) { return __hneg2(a); }
MYCEL_OF_PAIR Pair __habs2(Pair a) { return {__habs(a.x), __habs(a.y)}; }
MYCEL_OF_PAIR Pair __hmax2(Pair a, Pair b) { return {__hmax(a.x, b.x), __hmax(a.y, b.y)}; }
MYCEL_OF_PAIR Pair __hmin2(Pair a, Pair b) { return {__hmin(a.x, b.x), __hmin(a.y, b.y)}; }

#define MYCEL_COMPARISON(name, test)                                                                   \
    MYCEL_OF_ONE bool __h##name(Half a, MYCEL_ALSO b) { return test; }                                 \
    MYCEL_OF_PAIR Pair __h##name##2(Pair a, Pair b) { return {__h##name(a.x, b.x), __h##name(a.y, b.y)}; } \
    MYCEL_OF_PAIR bool __hb##name##2(Pair a, Pair b) { return __h##name(a.x, b.x) && __h##name(a.y, b.y); }
MYCEL_COMPARISON(eq, a == b)
MYCEL_COMPARISON(ne, a < b || a > b)
MYCEL_COMPARISON(lt, a < b)
MYCEL_COMPARISON(le, a <= b)
MYCEL_COMPARISON(gt, a > b)
MYCEL_COMPARISON(ge, a >= b)

// ---- conversions ----

MYCEL_OF_PAIR float __low2float(Pair a) { return a.x; }
MYCEL_OF_PAIR float __high2float(Pair a) { return a.y; }
MYCEL_OF_PAIR Pair __lowhigh2highlow(Pair a) { return {a.y, a.x}; }

// The nearest one, or its neighbour in that direction. `way`: -1 down, 1 up.
MYCEL_OF_ONE Half mycel_round_towards(Half near, float x, int way)
{
    if (way > 0 ? near < x : near > x) near.data += (near.data >> 15) == (way < 0) ? 1 : -1;
    return near;
}

#define MYCEL_WHOLE_NUMBERS(name, Half, short_name, Integer)                                        \
    MYCEL_ANYWHERE Half __##short_name##2##name##_rn(Integer x) { return x; }                       \
    MYCEL_ANYWHERE Integer __##name##2##short_name##_rz(Half x) { return (Integer)(float)x; }       \
    MYCEL_ANYWHERE Integer __##name##2##short_name##_rn(Half x) { return (Integer)__builtin_rintf(x); }
#define MYCEL_NAMED_CONVERSIONS(name, Half, Pair)                                                                   \
    MYCEL_ANYWHERE float __##name##2float(Half x) { return x; }                                                     \
    MYCEL_ANYWHERE Half __float2##name(float x) { return x; }                                                       \
    MYCEL_ANYWHERE Half __float2##name##_rn(float x) { return x; }                                                  \
    MYCEL_ANYWHERE Half __float2##name##_rd(float x) { return mycel_round_towards(Half(x), x, -1); }                \
    MYCEL_ANYWHERE Half __float2##name##_ru(float x) { return mycel_round_towards(Half(x), x, 1); }                 \
    MYCEL_ANYWHERE Half __float2##name##_rz(float x) { return mycel_round_towards(Half(x), x, x < 0 ? 1 : -1); }    \
    MYCEL_ANYWHERE Half __double2##name(double x) { return x; }                                                     \
    MYCEL_ANYWHERE short __##name##_as_short(Half x) { return x.data; }                                             \
    MYCEL_ANYWHERE unsigned short __##name##_as_ushort(Half x) { return x.data; }                                   \
    MYCEL_ANYWHERE Half __short_as_##name(short x) { return mycel_bits<Half>(x); }                                  \
    MYCEL_ANYWHERE Half __ushort_as_##name(unsigned short x) { return mycel_bits<Half>(x); }                        \
    MYCEL_ANYWHERE Pair make_##name##2(Half x, Half y) { return {x, y}; }                                           \
    MYCEL_ANYWHERE Pair __halves2##name##2(Half x, Half y) { return {x, y}; }                                       \
    MYCEL_ANYWHERE Pair __##name##2##name##2(Half x) { return {x, x}; }                                             \
    MYCEL_ANYWHERE Pair __float2##name##2_rn(float x) { return {x, x}; }                                            \
    MYCEL_ANYWHERE Pair __floats2##name##2_rn(float x, float y) { return {x, y}; }                                  \
    MYCEL_ANYWHERE Pair __float22##name##2_rn(float2 a) { return {a.x, a.y}; }                                      \
    MYCEL_ANYWHERE float2 __##name##22float2(Pair a) { return {a.x, a.y}; }                                         \
    MYCEL_ANYWHERE Half __low2##name(Pair a) { return a.x; }                                                        \
    MYCEL_ANYWHERE Half __high2##name(Pair a) { return a.y; }                                                       \
    MYCEL_ANYWHERE Pair __low2##name##2(Pair a) { return {a.x, a.x}; }                                              \
    MYCEL_ANYWHERE Pair __high2##name##2(Pair a) { return {a.y, a.y}; }                                             \
    MYCEL_ANYWHERE Pair __lows2##name##2(Pair a, Pair b) { return {a.x, b.x}; }                                     \
    MYCEL_ANYWHERE Pair __highs2##name##2(Pair a, Pair b) { return {a.y, b.y}; }                                    \
    MYCEL_WHOLE_NUMBERS(name, Half, short, short)                                                                   \
    MYCEL_WHOLE_NUMBERS(name, Half, ushort, unsigned short)                                                         \
    MYCEL_WHOLE_NUMBERS(name, Half, int, int)                                                                       \
    MYCEL_WHOLE_NUMBERS(name, Half, uint, unsigned)
MYCEL_NAMED_CONVERSIONS(half, __half, __half2)
MYCEL_NAMED_CONVERSIONS(bfloat16, __nv_bfloat16, __nv_bfloat162)

// ---- only on the device ----

#ifdef MYCEL_WHOLE
#define MYCEL_THROUGH_FLOATS(name, value)                                                                      \
    template <class Half, bool = Half::mycel_wide> MYCEL_INLINE Half h##name(Half a)                           \
    {                                                                                                          \
        const float x = a;                                                                                     \
        return value;                                                                                          \
    }                                                                                                          \
    template <class Pair, class = typename Pair::mycel_one> MYCEL_INLINE Pair h2##name(Pair a)                 \
    {                                                                                                          \
        return {h##name(a.x), h##name(a.y)};                                                                   \
    }
MYCEL_THROUGH_FLOATS(sqrt, sqrtf(x))
MYCEL_THROUGH_FLOATS(rsqrt, rsqrtf(x))
MYCEL_THROUGH_FLOATS(rcp, 1 / x)
MYCEL_THROUGH_FLOATS(exp, expf(x))
MYCEL_THROUGH_FLOATS(exp2, exp2f(x))
MYCEL_THROUGH_FLOATS(exp10, exp10f(x))
MYCEL_THROUGH_FLOATS(log, logf(x))
MYCEL_THROUGH_FLOATS(log2, log2f(x))
MYCEL_THROUGH_FLOATS(log10, log10f(x))
MYCEL_THROUGH_FLOATS(sin, sinf(x))
MYCEL_THROUGH_FLOATS(cos, cosf(x))
MYCEL_THROUGH_FLOATS(tanh, tanhf(x))
MYCEL_THROUGH_FLOATS(floor, floorf(x))
MYCEL_THROUGH_FLOATS(ceil, ceilf(x))
MYCEL_THROUGH_FLOATS(trunc, truncf(x))
MYCEL_THROUGH_FLOATS(rint, rintf(x))

#define MYCEL_SMALL_ATOMICS(Half, Pair)                                                                             \
    template <class = void> MYCEL_INLINE Half atomicAdd(Half *at, Half x)                                           \
    {                                                                                                               \
        const auto add = [=](unsigned short old) { return (mycel_bits<Half>(old) + x).data; };                      \
        return mycel_bits<Half>(mycel_replace_short(at, add));                                                      \
    }                                                                                                               \
    template <class = void> MYCEL_INLINE Pair atomicAdd(Pair *at, Pair x)                                           \
    {                                                                                                               \
        return {atomicAdd(&at->x, x.x), atomicAdd(&at->y, x.y)};                                                    \
    }
MYCEL_SMALL_ATOMICS(__half, __half2)
MYCEL_SMALL_ATOMICS(__nv_bfloat16, __nv_bfloat162)
#endif

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/half.h>
#endif
