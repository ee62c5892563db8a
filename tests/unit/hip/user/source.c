// Whole files: Clang or the cutter leaves host code out, and what the kernel reaches stays as it is, or is refused.
#include "unit/hip/user/harness.h"

#include "hip/user/compiler/inventory.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static struct built b;
static struct ran r;

static void prepare(const char *file, const char *source, const char *name, const char *define)
{
    b.request = (struct kernel_request){.source = {(const uint8_t *)source, strlen(source)},
                                        .file = file,
                                        .name = name,
                                        .defines = {define},
                                        .define_count = define != NULL,
                                        .block_x = 1,
                                        .block_y = 1};
}

// The sum that one thread leaves in `out`.
static int64_t result_by(bool cut, const char *file, const char *source, const char *name, const char *define)
{
    prepare(file, source, name, define);
    b.request.cut = cut;
    b.request.targets = kernel_cpu_targets() & -kernel_cpu_targets();
    if (kernel_compile(&b.request)) fail_msg("%s", b.request.log);
    assert_int_equal(kernel_bundle_read(&b.bundle, b.request.bundle), CORE_ERR_OK);
    run(&r, &b, 0, 1, WORDS("out=sum:1"), (struct slice){0}, false);
    const int64_t result = (int64_t)r.results.of[r.launch.count - 1].values[0];
    ran_free(&r);
    built_free(&b);
    return result;
}

// A file that compiles whole gives the same when it is cut.
static int64_t result_of(const char *file, const char *source, const char *name, const char *define)
{
    const int64_t result = result_by(false, file, source, name, define);
    if (!b.request.is_whole) return result;
    assert_int_equal(result_by(true, file, source, name, define), result);
    b.request.is_whole = true;
    return result;
}

static void require_refusal(const char *source, const char *name, const char *words)
{
    prepare("k.cu", source, name, NULL);
    if (kernel_compile(&b.request) != CORE_ERR_USAGE) fail_msg("it compiles: %s", source);
    if (!strstr(b.request.log, words) || strstr(b.request.log, "MYCEL_"))
        fail_msg("'%s' is missing in: %s", words, b.request.log);
}

static const char program[] =
    "#include <cuda_runtime.h>\n#include <iostream>\n#include <vector>\n#include <sys/time.h>\n"
    "#include <thrust/sort.h>\n"
    "using namespace std;\nusing std::vector;\n"
    "#ifndef STEP\n#define STEP 1\n#endif\n"
    "static vector<int> out, scale{1, 2};\n"
    "const char *usage = R\"x(}{ )\" __global__ )x\", brace = '}';\n"
    "enum Mode : char { PLAIN, TWICE = (1 < 2) + 1 };\n"
    "#pragma pack(push, 1)\ntypedef struct { char a; int b; } Packed, *Handle;\n#pragma pack(pop)\n"
    "struct Host { vector<int> all; };\ntypedef Packed &(Host::*Getter)(int);\n"
    "struct Box {\n"
    "    int half, side;\n"
    "    explicit Box(const std::string &text) : side{stoi(text)} {}\n"
    "    __host__ __device__ Box(int s) : half(0), side{s} {}\n"
    "    __device__ int area() const;\n"
    "    __device__ void lock() { atomicCAS(&side, 0, 1); }\n"
    "    void print() const { cout << side; }\n"
    "};\n"
    "__device__ int Box::area() const { return side * side; }\n"
    "ostream &operator<<(ostream &to, Box box) { return to << box.side; }\n"
    "__device__ Box operator+(Box a, Box b) { return a.side + b.side; }\n"
    "__device__ int widen(__half x) { return __half2float(x); }\n"
    "__device__ int widen(int x) { return x; }\n"
    "int widen(vector<int> &all) { return all.size(); }\n"
    "namespace outer { namespace inner {\n"
    "template <class T, int N = 3> __global__ void sum(T *out) {\n"
    "    const int dim3 = 1'000, scale = dim3 + blockIdx.x;\n"
    "#pragma unroll N\n"
    "    for (int k = 0; k < N; k++) atomicAdd(out, scale * STEP);\n"
    "    atomicAdd(out, widen((Box(TWICE) + Box(sizeof(Packed))).area()));\n"
    "}\n"
    "template <> __global__ void sum<long, 9>(long *out) { atomicAdd(out, -9); }\n"
    "template __global__ void sum<cudaStream_t>(cudaStream_t *);\n"
    "} }\n"
    "__global__ void other(cudaTextureObject_t image) { printf(\"%f\", tex2D<float>(image, 0, 0)); }\n"
    "int main() try {\n"
    "    constexpr int rows = 2 * 4;\n"
    "    dim3 grid(4), block(32, rows);\n"
    "    outer::inner::sum<long, rows / 4><<<grid, block>>>(nullptr);\n"
    "} catch (...) { return 1; }\n";

