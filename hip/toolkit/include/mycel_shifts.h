// Shifts by a constant of the width or more, with the results of hip/user/passes/undefined.h. `mycel cc` respells such
// an `a << n` as `a << promote << mark() << n`, which needs no brackets, and stays a constant expression.
#pragma once
#pragma GCC system_header

namespace mycel_shifts {
struct mark {};
enum promotion { promote };  // the built-in shift by 0 promotes a bit-field as the original would

template <class T> struct operand {
    T value;
    static constexpr unsigned width = 8 * sizeof(T);
    constexpr T operator<<(unsigned count) const { return count < width ? T((unsigned __int128)value << count) : 0; }
    constexpr T operator>>(unsigned count) const { return count < width ? value >> count : value >> (width - 1) >> 1; }
};

// A template or a macro may shift classes or enums at the same place. They pass as they are.
template <class T> constexpr bool is_number = __is_integral(T);
template <class T> constexpr bool is_number<T &> = is_number<T>;
template <bool> struct only_if {};
template <> struct only_if<true> { typedef int type; };

#define MYCEL_SHIFT(sign)                                                                       \
    template <class T, typename only_if<is_number<T>>::type = 0>                                \
    constexpr auto operator sign(T value, mark) { return operand<decltype(+value)>{+value}; }   \
    template <class T, typename only_if<!is_number<T>>::type = 0>                               \
    constexpr T &&operator sign(T &&value, promotion) { return static_cast<T &&>(value); }      \
    template <class T, typename only_if<!is_number<T>>::type = 0>                               \
    constexpr T &&operator sign(T &&value, mark) { return static_cast<T &&>(value); }
MYCEL_SHIFT(<<)
MYCEL_SHIFT(>>)
#undef MYCEL_SHIFT
}
