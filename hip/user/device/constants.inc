// Constants of the C headers that kernels use, for Linux with 64 bits. Both the source and the runtime see them.
#pragma once

#define NULL nullptr

#define CHAR_BIT   8
#define SCHAR_MAX  127
#define SCHAR_MIN  (-128)
#define UCHAR_MAX  255
#define CHAR_MAX   SCHAR_MAX
#define CHAR_MIN   SCHAR_MIN
#define SHRT_MAX   32767
#define SHRT_MIN   (-32768)
#define USHRT_MAX  65535
#define INT_MAX    2147483647
#define INT_MIN    (-INT_MAX - 1)
#define UINT_MAX   4294967295u
#define LONG_MAX   9223372036854775807l
#define LONG_MIN   (-LONG_MAX - 1)
#define ULONG_MAX  18446744073709551615ul
#define LLONG_MAX  9223372036854775807ll
#define LLONG_MIN  (-LLONG_MAX - 1)
#define ULLONG_MAX 18446744073709551615ull
#define RAND_MAX   INT_MAX

#define INT8_MAX    SCHAR_MAX
#define INT8_MIN    SCHAR_MIN
#define UINT8_MAX   UCHAR_MAX
#define INT16_MAX   SHRT_MAX
#define INT16_MIN   SHRT_MIN
#define UINT16_MAX  USHRT_MAX
#define INT32_MAX   INT_MAX
#define INT32_MIN   INT_MIN
#define UINT32_MAX  UINT_MAX
#define INT64_MAX   LONG_MAX
#define INT64_MIN   LONG_MIN
#define UINT64_MAX  ULONG_MAX
#define SIZE_MAX    ULONG_MAX
#define INTPTR_MAX  LONG_MAX
#define UINTPTR_MAX ULONG_MAX
#define PTRDIFF_MAX LONG_MAX
#define INT32_C(x)  x
#define UINT32_C(x) x##u
#define INT64_C(x)  x##l
#define UINT64_C(x) x##ul

#define __WORDSIZE      64
#define __LITTLE_ENDIAN 1234
#define __BIG_ENDIAN    4321
#define __BYTE_ORDER    __LITTLE_ENDIAN
#define LITTLE_ENDIAN   __LITTLE_ENDIAN
#define BIG_ENDIAN      __BIG_ENDIAN
#define BYTE_ORDER      __BYTE_ORDER

#define INFINITY     __builtin_inff()
#define NAN          __builtin_nanf("")
#define HUGE_VALF    __builtin_inff()
#define HUGE_VAL     __builtin_inf()
#define FLT_RADIX    2
#define FLT_MAX      __FLT_MAX__
#define FLT_MIN      __FLT_MIN__
#define FLT_TRUE_MIN __FLT_DENORM_MIN__
#define FLT_EPSILON  __FLT_EPSILON__
#define FLT_DIG      __FLT_DIG__
#define FLT_MANT_DIG __FLT_MANT_DIG__
#define FLT_MAX_EXP  __FLT_MAX_EXP__
#define FLT_MIN_EXP  __FLT_MIN_EXP__
#define DBL_MAX      __DBL_MAX__
#define DBL_MIN      __DBL_MIN__
#define DBL_TRUE_MIN __DBL_DENORM_MIN__
#define DBL_EPSILON  __DBL_EPSILON__
#define DBL_DIG      __DBL_DIG__
#define DBL_MANT_DIG __DBL_MANT_DIG__
#define DBL_MAX_EXP  __DBL_MAX_EXP__
#define DBL_MIN_EXP  __DBL_MIN_EXP__

#define M_E        2.7182818284590452354
#define M_LOG2E    1.4426950408889634074
#define M_LOG10E   0.43429448190325182765
#define M_LN2      0.69314718055994530942
#define M_LN10     2.30258509299404568402
#define M_PI       3.14159265358979323846
#define M_PI_2     1.57079632679489661923
#define M_PI_4     0.78539816339744830962
#define M_1_PI     0.31830988618379067154
#define M_2_PI     0.63661977236758134308
#define M_2_SQRTPI 1.12837916709551257390
#define M_SQRT2    1.41421356237309504880
#define M_SQRT1_2  0.70710678118654752440
