// Vendor BLAS: matrix products in bfloat16 by cuBLASLt or hipBLASLt, which is opened at run time. Both libraries have
// the same functions under different names, and only some constants differ. It belongs to one device, and its
// ownership and threads are as in gpu_device.h. A missing library or a refused product is no error of that device.
#ifndef HIP_GPU_GPU_BLAS_H
#define HIP_GPU_GPU_BLAS_H

#include "hip/gpu/gpu_stream.h"

#define GPU_BLAS_WORKSPACE ((size_t)32 << 20)  // bytes that a product may use besides

struct gpu_blas;

// C[m, n] = add + op(A)[m, k] op(B)[k, n], row-major, sums in fp32; op as in hip_gemm. Addresses are the device's.
struct gpu_blas_product {
    uint32_t m, n, k;
    bool transpose_a, transpose_b;
    const uint16_t *a, *b;
    const float *add;  // laid out like c, may be c; or NULL
    float *c;
    size_t lda, ldb, ldc;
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
