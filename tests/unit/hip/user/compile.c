// Signatures, what the compiler refuses, the GPUs' images, and binding.
#include "unit/hip/user/harness.h"

#include <elf.h>

#include "gossip/reduce/aggregate.h"

static struct built b;

static void require_words(const char *text, const char *words)
{
    if (!strstr(text, words)) fail_msg("'%s' is missing in: %s", words, text);
}

static void what_isnt_offered_names_its_line(void **state)
{
    static const char *const cases[][3] = {
        {"", "*f = tgammaf(*f);", "tgammaf isn't offered: mycel has no version with the same bits"},
        {"", "__shared__ float s; atomicAdd(&s, 1.f); *f = s;", "floats in shared memory"},
        {"", "f[atomicAdd(n, 1)] = 1;", "old value"},
        {"", "atomicCAS(n, 0, 1);", "order of threads"},
        {"", "__threadfence();", "never wait"},
        {"#include <missing.h>", "printf(\"a\");", "compiles whole"},
        {"", "*f = unknown;", "*f = unknown;"},
        {"", "*f = __builtin_sinf(*f);", "calls no library"},
        {"extern \"C\" int system(const char *);", "system(\"ls\");", "system isn't offered"},
        {"__device__ int counter = 1;", "counter++;", "make it const"},
        {"", "asm(\"nop\");", "assembly"},
        {"", "*f = *f * (_Float16)*n;", "only float and double"},
        {"", "__shared__ float s[12289]; s[*n] = 1;", "48 KiB"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char source[256];
        snprintf(source, sizeof source, "%s\n__global__ void k(float *f, int *n) {\n%s\n}", cases[i][0], cases[i][1]);
        assert_int_equal(try_build(&b, source, 32, 1, 0, false), CORE_ERR_USAGE);
        require_words(b.request.log, "k.hip:3:");
        require_words(b.request.log, cases[i][2]);
        assert_null(strstr(b.request.log, "mycel-kernel-"));
    }
}

static void a_file_without_one_usable_kernel_is_refused(void **state)
{
    static const char *const cases[][2] = {
        {"void k() {}", "has no kernel"},
        {"__global__ void a() {} __global__ void b() {}", "one of a, b with --name"},
        {"struct P { int *a; }; __global__ void k(P p) {}", "parameter p must be a number"},
        {"__global__ void k(int) {}", "bound by name"},
        {"__device__ int f(int n) { return n ? f(n - 1) : 0; } __global__ void k(int n) { f(n); }", "recursion"},
        {"__global__ void k(int n) { float own[9000]; }", "32 KiB"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(try_build(&b, cases[i][0], 32, 1, 0, false), CORE_ERR_USAGE);
        require_words(b.request.log, cases[i][1]);
    }
}

static const char everything[] =
    "#include <hip/hip_runtime.h>\n#include <cstdint>\nstruct Point { float x, y; };\nusing Table = const float "
    "*__restrict__;\n"
    "__constant__ int steps[3] = {1, 2, 4};\n"
    "extern \"C\" __global__ __launch_bounds__(64) void all(Table table, const Point *points, long long *sums,\n"
    "        mycel_fsum *real, mycel_hits *found, float *out, uint8_t small, double scale = -1.5, uint64_t n = 7) {\n"
    "    __shared__ float common[64];\n"
    "    const unsigned i = blockIdx.x * blockDim.x + threadIdx.x;\n"
    "    const auto root = [&](float x) { return sqrtf(x) / table[steps[i % 3]] + x * points[i].x; };\n"
    "    common[threadIdx.x] = root(expf(i)) + logf(small); __syncthreads();\n"
    "    out[i] = __shfl_xor(common[63 - threadIdx.x], 1) * pow(sin(scale / n), sqrt(mycel_over));\n"
    "    atomicAdd(sums, (int)out[i]), mycel_add(real, out[i]), mycel_hit(found, mycel_random(n, gridDim.x));\n}\n";

// Byte `at` of the kernel's descriptor in a code object.
static uint8_t descriptor_byte(struct slice code, size_t at)
{
    const Elf64_Ehdr *head = (const void *)code.data;
    const Elf64_Shdr *sections = (const void *)(code.data + head->e_shoff);
    for (const Elf64_Shdr *s = sections; s < sections + head->e_shnum; s++) {
        const Elf64_Sym *symbols = (const void *)(code.data + s->sh_offset);
        for (size_t k = 0; s->sh_type == SHT_DYNSYM && k < s->sh_size / sizeof *symbols; k++) {
            const char *name = (const char *)code.data + sections[s->sh_link].sh_offset + symbols[k].st_name;
            const Elf64_Shdr *home = &sections[symbols[k].st_shndx];
            if (strcmp(name, KERNEL_ENTRY ".kd") == 0)
                return code.data[home->sh_offset + symbols[k].st_value - home->sh_addr + at];
        }
    }
    fail_msg("no descriptor");
    return 0;
}

static void ptx_keeps_to_ieee(const char *ptx)
{
    // Each is the oldest version that has the target, so no card needs a newer driver for it.
    const char *before_hopper = strstr(ptx, ".target sm_80") ? ".version 7.0" : ".version 6.3";
    require_words(ptx, strstr(ptx, ".target sm_90") ? ".version 7.8" : before_hopper);
    require_words(ptx, ".entry " KERNEL_ENTRY "(");
    require_words(ptx, "mycel_kernel_param_0[272]");
    assert_int_equal(offsetof(struct kernel_call, grid), 272);
    // Without .rn the driver may fuse a product and a sum.
    static const char *const loose[] = {".ftz",    ".approx", "div.full", "mad.rn.f", "add.f32",
                                        "sub.f32", "mul.f32", "add.f64",  "sub.f64",  "mul.f64"};
    for (size_t i = 0; i < sizeof loose / sizeof *loose; i++) assert_null(strstr(ptx, loose[i]));
}

static void gpu_images_keep_to_ieee(void **state)
{
    const uint32_t some = 1u << kernel_target_find("gfx90a") | 1u << kernel_target_find("gfx11-generic");
    build(&b, everything, 64, 1,
          kernel_targets_of(KERNEL_NVIDIA) | (getenv("MYCEL_FULL") ? kernel_targets_of(KERNEL_AMD) : some), false);
    for (uint32_t i = 0; i < b.bundle.image_count; i++) {
        const struct slice code = b.bundle.images[i].code;
        if (kernel_targets[kernel_target_find(b.bundle.images[i].target)].vendor == KERNEL_NVIDIA) {
            ptx_keeps_to_ieee((const char *)code.data);
            continue;
        }
        const struct slice aligned = {memcpy(malloc(code.size), code.data, code.size), code.size};
        assert_int_equal(((const Elf64_Ehdr *)(const void *)aligned.data)->e_machine, EM_AMDGPU);
        assert_int_equal(descriptor_byte(aligned, 8) | descriptor_byte(aligned, 9) << 8, 272);
        assert_int_equal(descriptor_byte(aligned, 49) >> 4, 0);   // rounds to even
        assert_int_equal(descriptor_byte(aligned, 50) & 15, 15);  // keeps subnormals
        free((void *)(uintptr_t)aligned.data);
    }
    assert_true(b.bundle.image_count >= 4);
    for (size_t size = 0; size < b.request.bundle.size; size += 1 + size / 16)
        assert_int_equal(kernel_bundle_read(&b.bundle, (struct slice){b.request.bundle.data, size}),
                         CORE_ERR_MALFORMED);
    built_free(&b);
}

// Also a function that is marked for GPUs only where it sees one compiles for them.
static void every_target_sees_the_same_macros(void **state)
{
    const uint32_t some = 1u << kernel_target_find("gfx90a") | 1u << kernel_target_find("gfx11-generic");
    build(&b,
          "#if __CUDA_ARCH__ || __HIP_DEVICE_COMPILE__ || !__HIP__ || __AMDGCN_WAVEFRONT_SIZE || __gfx90a__ \\\n"
          "    || __gfx11_generic__ || __GFX11__ || __AVX2__ || __FMA__ || __AVX512F__ || __aarch64__ || !__x86_64__\n"
          "#error other code\n#define BOTH __host__ __device__\n#else\n#define BOTH\n#endif\n"
          "BOTH int twice(int x) { return 2 * x; }\n"
          "int calls; int main() { return ++calls; }\n"
          "__global__ void k(int *out) { __syncthreads(); out[threadIdx.x] = twice(threadIdx.x); }",
          64, 1, kernel_targets_of(KERNEL_CPU) | 1u << kernel_target_find("sm_75") | some, false);
    assert_int_equal(b.bundle.image_count, 7);
    built_free(&b);
}

// Binds good words, of which `other` replaces the one with its name, or is added.
static enum core_err bind_with(struct kernel_launch *l, uint64_t over, const char *other, char why[KERNEL_WHY_SIZE])
{
    const char *words[] = {"small=255",   "table=@t",     "points=@p",     "sums=max:2",
                           "real=fsum:1", "found=hits:3", "out=out:f32:1", other};
    const char *files[KERNEL_PARAMETERS_MAX];
    size_t count = 8;
    for (size_t i = 0; i < 7; i++)
        if (strncmp(words[i], other, strcspn(words[i], "=") + 1) == 0) words[i] = words[--count];
    return kernel_launch_bind(l, &b.bundle.signature, over, words, count, files, why);
}

static void arguments_are_bound_by_name_and_type(void **state)
{
    static const char *const wrong[][2] = {
        {"small=256", "uint8_t"},      {"small=-1", "a number that fits"}, {"n=1.5", "invalid value for n"},
        {"n=2e19", "invalid value"},   {"scale=1e999", "invalid value"},   {"table=sum:1", "give it @FILE"},
        {"out=sum:1", "out:f32:K"},    {"out=out:f64:1", "out:f32:K"},     {"sums=fsum:1", "sum:N"},
        {"real=sum:1", "fsum:N"},      {"found=hits:10001", "1 to 10000"}, {"sums=sum:0", "a count from 1"},
        {"out=out:f32:1e12", "1 TiB"}, {"m=1", "it has: table, points"},   {"n", "NAME=VALUE"},
    };
    struct kernel_launch l, back;
    char why[KERNEL_WHY_SIZE];
    uint8_t bytes[KERNEL_LAUNCH_BYTES_MAX];
    build(&b, everything, 64, 1, 0, false);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_int_equal(bind_with(&l, 1000, wrong[i][0], why), CORE_ERR_USAGE);
        require_words(why, wrong[i][1]);
    }
    assert_int_equal(bind_with(&l, (UINT64_C(1) << 32) + 1, "n=1", why), CORE_ERR_USAGE);
    require_words(why, "mycel_index()");
    assert_int_equal(bind_with(&l, UINT64_C(1) << 32, "n=9.007199254740993e15", why), CORE_ERR_OK);
    assert_int_equal(l.arguments[8].value, 9007199254740993);
    assert_int_equal(l.arguments[7].value, 0xbff8000000000000);  // the default
    struct writer w = writer_over(bytes, sizeof bytes);
    kernel_launch_write(&w, &l);
    for (size_t size = 0; size <= w.size; size++) {
        struct reader in = reader_over(bytes, size);
        kernel_launch_read(&in, &back);
        assert_int_equal(reader_finished(&in), size == w.size);
    }
    assert_true(kernel_launch_fits(&back, &b.bundle.signature));
    back.arguments[0].kind = KERNEL_OUT;
    assert_false(kernel_launch_fits(&back, &b.bundle.signature));
    built_free(&b);
}

// Two parts whose sum wraps, with a hit in common.
static void parts_merge_as_aggregates(void **state)
{
    struct kernel_launch l = {.over = 2,
                              .block_x = 1,
                              .block_y = 1,
                              .count = 3,
                              .arguments = {{.name = "s", .kind = KERNEL_SUM, .type = KERNEL_U64, .value = 1},
                                            {.name = "m", .kind = KERNEL_MAX, .type = KERNEL_I64, .value = 1},
                                            {.name = "h", .kind = KERNEL_HITS, .type = KERNEL_HITS_TYPE, .value = 3}}};
    uint64_t parts[2][7] = {{UINT64_MAX, (uint64_t)-9, 5, 3, 4, 8, 9},
                            {UINT64_MAX - 1, (uint64_t)-7, 1, 3, 4, UINT64_MAX, UINT64_MAX}};
    struct aggregate all;
    struct slice bytes;
    struct kernel_results results;
    char text[128] = "";
    aggregate_open(&all, 1);
    for (uint32_t p = 0; p < 2; p++) {
        assert_int_equal(kernel_totals_write(&l, (void *[]){parts[p], parts[p] + 1, parts[p] + 2}, p, 1, &bytes),
                         CORE_ERR_OK);
        assert_int_equal(aggregate_add(&all, bytes), CORE_ERR_OK);
        free((void *)(uintptr_t)bytes.data);
    }
    assert_int_equal(aggregate_take(&all, &bytes), CORE_ERR_OK);
    assert_int_equal(kernel_results_read(&results, &l, bytes), CORE_ERR_OK);
    FILE *to = fmemopen(text, sizeof text, "w");
    kernel_results_json(to, &results, &l);
    fclose(to);
    assert_string_equal(text, "{\"s\":[18446744073709551613],\"m\":[-7],\"h\":{\"count\":6,\"values\":[4,4,8]}}");
    l.arguments[1].kind = KERNEL_MIN;
    kernel_results_free(&results);
    assert_int_equal(kernel_results_read(&results, &l, bytes), CORE_ERR_MALFORMED);
    aggregate_clear(&all);
    free((void *)(uintptr_t)bytes.data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_isnt_offered_names_its_line),
        cmocka_unit_test(a_file_without_one_usable_kernel_is_refused),
        cmocka_unit_test(gpu_images_keep_to_ieee),
        cmocka_unit_test(every_target_sees_the_same_macros),
        cmocka_unit_test(arguments_are_bound_by_name_and_type),
        cmocka_unit_test(parts_merge_as_aggregates),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
