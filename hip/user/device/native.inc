// Native arithmetic (`--native`): math functions that use a GPU's own approximations (native_link.inc). They serve only
// a file that compiles whole. Processors, and GPUs that run an exact kernel, take the ordinary functions.
//
// The driver defines MYCEL_NATIVE, and for the vendors' flags MYCEL_FAST_MATH and MYCEL_FAST_SQRT.

#if defined(MYCEL_NATIVE) && defined(MYCEL_WHOLE)
#define MYCEL_NATIVELY(native, exact) (mycel_link_native() ? (native) : (exact))

extern "C" __device__ bool mycel_link_native();
extern "C" __device__ float mycel_link_native_float(int function, float x, float y = 0);
extern "C" __device__ double mycel_link_native_double(int function, double x, double y = 0);
#define MYCEL_APPROXIMATE(name, ...) mycel_link_native_float(MYCEL_NATIVE_##name, __VA_ARGS__)

// The rest of x, which the product's rounding has lost, corrects the power.
MYCEL_INLINE float mycel_native_expf(float x)
{
    const float exponent = x * 0x1.715476p0f, power = MYCEL_APPROXIMATE(EXP2, exponent);
    const float rest = __builtin_fmaf(exponent, 0x1.05c61p-29f, __builtin_fmaf(exponent, -0x1.62e43p-1f, x));
    return exponent > -150 && exponent < 128 ? __builtin_fmaf(power, rest, power) : power;
}

// Below 0.625, it is the series of Cephes (S. L. Moshier).
MYCEL_INLINE float mycel_native_tanhf(float x)
{
    const float size = __builtin_fabsf(x), z = x * x;
    const float power = MYCEL_APPROXIMATE(EXP2, size * 0x1.715476p1f);
    const float far = __builtin_fmaf(MYCEL_APPROXIMATE(RECIPROCAL, power + 1), -2, 1);
    float series = __builtin_fmaf(-5.70498872745e-3f, z, 2.06390887954e-2f);
    series = __builtin_fmaf(__builtin_fmaf(series, z, -5.37397155531e-2f), z, 1.33314422036e-1f);
    series = __builtin_fmaf(series, z, -3.33332819422e-1f) * z;
    return __builtin_copysignf(size < 0.625f ? __builtin_fmaf(series, size, size) : far, x);
}
#else
#define MYCEL_NATIVELY(native, exact) (exact)
#endif

// The vendors' quick functions, such as __expf.
#define MYCEL_QUICK_EXP(x)    MYCEL_APPROXIMATE(EXP2, (x) * 0x1.715476p0f)
#define MYCEL_QUICK_EXP10(x)  MYCEL_APPROXIMATE(EXP2, (x) * 0x1.a934fp1f)
#define MYCEL_QUICK_LOG(x)    (MYCEL_APPROXIMATE(LOG2, x) * 0x1.62e43p-1f)
#define MYCEL_QUICK_LOG10(x)  (MYCEL_APPROXIMATE(LOG2, x) * 0x1.344136p-2f)
#define MYCEL_QUICK_TAN(x)    MYCEL_APPROXIMATE(QUOTIENT, MYCEL_APPROXIMATE(SIN, x), MYCEL_APPROXIMATE(COS, x))
#define MYCEL_QUICK_POW(x, y) MYCEL_APPROXIMATE(EXP2, (y) * MYCEL_APPROXIMATE(LOG2, x))

// With --use_fast_math, the ordinary names stand for them.
#ifdef MYCEL_FAST_MATH
#define MYCEL_IF_FAST(quick, usual) MYCEL_NATIVELY(quick, usual)
#else
#define MYCEL_IF_FAST(quick, usual) (usual)
#endif
#ifdef MYCEL_FAST_SQRT
#define MYCEL_SQRTF(x) MYCEL_NATIVELY(MYCEL_APPROXIMATE(SQRT, x), __builtin_sqrtf(x))
#else
#define MYCEL_SQRTF(x) __builtin_sqrtf(x)
#endif
