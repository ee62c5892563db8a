// An overload of std::transform for the functions that mycel_host_math.h has overloaded. The library's template can't
// deduce a type from `sqrtf` once that names several functions. Ours needs a conversion, so it gets only such calls.
//
// It waits for both that header and <algorithm>, in either order: a file without <algorithm> may have `using namespace
// std` and its own `transform`.
// clang-format off
#pragma GCC system_header

#if defined(MYCEL_HOST_MATH) && defined(MYCEL_HAS_ALGORITHM) && !defined(MYCEL_HOST_TRANSFORM)
#define MYCEL_HOST_TRANSFORM(Real)                                                                                  \
    template <class mycel_in, class mycel_out>                                                                      \
    mycel_out transform(mycel_in __first, mycel_in __last, mycel_out __to, mycel_host_math::mycel_unary<Real> __op) \
    {                                                                                                               \
        return std::transform(__first, __last, __to, __op.mycel_function);                                          \
    }

extern "C++" {
namespace mycel_host_math {
template <class mycel_real> struct mycel_unary {
    mycel_unary(mycel_real (*__function)(mycel_real)) : mycel_function(__function) {}
    mycel_real (*mycel_function)(mycel_real);
};
}
namespace std {
MYCEL_HOST_TRANSFORM(float)   // If you pass a sqrt or fabs, compile with -DMYCEL_OWN_NAMES
MYCEL_HOST_TRANSFORM(double)  // If you pass a sqrt or fabs, compile with -DMYCEL_OWN_NAMES
}
}
#endif
