// GPU backend, inside llm/hip: a device of hip/gpu with our kernels, its streams, and the launches that make up a
// kernel of llm/hip/kernels.h.
#ifndef LLM_HIP_GPU_GPU_H
#define LLM_HIP_GPU_GPU_H

#include "core/check.h"
#include "hip/gpu/gpu_blas.h"
#include "hip/gpu/gpu_module.h"
#include "llm/hip/backend.h"
#include "llm/hip/gpu/gpu_args.h"

enum gpu_verdict { GPU_UNKNOWN, GPU_ALLOWED, GPU_REFUSED };

struct llm_gpu {
    struct hip_device device;
    struct gpu_device gpu;  // it has no error between two calls of the backend: `why` and the streams take them
    struct gpu_module module;
    struct gpu_function *functions[GPU_KERNEL_COUNT];      // the two for matrix units are NULL without them
    enum gpu_verdict matrix_units[GPU_INT8_OPERANDS + 1];  // for each type of matrix
    enum gpu_verdict few_rows[HIP_WEIGHT_TYPES];
    uint32_t units;
    struct gpu_blas *blas;  // for fast-bf16, opened on first use; NULL: not available
    bool blas_sought;
    char why[HIP_WHY_SIZE];  // the last error
};

// Rows in the scratch memory that are quantised for profile answer-q8.
struct gpu_rounded {
    const float *x;
    size_t ldx;
    uint32_t rows, columns;
    int32_t most;      // their largest integer
    uint64_t written;  // the stream's `written` when they were quantised
};

struct llm_stream {
    struct hip_stream stream;
    struct gpu_stream queue;
    enum core_err err;  // first error since the last wait
    void *scratch;      // grows; consecutive launches can reuse it
    size_t scratch_size;
    uint64_t written;  // number of queued operations that write to device memory
    struct gpu_rounded rounded;
    enum gpu_verdict tested;    // by gpu_has_passed_test
    struct gpu_graphs *graphs;  // gpu_graph.c; NULL until it records
    bool recording;             // launches go to a list
    bool recorded;              // .. or did so since the last wait
};

// How many groups of `each` hold `count`.
static inline uint32_t gpu_blocks(size_t count, size_t each)
{
    const size_t n = (count + each - 1) / each;
    check(n <= INT32_MAX);
    return (uint32_t)n;
}

// Launches one of our kernels; an error is stored in the stream. An empty grid does nothing.
void gpu_run(struct llm_stream *s, enum gpu_kernel kernel, uint32_t gx, uint32_t gy, uint32_t gz, void *args);
// A launch that is never held back, on a selected device, which keeps its error. Returns the kernel's name.
const char *gpu_launch_now(struct llm_stream *s, enum gpu_kernel kernel, const uint32_t grid[3], void *args);
// hip_stream_record (gpu_graph.c). While the stream is recording, gpu_record_launch adds to its list; false: no memory.
// gpu_record_end launches the list, and returns the name of its last launch. The device keeps an error.
void gpu_record_begin(struct hip_stream *stream);
bool gpu_record_launch(struct llm_stream *s, enum gpu_kernel kernel, const uint32_t grid[3], const void *args);
const char *gpu_record_end(struct llm_stream *s);
void gpu_graphs_close(struct llm_stream *s);
// At least `size` bytes of scratch memory for the following launches, valid until the next call; NULL after an error,
// which is stored in the stream.
void *gpu_scratch(struct llm_stream *s, size_t size);
// The launches of kernel `k` (gpu_plan.c).
void gpu_plan(struct llm_stream *s, enum hip_kernel k, const void *args);
// The same for profile fast-bf16 (gpu_fast.c); false if it has no faster version, and then it did nothing.
bool gpu_plan_fast(struct llm_stream *s, enum hip_kernel k, const void *args);
// The same for profiles answer-q8 and lesson-q8 (gpu_answer.c).
bool gpu_plan_answer(struct llm_stream *s, enum hip_kernel k, const void *args);
// Its parts: the largest integer of an activation, 0 in other profiles; quantising; and the product for few rows.
int32_t gpu_answer_most(const struct llm_stream *s);
void gpu_answer_round(struct llm_stream *s, struct gpu_answer_quantise *a);
void gpu_answer_few(struct llm_stream *s, struct gpu_answer *a);
// Attention with a KV cache (gpu_attend.c), and hip_experts (gpu_experts.c).
void gpu_plan_attend(struct llm_stream *s, const struct hip_attend *a, enum hip_kept type);
bool gpu_plan_experts(struct hip_stream *stream, const struct hip_experts *a);
// Tiled integer products (gpu_tiles.c): forward with the quantised rows `x`, backward, and one launch of a given
// kernel.
void gpu_tiles_forward(struct llm_stream *s, const struct hip_frozen *f, const struct gpu_answer_block *x);
void gpu_tiles_backward(struct llm_stream *s, const struct hip_frozen *f);
void gpu_tiles_run(struct llm_stream *s, enum gpu_kernel kernel, struct gpu_tiles *t);
// Profile repro-int8 (gpu_int8.c); gpu_int8_run is one launch of a given product kernel.
void gpu_plan_int8_round(struct llm_stream *s, const struct hip_int8_round *a);
void gpu_plan_int8_gemm(struct llm_stream *s, const struct hip_int8_gemm *g);
void gpu_int8_run(struct llm_stream *s, enum gpu_kernel kernel, struct hip_int8_gemm g);
void gpu_plan_fused(struct llm_stream *s, const struct hip_attention *a);
void gpu_plan_fused_grad(struct llm_stream *s, const struct hip_attention_grad *a);
// The forward pass of this gradient, with dy in place of y.
struct hip_attention gpu_attention_of(const struct hip_attention_grad *a);
// True if `mycel hw --test` had passed on the stream's GPU when the stream first asked (gpu_first_use.c).
bool gpu_has_passed_test(struct llm_stream *s);
// Whether the stream may use matrix units for this type, GPU_TRANSPOSED or GPU_INT8_OPERANDS (gpu_first_use.c). The
// first call for a type runs a check and waits for the stream; scratch memory stays as it is.
bool gpu_matrix_units_usable(struct llm_stream *s, enum hip_weight_type type);
// The same for gpu_answer_few.
bool gpu_few_rows_usable(struct llm_stream *s, enum hip_weight_type type);
// A product with a frozen matrix, which is unpacked into scratch memory some rows at a time. `product` computes each
// part, with scratch memory of its own: the size that `room` returns for the largest part.
struct gpu_frozen_by {
    size_t (*room)(const struct hip_gemm *g);  // bytes
    void (*product)(struct llm_stream *s, const struct hip_gemm *g, void *scratch);
};
void gpu_frozen(struct llm_stream *s, const struct hip_frozen *f, const struct gpu_frozen_by *by);
extern const struct gpu_frozen_by gpu_frozen_exact;  // for repro-fp32
extern const struct gpu_frozen_by gpu_frozen_int8;
// The vendor's BLAS for this stream's device, or NULL.
struct gpu_blas *gpu_open_blas(struct llm_stream *s);

#endif
