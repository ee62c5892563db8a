// The recognition of lists of hits and flags: the forms that get a recorder, and those that must not.
#include "unit/hip/user/modules.h"

#include "hip/user/compiler/queued.h"
#include "hip/user/formats/hit_program.h"

enum { N = 1, LIST = 2, OTHER = 4, FIRST_LINE = 3 };  // bits of the parameters; the body's line

static struct built b;
static struct hit_program program;

static void compile_module(struct slice module, const char *option, uint32_t targets)
{
    struct kernel_request *r = &b.request;
    *r = (struct kernel_request){.source = module,
                                 .file = "k.hip",
                                 .defines = {"MYCEL_UNTRACED", option},
                                 .define_count = option ? 2 : 1,
                                 .block_x = 64,
                                 .block_y = 1,
                                 .targets = targets};
    if (kernel_compile_for_queue(r) || kernel_bundle_read(&b.bundle, r->bundle)) fail_msg("%s", r->log);
}

// False: the bundle has no program.
static bool recognise(const char *body, const char *option)
{
    static char source[2048];
    snprintf(
        source, sizeof source,
        "__global__ void k(unsigned *n, unsigned *list, unsigned *other, unsigned most, float *sum) {\n"
        "unsigned i = blockIdx.x * blockDim.x + threadIdx.x; auto hit = [](unsigned x) { return x * x %% 97 == 3; };\n"
        "%s\n}\n",
        body);
    b.request = (struct kernel_request){.source = {(const uint8_t *)source, strlen(source)}, .file = "k.hip"};
    make_module(&b.request);
    compile_module(b.request.source, option, 0);
    free((void *)(uintptr_t)b.request.source.data);
    for (const struct kernel_image *image = b.bundle.images; image < b.bundle.images + b.bundle.image_count; image++) {
        if (strcmp(image->target, KERNEL_HITS_IMAGE) != 0) continue;
        assert_int_equal(hit_program_read(&program, image->code), CORE_ERR_OK);
        return true;
    }
    return false;
}

static const char *const asking = &KERNEL_RECORD_HITS[sizeof "-D" - 1];

static void lists_and_flags_get_a_recorder_that_shows_no_order(void **state)
{
    static const struct {
        const char *body;
        uint32_t deferred, traits;
    } forms[] = {
        {"if (hit(i)) list[atomicAdd(n, 1)] = i;", N | LIST, 0},
        {"if (hit(i)) { int k = atomicAdd(n, 1); if (k < most) list[2 * k] = i, other[k] = k; }", N | LIST | OTHER, 0},
        {"if (hit(i)) list[atomicInc(n, most)] = i; other[i] += 1; atomicAdd(sum, 1.f);", N | LIST, 0},
        {"if (hit(i)) list[min(atomicAdd((unsigned long *)n, 1), 9ul)] = i; other[i * most] = 1;", N | LIST,
         HIT_TRAIT_UNPROVEN_STORES},
        {"if (hit(i) && !atomicCAS(n, 0, 1)) *list = i;", N | LIST, 0},
        {"if (hit(i)) atomicExch(n, 1), *list = i;", N | LIST, HIT_TRAIT_INTERLEAVES},
        {"if (*n) return; if (hit(i)) atomicCAS(n, 0, i);", N, HIT_TRAIT_STEERS},
        {"for (; i < most && !*(volatile int *)n; i += 4096) if (hit(i) && !atomicCAS(n, 0, 1)) return;", N,
         HIT_TRAIT_STEERS | HIT_TRAIT_INTERLEAVES | HIT_TRAIT_TAKES_TURNS},
        {"for (; i < most; i += 4096) if (hit(i)) { int k = atomicAdd(n, 1); if (k > 9) break; list[k] = i; }",
         N | LIST, HIT_TRAIT_STEERS | HIT_TRAIT_ENDS_LOOPS},
        {"if (hit(__shfl_xor(i, 1))) list[atomicAdd(n, 1)] = i;", N | LIST, HIT_TRAIT_INTERLEAVES},
        {"__shared__ unsigned s[64]; s[i % 64] = i; __syncthreads(); if (hit(s[most])) list[atomicAdd(n, 1)] = i;",
         N | LIST, HIT_TRAIT_BARRIERS},
    };
    for (size_t k = 0; k < sizeof forms / sizeof *forms; k++) {
        assert_true(recognise(forms[k].body, asking));
        if (*program.refusal || program.deferred != forms[k].deferred || program.traits != forms[k].traits)
            fail_msg("%s: %s; deferred %u, traits %u", forms[k].body, program.refusal, program.deferred,
                     program.traits);
        const struct slice kernel = b.request.bundle;
        const uint32_t best = 1u << (31 - __builtin_clz(kernel_cpu_targets()));
        compile_module((struct slice){(const uint8_t *)program.recorder, strlen(program.recorder)}, NULL, best);
        if (b.request.usage.shows_order || b.request.scalar[0]) fail_msg("%s: %s", forms[k].body, b.request.scalar);
        for (uint32_t rest = program.deferred; rest; rest &= rest - 1)
            assert_int_equal(b.request.usage.changes[__builtin_ctz(rest)], 0);
        built_free(&b);
        free((void *)(uintptr_t)kernel.data);
    }
}

