// Compiles a kernel with the build's Zig and runs it in this process, for the tests of hip/user.
#ifndef TESTS_UNIT_HIP_USER_HARNESS_H
#define TESTS_UNIT_HIP_USER_HARNESS_H

#include "unit_test.h"

#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/compile.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/formats/results.h"

// Without a cache, so that each test compiles.
static inline int use_own_zig(void **state)
{
    glob_t found;
    (void)state;
    if (glob(".venv/lib/*/site-packages/ziglang/zig", 0, NULL, &found)) return -1;
    const int failed = setenv("MYCEL_CLANG", found.gl_pathv[0], 0) || unsetenv("XDG_CACHE_HOME") || unsetenv("HOME");
    globfree(&found);
    return failed;
}

static const char *built_macro;  // for all builds; or NULL

struct built {
    struct kernel_request request;
    struct kernel_bundle bundle;
};

static inline enum core_err try_build(struct built *b, const char *source, uint32_t x, uint32_t y, uint32_t targets,
                                      bool plain)
{
    b->request = (struct kernel_request){.source = {(const uint8_t *)source, strlen(source)},
                                         .file = "k.hip",
                                         .defines = {built_macro},
                                         .define_count = built_macro != NULL,
                                         .block_x = x,
                                         .block_y = y,
                                         .targets = targets,
                                         .plain = plain};
    const enum core_err err = kernel_compile(&b->request);
    return err ? err : kernel_bundle_read(&b->bundle, b->request.bundle);
}

static inline void build(struct built *b, const char *source, uint32_t x, uint32_t y, uint32_t targets, bool plain)
{
    if (try_build(b, source, x, y, targets, plain)) fail_msg("%s\n%s", source, b->request.log);
}

static inline void built_free(struct built *b)
{
    free((void *)(uintptr_t)b->request.bundle.data);
}

struct ran {
    struct kernel_launch launch;
    void *buffers[KERNEL_PARAMETERS_MAX];
    struct kernel_results results;
    struct core_hash hash;
};

// `words` ends with NULL. Each input gets `input`. The grid runs as two ranges, the second one first.
// A grid with rows has 2 x 2 blocks.
static inline void run(struct ran *r, const struct built *b, uint32_t image, uint64_t over, const char *const *words,
                       struct slice input, bool reverse)
{
    struct kernel_launch *l = &r->launch;
    const char *files[KERNEL_PARAMETERS_MAX];
    char why[KERNEL_WHY_SIZE];
    uint64_t addresses[KERNEL_PARAMETERS_MAX];
    struct kernel_cpu cpu;
    struct slice totals;
    size_t count = 0;
    while (words[count]) count++;
    const struct kernel_request *q = &b->request;
    struct kernel_grid grid = {.block = {q->block_x, q->block_y, q->block_z ? q->block_z : 1}, .over = over};
    for (uint32_t axis = 0; axis < 3 && q->rows; axis++) grid.axes[axis] = grid.block[axis] * (axis < 2 ? 2 : 1);
    if (kernel_launch_bind_grid(l, &b->bundle.signature, &grid, words, count, files, why)) fail_msg("%s", why);
    const uint32_t blocks = kernel_launch_blocks(l), half = blocks / 2;
    for (uint32_t i = 0; i < l->count; i++) {
        const bool is_file = files[i] && !l->arguments[i].listed;
        if (is_file) l->arguments[i].value = input.size;
        r->buffers[i] = kernel_memory_map(kernel_buffer_size(l, i, blocks), false);
        kernel_buffer_reset(l, i, blocks, r->buffers[i]);
        if (is_file && input.data) memcpy(r->buffers[i], input.data, input.size);
        if (files[i] && !is_file) assert_true(kernel_list_read(&b->bundle.signature, i, files[i], r->buffers[i]));
    }
    assert_int_equal(kernel_cpu_open(&cpu, b->bundle.images[image].code), CORE_ERR_OK);
    for (int second = 1; second >= 0; second--) {
        const uint32_t first = second ? half : 0;
        for (uint32_t i = 0; i < l->count; i++)
            addresses[i] =
                (uintptr_t)r->buffers[i] + (l->arguments[i].kind == KERNEL_OUT ? kernel_buffer_size(l, i, first) : 0);
        const struct kernel_call call = kernel_call_of(l, first, addresses);
        kernel_cpu_run(&cpu, &call, second ? blocks - half : half, reverse);
    }
    kernel_cpu_close(&cpu);
    assert_int_equal(kernel_totals_write(l, r->buffers, 0, 1, &totals), CORE_ERR_OK);
    assert_int_equal(kernel_results_read(&r->results, l, totals), CORE_ERR_OK);
    free((void *)(uintptr_t)totals.data);
    for (uint32_t i = 0; i < l->count; i++)
        if (l->arguments[i].kind == KERNEL_OUT)
            r->results.of[i].out = (struct slice){r->buffers[i], kernel_out_finish(l, i, 0, blocks, r->buffers[i])};
    for (uint32_t i = 0; i < l->count; i++)
        if (kernel_is_array(&l->arguments[i]))
            r->results.of[i].out = (struct slice){r->buffers[i], kernel_buffer_size(l, i, blocks)};
    r->hash = kernel_results_hash(&r->results, l);
}

static inline void ran_free(struct ran *r)
{
    for (uint32_t i = 0; i < r->launch.count; i++)
        kernel_memory_unmap(r->buffers[i], kernel_buffer_size(&r->launch, i, kernel_launch_blocks(&r->launch)));
    kernel_results_free(&r->results);
}

// Runs it on each instruction set of this CPU, vectorised where that has vectors, and requires one result, which `r`
// gets.
static inline void run_everywhere(struct ran *r, const char *source, uint32_t x, uint32_t y, uint64_t over,
                                  const char *const *words, struct slice input)
{
    static struct built b;
    static struct ran other;
    build(&b, source, x, y, kernel_cpu_targets(), false);
    assert_string_equal(b.request.scalar, "");
    run(r, &b, 0, over, words, input, false);
    for (uint32_t i = 1; i < b.bundle.image_count; i++) {
        run(&other, &b, i, over, words, input, true);
        if (!hash_equal(&other.hash, &r->hash)) fail_msg("%s differs", b.bundle.images[i].target);
        ran_free(&other);
    }
    built_free(&b);
}

#endif
