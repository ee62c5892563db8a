// GPU kernel arguments, shared by the host's C and the kernels' C++. Kernels of llm/hip/kernels.h that need one launch
// use their struct from there; the others consist of the launches below (llm/hip/gpu/gpu_plan.c).
//
// These steps add a kernel.
// 1. State its arguments and its result, to the bit, in llm/hip/kernels.h, and add it to HIP_KERNELS.
// 2. Write the naive reference and the test that compares with it in tests/unit/llm/hip/. The test runs on every
//    instruction set and on the emulated GPU; build/device.zig must name its file.
// 3. Write the CPU kernel: kernel_NAME in one of the llm/hip/cpu/*.inc, with the vectors of vector.inc.
// 4. Write the GPU kernel: mycel_NAME in llm/hip/gpu/kernels/, a line in llm/hip/gpu/gpu_args.h, and its launches in
//    llm/hip/gpu/gpu_plan.c.
// 5. Launch it in a case of llm/hip/compare_cases.c, so that users' GPUs are checked for it.
// 6. If a rule changed that existing runs depend on, change the number in hip_spec_hash (llm/hip/device.c).
#ifndef LLM_HIP_GPU_GPU_ARGS_H
#define LLM_HIP_GPU_GPU_ARGS_H

#include "llm/hip/kept.h"
#include "llm/hip/kernels.h"

#define GPU_BLOCK 256  // threads per block, in every launch

// Causal mask of a product.
enum gpu_limit {
    GPU_ALL,
    GPU_SCORES,  // computes c[i, j] for j <= i; the others are undefined
    GPU_LOWER,   // sums over k <= i
    GPU_UPPER,   // sums over k >= i
};

// Batched product: c[i, j] = start + contract(a(i, k), b(k, j)) as in llm/hip/kernels.h. a(i, k) is a[i * a_row + k *
// a_k], b(k, j) is b[k * b_k + j * b_column]; in each pair of strides, one is 1. Each layer (blockIdx.z) is one
// product, at z / inner times the outer strides plus z % inner times the inner ones.
struct gpu_product {
    const float *a;
    const float *b;
    const float *add;  // start, with the layout of c; NULL: none
    float *c;
    size_t a_row, a_k, b_k, b_column, ldc;
    uint32_t m, n, k;
    uint32_t limit;  // enum gpu_limit
    uint32_t inner;
    uint32_t first;  // number of the launch's first layer
    size_t a_outer, a_inner, b_outer, b_inner, c_outer, c_inner;
};

// Softmax of attention scores [layers, context, context], in place (hip_attention).
struct gpu_softmax {
    float *scores;
    uint32_t context;
    size_t rows;  // layers * context
    float scale;
    size_t outer, layer;  // strides of sequences and of heads, in rows of `context`
    uint32_t inner;       // heads per sequence in this launch
    uint32_t group;       // stride of their sinks
    const float *sinks;   // of the first head, or NULL
    uint32_t window;
};

// Gradient of the softmax: ds overwrites p; g is the gradient of p.
struct gpu_softmax_grad {
    float *probs;
    const float *g;
    uint32_t context;
    size_t rows;
    float scale;
    size_t outer, layer;  // of probs; g is [layers, context, context] without gaps
    uint32_t inner;
};

// RMSNorm of heads: row r is head r % heads in row r / heads of a matrix with row size `ld`.
struct gpu_norm {
    const float *x;
    const float *weight;
    float *y;     // with the layout of x, may be x; NULL: computes only `rstd`
    float *rstd;  // [rows], or NULL
    size_t ld;
    uint32_t rows, heads, width;
    float eps;
};
struct gpu_norm_grad {
    const float *dy, *x, *weight, *rstd;
    const float *add;  // or NULL
    float *dx;         // with the layout of the others
    size_t ld;
    uint32_t rows, heads, width;
    bool means;
};

// Weight gradient of a norm, by chunks of HIP_CHUNK matrix rows with all their heads: partial[chunk, j].
struct gpu_norm_weight {
    const float *dy, *x, *rstd;
    float *partial;  // [chunks, width]
    size_t ld;
    uint32_t rows, heads, width;
};

// Sum of a split contraction: c = ((add + partial[0]) + partial[1]) ...
struct gpu_chunks {
    const float *partial;  // [chunks, m, n]
    const float *add;      // with the layout of c, may be c; NULL: none
    float *c;              // [m, n at ldc]
    size_t ldc;
    uint32_t m, n, chunks;
};

// Dequantises rows: y[i, :] = row first + i, or row tokens[i].
struct gpu_unpack {
    struct hip_weight weight;
    size_t row_size;             // bytes
    uint32_t block, block_size;  // elements and bytes per block
    const int32_t *tokens;       // or NULL
    const uint32_t *expert;      // the matrix is this one of several that follow one another; or NULL
    float *y;                    // [rows, columns]
    uint32_t first;
};

