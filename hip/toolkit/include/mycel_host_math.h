// Math functions for a file without kernels. NVIDIA's cuComplex.h and cublas_v2.h include math.h, and programs rely on it.
// Each function of that header would clash with a file's own variable, such as `log` or `y1`. So the host's compiler
// gets only those of a norm. Their arguments need a conversion, so the file's own functions and those of math.h win.
// Our other names have a prefix, since files define macros such as `Real`.
// clang-format off
#pragma once
#pragma GCC system_header

#if defined(MYCEL_EXTRA_NAMES)
#include <math.h>
#elif defined(__cplusplus) && !defined(MYCEL_PROGRAM) && !defined(MYCEL_OWN_NAMES) && !defined(_MATH_H)
extern "C++" {
namespace mycel_host_math {
// It takes just the numbers for which math.h chooses its overload for `mycel_real`.
template <class mycel_real> struct mycel_number {
    static float *mycel_choose(float *);
    static long double *mycel_choose(long double *);
    static double *mycel_choose(void *);
    template <class mycel_given, class = decltype(__builtin_fabs(mycel_given()),
                                                  static_cast<mycel_real *>(mycel_choose((mycel_given *)0)))>
    mycel_number(mycel_given x) : mycel_value(x) {}
    mycel_real mycel_value;
};
}

// The parentheses keep a file's function-like macros away. Each name has its own namespace, since -Dsqrt=sqrtf would
// otherwise define a function twice. Some errors print only the outer namespace's name, so it contains the flag.
#define MYCEL_HOST_MATH(name, space, builtin, Real, Given)                                      \
    namespace mycel_unless_MYCEL_OWN_NAMES { namespace space {                                  \
    template <class = void> static inline Real(name)(mycel_host_math::mycel_number<Given> x)    \
    { return builtin(x.mycel_value); }                                                          \
    } }                                                                                         \
    using namespace mycel_unless_MYCEL_OWN_NAMES::space;
#define MYCEL_HOST_OVERLOADS(name)                                                     \
    MYCEL_HOST_MATH(name, mycel_##name, __builtin_##name##f, float, float)             \
    MYCEL_HOST_MATH(name, mycel_##name, __builtin_##name, double, double)              \
    MYCEL_HOST_MATH(name, mycel_##name, __builtin_##name##l, long double, long double) \
    MYCEL_HOST_MATH(name##f, mycel_##name##f, __builtin_##name##f, float, float)       \
    MYCEL_HOST_MATH(name##f, mycel_##name##f, __builtin_##name##f, float, double)

// No function can yield to a variable or a type. The compiler quotes these lines with its error.
MYCEL_HOST_OVERLOADS(fabs)  // If your file has its own, compile it with -DMYCEL_OWN_NAMES
MYCEL_HOST_OVERLOADS(sqrt)  // If your file has its own, compile it with -DMYCEL_OWN_NAMES
}
#include "mycel_host_transform.h"
#endif
