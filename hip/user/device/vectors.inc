// Vector types, such as float4, with CUDA's sizes and alignments. In a CUDA source they are aggregates; a HIP source
// also gets the constructors. HIP's operators work in both, element by element.

// The cutter (hip/user/compiler/excerpt.c) learns the dialect after these lines, and knows an operator by its concept.
#ifndef MYCEL_ANYWHERE
#define MYCEL_HIP_HAS(...) MYCEL_IN_HIP __VA_ARGS__
#define MYCEL_MAKER        MYCEL_SPARE constexpr
#define MYCEL_OPERATOR     template <mycel_vector V> MYCEL_INLINE constexpr
template <class V> concept mycel_vector = requires { typename V::mycel_vector; };
#else
#ifdef MYCEL_HIP
#define MYCEL_HIP_HAS(...) __VA_ARGS__
#else
#define MYCEL_HIP_HAS(...)
#endif
#define MYCEL_MAKER    template <class = void> MYCEL_ANYWHERE constexpr
#define MYCEL_OPERATOR template <class V, class = typename V::mycel_vector> MYCEL_ANYWHERE constexpr
#endif

#define MYCEL_VECTOR(V, T, alignment, members, parameters, values, same) \
    struct alignas(alignment) V {                                        \
        using mycel_vector = T;                                          \
        T MYCEL_LIST members;                                            \
        MYCEL_HIP_HAS(V() = default;)                                    \
        MYCEL_HIP_HAS(constexpr V parameters : MYCEL_LIST values {})     \
        MYCEL_LIST same                                                  \
    };                                                                   \
    MYCEL_MAKER V make_##V parameters { return {MYCEL_LIST members}; }
#define MYCEL_LIST(...)     __VA_ARGS__
#define MYCEL_SAME(V, T, ...) (MYCEL_HIP_HAS(explicit constexpr V(T all) : __VA_ARGS__ {}))
#define MYCEL_VECTORS(name, T)                                                                                      \
    MYCEL_VECTOR(name##1, T, sizeof(T), (x), (T x), (x(x)), ())                                                     \
    MYCEL_VECTOR(name##2, T, 2 * sizeof(T), (x, y), (T x, T y), (x(x), y(y)), MYCEL_SAME(name##2, T, x(all), y(all))) \
    MYCEL_VECTOR(name##3, T, sizeof(T), (x, y, z), (T x, T y, T z), (x(x), y(y), z(z)),                             \
                 MYCEL_SAME(name##3, T, x(all), y(all), z(all)))                                                    \
    MYCEL_VECTOR(name##4, T, sizeof(T) < 8 ? 4 * sizeof(T) : 16, (x, y, z, w), (T x, T y, T z, T w),                \
                 (x(x), y(y), z(z), w(w)), MYCEL_SAME(name##4, T, x(all), y(all), z(all), w(all)))

MYCEL_VECTORS(char, signed char)
MYCEL_VECTORS(uchar, unsigned char)
MYCEL_VECTORS(short, short)
MYCEL_VECTORS(ushort, unsigned short)
MYCEL_VECTORS(int, int)
MYCEL_VECTORS(uint, unsigned)
MYCEL_VECTORS(long, long)
MYCEL_VECTORS(ulong, unsigned long)
MYCEL_VECTORS(longlong, long long)
MYCEL_VECTORS(ulonglong, unsigned long long)
MYCEL_VECTORS(float, float)
MYCEL_VECTORS(double, double)

// A CUDA program brings its own.
#if defined(MYCEL_HIP) || !defined(MYCEL_PROGRAM)

// `statement` is a macro of a member's name.
#define MYCEL_EACH(statement, op)                                   \
    statement(x, op);                                               \
    if constexpr (sizeof a > sizeof a.x) statement(y, op);          \
    if constexpr (sizeof a > 2 * sizeof a.x) statement(z, op);      \
    if constexpr (sizeof a > 3 * sizeof a.x) statement(w, op)
#define MYCEL_BY_VECTOR(m, op) a.m = a.m op b.m
#define MYCEL_BY_NUMBER(m, op) a.m = a.m op b
#define MYCEL_OF_NUMBER(m, op) a.m = b op a.m
#define MYCEL_UNARY(m, op)     a.m = op a.m
#define MYCEL_COMPARE(m, op)   same = same && a.m op b.m
#define MYCEL_BINARY(op)                                                                                      \
    MYCEL_OPERATOR V operator op(V a, V b) { MYCEL_EACH(MYCEL_BY_VECTOR, op); return a; }                     \
    MYCEL_OPERATOR V operator op(V a, typename V::mycel_vector b) { MYCEL_EACH(MYCEL_BY_NUMBER, op); return a; } \
    MYCEL_OPERATOR V operator op(typename V::mycel_vector b, V a) { MYCEL_EACH(MYCEL_OF_NUMBER, op); return a; } \
    MYCEL_OPERATOR V &operator op##=(V &a, V b) { MYCEL_EACH(MYCEL_BY_VECTOR, op); return a; }                \
    MYCEL_OPERATOR V &operator op##=(V &a, typename V::mycel_vector b) { MYCEL_EACH(MYCEL_BY_NUMBER, op); return a; }

MYCEL_BINARY(+)
MYCEL_BINARY(-)
MYCEL_BINARY(*)
MYCEL_BINARY(/)
MYCEL_BINARY(%)
MYCEL_BINARY(&)
MYCEL_BINARY(|)
MYCEL_BINARY(^)
MYCEL_BINARY(<<)
MYCEL_BINARY(>>)
MYCEL_OPERATOR V operator-(V a) { MYCEL_EACH(MYCEL_UNARY, -); return a; }
MYCEL_OPERATOR V operator~(V a) { MYCEL_EACH(MYCEL_UNARY, ~); return a; }
MYCEL_OPERATOR bool operator==(V a, V b) { bool same = true; MYCEL_EACH(MYCEL_COMPARE, ==); return same; }
#if __cplusplus < 202002
MYCEL_OPERATOR bool operator!=(V a, V b) { return !(a == b); }
#endif
#endif
