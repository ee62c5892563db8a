// The approximations of native.inc for one target. For a native kernel the driver defines MYCEL_NATIVE, and
// MYCEL_FLUSHES if it takes subnormal floats for zeros.

#if defined(MYCEL_NATIVE) && defined(MYCEL_NVIDIA)
#ifdef MYCEL_FLUSHES
#define MYCEL_APPROX ".approx.ftz.f32 "
#else
#define MYCEL_APPROX ".approx.f32 "
#endif
MYCEL_LINK float mycel_link_native_float(int function, float x, float y)
{
    float result;
#define MYCEL_INSTRUCTION(text) MYCEL_ASM(text "%0, %1;" : "=f"(result) : "f"(x)); break
    switch (function) {
    case MYCEL_NATIVE_EXP2: MYCEL_INSTRUCTION("ex2" MYCEL_APPROX);
    case MYCEL_NATIVE_LOG2: MYCEL_INSTRUCTION("lg2" MYCEL_APPROX);
    case MYCEL_NATIVE_SIN: MYCEL_INSTRUCTION("sin" MYCEL_APPROX);
    case MYCEL_NATIVE_COS: MYCEL_INSTRUCTION("cos" MYCEL_APPROX);
    case MYCEL_NATIVE_SQRT: MYCEL_INSTRUCTION("sqrt" MYCEL_APPROX);
    case MYCEL_NATIVE_RSQRT: MYCEL_INSTRUCTION("rsqrt" MYCEL_APPROX);
    case MYCEL_NATIVE_RECIPROCAL: MYCEL_INSTRUCTION("rcp.approx.ftz.f32 ");
    case MYCEL_NATIVE_MIN: return __builtin_fminf(x, y);
    case MYCEL_NATIVE_MAX: return __builtin_fmaxf(x, y);
    default: MYCEL_ASM("div" MYCEL_APPROX "%0, %1, %2;" : "=f"(result) : "f"(x), "f"(y));
    }
    return result;
}
#define MYCEL_RSQRT(x) __nvvm_rsqrt_approx_d(x)
#elif defined(MYCEL_NATIVE) && defined(MYCEL_AMD)
// LLVM gives its own functions of floats the hardware's instruction, and scales subnormal numbers for it.
MYCEL_LINK float mycel_link_native_float(int function, float x, float y)
{
    switch (function) {
    case MYCEL_NATIVE_EXP2: return __builtin_exp2f(x);
    case MYCEL_NATIVE_LOG2: return __builtin_log2f(x);
    case MYCEL_NATIVE_SIN: return __builtin_sinf(x);
    case MYCEL_NATIVE_COS: return __builtin_cosf(x);
    case MYCEL_NATIVE_SQRT: return __builtin_amdgcn_sqrtf(x);
    case MYCEL_NATIVE_RSQRT:
        return __builtin_amdgcn_rsqf(x < 0x1p-126f ? x * 0x1p24f : x) * (x < 0x1p-126f ? 0x1p12f : 1);
    case MYCEL_NATIVE_RECIPROCAL: return __builtin_amdgcn_rcpf(x);
    case MYCEL_NATIVE_MIN: return __builtin_fminf(x, y);
    case MYCEL_NATIVE_MAX: return __builtin_fmaxf(x, y);
    default: return x * __builtin_amdgcn_rcpf(y);
    }
}
#define MYCEL_RSQRT(x) (1 / __builtin_sqrt(x))
#else  // the optimiser removes all calls
MYCEL_LINK float mycel_link_native_float(int, float, float) { __builtin_unreachable(); }
MYCEL_LINK double mycel_link_native_double(int, double, double) { __builtin_unreachable(); }
#endif

#if defined(MYCEL_NATIVE) && defined(MYCEL_GPU)
MYCEL_LINK bool mycel_link_native() { return true; }
MYCEL_LINK double mycel_link_native_double(int function, double x, double y)
{
    if (function == MYCEL_NATIVE_RSQRT) return MYCEL_RSQRT(x);
    return function == MYCEL_NATIVE_MIN ? __builtin_fmin(x, y) : __builtin_fmax(x, y);
}
#ifdef MYCEL_RUNNING_SUMS  // the GPU's own atomics take their place
#undef MYCEL_RUNNING_SUMS
#define MYCEL_NATIVE_SUMS
#endif
#else
MYCEL_LINK bool mycel_link_native() { return false; }
#endif
