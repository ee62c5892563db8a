// The parts of `--native`, which check their own results on any device. The argument names the part to run.
#include <cublas_v2.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include <vector>

template <class T> static T *upload(const std::vector<T> &values)
{
    T *array;
    cudaMalloc(&array, values.size() * sizeof(T));
    cudaMemcpy(array, values.data(), values.size() * sizeof(T), cudaMemcpyHostToDevice);
    return array;
}

template <class T> static std::vector<T> download(const T *array, size_t count)
{
    std::vector<T> values(count);
    cudaMemcpy(values.data(), array, count * sizeof(T), cudaMemcpyDeviceToHost);
    return values;
}

// ---- functions ----

// The call, its reference, and about the error that CUDA's manual allows: in units of 2^-23 of the value, plus a bound.
#define FUNCTIONS(X)                                         \
    X(expf(x * 20 - 90), exp((double)(x * 20 - 90)), 3, 2e-45) \
    X(exp2f(x), exp2(w), 3, 0)                               \
    X(tanhf(x - 4), tanh((double)(x - 4)), 3, 0)             \
    X(rsqrtf(x), 1 / sqrt(w), 3, 0)                          \
    X((float)rsqrt((double)x), 1 / sqrt(w), 1, 0)            \
    X(fminf(x, NAN) + max(x, 2.f), w + fmax(w, 2), 1, 0)     \
    X(__expf(x), exp(w), 12, 0)                              \
    X(__exp10f(x), pow(10, w), 26, 0)                        \
    X(__logf(x), log(w), 4, 4e-7)                            \
    X(__log2f(x), log2(w), 3, 3e-7)                          \
    X(__log10f(x), log10(w), 4, 2e-7)                        \
    X(__sinf(x / 4), sin(w / 4), 0, 4e-7)                    \
    X(__cosf(x / 4), cos(w / 4), 0, 5e-7)                    \
    X(__tanf(x / 8), tan(w / 8), 8, 1e-6)                    \
    X(__powf(x, 1.5f), pow(w, 1.5), 30, 0)                   \
    X(__fdividef(3, x), 3 / w, 3, 0)

enum { ARGUMENTS = 2048, FUNCTIONS_MAX = 32 };

__host__ __device__ static float argument(int i) { return (i + 1) * (8.f / ARGUMENTS); }

__global__ void evaluate(float *values)
{
    const int i = blockIdx.x * blockDim.x + threadIdx.x;
    const float x = argument(i);
    values += i * FUNCTIONS_MAX;
#define EVALUATE(call, reference, units, bound) *values++ = call;
    FUNCTIONS(EVALUATE)
}

// With e = 2^-12, (1 + e)^2 - (1 + 2 e) is e^2 if it is fused, and otherwise 0.
__global__ void subtract(float *out, float a, float b, float c)
{
    const float product = a * a;
    out[0] = product - c;
    out[1] = __fsub_rn(__fmul_rn(b, b), c);
    out[2] = sinf(a) / sqrtf(c);
}

