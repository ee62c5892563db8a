// What a whole file gets from headers: floats of 16 bits, complex numbers, cuRAND, CUB; and the functions of floats
// that use no doubles. Each runs on every instruction set of this CPU, with one result.
#include "unit/hip/user/harness.h"

#include <math.h>

#include "core/philox.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static struct ran r;

// By IEEE 754's definition; `digits` behind the point.
static double value_of(uint32_t bits, int digits)
{
    const int most = 0x7fff >> digits, field = (int)(bits & 0x7fff) >> digits;
    const double fraction = bits & ((1u << digits) - 1), sign = bits >> 15 ? -1 : 1;
    if (field == most) return fraction ? NAN : sign * INFINITY;
    return sign * ldexp(fraction + (field ? 1 << digits : 0), (field ? field : 1) - most / 2 - digits);
}

// For each positive finite value: it converts both ways, and the middle to its neighbour goes to the even one.
static void small_floats_round_to_the_nearest(void **state)
{
    run_everywhere(&r,
                   "#include <cuda_fp16.h>\n#include <cuda_bf16.h>\n"
                   "template <class H> __device__ void all(unsigned short i, double *to) {\n"
                   "    const float x = __builtin_bit_cast(H, i), next = __builtin_bit_cast(H, (short)(i + 1));\n"
                   "    const double middle = ((double)x + next) / 2, bit = middle * 0x1p-40;\n"
                   "    to[0] = x, to[1] = H(x).data, to[2] = H((float)middle).data, to[3] = H(middle - bit).data;\n"
                   "    to[4] = H(middle + bit).data, to[5] = H(-x).data; }\n"
                   "__global__ void k(double *out) { const int i = mycel_index();\n"
                   "    all<half>(i, out + 12 * i), all<nv_bfloat16>(i, out + 12 * i + 6); }",
                   64, 1, 0x8000, WORDS("out=out:f64:12"), (struct slice){0});
    for (uint32_t k = 0; k < 2 * 0x8000; k++) {
        const uint32_t i = k / 2, digits = k % 2 ? 7 : 10;
        const double *got = (const double *)r.buffers[0] + 6 * k, x = value_of(i, (int)digits);
        assert_true(got[0] == x || (isnan(x) && isnan(got[0])));
        if (!isfinite(value_of(i + 1, (int)digits)) || !isfinite(x)) continue;
        assert_memory_equal(got + 1, ((double[]){i, i + i % 2, i, i + 1, i + 0x8000}), 5 * sizeof *got);
    }
    ran_free(&r);
}

