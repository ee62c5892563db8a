// The libraries of whole programs, as libmycel exports them. mycel_blas.h and mycel_generators.h give these calls the
// vendors' names. Programs embed the structs' layouts, so these never change. C and C++; any thread.
#ifndef MYCEL_LIBRARY_CALLS_H
#define MYCEL_LIBRARY_CALLS_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

// Names the mycel and the Clang that compile the libraries' kernels, since a program may have no kernel of its own that
// would. `mycel cc` writes both into mycel_tools.h.
void mycel_library_tools(const char *program, const char *compiler);

// ---- BLAS. The numbers are those of cuBLAS ----

enum mycel_blas_status {
    MYCEL_BLAS_OK,
    MYCEL_BLAS_NO_HANDLE,
    MYCEL_BLAS_NO_MEMORY = 3,
    MYCEL_BLAS_INVALID = 7,
    MYCEL_BLAS_COPY_FAILED = 11,
    MYCEL_BLAS_FAILED = 13,
    MYCEL_BLAS_UNSUPPORTED = 15,
};
enum mycel_blas_type {
    MYCEL_BLAS_FLOAT,
    MYCEL_BLAS_DOUBLE,
    MYCEL_BLAS_HALF,
    MYCEL_BLAS_CHAR,
    MYCEL_BLAS_COMPLEX,
    MYCEL_BLAS_DOUBLE_COMPLEX,
    MYCEL_BLAS_INT = 10,
    MYCEL_BLAS_BFLOAT = 14,
};
enum { MYCEL_BLAS_PLAIN, MYCEL_BLAS_TRANSPOSED, MYCEL_BLAS_ADJOINT };

struct mycel_blas_handle {
    int has_device_scalars, math, atomics;
    void *stream;
};

struct mycel_blas_matrix {
    const void *data;  // with `has_pointers`: an array of a pointer for each matrix
    int type, operation;
    long long leading, batch_step;  // in elements. A vector's `leading` is its increment
};

enum { MYCEL_BLAS_GEMM, MYCEL_BLAS_GEMV, MYCEL_BLAS_GER };

// c = alpha a b + beta c. As in BLAS, m and n of GEMV are those of `a` before its operation, and GER has no beta.
struct mycel_blas_product {
    const char *caller;
    int kind, m, n, k, batches, has_pointers;
    int compute;  // a type, or a cublasComputeType_t
    const void *alpha, *beta;
    struct mycel_blas_matrix a, b, c;
};
int mycel_blas_multiply(const struct mycel_blas_handle *handle, const struct mycel_blas_product *p);
// The same for a native file: this machine's GPU may use its vendor's library.
int mycel_blas_multiply_natively(const struct mycel_blas_handle *handle, const struct mycel_blas_product *p);

enum mycel_blas_routine {
    MYCEL_BLAS_AXPY,
    MYCEL_BLAS_SCAL,
    MYCEL_BLAS_SCAL_BY_REAL,
    MYCEL_BLAS_COPY,
    MYCEL_BLAS_SWAP,
    MYCEL_BLAS_ROT,
    MYCEL_BLAS_ROTM,
    MYCEL_BLAS_DOT,
    MYCEL_BLAS_DOTC,
    MYCEL_BLAS_ASUM,
    MYCEL_BLAS_NRM2,
    MYCEL_BLAS_AMAX,
    MYCEL_BLAS_AMIN,
};

struct mycel_blas_vectors {
    const char *caller;
    int routine, type, n;
    const void *x;
    int x_step;
    const void *y;
    int y_step;
    const void *first, *second;  // scalars: alpha; the cosine and the sine; ROTM's five
    void *result;
};
int mycel_blas_level1(const struct mycel_blas_handle *handle, const struct mycel_blas_vectors *v);
int mycel_blas_rotg(const struct mycel_blas_handle *handle, int type, void *a, void *b, void *cosine, void *sine);

// ---- generators of random numbers. The numbers are those of cuRAND ----

enum mycel_generator_status {
    MYCEL_GENERATOR_OK,
    MYCEL_GENERATOR_NONE = 101,
    MYCEL_GENERATOR_NO_MEMORY,
    MYCEL_GENERATOR_TYPE,
    MYCEL_GENERATOR_RANGE,
    MYCEL_GENERATOR_ODD,
    MYCEL_GENERATOR_FAILED = 201,
};
enum mycel_distribution { MYCEL_BITS, MYCEL_UNIFORM, MYCEL_NORMAL_NUMBERS, MYCEL_LOG_NORMAL };

struct mycel_generator;
int mycel_generator_open(struct mycel_generator **g, int type, int writes_to_host);
int mycel_generator_close(struct mycel_generator *g);
int mycel_generator_seed(struct mycel_generator *g, unsigned long long seed);
int mycel_generator_offset(struct mycel_generator *g, unsigned long long offset);
int mycel_generator_order(struct mycel_generator *g, int ordering);
// `size`: the bytes of a number.
int mycel_generator_draw(struct mycel_generator *g, const char *caller, int distribution, size_t size, void *to,
                         size_t count, double mean, double deviation);

#ifdef __cplusplus
}
#endif

#endif
