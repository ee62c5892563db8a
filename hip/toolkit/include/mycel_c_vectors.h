// Vector types for C, with the sizes and alignments of those for C++ (hip/user/device/vectors.inc).
#pragma once
#pragma clang system_header

#define MYCEL_ANYWHERE static inline
#define MYCEL_LIST(...) __VA_ARGS__
#define MYCEL_VECTOR(V, T, alignment, members, parameters)                                 \
    typedef struct __attribute__((aligned(alignment))) V { T MYCEL_LIST members; } V;      \
    static inline V make_##V parameters { V v = {MYCEL_LIST members}; return v; }
#define MYCEL_VECTORS(name, T)                                                             \
    MYCEL_VECTOR(name##1, T, sizeof(T), (x), (T x))                                        \
    MYCEL_VECTOR(name##2, T, 2 * sizeof(T), (x, y), (T x, T y))                            \
    MYCEL_VECTOR(name##3, T, sizeof(T), (x, y, z), (T x, T y, T z))                        \
    MYCEL_VECTOR(name##4, T, sizeof(T) < 8 ? 4 * sizeof(T) : 16, (x, y, z, w), (T x, T y, T z, T w))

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