static void host_code_is_cut_away(void **state)
{
    assert_int_equal(result_of("k.cu", program, "sum<long>", NULL), 3049);
    assert_int_equal(result_of("k.cu", program, "outer::inner::sum<long, STEP>", "STEP=2"), 4049);
    assert_int_equal(result_of("k.cu", program, "inner::sum<long, 9>", NULL), -9);
    require_refusal(program, NULL, "choose one of outer::inner::sum, other");
    require_refusal(program, "sum", "give all of its arguments");
    require_refusal(program, "other<int>", "is no template");
    require_refusal(program, "other", "cudaTextureObject_t isn't offered: pass the image as a pointer");
    prepare("k.cu", program, "sum<long>", NULL);
    b.request.block_is_guessed = true;
    assert_int_equal(kernel_compile(&b.request), CORE_ERR_USAGE);
    assert_non_null(strstr(b.request.log, "--block"));
}

static void launches_show_instances_and_blocks(void **state)
{
    static struct kernel_inventory v;
    prepare("k.cu", program, NULL, NULL);
    assert_int_equal(kernel_inventory_read(&v, &b.request), CORE_ERR_OK);
    assert_int_equal(v.count, 2);
    assert_string_equal(v.entries[0].name, "outer::inner::sum<long, 2>");
    assert_memory_equal(v.entries[0].block, ((uint32_t[]){32, 8, 1}), sizeof v.entries[0].block);
    assert_false(v.entries[1].is_launched);
}

#define KERNEL(value) "\n__global__ void k(long *out) { atomicAdd(out, " value "); }\n"

static void the_sources_own_names_win(void **state)
{
    static const char own[] =
        "struct float2 { int x, y, z; };\n__device__ float2 make_float2(int x, int y) { return {x, y, 5}; }\n"
        "typedef char uint;\nconst int erf = 70;\n__device__ float log2f(float) { return 600; }\n"
        "inline __device__ int4 operator*(int4 a, int b) { return make_int4(8000, 0, 0, 0); }\n"
        "int unmarked(int x) { return 90000 * x; }" KERNEL(
            "make_float2(1, 2).z - sizeof(uint) + erf + (int)log2f(2) + (int4{} * 2.0 + 1).x + unmarked(1)");
    assert_int_equal(result_of("k.cu", own, NULL, NULL), 4 + 70 + 600 + 8001 + 90000);
    static const char functor[] = "struct Twice { __device__ int operator()(int x) const { return 2 * x; } };\n"
                                  "template <class F> __global__ void k(F f, long *out) { atomicAdd(out, f(4)); }";
    assert_int_equal(result_of("k.cu", functor, "k<Twice>", NULL), 8);
    // HIP repeats a single number, and CUDA's types are aggregates.
    assert_int_equal(result_of("k.hip", KERNEL("int3{7}.z"), NULL, NULL), 7);
    assert_int_equal(result_of("k.cu", KERNEL("int3{7}.z"), NULL, NULL), 0);
    assert_int_equal(result_of("k.cu", "__global__ void k(int *out) {}" KERNEL("4"), "k:2", NULL), 4);
}

// By the rules of C++ and HIP.
static void a_kernel_means_what_clang_says(void **state)
{
    static const struct {
        const char *source;
        int64_t result;
    } cases[] = {
        {"enum { TILE = 1 << 5, ROWS = 8, MIDDLE = TILE >> 1 };" KERNEL("ROWS"), 8},
        {"constexpr int M = 4; namespace wide { constexpr int T = 1 << 5, M = T >> 1;" KERNEL("M") "}", 16},
        {"__device__ int f(int x, int const by) { return x / by; }\n"
         "__device__ float f(float x, int const half) { return x / half; }" KERNEL("10 * f(3.f, 2)"),
         15},
        {"#define ONE 1\n#pragma pack(push, ONE)\nstruct row { char c; int n; };\n#pragma pack(pop)" KERNEL(
             "sizeof(row)"),
         5},
        {"static int log2(int) { return 7; }" KERNEL("10 * log2(3)"), 15},
        {"int f(int) { return 9; }\n__device__ int f(double) { return 3; }" KERNEL("f(1)"), 3},
        {"#include <unistd.h>\n#ifndef _POSIX_VERSION\n#error for Unix\n#endif\n"
         "int main() { return sleep(1); }" KERNEL("std::sqrt(49.f) + std::erf(0.f)"),
         7},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(result_of("k.hip", cases[i].source, NULL, NULL), cases[i].result);
        assert_true(b.request.is_whole);
    }
    // Another kernel of the file may use what this one mustn't.
    assert_int_equal(result_of("k.cu",
                               "__global__ void other(int *n) { n[atomicCAS(n, 0, 1)] = printf(\"\"); }" KERNEL("2"),
                               "k", NULL),
                     2);
    assert_true(b.request.is_whole);
}

