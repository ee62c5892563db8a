// BLAS in one dialect, over libmycel's calls. cublas_v2.h and hipblas/hipblas.h define MYCEL_BLAS(name),
// MYCEL_NAMED(name), MYCEL_BLAS_PREFIX and the type of halves, and include it. C and C++.
#pragma GCC system_header

#ifndef MYCEL_BLAS_COMMON
#define MYCEL_BLAS_COMMON
#include <stdlib.h>

#include "library_types.h"
#include "mycel_library_calls.h"
#include "mycel_tools.h"

#ifdef MYCEL_NATIVE
#define mycel_blas_multiply mycel_blas_multiply_natively
#endif

#define MYCEL_BLAS_C float2
#define MYCEL_BLAS_Z double2
#ifndef __cplusplus
typedef float2 cuComplex, cuFloatComplex, hipComplex, hipFloatComplex;
typedef double2 cuDoubleComplex, hipDoubleComplex;
#endif

#define MYCEL_BLAS_STATUSES(X)                                                                                       \
    X(STATUS_SUCCESS, MYCEL_BLAS_OK, "success")                                                                      \
    X(STATUS_NOT_INITIALIZED, MYCEL_BLAS_NO_HANDLE, "the library was not initialized")                               \
    X(STATUS_ALLOC_FAILED, MYCEL_BLAS_NO_MEMORY, "the resource allocation failed")                                   \
    X(STATUS_INVALID_VALUE, MYCEL_BLAS_INVALID, "a parameter is invalid")                                            \
    X(STATUS_ARCH_MISMATCH, 8, "the device lacks a feature")                                                         \
    X(STATUS_HANDLE_IS_NULLPTR, 9, "the handle is null")                                                             \
    X(STATUS_INVALID_ENUM, 10, "a constant is invalid")                                                              \
    X(STATUS_MAPPING_ERROR, MYCEL_BLAS_COPY_FAILED, "a copy failed")                                                 \
    X(STATUS_UNKNOWN, 12, "an unknown error occurred")                                                               \
    X(STATUS_EXECUTION_FAILED, MYCEL_BLAS_FAILED, "the function failed on the device")                               \
    X(STATUS_INTERNAL_ERROR, 14, "an internal operation failed")                                                     \
    X(STATUS_NOT_SUPPORTED, MYCEL_BLAS_UNSUPPORTED, "the requested functionality is not supported")                  \
    X(STATUS_LICENSE_ERROR, 16, "a license is missing")
#define MYCEL_BLAS_STATUS_NAME(name, number, text) MYCEL_NAMED(name) = number,
#define MYCEL_BLAS_NAME_CASE(name, number, text)   case number: return MYCEL_BLAS_PREFIX #name;
#define MYCEL_BLAS_TEXT_CASE(name, number, text)   case number: return text;

#define MYCEL_BLAS_STATUS    MYCEL_BLAS(Status_t)
#define MYCEL_BLAS_OP        MYCEL_BLAS(Operation_t)
#define MYCEL_BLAS_CALL(name) static inline MYCEL_BLAS_STATUS MYCEL_BLAS(name)
#define MYCEL_BLAS_HANDLE    struct mycel_blas_handle *handle

// Columns of `rows` elements.
static inline int mycel_blas_move(int rows, int columns, int size, const void *from, int from_step, void *to, int to_step)
{
    if (rows < 0 || columns < 0 || size <= 0 || from_step <= 0 || to_step <= 0) return MYCEL_BLAS_INVALID;
    const size_t bytes = size;
    return mycel_host_copy(to, to_step * bytes, from, from_step * bytes, rows * bytes, columns, MYCEL_HOST_BY_ADDRESS)
               ? MYCEL_BLAS_COPY_FAILED
               : MYCEL_BLAS_OK;
}