// 8-bit activations of profile answer-q8 (docs/specs/numerics.md): x ~ scale * q.
#define GPU_ANSWER_BLOCK 32
#define GPU_ANSWER_ROWS  4   // activation rows per thread block
#define GPU_ANSWER_OUT   16  // outputs per thread block
#define GPU_ANSWER_PART  32  // quantisation blocks of a row that go through shared memory at a time
#define GPU_NO_ROW       0xffffffffu
struct __attribute__((aligned(16))) gpu_answer_block {
    uint32_t q[GPU_ANSWER_BLOCK / 4];  // four int8 each
    float scale;
    float sum;      // scale * total
    int32_t total;  // sum of q
    int32_t unused;
};
struct gpu_answer_quantise {
    const float *x;  // [rows, columns at ldx]
    struct gpu_answer_block *y;
    size_t ldx;
    uint32_t rows, columns;
    int32_t most;  // largest integer
};
// A norm that also quantises its result. The width is a multiple of 32, and addresses are multiples of 16.
struct gpu_answer_norm {
    struct hip_norm of;
    struct gpu_answer_block *y;
    int32_t most;
};
struct gpu_answer {
    struct hip_weight weight;
    const struct gpu_answer_block *x;  // [rows, columns / 32]
    const float *add;                  // with the layout of y, or NULL
    float *y;                          // [rows, weight.rows at ldy]
    size_t ldy, row_size;              // row_size: bytes
    uint32_t rows;
    uint32_t part_size;  // bytes of GPU_ANSWER_PART blocks
    // Where each row has an expert's matrix, `weight` being the first; else NULL and 0:
    const uint32_t *experts;  // [rows]
    const uint32_t *groups;   // [rows, GPU_ANSWER_ROWS], rows of one expert or GPU_NO_ROW; NULL: one row at a time
    uint32_t repeats;         // so many rows share one of x
};

// The same product in tiles, for many rows. A matrix of type GPU_TRANSPOSED consists of struct gpu_answer_block, and is
// summed in chunks, as the backward pass demands.
#define GPU_TRANSPOSED HIP_WEIGHT_TYPES
#define GPU_TILE_ROWS  128
#define GPU_TILE_OUTS  64
#define GPU_TILE_SMALL 32  // rows and outputs of a small tile
struct gpu_tiles {
    struct hip_weight weight;
    const struct gpu_answer_block *x;  // [rows, columns / 32]
    const float *add;                  // with the layout of y, or NULL
    float *y;                          // [rows, weight.rows at ldy]
    size_t ldy, row_size;              // row_size: bytes
    uint32_t rows;
};
// Backward pass: transposes and quantises matrix rows [first, first + count), so that each column becomes a row of
// blocks.
struct gpu_transpose {
    struct hip_weight weight;
    struct gpu_answer_block *y;  // [weight.columns, blocks], without sums
    size_t row_size;             // bytes
    uint32_t first, count;
};

#define GPU_ATTEND_QUERIES 4  // queries per thread
struct gpu_attend_places {
    struct hip_place *places;
    float *const *chunks;
    uint32_t rows, first;
};
struct gpu_attend {
    struct hip_attend of;  // with places
    enum hip_kept type;
    struct hip_kept_head head;
    float *scores;   // [rows, heads, pitch]
    float *partial;  // [chunks, rows, heads * head_dim], summed afterwards; y itself if there is one chunk
    size_t pitch;    // a multiple of 4
};

// Experts that the device chooses. A pair is a row with one of its experts.
#define GPU_EXPERTS_MAX 1024
struct gpu_experts_choose {
    struct hip_routing by;
    uint32_t *which;  // [pairs], their experts
    float *factors;   // [pairs], their weights
};
struct gpu_experts_group {
    const uint32_t *which;
    uint32_t *groups;  // of struct gpu_answer
    uint32_t pairs;
};
struct gpu_experts_bias {
    float *x;             // [pairs, width at ld]
    const float *biases;  // [experts, width]
    const uint32_t *which;
    size_t ld;
    uint32_t width;
};
struct gpu_experts_sum {
    const float *x;  // [pairs, width]
    const float *factors;
    float *y;  // [rows, width], added to
    uint32_t used, width;
};

// A copy within a graph, which has nothing but kernels.
struct gpu_move {
    uint32_t *to;
    const uint32_t *from;  // NULL: zeros
    size_t count;
};

// out[r] = row-reduce of x[r * 4096 ..], or of the squares.
struct gpu_reduce {
    const float *x;
    float *out;
    size_t count;
    bool squares;
};

// Reductions with one result per thread block, which reads 256 * GPU_SPAN elements.
#define GPU_SPAN 64
struct gpu_max_abs {
    const float *x;
    float *out;
    size_t count;
};
struct gpu_nonfinite {
    const float *x;
    uint64_t *counts;  // one per thread block
    uint32_t *out;     // second pass: their saturated sum
    size_t count;      // elements of x, or of counts
};

// Fused attention. `delta` is the dot product of dy and y, and has the layout of `lse`.
#define GPU_FUSED_TILE 64  // queries, keys or columns of a head at a time
struct gpu_fused {
    const float *q, *k, *v, *dy, *sinks;
    float *y, *lse, *delta, *dq, *dk, *dv;
    size_t ldq, ldk;
    uint32_t batch, context, heads, dim;
    uint32_t group;   // query heads per key head
    uint32_t window;  // 1 to the context
    float scale;
    uint32_t by_fours;  // the heads of q, k, v and dy consist of aligned groups of four
};