static void variables_are_arguments(void **state)
{
    static const char source[] = "__constant__ int gravity = 10, mass = 3;\n__device__ long count;\n"
                                 "__global__ void k() { atomicAdd(&count, gravity * mass); }\n"
                                 "int main() { const int moon = 2; cudaMemcpyToSymbol(gravity, &moon, sizeof moon); }";
    prepare("k.cu", source, NULL, NULL);
    b.request.targets = kernel_cpu_targets() & -kernel_cpu_targets();
    if (kernel_compile(&b.request)) fail_msg("%s", b.request.log);
    assert_int_equal(kernel_bundle_read(&b.bundle, b.request.bundle), CORE_ERR_OK);
    run(&r, &b, 0, 5, WORDS("gravity=2", "count=sum:1"), (struct slice){0}, false);
    assert_int_equal(r.results.of[1].values[0], 5 * 2 * 3);
    ran_free(&r);
    built_free(&b);
    prepare("k.cu", "__constant__ int g = 10;" KERNEL("g") "int main() { cudaMemcpyToSymbol(g, 0, 4); }", NULL, NULL);
    b.request.cut = true;
    assert_int_equal(kernel_compile(&b.request), CORE_ERR_OK);
    assert_int_equal(kernel_bundle_read(&b.bundle, b.request.bundle), CORE_ERR_OK);
    assert_string_equal(b.bundle.signature.parameters[1].name, "g");
    built_free(&b);
}

