// Tensors and kernels of profile repro-int8 (docs/specs/numerics.md): matrices rounded to 8 bits, and their products.
// Sums of integers are exact in any order, so matrix units give the same bits as a plain loop.
//
// The integers end at +-127, since -128 would bias gradients (arXiv 2510.25602). A scale has 22 significant bits, which
// saves GPUs a conversion (gpu/kernels/int8_product.h). A sum has one accumulator and no chunks: dW has enough tiles to
// fill a GPU, and partial sums would pass through its memory.
#ifndef LLM_HIP_INT8_H
#define LLM_HIP_INT8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HIP_INT8_BLOCK    128  // values of a line that share a scale
#define HIP_INT8_HADAMARD 32   // values that are transformed together
#define HIP_INT8_MOST     127.0f
#define HIP_INT8_UNIT     0x1.6ce3aep-10f  // 1 / (127 sqrt(32)): the scale for a largest magnitude of 1
#define HIP_INT8_TINY     0x0d800000       // the bits of 2^-100; a block below it is zero
#define HIP_INT8_HUGE     0x71800000       // the bits of 2^100; a block from it on has no finite scale
#define HIP_INT8_NAN      0x7fc00000
// The bits of 1.5 * 2^23. Adding that number rounds to an integer, which is then in the sum's low bits.
#define HIP_INT8_MAGIC 0x4b400000
// Bytes of a tile, which is one block of 128 lines, with 8 more for each line.
#define HIP_INT8_TILE_SIZE ((size_t)HIP_INT8_BLOCK * (HIP_INT8_BLOCK + 8))

// An operand of products: `lines` lines of `length` values, along which the products sum. Its layout is the device's
// own, so only these kernels read it.
struct hip_int8 {
    void *data;  // hip_int8_size bytes, aligned to 16
    uint32_t lines, length;
    // The right operand's neighbours have a sum within 8 bits, too. Without VNNI, an x86 processor adds two products in
    // 16 bits; moving signs to avoid an overflow there would cost a quarter of its speed.
    bool right;
};

static inline size_t hip_int8_blocks(size_t count)
{
    return (count + HIP_INT8_BLOCK - 1) / HIP_INT8_BLOCK;
}

// Bytes, which are the same for the transposed matrix.
static inline size_t hip_int8_size(uint32_t lines, uint32_t length)
{
    return hip_int8_blocks(lines) * hip_int8_blocks(length) * HIP_INT8_TILE_SIZE;
}

// A matrix of floats that is read from memory, or computed on the way with the bits of the kernel of that name.
enum hip_source_type {
    HIP_SOURCE_FLOATS,
    HIP_SOURCE_NORM,         // (x * rstd) * weight
    HIP_SOURCE_SWIGLU,       // x has `columns` gates, and then as many up projections
    HIP_SOURCE_SWIGLU_GRAD,  // the gradient of such an x, from dy
};
struct hip_source {
    const float *x;  // [rows, at ld]
    size_t ld;
    uint32_t rows, columns;
    enum hip_source_type type;
    const float *weight, *rstd;  // [columns], [rows]
    const float *dy;             // [rows, columns / 2]
};

// Rounds a matrix for products that sum along its rows, along its columns, or both. An output without data is left out.
struct hip_int8_round {
    struct hip_source source;
    struct hip_int8 rows;     // its lines are the source's rows
    struct hip_int8 columns;  // its lines are the source's columns
};

// c = add + a b^T. An output begins as `add` or +0, and for each block, ascending, becomes fma(N * sa, sb, c), with the
// exact sum N of the integers' products. So a sum that is split between blocks has the same bits.
struct hip_int8_gemm {
    struct hip_int8 a, b;  // a left and a right operand of the same length, which is above 0
    const float *add;      // at ldc, may be c; or NULL
    float *c;              // [a.lines, b.lines at ldc]
    size_t ldc;
};

#endif
