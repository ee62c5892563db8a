// The vendors' names for special_functions.h. whole.inc includes this file in front of the system's <math.h>.
#pragma once
#pragma GCC system_header

// <cmath> leaves its overloads for floats and integers to the host only if the device has its own by then.
MYCEL_INLINE double mycel_lgamma(double), mycel_tgamma(double), mycel_scalbln(double, long);
namespace std {
#define MYCEL_GAMMAS(Result, T)                                 \
    MYCEL_INLINE Result lgamma(T x) { return mycel_lgamma(x); } \
    MYCEL_INLINE Result tgamma(T x) { return mycel_tgamma(x); }
MYCEL_GAMMAS(float, float)
MYCEL_GAMMAS(double, int)
MYCEL_GAMMAS(double, unsigned)
MYCEL_GAMMAS(double, long)
MYCEL_GAMMAS(double, unsigned long)
MYCEL_GAMMAS(double, long long)
MYCEL_GAMMAS(double, unsigned long long)
MYCEL_INLINE float scalbln(float x, long by) { return mycel_scalbln(x, by); }
}
#include <math.h>

#include "special_functions.h"

// Parameters of these types need a conversion, so every function of the program that takes the arguments wins.
template <class T> struct mycel_any {
    T value;
    template <class From, class = char[__is_convertible_to(From, T) ? 1 : -1]> constexpr mycel_any(From x) : value(x) {}
};
struct mycel_only_float {
    float value;
    template <class From, class = char[__is_same(From, float) ? 1 : -1]> constexpr mycel_only_float(From x) : value(x) {}
};

#define MYCEL_TAKES_1(T)        (T a)
#define MYCEL_TAKES_2(T)        (T a, T b)
#define MYCEL_TAKES_3(T)        (T a, T b, T c)
#define MYCEL_TAKES_4(T)        (T a, T b, T c, T d)
#define MYCEL_TAKES_ORDER(T)    (int order, T a)
#define MYCEL_TAKES_QUOTIENT(T) (T a, T b, int *quotient)
#define MYCEL_SPECIAL(side, name, takes, ...)                                        \
    side float name##f MYCEL_TAKES_##takes(mycel_any<float>) { return __VA_ARGS__; } \
    side float name MYCEL_TAKES_##takes(mycel_only_float) { return __VA_ARGS__; }    \
    template <class = void> side double name MYCEL_TAKES_##takes(mycel_any<double>) { return __VA_ARGS__; }

MYCEL_SPECIAL(MYCEL_ANYWHERE, erfinv, 1, mycel_erfinv(a.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, erfcinv, 1, mycel_erfcinv(a.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, erfcx, 1, mycel_erfcx(a.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, normcdfinv, 1, mycel_normcdfinv(a.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, rhypot, 2, mycel_norm_of(true, a.value, b.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, norm3d, 3, mycel_norm_of(false, a.value, b.value, c.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, rnorm3d, 3, mycel_norm_of(true, a.value, b.value, c.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, norm4d, 4, mycel_norm_of(false, a.value, b.value, c.value, d.value))
MYCEL_SPECIAL(MYCEL_ANYWHERE, rnorm4d, 4, mycel_norm_of(true, a.value, b.value, c.value, d.value))
MYCEL_SPECIAL(MYCEL_INLINE, cyl_bessel_i0, 1, mycel_modified_bessel(0, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, cyl_bessel_i1, 1, mycel_modified_bessel(1, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, j0, 1, mycel_jn(0, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, j1, 1, mycel_jn(1, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, jn, ORDER, mycel_jn(order, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, y0, 1, mycel_yn(0, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, y1, 1, mycel_yn(1, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, yn, ORDER, mycel_yn(order, a.value))
MYCEL_SPECIAL(MYCEL_INLINE, remquo, QUOTIENT, mycel_remquo(a.value, b.value, quotient))
MYCEL_INLINE float lgammaf(mycel_any<float> a) { return mycel_lgamma(a.value); }
MYCEL_INLINE float tgammaf(mycel_any<float> a) { return mycel_tgamma(a.value); }
MYCEL_INLINE float scalblnf(mycel_any<float> a, long by) { return mycel_scalbln(a.value, by); }
MYCEL_SPARE double lgamma(double x) { return mycel_lgamma(x); }
MYCEL_SPARE double tgamma(double x) { return mycel_tgamma(x); }
MYCEL_SPARE double scalbln(double x, long by) { return mycel_scalbln(x, by); }
MYCEL_INLINE double fdivide(mycel_any<double> a, mycel_any<double> b) { return a.value / b.value; }
MYCEL_INLINE double norm(mycel_any<int> count, const double *all) { return mycel_norm(count.value, all, false); }
MYCEL_INLINE double rnorm(mycel_any<int> count, const double *all) { return mycel_norm(count.value, all, true); }
MYCEL_INLINE float normf(mycel_any<int> count, const float *all) { return mycel_norm(count.value, all, false); }
MYCEL_INLINE float rnormf(mycel_any<int> count, const float *all) { return mycel_norm(count.value, all, true); }
namespace std {
MYCEL_USING_MATH(lgamma) MYCEL_USING_MATH(tgamma) MYCEL_USING_MATH(remquo) MYCEL_USING_MATH(scalbln)
}

// ---- the host's forms of functions that C lacks ----

static inline double mycel_host_sinpi(long double x)
{
    const long double whole = rintl(x), sine = sinl((x - whole) * acosl(-1));
    if (sine == 0) return copysignl(0, x);
    return fmodl(whole, 2) == 0 ? sine : -sine;
}
MYCEL_SPECIAL(static inline, sinpi, 1, mycel_host_sinpi(a.value))
MYCEL_SPECIAL(static inline, cospi, 1, mycel_host_sinpi(0.5l - fabsl(remainderl(a.value, 2))))
MYCEL_SPECIAL(static inline, normcdf, 1, erfcl(-a.value / sqrtl(2)) / 2)
MYCEL_SPECIAL(static inline, rcbrt, 1, 1 / cbrtl(a.value))
