// Kernels of arrays.py. arrays_twins.c computes the same as plain loops.
#define X (int)(blockIdx.x * blockDim.x + threadIdx.x)
#define Y (int)(blockIdx.y * blockDim.y + threadIdx.y)

__global__ void empty(float *unused) {}
__global__ void count(float *unused, int *total) { atomicAdd(total, 1); }

// ---- FDTD in two dimensions, as in PolyBench ----
__global__ void electric(float *ex, float *ey, const float *hz, int n)
{
    const int x = X, y = Y, i = y * n + x;
    if (x >= n || y >= n) return;
    if (y > 0) ey[i] -= 0.5f * (hz[i] - hz[i - n]);
    if (x > 0) ex[i] -= 0.5f * (hz[i] - hz[i - 1]);
}
__global__ void magnetic(const float *ex, const float *ey, float *hz, int n)
{
    const int x = X, y = Y, i = y * n + x;
    if (x < n - 1 && y < n - 1) hz[i] -= 0.7f * (ex[i + 1] - ex[i] + ey[i + n] - ey[i]);
}

// ---- lattice Boltzmann, D2Q9 on a torus, with nine planes in one array ----
__global__ void lattice(const float *now, float *next, int n)
{
    const int cx[9] = {0, 1, 0, -1, 0, 1, -1, -1, 1}, cy[9] = {0, 0, 1, 0, -1, 1, 1, -1, -1}, x = X, y = Y;
    if (x >= n || y >= n) return;
    const int xs[3] = {x + 1 == n ? 0 : x + 1, x, x ? x - 1 : n - 1}, ys[3] = {y + 1 == n ? 0 : y + 1, y, y ? y - 1 : n - 1};
    float f[9], density = 0, ux = 0, uy = 0;
#pragma unroll
    for (int k = 0; k < 9; k++) {
        f[k] = now[(k * n + ys[cy[k] + 1]) * n + xs[cx[k] + 1]];
        density += f[k], ux += cx[k] * f[k], uy += cy[k] * f[k];
    }
    ux /= density, uy /= density;
#pragma unroll
    for (int k = 0; k < 9; k++) {
        const float u = 3 * (cx[k] * ux + cy[k] * uy), weight = !k ? 4.f / 9 : k < 5 ? 1.f / 9 : 1.f / 36;
        next[(k * n + y) * n + x] = f[k] + 1.5f * (weight * density * (1 + u + 0.5f * u * u - 1.5f * (ux * ux + uy * uy)) - f[k]);
    }
}

// ---- breadth-first search, as in Rodinia; each vertex has DEGREE edges ----
enum { DEGREE = 6 };
__global__ void expand(const int *edges, const int *levels, unsigned char *reached, int level, int n)
{
    const int v = X;
    if (v < n && levels[v] == level)
        for (int k = 0; k < DEGREE; k++) reached[edges[v * DEGREE + k]] = 1;
}
__global__ void settle(int *levels, const unsigned char *reached, int level, int n, int *found)
{
    const int v = X;
    if (v < n && reached[v] && levels[v] < 0) levels[v] = level + 1, atomicAdd(found, 1);
}

// ---- LU without pivots ----
__global__ void scale(float *a, int k, int n)
{
    const int i = k + 1 + X;
    if (i < n) a[i * n + k] /= a[k * n + k];
}
__global__ void eliminate(float *a, int k, int n)
{
    const int j = k + 1 + X, i = k + 1 + Y;
    if (i < n && j < n) a[i * n + j] -= a[i * n + k] * a[k * n + j];
}

// ---- a wavefront: Needleman-Wunsch in tiles, one diagonal of which is a launch, as in Rodinia ----
enum { TILE = 32 };
__global__ void align(int *scores, const int *matches, int diagonal, int first, int n)
{
    __shared__ int tile[TILE + 1][TILE + 1], match[TILE][TILE];
    const int t = threadIdx.x, column = first + blockIdx.x, corner = (diagonal - column) * TILE * (n + 1) + column * TILE;
    for (int row = 0; row < TILE; row++) match[row][t] = matches[corner + (row + 1) * (n + 1) + t + 1];
    tile[0][t + 1] = scores[corner + t + 1], tile[t + 1][0] = scores[corner + (t + 1) * (n + 1)];
    if (!t) tile[0][0] = scores[corner];
    __syncthreads();
    for (int step = 0; step < 2 * TILE - 1; step++) {
        const int row = step - t;
        if (row >= 0 && row < TILE) tile[row + 1][t + 1] = max(tile[row][t] + match[row][t], max(tile[row][t + 1], tile[row + 1][t]) - 1);
        __syncthreads();
    }
    for (int row = 0; row < TILE; row++) scores[corner + (row + 1) * (n + 1) + t + 1] = tile[row + 1][t + 1];
}
