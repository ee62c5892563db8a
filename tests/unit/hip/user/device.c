// What kernels see, on each instruction set of this CPU: math functions against libm's long double, exact sums, hits,
// atomics, shuffles, casts and random numbers; and the examples against published results.
#include "unit/hip/user/harness.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <math.h>
#include <unistd.h>

#include "core/philox.h"
#include "hip/user/compiler/toolchain.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static struct ran r;

static double real_of(uint64_t bits)
{
    double x;
    memcpy(&x, &bits, sizeof x);
    return x;
}

// ---- math ----

enum { FUNCTIONS = 8 };
static const char *const function_names[FUNCTIONS] = {"exp", "log", "sin", "cos", "tan", "tanh", "atan2", "pow"};
static const double stated_ulps[2][FUNCTIONS] = {{1, 1, 1, 1, 3, 3, 3, 2},
                                                 {1.1, 1, 1, 1, 1, 1, 1, 1}};  // docs/kernels.md

static long double exactly(int function, long double x, long double y)
{
    const bool too_far = function >= 2 && function <= 4 && fabsl(x) > 0x1p45;
    long double (*const one[])(long double) = {expl, logl, sinl, cosl, tanl, tanhl};
    return too_far ? NAN : function < 6 ? one[function](x) : function == 6 ? atan2l(x, y) : powl(x, y);
}

static double ulps_between(double got, long double exact, bool single)
{
    const double rounded = single ? (float)exact : (double)exact;
    int exponent;
    if (isnan(rounded) || isnan(got)) return isnan(rounded) && isnan(got) ? 0 : INFINITY;
    if (signbit(got) != signbit(rounded) && (got != 0 || exact == 0)) return INFINITY;
    if (got == rounded && (isinf(got) || got == 0)) return 0;
    (void)frexpl(exact, &exponent);
    const int lowest = single ? -125 : -1021;
    return (double)(fabsl(got - exact) / ldexpl(1, (exponent < lowest ? lowest : exponent) - (single ? 24 : 53)));
}

static void fill_arguments(double *pairs, size_t count)
{
    static const double special[] = {0,   -0.0, 1,        -1,        2,   -2,     3,         -3,     0.5,    -0.5,
                                     710, -746, INFINITY, -INFINITY, NAN, 5e-324, 1.797e308, 1e-310, 0x1p45, 0x1p53};
    const size_t n = sizeof special / sizeof *special;
    struct rng rng = rng_from(61, 0);
    for (size_t i = 0; i < count; i++) {
        const double a = (double)(int64_t)rng_u64(&rng) * 0x1p-63, b = (double)(int64_t)rng_u64(&rng) * 0x1p-63;
        const int wide = (int)rng_below(&rng, 2090) - 1070, narrow = (int)rng_below(&rng, 56) - 10;
        const double kinds[][2] = {{4 * a, 4 * b},
                                   {745 * a, rint(100 * b)},
                                   {ldexp(a, wide), b},
                                   {ldexp(a, narrow), 16 * b},
                                   {1 + ldexp(a, -abs(narrow) - 1), ldexp(b, abs(narrow) + 10)},
                                   {rint(ldexp(a, narrow / 2)) * M_PI_2, b}};
        pairs[2 * i] = i < n * n ? special[i / n] : kinds[i % 6][0];
        pairs[2 * i + 1] = i < n * n ? special[i % n] : kinds[i % 6][1];
    }
}