static void nothing_changes_in_silence(void **state)
{
    static const char *const cases[][2] = {
        {"#include \"config.h\"\n#ifndef N\n#define N 4\n#endif" KERNEL("N"), "k.cu:2: error: the kernel depends on N"},
        {"#include <config.h>\n#ifndef A\n#define B 1\n#endif\n#if B\nusing T = int;\n#else\nusing T = "
         "long;\n#endif" KERNEL("sizeof(T)"),
         "which a missing header may define: config.h"},
        {"#include \"config.h\"" KERNEL("N"), "weren't found: config.h"},
        {"__global__ void k(long *out) {\n#if __CUDA_ARCH__ >= 700\n*out = 1;\n#endif\n}", "-D __CUDA_ARCH__=750"},
        {"__device__ int f(double) { return typo; }\n__device__ int f(int) { return 1; }" KERNEL("f(1.)"), "k.cu:1:"},
        {"int f() { return typo; }" KERNEL("f()"), "undeclared identifier 'typo'"},
        {"__device__ int far(int);" KERNEL("far(1)"), "k.cu:2: error: far isn't offered"},
        {"#ifdef __CUDA_ARCH__\n#define ADD(x) atomicAdd(x, 1)\n#else\n#define ADD(x) ++*x\n#endif\n"
         "__global__ void k(long *out) { ADD(out); }",
         "k.cu:1: error: this code would be left out"},
        {"struct A { __global__ static void k() {} };", "a kernel in a class"},
        {"int n = 3;" KERNEL("n"), "n is a variable of the host"},
        {"const int n = 3;\nstatic_assert(n % 2 == 0, \"even\");" KERNEL("n"), "k.cu:2:"},
        {KERNEL("__popc(__activemask())"), "k.cu:2:54: error: __activemask isn't offered: it shows which threads"},
        {KERNEL("cooperative_groups::coalesced_threads().size()"), "coalesced_threads isn't offered"},
        {KERNEL("(cooperative_groups::this_grid().sync(), 1)"), "blocks never wait for each other"},
        {KERNEL("(sync(cooperative_groups::this_grid()), 1)"), "blocks never wait for each other"},
        {KERNEL("std::vector<int>(1)[0]"), "std::vector isn't offered"},
        {"__global__ void a() {}\n__global__ void k() { a<<<1, 1>>>(); }", "k.cu:2: error: a kernel can't launch"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) require_refusal(cases[i][0], "k", cases[i][1]);
    assert_int_equal(
        result_of("k.cu", "#include \"timer.h\"\n#ifndef RUNS\n#define RUNS 4\n#endif" KERNEL("1"), NULL, NULL), 1);
    assert_string_equal(b.request.missing, "timer.h");
}

// Each line holds by the definitions in CUDA's manuals, and sets a bit if it doesn't.
static void usual_names_have_their_meanings(void **state)
{
    static const char *const truths[] = {
        "sizeof(float3) == 12 && alignof(float4) == 16 && alignof(uchar4) == 4 && alignof(double2) == 16",
        "(2 * make_float4(1, 2, 3, 4) - float4{1, 1, 1, 1}) / 2 == make_float4(.5, 1.5, 2.5, 3.5)",
        "(-make_int3(1, 2, 3) << 1) != make_int3(-2, -4, -5) && uint2{5, 6} % 4 == uint2{1, 2}",
        "hipBlockDim_x == 1 && uint3(blockDim).z == 1 && dim3(5).y == 1 && FLT_MIN == 0x1p-126f && __ldg(&two) == 2",
        "__mul24(0x1ffffff, 3) == -3 && __umul24(0x1000002, 3) == 6 && __mulhi(-1, 1) == -1 && __mul64hi(-4, 1l << 62) "
        "== -1",
        "__byte_perm(0x03020100, 0x07060504, 0x1572) == 0x01050702 && __dp4a(0x01ff0203, 0x04050607, 10) == 42",
        "__funnelshift_l(0x80000000, 1, 33) == 3 && __funnelshift_rc(1, 2, 40) == 2 && __brevll(1) == 1ul << 63",
        "__sad(-2, 3, 1) == 6 && __hadd(INT_MAX, INT_MAX) == INT_MAX && __rhadd(1, 2) == 2 && umin(-1, 3) == 3",
        "__float2int_rn(2.5) == 2 && __float2int_rd(-.5) == -1 && __double2uint_ru(.1) == 1 && __float2int_rz(1e20) == "
        "INT_MAX",
        "__hiloint2double(__double2hiint(-.1), __double2loint(-.1)) == -.1 && __saturatef(NAN) == 0",
        "ldexp(3., -1075) == 0x1p-1073 && ldexp(0x1p-1074, 2097) == 0x1p1023 && frexpf(0x1p-149f, &e) == .5 && e == "
        "-148",
        "modff(-2.5, &whole) == -.5 && whole == -2 && nextafterf(0, -1) == -0x1p-149f && nextafter(1., 0.) == 1 - "
        "0x1p-53",
        "lround(-2.5) == -3 && lrintf(2.5) == 2 && ilogb(10.) == 3 && signbit(-0.f) && fdimf(3, 1) == 2",
        "exp2f(10) == 1024 && log2(8) == 3 && cbrt(27) == 3 && __expf(1) == expf(1) && std::sqrt(4.f) == 2",
        "std::numeric_limits<short>::min() == -32768 && std::numeric_limits<uint64_t>::max() == ~0ul",
        "std::numeric_limits<float>::lowest() == -FLT_MAX && std::is_same_v<std::conditional_t<true, int, char>, int>",
        "std::max(1, 2) == 2 && std::clamp(5, 1, 3) == 3 && std::array<int, 2>{4, 5}[1] == 5",
    };
    char source[4096];
    FILE *to = fmemopen(source, sizeof source, "w");
    fputs("__device__ const int two = 2;\n__global__ void k(long *out) { int e; float whole;\n", to);
    for (size_t i = 0; i < sizeof truths / sizeof *truths; i++)
        fprintf(to, "if (!(%s)) atomicAdd(out, 1l << %zu);\n", truths[i], i);
    fputs("}", to);
    fclose(to);
    assert_int_equal(result_of("k.cu", source, NULL, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(host_code_is_cut_away),           cmocka_unit_test(launches_show_instances_and_blocks),
        cmocka_unit_test(the_sources_own_names_win),       cmocka_unit_test(nothing_changes_in_silence),
        cmocka_unit_test(usual_names_have_their_meanings), cmocka_unit_test(a_kernel_means_what_clang_says),
        cmocka_unit_test(variables_are_arguments),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
