// The loops of arrays.py as plain C: arrays_twins NAME SIZE STEPS prints the seconds of the loop, and a sum of its
// result. With -DWITH_MPI it runs the stencil in strips of rows, and exchanges their borders.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#ifdef WITH_MPI
#include <mpi.h>
#endif

static double began;

static double seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + 1e-9 * (double)now.tv_nsec;
}

static unsigned pattern(long i)
{
    return (unsigned)i * 2654435761u >> 8;
}

static void *memory(long count, size_t each)
{
    static void *all[8];  // they last as long as the process
    static int made;
    void *bytes = all[made++] = malloc((size_t)count * each);
    if (!all[made - 1]) abort();
    return memset(bytes, 1, (size_t)count * each);  // its pages are there before the clock starts
}

static float *floats(long count, float base, float range)
{
    float *x = memory(count, sizeof *x);
    for (long i = 0; i < count; i++) x[i] = base + range * (float)(pattern(i) % 1024) / 1024;
    return x;
}

static void report(const float *reals, const int *integers, long count)
{
    const double took = seconds() - began;
    double sum = 0;
    for (long i = 0; i < count; i++) sum += reals ? (double)reals[i] * reals[i] : integers[i];
    printf("%f %.17g\n", took, sum);
}

static void heat_rows(const float *restrict now, float *restrict next, int n, int rows)
{
#ifdef _OPENMP
#pragma omp parallel for
#endif
    for (int y = 1; y < rows - 1; y++)
        for (long i = (long)y * n + 1; i < (long)y * n + n - 1; i++)
            next[i] = (now[i - 1] + now[i + 1] + now[i - n] + now[i + n]) * 0.25f;
}

static void stencil(int n, int steps)
{
    int rank = 0, ranks = 1;
#ifdef WITH_MPI
    MPI_Init(NULL, NULL);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
#endif
    const int rows = (n - 2) / ranks + 2;
    float *a = floats((long)rows * n, 0, 1), *b = floats((long)rows * n, 0, 1);
    began = seconds();
    for (float *old; steps--; old = a, a = b, b = old) {
        heat_rows(a, b, n, rows);
#ifdef WITH_MPI
        const int above = rank ? rank - 1 : MPI_PROC_NULL, below = rank + 1 < ranks ? rank + 1 : MPI_PROC_NULL;
        MPI_Sendrecv(b + n, n, MPI_FLOAT, above, 0, b + (long)(rows - 1) * n, n, MPI_FLOAT, below, 0, MPI_COMM_WORLD,
                     MPI_STATUS_IGNORE);
        MPI_Sendrecv(b + (long)(rows - 2) * n, n, MPI_FLOAT, below, 0, b, n, MPI_FLOAT, above, 0, MPI_COMM_WORLD,
                     MPI_STATUS_IGNORE);
#endif
    }
#ifdef WITH_MPI
    MPI_Finalize();
#endif
    if (!rank) report(a, NULL, (long)rows * n);
}

static void fdtd(int n, int steps)
{
    float *restrict ex = floats((long)n * n, 0, 1), *restrict ey = floats((long)n * n, 0, 1);
    float *restrict hz = floats((long)n * n, 0, 1);
    for (began = seconds(); steps--;) {
        for (int y = 0; y < n; y++) {
            for (int i = y * n; y && i < y * n + n; i++) ey[i] -= 0.5f * (hz[i] - hz[i - n]);
            for (int i = y * n + 1; i < y * n + n; i++) ex[i] -= 0.5f * (hz[i] - hz[i - 1]);
        }
        for (int y = 0; y < n - 1; y++)
            for (int i = y * n; i < y * n + n - 1; i++) hz[i] -= 0.7f * (ex[i + 1] - ex[i] + ey[i + n] - ey[i]);
    }
    report(hz, NULL, (long)n * n);
}

static inline void collide(const float *restrict now, float *restrict next, int n, int x, int y)
{
    static const int cx[9] = {0, 1, 0, -1, 0, 1, -1, -1, 1}, cy[9] = {0, 0, 1, 0, -1, 1, 1, -1, -1};
    const int xs[3] = {x + 1 == n ? 0 : x + 1, x, x ? x - 1 : n - 1};
    const int ys[3] = {y + 1 == n ? 0 : y + 1, y, y ? y - 1 : n - 1};
    float f[9], density = 0, ux = 0, uy = 0;
    for (int k = 0; k < 9; k++) {
        f[k] = now[(k * n + ys[cy[k] + 1]) * n + xs[cx[k] + 1]];
        density += f[k], ux += (float)cx[k] * f[k], uy += (float)cy[k] * f[k];
    }
    ux /= density, uy /= density;
    for (int k = 0; k < 9; k++) {
        const float u = 3 * ((float)cx[k] * ux + (float)cy[k] * uy), weight = !k ? 4.f / 9 : k < 5 ? 1.f / 9 : 1.f / 36;
        const float balance = weight * density * (1 + u + 0.5f * u * u - 1.5f * (ux * ux + uy * uy));
        next[(k * n + y) * n + x] = f[k] + 1.5f * (balance - f[k]);
    }
}

