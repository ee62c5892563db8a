// Atomics and printf of a file that is compiled whole. They are templates, so a function of the source wins. The usage
// analysis finds whether an old value is used; only `mycel cc` accepts that.

#include "mycel_operations.h"

template <class T> struct mycel_bare { using type = T; };
template <class T> struct mycel_bare<volatile T> { using type = T; };

template <class T> MYCEL_INLINE T mycel_atomic(T *at, int operation, T value, T expected = 0)
{
    static_assert(sizeof(T) == 4 || sizeof(T) == 8, "atomics take numbers of 32 or 64 bits");
    if constexpr (sizeof(T) == 4)
        return __builtin_bit_cast(T, mycel_link_atomic32(at, operation, __builtin_bit_cast(unsigned, value),
                                                         __builtin_bit_cast(unsigned, expected)));
    else
        return __builtin_bit_cast(T, mycel_link_atomic64(at, operation, __builtin_bit_cast(uint64_t, value),
                                                         __builtin_bit_cast(uint64_t, expected)));
}

// Replaces the value by next(value), and returns the old one.
template <class T, class F> MYCEL_INLINE T mycel_replace(T *at, F next)
{
    for (T old = *at;;) {
        const T seen = mycel_atomic(at, MYCEL_ATOMIC_SWAP_IF, (T)next(old), old);
        if constexpr (sizeof(T) == 4) {
            if (__builtin_bit_cast(unsigned, seen) == __builtin_bit_cast(unsigned, old)) return old;
        } else if (__builtin_bit_cast(uint64_t, seen) == __builtin_bit_cast(uint64_t, old)) {
            return old;
        }
        old = seen;
    }
}

// The same for 16 bits, within their word.
template <class F> MYCEL_INLINE unsigned short mycel_replace_short(void *at, F next)
{
    const unsigned shift = (uintptr_t)at % 4 * 8;
    const auto in_word = [=](unsigned word) {
        return (word & ~(0xffffu << shift)) | (unsigned)next((unsigned short)(word >> shift)) << shift;
    };
    return mycel_replace((unsigned *)((char *)at - shift / 8), in_word) >> shift;
}

template <class T> MYCEL_INLINE T mycel_atomic_add(T *at, T value, int line)
{
    static_assert(__is_arithmetic(T), "atomicAdd takes numbers; use mycel_add(&sums[i], x) for a mycel_fsum");
    if constexpr (__is_same(T, float)) return mycel_link_add_float(at, value, line);
    else if constexpr (__is_same(T, double)) return mycel_link_add_double(at, value, line);
    else return mycel_atomic(at, MYCEL_ATOMIC_ADD, value);
}

template <class T> MYCEL_INLINE T mycel_atomic_extreme(T *at, T value, bool is_max)
{
    if constexpr (__is_integral(T))
        return mycel_atomic(at, (is_max ? MYCEL_ATOMIC_MAX : MYCEL_ATOMIC_MIN) + ((T)-1 > 0), value);
    else
        return mycel_replace(at, [=](T old) { return (is_max ? value > old : value < old) ? value : old; });
}

#define MYCEL_ATOMIC_OF(name, ...)                                                                     \
    template <class P, class V, class T = typename mycel_bare<P>::type>                                \
    MYCEL_INLINE T name(P *place, V given, int line = __builtin_LINE())                                \
    {                                                                                                  \
        T *at = (T *)place;                                                                            \
        const T value = given;                                                                         \
        return __VA_ARGS__;                                                                            \
    }
MYCEL_ATOMIC_OF(atomicAdd, mycel_atomic_add(at, value, line))
MYCEL_ATOMIC_OF(atomicSub, mycel_atomic_add(at, (T)-value, line))
MYCEL_ATOMIC_OF(atomicMin, mycel_atomic_extreme(at, value, false))
MYCEL_ATOMIC_OF(atomicMax, mycel_atomic_extreme(at, value, true))
MYCEL_ATOMIC_OF(atomicAnd, mycel_atomic(at, MYCEL_ATOMIC_AND, (T)(value | 0)))
MYCEL_ATOMIC_OF(atomicOr, mycel_atomic(at, MYCEL_ATOMIC_OR, (T)(value | 0)))
MYCEL_ATOMIC_OF(atomicXor, mycel_atomic(at, MYCEL_ATOMIC_XOR, (T)(value | 0)))
MYCEL_ATOMIC_OF(atomicExch, mycel_atomic(at, MYCEL_ATOMIC_SWAP, value))
MYCEL_ATOMIC_OF(atomicInc, mycel_replace(at, [=](T old) { return old >= value ? 0 : old + 1; }))
MYCEL_ATOMIC_OF(atomicDec, mycel_replace(at, [=](T old) { return old == 0 || old > value ? value : old - 1; }))
template <class P, class E, class V, class T = typename mycel_bare<P>::type>
MYCEL_INLINE T atomicCAS(P *at, E expected, V value, int line = __builtin_LINE())
{
    if constexpr (sizeof(T) == 2)
        return mycel_replace_short((T *)at, [=](unsigned short old) -> unsigned short {
            return old == (unsigned short)expected ? value : old;
        });
    else
        return mycel_atomic((T *)at, MYCEL_ATOMIC_SWAP_IF, (T)value, (T)expected);
}
#define atomicSub_block   atomicSub
#define atomicSub_system  atomicSub
#define atomicAnd_block   atomicAnd
#define atomicAnd_system  atomicAnd
#define atomicOr_block    atomicOr
#define atomicOr_system   atomicOr
#define atomicXor_block   atomicXor
#define atomicXor_system  atomicXor
#define atomicExch_block  atomicExch
#define atomicExch_system atomicExch
#define atomicInc_block   atomicInc
#define atomicInc_system  atomicInc
#define atomicDec_block   atomicDec
#define atomicDec_system  atomicDec
#define atomicCAS_block   atomicCAS
#define atomicCAS_system  atomicCAS

MYCEL_INLINE void __threadfence() { mycel_link_fence(); }
MYCEL_INLINE void __threadfence_block() { mycel_link_fence(); }
MYCEL_INLINE void __threadfence_system() { mycel_link_fence(); }

MYCEL_INLINE void mycel_add(mycel_fsum *sum, double x) { mycel_link_add(sum, x); }
MYCEL_INLINE void mycel_hit(mycel_hits *hits, uint64_t value) { mycel_link_hit(hits, value); }

// ---- printf: link.inc copies the format and the values to a variable, which the host prints ----

#ifdef MYCEL_RELOCATABLE  // one for all files, since a kernel's functions may print in several
__attribute__((weak)) __device__ uint64_t mycel_printed[MYCEL_PRINTED_BYTES / 8];
#else
static __device__ uint64_t mycel_printed[MYCEL_PRINTED_BYTES / 8];
#endif

template <class T> MYCEL_INLINE uint64_t mycel_printed_bits(T value)
{
    if constexpr (__is_floating_point(T)) return __builtin_bit_cast(uint64_t, (double)value);
    else return (uint64_t)value;
}
template <class T> constexpr bool mycel_is_string = __is_same(T, const char *) || __is_same(T, char *);

template <class... A> MYCEL_INLINE int printf(const char *format, A... all)
{
    static_assert(sizeof...(A) <= 32, "printf takes up to 32 values");
    const uint64_t values[] = {mycel_printed_bits(all)..., 0};
    unsigned strings = 0, count = 0;
    ((strings |= (unsigned)mycel_is_string<A> << count++), ...);
    mycel_link_print(mycel_printed, format, values, count, strings);
    return count;
}
