// Further distributions of cuRAND's and hipRAND's device half. random.inc includes this file.
#pragma once
#pragma GCC system_header

// The vendors' headers bring the host's half along.
#ifdef MYCEL_HIP
#include <hiprand/hiprand.h>
#else
#include <curand.h>
#endif

#ifdef MYCEL_WHOLE
#define MYCEL_LOG_NORMALS(name, suffix, Real)                                                        \
    MYCEL_DRAWS Real##2 name##_log_normal2##suffix(State *s, Real mean, Real deviation)              \
    {                                                                                                \
        const Real##2 normal = mycel_normal2##suffix(s);                                             \
        return {exp(mean + deviation * normal.x), exp(mean + deviation * normal.y)};                 \
    }
#define MYCEL_DRAWS_TWICE(Result, name, of_two)                                                      \
    template <class State, class... Shape> MYCEL_INLINE Result name(State *s, Shape... shape)        \
    {                                                                                                \
        const auto first = of_two(s, shape...), second = of_two(s, shape...);                        \
        return {first.x, first.y, second.x, second.y};                                               \
    }
#define MYCEL_WIDE_DISTRIBUTIONS(name)                                                               \
    MYCEL_LOG_NORMALS(name, , float)                                                                 \
    MYCEL_LOG_NORMALS(name, _double, double)                                                         \
    MYCEL_DRAWS_TWICE(float4, name##_log_normal4, name##_log_normal2)                                \
    MYCEL_DRAWS_TWICE(double4, name##_log_normal4_double, name##_log_normal2_double)                 \
    MYCEL_DRAWS_TWICE(double4, name##_normal4_double, name##_normal2_double)                         \
    MYCEL_DRAWS_TWICE(double4, name##_uniform4_double, name##_uniform2_double)
MYCEL_WIDE_DISTRIBUTIONS(curand)
MYCEL_WIDE_DISTRIBUTIONS(hiprand)
#endif
