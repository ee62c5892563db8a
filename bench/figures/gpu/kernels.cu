// Textbook uses of a GPU, for nvcc, hipcc and `mycel cc`: COMPILER -O2 kernels.cu -lcublas -o kernels
//
//   kernels                     lists the rows
//   kernels time SHRINK ROW...  prints "ROW MICROSECONDS FIRST_MS SUM" for each row
//   kernels bits SHRINK ROW...  prints "ROW HASH", a hash of its result after one repetition
//
// SHRINK divides the sides of all problems; with 1 an array has 512 MiB. MICROSECONDS is the median time of one
// repetition, and FIRST_MS that of the first one, which compiles and loads the kernel. SUM adds up its result.
#include <cublas_v2.h>
#include <cuda_fp16.h>
#include <cuda_runtime.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <vector>

#include "kernels.cuh"

#define CHECK(call) check_status(call, #call)

enum {
    SAMPLES = 5,
    RESULT_MAX = 1 << 20,  // elements that count for the sum and the hash
    FULL_GRID = 1056,      // blocks of a loop with strides: 8 for each multiprocessor of an H100
};
static const double SAMPLE_S = 0.05, ROW_S = 1;

static bool is_timed;
static int shrink;
static int length, side, rank;  // of an array, of a plate, and of a matrix in a product

// ---- measuring ----

static void check_status(cudaError_t status, const char *call)
{
    if (status == cudaSuccess) return;
    fprintf(stderr, "%s: %s\n", call, cudaGetErrorString(status));
    exit(1);
}

