// Math functions of floats that use no doubles, which gaming cards run at a 64th of the speed. They have fixed bits as
// those of math.inc, but larger errors (docs/kernels.md). MYCEL_FLOAT_MATH chooses them. The short
// series are those of Cephes (S. L. Moshier).

#ifdef MYCEL_FLOAT_MATH
constexpr bool mycel_float_math = true;
#else
constexpr bool mycel_float_math = false;
#endif

#define MYCEL_ROUNDER_F  0x1.8p23f
#define MYCEL_LN2_HIGH_F 0x1.62e4p-1f
#define MYCEL_LN2_LOW_F  0x1.7f7d1cp-20f

MYCEL_INLINE float mycel_seriesf(float, float last) { return last; }
template <class... C> MYCEL_INLINE float mycel_seriesf(float x, float first, float next, C... rest)
{
    return fmaf(mycel_seriesf(x, next, rest...), x, first);
}

// ---- powers ----

MYCEL_INLINE float mycel_two_tof(int k) { return __int_as_float((k + 127) << 23); }

// exp(x + tail) = 2^k (1 + result)
MYCEL_INLINE float mycel_exp_partf(float x, float tail, int &k)
{
    const float t = fmaf(x, 0x1.715476p0f, MYCEL_ROUNDER_F), n = t - MYCEL_ROUNDER_F;
    const float high = fmaf(n, -MYCEL_LN2_HIGH_F, x), low = fmaf(n, -MYCEL_LN2_LOW_F, tail), r = high + low;
    k = __float_as_int(t) - __float_as_int(MYCEL_ROUNDER_F);
    const float p = mycel_seriesf(r, 5.0000001201e-1f, 1.6666665459e-1f, 4.1665795894e-2f, 8.3334519073e-3f,
                                  1.3981999507e-3f, 1.9875691500e-4f);
    return high + fmaf(p, r * r, low);
}

MYCEL_INLINE float mycel_expf(float x, float tail)
{
    int k;
    const float part = mycel_exp_partf(x < -105 ? -105 : x > 89 ? 89 : x, fabsf(x) <= 105 ? tail : 0, k);
    return (1 + part) * mycel_two_tof(k >> 1) * mycel_two_tof(k - (k >> 1));
}

// exp(x (high + low))
MYCEL_INLINE float mycel_exp_timesf(float x, float high, float low)
{
    return mycel_expf(x * high, fmaf(x, low, fmaf(x, high, -(x * high))));
}
MYCEL_INLINE float mycel_exp2f(float x) { return mycel_exp_timesf(x, 0x1.62e43p-1f, -0x1.05c61p-29f); }
MYCEL_INLINE float mycel_exp10f(float x) { return mycel_exp_timesf(x, 0x1.26bb1cp1f, -0x1.12aabap-25f); }

MYCEL_INLINE float mycel_expm1f(float x)
{
    int k;
    const float part = mycel_exp_partf(x < -20 ? -20 : x > 89 ? 89 : x, 0, k), half = mycel_two_tof(k - 1);
    return fabsf(x) < 0x1p-25f ? x : 2 * fmaf(part, half, half - 0.5f);
}

MYCEL_INLINE float mycel_tanhf(float x)
{
    const float above = mycel_expm1f(2 * (fabsf(x) > 10 ? 10 : fabsf(x)));
    return copysignf(above / (above + 2), x);
}

// exp(size) / 2 for a size above 9, where exp(size) alone may overflow.
MYCEL_INLINE float mycel_half_expf(float size) { return mycel_expf(size - MYCEL_LN2_HIGH_F, -MYCEL_LN2_LOW_F); }

MYCEL_INLINE float mycel_sinhf(float x)
{
    const float above = mycel_expm1f(fabsf(x));
    return copysignf(fabsf(x) > 64 ? mycel_half_expf(fabsf(x)) : 0.5f * (above + above / (above + 1)), x);
}

MYCEL_INLINE float mycel_coshf(float x)
{
    const float power = mycel_expf(fabsf(x), 0);
    return fabsf(x) > 65 ? mycel_half_expf(fabsf(x)) : 0.5f * (power + 1 / power);
}

// ---- logarithms ----

// In two floats: e ln 2 + 2 s + 2/3 s^3 + .. with x = 2^e (1 + f) and s = f / (2 + f).
MYCEL_INLINE float mycel_log_widef(float x, float &low)
{
    const bool subnormal = x < 0x1p-126f;
    const int bits = __float_as_int(subnormal ? x * 0x1p25f : x), shift = (bits - 0x3f3504f3) >> 23;
    const float e = shift - (subnormal ? 25 : 0), f = __int_as_float(bits - (shift << 23)) - 1;
    const float d = 2 + f, s = f / d, s_low = fmaf(-s, f - (d - 2), fmaf(-s, d, f)) / d;
    const float z = s * s, cube = z * s, cube_low = fmaf(fmaf(s, s, -z), s, fmaf(z, s, -cube));
    const float third = cube * (2.f / 3);
    const float third_low = fmaf(cube_low, 2.f / 3, fmaf(cube, -0x1.555556p-26f, fmaf(cube, 2.f / 3, -third)));
    const float p = mycel_seriesf(z, 2.f / 5, 2.f / 7, 2.f / 9, 2.f / 11, 2.f / 13);
    const float whole = e * MYCEL_LN2_HIGH_F, first = whole + 2 * s, second = first + third;
    const float small = fmaf(2 * s_low, 1 + z, fmaf(e, MYCEL_LN2_LOW_F, third_low));
    const float rest = fmaf(cube * z, p, (whole - first + 2 * s) + (first - second + third) + small);
    const float high = second + rest;
    low = second - high + rest;
    return high;
}

