// Kernel specifications: the arguments of each kernel and its bit-exact result in profile repro-fp32. All arithmetic is
// binary32, rounded to nearest even, with subnormals; a multiply-add is fused only where `fma` is written.
// Implementations choose tiling, threads and vector width, which never change a bit.
//
// Notation:
//   row-reduce(e_0 .. e_n-1)  32 partials from +0, element i goes to partial i mod 32, i ascending (`p = p + e`, or
//                             `p = fma(a, b, p)` where the element is a product a * b); then for h = 16, 8, 4, 2, 1:
//                             p[i] = p[i] + p[i + h] for i < h; the result is p[0].
//   contract(a_k, b_k)        k in chunks [0,512), [512,1024) ... of its absolute index; within a chunk one accumulator
//                             from +0, acc = fma(a_k, b_k, acc), k ascending; the chunks' sums added ascending (the
//                             first isn't added to 0). Masked indices are skipped, and chunks that are fully masked.
//   start + contract          ((start + chunk 0) + chunk 1) ...
//   exp, log, silu, ...       llm/hip/math.h.
//
// Matrices are row-major; `ld` is the distance between rows in elements. All pointers are device addresses. Outputs
// must not overlap inputs unless a field's comment allows it. Tokens are int32; the caller has checked their range.
#ifndef LLM_HIP_KERNELS_H
#define LLM_HIP_KERNELS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "llm/hip/int8.h"
#include "llm/hip/weight.h"

#define HIP_CHUNK        512   // length of a contraction's chunk
#define HIP_PANEL        32    // positions in a panel of the KV cache, whose keys are interleaved
#define HIP_PARTIALS     32    // partial sums of a row reduction
#define HIP_TENSOR_ROW   4096  // elements per row when a whole tensor is reduced
#define HIP_MAX_CONTEXT  4096
#define HIP_MAX_HEAD_DIM 512

#define HIP_FUSED_HEAD_DIM 128  // widest head of fused attention

#define HIP_KERNELS(X)                  \
    X(GEMM, gemm)                       \
    X(FROZEN, frozen)                   \
    X(FROZEN_EMBED, frozen_embed)       \
    X(INT8_ROUND, int8_round)           \
    X(INT8_GEMM, int8_gemm)             \
    X(INT8_FROZEN, int8_frozen)         \
    X(BIAS, bias)                       \
    X(HEAD_NORM, head_norm)             \
    X(HEAD_NORM_GRAD, head_norm_grad)   \
    X(EMBED, embed)                     \
    X(EMBED_GRAD, embed_grad)           \
    X(NORM, norm)                       \
    X(NORM_GRAD, norm_grad)             \
    X(ROTATE, rotate)                   \
    X(SWIGLU, swiglu)                   \
    X(SWIGLU_GRAD, swiglu_grad)         \
    X(LAYER_NORM, layer_norm)           \
    X(ACTIVATE, activate)               \
    X(SCATTER, scatter)                 \
    X(PICK, pick)                       \
    X(GATE, gate)                       \
    X(CONVOLVE, convolve)               \
    X(DELTA, delta)                     \
    X(ATTENTION, attention)             \
    X(ATTENTION_GRAD, attention_grad)   \
    X(ATTEND, attend)                   \
    X(ATTEND_KEPT, attend_kept)         \
    X(CROSS_ENTROPY, cross_entropy)     \
    X(LIKELIHOOD, likelihood)           \
    X(ADAMW, adamw)                     \
    X(SUM, sum)                         \
    X(SUM_SQUARES, sum_squares)         \
    X(MAX_ABS, max_abs)                 \
    X(COUNT_NONFINITE, count_nonfinite) \
    X(SCALE, scale)                     \
    X(AXPY, axpy)                       \
    X(CAP, cap)                         \
    X(QUANTISE, quantise)               \
    X(OUTER_STEP, outer_step)           \
    X(ACCUMULATE, accumulate)           \
    X(WIDEN_ADD, widen_add)             \
    X(NARROW, narrow)

enum hip_kernel {
#define HIP_KERNEL_ENUM(NAME, name) HIP_KERNEL_##NAME,
    HIP_KERNELS(HIP_KERNEL_ENUM)
#undef HIP_KERNEL_ENUM
        HIP_KERNEL_COUNT
};