static double now_s()
{
    return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

template <class Work> static double time_repetitions(int count, Work work)
{
    const double begun_s = now_s();
    for (int i = 0; i < count; i++) work();
    CHECK(cudaDeviceSynchronize());
    CHECK(cudaGetLastError());
    return (now_s() - begun_s) / count;
}

// Each sample has so many repetitions that the one wait at its end hardly counts.
template <class Work> static double find_median_s(Work work)
{
    const double begun_s = now_s();
    const int count = (int)(SAMPLE_S / time_repetitions(1, work)) + 1;
    std::vector<double> samples;
    do samples.push_back(time_repetitions(count, work));
    while (samples.size() < SAMPLES && now_s() - begun_s < ROW_S);
    std::sort(samples.begin(), samples.end());
    return samples[samples.size() / 2];
}

// FNV-1a.
static unsigned long long hash_bytes(const void *bytes, size_t size)
{
    unsigned long long hash = 0xcbf29ce484222325;
    for (size_t i = 0; i < size; i++) hash = (hash ^ ((const unsigned char *)bytes)[i]) * 0x100000001b3;
    return hash;
}

// `work` queues one repetition, which writes `count` elements of `result`.
template <class T, class Work> static void measure(const T *result, int count, Work work)
{
    CHECK(cudaDeviceSynchronize());
    const double first_s = time_repetitions(1, work);
    std::vector<T> values(std::min<int>(count, RESULT_MAX));
    CHECK(cudaMemcpy(values.data(), result, values.size() * sizeof(T), cudaMemcpyDefault));
    if (!is_timed) {
        printf("%016llx\n", hash_bytes(values.data(), values.size() * sizeof(T)));
        return;
    }
    double sum = 0;
    for (const T value : values) sum += (double)value;
    printf("%.2f %.0f %.7g\n", find_median_s(work) * 1e6, first_s * 1e3, sum);
}

template <class T> static T *make_zeros(size_t count)
{
    T *array;
    CHECK(cudaMalloc(&array, count * sizeof(T)));
    CHECK(cudaMemset(array, 0, count * sizeof(T)));
    return array;
}

static float *make_noise(int count, unsigned seed)
{
    float *array = make_zeros<float>(count);
    fill<<<(count + THREADS - 1) / THREADS, THREADS>>>(array, count, seed * 0x9e3779b9u);
    return array;
}

static int count_strided_blocks()
{
    return std::min<int>(FULL_GRID, length / THREADS);
}

// ---- launches, allocations and copies ----

static void run_launch()
{
    int *x = make_zeros<int>(WARP);
    measure(x, WARP, [&] { tick<<<1, WARP>>>(x); });
}

static void run_launch_wait()
{
    int *x = make_zeros<int>(WARP);
    measure(x, WARP, [&] {
        tick<<<1, WARP>>>(x);
        CHECK(cudaDeviceSynchronize());
    });
}

static void run_launch_read()
{
    int *x = make_zeros<int>(WARP), flag;
    measure(x, WARP, [&] {
        tick<<<1, WARP>>>(x);
        CHECK(cudaMemcpy(&flag, x, sizeof flag, cudaMemcpyDeviceToHost));
    });
}

static void run_malloc_free()
{
    int *x = make_zeros<int>(WARP);
    measure(x, WARP, [&] {
        int *scratch;
        CHECK(cudaMalloc(&scratch, length / 8 * sizeof(int)));
        tick<<<1, WARP>>>(scratch);
        CHECK(cudaFree(scratch));
    });
}

// The host changes its array, and a kernel uses the copy, so that no runtime can leave a copy out.
static void measure_upload(int *host)
{
    int *x = make_zeros<int>(length);
    std::fill(host, host + length, 1);
    measure(x, length, [&] {
        host[WARP]++;
        CHECK(cudaMemcpy(x, host, length * sizeof(int), cudaMemcpyHostToDevice));
        tick<<<1, WARP>>>(x);
    });
}

static void measure_download(int *host)
{
    int *x = (int *)make_noise(length, 1);
    measure(host, length, [&] {
        tick<<<1, WARP>>>(x);
        CHECK(cudaMemcpy(host, x, length * sizeof(int), cudaMemcpyDeviceToHost));
    });
}

static int *make_pinned()
{
    void *host;
    CHECK(cudaMallocHost(&host, length * sizeof(int)));
    return (int *)host;
}

// Each part goes up, is computed, and comes down on a stream of its own, so the bus can work both ways beside kernels.
static void run_overlap()
{
    enum { PARTS = 8 };
    const int part = length / PARTS;
    float *in = (float *)make_pinned(), *out = (float *)make_pinned();
    float *x = make_zeros<float>(length), *y = make_zeros<float>(length);
    cudaStream_t streams[PARTS];
    for (cudaStream_t &stream : streams) CHECK(cudaStreamCreate(&stream));
    for (int i = 0; i < length; i++) in[i] = i % 1000;
    measure(out, length, [&] {
        for (int k = 0, at = 0; k < PARTS; k++, at += part) {
            CHECK(cudaMemcpyAsync(x + at, in + at, part * sizeof(float), cudaMemcpyHostToDevice, streams[k]));
            triad<<<part / THREADS, THREADS, 0, streams[k]>>>(y + at, x + at, x + at, part);
            CHECK(cudaMemcpyAsync(out + at, y + at, part * sizeof(float), cudaMemcpyDeviceToHost, streams[k]));
        }
        CHECK(cudaDeviceSynchronize());
    });
}

static void run_copy()
{
    float *x = make_noise(length, 1), *y = make_noise(length, 2);
    measure(y, length, [&] { CHECK(cudaMemcpy(y, x, length * sizeof(float), cudaMemcpyDeviceToDevice)); });
}

static void run_managed()
{
    float *a, *b = make_noise(length, 1);
    CHECK(cudaMallocManaged(&a, length * sizeof(float)));
    measure(a, length, [&] {
        triad<<<length / THREADS, THREADS>>>(a, b, b, length);
        CHECK(cudaDeviceSynchronize());
    });
}

// ---- kernels that the memory limits ----

static void run_triad()
{
    float *a = make_zeros<float>(length), *b = make_noise(length, 1), *c = make_noise(length, 2);
    measure(a, length, [&] { triad<<<length / THREADS, THREADS>>>(a, b, c, length); });
}

static void measure_strided(int blocks)
{
    float *a = make_zeros<float>(length), *b = make_noise(length, 1);
    measure(a, length, [&] { strided<<<blocks, THREADS>>>((float4 *)a, (float4 *)b, length / 4); });
}

static void run_sized_by_device()
{
    cudaDeviceProp properties;
    CHECK(cudaGetDeviceProperties(&properties, 0));
    measure_strided(properties.multiProcessorCount * 8);
}

static void run_stencil()
{
    float *a = make_noise(side * side, 1), *b = make_zeros<float>(side * side);
    measure(b, side * side, [&] { stencil<<<dim3(side / WARP, side / 8), dim3(WARP, 8)>>>(a, b, side); });
}

static void run_transpose()
{
    float *a = make_noise(side * side, 1), *b = make_zeros<float>(side * side);
    measure(b, side * side, [&] { transpose<<<dim3(side / WARP, side / WARP), dim3(WARP, 8)>>>(a, b, side); });
}

static void run_stored_pointers()
{
    const fields host = {make_zeros<float>(length), make_noise(length, 1), make_noise(length, 2)};
    fields *stored = make_zeros<fields>(1);
    CHECK(cudaMemcpy(stored, &host, sizeof host, cudaMemcpyHostToDevice));
    measure(host.a, length, [&] { triad_of_fields<<<length / THREADS, THREADS>>>(stored, length); });
}

// `kernel` computes an element of its second array in each thread.
#define MEASURE_MAP(kernel)                                                          \
    float *x = make_noise(length, 1), *y = make_zeros<float>(length);                \
    measure(y, length, [&] { kernel<<<length / THREADS, THREADS>>>(x, y, length); })

// ---- sums and atomics ----

static void run_reduce()
{
    float *x = make_noise(length, 1), *total = make_zeros<float>(1);
    measure(total, 1, [&] { reduce<<<count_strided_blocks(), THREADS>>>(x, total, length); });
}

static void run_tree()
{
    float *x = make_noise(length, 1), *partial = make_zeros<float>(length / THREADS);
    measure(partial, length / THREADS, [&] { tree<<<length / THREADS, THREADS>>>(x, partial); });
}

static void run_histogram()
{
    float *x = make_noise(length, 1);
    unsigned *bins = make_zeros<unsigned>(THREADS);
    measure(bins, THREADS, [&] { histogram<<<count_strided_blocks(), THREADS>>>(x, bins, length); });
}

static void run_float_histogram()
{
    float *x = make_noise(length, 1), *bins = make_zeros<float>(THREADS);
    measure(bins, THREADS, [&] { float_histogram<<<count_strided_blocks(), THREADS>>>(x, bins, length); });
}

static void run_scatter_floats()
{
    const int count = length / 128;
    float *x = make_noise(length, 1), *cells = make_zeros<float>(count);
    measure(cells, count, [&] { scatter_floats<<<length / THREADS, THREADS>>>(x, cells, length, count); });
}

static void run_scatter_doubles()
{
    const int terms = length / 8, count = terms / 128 + 1;
    float *x = make_noise(terms, 1);
    double *cells = make_zeros<double>(count);
    measure(cells, count, [&] { scatter_doubles<<<terms / THREADS, THREADS>>>(x, cells, terms, count); });
}

static void run_scatter_integers()
{
    const int count = length / 128;
    unsigned *cells = make_zeros<unsigned>(count);
    measure(cells, count, [&] { scatter_integers<<<length / THREADS, THREADS>>>(cells, length, count); });
}

// The list's order is free, so only its length counts.
static void run_compact()
{
    float *x = make_noise(length, 1);
    int *kept = make_zeros<int>(length), *count = make_zeros<int>(1);
    measure(count, 1, [&] {
        CHECK(cudaMemset(count, 0, sizeof(int)));
        compact<<<length / THREADS, THREADS>>>(x, kept, count, length);
    });
}

// ---- kernels that the arithmetic limits ----

static void run_bodies()
{
    const int count = std::max(FULL_GRID / 2 / shrink / shrink, 1) * THREADS;
    float *places = make_noise(4 * count, 1), *forces = make_zeros<float>(4 * count);
    measure(forces, 4 * count, [&] { bodies<<<count / THREADS, THREADS>>>((float4 *)places, (float4 *)forces, count); });
}

static void run_hashes()
{
    unsigned long long *found = make_zeros<unsigned long long>(1);
    measure(found, 1, [&] { hashes<<<length / THREADS, THREADS>>>(found, length); });
}

template <class Product> static void measure_product(Product multiply)
{
    float *a = make_noise(rank * rank, 1), *b = make_noise(rank * rank, 2), *c = make_zeros<float>(rank * rank);
    measure(c, rank * rank, [&] { multiply(a, b, c); });
}

static void run_naive_product()
{
    const dim3 grid(rank / WARP, rank / 8), block(WARP, 8);
    measure_product([&](float *a, float *b, float *c) { naive_product<<<grid, block>>>(a, b, c, rank); });
}

static void run_tiled_product()
{
    const dim3 grid(rank / TILE, rank / TILE), block(16, 16);
    measure_product([&](float *a, float *b, float *c) { tiled_product<<<grid, block>>>(a, b, c, rank); });
}

static const float ONE = 1, ZERO = 0;

static void run_sgemm()
{
    cublasHandle_t blas;
    cublasCreate(&blas);
    measure_product([&](float *a, float *b, float *c) {
        cublasSgemm(blas, CUBLAS_OP_N, CUBLAS_OP_N, rank, rank, rank, &ONE, a, rank, b, rank, &ZERO, c, rank);
    });
}

static void run_half_gemm()
{
    __half *a = make_zeros<__half>(rank * rank);
    float *c = make_zeros<float>(rank * rank);
    cublasHandle_t blas;
    cublasCreate(&blas);
    to_half<<<rank * rank / THREADS, THREADS>>>(make_noise(rank * rank, 1), a, rank * rank);
    measure(c, rank * rank, [&] {
        cublasGemmEx(blas, CUBLAS_OP_T, CUBLAS_OP_N, rank, rank, rank, &ONE, a, CUDA_R_16F, rank, a, CUDA_R_16F, rank,
                     &ZERO, c, CUDA_R_32F, rank, CUBLAS_COMPUTE_32F, CUBLAS_GEMM_DEFAULT);
    });
}

// A batch of products whose sizes fit no tile, and whose columns have padding. Each result is added to the last one.
template <class In, class Out>
static void multiply_oddly(cublasHandle_t blas, int forms, const In *in, cudaDataType in_type, Out *out, int batches)
{
    const int m = 67, n = 77, k = 261, lead = 263;
    const Out alpha = 0.75, beta = 0.5;
    const bool is_double = sizeof(Out) == sizeof(double);
    cublasGemmStridedBatchedEx(blas, (cublasOperation_t)(forms / 2), (cublasOperation_t)(forms % 2), m, n, k, &alpha, in,
                               in_type, lead, 3, in + 1001, in_type, lead, 5, &beta, out,
                               is_double ? CUDA_R_64F : CUDA_R_32F, m + 2, (m + 2) * n, batches,
                               is_double ? CUBLAS_COMPUTE_64F : CUBLAS_COMPUTE_32F, CUBLAS_GEMM_DEFAULT);
}

enum { ODD_FACTORS = 300 * THREADS, ODD_RESULTS = 100 * 69 * 77 };

static void run_odd_gemm()
{
    float *a = make_noise(ODD_FACTORS, 1), *c = make_noise(ODD_RESULTS, 2);
    __half *halves = make_zeros<__half>(ODD_FACTORS);
    cublasHandle_t blas;
    cublasCreate(&blas);
    to_half<<<ODD_FACTORS / THREADS, THREADS>>>(a, halves, ODD_FACTORS);
    const int many = shrink <= 16 ? 100 : 2;
    measure(c, ODD_RESULTS, [&] {
        multiply_oddly(blas, 0, a, CUDA_R_32F, c, many);
        multiply_oddly(blas, 3, a, CUDA_R_32F, c, 2);
        multiply_oddly(blas, 2, halves, CUDA_R_16F, c, many);
    });
}

static void run_odd_dgemm()
{
    double *a = make_zeros<double>(ODD_FACTORS), *c = make_zeros<double>(ODD_RESULTS);
    cublasHandle_t blas;
    cublasCreate(&blas);
    to_double<<<ODD_FACTORS / THREADS, THREADS>>>(make_noise(ODD_FACTORS, 1), a, ODD_FACTORS);
    measure(c, ODD_RESULTS, [&] { multiply_oddly(blas, 1, a, CUDA_R_64F, c, shrink <= 16 ? 100 : 2); });
}

static const struct row {
    const char *name;
    void (*run)();
} rows[] = {
    {"launch", run_launch},
    {"triad", run_triad},
    {"reduce", run_reduce},
    {"tiled-product", run_tiled_product},
    {"sgemm", run_sgemm},
    {"launch-wait", run_launch_wait},
    {"launch-read", run_launch_read},
    {"malloc-free", run_malloc_free},
    {"upload", [] { measure_upload(std::vector<int>(length).data()); }},
    {"download", [] { measure_download(std::vector<int>(length).data()); }},
    {"upload-pinned", [] { measure_upload(make_pinned()); }},
    {"download-pinned", [] { measure_download(make_pinned()); }},
    {"overlap", run_overlap},
    {"copy", run_copy},
    {"managed", run_managed},
    {"strided", [] { measure_strided(count_strided_blocks()); }},
    {"sized-by-device", run_sized_by_device},
    {"stencil", run_stencil},
    {"transpose", run_transpose},
    {"gather", [] { MEASURE_MAP(gather); }},
    {"stored-pointers", run_stored_pointers},
    {"tree", run_tree},
    {"histogram", run_histogram},
    {"float-histogram", run_float_histogram},
    {"scatter-floats", run_scatter_floats},
    {"scatter-doubles", run_scatter_doubles},
    {"scatter-integers", run_scatter_integers},
    {"compact", run_compact},
    {"bodies", run_bodies},
    {"functions", [] { MEASURE_MAP(functions); }},
    {"intrinsics", [] { MEASURE_MAP(intrinsics); }},
    {"hashes", run_hashes},
    {"naive-product", run_naive_product},
    {"half-gemm", run_half_gemm},
    {"odd-gemm", run_odd_gemm},
    {"odd-dgemm", run_odd_dgemm},
};

static int refuse(const char *word)
{
    fprintf(stderr, "what is '%s'? usage: kernels [time|bits SHRINK ROW...], with a power of two up to 256\n", word);
    return 2;
}

int main(int argc, char **argv)
{
    if (argc == 1) {
        for (const row &each : rows) puts(each.name);
        return 0;
    }
    is_timed = strcmp(argv[1], "time") == 0;
    if (argc < 4 || (!is_timed && strcmp(argv[1], "bits") != 0)) return refuse(argv[1]);
    shrink = atoi(argv[2]);
    if (shrink < 1 || shrink > 256 || (shrink & (shrink - 1))) return refuse(argv[2]);
    length = (1 << 27) / shrink / shrink;
    side = 8192 / shrink;
    rank = std::max<int>(4096 / shrink, TILE);
    for (int i = 3; i < argc; i++) {
        const auto is_named = [&](const row &each) { return strcmp(each.name, argv[i]) == 0; };
        const row *found = std::find_if(std::begin(rows), std::end(rows), is_named);
        if (found == std::end(rows)) return refuse(argv[i]);
        printf("%s ", found->name);
        found->run();
        fflush(stdout);
    }
    return 0;
}