static void other_uses_of_an_old_value_are_refused_with_their_line(void **state)
{
    static const char *const forms[][2] = {
        {"for (unsigned k; (k = atomicAdd(n, 1)) < most;) list[k] = k * k;", "how long its threads go on"},
        {"if (atomicSub(n, 1) > most) other[i] += 1;", "take their work from a counter"},
        {"other[i] = list[atomicAdd(n, 1)];", "chooses what a thread reads"},
        {"unsigned k = atomicAdd(n, 1); list[k] = (k * k ^ k >> 3) * most + i;", "compute with the old value"},
        {"__shared__ unsigned at; if (i % 64 == 0) at = atomicAdd(n, 64); __syncthreads(); list[at + i % 64] = i;",
         "reaches shared memory"},
        {"unsigned at = 0; if (i % 32 == 0) at = atomicAdd(n, 32); list[__shfl(at, 0) + i % 32] = i;", "for later"},
        {"__shared__ unsigned count; count = 0; __syncthreads(); list[atomicAdd(&count, 1)] = i;", "on shared memory"},
        {"if (!atomicCAS(&n[i % most], 0, 1)) other[i] = 1;", "words of their own choice"},
        {"if (atomicMax(n, i) < i) *list = i;", "neither a list's counter nor a flag"},
        {"list[(int)atomicAdd(sum, 1.f)] = i;", "float"},
        {"while (atomicCAS(n, 0, 1)) {} *list += 1; atomicExch(n, 0);", "wait for each other"},
        {"while (!*n) if (hit(i += most)) atomicExch(n, 1);", "how long its threads go on"},
        {"if (hit(i)) (*(unsigned **)list)[atomicAdd(n, 1)] = i;", "stored pointers"},
        {"if (hit(i)) ((unsigned **)list)[atomicAdd(n, 1)] = other + i;", "stores an address"},
        {"if (hit(i)) list[atomicAdd(n, 1)] = other[most]; atomicAdd(&other[i % 9], 1);", "its other atomics change"},
    };
    for (size_t k = 0; k < sizeof forms / sizeof *forms; k++) {
        assert_true(recognise(forms[k][0], asking));
        if (!strstr(program.refusal, forms[k][1])) fail_msg("%s: '%s'", forms[k][0], program.refusal);
        assert_int_equal(program.line, FIRST_LINE);
        built_free(&b);
    }
}

static void an_older_runtime_gets_no_program_and_a_plain_count_no_recorder(void **state)
{
    assert_false(recognise("if (hit(i)) list[atomicAdd(n, 1)] = i;", NULL));
    built_free(&b);
    assert_true(recognise("if (hit(i)) atomicAdd(n, 1);", asking) && *program.refusal);
    assert_int_equal(program.line, FIRST_LINE);
    built_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_and_flags_get_a_recorder_that_shows_no_order),
        cmocka_unit_test(other_uses_of_an_old_value_are_refused_with_their_line),
        cmocka_unit_test(an_older_runtime_gets_no_program_and_a_plain_count_no_recorder),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