// C[m, n] = add + op(A)[m, k] op(B)[k, n]; c_ij = add_ij + contract(a_ik, b_kj). op(X) is X or its transpose.
// Transposed, A is stored [k, m] (lda >= m) and B [n, k] (ldb >= k). A linear layer y = x W^T with W [out, in]: a = x,
// b = W, transpose_b, m = rows, n = out, k = in. Its gradients: dx = dy W (no transpose), dW = dy^T x (transpose_a, k =
// rows).
struct hip_gemm {
    uint32_t m, n, k;  // k = 0 gives C = add, or +0
    bool transpose_a, transpose_b;
    const float *a;
    const float *b;
    const float *add;  // starting value, same leading dimension as C; C itself to accumulate; NULL for none
    float *c;
    size_t lda, ldb, ldc;
    uint32_t batch;                       // number of products, at the strides below (in elements); 0 means 1
    size_t stride_a, stride_b, stride_c;  // stride_c holds for `add` too
};

// Product with a frozen matrix in its file format: y = add + x W^T, with the bits of struct hip_gemm on the dequantised
// matrix. `back`: y = add + x W, the gradient. Profile answer-q8 has its own rule for integer matrices
// (docs/specs/numerics.md), without `back`.
struct hip_frozen {
    struct hip_weight weight;  // [out, in]
    const float *x;            // [rows, in at ldx]; `back`: [rows, out]
    const float *add;          // [rows, out at ldy], y itself or NULL
    float *y;                  // [rows, out at ldy]; `back`: [rows, in]
    size_t ldx, ldy;
    uint32_t rows;
    bool back;
};

// The same by struct hip_int8_gemm, whose right operand is the dequantised matrix. In profile repro-int8, it takes the
// place of struct hip_frozen for every type but F32.
struct hip_int8_frozen {
    struct hip_frozen of;
};

// Embedding lookup in a frozen table: y[i, :] = row tokens[i], dequantised.
struct hip_frozen_embed {
    const int32_t *tokens;    // [rows]
    struct hip_weight table;  // [vocab, width]
    float *y;                 // [rows, width]
    uint32_t rows;
};

// x_ij = x_ij + bias_j.
struct hip_bias {
    float *x;  // [rows, width at ld]
    size_t ld;
    const float *bias;  // [width]
    uint32_t rows, width;
};

// RMSNorm (struct hip_norm) of each head, in place. A row has `heads` adjacent heads, which share the weight.
struct hip_head_norm {
    float *x;  // [rows, heads * head_dim at ld]
    size_t ld;
    const float *weight;  // [head_dim]
    uint32_t rows, heads, head_dim;
    float eps;
};

// Gradient of struct hip_head_norm by the formula of struct hip_norm_grad; x is the norm's input. Without `dweight`, dx
// overwrites dy. With `dweight`, only the weight's gradient is computed and dy stays, so launch that first. It sums
// over rows, within a row over heads, in chunks of HIP_CHUNK rows.
struct hip_head_norm_grad {
    const float *x;  // at ld
    float *dy;       // at ld; overwritten by dx
    size_t ld;
    const float *weight;
    float *dweight;   // [head_dim], or NULL
    bool accumulate;  // dweight is added to
    uint32_t rows, heads, head_dim;
    float eps;
};

// y[i, :] = table[tokens[i], :]. table [vocab, width].
struct hip_embed {
    const int32_t *tokens;  // [rows]
    const float *table;
    float *y;  // [rows, width]
    uint32_t rows, width, vocab;
};

// For i ascending: dtable[tokens[i], :] = dtable[tokens[i], :] + dy[i, :]. If the output head shares the
// table, run the head's gradient first.
struct hip_embed_grad {
    const int32_t *tokens;
    const float *dy;  // [rows, width]
    float *dtable;    // [vocab, width], added to
    uint32_t rows, width, vocab;
};

// RMSNorm (arXiv 1910.07467). s = row-reduce(x * x by fma); rstd = 1 / sqrt(s / width + eps); y = (x * rstd) * weight.
struct hip_norm {
    const float *x;       // [rows, width]
    const float *weight;  // [width]
    float *y;             // [rows, width], or NULL
    float *rstd;          // [rows], kept for the gradient
    uint32_t rows, width;
    float eps;
};

