#include "hip/gpu/gpu_blas.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "hip/gpu/driver_library.h"

// X(field, name after cublasLt or hipblasLt, arguments)
#define BLAS_CALLS(X)                                                                                             \
    X(create, Create, (void **handle))                                                                            \
    X(destroy, Destroy, (void *handle))                                                                           \
    X(desc_create, MatmulDescCreate, (void **desc, int compute, int scale))                                       \
    X(desc_destroy, MatmulDescDestroy, (void *desc))                                                              \
    X(desc_set, MatmulDescSetAttribute, (void *desc, int attribute, const void *value, size_t size))              \
    X(layout_create, MatrixLayoutCreate, (void **layout, int type, uint64_t rows, uint64_t columns, int64_t ld))  \
    X(layout_destroy, MatrixLayoutDestroy, (void *layout))                                                        \
    X(wish_create, MatmulPreferenceCreate, (void **wish))                                                         \
    X(wish_destroy, MatmulPreferenceDestroy, (void *wish))                                                        \
    X(wish_set, MatmulPreferenceSetAttribute, (void *wish, int attribute, const void *value, size_t size))        \
    X(heuristic, MatmulAlgoGetHeuristic,                                                                          \
      (void *handle, void *desc, void *a, void *b, void *c, void *d, void *wish, int wanted, void *results,       \
       int *found))                                                                                               \
    X(matmul, Matmul,                                                                                             \
      (void *handle, void *desc, const void *alpha, const void *a, void *a_layout, const void *b, void *b_layout, \
       const void *beta, const void *c, void *c_layout, void *d, void *d_layout, const void *algorithm,           \
       void *workspace, size_t workspace_size, void *stream))

enum {
    TYPE_FP32 = 0,         // CUDA_R_32F, HIP_R_32F
    TYPE_BF16 = 14,        // CUDA_R_16BF, HIP_R_16BF
    WISH_WORKSPACE = 1,    // CUBLASLT_MATMUL_PREF_MAX_WORKSPACE_BYTES
    WISH_ALIGNMENT = 5,    // CUBLASLT_MATMUL_PREF_MIN_ALIGNMENT_A_BYTES; the next three are for B, C and D
    ALIGNMENT_MOST = 256,  // its default
    PLANS = 64,            // cached algorithms, one per shape: a training step has some fifteen shapes
    RESULT_SIZE = 96,      // size of a heuristic's result, which begins with the algorithm; AMD's is smaller
};

// Constants with different values: NVIDIA's, AMD's.
static const struct numbers {
    int compute_fp32, transpose_a, transpose_b, op_plain, op_transposed;
} numbers[2] = {{68, 3, 4, 0, 1}, {2, 0, 1, 111, 112}};

// The library's plan for one shape. Of the key's addresses, only the presence of `add` matters.
struct plan {
    struct gpu_blas_product key;
    uint32_t alignment[4];  // bytes, as the library sees them: b, a, add, c
    void *desc, *a, *b, *c;
    _Alignas(16) unsigned char result[RESULT_SIZE];
    bool usable;
};

struct gpu_blas {
    const struct numbers *numbers;
    void *library, *handle, *wish;
#define BLAS_FIELD(field, name, arguments) int(*field) arguments;
    BLAS_CALLS(BLAS_FIELD)
#undef BLAS_FIELD
    struct plan plans[PLANS];
    uint32_t count, next;  // number of plans; the one to replace next
};

static void *library_open(bool amd)
{
    static const char *const nvidia[] = {"libcublasLt.so.13", "libcublasLt.so.12", "libcublasLt.so.11", NULL};
    char rocm[ROCM_PATH_SIZE];
    driver_rocm_library("libhipblaslt.so", rocm);
    const char *const amds[] = {"libhipblaslt.so", "libhipblaslt.so.1", "libhipblaslt.so.0", rocm, NULL};
    const char *given = getenv(amd ? "MYCEL_HIPBLASLT_LIBRARY" : "MYCEL_CUBLASLT_LIBRARY");
    const int flags = RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE;
    if (given) return *given ? dlopen(given, flags) : NULL;
    for (const char *const *name = amd ? amds : nvidia; *name; name++) {
        void *library = dlopen(*name, flags);
        if (library) return library;
    }
    return NULL;
}

static bool calls_find(struct gpu_blas *b, bool amd)
{
#define BLAS_SYMBOL(field, name, arguments) {{"cublasLt" #name, "hipblasLt" #name}, offsetof(struct gpu_blas, field)},
    static const struct {
        const char *names[2];
        size_t offset;
    } calls[] = {BLAS_CALLS(BLAS_SYMBOL)};
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        void *found = dlsym(b->library, calls[i].names[amd]);
        if (!found) return false;
        memcpy((char *)b + calls[i].offset, &found, sizeof found);
    }
    return true;
}

