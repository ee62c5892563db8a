#include "bench/user_kernels.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "bench/opencl.h"
#include "bench/rivals.h"
#include "core/check.h"
#include "core/library.h"
#include "hip/user/compiler/toolchain.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/cpu/guards.h"

enum { SIDE = 512, INPUT_BYTES = SIDE * SIDE * 4, OUT_BYTES = SIDE * SIDE * 4, RIVAL_TOTALS = 128 };

// The last argument is a total whose first word the rivals must get, too, or an array.
static const struct example {
    const char *name;
    uint64_t over;
    uint32_t block_x, block_y;
    const char *words[4];
    uint32_t rows;  // of the grid; 0: it has one dimension
} examples[] = {
    {"primes", 240 * 1024, 256, 1, {"from=9e8", "count=sum:1"}, 0},
    {"ep", 4096, 256, 1, {"sums=fsum:2", "rings=sum:10"}, 0},
    {"mandelbrot", SIDE * 384, 256, 1, {"width=512", "picture=out:u8:3", "steps=sum:1"}, 0},
    {"collatz", 1 << 18, 256, 1, {"least=400", "found=hits:10", "longest=max:1"}, 0},
    {"product", SIDE *SIDE, 32, 32, {"n=512", "a=@-", "b=@-", "checksum=sum:1"}, 0},
    {"sum", INPUT_BYTES / 8, 256, 1, {"x=@-", "total=fsum:1"}, 0},  // its rival rounds at each addition
    {"saxpy", SIDE *SIDE, 256, 1, {"n=262144", "a=2.5", "x=@-", "y=inout:@-"}, 0},
    {"stencil", SIDE *SIDE, 256, 1, {"width=512", "height=512", "now=@-", "next=out:1"}, SIDE},
    {"histogram", INPUT_BYTES, 256, 1, {"bytes=@-", "bins=sum:256"}, 0},
};

struct contest {
    const char *isa;
    const struct example *example;
    float *input;
    // ---- ours ----
    struct kernel_launch launch;
    const struct kernel_signature *signature;
    struct kernel_cpu cpu;
    void *buffers[KERNEL_PARAMETERS_MAX];
    const uint64_t *total;
    // ---- the rivals ----
    void *library;
    void (*plain)(uint64_t over, const float *in, uint8_t *out, uint64_t *totals);
    uint8_t *out;
    struct opencl opencl;
    uint64_t totals[2][RIVAL_TOTALS];
};

static void run_ours(void *context)
{
    struct contest *c = context;
    const uint32_t blocks = kernel_launch_blocks(&c->launch);
    uint64_t addresses[KERNEL_PARAMETERS_MAX];
    for (uint32_t i = 0; i < c->launch.count; i++) {
        kernel_buffer_reset(&c->launch, i, blocks, c->buffers[i]);
        addresses[i] = (uintptr_t)(c->launch.arguments[i].kind == KERNEL_INPUT ? c->input : c->buffers[i]);
    }
    const struct kernel_call call = kernel_call_of(&c->launch, 0, addresses);
    kernel_cpu_run(&c->cpu, &call, blocks, false);
}

// As a launch runs it: on a copy of the arrays, whose changes are found and merged.
static void run_and_merge(void *context)
{
    static uint8_t bytes[2 * OUT_BYTES];
    static struct kernel_guards guards;
    struct contest *c = context;
    const uint32_t blocks = kernel_launch_blocks(&c->launch);
    struct writer changes = writer_over(bytes, sizeof bytes);
    struct kernel_merge merge;
    void *given[KERNEL_PARAMETERS_MAX];
    char why[KERNEL_WHY_SIZE];
    for (uint32_t i = 0; i < c->launch.count; i++) given[i] = kernel_is_sent(&c->launch.arguments[i]) ? c->input : NULL;
    check(!kernel_guards_open(&guards, &c->launch, given, blocks));
    check(!kernel_merge_open(&merge, &c->launch, c->signature, given));
    kernel_guards_catch(&guards);
    const struct kernel_call call = kernel_guards_begin(&guards, 0, blocks);
    kernel_cpu_run(&c->cpu, &call, blocks, false);
    kernel_guards_take_changes(&guards, c->signature, &changes);
    check(!kernel_merge_add(&merge, (struct slice){bytes, changes.size}, 0, blocks, why));
    (void)kernel_merge_finish(&merge, c->launch.count - 1);
    kernel_merge_close(&merge);
    kernel_guards_close(&guards);
}

static void run_plain(void *context)
{
    struct contest *c = context;
    memset(c->totals[0], 0, sizeof c->totals[0]);
    c->plain(c->example->over, c->input, c->out, c->totals[0]);
}