// t_j = dy_j * weight_j; d = row-reduce(t_j * x_j by fma); c = ((rstd * rstd) * rstd) * (d / width);
// dx_j = add_j + fma(x_j, -c, t_j * rstd)     (without `add`: just the fma).
// dweight_j = contract(dy_ij, x_ij * rstd_i) over rows i, started from dweight_j where `accumulate`.
// `means` gives the gradient of struct hip_layer_norm, without dweight: replace x_j by x_j - row-reduce(x) / width, and
// t_j in t_j * rstd by t_j - row-reduce(t) / width.
struct hip_norm_grad {
    const float *dy;      // [rows, width]
    const float *x;       // [rows, width]
    const float *weight;  // [width]
    const float *rstd;    // [rows]
    const float *add;     // [rows, width], or NULL: the residual branch's gradient. May be dx, but not dy
    float *dx;            // [rows, width]
    float *dweight;       // [width]; NULL for a frozen weight
    uint32_t rows, width;
    bool accumulate;
    bool means;
};

// Rotary position embedding (arXiv 2104.09864) of `heads` adjacent heads in each row, in place. Pairs are (j, j +
// half), as in Hugging Face's Llama. Row i has position first + i mod context. For j < half = head_dim / 2, a = x[j],
// b = x[j + half], c = cos[position, j], s = sin[position, j]:
// x[j] = fma(a, c, -(b * s));  x[j + half] = fma(b, c, a * s).
// `inverse` (the gradient) negates s. The host computes the tables, [>= first + context, half]. `turned` rotates only
// the first dimensions of a head: half = turned / 2.
struct hip_rotate {
    float *x;  // [rows, heads * head_dim at ld]
    size_t ld;
    const float *cosines;
    const float *sines;
    uint32_t rows, context, first, heads, head_dim;
    bool inverse;
    uint32_t turned;           // rotated dimensions of each head; 0: all
    const int32_t *positions;  // [rows], in place of `first` and `context`; or NULL
};

// s = 1 / (1 + exp(-gate)); y = (gate * s) * up.
struct hip_swiglu {
    const float *gate;  // [rows, width at ld]; gate and up may be halves of one matrix
    const float *up;    // [rows, width at ld]
    size_t ld;
    float *y;  // [rows, width]
    uint32_t rows, width;
};

// Gradient of SwiGLU: s as above; a = gate * s; dup = dy * a; dgate = (dy * up) * (s * fma(gate, 1 - s, 1)).
// `gelu`: s = 1 / (1 + exp(-z)) with z of struct hip_activate, and the gate within fma(...) is replaced by gate *
// fma(gate * gate, HIP_GELU_SLOPE, HIP_GELU_ONE). `clamped`: gate, up and z are those of struct hip_activate, z
// replaces the gate within fma(...), and gradients of clamped values are multiplied by +0. dgate and dup may overwrite
// gate and up.
struct hip_swiglu_grad {
    const float *dy;    // [rows, width]
    const float *gate;  // at ld
    const float *up;    // at ld; NULL: no up projection, which counts as 1
    float *dgate;       // at ld
    float *dup;         // at ld, or NULL as `up`
    size_t ld;
    uint32_t rows, width;
    bool gelu, clamped;
};

// LayerNorm (arXiv 1607.06450). mean = row-reduce(x) / width; d = x - mean; s = row-reduce(d * d by fma); rstd = 1 /
// sqrt(s / width + eps); y = fma(d * rstd, weight, bias).
struct hip_layer_norm {
    const float *x;       // [rows, width]
    const float *weight;  // [width]
    const float *bias;    // [width]
    float *y;             // [rows, width]
    float *rstd;          // [rows], kept for the gradient, or NULL
    uint32_t rows, width;
    float eps;
};

// Activation, gated if `up` is given: a = x * (1 / (1 + exp(-z))); y = a, or a * up. SiLU: z = x. `gelu`: the tanh
// approximation (arXiv 1606.08415), z = x * fma(x * x, HIP_GELU_CUBE, HIP_GELU_ONE). `clamped`: x = min(x,
// HIP_CLAMP_MOST), z = x * HIP_CLAMP_SLOPE, and up is clamped to +-HIP_CLAMP_MOST, then 1 is added.
struct hip_activate {
    const float *x;   // [rows, width at ld]
    const float *up;  // as x, or NULL; required by `clamped`
    size_t ld;
    float *y;  // [rows, width]
    uint32_t rows, width;
    bool gelu, clamped;
};
#define HIP_GELU_ONE    1.59576912f    // 2 sqrt(2 / pi)
#define HIP_GELU_CUBE   0.0713548163f  // 0.044715 * HIP_GELU_ONE
#define HIP_GELU_SLOPE  0.214064449f   // 3 * HIP_GELU_CUBE
#define HIP_CLAMP_MOST  7.0f
#define HIP_CLAMP_SLOPE 1.702f

