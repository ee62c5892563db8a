// The recognition of tallies: the kernels that get bin sets, and those whose order would show in private copies.
#include "unit/hip/user/modules.h"

#include "hip/user/compiler/queued.h"

static struct built b;

// Returns the bin sets in the bundle. Each is 1 byte for its parameter, and then 1 for its reduction.
static struct slice find_sets(const char *body)
{
    static char source[2048];
    struct kernel_request *r = &b.request;
    snprintf(source, sizeof source,
             "struct T { unsigned n; int least; double sum; }; struct P { const unsigned *in; unsigned *out; };\n"
             "__global__ void k(unsigned *bins, T *t, unsigned *out, const P *p, unsigned n) {\n"
             "unsigned i = blockIdx.x * blockDim.x + threadIdx.x, k = i * 7919 %% n;\n%s\n}\n",
             body);
    *r = (struct kernel_request){.source = {(const uint8_t *)source, strlen(source)}, .file = "k.hip"};
    make_module(r);
    *r = (struct kernel_request){.source = r->source,
                                 .file = "k.hip",
                                 .defines = {"MYCEL_UNTRACED", "MYCEL_ROUNDED_SUMS"},
                                 .define_count = 2,
                                 .block_x = 64,
                                 .block_y = 1};
    if (kernel_compile_for_queue(r) || kernel_bundle_read(&b.bundle, r->bundle)) fail_msg("%s", r->log);
    free((void *)(uintptr_t)r->source.data);
    for (const struct kernel_image *image = b.bundle.images; image < b.bundle.images + b.bundle.image_count; image++)
        if (strcmp(image->target, KERNEL_BINS_IMAGE) == 0) return image->code;
    return (struct slice){0};
}

static void atomics_whose_order_leaves_no_trace_make_tallies(void **state)
{
    enum { WIDE_REALS = KERNEL_REDUCE_REALS | KERNEL_REDUCE_WIDE };
    static const struct {
        const char *body;
        uint32_t reductions;  // a bit for each
    } forms[] = {
        {"atomicAdd(&bins[k], 1); out[i] = k;", 1 << KERNEL_REDUCE_ADD},
        {"atomicOr(&bins[p->in[i] % n], 4);", 1 << KERNEL_REDUCE_OR},
        {"atomicAdd(&t[k].n, 1); atomicMin(&t[k].least, (int)i); atomicAdd(&t[k].sum, 0.1);",
         1 << KERNEL_REDUCE_ADD | 1 << KERNEL_REDUCE_SIGNED_MIN | 1 << WIDE_REALS},
        {"atomicAdd(&bins[k % 16], 1); atomicMax(&bins[16], i);",
         1 << KERNEL_REDUCE_ADD | 1 << KERNEL_REDUCE_UNSIGNED_MAX},
    };
    for (size_t k = 0; k < sizeof forms / sizeof *forms; k++) {
        const struct slice sets = find_sets(forms[k].body);
        uint32_t found = 0;
        for (size_t at = 0; at < sets.size; at += KERNEL_BIN_SET_SIZE) found |= 1u << sets.data[at + 1];
        if (found != forms[k].reductions) fail_msg("%s has the reductions %#x", forms[k].body, found);
        built_free(&b);
    }
}

static void others_make_none(void **state)
{
    static const char *const bodies[] = {
        "atomicExch(&bins[k], i);",
        "atomicCAS(&bins[k], 0, i);",
        "atomicInc(&bins[k], 9);",
        "out[i] = atomicAdd(&bins[k], 1);",
        "atomicAdd(&bins[k], bins[i]);",
        "atomicAdd(&bins[k], 1); bins[i] = 0;",
        "atomicAdd(&bins[k], 1); atomicMax(&bins[i], 3);",
        "atomicAdd(&bins[k], 1); atomicAdd((unsigned long long *)bins + i, 3);",
        "atomicAdd(&bins[k], 1); out[k] = i;",
        "atomicAdd(&bins[k], 1); p->out[i] = 1;",
        "atomicAdd(&bins[k], 1); __threadfence();",
    };
    for (size_t k = 0; k < sizeof bodies / sizeof *bodies; k++) {
        if (find_sets(bodies[k]).size) fail_msg("%s has a tally", bodies[k]);
        built_free(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(atomics_whose_order_leaves_no_trace_make_tallies),
        cmocka_unit_test(others_make_none),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