// log(x) (high + low)
MYCEL_INLINE float mycel_log_timesf(float x, float high, float low)
{
    float tail;
    const float head = mycel_log_widef(x, tail);
    return mycel_log_limits(x, fmaf(head, high, fmaf(head, low, tail * high)));
}
MYCEL_INLINE float mycel_log2f(float x) { return mycel_log_timesf(x, 0x1.715476p0f, 0x1.4ae0cp-26f); }
MYCEL_INLINE float mycel_log10f(float x) { return mycel_log_timesf(x, 0x1.bcb7b2p-2f, -0x1.5b235ep-27f); }

MYCEL_INLINE float mycel_log1pf(float x)
{
    const float sum = 1 + x, lost = sum >= 2 ? 1 - (sum - x) : x - (sum - 1);
    return sum == 1 ? x : mycel_log_limits(sum, polynomial_log(sum) + lost / sum);
}

MYCEL_INLINE float mycel_powf(float x, float y)
{
    float low;
    const float size = fabsf(x), high = mycel_log_limits(size, mycel_log_widef(size, low)), product = y * high;
    const float power = mycel_expf(product, fmaf(y, low, fmaf(y, high, -product)));
    const bool whole = y == rintf(y), odd = whole && 0.5f * y != rintf(0.5f * y);
    if (y == 0 || x == 1 || (x == -1 && isinf(y))) return 1;
    return x < 0 && x > -INFINITY && !whole ? NAN : odd ? copysignf(power, x) : power;
}

// ---- angles ----

// Of the rest after taking away quarter turns. Three floats of pi / 2 are enough up to 2^16; beyond, doubles do it.
MYCEL_INLINE unsigned mycel_turnf(float x, float &sine, float &cosine)
{
    if (__builtin_expect(fabsf(x) > 0x1p16f, 0)) {
        double s, c;
        const unsigned quarters = mycel_turn(x, s, c);
        return sine = s, cosine = c, quarters;
    }
    const float t = fmaf(x, 0x1.45f306p-1f, MYCEL_ROUNDER_F), n = t - MYCEL_ROUNDER_F;
    const float r = fmaf(n, 0x1.ee59dap-50f, fmaf(n, 0x1.777a5cp-25f, fmaf(n, -0x1.921fb6p0f, x))), z = r * r;
    sine = x == 0 ? x : fmaf(mycel_seriesf(z, -1.6666654611e-1f, 8.3321608736e-3f, -1.9515295891e-4f), z * r, r);
    cosine = mycel_seriesf(z, 1.f, -0.5f, 4.166664568298827e-2f, -1.388731625493765e-3f, 2.443315711809948e-5f);
    return __float_as_int(t);
}

MYCEL_INLINE float mycel_sinf(float x, unsigned quarters = 0)
{
    float sine, cosine;
    quarters += mycel_turnf(x, sine, cosine);
    const float size = quarters & 1 ? cosine : sine;
    return quarters & 2 ? -size : size;
}
MYCEL_INLINE float mycel_cosf(float x) { return mycel_sinf(x, 1); }

MYCEL_INLINE float mycel_tanf(float x)
{
    float sine, cosine;
    const bool odd = mycel_turnf(x, sine, cosine) & 1;
    return (odd ? -cosine : sine) / (odd ? sine : cosine);
}

// The angle is a number of eighth turns, plus or minus the arc tangent of at most sqrt(2) - 1.
MYCEL_INLINE float mycel_atan2f(float y, float x)
{
    const bool steep = fabsf(y) > fabsf(x), behind = __float_as_int(x) < 0;
    const float small = steep ? fabsf(x) : fabsf(y), large = steep ? fabsf(y) : fabsf(x);
    const float q = large == 0 ? 0 : small == large ? 1 : small / large;
    const bool far = q > 0.41421356f;
    const float t = far ? (q - 1) / (q + 1) : q, z = t * t;
    const float p = mycel_seriesf(z, 3.33329491539e-1f, -1.99777106478e-1f, 1.38776856032e-1f, -8.05374449538e-2f);
    const float sign = steep != behind ? -1 : 1, eighths = (steep ? 2 : behind ? 4 : 0) + (far ? sign : 0);
    const float rest = fmaf(sign * t, -z * p, eighths * -0x1.777a5cp-26f) + sign * t;
    return x != x || y != y ? NAN : copysignf(fmaf(eighths, 0x1.921fb6p-1f, rest), y);
}
MYCEL_INLINE float mycel_atanf(float x) { return mycel_atan2f(x, 1); }
MYCEL_INLINE float mycel_asinf(float x) { return mycel_atan2f(x, sqrtf(fmaf(-x, x, 1))); }
MYCEL_INLINE float mycel_acosf(float x) { return mycel_atan2f(sqrtf(fmaf(-x, x, 1)), x); }

// ---- the error function, by the first terms of the series of functions.inc ----

MYCEL_INLINE float mycel_erff(float x)
{
    const float a = fabsf(x) > 4 ? 4 : fabsf(x);
    const float near = mycel_seriesf(x * x, 0.12837917f, -0.37612639f, 0.11283792f, -0.026866171f, 0.0052239776f,
                                     -0.0008548327f, 0.00012055331f, -1.4925595e-05f, 1.6461e-06f, -1.5e-07f);
    const float far = mycel_seriesf((a - 4) / (a + 4), 0.23299512f, -0.13962112f, 0.015379652f, 0.068097054f,
                                    -0.10103907f, 0.093732835f, -0.066330366f, 0.037167516f, -0.016197734f,
                                    0.0050319698f, -0.00075777334f, -0.00019925551f, 0.00015062224f, -2.4403169e-05f);
    const float power = polynomial_exp(-a * a);
    return a < 1 ? fmaf(x, near, x) : copysignf(1 - fmaf(far, power, power) / (1 + 2 * a), x);
}