// Scaled scatter-add of rows: y[to_i, :] = fma(factors_i, x[i, :], y[to_i, :]). The indices in `to` are distinct.
struct hip_scatter {
    const float *x;        // [rows, width]
    const int32_t *to;     // [rows]
    const float *factors;  // [rows]
    float *y;              // at width
    uint32_t rows, width;
};

// Strided copy of heads: y[i, h, :] = x[i, h, :].
struct hip_pick {
    const float *x;
    size_t ldx, stride;  // distances between rows and between heads
    float *y;            // [rows, heads * width at ldy]
    size_t ldy;
    uint32_t rows, heads, width;
};

// Output gate, one per head: s = 1 / (1 + exp(-gate)), times gate with `silu`; y = y * s.
struct hip_gate {
    const float *gates;
    size_t ldg, stride;  // as above
    float *y;            // [rows, heads * width]
    uint32_t rows, heads, width;
    bool silu;
};

// Causal depthwise convolution with SiLU. For each column c: a_i = contract_k(weight_ck, x_j,c) with j = i + k + 1 -
// width; y = a * (1 / (1 + exp(-a))). `before` has the rows before the first; it is replaced by the last rows.
struct hip_convolve {
    const float *x;       // [rows, columns]
    const float *weight;  // [columns, width]
    float *before;        // [width - 1, columns]
    float *y;             // [rows, columns]
    uint32_t rows, columns, width;
};
#define HIP_MAX_CONVOLUTION 8

// Gated delta rule (arXiv 2412.06464), a linear attention, row by row. Head h has a state s [dim, dim]. Its key head is
// h mod key_heads, or h / (heads / key_heads) with `beside`. With x = forget + bias, kept = exp(decay *
// (x > 20 ? x : log(1 + exp(x)))) and rate = 1 / (1 + exp(-write)), for each column j:
//   t_d = s_dj * kept;  change = (v_j - contract_d(t_d, k_d)) * rate;
//   s_dj = fma(k_d, change, t_d);  y_j = contract_d(s_dj, q_d).
struct hip_delta {
    const float *q, *k, *v;  // [rows, key_heads * dim at ld], v: [rows, heads * dim at ld]
    size_t ld;
    const float *writes, *forgets;  // [rows, heads]
    const float *bias, *decay;      // [heads]
    float *state;                   // [heads, dim, dim]
    float *y;                       // [rows, heads * dim]
    uint32_t rows, heads, key_heads, dim;
    bool beside;
};

// Causal attention for each sequence b and query head h, whose key head is h / (heads / kv_heads). Query i attends to
// the keys j <= i:
//   s_ij = scale * contract_d(q_id, k_jd);  e_ij = exp(s_ij - max_j s_ij);
//   p_ij = e_ij / row-reduce_j(e_ij), +0 where j > i (probs);
//   y_id = contract_j(p_ij, v_jd).
// With `lse` it is the fused attention of profile repro-int8, whose sums over j and i have no chunks:
//   z_i = row-reduce_j(e_ij);  y_id = (contract_j(e_ij, v_jd) + 0) / z_i;  lse_i = max_j s_ij + log(z_i).
struct hip_attention {
    const float *q;   // [batch * context, heads * head_dim at ldq]
    const float *k;   // [batch * context, kv_heads * head_dim at ldk]
    const float *v;   // at ldk
    size_t ldq, ldk;  // q, k and v may be parts of one matrix, with its row size
    float *probs;     // [batch, heads, context, context], for the gradient; in fast-bf16 its content is undefined.
                      // NULL: not stored, and the gradient recomputes them
    float *y;         // [batch * context, heads * head_dim]
    uint32_t batch, context, heads, kv_heads, head_dim;
    float scale;         // 1 / sqrt(head_dim), computed by the host
    const float *sinks;  // [heads], as in struct hip_attend, or NULL
    uint32_t window;     // as in struct hip_attend: probabilities outside are +0
    float *lse;          // [batch, heads, context], in place of `probs`, up to HIP_FUSED_HEAD_DIM; or NULL
};