static void math_keeps_its_stated_errors(void **state)
{
    enum { PINNED = 8192 };
    const size_t count = getenv("MYCEL_FULL") ? 1 << 21 : PINNED;
    double *pairs = calloc(2 * count, sizeof *pairs);
    char hex[2 * CORE_HASH_SIZE + 1];
    fill_arguments(pairs, count);
    run_everywhere(&r,
                   "template <class T> __device__ void all(T x, T y, double *to) {\n"
                   "    to[0] = exp(x), to[1] = log(x), to[2] = sin(x), to[3] = cos(x), to[4] = tan(x);\n"
                   "    to[5] = tanh(x), to[6] = atan2(x, y), to[7] = pow(x, y); }\n"
                   "__global__ void k(const double *in, double *out) { const uint64_t i = mycel_index();\n"
                   "    all<double>(in[2 * i], in[2 * i + 1], out + 16 * i);\n"
                   "    all<float>(in[2 * i], in[2 * i + 1], out + 16 * i + 8); }",
                   64, 1, count, WORDS("in=@in", "out=out:f64:16"), (struct slice){(uint8_t *)pairs, 16 * count});
    const double *got = r.buffers[1];
    for (int k = 0; k < 2 * FUNCTIONS; k++) {
        const int single = k / FUNCTIONS, f = k % FUNCTIONS;
        double worst = 0;
        for (size_t i = 0; i < count; i++) {
            const double x = single ? (float)pairs[2 * i] : pairs[2 * i],
                         y = single ? (float)pairs[2 * i + 1] : pairs[2 * i + 1];
            const double error = ulps_between(got[16 * i + (size_t)k], exactly(f, x, y), single);
            if (error > stated_ulps[single][f])
                fail_msg("%s%s(%a, %a) = %a: %g ulps", function_names[f], single ? "f" : "", x, y,
                         got[16 * i + (size_t)k], error);
            worst = fmax(worst, error);
        }
        printf("%s%s: %.2f ulps\n", function_names[f], single ? "f" : "", worst);
    }
    // The same on every architecture; other bits would change the results of users' kernels.
    hex_encode(hex, hash_bytes(got, (size_t)PINNED * 16 * sizeof *got).bytes, 8);
    assert_string_equal(hex, "b58fee1ca5825916");
    ran_free(&r);
    free(pairs);
}

// On aarch64 Zig links its own functions of some names, with a double's precision, and less for subnormal numbers.
static long double by_libm(const char *name, long double x)
{
    void *libm = dlopen("libm.so.6", RTLD_NOW);
    assert_non_null(libm);
    const long double y = ((long double (*)(long double))dlsym(libm, name))(x);
    dlclose(libm);
    return y;
}

static long double exact_exp2(long double x)
{
    return by_libm("exp2l", x);
}

static long double exact_log2(long double x)
{
    return by_libm("log2l", x);
}

static long double exact_log10(long double x)
{
    return by_libm("log10l", x);
}

static long double exact_rsqrt(long double x)
{
    return 1 / sqrtl(x);
}

static long double exact_rcbrt(long double x)
{
    return 1 / cbrtl(x);
}

static long double exact_sinpi(long double x)
{
    const long double turn = remainderl(x, 2), near = fabsl(turn) > 0.5 ? copysignl(1, turn) - turn : turn;
    return near == 0 ? copysignl(0, x) : sinl(M_PIl * near);
}

static long double exact_cospi(long double x)
{
    return sinl(M_PIl * (0.5 - fabsl(remainderl(x, 2))));
}

// The second term mends the rounding of the argument, which erfc would magnify.
static long double exact_normcdf(long double x)
{
    const long double a = -x * M_SQRT1_2l, lost = fmal(0.5 * x, x, -a * a) - fmal(a, a, -a * a);
    return 0.5 * erfcl(a) * (x < -1 && x > -40 ? 1 - lost : 1);
}

