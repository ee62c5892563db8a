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
    X(layout_set, MatrixLayoutSetAttribute, (void *layout, int attribute, const void *value, size_t size))        \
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
    WISH_WORKSPACE = 1,    // CUBLASLT_MATMUL_PREF_MAX_WORKSPACE_BYTES
    WISH_ALIGNMENT = 5,    // CUBLASLT_MATMUL_PREF_MIN_ALIGNMENT_A_BYTES; the next three are for B, C and D
    ALIGNMENT_MOST = 256,  // its default
    PLANS = 64,            // cached algorithms, one per shape: a training step has some fifteen shapes
    RESULT_SIZE = 96,      // size of a heuristic's result, which begins with the algorithm; AMD's is smaller
};

// Constants with different values: NVIDIA's, AMD's.
static const struct numbers {
    int compute_float, compute_tf32, compute_double, compute_int;
    int transpose_a, transpose_b, op_plain;  // the other operations follow that one
    int batch_count, batch_step;
} numbers[2] = {{68, 77, 70, 72, 3, 4, 0, 5, 6}, {2, 6, 7, 9, 0, 1, 111, 0, 1}};

// The library's plan for one shape.
struct plan {
    struct gpu_blas_shape shape;
    uint32_t alignment[4];  // bytes, of a, b, add and c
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
    const void *const addresses[] = {p->a, p->b, p->add, p->c};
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

static int compute_of(const struct numbers *n, const struct gpu_blas_shape *s)
{
    if (s->sum == GPU_BLAS_DOUBLE || s->sum == GPU_BLAS_DOUBLE_COMPLEX) return n->compute_double;
    if (s->sum == GPU_BLAS_INT) return n->compute_int;
    return s->may_use_tf32 ? n->compute_tf32 : n->compute_float;
}

// `sizes`: its rows and columns after the operation.
static bool layout_make(struct gpu_blas *b, void **made, int type, const int64_t sizes[2], int operation,
                        struct gpu_blas_layout layout, int32_t batches)
{
    const bool is_turned = operation != GPU_BLAS_PLAIN;
    if (b->layout_create(made, type, (uint64_t)sizes[is_turned], (uint64_t)sizes[!is_turned], layout.leading))
        return false;
    return batches == 1 ||
           (!b->layout_set(*made, b->numbers->batch_count, &batches, sizeof batches) &&
            !b->layout_set(*made, b->numbers->batch_step, &layout.batch_step, sizeof layout.batch_step));
}

static bool plan_make(struct gpu_blas *b, struct plan *plan)
{
    const struct gpu_blas_shape *s = &plan->shape;
    const int32_t first = b->numbers->op_plain + s->a_operation, second = b->numbers->op_plain + s->b_operation;
    int found = 0;
    if (b->desc_create(&plan->desc, compute_of(b->numbers, s), s->sum) ||
        b->desc_set(plan->desc, b->numbers->transpose_a, &first, sizeof first) ||
        b->desc_set(plan->desc, b->numbers->transpose_b, &second, sizeof second))
        return false;
    if (!layout_make(b, &plan->a, s->in, (int64_t[]){s->m, s->k}, s->a_operation, s->a, s->batches) ||
        !layout_make(b, &plan->b, s->in, (int64_t[]){s->k, s->n}, s->b_operation, s->b, s->batches) ||
        !layout_make(b, &plan->c, s->out, (int64_t[]){s->m, s->n}, GPU_BLAS_PLAIN, s->c, s->batches))
        return false;
    return alignment_tell(b, plan->alignment) &&
           !b->heuristic(b->handle, plan->desc, plan->a, plan->b, plan->c, plan->c, b->wish, 1, plan->result, &found) &&
           found == 1;
}

static struct plan *plan_for(struct gpu_blas *b, const struct gpu_blas_product *p)
{
    uint32_t alignment[4];
    alignment_read(p, alignment);
    for (uint32_t i = 0; i < b->count; i++) {
        const struct plan *plan = b->plans + i;
        if (memcmp(plan->alignment, alignment, sizeof alignment) == 0 &&
            memcmp(&plan->shape, &p->shape, sizeof p->shape) == 0)
            return b->plans + i;
    }
    struct plan *plan = b->plans + b->next;
    if (b->count < PLANS)
        b->count++;
    else
        plan_drop(b, plan);
    b->next = (b->next + 1) % PLANS;
    memcpy(plan->alignment, alignment, sizeof alignment);
    plan->shape = p->shape;
    plan->usable = plan_make(b, plan);
    return plan;
}

bool gpu_blas_run(struct gpu_blas *b, const struct gpu_blas_product *p, void *workspace, struct gpu_stream *s)
{
    check(!s->is_capturing);
    if (s->device->error) return false;
    struct plan *plan = plan_for(b, p);
    if (!plan->usable) return false;
    plan->usable = !b->matmul(b->handle, plan->desc, &p->alpha, p->a, plan->a, p->b, plan->b, &p->beta, p->add, plan->c,
                              p->c, plan->c, plan->result, workspace, GPU_BLAS_WORKSPACE, s->handle);
    return plan->usable;
}
