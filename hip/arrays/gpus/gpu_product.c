// A launch with MYCEL_CALL_PRODUCT as a call of the vendor's BLAS (gpu_launch.h).
#include <string.h>

#include "core/check.h"
#include "hip/arrays/gpus/gpu_launch.h"
#include "hip/gpu/gpu_blas.h"

static bool open_blas(struct array_gpu *g)
{
    if (g->has_sought_blas) return g->blas;
    g->has_sought_blas = true;
    g->blas_workspace = gpu_memory_allocate(&g->session.device, GPU_BLAS_WORKSPACE);
    if (g->blas_workspace && !gpu_blas_open(&g->session.device, &g->blas)) return true;
    array_gpu_close_blas(g);
    return false;
}

void array_gpu_close_blas(struct array_gpu *g)
{
    gpu_blas_close(g->blas);
    gpu_memory_free(&g->session.device, g->blas_workspace);
    g->blas = g->blas_workspace = NULL;
}

bool array_gpu_multiply(const struct array_gpu_share *s, const struct kernel_call *call)
{
    const struct array_operation *op = s->op;
    struct gpu_blas_product p;
    if (!(op->flags & MYCEL_CALL_PRODUCT) || s->gpu->is_lent || call->first_block || s->count != op->blocks)
        return false;
    check(op->count > 3 && array_gpu_size_in_scratch(s, op->count - 1) == sizeof p);
    memcpy(&p, op->operands[op->count - 1].data, sizeof p);
    p.a = (const void *)(uintptr_t)call->values[0];
    p.b = (const void *)(uintptr_t)call->values[1];
    p.add = p.c = (void *)(uintptr_t)call->values[2];
    return open_blas(s->gpu) && gpu_blas_run(s->gpu->blas, &p, s->gpu->blas_workspace, s->gpu->session.streams);
}