// Stated errors, of doubles and floats, as in docs/kernels.md; 0.5 is correctly rounded.
static const struct {
    const char *name;
    double ulps[2];
    long double (*one)(long double), (*two)(long double, long double);
} derived[] = {
    {"exp2", {1, 1}, .one = exact_exp2},
    {"exp10", {1, 1}, .one = exp10l},
    {"expm1", {2, 1}, .one = expm1l},
    {"log2", {1, 1}, .one = exact_log2},
    {"log10", {1, 1}, .one = exact_log10},
    {"log1p", {2, 1}, .one = log1pl},
    {"rsqrt", {1.5, 1.5}, .one = exact_rsqrt},
    {"cbrt", {1, 1}, .one = cbrtl},
    {"rcbrt", {2, 1}, .one = exact_rcbrt},
    {"sinh", {3, 1}, .one = sinhl},
    {"cosh", {3, 1}, .one = coshl},
    {"asinh", {3, 1}, .one = asinhl},
    {"acosh", {3, 1}, .one = acoshl},
    {"atanh", {3, 1}, .one = atanhl},
    {"atan", {3, 1}, .one = atanl},
    {"asin", {3, 1}, .one = asinl},
    {"acos", {3, 1}, .one = acosl},
    {"sinpi", {2, 1}, .one = exact_sinpi},
    {"cospi", {2, 1}, .one = exact_cospi},
    {"erf", {2, 1}, .one = erfl},
    {"erfc", {5, 1}, .one = erfcl},
    {"normcdf", {5, 1}, .one = exact_normcdf},
    {"logb", {0.5, 0.5}, .one = logbl},
    {"hypot", {2, 1}, .two = hypotl},
    {"fmod", {0.5, 0.5}, .two = fmodl},
    {"remainder", {0.5, 0.5}, .two = remainderl},
};

static void derived_math_keeps_its_stated_errors(void **state)
{
    enum { PINNED = 8192, COUNT = sizeof derived / sizeof *derived };
    const size_t count = getenv("MYCEL_FULL") ? 1 << 19 : PINNED;
    double *pairs = calloc(2 * count, sizeof *pairs);
    char hex[2 * CORE_HASH_SIZE + 1], source[2048], word[32];
    FILE *to = fmemopen(source, sizeof source, "w");
    fputs("template <class T> __device__ void all(T x, T y, double *to) {\n", to);
    for (size_t f = 0; f < COUNT; f++) fprintf(to, "*to++ = %s(x%s);\n", derived[f].name, derived[f].two ? ", y" : "");
    fprintf(to,
            "}\n__global__ void k(const double *in, double *out) { const uint64_t i = mycel_index();\n"
            "    all<double>(in[2 * i], in[2 * i + 1], out + 2 * i * %d);\n"
            "    all<float>(in[2 * i], in[2 * i + 1], out + (2 * i + 1) * %d); }",
            COUNT, COUNT);
    fclose(to);
    snprintf(word, sizeof word, "out=out:f64:%d", 2 * COUNT);
    fill_arguments(pairs, count);
    run_everywhere(&r, source, 64, 1, count, WORDS("in=@in", word), (struct slice){(uint8_t *)pairs, 16 * count});
    const double *got = r.buffers[1];
    bool kept = true;
    for (size_t k = 0; k < 2 * (size_t)COUNT; k++) {
        const size_t single = k / COUNT, f = k % COUNT;
        double worst = 0, at = 0;
        for (size_t i = 0; i < count; i++) {
            const double x = single ? (float)pairs[2 * i] : pairs[2 * i];
            const double y = single ? (float)pairs[2 * i + 1] : pairs[2 * i + 1];
            const long double exact = derived[f].two ? derived[f].two(x, y) : derived[f].one(x);
            const double error = ulps_between(got[2 * i * COUNT + k], exact, single);
            if (error > worst) worst = error, at = x;
        }
        printf("%s%s: %.2f ulps at %a\n", derived[f].name, single ? "f" : "", worst, at);
        kept &= worst <= derived[f].ulps[single];
    }
    assert_true(kept);
    hex_encode(hex, hash_bytes(got, (size_t)PINNED * 2 * COUNT * sizeof *got).bytes, 8);
    assert_string_equal(hex, "766864ac9cc58649");  // as above
    ran_free(&r);
    free(pairs);
}

// ---- totals ----

static int ascending(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) - (*(const uint64_t *)a < *(const uint64_t *)b);
}

