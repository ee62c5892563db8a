// Special functions: inverse error functions, gamma, Bessel functions and norms. In kernels they are built on the functions
// of math.inc, so all devices give the same bits. Floats go through doubles. The fitted series are by mpmath's chebyfit.
#pragma once
#pragma GCC system_header

// Horner's rule; the constant term comes first.
MYCEL_ANYWHERE double mycel_horner(double, double last) { return last; }
template <class... C> MYCEL_ANYWHERE double mycel_horner(double x, double first, double next, C... rest)
{
    return __builtin_fma(mycel_horner(x, next, rest...), x, first);
}

// ---- error functions ----

// erfinv(x) / x as a function of 1 - x^2, as Giles proposed (2011).
MYCEL_ANYWHERE double mycel_erfinv_ratio(double rest)
{
    if (!(rest > 0)) return rest == 0 ? INFINITY : NAN;
    const double w = -log(rest), root = sqrt(w);
    if (w < 6.25) return mycel_horner(w - 3.125,
        1.6536545626831027, 0.24015818242558834, -0.006033670871426851, -0.0007407025341546431, 0.00018673420801981186,
        -1.3882523393957483e-05, -1.3654691758785656e-06, 4.23478816822246e-07, -2.907039127564132e-08,
        -4.1126604371632185e-09, 1.051223377050429e-09, -5.414303283919504e-11, -1.2978805369932565e-11,
        2.6305268312595183e-12, -8.07192593899004e-14, -4.0020031087558496e-14, 6.521333511502239e-15,
        -3.94018812230432e-17, -1.2215637192404172e-16, 1.5510787009902526e-17, 6.075050702072414e-19,
        -3.4734793888538036e-19, 1.999259988861535e-20, 3.194015548136271e-21, -3.5932028927020693e-22);
    if (w < 25) return mycel_horner(root - 3.75,
        3.5875041872852242, 1.0086776396099644, 0.002054444639931145, -0.0012866869044234977, 0.000544640014798093,
        -0.00026557663734692383, 0.0001595358291445332, -9.572784696318145e-05, 4.7297598153456695e-05,
        -1.6038074180074418e-05, 1.56360386928582e-06, 2.1458842358795723e-06, -1.6163921013776978e-06,
        5.603929185863881e-07, -4.016829142694743e-08, -6.621753025416574e-08, 3.8885903321505993e-08,
        -9.683808716970492e-09, -3.0130863992219876e-10, 1.283633253268953e-09, -6.313986301965717e-10,
        1.5510233984307297e-10, 2.4747768593045288e-11, -2.7739432523833146e-11, 4.0240923101636835e-12,
        5.350041864652339e-13);
    return root * mycel_horner(1 / sqrt(root) - 0.3125,
        0.9894552681934901, -0.10463755228499495, -0.30861792822667183, -0.04208234596815664, 0.9337468675261049,
        0.519720950352016, -0.7240072260999699, -0.5509578634428216, -1.0793754157429905, 1.46161503328522,
        1.2918234959322643, 1.597227744772559, -8.003805901948999, 56.76845339080324, 393.36722305178796,
        -5508.60735215126, -44503.32510635767, 333206.37095519475, 3027665.020805527, -10254719.326631151,
        -117687573.92888325, 58425670.701116875, 2025711109.9478836, 3380892628.0171833);
}
MYCEL_ANYWHERE double mycel_erfinv(double x) { return x * mycel_erfinv_ratio(__builtin_fma(-x, x, 1)); }
MYCEL_ANYWHERE double mycel_erfcinv(double x) { return (1 - x) * mycel_erfinv_ratio(x * (2 - x)); }
MYCEL_ANYWHERE double mycel_normcdfinv(double x) { return 0 - M_SQRT2 * mycel_erfcinv(2 * x); }

// erfc underflows beyond 26, where the asymptotic series is exact to the last bit.
MYCEL_ANYWHERE double mycel_erfcx(double x)
{
    if (x > 26) return M_2_SQRTPI / 2 * mycel_horner(-0.5 / (x * x), 1., 1., 3., 15., 105., 945., 10395., 135135.) / x;
    const double near = exp(x * x) * erfc(x);
    return near == INFINITY ? near : __builtin_fma(near, __builtin_fma(x, x, -(x * x)), near);
}

// ---- gamma ----

