// Math functions of users' kernels, from IEEE 754's basic operations alone, so that all devices give the same bits.
// They have few branches, for warps.
#pragma once
#ifndef MYCEL_MODULE  // a module has the functions that it calls, and parsing these takes as long as all the rest

#include "mycel_native.h"

// As in C++, a function of floats is computed in floats, and any other in doubles.
#define MYCEL_ONE(name, single)                                     \
    MYCEL_INLINE float name##f(float x) { return single; }          \
    MYCEL_INLINE float name(float x) { return name##f(x); }         \
    template <class T> MYCEL_INLINE double name(T x) { return mycel_##name(x); }
#define MYCEL_TWO(name, single)                                         \
    MYCEL_INLINE float name##f(float x, float y) { return single; }     \
    MYCEL_INLINE float name(float x, float y) { return name##f(x, y); } \
    template <class A, class B> MYCEL_INLINE double name(A x, B y) { return mycel_##name(x, y); }
#define MYCEL_EXACT(name)                                                      \
    MYCEL_INLINE double mycel_##name(double x) { return __builtin_##name(x); } \
    MYCEL_ONE(name, __builtin_##name##f(x))

// ---- exact ----

MYCEL_INLINE double mycel_sqrt(double x) { return __builtin_sqrt(x); }
MYCEL_ONE(sqrt, MYCEL_SQRTF(x))
MYCEL_EXACT(fabs)
MYCEL_EXACT(floor)
MYCEL_EXACT(ceil)
MYCEL_EXACT(trunc)
MYCEL_EXACT(rint)
MYCEL_INLINE float fmaf(float a, float b, float c) { return __builtin_fmaf(a, b, c); }
MYCEL_INLINE float fma(float a, float b, float c) { return __builtin_fmaf(a, b, c); }
template <class A, class B, class C> MYCEL_INLINE double fma(A a, B b, C c) { return __builtin_fma(a, b, c); }
MYCEL_INLINE double mycel_copysign(double x, double y) { return __builtin_copysign(x, y); }
MYCEL_TWO(copysign, __builtin_copysignf(x, y))
MYCEL_INLINE double mycel_round(double x) { return trunc(x + copysign(0x1.fffffffffffffp-2, x)); }
MYCEL_ONE(round, truncf(x + copysignf(0x1.fffffep-2f, x)))
// The devices' instructions differ in -0 and NaN.
#define MYCEL_EXTREME(type, name, beats) \
    MYCEL_NATIVELY(mycel_link_native_##type(MYCEL_NATIVE_##name, x, y), y beats x || x != x ? y : x)
MYCEL_INLINE double mycel_fmin(double x, double y) { return MYCEL_EXTREME(double, MIN, <); }
MYCEL_INLINE double mycel_fmax(double x, double y) { return MYCEL_EXTREME(double, MAX, >); }
MYCEL_TWO(fmin, MYCEL_EXTREME(float, MIN, <))
MYCEL_TWO(fmax, MYCEL_EXTREME(float, MAX, >))
template <class T> MYCEL_INLINE bool isnan(T x) { return x != x; }
template <class T> MYCEL_INLINE bool isinf(T x) { return fabs(x) == INFINITY; }
template <class T> MYCEL_INLINE bool isfinite(T x) { return fabs(x) < INFINITY; }

// Horner's rule; the constant term comes first.
MYCEL_INLINE double mycel_series(double, double last) { return last; }
template <class... C> MYCEL_INLINE double mycel_series(double x, double first, double next, C... rest)
{
    return fma(mycel_series(x, next, rest...), x, first);
}

// ---- exp, log, pow, tanh ----

#define POLYNOMIAL       MYCEL_INLINE
#define POLYNOMIAL_FMA   fmaf
#define POLYNOMIAL_BITS  __float_as_int
#define POLYNOMIAL_FLOAT __int_as_float
#include "mycel_polynomial.h"

#define MYCEL_ROUNDER  0x1.8p52  // a sum with it has an integer in its low bits
#define MYCEL_LN2_HIGH 0x1.62e42feep-1
#define MYCEL_LN2_LOW  0x1.a39ef35793c76p-33

MYCEL_INLINE double mycel_two_to(long long k) { return __longlong_as_double((k + 1023) << 52); }

// exp(x + tail) = 2^k (1 + result), by Taylor's series.
MYCEL_INLINE double mycel_exp_part(double x, double tail, long long &k)
{
    const double t = fma(x, 0x1.71547652b82fep0, MYCEL_ROUNDER), n = t - MYCEL_ROUNDER;
    const double high = fma(n, -MYCEL_LN2_HIGH, x), low = fma(n, -MYCEL_LN2_LOW, tail), r = high + low;
    k = __double_as_longlong(t) - __double_as_longlong(MYCEL_ROUNDER);
    const double p = mycel_series(r, 1. / 2, 1. / 6, 1. / 24, 1. / 120, 1. / 720, 1. / 5040, 1. / 40320, 1. / 362880,
                                  1. / 3628800, 1. / 39916800, 1. / 479001600, 1. / 6227020800);
    return high + fma(p, r * r, low);
}

MYCEL_INLINE double mycel_exp(double x, double tail = 0)
{
    long long k;
    const double part = mycel_exp_part(x < -750 ? -750 : x > 710 ? 710 : x, fabs(x) <= 750 ? tail : 0, k);
    const long long half = ((uint64_t)(k + 2048) >> 1) - 1024;
    return (1 + part) * mycel_two_to(half) * mycel_two_to(k - half);
}

// x = 2^e (1 + result), with 1 + result from sqrt(1/2) to sqrt(2).
MYCEL_INLINE double mycel_log_part(double x, double &e)
{
    const bool subnormal = x < 0x1p-1022;
    const uint64_t bits = __double_as_longlong(subnormal ? x * 0x1p54 : x) + 0x95f619980c433;
    e = __longlong_as_double(bits >> 52 | 0x4330000000000000) - (subnormal ? 0x1p52 + 1077 : 0x1p52 + 1023);
    return __longlong_as_double((bits & 0xfffffffffffff) + 0x3fe6a09e667f3bcd) - 1;
}

template <class T> MYCEL_INLINE T mycel_log_limits(T x, T usual)
{
    return x > 0 && x < INFINITY ? usual : x == 0 ? -INFINITY : x > 0 ? x : NAN;
}

// After FreeBSD's e_log.c (Sun Microsystems, 1993), as are the series of sin, cos and atan.
MYCEL_INLINE double mycel_log(double x)
{
    double e;
    const double f = mycel_log_part(x, e), s = f / (2 + f), z = s * s, half = 0.5 * f * f;
    const double p = mycel_series(z, 6.666666666666735130e-01, 3.999999999940941908e-01,
                                  2.857142874366239149e-01, 2.222219843214978396e-01, 1.818357216161805012e-01,
                                  1.531383769920937332e-01, 1.479819860511658591e-01);
    return mycel_log_limits(x, fma(e, MYCEL_LN2_HIGH, fma(s, fma(z, p, half), e * MYCEL_LN2_LOW) - half + f));
}

// The logarithm in two doubles: e ln 2 + 2 s + 2/3 s^3 + .. with s = f / (2 + f).
MYCEL_INLINE double mycel_log_wide(double x, double &low)
{
    double e;
    const double f = mycel_log_part(x, e), d = 2 + f, s = f / d, s_low = fma(-s, f - (d - 2), fma(-s, d, f)) / d;
    const double z = s * s, cube = z * s, cube_low = fma(fma(s, s, -z), s, fma(z, s, -cube));
    const double third = cube * (2. / 3);
    const double third_low = fma(cube_low, 2. / 3, fma(cube, 0x1.5555555555555p-55, fma(cube, 2. / 3, -third)));
    const double p = mycel_series(z, 2. / 5, 2. / 7, 2. / 9, 2. / 11, 2. / 13, 2. / 15, 2. / 17, 2. / 19, 2. / 21,
                                  2. / 23, 2. / 25);
    const double whole = e * MYCEL_LN2_HIGH, first = whole + 2 * s, second = first + third;
    const double small = fma(2 * s_low, mycel_series(z, 1., 1., 1., 1.), fma(e, MYCEL_LN2_LOW, third_low));
    const double rest = fma(cube * z, p, (whole - first + 2 * s) + (first - second + third) + small);
    const double high = second + rest;
    low = second - high + rest;
    return high;
}

MYCEL_INLINE double mycel_pow(double x, double y)
{
    double low;
    const double size = fabs(x), high = mycel_log_limits(size, mycel_log_wide(size, low)), product = y * high;
    const double power = mycel_exp(product, fma(y, low, fma(y, high, -product)));
    const bool whole = y == rint(y), odd = whole && 0.5 * y != rint(0.5 * y);
    if (y == 0 || x == 1 || (x == -1 && isinf(y))) return 1;
    return x < 0 && x > -INFINITY && !whole ? NAN : odd ? copysign(power, x) : power;
}

MYCEL_INLINE double mycel_tanh(double x)
{
    long long k;
    const double part = mycel_exp_part(2 * (fabs(x) > 20 ? 20 : fabs(x)), 0, k), scale = mycel_two_to(k);
    const double above = fma(part, scale, scale - 1);
    return copysign(above / (above + 2), x);
}

// ---- sin, cos, tan, atan2 ----

// Of the rest after taking away quarter turns, with pi / 2 in three doubles. That is enough up to 2^45.
MYCEL_INLINE unsigned mycel_turn(double x, double &sine, double &cosine)
{
    const double t = fma(x, 0x1.45f306dc9c883p-1, MYCEL_ROUNDER), n = t - MYCEL_ROUNDER;
    const double a = fabs(x) <= 0x1p45 ? fma(n, -0x1.921fb54442d18p0, x) : NAN;
    const double b = n * -0x1.1a62633145c07p-54, r = a + b, from_b = r - a;
    const double low = fma(n, 0x1.f1976b7ed8fbcp-110, fma(n, -0x1.1a62633145c07p-54, -b)) +
                       ((a - (r - from_b)) + (b - from_b));
    const double z = r * r, half = 0.5 * z, near = 1 - half;
    const double s = mycel_series(z, -1.66666666666666324348e-01, 8.33333333332248946124e-03,
                                  -1.98412698298579493134e-04, 2.75573137070700676789e-06, -2.50507602534068634195e-08,
                                  1.58969099521155010221e-10);
    const double c = mycel_series(z, 4.16666666666666019037e-02, -1.38888888888741095749e-03,
                                  2.48015872894767294178e-05, -2.75573143513906633035e-07, 2.08757232129817482790e-09,
                                  -1.13596475577881948265e-11);
    sine = x == 0 ? x : r + fma(z * r, s, low * near);
    cosine = near + ((1 - near - half) + fma(z * z, c, -r * low));
    return __double_as_longlong(t);
}

MYCEL_INLINE double mycel_sin(double x, unsigned quarters = 0)
{
    double sine, cosine;
    quarters += mycel_turn(x, sine, cosine);
    const double size = quarters & 1 ? cosine : sine;
    return quarters & 2 ? -size : size;
}

MYCEL_INLINE double mycel_cos(double x) { return mycel_sin(x, 1); }

MYCEL_INLINE double mycel_tan(double x)
{
    double sine, cosine;
    const bool odd = mycel_turn(x, sine, cosine) & 1;
    return (odd ? -cosine : sine) / (odd ? sine : cosine);
}

// The angle is a number of eighth turns, plus or minus the arc tangent of at most 7/16.
MYCEL_INLINE double mycel_atan2(double y, double x)
{
    const bool steep = fabs(y) > fabs(x), behind = __double_as_longlong(x) < 0;
    const double small = steep ? fabs(x) : fabs(y), large = steep ? fabs(y) : fabs(x);
    const double q = large == 0 ? 0 : small == large ? 1 : small / large;
    const bool far = q > 0.4375;
    const double t = far ? (q - 1) / (q + 1) : q, z = t * t;
    const double p = mycel_series(z, 3.33333333333329318027e-01, -1.99999999998764832476e-01,
                                  1.42857142725034663711e-01, -1.11111104054623557880e-01, 9.09088713343650656196e-02,
                                  -7.69187620504482999495e-02, 6.66107313738753120669e-02, -5.83357013379057348645e-02,
                                  4.97687799461593236017e-02, -3.65315727442169155270e-02, 1.62858201153657823623e-02);
    const double sign = steep != behind ? -1 : 1, eighths = (steep ? 2 : behind ? 4 : 0) + (far ? sign : 0);
    const double rest = fma(sign * t, -z * p, eighths * 0x1.1a62633145c07p-55) + sign * t;
    return x != x || y != y ? NAN : copysign(fma(eighths, 0x1.921fb54442d18p-1, rest), y);
}

#include "mycel_floats.h"

MYCEL_ONE(exp, MYCEL_IF_FAST(MYCEL_QUICK_EXP(x), MYCEL_NATIVELY(mycel_native_expf(x), polynomial_exp(x))))
MYCEL_ONE(log, MYCEL_IF_FAST(MYCEL_QUICK_LOG(x), mycel_log_limits(x, polynomial_log(x))))
MYCEL_ONE(sin, MYCEL_IF_FAST(MYCEL_APPROXIMATE(SIN, x), mycel_float_math ? mycel_sinf(x) : (float)mycel_sin(x)))
MYCEL_ONE(cos, MYCEL_IF_FAST(MYCEL_APPROXIMATE(COS, x), mycel_float_math ? mycel_cosf(x) : (float)mycel_cos(x)))
MYCEL_ONE(tan, MYCEL_IF_FAST(MYCEL_QUICK_TAN(x), mycel_float_math ? mycel_tanf(x) : (float)mycel_tan(x)))
MYCEL_ONE(tanh, MYCEL_NATIVELY(mycel_native_tanhf(x), mycel_float_math ? mycel_tanhf(x) : (float)mycel_tanh(x)))
MYCEL_TWO(atan2, mycel_float_math ? mycel_atan2f(x, y) : (float)mycel_atan2(x, y))
MYCEL_TWO(pow, MYCEL_IF_FAST(MYCEL_QUICK_POW(x, y), mycel_float_math ? mycel_powf(x, y) : (float)mycel_pow(x, y)))
#endif