// Each line holds by the vendors' manuals. The random numbers are those of libcurand 10.3's generators on the host,
// whose n-th number begins sequence n, and those of rocRAND 3.2's headers on the host.
static void libraries_keep_their_meanings(void **state)
{
    static const char *const truths[] = {
        "__hadd(half(2048), half(1)) == 2048 && half(2048) + half(3) == 2052 && __hisinf(half(65520.f)) == 1",
        "half(65519.f) == 65504 && __float2half_rz(-1.0009f) == -1 && __float2half_ru(1.0001f) == 1 + 0x1p-10f",
        "__hfma(half(1 + 0x1p-10f), half(1 + 0x1p-10f), half(-1)) == 0x1p-9f && hsqrt(half(9)) == 3",
        "__half22float2(__hfma2(half2(1, 2), half2(3, 4), half2(5, 6))).y == 14",
        "__shfl(half(t), 3) == 3 + t / 32 * 32",
        "__hfma(nv_bfloat16(1.125f), nv_bfloat16(1.03125f), nv_bfloat16(0x1p-100f)) == 1.1640625f",
        "cuCimagf(cuCmulf(make_cuComplex(1, 2), make_cuComplex(3, 4))) == 10 && cuCabs({3e300, 4e300}) == 5e300",
        "hipCreal(hipCdiv({-4, 8}, {0, 4})) == 2",
        "draw<curandState>(0, 0) == 3569251815 && draw<curandState>(4095, 0) == 251195279",
        "draw<curandState>(1, 1) == 991716057 && draw<curandState>(5, 1000003) == 3478300680",
        "draw<curandStatePhilox4_32_10>(0, 3) == 1861652894 && draw<curandStatePhilox4_32_10>(1, 1) == 1826500642",
        "(curand_init(SEED, 1, 0, &s), curand_uniform(&s)) == 0.9050378799438477",
        "(curand_init(SEED, 1, 0, &s), curand_uniform_double(&s)) == 0.23090206936876884",
        ("(curand_init(SEED, 0, 0, &s), fabs(curand_normal(&s) - .326179266) + fabs(curand_normal(&s) - .513598025)) "
         "< 1e-6"),
        "(curand_init(SEED, 0, 0, &s), fabs(curand_normal_double(&s) - 1.5900352606173558)) < 1e-14",
        "draw<hiprandState>(0, 0) == 561890602 && draw<hiprandState>(4095, 0) == 3525038773",
        "draw<hiprandState>(5, 1000003) == 3255002620 && draw<hiprandState>(0x123456789, 0xfedcba9876) == 2531745492",
        "draw<Philox>(0, 0) == 1163829020 && draw<Philox>(0x123456789, 0xfedcba9876) == 1218813869",
        "(hiprand_init(SEED, 1, 1, &h), hiprand_uniform(&h)) == 0.35743528604507446",
        "(hiprand_init(SEED, 1, 1, &h), hiprand_uniform_double(&h)) == 0.32522743102803053",
        "(hiprand_init(SEED, 5, 1000003, &p), hiprand_uniform_double(&p)) == 0.24007651034747857",
        "__vmaxs4(0x807f01ff, 0) == 0x7f0100 && __vaddus2(0xfff00001, 0x200002) == 0xffff0003",
        "__vsubss4(0x807f0500, 0x01ff0601) == 0x807fffff && __vcmpltu4(0x01ff0202, 0x02000202) == 0xff000000",
        "(v = cub::BlockReduce<int, 80>().Sum(t), t || v == 79 * 40)",
        "(__syncthreads(), v = cub::BlockReduce<int, 80>().Reduce(t, cub::Max(), 35), t || v == 34)",
        "(Scan().ExclusiveSum(t, v, all), v == t * (t - 1) / 2 && all == 79 * 40)",
        "(__syncthreads(), Scan().InclusiveSum(two, two), two[0] == 3 * t + 1 && two[1] == 3 * t + 3)",
        "(__syncthreads(), Scan().ExclusiveSum(1, v, prefix), v == 1080 + t)",
        "(__syncthreads(), Scan().ExclusiveScan(t, v, -7, [](int a, int b) { return b; }), v == (t ? t - 1 : -7))",
        "(cub::WarpScan<int, 8>(none).InclusiveSum(1, v), v == t % 8 + 1)",
    };
    char source[8192];
    FILE *to = fmemopen(source, sizeof source, "w");
    fputs("#include <cuda_fp16.h>\n#include <cuComplex.h>\n#include <curand_kernel.h>\n#include <cub/cub.cuh>\n"
          "#define SEED 0x123456789abc\nusing Scan = cub::BlockScan<int, 80>;\n"
          "using Philox = hiprandStatePhilox4_32_10;\n"
          "template <class S> __device__ unsigned draw(long n, long at) { S s; return curand_init(SEED, n, at, &s), "
          "curand(&s); }\n"
          "__global__ void k(long *out) { const int t = threadIdx.x; int v, all, two[] = {1, 2}; curandState s;\n"
          "hiprandState h; Philox p;\n"
          "cub::WarpScan<int, 8>::TempStorage none; auto prefix = [](int sum) { return 1000 + sum; };\n",
          to);
    for (size_t i = 0; i < sizeof truths / sizeof *truths; i++)
        fprintf(to, "atomicAdd(out + %zu, (bool)(%s));\n", i, truths[i]);
    fputs("}", to);
    fclose(to);
    run_everywhere(&r, source, 80, 1, 80, WORDS("out=sum:32"), (struct slice){0});
    for (size_t i = 0; i < sizeof truths / sizeof *truths; i++)
        if (r.results.of[0].values[i] != 80) fail_msg("not for all threads: %s", truths[i]);
    ran_free(&r);
}

