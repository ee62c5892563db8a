// Math functions that are built on those of math.inc, so all devices give the same bits. Floats go through doubles,
// unless a second expression is given, or floats.inc is chosen.

#define MYCEL_MORE(name, single)                                \
    MYCEL_SPARE float name##f(float x) { return single; }       \
    MYCEL_SPARE_MATH float name(float x) { return single; }     \
    template <class T> MYCEL_INLINE double name(T x) { return mycel_##name(x); }
#define MYCEL_WIDENED(name) MYCEL_MORE(name, mycel_##name(x))
#define MYCEL_CHOSEN(name)  (mycel_float_math ? mycel_##name##f(x) : (float)mycel_##name(x))
#define MYCEL_EITHER(name)  MYCEL_MORE(name, MYCEL_CHOSEN(name))
#define MYCEL_WIDENED_TWO(name)                                                  \
    MYCEL_SPARE float name##f(float x, float y) { return mycel_##name(x, y); }   \
    MYCEL_SPARE_MATH float name(float x, float y) { return mycel_##name(x, y); } \
    template <class A, class B> MYCEL_INLINE double name(A x, B y) { return mycel_##name(x, y); }

// ---- powers and logarithms ----

// exp(x (high + low))
MYCEL_INLINE double mycel_exp_times(double x, double high, double low)
{
    return mycel_exp(x * high, fma(x, low, fma(x, high, -(x * high))));
}
MYCEL_INLINE double mycel_exp2(double x) { return mycel_exp_times(x, 0x1.62e42fefa39efp-1, 0x1.abc9e3b39803fp-56); }
MYCEL_INLINE double mycel_exp10(double x) { return mycel_exp_times(x, 0x1.26bb1bbb55516p1, -0x1.f48ad494ea3e9p-53); }

MYCEL_INLINE double mycel_expm1(double x)
{
    long long k;
    const double part = mycel_exp_part(x < -40 ? -40 : x > 710 ? 710 : x, 0, k), half = mycel_two_to(k - 1);
    return fabs(x) < 0x1p-54 ? x : 2 * fma(part, half, half - 0.5);
}

// log(x) (high + low)
MYCEL_INLINE double mycel_log_times(double x, double high, double low)
{
    double tail;
    const double head = mycel_log_wide(x, tail);
    return mycel_log_limits(x, fma(head, high, fma(head, low, tail * high)));
}
MYCEL_INLINE double mycel_log2(double x) { return mycel_log_times(x, 0x1.71547652b82fep0, 0x1.777d0ffda0d24p-56); }
MYCEL_INLINE double mycel_log10(double x) { return mycel_log_times(x, 0x1.bcb7b1526e50ep-2, 0x1.95355baaafad3p-57); }

MYCEL_INLINE double mycel_log1p(double x)
{
    const double sum = 1 + x, lost = sum >= 2 ? 1 - (sum - x) : x - (sum - 1);
    return sum == 1 ? x : mycel_log_limits(sum, mycel_log(sum) + lost / sum);
}

MYCEL_INLINE double mycel_rsqrt(double x)
{
    return MYCEL_NATIVELY(mycel_link_native_double(MYCEL_NATIVE_RSQRT, x), 1 / sqrt(x));
}

// One step of Newton's method, with an exact residual.
MYCEL_INLINE double mycel_cbrt(double x)
{
    const bool tiny = fabs(x) < 0x1p-900;
    const double size = fabs(tiny ? x * 0x1p162 : x), root = mycel_exp(mycel_log(size) / 3), square = root * root;
    const double better = root - fma(fma(root, root, -square), root, fma(square, root, -size)) / (3 * square);
    return x == 0 || isinf(x) ? x : copysign(tiny ? better * 0x1p-54 : better, x);
}
MYCEL_INLINE double mycel_rcbrt(double x) { return 1 / mycel_cbrt(x); }

MYCEL_INLINE double mycel_hypot(double x, double y)
{
    const bool steep = fabs(y) > fabs(x);
    const double size = fabs(steep ? y : x), scale = size > 0x1p500 ? 0x1p-600 : size < 0x1p-400 ? 0x1p600 : 1;
    const double large = size * scale, small = (steep ? x : y) * scale;
    return isinf(x) || isinf(y) ? INFINITY : sqrt(fma(large, large, small * small)) / scale;
}

MYCEL_MORE(exp2, MYCEL_NATIVELY(MYCEL_APPROXIMATE(EXP2, x), MYCEL_CHOSEN(exp2)))
MYCEL_MORE(exp10, MYCEL_IF_FAST(MYCEL_QUICK_EXP10(x), MYCEL_CHOSEN(exp10)))
MYCEL_EITHER(expm1)
MYCEL_MORE(log2, MYCEL_IF_FAST(MYCEL_APPROXIMATE(LOG2, x),
                               mycel_float_math ? mycel_log2f(x) : (float)(mycel_log(x) * M_LOG2E)))
MYCEL_MORE(log10, MYCEL_IF_FAST(MYCEL_QUICK_LOG10(x),
                                mycel_float_math ? mycel_log10f(x) : (float)(mycel_log(x) * M_LOG10E)))
MYCEL_EITHER(log1p)
MYCEL_MORE(rsqrt, MYCEL_NATIVELY(MYCEL_APPROXIMATE(RSQRT, x), 1 / sqrtf(x)))
MYCEL_WIDENED(cbrt)
MYCEL_WIDENED(rcbrt)
MYCEL_WIDENED_TWO(hypot)

// ---- hyperbolic functions ----

// exp(size) / 2 for a size above 22, where exp(size) alone may overflow.
MYCEL_INLINE double mycel_half_exp(double size) { return mycel_exp(size - 1, 0) * (M_E / 2); }

MYCEL_INLINE double mycel_sinh(double x)
{
    const double above = mycel_expm1(fabs(x));
    return copysign(fabs(x) > 22 ? mycel_half_exp(fabs(x)) : 0.5 * (above + above / (above + 1)), x);
}

MYCEL_INLINE double mycel_cosh(double x)
{
    const double power = mycel_exp(fabs(x));
    return fabs(x) > 22 ? mycel_half_exp(fabs(x)) : 0.5 * (power + 1 / power);
}

MYCEL_INLINE double mycel_asinh(double x)
{
    const double size = fabs(x);
    if (size > 0x1p28) return copysign(mycel_log(size) + M_LN2, x);
    return copysign(mycel_log1p(size + x * x / (1 + sqrt(fma(x, x, 1)))), x);
}

MYCEL_INLINE double mycel_acosh(double x)
{
    const double above = x - 1;
    if (x > 0x1p28) return mycel_log(x) + M_LN2;
    return x < 1 ? NAN : mycel_log1p(above + sqrt(fma(above, above, 2 * above)));
}

MYCEL_INLINE double mycel_atanh(double x)
{
    const double size = fabs(x);
    return size > 1 ? NAN : copysign(0.5 * mycel_log1p(2 * size / (1 - size)), x);
}

MYCEL_EITHER(sinh)
MYCEL_EITHER(cosh)
MYCEL_WIDENED(asinh)
MYCEL_WIDENED(acosh)
MYCEL_WIDENED(atanh)

// ---- angles ----

MYCEL_INLINE double mycel_atan(double x) { return mycel_atan2(x, 1); }
MYCEL_INLINE double mycel_asin(double x) { return mycel_atan2(x, sqrt(fma(-x, x, 1))); }
MYCEL_INLINE double mycel_acos(double x) { return mycel_atan2(sqrt(fma(-x, x, 1)), x); }

// Whole quarter turns go away exactly.
MYCEL_INLINE double mycel_sinpi(double x, int more = 0)
{
    const double turn = x - 2 * rint(0.5 * x), quarters = rint(2 * turn), rest = turn - 0.5 * quarters;
    const double sine = mycel_sin(fma(rest, M_PI, rest * 0x1.1a62633145c07p-53), (int)quarters + more);
    return sine != 0 ? sine : more ? 0 : copysign(0., x);
}
MYCEL_INLINE double mycel_cospi(double x) { return mycel_sinpi(x, 1); }

MYCEL_EITHER(atan)
MYCEL_EITHER(asin)
MYCEL_EITHER(acos)
MYCEL_WIDENED(sinpi)
MYCEL_WIDENED(cospi)
#define MYCEL_BOTH(name, T, sine, cosine) \
    MYCEL_SPARE void name(T x, T *s, T *c) { *s = sine(x), *c = cosine(x); }
MYCEL_BOTH(sincos, double, sin, cos)
MYCEL_BOTH(sincos, float, sin, cos)
MYCEL_BOTH(sincosf, float, sin, cos)
MYCEL_BOTH(sincospi, double, mycel_sinpi, mycel_cospi)
MYCEL_BOTH(sincospi, float, mycel_sinpi, mycel_cospi)
MYCEL_BOTH(sincospif, float, mycel_sinpi, mycel_cospi)

// ---- the error function; both series are Chebyshev fits by mpmath's chebyfit ----

// For sizes up to 1.
MYCEL_INLINE double mycel_erf_near(double x)
{
    return fma(x,
               mycel_series(x * x, 0.1283791670955126, -0.3761263890318375, 0.11283791670954879, -0.026866170645076792,
                            0.0052239776248180145, -0.000854832698083379, 0.0001205533111164271,
                            -1.4925595266831182e-05, 1.6461000484121368e-06, -1.6350312701054695e-07,
                            1.4659775274047436e-08, -1.1372848856791674e-09, 5.957176147748911e-11),
               x);
}

// erfc(|x| sqrt(factor)), by a series for (1 + 2 a) exp(a^2) erfc(a), as Shepherd and Laframboise proposed (1981).
MYCEL_INLINE double mycel_erfc_far(double x, double factor)
{
    const double wide = fabs(x) * sqrt(factor), a = wide > 28 ? 28 : wide;
    const double series = mycel_series(
        (a - 4) / (a + 4), 0.2329951186255525, -0.1396211168405629, 0.01537965210262074, 0.06809705425473732,
        -0.10103906603635213, 0.09373283499679412, -0.06633036581152939, 0.03716751556249286, -0.016197734059115006,
        0.005031969755895426, -0.00075777334141333, -0.00019925550755614952, 0.000150622243948303,
        -2.4403169244974074e-05, -1.1224789135154701e-05, 5.7178872846321855e-06, 3.0135049944875397e-07,
        -8.351619688696847e-07, 6.270727157198311e-08, 1.1534943745754157e-07, -7.71541861441783e-09,
        -1.3670989863347383e-08, -1.8206098680308682e-09);
    const double power = mycel_exp(x * x * -factor, fma(x, x, -(x * x)) * -factor);
    return fma(series, power, power) / (1 + 2 * a);
}

MYCEL_INLINE double mycel_erf(double x)
{
    return fabs(x) < 1 ? mycel_erf_near(x) : copysign(1 - mycel_erfc_far(x, 1), x);
}

MYCEL_INLINE double mycel_erfc(double x, double factor = 1)
{
    if (fabs(x) < 0.5) return 1 - mycel_erf_near(x * sqrt(factor));
    const double tail = mycel_erfc_far(x, factor);
    return x < 0 ? 2 - tail : tail;
}
MYCEL_INLINE double mycel_normcdf(double x) { return 0.5 * mycel_erfc(-x, 0.5); }

MYCEL_EITHER(erf)
MYCEL_WIDENED(erfc)
MYCEL_WIDENED(normcdf)

// ---- exact ----

// Steps down stay 53 bits above the subnormals, so only the last one rounds.
MYCEL_INLINE double mycel_ldexp(double x, int by)
{
    for (int step = 0; step < 2; step++) {
        const int part = by > 1023 ? 1023 : by < -1022 ? -969 : 0;
        x *= mycel_two_to(part), by -= part;
    }
    return x * mycel_two_to(by > 1023 ? 1023 : by < -1022 ? -1022 : by);
}

MYCEL_INLINE double mycel_frexp(double x, int *exponent)
{
    const bool subnormal = fabs(x) < 0x1p-1022, ordinary = x != 0 && isfinite(x);
    const uint64_t bits = __double_as_longlong(subnormal ? x * 0x1p54 : x);
    *exponent = ordinary ? (int)(bits >> 52 & 0x7ff) - (subnormal ? 1076 : 1022) : 0;
    return ordinary ? __longlong_as_double((bits & 0x800fffffffffffff) | 0x3fe0000000000000) : x;
}

// Long division with 50 bits a step. A quotient may be 1 too large, and each rest is exact.
MYCEL_INLINE double mycel_fmod(double x, double y)
{
    double rest = isfinite(x) && fabs(y) > 0 ? fabs(x) : NAN;
    int low, high;
    mycel_frexp(y, &low);
    while (rest >= fabs(y)) {
        mycel_frexp(rest, &high);
        const double divisor = mycel_ldexp(fabs(y), high - low > 50 ? high - low - 50 : 0);
        rest = fma(-trunc(rest / divisor), divisor, rest);
        if (rest < 0) rest += divisor;
    }
    return copysign(rest, x);
}

MYCEL_INLINE double mycel_remainder(double x, double y)
{
    const double size = fabs(y), twice = fabs(mycel_fmod(x, 2 * size));
    const bool odd = twice >= size;
    const double rest = odd ? twice - size : twice;
    const double near = rest > size - rest || (rest == size - rest && odd) ? rest - size : rest;
    return __double_as_longlong(x) < 0 ? -near : near;
}

MYCEL_INLINE double mycel_fdim(double x, double y) { return x <= y ? 0 : x - y; }
MYCEL_INLINE double mycel_nearbyint(double x) { return rint(x); }
MYCEL_INLINE double mycel_logb(double x)
{
    int exponent;
    mycel_frexp(x, &exponent);
    return mycel_log_limits(fabs(x), exponent - 1.);
}

template <class T, class Bits> MYCEL_INLINE T mycel_next_after(T x, T y)
{
    if (x != x || y != y || x == y) return x == y ? y : NAN;
    if (x == 0) return copysign(__builtin_bit_cast(T, (Bits)1), y);
    return __builtin_bit_cast(T, __builtin_bit_cast(Bits, x) + ((x < y) == (x > 0) ? 1 : -1));
}

MYCEL_WIDENED_TWO(fmod)
MYCEL_WIDENED_TWO(remainder)
MYCEL_WIDENED_TWO(fdim)
MYCEL_MORE(nearbyint, rintf(x))
MYCEL_WIDENED(logb)

#define MYCEL_PARTS(T, f, Bits) \
    MYCEL_SPARE_MATH T ldexp##f(T x, int by) { return mycel_ldexp(x, by); } \
    MYCEL_SPARE_MATH T scalbn##f(T x, int by) { return mycel_ldexp(x, by); } \
    MYCEL_SPARE_MATH T frexp##f(T x, int *exponent) { return mycel_frexp(x, exponent); } \
    MYCEL_SPARE_MATH T modf##f(T x, T *whole) { return *whole = trunc(x), copysign(isinf(x) ? 0 : x - *whole, x); } \
    MYCEL_SPARE_MATH T nextafter##f(T x, T y) { return mycel_next_after<T, Bits>(x, y); } \
    MYCEL_SPARE_MATH int ilogb##f(T x) { return x != x ? INT_MIN : (int)mycel_logb(x); } \
    MYCEL_SPARE_MATH long lrint##f(T x) { return rint(x); } \
    MYCEL_SPARE_MATH long lround##f(T x) { return round(x); } \
    MYCEL_SPARE_MATH long long llrint##f(T x) { return rint(x); } \
    MYCEL_SPARE_MATH long long llround##f(T x) { return round(x); }
MYCEL_PARTS(double, , long)
MYCEL_PARTS(float, , int)
MYCEL_PARTS(float, f, int)
template <class T, class = char[__is_integral(T) ? 1 : -1]>
MYCEL_INLINE double ldexp(T x, int by) { return mycel_ldexp(x, by); }
template <class T> MYCEL_INLINE bool signbit(T x) { return x == x && __double_as_longlong(x) < 0; }
MYCEL_SPARE float nanf(const char *) { return NAN; }
MYCEL_SPARE double nan(const char *) { return NAN; }

// ---- the GPUs' quick approximations, which are the ordinary functions unless the kernel is native ----

MYCEL_SPARE float __expf(float x) { return MYCEL_NATIVELY(MYCEL_QUICK_EXP(x), expf(x)); }
MYCEL_SPARE float __exp10f(float x) { return MYCEL_NATIVELY(MYCEL_QUICK_EXP10(x), exp10f(x)); }
MYCEL_SPARE float __logf(float x) { return MYCEL_NATIVELY(MYCEL_QUICK_LOG(x), logf(x)); }
MYCEL_SPARE float __log2f(float x) { return MYCEL_NATIVELY(MYCEL_APPROXIMATE(LOG2, x), log2f(x)); }
MYCEL_SPARE float __log10f(float x) { return MYCEL_NATIVELY(MYCEL_QUICK_LOG10(x), log10f(x)); }
MYCEL_SPARE float __sinf(float x) { return MYCEL_NATIVELY(MYCEL_APPROXIMATE(SIN, x), sinf(x)); }
MYCEL_SPARE float __cosf(float x) { return MYCEL_NATIVELY(MYCEL_APPROXIMATE(COS, x), cosf(x)); }
MYCEL_SPARE float __tanf(float x) { return MYCEL_NATIVELY(MYCEL_QUICK_TAN(x), tanf(x)); }
MYCEL_SPARE float __tanhf(float x) { return tanhf(x); }
MYCEL_SPARE float __powf(float x, float y) { return MYCEL_NATIVELY(MYCEL_QUICK_POW(x, y), powf(x, y)); }
MYCEL_SPARE float __fdividef(float x, float y) { return MYCEL_NATIVELY(MYCEL_APPROXIMATE(QUOTIENT, x, y), x / y); }
MYCEL_SPARE float fdividef(float x, float y) { return MYCEL_IF_FAST(__fdividef(x, y), x / y); }
MYCEL_SPARE float __frsqrt_rn(float x) { return 1 / sqrt((double)x); }
MYCEL_SPARE float __saturatef(float x) { return x > 0 ? x < 1 ? x : 1 : 0; }
MYCEL_BOTH(__sincosf, float, __sinf, __cosf)