#define MYCEL_BLAS_SETTING(name, Type, field, Stored)                                                                \
    MYCEL_BLAS_CALL(Set##name)(MYCEL_BLAS_HANDLE, Type value)                                                        \
    {                                                                                                                \
        return (MYCEL_BLAS_STATUS)(handle ? handle->field = (Stored)value, MYCEL_BLAS_OK : MYCEL_BLAS_NO_HANDLE);    \
    }                                                                                                                \
    MYCEL_BLAS_CALL(Get##name)(MYCEL_BLAS_HANDLE, Type *value)                                                       \
    {                                                                                                                \
        return (MYCEL_BLAS_STATUS)(handle ? *value = (Type)handle->field, MYCEL_BLAS_OK : MYCEL_BLAS_NO_HANDLE);     \
    }

#define MYCEL_BLAS_LAST_STREAM , struct mycel_stream *stream
#define MYCEL_BLAS_COPIES(verb, suffix, last)                                                                        \
    MYCEL_BLAS_CALL(verb##Vector##suffix)(int n, int size, const void *from, int from_step, void *to, int to_step last) \
    {                                                                                                                \
        return (MYCEL_BLAS_STATUS)mycel_blas_move(1, n, size, from, from_step, to, to_step);                         \
    }                                                                                                                \
    MYCEL_BLAS_CALL(verb##Matrix##suffix)(int rows, int columns, int size, const void *from, int from_step, void *to, \
                                          int to_step last)                                                          \
    {                                                                                                                \
        return (MYCEL_BLAS_STATUS)mycel_blas_move(rows, columns, size, from, from_step, to, to_step);                \
    }

// ---- products ----

#define MYCEL_BLAS_MULTIPLIES(...)                                                                                   \
    {                                                                                                                \
        const struct mycel_blas_product p = {__func__, __VA_ARGS__};                                                 \
        return (MYCEL_BLAS_STATUS)mycel_blas_multiply(handle, &p);                                                   \
    }
#define MYCEL_BLAS_SIZES MYCEL_BLAS_HANDLE, MYCEL_BLAS_OP a_op, MYCEL_BLAS_OP b_op, int m, int n, int k
#define MYCEL_BLAS_GEMM_OF(batches, has_pointers, compute, a_type, b_type, c_type, a_step, b_step, c_step)           \
    MYCEL_BLAS_MULTIPLIES(MYCEL_BLAS_GEMM, m, n, k, batches, has_pointers, compute, alpha, beta,                     \
                          {a, a_type, (int)a_op, lda, a_step}, {b, b_type, (int)b_op, ldb, b_step},                  \
                          {c, c_type, 0, ldc, c_step})
#define MYCEL_BLAS_GEMMS(X, T, type)                                                                                 \
    MYCEL_BLAS_CALL(X##gemm)(MYCEL_BLAS_SIZES, const T *alpha, const T *a, int lda, const T *b, int ldb,             \
                             const T *beta, T *c, int ldc)                                                           \
    MYCEL_BLAS_GEMM_OF(1, 0, type, type, type, type, 0, 0, 0)                                                        \
    MYCEL_BLAS_CALL(X##gemmBatched)(MYCEL_BLAS_SIZES, const T *alpha, const T *const a[], int lda, const T *const b[], \
                                    int ldb, const T *beta, T *const c[], int ldc, int batches)                      \
    MYCEL_BLAS_GEMM_OF(batches, 1, type, type, type, type, 0, 0, 0)                                                  \
    MYCEL_BLAS_CALL(X##gemmStridedBatched)(MYCEL_BLAS_SIZES, const T *alpha, const T *a, int lda, long long a_step,  \
                                           const T *b, int ldb, long long b_step, const T *beta, T *c, int ldc,      \
                                           long long c_step, int batches)                                            \
    MYCEL_BLAS_GEMM_OF(batches, 0, type, type, type, type, a_step, b_step, c_step)

#define MYCEL_BLAS_GEMV_OF(batches, has_pointers, type, a_step, x_step, y_step)                                      \
    MYCEL_BLAS_MULTIPLIES(MYCEL_BLAS_GEMV, m, n, 0, batches, has_pointers, type, alpha, beta,                        \
                          {a, type, (int)op, lda, a_step}, {x, type, 0, incx, x_step}, {y, type, 0, incy, y_step})
#define MYCEL_BLAS_GEMV_HEAD(T) MYCEL_BLAS_HANDLE, MYCEL_BLAS_OP op, int m, int n, const T *alpha
#define MYCEL_BLAS_GEMVS(X, T, type)                                                                                 \
    MYCEL_BLAS_CALL(X##gemv)(MYCEL_BLAS_GEMV_HEAD(T), const T *a, int lda, const T *x, int incx, const T *beta, T *y, \
                             int incy)                                                                               \
    MYCEL_BLAS_GEMV_OF(1, 0, type, 0, 0, 0)                                                                          \
    MYCEL_BLAS_CALL(X##gemvBatched)(MYCEL_BLAS_GEMV_HEAD(T), const T *const a[], int lda, const T *const x[], int incx, \
                                    const T *beta, T *const y[], int incy, int batches)                              \
    MYCEL_BLAS_GEMV_OF(batches, 1, type, 0, 0, 0)                                                                    \
    MYCEL_BLAS_CALL(X##gemvStridedBatched)(MYCEL_BLAS_GEMV_HEAD(T), const T *a, int lda, long long a_step, const T *x, \
                                           int incx, long long x_step, const T *beta, T *y, int incy,                \
                                           long long y_step, int batches)                                            \
    MYCEL_BLAS_GEMV_OF(batches, 0, type, a_step, x_step, y_step)

#define MYCEL_BLAS_GER_OF(name, T, type, y_op)                                                                       \
    MYCEL_BLAS_CALL(name)(MYCEL_BLAS_HANDLE, int m, int n, const T *alpha, const T *x, int incx, const T *y, int incy, \
                          T *a, int lda)                                                                             \
    MYCEL_BLAS_MULTIPLIES(MYCEL_BLAS_GER, m, n, 1, 1, 0, type, alpha, 0, {x, type, 0, incx, 0},                      \
                          {y, type, y_op, incy, 0}, {a, type, 0, lda, 0})

// ---- level 1 ----

#define MYCEL_BLAS_RUNS(routine, type, y, incy, first, second, result)                                               \
    {                                                                                                                \
        const struct mycel_blas_vectors v = {__func__, routine, type, n, x, incx, y, incy, first, second, result};   \
        return (MYCEL_BLAS_STATUS)mycel_blas_level1(handle, &v);                                                     \
    }
#define MYCEL_BLAS_SCAL_OF(name, T, Factor, type, routine)                                                           \
    MYCEL_BLAS_CALL(name)(MYCEL_BLAS_HANDLE, int n, const Factor *alpha, T *x, int incx)                             \
    MYCEL_BLAS_RUNS(routine, type, 0, 0, alpha, 0, 0)
#define MYCEL_BLAS_DOT_OF(name, T, type, routine)                                                                    \
    MYCEL_BLAS_CALL(name)(MYCEL_BLAS_HANDLE, int n, const T *x, int incx, const T *y, int incy, T *result)           \
    MYCEL_BLAS_RUNS(routine, type, y, incy, 0, 0, result)
#define MYCEL_BLAS_MEASURE(name, T, Result, type, routine)                                                           \
    MYCEL_BLAS_CALL(name)(MYCEL_BLAS_HANDLE, int n, const T *x, int incx, Result *result)                            \
    MYCEL_BLAS_RUNS(routine, type, 0, 0, 0, 0, result)

// X: the type's letter, as S or C. `measured`, `indexed` and `rotated` are the beginnings of the other names.
#define MYCEL_BLAS_OF_TYPE(X, measured, indexed, rotated, T, Real, type)                                             \
    MYCEL_BLAS_GEMMS(X, T, type)                                                                                     \
    MYCEL_BLAS_GEMVS(X, T, type)                                                                                     \
    MYCEL_BLAS_SCAL_OF(X##scal, T, T, type, MYCEL_BLAS_SCAL)                                                         \
    MYCEL_BLAS_MEASURE(measured##asum, T, Real, type, MYCEL_BLAS_ASUM)                                               \
    MYCEL_BLAS_MEASURE(measured##nrm2, T, Real, type, MYCEL_BLAS_NRM2)                                               \
    MYCEL_BLAS_MEASURE(indexed##amax, T, int, type, MYCEL_BLAS_AMAX)                                                 \
    MYCEL_BLAS_MEASURE(indexed##amin, T, int, type, MYCEL_BLAS_AMIN)                                                 \
    MYCEL_BLAS_CALL(X##axpy)(MYCEL_BLAS_HANDLE, int n, const T *alpha, const T *x, int incx, T *y, int incy)         \
    MYCEL_BLAS_RUNS(MYCEL_BLAS_AXPY, type, y, incy, alpha, 0, 0)                                                     \
    MYCEL_BLAS_CALL(X##copy)(MYCEL_BLAS_HANDLE, int n, const T *x, int incx, T *y, int incy)                         \
    MYCEL_BLAS_RUNS(MYCEL_BLAS_COPY, type, y, incy, 0, 0, 0)                                                         \
    MYCEL_BLAS_CALL(X##swap)(MYCEL_BLAS_HANDLE, int n, T *x, int incx, T *y, int incy)                               \
    MYCEL_BLAS_RUNS(MYCEL_BLAS_SWAP, type, y, incy, 0, 0, 0)                                                         \
    MYCEL_BLAS_CALL(rotated##rot)(MYCEL_BLAS_HANDLE, int n, T *x, int incx, T *y, int incy, const Real *cosine,      \
                                  const Real *sine)                                                                  \
    MYCEL_BLAS_RUNS(MYCEL_BLAS_ROT, type, y, incy, cosine, sine, 0)
#define MYCEL_BLAS_OF_REALS(X, indexed, T, type)                                                                     \
    MYCEL_BLAS_OF_TYPE(X, X, indexed, X, T, T, type)                                                                 \
    MYCEL_BLAS_DOT_OF(X##dot, T, type, MYCEL_BLAS_DOT)                                                               \
    MYCEL_BLAS_GER_OF(X##ger, T, type, MYCEL_BLAS_TRANSPOSED)                                                        \
    MYCEL_BLAS_CALL(X##rotm)(MYCEL_BLAS_HANDLE, int n, T *x, int incx, T *y, int incy, const T *parameters)          \
    MYCEL_BLAS_RUNS(MYCEL_BLAS_ROTM, type, y, incy, parameters, 0, 0)                                                \
    MYCEL_BLAS_CALL(X##rotg)(MYCEL_BLAS_HANDLE, T *a, T *b, T *cosine, T *sine)                                      \
    {                                                                                                                \
        return (MYCEL_BLAS_STATUS)mycel_blas_rotg(handle, type, a, b, cosine, sine);                                 \
    }
#define MYCEL_BLAS_OF_PAIRS(X, measured, indexed, by_real, T, Real, type)                                            \
    MYCEL_BLAS_OF_TYPE(X, measured, indexed, by_real, T, Real, type)                                                 \
    MYCEL_BLAS_SCAL_OF(by_real##scal, T, Real, type, MYCEL_BLAS_SCAL_BY_REAL)                                        \
    MYCEL_BLAS_DOT_OF(X##dotu, T, type, MYCEL_BLAS_DOT)                                                              \
    MYCEL_BLAS_DOT_OF(X##dotc, T, type, MYCEL_BLAS_DOTC)                                                             \
    MYCEL_BLAS_GER_OF(X##geru, T, type, MYCEL_BLAS_TRANSPOSED)                                                       \
    MYCEL_BLAS_GER_OF(X##gerc, T, type, MYCEL_BLAS_ADJOINT)
#endif

// ---- this dialect's names ----

typedef struct mycel_blas_handle *MYCEL_BLAS(Handle_t);
typedef enum { MYCEL_BLAS_STATUSES(MYCEL_BLAS_STATUS_NAME) } MYCEL_BLAS(Status_t);
typedef enum { MYCEL_NAMED(OP_N), MYCEL_NAMED(OP_T), MYCEL_NAMED(OP_C), MYCEL_NAMED(OP_HERMITAN) = MYCEL_NAMED(OP_C) } MYCEL_BLAS(Operation_t);
typedef enum { MYCEL_NAMED(POINTER_MODE_HOST), MYCEL_NAMED(POINTER_MODE_DEVICE) } MYCEL_BLAS(PointerMode_t);
typedef enum { MYCEL_NAMED(ATOMICS_NOT_ALLOWED), MYCEL_NAMED(ATOMICS_ALLOWED) } MYCEL_BLAS(AtomicsMode_t);
typedef enum { MYCEL_NAMED(FILL_MODE_LOWER), MYCEL_NAMED(FILL_MODE_UPPER), MYCEL_NAMED(FILL_MODE_FULL) } MYCEL_BLAS(FillMode_t);
typedef enum { MYCEL_NAMED(DIAG_NON_UNIT), MYCEL_NAMED(DIAG_UNIT) } MYCEL_BLAS(DiagType_t);
typedef enum { MYCEL_NAMED(SIDE_LEFT), MYCEL_NAMED(SIDE_RIGHT) } MYCEL_BLAS(SideMode_t);
// Math modes and algorithms allow less precision, which we never use.
typedef enum {
    MYCEL_NAMED(DEFAULT_MATH), MYCEL_NAMED(TENSOR_OP_MATH), MYCEL_NAMED(PEDANTIC_MATH), MYCEL_NAMED(TF32_TENSOR_OP_MATH),
    MYCEL_NAMED(MATH_DISALLOW_REDUCED_PRECISION_REDUCTION) = 16
} MYCEL_BLAS(Math_t);
typedef enum {
    MYCEL_NAMED(GEMM_DEFAULT) = -1, MYCEL_NAMED(GEMM_DFALT) = -1, MYCEL_NAMED(GEMM_ALGO0), MYCEL_NAMED(GEMM_ALGO23) = 23, MYCEL_NAMED(GEMM_DEFAULT_TENSOR_OP) = 99,
    MYCEL_NAMED(GEMM_DFALT_TENSOR_OP) = 99, MYCEL_NAMED(GEMM_ALGO0_TENSOR_OP), MYCEL_NAMED(GEMM_ALGO15_TENSOR_OP) = 115
} MYCEL_BLAS(GemmAlgo_t);
typedef enum {
    MYCEL_NAMED(COMPUTE_16F) = 64, MYCEL_NAMED(COMPUTE_16F_PEDANTIC), MYCEL_NAMED(COMPUTE_32F) = 68, MYCEL_NAMED(COMPUTE_32F_PEDANTIC), MYCEL_NAMED(COMPUTE_64F),
    MYCEL_NAMED(COMPUTE_64F_PEDANTIC), MYCEL_NAMED(COMPUTE_32I), MYCEL_NAMED(COMPUTE_32I_PEDANTIC), MYCEL_NAMED(COMPUTE_32F_FAST_16F), MYCEL_NAMED(COMPUTE_32F_FAST_16BF),
    MYCEL_NAMED(COMPUTE_32F_FAST_TF32) = 77
} MYCEL_BLAS(ComputeType_t);

static inline const char *MYCEL_BLAS(GetStatusName)(MYCEL_BLAS_STATUS status)
{
    switch ((int)status) { MYCEL_BLAS_STATUSES(MYCEL_BLAS_NAME_CASE) }
    return "<unknown>";
}
static inline const char *MYCEL_BLAS(GetStatusString)(MYCEL_BLAS_STATUS status)
{
    switch ((int)status) { MYCEL_BLAS_STATUSES(MYCEL_BLAS_TEXT_CASE) }
    return "<unknown>";
}
MYCEL_BLAS_CALL(Create)(struct mycel_blas_handle **handle)
{
    mycel_library_tools(MYCEL_TOOLS);
    *handle = (struct mycel_blas_handle *)calloc(1, sizeof **handle);
    return (MYCEL_BLAS_STATUS)(*handle ? MYCEL_BLAS_OK : MYCEL_BLAS_NO_MEMORY);
}
MYCEL_BLAS_CALL(Destroy)(MYCEL_BLAS_HANDLE)
{
    return (MYCEL_BLAS_STATUS)(handle ? free(handle), MYCEL_BLAS_OK : MYCEL_BLAS_NO_HANDLE);
}
MYCEL_BLAS_CALL(GetVersion)(MYCEL_BLAS_HANDLE, int *version) { return *version = 120000, (MYCEL_BLAS_STATUS)0; }
MYCEL_BLAS_CALL(SetWorkspace)(MYCEL_BLAS_HANDLE, void *memory, size_t bytes) { return (MYCEL_BLAS_STATUS)0; }
MYCEL_BLAS_SETTING(Stream, struct mycel_stream *, stream, void *)
MYCEL_BLAS_SETTING(PointerMode, MYCEL_BLAS(PointerMode_t), has_device_scalars, int)
MYCEL_BLAS_SETTING(AtomicsMode, MYCEL_BLAS(AtomicsMode_t), atomics, int)
MYCEL_BLAS_SETTING(MathMode, MYCEL_BLAS(Math_t), math, int)
MYCEL_BLAS_COPIES(Set, , )
MYCEL_BLAS_COPIES(Get, , )
MYCEL_BLAS_COPIES(Set, Async, MYCEL_BLAS_LAST_STREAM)
MYCEL_BLAS_COPIES(Get, Async, MYCEL_BLAS_LAST_STREAM)

// A program may have macros of these names.
#pragma push_macro("S")
#undef S
#pragma push_macro("D")
#undef D
#pragma push_macro("C")
#undef C
#pragma push_macro("Z")
#undef Z
MYCEL_BLAS_OF_REALS(S, Is, float, MYCEL_BLAS_FLOAT)
MYCEL_BLAS_OF_REALS(D, Id, double, MYCEL_BLAS_DOUBLE)
MYCEL_BLAS_OF_PAIRS(C, Sc, Ic, Cs, MYCEL_BLAS_C, float, MYCEL_BLAS_COMPLEX)
MYCEL_BLAS_OF_PAIRS(Z, Dz, Iz, Zd, MYCEL_BLAS_Z, double, MYCEL_BLAS_DOUBLE_COMPLEX)
#pragma pop_macro("S")
#pragma pop_macro("D")
#pragma pop_macro("C")
#pragma pop_macro("Z")
MYCEL_BLAS_GEMMS(H, MYCEL_BLAS_H, MYCEL_BLAS_HALF)

MYCEL_BLAS_CALL(SgemmEx)(MYCEL_BLAS_SIZES, const float *alpha, const void *a, int a_type, int lda, const void *b,
                         int b_type, int ldb, const float *beta, void *c, int c_type, int ldc)
MYCEL_BLAS_GEMM_OF(1, 0, MYCEL_BLAS_FLOAT, a_type, b_type, c_type, 0, 0, 0)
MYCEL_BLAS_CALL(GemmEx)(MYCEL_BLAS_SIZES, const void *alpha, const void *a, int a_type, int lda, const void *b,
                        int b_type, int ldb, const void *beta, void *c, int c_type, int ldc, int compute, int algorithm)
MYCEL_BLAS_GEMM_OF(1, 0, compute, a_type, b_type, c_type, 0, 0, 0)
MYCEL_BLAS_CALL(GemmBatchedEx)(MYCEL_BLAS_SIZES, const void *alpha, const void *const a[], int a_type, int lda,
                               const void *const b[], int b_type, int ldb, const void *beta, void *const c[],
                               int c_type, int ldc, int batches, int compute, int algorithm)
MYCEL_BLAS_GEMM_OF(batches, 1, compute, a_type, b_type, c_type, 0, 0, 0)
MYCEL_BLAS_CALL(GemmStridedBatchedEx)(MYCEL_BLAS_SIZES, const void *alpha, const void *a, int a_type, int lda,
                                      long long a_step, const void *b, int b_type, int ldb, long long b_step,
                                      const void *beta, void *c, int c_type, int ldc, long long c_step, int batches,
                                      int compute, int algorithm)
MYCEL_BLAS_GEMM_OF(batches, 0, compute, a_type, b_type, c_type, a_step, b_step, c_step)

#undef MYCEL_BLAS
#undef MYCEL_NAMED
#undef MYCEL_BLAS_PREFIX
#undef MYCEL_BLAS_H
