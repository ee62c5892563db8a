// Arithmetic and conversions that round down, up or towards zero. Each takes the nearest result, finds the sign of its
// error exactly, and steps to the neighbour if needed. So no device changes its rounding mode.
#pragma once
#pragma GCC system_header

enum mycel_direction { mycel_rd, mycel_ru, mycel_rz };

// `error` has the sign of the exact result minus `near`. NaN counts as 0.
template <class T> MYCEL_INLINE T mycel_directed(mycel_direction way, T near, double error)
{
    const bool goes_down = way == mycel_rd || (way == mycel_rz && near > 0);
    const bool goes_up = way == mycel_ru || (way == mycel_rz && near < 0);
    if (goes_down && error < 0) return nextafter(near, (T)-INFINITY);
    return goes_up && error > 0 ? nextafter(near, (T)INFINITY) : near;
}

// Rounding twice in one direction equals rounding once, so floats go through doubles.
MYCEL_INLINE float mycel_directed_float(mycel_direction way, double x) { return mycel_directed(way, (float)x, x - (float)x); }

MYCEL_INLINE double mycel_directed_sum(mycel_direction way, double a, double b)
{
    const double sum = a + b;
    if (sum == 0 && way == mycel_rd) return __longlong_as_double((__double_as_longlong(a) | __double_as_longlong(b)) & LLONG_MIN);
    return mycel_directed(way, sum, fabs(a) >= fabs(b) ? b - (sum - a) : a - (sum - b));
}

// A number with the sign of a b - c. It is scaled, since the difference itself may underflow.
MYCEL_INLINE double mycel_product_excess(double a, double b, double c)
{
    int of_a, of_b;
    if (a == 0 || b == 0) return a * b - c;
    if (isinf(a) || isinf(b)) return a * b - c;
    const double first = mycel_frexp(a, &of_a), second = mycel_frexp(b, &of_b);
    return fma(first, second, -mycel_ldexp(c, -of_a - of_b));
}
MYCEL_INLINE double mycel_directed_quotient(mycel_direction way, double a, double b)
{
    const double excess = mycel_product_excess(a / b, b, a);
    return mycel_directed(way, a / b, b < 0 ? excess : -excess);
}

#define MYCEL_DIRECTED_PAIR(name, way, value)                                  \
    MYCEL_SPARE double __d##name##_##way(double a, double b) { return value; } \
    MYCEL_SPARE float __f##name##_##way(float a, float b) { return mycel_directed_float(mycel_##way, __d##name##_##way(a, b)); }
#define MYCEL_DIRECTED_ONE(name, way, value)                         \
    MYCEL_SPARE double __d##name##_##way(double a) { return value; } \
    MYCEL_SPARE float __f##name##_##way(float a) { return mycel_directed_float(mycel_##way, __d##name##_##way(a)); }
#define MYCEL_DIRECTED_LONG(name, way, T)                                                                                        \
    MYCEL_SPARE double __##name##2double_##way(T x) { return x ? __dadd_##way((x >> 32) * 0x1p32, (unsigned)x) : 0; }           \
    MYCEL_SPARE float __##name##2float_##way(T x) { return mycel_directed_float(mycel_##way, __##name##2double_##way(x)); }
#define MYCEL_DIRECTED(way)                                                                                                      \
    MYCEL_DIRECTED_PAIR(add, way, mycel_directed_sum(mycel_##way, a, b))                                                         \
    MYCEL_DIRECTED_PAIR(sub, way, mycel_directed_sum(mycel_##way, a, -b))                                                        \
    MYCEL_DIRECTED_PAIR(mul, way, mycel_directed(mycel_##way, a * b, mycel_product_excess(a, b, a * b)))                         \
    MYCEL_DIRECTED_PAIR(div, way, mycel_directed_quotient(mycel_##way, a, b))                                                    \
    MYCEL_DIRECTED_ONE(rcp, way, mycel_directed_quotient(mycel_##way, 1, a))                                                     \
    MYCEL_DIRECTED_ONE(sqrt, way, mycel_directed(mycel_##way, sqrt(a), -mycel_product_excess(sqrt(a), sqrt(a), a)))              \
    MYCEL_DIRECTED_LONG(ll, way, long long)                                                                                      \
    MYCEL_DIRECTED_LONG(ull, way, unsigned long long)                                                                            \
    MYCEL_SPARE float __double2float_##way(double x) { return mycel_directed_float(mycel_##way, x); }                            \
    MYCEL_SPARE float __int2float_##way(int x) { return __double2float_##way(x); }                                               \
    MYCEL_SPARE float __uint2float_##way(unsigned x) { return __double2float_##way(x); }                                         \
    MYCEL_SPARE float __fmaf_##way(float a, float b, float c) { return __double2float_##way(__dadd_##way((double)a * b, c)); }   \
    MYCEL_SPARE float __fmaf_ieee_##way(float a, float b, float c) { return __fmaf_##way(a, b, c); }
MYCEL_DIRECTED(rd)
MYCEL_DIRECTED(ru)
MYCEL_DIRECTED(rz)
MYCEL_SPARE float __fmaf_ieee_rn(float a, float b, float c) { return fmaf(a, b, c); }

#define MYCEL_FLOAT_PAIRS(way)                                                                                                 \
    MYCEL_SPARE float2 __fadd2_##way(float2 a, float2 b) { return {__fadd_##way(a.x, b.x), __fadd_##way(a.y, b.y)}; }          \
    MYCEL_SPARE float2 __fmul2_##way(float2 a, float2 b) { return {__fmul_##way(a.x, b.x), __fmul_##way(a.y, b.y)}; }          \
    MYCEL_SPARE float2 __ffma2_##way(float2 a, float2 b, float2 c) { return {__fmaf_##way(a.x, b.x, c.x), __fmaf_##way(a.y, b.y, c.y)}; }
MYCEL_FLOAT_PAIRS(rn) MYCEL_FLOAT_PAIRS(rd) MYCEL_FLOAT_PAIRS(ru) MYCEL_FLOAT_PAIRS(rz)