// With p from the forward pass:
//   dv_jd = contract_{i >= j}(p_ij, dy_id);
//   g_ij = contract_d(dy_id, v_jd);  r_i = row-reduce_j(p_ij * g_ij by fma);
//   ds_ij = (p_ij * (g_ij - r_i)) * scale, which overwrites probs;
//   dq_id = contract_{j <= i}(ds_ij, k_jd);  dk_jd = contract_{i >= j}(ds_ij, q_id).
// Query heads that share a key head are processed in ascending order; each head's dk and dv contraction starts from the
// sum of the heads before it.
// With `lse`: p_ij = exp(s_ij - lse_i) and r_i = row-reduce_d(dy_id * y_id by fma). One accumulator sums over j, or
// over the heads and their i, and gets + 0 at last.
struct hip_attention_grad {
    const float *dy;         // [batch * context, heads * head_dim]
    const float *q, *k, *v;  // as above
    float *probs;
    float *dq, *dk, *dv;  // written, at ldq and ldk
    size_t ldq, ldk;
    uint32_t batch, context, heads, kv_heads, head_dim;
    float scale;
    const float *y;  // the forward pass's result; only fused attention reads it
    const float *sinks;
    uint32_t window;
    const float *lse;
};

// A row's place in its text. The rows of a text follow one another.
struct hip_place {
    float *const *chunks;     // of the text, as in struct hip_attend
    uint32_t position;        // where the row's keys and values go
    uint32_t visible;         // it attends to the positions before this one: position + 1, or in an encoder all
    uint32_t before, behind;  // other rows of the text in the launch
};

// Attention with a KV cache: the rows of one text from position `first` on, with the results that struct hip_attention
// gives for the whole text. The rows' keys and values are appended to the cache. It consists of `chunks` of HIP_CHUNK
// positions; in each, this layer has 2 * HIP_CHUNK * kv_heads * head_dim floats at offset `at`. An attention sink is a
// score without a position: it takes part in the maximum, and exp(sink - maximum) is added to the row's sum. Within a
// window, row-reduce numbers the elements from the window's first position.
struct hip_attend {
    const float *q, *k, *v;  // [rows, heads * head_dim at ld], [rows, kv_heads * head_dim at ld]
    size_t ld;
    float *const *chunks;  // for `first + rows` positions; the list is in device memory, too
    size_t at;
    float *y;  // [rows, heads * head_dim]
    uint32_t rows, first, heads, kv_heads, head_dim;
    float scale;
    uint32_t window;     // sliding window: a row attends to so many positions, including its own; 0 (no window) or >= 8
    const float *sinks;  // [heads], or NULL
    // GPUs only: rows of several texts, in place of `chunks` and `first`.
    const struct hip_place *places;  // [rows], or NULL
    uint32_t longest;                // the largest `visible` among them
};

// The same with a KV cache in a smaller format (llm/hip/kept.h): keys and values are rounded when they are appended,
// before any row reads them. `at` still counts floats.
enum hip_kept { HIP_KEPT_F32, HIP_KEPT_F16, HIP_KEPT_Q8 };
struct hip_attend_kept {
    struct hip_attend of;
    enum hip_kept type;
};

// The choice of a row's experts: the `used` ones with the largest score + bias, of equal ones the lower. The score is
// the route, and an expert's weight is e / sum with e = exp(route - the largest route). `apart`: the score is e = 1 /
// (1 + exp(-route)), and the weight (e / (sum + 1e-20)) * scale. Both sums go over the chosen experts, ascending, from
// +0.
struct hip_routing {
    const float *routes;  // [rows, experts at ld]
    size_t ld;
    const float *biases;  // [experts], only with `apart`; or NULL
    const float *scales;  // [experts], a last factor for the weights; or NULL
    // The arguments of struct hip_scatter for an expert that all rows share: [rows] each, or NULL. Its factor is 1 if
    // `shared_whole`, else 1 / (1 + exp(-route)) of the route behind the others.
    int32_t *shared_rows;
    float *shared_factors;
    uint32_t experts, used;
    float scale;
    bool apart, shared_whole;
};

// A mixture of experts (hip_experts). For each row and its experts, ascending: y = fma(weight, down(activate(gate(x),
// up(x))), y). Each matrix is a product of struct hip_frozen, followed by struct hip_bias.
struct hip_experts {
    struct hip_routing routing;
    // Of all experts, one after another. If `up` has no data, each expert's follows its gate.
    struct hip_weight gate, up, down;
    const float *gate_biases, *up_biases, *down_biases;  // a row for each expert, or NULL
    const float *x;                                      // [rows, width]
    float *y;                                            // [rows, width], added to
    uint32_t rows;
    bool gelu, clamped;  // of struct hip_activate
};