static void run_opencl(void *context)
{
    struct contest *c = context;
    const struct example *e = c->example;
    memset(c->totals[1], 0, sizeof c->totals[1]);
    opencl_run(&c->opencl, e->over, e->rows ? e->rows : e->block_y, e->block_x, e->block_y, c->totals[1],
               sizeof c->totals[1]);
}

static bool read_repository_file(const char *name, char path[RIVALS_PATH_MAX], struct slice *text)
{
    const int fd = rivals_script(name, path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    const bool read = fd >= 0 && !toolchain_read(fd, KERNEL_SOURCE_MAX, text);
    if (fd >= 0) close(fd);
    return read;
}

static bool open_ours(struct bench *b, struct contest *c)
{
    const struct example *e = c->example;
    static struct kernel_request r;
    static struct kernel_bundle bundle;
    char name[64], path[RIVALS_PATH_MAX];
    const char *files[KERNEL_PARAMETERS_MAX];
    size_t count = 0;
    while (count < 4 && e->words[count]) count++;
    snprintf(name, sizeof name, "../../examples/kernels/%s.hip", e->name);
    r = (struct kernel_request){.file = path,
                                .block_x = e->block_x,
                                .block_y = e->block_y,
                                .rows = e->rows,
                                .targets = 1u << kernel_target_find(c->isa),
                                .log = "it needs mycel's repository"};
    const struct kernel_grid grid = {.over = e->over,
                                     .axes = {e->rows ? (uint32_t)e->over / e->rows : 0, e->rows, e->rows > 0}};
    c->signature = &bundle.signature;
    const bool opened =
        read_repository_file(name, path, &r.source) && !kernel_compile(&r) && !kernel_bundle_read(&bundle, r.bundle) &&
        !kernel_launch_bind_grid(&c->launch, &bundle.signature, &grid, e->words, count, files, r.log) &&
        !kernel_launch_settle(&c->launch, &r.usage, r.log) && !kernel_cpu_open(&c->cpu, bundle.images[0].code);
    if (!opened || r.scalar[0]) bench_say(b, "bench: %s: %s\n", e->name, opened ? r.scalar : r.log);
    for (uint32_t i = 0; opened && i < c->launch.count; i++) {
        if (files[i]) c->launch.arguments[i].value = INPUT_BYTES;
        c->buffers[i] = kernel_memory_map(kernel_buffer_size(&c->launch, i, kernel_launch_blocks(&c->launch)), false);
        check(c->buffers[i]);
        if (c->launch.arguments[i].kind != KERNEL_NUMBER) c->total = c->buffers[i];
    }
    free((void *)(uintptr_t)r.source.data);
    free((void *)(uintptr_t)r.bundle.data);
    return opened;
}

// By the time of the whole process, since PoCL works on a thread of its own. The first turn compiles, and doesn't
// count.
static void take_turns(struct bench *b, struct contest *c, bench_work *const *works, uint32_t count,
                       struct bench_time *times)
{
    enum { TURNS_LEAST = 5, TURNS_MOST = 100 };
    double samples[3][1 + TURNS_MOST], spent = 0;
    uint32_t turn = 0;
    for (; turn <= TURNS_LEAST || (turn <= TURNS_MOST && spent < count * bench_seconds(b)); turn++) {
        for (uint32_t k = 0; k < count; k++) {
            const double start = bench_cpu_now();
            works[k](c);
            samples[k][turn] = bench_cpu_now() - start;
            if (turn) spent += samples[k][turn];
        }
    }
    bench_summary((double *[]){samples[0] + 1, samples[1] + 1, samples[2] + 1}, count, turn - 1, times);
}

// Each has had the same number of turns on an array of zeros.
static bool has_same_array(struct contest *c, bench_work *rival)
{
    if (rival == run_opencl) opencl_move_out(&c->opencl, c->out, OUT_BYTES, false);
    return memcmp(c->out, c->total, OUT_BYTES) == 0;
}

static void measure_merge(struct bench *b, struct contest *c)
{
    static char note[64];
    struct bench_time times[3];
    take_turns(b, c, (bench_work *[]){run_ours, run_and_merge}, 2, times);
    struct bench_row row = {.value = 1e3 * (times[1].median - times[0].median),
                            .unit = "ms",
                            .spread = times[1].spread,
                            .less_is_better = true,
                            .note = note};
    snprintf(row.name, sizeof row.name, "kernel %s, %s: copy and merge 1 MiB", c->example->name, c->isa);
    snprintf(note, sizeof note, "the kernel takes %.3f ms", 1e3 * times[0].median);
    bench_report(b, &row);
}

static int measure_example(struct bench *b, struct contest *c)
{
    const char *names[] = {NULL, "gcc", "PoCL"}, *rivals[3] = {0};
    bench_work *works[3] = {run_ours};
    const uint64_t *totals[3] = {0};
    struct bench_time times[3];
    uint32_t count = 1;
    int status = 0;
    if (!open_ours(b, c)) return 1;
    for (int k = 1; k < 3; k++) {
        if (k == 1 ? !c->library || !library_find(c->library, c->example->name, &c->plain)
                   : !opencl_choose(&c->opencl, c->example->name))
            continue;
        rivals[count] = names[k];
        totals[count] = c->totals[k - 1];
        works[count++] = k == 1 ? run_plain : run_opencl;
    }
    const bool has_array = kernel_launch_has_arrays(&c->launch);
    memset(c->out, 0, OUT_BYTES);
    if (c->opencl.program) opencl_move_out(&c->opencl, c->out, OUT_BYTES, true);
    take_turns(b, c, works, count, times);
    for (uint32_t k = count > 1; k < count; k++) {
        const double millions = 1e-6 * (double)c->example->over;
        struct bench_row row = {.value = millions / times[0].median,
                                .unit = "M threads/s",
                                .spread = times[0].spread,
                                .beside = rivals[k],
                                .beside_value = millions / times[k].median,
                                .ratio = k ? times[k].ratio : 0,
                                .ratio_spread = times[k].ratio_spread};
        snprintf(row.name, sizeof row.name, "kernel %s, %s", c->example->name, c->isa);
        if (k && strcmp(c->example->name, "sum") != 0 &&
            (has_array ? !has_same_array(c, works[k]) : *totals[k] != *c->total)) {
            row.rival_note = "another result";
            status = 1;
        }
        bench_report(b, &row);
    }
    if (has_array) measure_merge(b, c);
    for (uint32_t i = 0; i < c->launch.count; i++)
        kernel_memory_unmap(c->buffers[i], kernel_buffer_size(&c->launch, i, kernel_launch_blocks(&c->launch)));
    kernel_cpu_close(&c->cpu);
    return status;
}

// `narrower`: than what the CPU has.
static void *build_plain(const char *source, bool narrower)
{
    char output[64];
    struct rival_process gcc;
    const int file = memfd_create("plain", 0);
    snprintf(output, sizeof output, "/proc/self/fd/%d", file);
    const char *words[] = {"/usr/bin/gcc",
                           "-O3",
                           "-march=native",
                           narrower ? "-mno-avx512f" : "-O3",
                           "-fno-math-errno",
                           "-shared",
                           "-fPIC",
                           "-xc",
                           source,
                           "-o",
                           output,
                           "-lm",
                           NULL};
    rivals_start(&gcc, (char *const *)(uintptr_t)words, "/dev/null");
    rivals_end(&gcc);
    void *library = dlopen(output, RTLD_NOW);
    close(file);
    return library;
}

static int measure_isa(struct bench *b, void *context)
{
    static struct contest c;
    char path[RIVALS_PATH_MAX];
    struct slice source = {0};
    int status = 0;
    c = (struct contest){.isa = context, .input = aligned_alloc(64, INPUT_BYTES), .out = aligned_alloc(64, OUT_BYTES)};
    check(c.input && c.out);
    for (uint32_t i = 0; i < SIDE * SIDE; i++) c.input[i] = (float)(int32_t)(i * 2654435761u) * 0x1p-31f;
    if (bench_compare(b) && read_repository_file("kernels.cl", path, &source)) {
        const bool narrower = kernel_cpu_targets() >> kernel_target_find(c.isa) > 1;
        c.library = build_plain(path, narrower);
        if (!c.library) bench_say(b, "bench: without gcc: apt install gcc --no-remove\n");
        if (!opencl_open(&c.opencl, (const char *)source.data, narrower, c.input, INPUT_BYTES, OUT_BYTES))
            bench_say(b, "bench: without PoCL: apt install pocl-opencl-icd --no-remove\n");
    }
    for (c.example = examples; c.example < examples + sizeof examples / sizeof *examples; c.example++)
        if (bench_wants_of(b, BENCH_USER_KERNELS_NAMES, c.example->name)) status |= measure_example(b, &c);
    free((void *)(uintptr_t)source.data);
    free(c.input);
    free(c.out);
    return status;
}

int bench_user_kernels(struct bench *b)
{
    static char isas[][8] = {"avx512", "avx2", "neon"};
    int status = 0;
    for (size_t i = 0; i < sizeof isas / sizeof *isas; i++)
        if (kernel_cpu_targets() >> kernel_target_find(isas[i]) & 1 &&
            bench_wants_of(b, BENCH_USER_KERNELS_ISAS, isas[i]))
            status |= bench_apart(b, measure_isa, isas[i]);
    return status;
}