// lgamma(2 + t), for a size up to 1/2.
MYCEL_INLINE double mycel_lgamma_near_two(double t)
{
    return t * mycel_horner(t,
        0.42278433509846713, 0.3224670334241132, -0.06735230105319563, 0.02058080842778338, -0.007385551028935545,
        0.002890510330865901, -0.0011927539009983087, 0.0005096695196526673, -0.00022315497746292723,
        9.945761692157133e-05, -4.4923727564247656e-05, 2.050601970174762e-05, -9.45628851510172e-06,
        4.3828545383846665e-06, -1.9743106888421067e-06, 9.242852225162277e-07, -5.811277768921246e-07,
        2.7475390051909663e-07);
}

// Stirling's series: lgamma(x) - ((x - 1/2) log(x) - x + log(2 pi) / 2), from 12 on.
MYCEL_INLINE double mycel_stirling(double x)
{
    return mycel_horner(1 / (x * x), 1. / 12, -1. / 360, 1. / 1260, -1. / 1680, 1. / 1188, -691. / 360360, 1. / 156) / x;
}

// The product of the factors between gamma(x) and gamma(2 + x - rint(x)), for a size below 12.
MYCEL_INLINE double mycel_gamma_steps(double x)
{
    const int whole = rint(x);
    double product = 1;
    for (int k = 1; k <= whole - 2; k++) product *= x - k;
    for (int k = 0; k < 2 - whole; k++) product *= x + k;
    return product;
}

MYCEL_INLINE double mycel_lgamma(double x)
{
    const double size = fabs(x);
    if (size < 12) {
        const double steps = log(fabs(mycel_gamma_steps(x)));
        return mycel_lgamma_near_two(x - rint(x)) + (x < 2 ? -steps : steps);
    }
    if (x == INFINITY || (x < 0 && x == rint(x))) return INFINITY;
    const double positive = fma(size - 0.5, log(size) - 1, 0.4189385332046727 + mycel_stirling(size));
    return x > 0 ? positive : log(M_PI / fabs(x * mycel_sinpi(x))) - positive;
}

MYCEL_INLINE double mycel_tgamma(double x)
{
    if (x < 0 && x == rint(x)) return NAN;
    const double size = fabs(x) > 200 ? 200 : fabs(x);
    const bool is_exact_factorial = x == rint(x) && size <= 23;
    if (size < 12 || is_exact_factorial) {
        const double near = exp(mycel_lgamma_near_two(x - rint(x))), steps = mycel_gamma_steps(x);
        if (x == 0) return 1 / x;
        return x < 2 ? near / steps : near * steps;
    }
    // gamma(size) = root * rest, and neither factor overflows.
    const double root = pow(size, 0.5 * size - 0.25), rest = root * exp(-size) * exp(0.9189385332046728 + mycel_stirling(size));
    return x > 0 ? root * rest : M_PI / (size * mycel_sinpi(x) * rest) / root;
}

// ---- Bessel functions. The formulas are those of Abramowitz and Stegun, chapter 9 ----

struct mycel_bessel {
    double first[2], second[2];  // J and Y of the orders 0 and 1
    double asked;                // J of the given order; only from mycel_bessel_near
};

// Miller's backward recurrence, which also sums Neumann's series for Y. x is at least 0.
MYCEL_INLINE mycel_bessel mycel_bessel_near(double x, long order)
{
    const double logarithm = log(x) - 0.11593151565841245;  // log(x / 2) + Euler's constant
    if (x < 0x1p-32) {
        double power = 1;
        for (long k = 1; k <= order && power != 0; k++) power *= x / (2 * k);
        return {{1, x / 2}, {M_2_PI * logarithm, -M_2_PI / x}, power};
    }
    const double turn = fmax(x, (double)order);
    double above = 0, here = 1, total = 0, even = 0, odd = 0, asked = 0;
    for (long k = turn + 16 + 6 * sqrt(turn); k > 0; k--) {
        const double signed_here = k & 2 ? -here : here, below = fma(2 * k / x, here, -above);
        if (k == order) asked = here;
        if (k % 2 == 0) {
            total += 2 * here;
            even += signed_here / k;
        } else if (k > 1) {
            odd += signed_here * k / ((double)k * k - 1);
        }
        const double scale = fabs(below) > 0x1p500 ? 0x1p-500 : 1;
        above = here * scale;
        here = below * scale;
        total *= scale;
        even *= scale;
        odd *= scale;
        asked *= scale;
    }
    total += here;
    const double zeroth = here / total, first = above / total;
    return {{zeroth, first},
            {M_2_PI * (logarithm * zeroth - 4 * even / total), M_2_PI * ((logarithm - 1) * first - zeroth / x - 4 * odd / total)},
            asked / total};
}

