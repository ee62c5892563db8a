// The kernels of examples/kernels/ for `mycel bench kernel --compare`, with the arguments of bench/user_kernels.c. The
// file is OpenCL for PoCL, and plain C for gcc: there each function is one loop, and sums need no atomics.
#ifdef __OPENCL_VERSION__
#pragma OPENCL EXTENSION cl_khr_fp64 : enable
#pragma OPENCL EXTENSION cl_khr_int64_base_atomics : enable
#pragma OPENCL EXTENSION cl_khr_int64_extended_atomics : enable
#pragma OPENCL FP_CONTRACT OFF
#define KERNEL(name)    kernel void name(ulong over, global const float *in, global uchar *out, global ulong *totals)
#define EACH(i)         for (ulong i = get_global_id(0), once = 1; once; once = 0)
#define ADD(at, value)  atom_add(at, (ulong)(value))
#define MOST(at, value) atom_max(at, (ulong)(value))
#define fmaf            fma
#else
#include <math.h>
#include <stdbool.h>
#include <string.h>
#define ulong           unsigned long
#define KERNEL(name)    void name(ulong over, const float *restrict in, unsigned char *restrict out, ulong *restrict totals)
#define EACH(i)         for (ulong i = 0; i < over; i++)
#define ADD(at, value)  (*(at) += (value))
#define MOST(at, value) (*(at) = *(at) > (ulong)(value) ? *(at) : (ulong)(value))
#endif

static bool passes(double n, double base, double top_bit)
{
    const double inverse = 1 / n;
    double x = 1, rest = n - 1;
    bool passed = false;
    for (double bit = top_bit; bit > 1; bit /= 2) {
        const double y = rest >= bit ? x * base : x, high = x * y;
        x = fma(-rint(high * inverse), n, high) + fma(x, y, -high);
        passed |= rest == bit ? fabs(x) == 1 : rest == 0 && x == -1;
        rest -= rest >= bit ? bit : 0;
    }
    return passed;
}

static bool is_prime(ulong n)  // from 2^29 to 2^30
{
    const double bases[] = {2, 3, 5, 7};
    if (!(n % 2 && n % 3 && n % 5 && n % 7 && n % 11 && n % 13 && n % 17)) return false;
    for (int k = 0; k < 4; k++)
        if (!passes(n, bases[k], 0x1p29)) return false;
    return true;
}

KERNEL(primes)
{
    EACH(i) if (is_prime(900000000 + i)) ADD(totals, 1);
}

static double next(ulong *x)
{
    *x = *x * 1220703125 % (1ul << 46);
    return (long)*x * 0x1p-45 - 1;
}

KERNEL(ep)
{
    EACH(i) {
        ulong state = 271828183, power = 1220703125, rings[10] = {0};
        for (ulong skip = 512 * i; skip; skip /= 2, power *= power) state *= skip % 2 ? power : 1;
        double sum_x = 0, sum_y = 0;
        for (int k = 0; k < 256; k++) {
            const double x = next(&state), y = next(&state), t = x * x + y * y;
            if (t > 1) continue;
            const double f = sqrt(-2 * log(t) / t), a = fabs(x * f), b = fabs(y * f);
            sum_x += x * f;
            sum_y += y * f;
            rings[(int)(a > b ? a : b)]++;
        }
        for (int k = 0; k < 10; k++) ADD(&totals[k], rings[k]);
        ADD(&totals[10], (long)(sum_x * 0x1p32));
        ADD(&totals[11], (long)(sum_y * 0x1p32));
    }
}

KERNEL(mandelbrot)
{
    EACH(i) {
        const float pixel = 3.2f / 512, re = fmaf((float)(i % 512), pixel, -2.2f), im = fmaf((float)(i / 512), pixel, -1.2f);
        float x = 0, y = 0;
        int k = 0;
        for (; k < 1000 && fmaf(x, x, y * y) <= 4; k++) {
            const float after = fmaf(x, x, fmaf(-y, y, re));
            y = fmaf(2 * x, y, im);
            x = after;
        }
        for (int c = 0; c < 3; c++) out[3 * i + c] = k == 1000 ? 0 : k * (3 << c) < 255 ? k * (3 << c) : 255;
        ADD(totals, k);
    }
}

KERNEL(collatz)
{
    EACH(i) {
        long steps = 0;
        for (long n = i; n > 1; n = (n & 1 ? 3 * n + 1 : n) / 2ul) steps += 1 + (n & 1);
        if (steps >= 400) ADD(&totals[1], 1);
        MOST(totals, steps);
    }
}

#ifdef __OPENCL_VERSION__
KERNEL(product)
{
    local float left[32][32], right[32][32];
    const int n = 512, x = get_local_id(0), y = get_local_id(1);
    const int row = get_group_id(0) / (n / 32) * 32 + y, column = get_group_id(0) % (n / 32) * 32 + x;
    float c = 0;
    for (int from = 0; from < n; from += 32) {
        left[y][x] = in[row * n + from + x];
        right[y][x] = in[(from + y) * n + column];
        barrier(CLK_LOCAL_MEM_FENCE);
        for (int k = 0; k < 32; k++) c = fma(left[y][k], right[k][x], c);
        barrier(CLK_LOCAL_MEM_FENCE);
    }
    left[y][x] = c;
    barrier(CLK_LOCAL_MEM_FENCE);
    uint bits = 0;
    for (int k = 0; k < 32 && x == 0; k++) bits += as_uint(left[y][k]) & 0xffffff;
    if (x == 0) ADD(totals, bits);
}
#else
KERNEL(product)
{
    const int n = 512;
    for (int tile = 0; tile < (int)(over / 1024); tile++) {
        const float *a = in + tile / (n / 32) * 32 * n, *b = in + tile % (n / 32) * 32;
        float c[32][32] = {0};
        unsigned bits[1024];
        for (int from = 0; from < n; from += 32)
            for (int y = 0; y < 32; y++)
                for (int k = from; k < from + 32; k++)
                    for (int x = 0; x < 32; x++) c[y][x] = fmaf(a[y * n + k], b[k * n + x], c[y][x]);
        memcpy(bits, c, sizeof bits);
        for (int i = 0; i < 1024; i++) ADD(totals, bits[i] & 0xffffff);
    }
}

KERNEL(sum)
{
    double x, total = 0;
    EACH(i) total += *(double *)memcpy(&x, in + 2 * i, sizeof x);
    memcpy(totals, &total, sizeof total);
}
#endif

#ifndef __OPENCL_VERSION__
#define global
#define atomic_inc(at) (++*(at))
#endif

#ifndef __OPENCL_VERSION__
__attribute__((optimize("fp-contract=off")))  // or its bits would differ
#endif
KERNEL(saxpy)
{
    global float *y = (global float *)out;
    EACH(i) if (i < over) y[i] = 2.5f * in[i] + y[i];
}

KERNEL(stencil)
{
    const int width = 512, height = over / width;
    global float *next = (global float *)out;
#ifdef __OPENCL_VERSION__
    const int x = get_global_id(0), y = get_global_id(1);
    if (x >= 1 && y >= 1 && x < width - 1 && y < height - 1)
#else
    for (int y = 1; y < height - 1; y++)
        for (int x = 1; x < width - 1; x++)
#endif
    {
        const int i = y * width + x;
        next[i] = 0.2f * (in[i] + in[i - 1] + in[i + 1] + in[i - width] + in[i + width]);
    }
}

KERNEL(histogram)
{
    EACH(i) atomic_inc((global unsigned *)totals + ((global const unsigned char *)in)[i]);
}