static float argument(struct rng *rng, size_t i)
{
    static const float special[] = {0, -0.f, 1, -1, 2, -2, 3, .5f, 89, -104, INFINITY, -INFINITY, NAN, 1e-45f, 3e38f};
    const double a = (double)(int64_t)rng_u64(rng) * 0x1p-63;
    const double kinds[] = {a,
                            4 * a,
                            104 * a,
                            ldexp(a, (int)rng_below(rng, 276) - 148),
                            1 + ldexp(a, -(int)rng_below(rng, 22)),
                            rint(ldexp(a, (int)rng_below(rng, 20))) * M_PI_2,
                            rint(40 * a)};
    const size_t count = sizeof special / sizeof *special;
    return i < 2 * count * count ? special[i % 2 ? i / 2 % count : i / 2 / count] : (float)kinds[rng_below(rng, 7)];
}

// docs/kernels.md states these errors.
static void float_math_keeps_its_stated_errors(void **state)
{
    static const struct {
        const char *name;
        double (*exact)(double), (*of_two)(double, double);
        double ulps;
    } all[] = {{"sin", sin, NULL, 2},     {"cos", cos, NULL, 2},     {"tan", tan, NULL, 4},   {"exp2", exp2, NULL, 1},
               {"exp10", exp10, NULL, 1}, {"expm1", expm1, NULL, 2}, {"log2", log2, NULL, 1}, {"log10", log10, NULL, 1},
               {"log1p", log1p, NULL, 2}, {"sinh", sinh, NULL, 4},   {"cosh", cosh, NULL, 2}, {"tanh", tanh, NULL, 4},
               {"atan", atan, NULL, 4},   {"asin", asin, NULL, 4},   {"acos", acos, NULL, 4}, {"erf", erf, NULL, 2},
               {"pow", NULL, pow, 2},     {"atan2", NULL, atan2, 4}};
    enum { FUNCTIONS = sizeof all / sizeof *all };
    const size_t count = getenv("MYCEL_FULL") ? 1 << 22 : 1 << 15;
    float *pairs = calloc(2 * count, sizeof *pairs);
    struct rng rng = rng_from(88, 0);
    char source[2048], word[32];
    for (size_t i = 0; i < 2 * count; i++) pairs[i] = argument(&rng, i);
    FILE *to = fmemopen(source, sizeof source, "w");
    fputs("__global__ void k(const float2 *in, float *out) { const float2 a = in[mycel_index()];\n", to);
    for (int f = 0; f < FUNCTIONS; f++)
        fprintf(to, "out[%d * mycel_index() + %d] = %sf(a.x%s);\n", FUNCTIONS, f, all[f].name,
                all[f].exact ? "" : ", a.y");
    fputs("}", to);
    fclose(to);
    snprintf(word, sizeof word, "out=out:f32:%d", FUNCTIONS);
    built_macro = "MYCEL_FLOAT_MATH";
    run_everywhere(&r, source, 64, 1, count, WORDS("in=@in", word), (struct slice){(uint8_t *)pairs, 8 * count});
    built_macro = NULL;
    for (size_t f = 0; f < FUNCTIONS; f++) {
        double worst = 0;
        for (size_t i = 0; i < count; i++) {
            const float x = pairs[2 * i], y = pairs[2 * i + 1], got = ((const float *)r.buffers[1])[FUNCTIONS * i + f];
            const double exact = f < 3 && fabsf(x) > 0x1p45f ? NAN
                                 : all[f].exact              ? all[f].exact(x)
                                                             : all[f].of_two(x, y);
            if ((got == (float)exact && !signbit(got) == !signbit(exact)) || (isnan(got) && isnan(exact))) continue;
            const double error = fabs(got - exact) / ldexp(1, (exact ? (int)fmax(logb(exact), -126) : -1000) - 23);
            if (!(error <= all[f].ulps) || !error) fail_msg("%sf(%a, %a) = %a: %g ulps", all[f].name, x, y, got, error);
            worst = fmax(worst, error);
        }
        printf("%sf: %.2f ulps\n", all[f].name, worst);
    }
    ran_free(&r);
    free(pairs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(small_floats_round_to_the_nearest),
                                       cmocka_unit_test(libraries_keep_their_meanings),
                                       cmocka_unit_test(float_math_keeps_its_stated_errors)};
    return cmocka_run_group_tests(tests, use_own_zig, NULL);
}
