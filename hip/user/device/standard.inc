// The part of C++'s standard library that kernels use: math, limits, type traits, and small helpers.

#define MYCEL_USING(name)      using ::name;
#define MYCEL_USING_MATH(name) using ::name; using ::name##f;

namespace std {

MYCEL_USING(int8_t) MYCEL_USING(int16_t) MYCEL_USING(int32_t) MYCEL_USING(int64_t) MYCEL_USING(uint8_t)
MYCEL_USING(uint16_t) MYCEL_USING(uint32_t) MYCEL_USING(uint64_t) MYCEL_USING(size_t) MYCEL_USING(ptrdiff_t)
MYCEL_USING(intptr_t) MYCEL_USING(uintptr_t) MYCEL_USING(memcpy) MYCEL_USING(memset) MYCEL_USING(abort)
MYCEL_USING(abs) MYCEL_USING(labs) MYCEL_USING(llabs) MYCEL_USING(isnan) MYCEL_USING(isinf) MYCEL_USING(isfinite)
MYCEL_USING(signbit)
MYCEL_USING_MATH(sqrt) MYCEL_USING_MATH(fabs) MYCEL_USING_MATH(floor) MYCEL_USING_MATH(ceil) MYCEL_USING_MATH(trunc)
MYCEL_USING_MATH(rint) MYCEL_USING_MATH(round) MYCEL_USING_MATH(fma) MYCEL_USING_MATH(copysign) MYCEL_USING_MATH(fmin)
MYCEL_USING_MATH(fmax) MYCEL_USING_MATH(exp) MYCEL_USING_MATH(log) MYCEL_USING_MATH(pow) MYCEL_USING_MATH(sin)
MYCEL_USING_MATH(cos) MYCEL_USING_MATH(tan) MYCEL_USING_MATH(tanh) MYCEL_USING_MATH(atan2) MYCEL_USING_MATH(exp2)
MYCEL_USING_MATH(expm1) MYCEL_USING_MATH(log2) MYCEL_USING_MATH(log10) MYCEL_USING_MATH(log1p) MYCEL_USING_MATH(cbrt)
MYCEL_USING_MATH(hypot) MYCEL_USING_MATH(sinh) MYCEL_USING_MATH(cosh) MYCEL_USING_MATH(asinh) MYCEL_USING_MATH(acosh)
MYCEL_USING_MATH(atanh) MYCEL_USING_MATH(atan) MYCEL_USING_MATH(asin) MYCEL_USING_MATH(acos) MYCEL_USING_MATH(erf)
MYCEL_USING_MATH(erfc) MYCEL_USING_MATH(fmod) MYCEL_USING_MATH(remainder) MYCEL_USING_MATH(fdim) MYCEL_USING_MATH(logb)
MYCEL_USING_MATH(nearbyint) MYCEL_USING_MATH(ldexp) MYCEL_USING_MATH(scalbn) MYCEL_USING_MATH(frexp)
MYCEL_USING_MATH(modf) MYCEL_USING_MATH(nextafter) MYCEL_USING_MATH(ilogb) MYCEL_USING_MATH(lrint)
MYCEL_USING_MATH(lround) MYCEL_USING_MATH(llrint) MYCEL_USING_MATH(llround) MYCEL_USING_MATH(nan)

#ifndef MYCEL_HOSTED

// ---- types ----

using nullptr_t = decltype(nullptr);
template <class T, T v> struct integral_constant {
    using type = integral_constant;
    using value_type = T;
    static constexpr T value = v;
    constexpr operator T() const { return v; }
    constexpr T operator()() const { return v; }
};
template <bool v> using bool_constant = integral_constant<bool, v>;
using true_type = bool_constant<true>;
using false_type = bool_constant<false>;

#define MYCEL_TRAIT(name, test)                               \
    template <class T> struct name : bool_constant<test> {};  \
    template <class T> constexpr bool name##_v = test;
MYCEL_TRAIT(is_integral, __is_integral(T))
MYCEL_TRAIT(is_floating_point, __is_floating_point(T))
MYCEL_TRAIT(is_arithmetic, __is_arithmetic(T))
MYCEL_TRAIT(is_signed, __is_signed(T))
MYCEL_TRAIT(is_unsigned, __is_unsigned(T))
MYCEL_TRAIT(is_pointer, __is_pointer(T))
MYCEL_TRAIT(is_enum, __is_enum(T))
MYCEL_TRAIT(is_trivially_copyable, __is_trivially_copyable(T))
template <class A, class B> struct is_same : bool_constant<__is_same(A, B)> {};
template <class A, class B> constexpr bool is_same_v = __is_same(A, B);

template <bool, class T = void> struct enable_if {};
template <class T> struct enable_if<true, T> { using type = T; };
template <bool test, class T = void> using enable_if_t = typename enable_if<test, T>::type;
template <bool, class A, class B> struct conditional { using type = B; };
template <class A, class B> struct conditional<true, A, B> { using type = A; };
template <bool test, class A, class B> using conditional_t = typename conditional<test, A, B>::type;

#define MYCEL_REMOVAL(name)                             \
    template <class T> struct name { using type = T; }; \
    template <class T> using name##_t = typename name<T>::type;
#define MYCEL_REMOVES(name, form) template <class T> struct name<form> { using type = T; };
MYCEL_REMOVAL(remove_const) MYCEL_REMOVES(remove_const, const T)
MYCEL_REMOVAL(remove_pointer) MYCEL_REMOVES(remove_pointer, T *) MYCEL_REMOVES(remove_pointer, T *const)
MYCEL_REMOVAL(remove_reference) MYCEL_REMOVES(remove_reference, T &) MYCEL_REMOVES(remove_reference, T &&)
MYCEL_REMOVAL(remove_cv) MYCEL_REMOVES(remove_cv, const T) MYCEL_REMOVES(remove_cv, volatile T)
MYCEL_REMOVES(remove_cv, const volatile T)

template <class T> struct numeric_limits {
    static_assert(__is_integral(T), "std::numeric_limits is offered for integers, float and double");
    static constexpr bool is_integer = true, is_signed = (T)-1 < 0, has_infinity = false, has_quiet_NaN = false;
    static constexpr int digits = __is_same(T, bool) ? 1 : 8 * sizeof(T) - is_signed;
    static constexpr T max() { return ((((T)1 << (digits - 1)) - 1) << 1) + 1; }
    static constexpr T min() { return is_signed ? -max() - 1 : 0; }
    static constexpr T lowest() { return min(); }
    static constexpr T epsilon() { return 0; }
    static constexpr T infinity() { return 0; }
    static constexpr T quiet_NaN() { return 0; }
};
template <class T> struct numeric_limits<const T> : numeric_limits<T> {};
#define MYCEL_LIMITS(T, prefix)                                                                               \
    template <> struct numeric_limits<T> {                                                                    \
        static constexpr bool is_integer = false, is_signed = true, has_infinity = true, has_quiet_NaN = true; \
        static constexpr int digits = prefix##_MANT_DIG;                                                      \
        static constexpr T max() { return prefix##_MAX; }                                                     \
        static constexpr T min() { return prefix##_MIN; }                                                     \
        static constexpr T lowest() { return -prefix##_MAX; }                                                 \
        static constexpr T epsilon() { return prefix##_EPSILON; }                                             \
        static constexpr T denorm_min() { return prefix##_TRUE_MIN; }                                         \
        static constexpr T infinity() { return INFINITY; }                                                    \
        static constexpr T quiet_NaN() { return NAN; }                                                        \
    };
MYCEL_LIMITS(float, FLT)
MYCEL_LIMITS(double, DBL)

// ---- helpers ----

template <class T> MYCEL_INLINE constexpr const T &min(const T &a, const T &b) { return b < a ? b : a; }
template <class T> MYCEL_INLINE constexpr const T &max(const T &a, const T &b) { return a < b ? b : a; }
template <class T> MYCEL_INLINE constexpr const T &clamp(const T &x, const T &low, const T &high)
{
    return x < low ? low : high < x ? high : x;
}
template <class T> MYCEL_INLINE constexpr remove_reference_t<T> &&move(T &&x) { return (remove_reference_t<T> &&)x; }
template <class T> MYCEL_INLINE constexpr T &&forward(remove_reference_t<T> &x) { return (T &&)x; }
template <class T> MYCEL_INLINE constexpr void swap(T &a, T &b)
{
    T old = (T &&)a;
    a = (T &&)b;
    b = (T &&)old;
}
template <class To, class From> MYCEL_INLINE constexpr To bit_cast(const From &x) { return __builtin_bit_cast(To, x); }

template <class A, class B> struct pair {
    A first;
    B second;
};
template <class A, class B> MYCEL_INLINE constexpr pair<A, B> make_pair(A a, B b) { return {a, b}; }

template <class T, size_t count> struct array {
    using value_type = T;
    T elements[count];
    constexpr T &operator[](size_t i) { return elements[i]; }
    constexpr const T &operator[](size_t i) const { return elements[i]; }
    constexpr T *data() { return elements; }
    constexpr const T *data() const { return elements; }
    constexpr T *begin() { return elements; }
    constexpr const T *begin() const { return elements; }
    constexpr T *end() { return elements + count; }
    constexpr const T *end() const { return elements + count; }
    constexpr size_t size() const { return count; }
};

#endif

}