enum core_err gpu_blas_open(const struct gpu_device *d, struct gpu_blas **out)
{
    check(gpu_device_is_open(d));
    const bool amd = d->amd;
    struct gpu_blas *b = calloc(1, sizeof *b);
    const size_t workspace = GPU_BLAS_WORKSPACE;
    *out = NULL;
    if (!b) return CORE_ERR_NO_MEMORY;
    b->numbers = numbers + amd;
    b->library = library_open(amd);
    enum core_err err = b->library ? CORE_ERR_OK : CORE_ERR_NOT_FOUND;
    if (!err && !calls_find(b, amd)) err = CORE_ERR_UNSUPPORTED;
    if (!err && (b->create(&b->handle) || b->wish_create(&b->wish) ||
                 b->wish_set(b->wish, WISH_WORKSPACE, &workspace, sizeof workspace)))
        err = CORE_ERR_UNSUPPORTED;
    if (err) {
        gpu_blas_close(b);
        return err;
    }
    *out = b;
    return CORE_ERR_OK;
}

static void plan_drop(struct gpu_blas *b, struct plan *p)
{
    if (p->desc) (void)b->desc_destroy(p->desc);
    if (p->a) (void)b->layout_destroy(p->a);
    if (p->b) (void)b->layout_destroy(p->b);
    if (p->c) (void)b->layout_destroy(p->c);
    *p = (struct plan){.usable = false};
}

void gpu_blas_close(struct gpu_blas *b)
{
    if (!b) return;
    for (uint32_t i = 0; i < b->count; i++) plan_drop(b, b->plans + i);
    if (b->wish) (void)b->wish_destroy(b->wish);
    if (b->handle) (void)b->destroy(b->handle);
    if (b->library) dlclose(b->library);
    free(b);
}

// Tensors are aligned to 64 bytes, but operands may be parts of a tensor.
static void alignment_read(const struct gpu_blas_product *p, uint32_t out[4])
{
    const void *const addresses[] = {p->b, p->a, p->add ? p->add : p->c, p->c};
    for (int i = 0; i < 4; i++) {
        const uintptr_t bits = (uintptr_t)addresses[i] | ALIGNMENT_MOST;
        out[i] = (uint32_t)(bits & -bits);
    }
}

static bool alignment_tell(struct gpu_blas *b, const uint32_t alignment[4])
{
    for (int i = 0; i < 4 && b->numbers == numbers; i++)
        if (b->wish_set(b->wish, WISH_ALIGNMENT + i, &alignment[i], sizeof alignment[i])) return false;
    return true;
}

static bool same_shape(const struct gpu_blas_product *x, const struct gpu_blas_product *y)
{
    return x->m == y->m && x->n == y->n && x->k == y->k && x->transpose_a == y->transpose_a &&
           x->transpose_b == y->transpose_b && x->lda == y->lda && x->ldb == y->ldb && x->ldc == y->ldc;
}

// The libraries are column-major and read a row-major matrix as its transpose, so the request is C^T = op(B)^T op(A)^T.
static bool plan_make(struct gpu_blas *b, const struct gpu_blas_product *p, struct plan *plan)
{
    const int32_t first = p->transpose_b ? b->numbers->op_transposed : b->numbers->op_plain;
    const int32_t second = p->transpose_a ? b->numbers->op_transposed : b->numbers->op_plain;
    int found = 0;
    plan->key = *p;
    if (b->desc_create(&plan->desc, b->numbers->compute_fp32, TYPE_FP32) ||
        b->desc_set(plan->desc, b->numbers->transpose_a, &first, sizeof first) ||
        b->desc_set(plan->desc, b->numbers->transpose_b, &second, sizeof second))
        return false;
    if (b->layout_create(&plan->b, TYPE_BF16, p->transpose_b ? p->k : p->n, p->transpose_b ? p->n : p->k,
                         (int64_t)p->ldb) ||
        b->layout_create(&plan->a, TYPE_BF16, p->transpose_a ? p->m : p->k, p->transpose_a ? p->k : p->m,
                         (int64_t)p->lda) ||
        b->layout_create(&plan->c, TYPE_FP32, p->n, p->m, (int64_t)p->ldc))
        return false;
    return alignment_tell(b, plan->alignment) &&
           !b->heuristic(b->handle, plan->desc, plan->b, plan->a, plan->c, plan->c, b->wish, 1, plan->result, &found) &&
           found == 1;
}

static struct plan *plan_for(struct gpu_blas *b, const struct gpu_blas_product *p)
{
    uint32_t alignment[4];
    alignment_read(p, alignment);
    for (uint32_t i = 0; i < b->count; i++) {
        const struct plan *plan = b->plans + i;
        if (memcmp(plan->alignment, alignment, sizeof alignment) == 0 && same_shape(&plan->key, p)) return b->plans + i;
    }
    struct plan *plan = b->plans + b->next;
    if (b->count < PLANS)
        b->count++;
    else
        plan_drop(b, plan);
    b->next = (b->next + 1) % PLANS;
    memcpy(plan->alignment, alignment, sizeof alignment);
    plan->usable = plan_make(b, p, plan);
    return plan;
}

bool gpu_blas_run(struct gpu_blas *b, const struct gpu_blas_product *p, void *workspace, struct gpu_stream *s)
{
    static const float one = 1, zero = 0;
    check(!s->is_capturing);
    if (s->device->error) return false;
    struct plan *plan = plan_for(b, p);
    if (!plan->usable) return false;
    plan->usable = !b->matmul(b->handle, plan->desc, &one, p->b, plan->b, p->a, plan->a, p->add ? &one : &zero,
                              p->add ? p->add : p->c, plan->c, p->c, plan->c, plan->result, workspace,
                              GPU_BLAS_WORKSPACE, s->handle);
    return plan->usable;
}
