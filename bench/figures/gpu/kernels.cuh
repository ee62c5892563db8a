// The kernels of kernels.cu, as textbooks write them. None is tuned for mycel.
#ifndef BENCH_FIGURES_GPU_KERNELS_CUH
#define BENCH_FIGURES_GPU_KERNELS_CUH

#define INDEX  ((int)(blockIdx.x * blockDim.x + threadIdx.x))
#define STRIDE ((int)(gridDim.x * blockDim.x))

enum {
    WARP = 32,
    THREADS = 256,  // of a block with one dimension
    TILE = 128,     // rows and columns of the product that one block computes
};

// Chris Wellons' hash lowbias32.
__device__ inline unsigned mix(unsigned x)
{
    x = (x ^ (x >> 16)) * 0x7feb352du;
    x = (x ^ (x >> 15)) * 0x846ca68bu;
    return x ^ (x >> 16);
}

__global__ void fill(float *x, int n, unsigned seed)
{
    if (INDEX < n) x[INDEX] = (mix(INDEX + seed) >> 8) / 16777216.0f;
}

__global__ void to_half(const float *x, __half *y, int n)
{
    if (INDEX < n) y[INDEX] = __float2half(x[INDEX]);
}

__global__ void to_double(const float *x, double *y, int n)
{
    if (INDEX < n) y[INDEX] = x[INDEX] / 3.0;
}

__global__ void tick(int *x)
{
    x[threadIdx.x]++;
}

// ---- memory ----

__global__ void triad(float *a, const float *b, const float *c, int n)
{
    if (INDEX < n) a[INDEX] = b[INDEX] + 3 * c[INDEX];
}

struct fields {
    float *a, *b, *c;
};

__global__ void triad_of_fields(const fields *f, int n)
{
    if (INDEX < n) f->a[INDEX] = f->b[INDEX] + 3 * f->c[INDEX];
}

__global__ void strided(float4 *a, const float4 *b, int n)
{
    for (int i = INDEX; i < n; i += STRIDE) a[i] = b[i];
}

__global__ void stencil(const float *in, float *out, int n)
{
    const int x = INDEX, y = blockIdx.y * blockDim.y + threadIdx.y, i = y * n + x;
    if (x > 0 && y > 0 && x < n - 1 && y < n - 1) out[i] = 0.25f * (in[i - 1] + in[i + 1] + in[i - n] + in[i + n]);
}

__global__ void transpose(const float *in, float *out, int n)
{
    __shared__ float tile[WARP][WARP + 1];
    for (int j = threadIdx.y; j < WARP; j += 8)
        tile[j][threadIdx.x] = in[(blockIdx.y * WARP + j) * n + blockIdx.x * WARP + threadIdx.x];
    __syncthreads();
    for (int j = threadIdx.y; j < WARP; j += 8)
        out[(blockIdx.x * WARP + j) * n + blockIdx.y * WARP + threadIdx.x] = tile[threadIdx.x][j];
}

__global__ void gather(const float *x, float *y, int n)
{
    float sum = 0;
    for (int j = 0; j < 16; j++) sum += x[(INDEX + mix(INDEX * 16u + j) % 4096) % n];
    y[INDEX] = sum;
}

// ---- sums and atomics ----

__global__ void reduce(const float *x, float *total, int n)
{
    float sum = 0;
    for (int i = INDEX; i < n; i += STRIDE) sum += x[i];
    for (int distance = WARP / 2; distance; distance /= 2) sum += __shfl_down_sync(~0u, sum, distance, WARP);
    if (threadIdx.x % WARP == 0) atomicAdd(total, sum);
}

__global__ void tree(const float *x, float *partial)
{
    __shared__ float sums[THREADS];
    sums[threadIdx.x] = x[INDEX];
    __syncthreads();
    for (int distance = THREADS / 2; distance; distance /= 2) {
        if (threadIdx.x < distance) sums[threadIdx.x] += sums[threadIdx.x + distance];
        __syncthreads();
    }
    if (threadIdx.x == 0) partial[blockIdx.x] = sums[0];
}

__global__ void histogram(const float *x, unsigned *bins, int n)
{
    __shared__ unsigned own[THREADS];
    own[threadIdx.x] = 0;
    __syncthreads();
    for (int i = INDEX; i < n; i += STRIDE) atomicAdd(&own[(int)(x[i] * (int)THREADS)], 1);
    __syncthreads();
    atomicAdd(&bins[threadIdx.x], own[threadIdx.x]);
}