static void totals_are_exact(void **state)
{
    enum { OVER = 480 };
    uint64_t values[OVER], sum = 0;
    int64_t least = INT64_MAX;
    run_everywhere(
        &r,
        "__global__ void k(mycel_fsum *real, mycel_hits *found, uint64_t *sum, int64_t *least, mycel_hits *few) {\n"
        "    const uint64_t i = mycel_index(), x = mycel_random(0x123456789, i);\n"
        "    const double any = __longlong_as_double(mycel_random(1, i / 2) % (0x7fful << 52));\n"
        "    mycel_add(&real[0], i % 2 ? any : -any), mycel_add(&real[0], 5e-324);\n"
        "    mycel_add(&real[1], -0x1.fffffffffffffp13), mycel_add(&real[2], DBL_MAX);\n"
        "    mycel_add(&real[3], i == 7 ? -INFINITY : 1), mycel_add(&real[4], i % 2 ? INFINITY : -INFINITY);\n"
        "    mycel_hit(found, x % 300), atomicAdd(sum, x), atomicMin(least, x);\n"
        "    if (i % 200 == 5) mycel_hit(few, i == 5 ? UINT64_MAX : i); }",
        40, 1, OVER, WORDS("real=fsum:5", "found=hits:50", "sum=sum:1", "least=min:2", "few=hits:9"),
        (struct slice){0});
    for (uint64_t i = 0; i < OVER; i++) {
        const struct philox_block block = philox(0x123456789, i, 0);
        const uint64_t x = (uint64_t)block.word[1] << 32 | block.word[0];
        values[i] = x % 300;
        sum += x;
        if ((int64_t)x < least) least = (int64_t)x;
    }
    qsort(values, OVER, sizeof *values, ascending);
    const uint64_t *real = r.results.of[0].values;
    assert_int_equal(real[0], OVER);  // so many of the smallest subnormal
    assert_true(real_of(real[1]) == OVER * -0x1.fffffffffffffp13);
    assert_true(real_of(real[2]) == INFINITY && real_of(real[3]) == -INFINITY && isnan(real_of(real[4])));
    assert_int_equal(r.results.of[1].hits, OVER);
    assert_int_equal(r.results.of[1].count, 50);
    assert_memory_equal(r.results.of[1].values, values, 50 * sizeof *values);
    assert_int_equal(r.results.of[2].values[0], sum);
    assert_memory_equal(r.results.of[3].values, ((int64_t[]){least, INT64_MAX}), 16);
    assert_int_equal(r.results.of[4].count, 3);
    assert_memory_equal(r.results.of[4].values, ((uint64_t[]){205, 405, UINT64_MAX}), 24);
    ran_free(&r);
}

// ---- threads ----

static void warps_and_casts_are_as_documented(void **state)
{
    run_everywhere(
        &r,
        "struct V { float x, y; __device__ V(float a, float b) : x(a), y(b) {} };\n"
        "__device__ V times(V a, V b) { return {a.x * b.x - a.y * b.y, a.x * b.y + a.y * b.x}; }\n"
        "__device__ const float zero[] = {0};\n"
        "__global__ void k(int *out, float big, float nan, char c) {\n"
        "    V z(threadIdx.x, *zero); for (int k = c; k < 1; k++) z = times(z, V(0, 1));\n"
        "    __shared__ int common[64];\n"
        "    const int t = threadIdx.y * 16 + threadIdx.x; int *to = out + 12 * mycel_index();\n"
        "    common[t] = t + 100 * blockIdx.x; __syncthreads();\n"
        "    to[0] = common[63 - t], to[1] = __shfl(t, 3), to[2] = __shfl_down(t, 5, 16);\n"
        "    to[3] = __shfl_up(t, 2), to[4] = __shfl_xor((long)t << 32, 9) >> 32, to[5] = gridDim.x + mycel_over;\n"
        "    to[6] = (int)(big * (t - 1)), to[7] = (unsigned)(big * (1 - t)), to[8] = (int)(nan * t);\n"
        "    to[9] = c + z.x - z.y, to[10] = INT_MAX - 1 + t > 0, to[11] = round(t - 0.5); }",
        16, 4, 190, WORDS("out=out:i32:12", "big=1e30", "nan=nan", "c=-3"), (struct slice){0});
    assert_int_equal(r.results.of[0].out.size, 190 * 12 * 4);
    for (int i = 0; i < 190; i++) {
        const int t = i % 64;
        const int wanted[12] = {63 - t + i / 64 * 100,
                                t / 32 * 32 + 3,
                                t % 16 < 11 ? t + 5 : t,
                                t % 32 >= 2 ? t - 2 : t,
                                t ^ 9,
                                193,
                                !t       ? INT32_MIN
                                : t == 1 ? 0
                                         : INT32_MAX,
                                t ? 0 : -1,
                                0,
                                t % 16 - 3,
                                t < 2,
                                t ? t : -1};
        assert_memory_equal((int *)r.buffers[0] + 12 * (size_t)i, wanted, sizeof wanted);
    }
    ran_free(&r);
}

