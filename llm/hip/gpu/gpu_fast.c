// Profile fast-bf16 on a GPU: products by the vendor's BLAS with operands converted to bfloat16, and fused attention
// without probabilities in memory. Other shapes are computed as in repro-fp32.
//
// Known to cost speed: operands are converted again for each product, activations stay fp32 in memory, and attention
// leaves the matrix units idle.
#include "core/check.h"
#include "llm/hip/gpu/gpu.h"

enum { FOURS = 4, LINE = 256 };

static uint32_t blocks(size_t count, size_t each)
{
    const size_t n = (count + each - 1) / each;
    check(n <= INT32_MAX);
    return (uint32_t)n;
}

static size_t lines(size_t size)
{
    return (size + LINE - 1) / LINE * LINE;
}

static bool by_fours(const void *p, uint32_t columns, size_t ld)
{
    return (uintptr_t)p % (FOURS * sizeof(float)) == 0 && columns % FOURS == 0 && ld % FOURS == 0;
}

static void to_bf16(struct llm_stream *s, const float *x, size_t rows, uint32_t columns, size_t ld, void *y)
{
    struct gpu_to_bf16 a = {.x = x, .y = y, .rows = rows, .ld = ld, .columns = columns};
    gpu_run(s, GPU_to_bf16, blocks(rows * columns, FOURS * GPU_BLOCK), 1, 1, &a);
}

// Scratch memory: both operands in bfloat16, then the library's workspace.
struct turned {
    size_t a, b;  // bytes
};

static struct turned turned_size(const struct hip_gemm *g)
{
    return (struct turned){lines((size_t)g->m * g->k * 2), lines((size_t)g->n * g->k * 2)};
}

static bool library_fits(const struct hip_gemm *g)
{
    const uint32_t a_columns = g->transpose_a ? g->m : g->k, b_columns = g->transpose_b ? g->k : g->n;
    return g->m && g->n && g->k && g->batch <= 1 && by_fours(g->a, a_columns, g->lda) &&
           by_fours(g->b, b_columns, g->ldb);
}

// False if the library doesn't support the shape; C is unchanged then.
static bool library_product(struct llm_stream *s, struct gpu_blas *blas, const struct hip_gemm *g, char *scratch)
{
    const uint32_t a_rows = g->transpose_a ? g->k : g->m, a_columns = g->transpose_a ? g->m : g->k;
    const uint32_t b_rows = g->transpose_b ? g->n : g->k, b_columns = g->transpose_b ? g->k : g->n;
    const struct turned size = turned_size(g);
    to_bf16(s, g->a, a_rows, a_columns, g->lda, scratch);
    to_bf16(s, g->b, b_rows, b_columns, g->ldb, scratch + size.a);
    if (s->err) return true;
    // The library reads a row-major matrix as its transpose, so the request is C^T = op(B)^T op(A)^T.
    const struct gpu_blas_shape shape = {.m = g->n,
                                         .n = g->m,
                                         .k = g->k,
                                         .a = {.leading = (int64_t)b_columns},
                                         .b = {.leading = (int64_t)a_columns},
                                         .c = {.leading = (int64_t)g->ldc},
                                         .batches = 1,
                                         .a_operation = g->transpose_b ? GPU_BLAS_TRANSPOSED : GPU_BLAS_PLAIN,
                                         .b_operation = g->transpose_a ? GPU_BLAS_TRANSPOSED : GPU_BLAS_PLAIN,
                                         .in = GPU_BLAS_BFLOAT,
                                         .out = GPU_BLAS_FLOAT,
                                         .sum = GPU_BLAS_FLOAT};
    const struct gpu_blas_product p = {shape,
                                       scratch + size.a,
                                       scratch,
                                       g->add ? g->add : g->c,
                                       g->c,
                                       .alpha.floats = {1},
                                       .beta.floats = {g->add ? 1.0f : 0}};
    return gpu_blas_run(blas, &p, scratch + size.a + size.b, &s->queue);
}

static size_t library_room(const struct hip_gemm *g)
{
    const struct turned size = turned_size(g);
    return size.a + size.b + GPU_BLAS_WORKSPACE;
}

static bool fast_gemm(struct llm_stream *s, const struct hip_gemm *g)
{
    struct gpu_blas *blas = library_fits(g) ? gpu_open_blas(s) : NULL;
    if (!blas) return false;
    char *scratch = gpu_scratch(s, library_room(g));
    return !scratch || library_product(s, blas, g, scratch);  // out of memory: the stream has the error
}

static void frozen_product(struct llm_stream *s, const struct hip_gemm *g, void *scratch)
{
    if (!library_fits(g) || !library_product(s, gpu_open_blas(s), g, scratch)) gpu_frozen_exact.product(s, g, scratch);
}

static bool fast_frozen(struct llm_stream *s, const struct hip_frozen *f)
{
    static const struct gpu_frozen_by by = {library_room, frozen_product};
    if (!gpu_open_blas(s)) return false;
    gpu_frozen(s, f, &by);
    return true;
}

// `lse` takes the place of the probabilities, in their memory.
static bool fast_attention(struct llm_stream *s, const struct hip_attention *a)
{
    struct hip_attention fused = *a;
    if (!a->probs || a->head_dim > HIP_FUSED_HEAD_DIM) return false;
    fused.lse = a->probs;
    gpu_plan_fused(s, &fused);
    return true;
}

static bool fast_attention_grad(struct llm_stream *s, const struct hip_attention_grad *a)
{
    struct hip_attention_grad fused = *a;
    if (!a->probs || a->head_dim > HIP_FUSED_HEAD_DIM) return false;
    check(a->y);
    fused.lse = a->probs;
    gpu_plan_fused_grad(s, &fused);
    return true;
}

bool gpu_plan_fast(struct llm_stream *s, enum hip_kernel k, const void *args)
{
    if (k == HIP_KERNEL_GEMM) return fast_gemm(s, args);
    if (k == HIP_KERNEL_FROZEN) return fast_frozen(s, args);
    if (k == HIP_KERNEL_ATTENTION) return fast_attention(s, args);
    if (k == HIP_KERNEL_ATTENTION_GRAD) return fast_attention_grad(s, args);
    return false;
}