// m = max_j x_j; e_j = exp(x_j - m); z = row-reduce(e_j); losses_i = log(z) - (x_target - m)  (nats);
// dlogits_j = (e_j / z - [j = target]) * scale. A target < 0 masks its row: loss +0, gradient +0.
struct hip_cross_entropy {
    const float *logits;     // [rows, vocab]
    const int32_t *targets;  // [rows]
    float *losses;           // [rows]
    float *dlogits;          // [rows, vocab], may be logits; NULL for the loss alone
    uint32_t rows, vocab;
    float scale;  // 1 / rows of the step
};

// y_i = exp((x_i - max_j x_j) * factor). The maximum may ignore a NaN, which stays a NaN in y. CPUs only; on a GPU, the
// stream gets the error UNSUPPORTED.
struct hip_likelihood {
    const float *x;
    float *y;
    uint32_t count;
    float factor;
};

// AdamW (arXiv 1711.05101). g = grad * grad_scale; m = fma(1 - beta1, g, beta1 * m); v = fma(1 - beta2, g * g, beta2 *
// v); u = (m * correct1) / (sqrt(v * correct2) + eps); p = fma(-rate, u, p * keep). 1 - beta is taken in binary32.
struct hip_adamw {
    float *params, *m, *v;
    const float *grads;
    size_t count;
    float grad_scale;  // from gradient clipping; 1 for none
    float beta1, beta2, eps, rate;
    float keep;                // 1 - rate * weight decay; 1 for tensors without weight decay
    float correct1, correct2;  // 1 / (1 - beta^t), computed by the host
};

// out[0] = sum of x: row-reduce of each 4096 elements, repeated on the results until one is left. count 0 gives +0.
struct hip_sum {
    const float *x;
    float *out;
    size_t count;
};

// out[0] = sum of x * x, as above; the first pass uses fma.
struct hip_sum_squares {
    const float *x;
    float *out;
    size_t count;
};

// out[0] = max |x|, +0 for count 0. With a NaN in x the result is undefined: see count_nonfinite.
struct hip_max_abs {
    const float *x;
    float *out;
    size_t count;
};

// out[0] = how many of x are infinite or NaN, saturating at 2^32 - 1.
struct hip_count_nonfinite {
    const float *x;
    uint32_t *out;
    size_t count;
};

// x = x * factor.
struct hip_scale {
    float *x;
    size_t count;
    float factor;
};

// Soft cap of logits: x = cap * tanh(x / cap), as s = 1 / (1 + exp(-(x * (2 / cap)))); x = fma(2 * cap, s, -cap).
struct hip_cap {
    float *x;
    size_t count;
    float cap;
};

// y = fma(alpha, x, y).
struct hip_axpy {
    const float *x;
    float *y;
    size_t count;
    float alpha;
};

// Quantises a parameter update, with error feedback (arXiv 1901.09847): t = (before - after) + residual; q = t *
// 2^-exponent rounded to the nearest even integer, saturating at +-limit; residual = (t - q * 2^exponent) * decay. t
// must be finite.
struct hip_quantise {
    const float *before;  // parameters at the round's start
    const float *after;   // and after the inner steps
    float *residual;      // in and out
    int8_t *q;            // out
    size_t count;
    int32_t exponent;  // -120 .. 120: the scale is 2^exponent
    int32_t limit;     // 127 for 8 bits, 7 for 4
    float decay;
};

// Outer step with Nesterov momentum, from exact sums (DiLoCo, arXiv 2311.08105): g = (float)(((double)sum /
// (double)weight) * 2^exponent); momentum = fma(mu, momentum, g); u = fma(mu, momentum, g); params = fma(-rate, u,
// params). |sum| < 2^53. With mu = 0 momentum may be NULL and u = g.
struct hip_outer_step {
    const int64_t *sums;
    float *params;
    float *momentum;
    float *aggregate;  // out: g, or NULL. Its max_abs sets the next round's scale
    size_t count;
    int64_t weight;  // > 0
    int32_t exponent;
    float rate, mu;
};

// sums = sums + weight * x, exact.
struct hip_accumulate {
    const int8_t *x;
    int64_t *sums;
    size_t count;
    int32_t weight;
};

// sums = sums + x, where x is little-endian two's complement of `bits` (8, 16, 24, 32 or 64), packed without gaps.
struct hip_widen_add {
    const uint8_t *x;
    int64_t *sums;
    size_t count;
    uint32_t bits;
};

// x = sums, packed as above. Sums that don't fit are truncated to their low bits.
struct hip_narrow {
    const int64_t *sums;
    uint8_t *x;
    size_t count;
    uint32_t bits;
};

#endif