static void unknown_code_runs_thread_by_thread(void **state)
{
    static struct built b;
    const uint32_t best = 1u << (31 - __builtin_clz(kernel_cpu_targets()));
    build(&b,
          "__global__ void k(uint64_t *sum, uint64_t m) { uint64_t x; const uint64_t i = mycel_index();\n"
          "    atomicAdd(sum, __builtin_mul_overflow(i, m, &x) + (uint64_t)((unsigned __int128)i * m % (m - 2))); }",
          32, 1, best, false);
    assert_false(b.bundle.images[0].vectorised);
    if (best > 1) assert_non_null(strstr(b.request.scalar, "the vectoriser doesn't know"));
    run(&r, &b, 0, 64, WORDS("sum=sum:1", "m=0x8000000000000000"), (struct slice){0}, false);
    assert_int_equal(r.results.of[0].values[0], 62 + 63 * 64);  // all but two overflow, and i m = 2 i modulo m - 2
    ran_free(&r);
    built_free(&b);
}

// ---- examples ----

static void run_example(const char *path, uint64_t over, const char *const *words)
{
    struct slice source;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    assert_int_equal(toolchain_read(fd, KERNEL_SOURCE_MAX, &source), CORE_ERR_OK);
    close(fd);
    run_everywhere(&r, (const char *)source.data, 256, 1, over, words, (struct slice){0});
    free((void *)(uintptr_t)source.data);
}

// Against a sieve. The ranges hold the first strong pseudoprimes to the first 4 and 5 prime bases.
static void primes_are_counted(void **state)
{
    enum { OVER = 20000 };
    static const uint64_t starts[] = {0, 3215031751 - 9000, 2152302898747 - 9000};
    for (size_t k = 0; k < (getenv("MYCEL_FULL") ? 3 : 1); k++) {
        static bool composite[OVER];
        char from[40];
        uint64_t count = 0;
        memset(composite, 0, sizeof composite);
        for (uint64_t p = 2; p * p < starts[k] + OVER; p++)
            for (uint64_t n = starts[k] ? (starts[k] + p - 1) / p * p : p * p; n < starts[k] + OVER; n += p)
                composite[n - starts[k]] = true;
        for (uint64_t i = starts[k] ? 0 : 2; i < OVER; i++) count += !composite[i];
        snprintf(from, sizeof from, "from=%llu", (unsigned long long)starts[k]);
        run_example("examples/kernels/primes.hip", OVER, WORDS("count=sum:1", from));
        assert_int_equal(r.results.of[0].values[0], count);
        ran_free(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(math_keeps_its_stated_errors),
        cmocka_unit_test(derived_math_keeps_its_stated_errors),
        cmocka_unit_test(totals_are_exact),
        cmocka_unit_test(warps_and_casts_are_as_documented),
        cmocka_unit_test(unknown_code_runs_thread_by_thread),
        cmocka_unit_test(primes_are_counted),
    };
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