static void lattice(int n, int steps)
{
    float *a = floats(9L * n * n, 0.1f, 0.01f), *b = floats(9L * n * n, 0, 0);
    began = seconds();
    for (float *old; steps--; old = a, a = b, b = old)
        for (int y = 0; y < n; y++)
            for (int x = 0; x < n; x++) collide(a, b, n, x, y);
    report(a, NULL, 9L * n * n);
}

static void gradients(int side, int steps)
{
    const int n = side * side;
    int *starts = memory(n + 1, sizeof(int)), *columns = memory(5L * n, sizeof(int)), count = 0;
    double *values = memory(5L * n, sizeof(double)), *x = memory(4L * n, sizeof(double));
    double *q = x + n, *r = q + n, *p = r + n, rr = n;
    for (int i = 0; i < n; i++) {
        const int offsets[] = {-side, -1, 0, 1, side};
        const int inside[] = {i >= side, i % side > 0, 1, i % side < side - 1, i < n - side};
        starts[i] = count;
        for (int k = 0; k < 5; k++)
            if (inside[k]) columns[count] = i + offsets[k], values[count++] = k == 2 ? 4 : -1;
        x[i] = 0, r[i] = p[i] = 1;
    }
    starts[n] = count;
    for (began = seconds(); steps--;) {
        double pq = 0, next_rr = 0;
        for (int i = 0; i < n; i++) {
            double sum = 0;
            for (int k = starts[i]; k < starts[i + 1]; k++) sum += values[k] * p[columns[k]];
            q[i] = sum, pq += p[i] * sum;
        }
        const double alpha = rr / pq;
        for (int i = 0; i < n; i++) x[i] += alpha * p[i], r[i] -= alpha * q[i], next_rr += r[i] * r[i];
        for (int i = 0; i < n; i++) p[i] = r[i] + next_rr / rr * p[i];
        rr = next_rr;
    }
    float *result = (float *)values;
    for (int i = 0; i < n; i++) result[i] = (float)x[i];
    report(result, NULL, n);
}

static void search(int n, int steps)
{
    int *edges = memory(6L * n, sizeof(int)), *levels = memory(n, sizeof(int));
    unsigned char *reached = memory(n, 1);
    for (long k = 0; k < 6L * n; k++) edges[k] = (int)(pattern(k) % (unsigned)n);
    began = seconds();
    do {
        memset(reached, 0, (size_t)n);
        for (int v = 0; v < n; v++) levels[v] = v ? -1 : 0;
        for (int level = 0, found = 1; found; level++) {
            for (int v = 0; v < n; v++)
                for (int k = 0; levels[v] == level && k < 6; k++) reached[edges[v * 6 + k]] = 1;
            found = 0;
            for (int v = 0; v < n; v++)
                if (reached[v] && levels[v] < 0) levels[v] = level + 1, found++;
        }
    } while (--steps > 0);
    report(NULL, levels, n);
}

static void lu(int n, int steps)
{
    float *given = floats((long)n * n, 0, 1), *a = floats((long)n * n, 0, 0);
    for (int k = 0; k < n; k++) given[k * n + k] += (float)n;
    for (began = seconds(); steps--;) {
        memcpy(a, given, (size_t)n * (size_t)n * sizeof *a);
        for (int k = 0; k < n; k++) {
            for (int i = k + 1; i < n; i++) {
                const float factor = a[i * n + k] /= a[k * n + k];
                for (int j = k + 1; j < n; j++) a[i * n + j] -= factor * a[k * n + j];
            }
        }
    }
    report(a, NULL, (long)n * n);
}

static void wavefront(int n, int steps)
{
    const long count = (n + 1L) * (n + 1);
    int *scores = memory(count, sizeof(int)), *matches = memory(count, sizeof(int));
    for (long i = 0; i < count; i++) scores[i] = 0, matches[i] = (int)(pattern(i) % 7) - 3;
    for (began = seconds(); steps--;) {
        for (long y = 1; y <= n; y++) {
            for (long i = y * (n + 1) + 1; i < (y + 1) * (n + 1); i++) {
                const int gap = (scores[i - 1] > scores[i - n - 1] ? scores[i - 1] : scores[i - n - 1]) - 1;
                scores[i] = scores[i - n - 2] + matches[i] > gap ? scores[i - n - 2] + matches[i] : gap;
            }
        }
    }
    report(NULL, scores, count);
}

int main(int count, char **words)
{
    static const struct {
        const char *name;
        void (*run)(int size, int steps);
    } loops[] = {{"stencil", stencil}, {"fdtd", fdtd}, {"lattice", lattice},    {"gradients", gradients},
                 {"search", search},   {"lu", lu},     {"wavefront", wavefront}};
    for (size_t i = 0; count == 4 && i < sizeof loops / sizeof *loops; i++) {
        if (strcmp(words[1], loops[i].name) != 0) continue;
        loops[i].run((int)strtol(words[2], NULL, 10), (int)strtol(words[3], NULL, 10));
        return 0;
    }
    return 2;
}