// A GPU's layout of struct hip_int8: the tiles of 128 lines follow one another. A stage is a tile in shared memory.
#define GPU_INT8_PIECES   (HIP_INT8_BLOCK / 16)
#define GPU_INT8_OPERANDS ((enum hip_weight_type)(GPU_TRANSPOSED + 1))  // as a type of matrix, for checks
#define GPU_INT8_DYNAMIC  (4 * sizeof(struct gpu_int8_stage))           // shared memory of NVIDIA's int8_matrix
struct __attribute__((aligned(16))) gpu_int8_stage {
    uint32_t pieces[GPU_INT8_PIECES][HIP_INT8_BLOCK][4];  // 16 neighbours of a line each
    float scales[HIP_INT8_BLOCK];
};
struct __attribute__((aligned(16))) gpu_int8_tile {
    uint32_t pieces[GPU_INT8_PIECES][HIP_INT8_BLOCK][4];
    float scales[HIP_INT8_BLOCK];
    float unused[HIP_INT8_BLOCK];
};

// y[rows, columns] = x[rows, columns at ld] in bfloat16; columns and ld are multiples of 4.
struct gpu_to_bf16 {
    const float *x;
    uint16_t *y;
    size_t rows, ld;
    uint32_t columns;
};

#define GPU_KERNELS(X)                      \
    X(product_large, gpu_product)           \
    X(product_small, gpu_product)           \
    X(product_any, gpu_product)             \
    X(softmax, gpu_softmax)                 \
    X(softmax_grad, gpu_softmax_grad)       \
    X(embed, hip_embed)                     \
    X(embed_grad, hip_embed_grad)           \
    X(unpack, gpu_unpack)                   \
    X(bias, hip_bias)                       \
    X(norm, gpu_norm)                       \
    X(norm_grad, gpu_norm_grad)             \
    X(norm_weight, gpu_norm_weight)         \
    X(chunks, gpu_chunks)                   \
    X(rotate, hip_rotate)                   \
    X(swiglu, hip_swiglu)                   \
    X(swiglu_grad, hip_swiglu_grad)         \
    X(layer_norm, hip_layer_norm)           \
    X(activate, hip_activate)               \
    X(scatter, hip_scatter)                 \
    X(pick, hip_pick)                       \
    X(gate, hip_gate)                       \
    X(convolve, hip_convolve)               \
    X(delta, hip_delta)                     \
    X(cross_entropy, hip_cross_entropy)     \
    X(adamw, hip_adamw)                     \
    X(reduce, gpu_reduce)                   \
    X(max_abs, gpu_max_abs)                 \
    X(nonfinite, gpu_nonfinite)             \
    X(nonfinite_sum, gpu_nonfinite)         \
    X(scale, hip_scale)                     \
    X(axpy, hip_axpy)                       \
    X(cap, hip_cap)                         \
    X(quantise, hip_quantise)               \
    X(outer_step, hip_outer_step)           \
    X(accumulate, hip_accumulate)           \
    X(widen_add, hip_widen_add)             \
    X(narrow, hip_narrow)                   \
    X(fused, gpu_fused)                     \
    X(fused_delta, gpu_fused)               \
    X(fused_dq, gpu_fused)                  \
    X(fused_dkv, gpu_fused)                 \
    X(fused_wide, gpu_fused)                \
    X(fused_wide_dq, gpu_fused)             \
    X(fused_wide_dkv, gpu_fused)            \
    X(int8_round, hip_int8_round)           \
    X(int8_dots, hip_int8_gemm)             \
    X(int8_matrix, hip_int8_gemm)           \
    X(to_bf16, gpu_to_bf16)                 \
    X(move, gpu_move)                       \
    X(experts_choose, gpu_experts_choose)   \
    X(experts_group, gpu_experts_group)     \
    X(experts_bias, gpu_experts_bias)       \
    X(experts_sum, gpu_experts_sum)         \
    X(answer_norm, gpu_answer_norm)         \
    X(answer_pairs_row, gpu_answer)         \
    X(answer_pairs_rows, gpu_answer)        \
    X(answer_quantise, gpu_answer_quantise) \
    X(answer_row, gpu_answer)               \
    X(answer_rows, gpu_answer)              \
    X(transpose, gpu_transpose)             \
    X(tiles_small, gpu_tiles)               \
    X(tiles_large, gpu_tiles)               \
    X(tiles_matrix, gpu_tiles)              \
    X(attend_places, gpu_attend_places)     \
    X(attend_keep, gpu_attend)              \
    X(attend_scores, gpu_attend)            \
    X(attend_softmax, gpu_attend)           \
    X(attend_values, gpu_attend)

enum gpu_kernel {
#define GPU_KERNEL_ENUM(name, args) GPU_##name,
    GPU_KERNELS(GPU_KERNEL_ENUM)
#undef GPU_KERNEL_ENUM
        GPU_KERNEL_COUNT
};

#endif
