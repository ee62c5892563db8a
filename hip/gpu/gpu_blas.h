// Vendor BLAS: matrix products by cuBLASLt or hipBLASLt, which is opened at run time. Both libraries have
// the same functions under different names, and only some constants differ. It belongs to one device, and its
// ownership and threads are as in gpu_device.h. A missing library or a refused product is no error of that device.
#ifndef HIP_GPU_GPU_BLAS_H
#define HIP_GPU_GPU_BLAS_H

#include "hip/gpu/gpu_stream.h"

#define GPU_BLAS_WORKSPACE ((size_t)32 << 20)  // bytes that a product may use besides

struct gpu_blas;

// Types of elements. Both vendors number all of them alike.
enum {
    GPU_BLAS_FLOAT = 0,           // CUDA_R_32F, HIP_R_32F
    GPU_BLAS_DOUBLE = 1,          // CUDA_R_64F, HIP_R_64F
    GPU_BLAS_DOUBLE_COMPLEX = 5,  // CUDA_C_64F, HIP_C_64F
    GPU_BLAS_INT = 10,            // CUDA_R_32I
    GPU_BLAS_BFLOAT = 14,         // CUDA_R_16BF, HIP_R_16BF
};
enum gpu_blas_operation { GPU_BLAS_PLAIN, GPU_BLAS_TRANSPOSED, GPU_BLAS_ADJOINT };

// All that the library plans for. It has no padding, so it is compared as bytes.
struct gpu_blas_shape {
    int64_t m, n, k;
    struct gpu_blas_layout {
        int64_t leading, batch_step;  // elements
    } a, b, c;
    int32_t batches;
    int32_t a_operation, b_operation;  // enum gpu_blas_operation
    int32_t in, out, sum;              // types: of the factors, of the result, and of the sums and scalars
    int64_t may_use_tf32;              // a truth
};

// C[m, n] = alpha op(A)[m, k] op(B)[k, n] + beta add, column-major. Addresses are the device's.
struct gpu_blas_product {
    struct gpu_blas_shape shape;
    const void *a, *b;
    const void *add;  // laid out like c, and may be c
    void *c;
    union gpu_blas_scalar {
        float floats[2];
        double doubles[2];
        int32_t integer;
    } alpha, beta;
};

// For a selected device. MYCEL_CUBLASLT_LIBRARY and MYCEL_HIPBLASLT_LIBRARY name another file.
// NOT_FOUND: no such library here; UNSUPPORTED: it lacks a call, or does not start. NO_MEMORY.
CORE_MUST_USE enum core_err gpu_blas_open(const struct gpu_device *d, struct gpu_blas **out);
void gpu_blas_close(struct gpu_blas *b);
// Queues the product on the stream; it uses `workspace` (GPU_BLAS_WORKSPACE bytes) until it is done. False if the
// library doesn't support the product: nothing was queued then.
CORE_MUST_USE bool gpu_blas_run(struct gpu_blas *b, const struct gpu_blas_product *p, void *workspace,
                                struct gpu_stream *s);

#endif