// The ratio of the terms k and k - 1 in Hankel's expansions.
MYCEL_INLINE double mycel_hankel_ratio(int order, int k, double x) { return (4 * order - (2 * k - 1) * (2 * k - 1)) / (8 * k * x); }

MYCEL_INLINE mycel_bessel mycel_bessel_of(double x)
{
    if (x < 25) return mycel_bessel_near(x, 0);
    mycel_bessel all = {};
    if (x == INFINITY) return all;
    const double sum = sin(x) + cos(x), difference = sin(x) - cos(x), root = sqrt(M_PI * x);
    for (int order = 0; order < 2; order++) {
        double p = 1, q = 0;
        for (int k = 22; k > 0; k--) {
            const double ratio = mycel_hankel_ratio(order, k, x), next_q = p * ratio;
            p = 1 - q * ratio;
            q = next_q;
        }
        const double cosine = order ? difference : sum, sine = order ? -sum : difference;
        all.first[order] = (p * cosine - q * sine) / root;
        all.second[order] = (p * sine + q * cosine) / root;
    }
    return all;
}

MYCEL_INLINE double mycel_bessel_upwards(const double (&start)[2], int order, double x)
{
    double below = start[0], here = start[1];
    for (int k = 1; k < order && isfinite(here); k++) {
        const double above = fma(2. * k / x, here, -below);
        below = here;
        here = above;
    }
    return order ? here : below;
}

// A negative order gives NaN, as in CUDA.
MYCEL_INLINE double mycel_jn(int order, double x)
{
    if (order < 0) return NAN;
    const double size = fabs(x);
    const double value = order > size ? mycel_bessel_near(size, order).asked : mycel_bessel_upwards(mycel_bessel_of(size).first, order, size);
    return order % 2 && __double_as_longlong(x) < 0 ? -value : value;
}
MYCEL_INLINE double mycel_yn(int order, double x)
{
    return order < 0 || x < 0 ? NAN : mycel_bessel_upwards(mycel_bessel_of(fabs(x)).second, order, x);
}

// I of the order 0 or 1.
MYCEL_INLINE double mycel_modified_bessel(int order, double x)
{
    const double size = fabs(x) > 720 ? 720 : fabs(x), half = size / 2;
    double sum = 1;
    if (size < 20) {
        for (int k = 38; k > 0; k--) sum = fma(sum * half / (k * (k + order)), half, 1);
        return order ? sum * x / 2 : sum;
    }
    for (int k = 28; k > 0; k--) sum = fma(-sum, mycel_hankel_ratio(order, k, size), 1);
    return copysign(exp(half) * sum / sqrt(2 * M_PI * size) * exp(half), order ? x : 1);
}

// ---- norms. A power of 2 scales the numbers, so that no square overflows or vanishes ----

template <class T> MYCEL_ANYWHERE double mycel_norm(int count, const T *numbers, bool is_reciprocal)
{
    double largest = 0, scale = 1, sum = 0;
    for (int k = 0; k < count; k++) largest = fmax(largest, __builtin_fabs(numbers[k]));
    if (largest > 0x1p400) scale = 0x1p-600;
    if (largest < 0x1p-400) scale = 0x1p600;
    for (int k = 0; k < count; k++) sum = __builtin_fma(numbers[k] * scale, numbers[k] * scale, sum);
    const double root = largest == INFINITY ? largest : sqrt(sum);
    return is_reciprocal ? scale / root : root / scale;
}
template <class... T> MYCEL_ANYWHERE double mycel_norm_of(bool is_reciprocal, T... numbers)
{
    const double all[] = {numbers...};
    return mycel_norm(sizeof...(T), all, is_reciprocal);
}

// ---- exact ----

// Stores the quotient's sign and its three lowest bits.
MYCEL_INLINE double mycel_remquo(double x, double y, int *quotient)
{
    const double part = mycel_fmod(x, 8 * y), rest = mycel_remainder(part, y);
    *quotient = (int)rint(part / y - rest / y) % 8;
    return rest;
}
MYCEL_INLINE double mycel_scalbln(double x, long by) { return mycel_ldexp(x, min(max(by, -4096l), 4096l)); }
