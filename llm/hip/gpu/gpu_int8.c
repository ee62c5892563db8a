// Launches of profile repro-int8: rounding, products, and fused attention.
#include "llm/hip/gpu/gpu.h"

// ---- products ----

void gpu_plan_int8_round(struct llm_stream *s, const struct hip_int8_round *a)
{
    struct hip_int8_round own = *a;
    gpu_run(s, GPU_int8_round, gpu_blocks(a->source.columns, HIP_INT8_BLOCK),
            gpu_blocks(a->source.rows, HIP_INT8_BLOCK), 1, &own);
}

void gpu_int8_run(struct llm_stream *s, enum gpu_kernel kernel, struct hip_int8_gemm g)
{
    gpu_run(s, kernel, gpu_blocks(g.b.lines, HIP_INT8_BLOCK), gpu_blocks(g.a.lines, HIP_INT8_BLOCK), 1, &g);
}

void gpu_plan_int8_gemm(struct llm_stream *s, const struct hip_int8_gemm *g)
{
    gpu_int8_run(s, gpu_matrix_units_usable(s, GPU_INT8_OPERANDS) ? GPU_int8_matrix : GPU_int8_dots, *g);
}

static size_t frozen_room(const struct hip_gemm *g)
{
    return hip_int8_size(g->m, g->k) + hip_int8_size(g->n, g->k);
}

static void frozen_product(struct llm_stream *s, const struct hip_gemm *g, void *scratch)
{
    const struct hip_int8 a = {scratch, g->m, g->k, false};
    const struct hip_int8 b = {(char *)scratch + hip_int8_size(g->m, g->k), g->n, g->k, true};
    const struct hip_source x = {.x = g->a, .ld = g->lda, .rows = g->m, .columns = g->k};
    struct hip_int8_round matrix = {.source = {.x = g->b, .ld = g->ldb}};
    matrix.source.rows = g->transpose_b ? g->n : g->k;
    matrix.source.columns = g->transpose_b ? g->k : g->n;
    *(g->transpose_b ? &matrix.rows : &matrix.columns) = b;
    gpu_plan_int8_round(s, &matrix);
    gpu_plan_int8_round(s, &(struct hip_int8_round){.source = x, .rows = a});
    gpu_plan_int8_gemm(s, &(struct hip_int8_gemm){a, b, g->add, g->c, g->ldc});
}

const struct gpu_frozen_by gpu_frozen_int8 = {frozen_room, frozen_product};

// ---- attention ----

static struct gpu_fused fused_of(const struct hip_attention *a, const float *dy)
{
    const uintptr_t addresses = (uintptr_t)a->q | (uintptr_t)a->k | (uintptr_t)a->v | (uintptr_t)dy;
    check(a->head_dim <= HIP_FUSED_HEAD_DIM && a->context <= HIP_MAX_CONTEXT);
    check(a->kv_heads && a->heads % a->kv_heads == 0);
    return (struct gpu_fused){.q = a->q,
                              .k = a->k,
                              .v = a->v,
                              .dy = dy,
                              .sinks = a->sinks,
                              .y = a->y,
                              .lse = a->lse,
                              .ldq = a->ldq,
                              .ldk = a->ldk,
                              .batch = a->batch,
                              .context = a->context,
                              .heads = a->heads,
                              .group = a->heads / a->kv_heads,
                              .dim = a->head_dim,
                              .window = a->window && a->window < a->context ? a->window : a->context,
                              .scale = a->scale,
                              .by_fours = addresses % 16 == 0 && (a->ldq | a->ldk | a->head_dim) % 4 == 0};
}

static void run_fused(struct llm_stream *s, enum gpu_kernel narrow, enum gpu_kernel wide, uint32_t heads,
                      struct gpu_fused *f)
{
    gpu_run(s, f->dim <= GPU_FUSED_TILE ? narrow : wide, gpu_blocks((size_t)f->batch * heads, 1),
            gpu_blocks(f->context, GPU_FUSED_TILE), 1, f);
}

void gpu_plan_fused(struct llm_stream *s, const struct hip_attention *a)
{
    struct gpu_fused f = fused_of(a, NULL);
    run_fused(s, GPU_fused, GPU_fused_wide, a->heads, &f);
}

void gpu_plan_fused_grad(struct llm_stream *s, const struct hip_attention_grad *a)
{
    struct hip_attention forward = gpu_attention_of(a);
    const size_t rows = (size_t)a->batch * a->heads * a->context;
    forward.y = (float *)a->y;
    forward.lse = (float *)a->lse;
    struct gpu_fused f = fused_of(&forward, a->dy);
    f.dq = a->dq;
    f.dk = a->dk;
    f.dv = a->dv;
    f.delta = gpu_scratch(s, rows * sizeof *f.delta);
    if (!f.delta) return;
    gpu_run(s, GPU_fused_delta, gpu_blocks(rows, GPU_BLOCK / HIP_PARTIALS), 1, 1, &f);
    run_fused(s, GPU_fused_dq, GPU_fused_wide_dq, a->heads, &f);
    run_fused(s, GPU_fused_dkv, GPU_fused_wide_dkv, a->kv_heads, &f);
}