static void check_functions()
{
    float *values = upload(std::vector<float>(ARGUMENTS * FUNCTIONS_MAX));
    evaluate<<<ARGUMENTS / 256, 256>>>(values);
    const std::vector<float> got = download(values, ARGUMENTS * FUNCTIONS_MAX);
    for (int i = 0; i < ARGUMENTS; i++) {
        const float x = argument(i), *at = &got[i * FUNCTIONS_MAX];
        const double w = x;
#define CHECK(call, reference, units, bound) \
    if (!(fabs(*at++ - (reference)) <= units * 0x1p-23 * fabs(reference) + bound)) printf(#call " is wrong at %a\n", x);
        FUNCTIONS(CHECK)
    }
}

static void print_fusion()
{
    float *out = upload(std::vector<float>(3));
    subtract<<<1, 1>>>(out, 1 + 0x1p-12f, 1 + 0x1p-12f, 1 + 0x1p-11f);
    const std::vector<float> got = download(out, 3);
    printf("%a %a %.4f\n", got[0], got[1], got[2]);
}

// ---- atomics; whole numbers have one sum in any order ----

__global__ void scatter(float *cells, double *total, int *kept, int *count)
{
    __shared__ float own;
    if (!threadIdx.x) own = 0;
    __syncthreads();
    atomicAdd(&own, threadIdx.x);
    atomicAdd(&cells[threadIdx.x % 7], 2);
    if (threadIdx.x == 5) kept[atomicAdd(count, 1)] = blockIdx.x;
    __syncthreads();
    if (!threadIdx.x) atomicAdd(total, own);
}

static void check_atomics()
{
    enum { BLOCKS = 6, LAUNCHES = 20 };
    float *cells = upload(std::vector<float>(7));
    double *total = upload(std::vector<double>(1));
    int *kept = upload(std::vector<int>(BLOCKS * LAUNCHES)), *count = upload(std::vector<int>(1)), sum = 0;
    for (int i = 0; i < LAUNCHES; i++) scatter<<<BLOCKS, 70>>>(cells, total, kept, count);
    for (int block : download(kept, BLOCKS * LAUNCHES)) sum += block;
    printf("%g %g %d\n", download(cells, 7)[6], download(total, 1)[0], sum);
}

// ---- products, of whole numbers too ----

static std::vector<float> make_digits(int count, int seed)
{
    std::vector<float> digits(count);
    for (int i = 0; i < count; i++) digits[i] = (i * i + seed) % 11 - 5;
    return digits;
}

static void check_products()
{
    enum { M = 21, N = 18, K = 19, LEAD = 23, STEP = LEAD * LEAD, BATCHES = 2, SIZE = STEP * BATCHES };
    const std::vector<float> a = make_digits(SIZE, 1), b = make_digits(SIZE, 2);
    std::vector<float> c = make_digits(SIZE, 3);
    float *on_a = upload(a), *on_b = upload(b), *on_c = upload(c), alpha = 2, beta = -1;
    cublasHandle_t blas;
    cublasCreate(&blas);
    for (int ops = 0; ops < 4; ops++) {
        cublasSgemmStridedBatched(blas, (cublasOperation_t)(ops / 2), (cublasOperation_t)(ops % 2), M, N, K, &alpha, on_a,
                                  LEAD, STEP, on_b, LEAD, STEP, &beta, on_c, LEAD, STEP, BATCHES);
        for (int e = 0; e < BATCHES * M * N; e++) {
            const int i = e % M, j = e / M % N, z = e / M / N * STEP;
            float sum = 0;
            for (int t = 0; t < K; t++)
                sum += a[z + (ops / 2 ? i * LEAD + t : t * LEAD + i)] * b[z + (ops % 2 ? t * LEAD + j : j * LEAD + t)];
            c[z + j * LEAD + i] = 2 * sum - c[z + j * LEAD + i];
        }
    }
    for (int step = 1; step <= 2; step++) {  // no vendor's product takes the second result, whose elements lie apart
        cublasSgemv(blas, CUBLAS_OP_N, M, K, &alpha, on_a, LEAD, on_b, 3, &beta, on_c, step);
        for (int i = 0; i < M; i++) {
            float sum = 0;
            for (int t = 0; t < K; t++) sum += a[t * LEAD + i] * b[3 * t];
            c[step * i] = 2 * sum - c[step * i];
        }
    }
    if (download(on_c, SIZE) != c) puts("a product is wrong");
}

static void print_properties()
{
    cudaDeviceProp p;
    int units;
    cudaGetDeviceProperties(&p, 0);
    cudaDeviceGetAttribute(&units, cudaDevAttrMultiProcessorCount, 0);
    printf("%s, %d.%d, %d %d %d\n", p.name, p.major, p.minor, p.multiProcessorCount, units, p.warpSize);
}

int main(int, char **words)
{
    if (!strcmp(words[1], "functions")) check_functions();
    if (!strcmp(words[1], "fusion")) print_fusion();
    if (!strcmp(words[1], "atomics")) check_atomics();
    if (!strcmp(words[1], "products")) check_products();
    if (!strcmp(words[1], "properties")) print_properties();
    return cudaDeviceSynchronize();
}