__global__ void float_histogram(const float *x, float *bins, int n)
{
    __shared__ float own[THREADS];
    own[threadIdx.x] = 0;
    __syncthreads();
    for (int i = INDEX; i < n; i += STRIDE) atomicAdd(&own[(int)(x[i] * (int)THREADS)], x[i]);
    __syncthreads();
    atomicAdd(&bins[threadIdx.x], own[threadIdx.x]);
}

__global__ void scatter_floats(const float *x, float *cells, int n, int count)
{
    if (INDEX < n) atomicAdd(&cells[mix(INDEX) % count], x[INDEX]);
}

// The terms' sizes differ by up to 2^127.
__global__ void scatter_doubles(const float *x, double *cells, int n, int count)
{
    if (INDEX < n) atomicAdd(&cells[mix(INDEX) % count], ldexp(x[INDEX] / 3.0, -(int)(mix(~INDEX) % 128)));
}

__global__ void scatter_integers(unsigned *cells, int n, int count)
{
    if (INDEX < n) atomicAdd(&cells[mix(INDEX) % count], 1);
}

__global__ void compact(const float *x, int *kept, int *count, int n)
{
    if (INDEX < n && x[INDEX] < 0.1f) kept[atomicAdd(count, 1)] = INDEX;
}

// ---- arithmetic ----

__global__ void bodies(const float4 *places, float4 *forces, int n)
{
    __shared__ float4 tile[THREADS];
    const float4 own = places[INDEX];
    float4 force = make_float4(0, 0, 0, 0);
    for (int first = 0; first < n; first += THREADS) {
        tile[threadIdx.x] = places[first + threadIdx.x];
        __syncthreads();
        for (int j = 0; j < THREADS; j++) {
            const float x = tile[j].x - own.x, y = tile[j].y - own.y, z = tile[j].z - own.z;
            const float nearness = rsqrtf(x * x + y * y + z * z + 0.01f);
            const float pull = tile[j].w * nearness * nearness * nearness;
            force.x += pull * x;
            force.y += pull * y;
            force.z += pull * z;
        }
        __syncthreads();
    }
    forces[INDEX] = force;
}

__global__ void functions(const float *x, float *y, int n)
{
    if (INDEX >= n) return;
    float v = x[INDEX];
    for (int i = 0; i < 16; i++) v = sinf(v) * expf(-v) + logf(2 + v) / (1 + v * v);
    y[INDEX] = v;
}

__global__ void intrinsics(const float *x, float *y, int n)
{
    if (INDEX >= n) return;
    float v = x[INDEX];
    for (int i = 0; i < 16; i++) v = __sinf(v) * __expf(-v) + __fdividef(__logf(2 + v), 1 + v * v);
    y[INDEX] = v;
}

__global__ void hashes(unsigned long long *found, int n)
{
    unsigned hash = INDEX;
    for (int i = 0; i < 256; i++) hash = mix(hash + i);
    if (INDEX < n && hash % 1024 == 0) atomicAdd(found, 1ull);
}

__global__ void naive_product(const float *a, const float *b, float *c, int n)
{
    const int x = INDEX, y = blockIdx.y * blockDim.y + threadIdx.y;
    float sum = 0;
    for (int k = 0; k < n; k++) sum += a[y * n + k] * b[k * n + x];
    c[y * n + x] = sum;
}

// Each of 16 x 16 threads has 8 x 8 results in registers.
__global__ void tiled_product(const float *a, const float *b, float *c, int n)
{
    __shared__ float of_a[8][TILE], of_b[8][TILE];
    const int thread = threadIdx.y * 16 + threadIdx.x, row = blockIdx.y * TILE, column = blockIdx.x * TILE;
    float sums[8][8] = {};
    for (int first = 0; first < n; first += 8) {
        for (int i = thread; i < 8 * TILE; i += THREADS) {
            of_a[i % 8][i / 8] = a[(row + i / 8) * n + first + i % 8];
            of_b[i / TILE][i % TILE] = b[(first + i / TILE) * n + column + i % TILE];
        }
        __syncthreads();
#pragma unroll
        for (int k = 0; k < 8; k++)
#pragma unroll
            for (int i = 0; i < 8; i++)
#pragma unroll
                for (int j = 0; j < 8; j++) sums[i][j] += of_a[k][threadIdx.y * 8 + i] * of_b[k][threadIdx.x + 16 * j];
        __syncthreads();
    }
#pragma unroll
    for (int i = 0; i < 8; i++)
#pragma unroll
        for (int j = 0; j < 8; j++) c[(row + threadIdx.y * 8 + i) * n + column + threadIdx.x + 16 * j] = sums[i][j];
}

#endif
