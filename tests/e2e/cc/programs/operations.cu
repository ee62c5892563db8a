// Kernels for comparing devices. The argument names one. Each thread writes rows of results from three words of random
// bits or of edge cases, and the program prints a hash of each row, so that a difference points to one operation.
#include <assert.h>
#include <cuda_bf16.h>
#include <cuda_fp16.h>
#include <stdio.h>
#include <string.h>

#include <random>
#include <vector>

typedef unsigned long long Word;
enum { BLOCK = 160, BLOCKS = 12, THREADS = BLOCK * BLOCKS, ROWS = 96 };  // a block is two waves and a half

// A NaN's bits may differ between devices.
__device__ Word bits(float x) { return x != x ? 1 : __float_as_uint(x); }
__device__ Word bits(double x) { return x != x ? 1 : __double_as_longlong(x); }
__device__ Word bits(__half x) { return __hisnan(x) ? 1 : __half_as_ushort(x); }
__device__ Word bits(__half2 x) { return bits(x.x) << 16 | bits(x.y); }
__device__ Word bits(__nv_bfloat16 x) { return bits(__bfloat162float(x)); }
template <class T> __device__ Word bits(T x) { return x; }

#define KERNEL(name) __global__ void name(const Word *in, Word *out)
#define BEGIN                                                         \
    const unsigned t = threadIdx.x, i = blockIdx.x * blockDim.x + t; \
    const Word a = in[3 * i], b = in[3 * i + 1], c = in[3 * i + 2];  \
    int row = 0
#define PUT(...) out[row++ * THREADS + i] = bits(__VA_ARGS__)

KERNEL(warps)
{
    BEGIN;
    const int x = a, lane = t % 32;
    PUT(__shfl(x, b % 32)), PUT(__shfl_up(x, 3)), PUT(__shfl_down(x, 5)), PUT(__shfl_xor(x, 16)), PUT(__shfl(x, 2, 8));
    PUT(__shfl_xor((long long)a, 7)), PUT(__ballot(a & 1)), PUT(__any(a % 37 == 0)), PUT(__all(a % 37 != 0)), PUT(warpSize);
    unsigned v = a;
    if (lane < 8) v += 3 * __shfl_xor(v, 1);
    else if (lane < 20) v += 3 * __shfl_xor(v, 4);
    for (int k = 0; k < lane / 8; k++) v += 3 * __shfl_xor(v, 9);
    PUT(v);
    if (t / 32 % 2) v = __ballot(v & 2);  // one warp of a wave
    PUT(v);
    __shared__ volatile unsigned scan[BLOCK];
    scan[t] = b;
    for (int by = 1; by < 32; by *= 2)
        if (lane >= by) scan[t] += scan[t - by];
    PUT(scan[t]);
    if (t >= 140) return;
    for (int by = 16; by; by /= 2) v += __shfl_down(v, by);
    PUT(v);
}

KERNEL(barriers)
{
    BEGIN;
    __shared__ Word s[BLOCK];
    s[t] = a;
    for (unsigned by = 128; by; by /= 2) {
        __syncthreads();
        if (t < by && t + by < BLOCK) s[t] += s[t + by];
    }
    __syncthreads();
    PUT(s[0]), PUT(__syncthreads_count(b & 1)), PUT(__syncthreads_or(b % 200 == 0)), PUT(__syncthreads_and(b % 200 != 0));
}

// Threads reach the barrier in different iterations, or end before it (hip/user/passes/gpu_code.h).
KERNEL(divergent_barriers)
{
    BEGIN;
    __shared__ Word s[BLOCK], late[BLOCK];
    const unsigned turns = 2 + (in[0] == 1);
    for (unsigned k = 0; k < turns; k++) {
        if (k != t / 8 % 2) continue;
        s[t] = a;
        __syncthreads();
        out[i] = s[BLOCK - 1 - t];
    }
    row++;
    if (t >= 50 * turns) {
        late[t] = b;
        return;
    }
    late[t] = c;
    __syncthreads();
    PUT(late[BLOCK - 1 - t]);
}

__constant__ short primes[8] = {2, 3, -5, 7, 11, -13, 17, 19};

KERNEL(integers)
{
    BEGIN;
    const unsigned x = a >> c % 32, y = (unsigned)b >> c / 32 % 32 | 1;
    const int m = x, n = y == ~0u ? 5 : y;
    const Word wide = b >> c % 64 | 2;
    PUT(x / y), PUT(x % y), PUT(m / n), PUT(m % n), PUT(x / 7), PUT(m % 1000), PUT(a / wide), PUT(a % wide), PUT(a / 1000003);
    PUT((long long)a / (long long)(wide ^ (wide == ~0ull))), PUT((long long)a % (long long)(wide ^ (wide == ~0ull)));
    // Numbers of 24 bits, which LLVM would divide as floats, with the greatest remainder.
    const unsigned small = (y & 1023) | 1, dividend = ((x | 0x800000) & 0xffffff) / small * small - 1;
    PUT((dividend & 0xffffff) / small), PUT((unsigned short)x / (unsigned short)y), PUT((short)x / (short)y), PUT((signed char)x % (signed char)y);
    PUT(a * b), PUT(__umul64hi(a, b)), PUT(__mul64hi(a, b)), PUT(__umulhi(x, y)), PUT(__mulhi(m, n)), PUT(__mul24(m, n)), PUT(__umul24(x, y));
    PUT(__popc(x)), PUT(__popcll(a)), PUT(__clz(m)), PUT(__clzll(a >> c % 64)), PUT(__ffs(m)), PUT(__ffsll(a << c % 64)), PUT(__brev(x));
    PUT(__byte_perm(x, y, c & 0x7777)), PUT(a << c % 64), PUT((long long)a >> c % 64), PUT(x << c % 32 | x >> (32 - c % 32) % 32);
    PUT(min(m, n)), PUT(max(x, y)), PUT(min(a, b)), PUT(max((long long)a, (long long)b)), PUT(abs(m)), PUT(min(max(x, 100u), 70000u));
    PUT(x > y ? x - y : 0), PUT((short)a * (signed char)b), PUT((unsigned char)(a >> 8) + (unsigned short)(b >> 16)), PUT(primes[c % 8]);
    // The first array stays in registers, and the second lies in scratch memory.
    unsigned few[16], many[200];
    for (int k = 0; k < 16; k++) few[k] = x * k;
    for (unsigned k = 0; k < 200; k++) many[k] = y + k * x;
    few[b % 16] = y, many[b % 200] = x;
    PUT(few[c % 16]), PUT(few[blockIdx.x]), PUT(many[c % 200]);
}

template <class T> __device__ void arithmetic(T x, T y, T z, Word a, Word *out, unsigned i, int &row)
{
    PUT(x + y), PUT(x - y), PUT(x * y), PUT(x / y), PUT(1 / x), PUT(x * y + z), PUT(fma(x, y, z)), PUT(fma(x, y, -(x * y))), PUT(sqrt(x));
    PUT(fmin(x, y)), PUT(fmax(x, y)), PUT(floor(x)), PUT(ceil(x)), PUT(trunc(x)), PUT(rint(x)), PUT(round(x)), PUT(copysign(x, y == y ? y : 1));
    PUT((x < y) + 2 * (x <= y) + 4 * (x == y) + 8 * (x != y) + 16 * !(x > y) + 32 * (x >= y) + 64 * isinf(x)), PUT(ldexp(x, (int)(a % 600) - 300));
    PUT((int)x), PUT((unsigned)x), PUT((long long)x), PUT((Word)x), PUT((T)a), PUT((T)(long long)a), PUT((T)(int)a), PUT((T)(unsigned)a);
}

KERNEL(floats)
{
    BEGIN;
    const float x = __uint_as_float(a), y = __uint_as_float(b), z = __uint_as_float(c);
    arithmetic(x, y, z, c, out, i, row);
    PUT((double)x), PUT(__saturatef(x));
}

KERNEL(doubles)
{
    BEGIN;
    const double x = __longlong_as_double(a), y = __longlong_as_double(b), z = __longlong_as_double(c);
    arithmetic(x, y, z, c, out, i, row);
    PUT((float)x), PUT((float)((long long)a * 0x1p-190));
}

template <class T> __device__ void functions_of(T x, T y, Word *out, unsigned i, int &row)
{
    PUT(exp(x)), PUT(log(x)), PUT(sin(x)), PUT(cos(x)), PUT(tanh(x)), PUT(pow(x, y)), PUT(atan2(x, y)), PUT(erf(x)), PUT(rsqrt(x)), PUT(fmod(x, y));
}

// Half of the arguments lie between -8 and 8.
KERNEL(functions)
{
    BEGIN;
    functions_of<float>(i % 2 ? (int)a * 0x1p-28f : __uint_as_float(a), (int)b * 0x1p-28f, out, i, row);
    functions_of<double>(i % 2 ? (long long)a * 0x1p-60 : __longlong_as_double(a), (long long)b * 0x1p-60, out, i, row);
}

__device__ __half2 pair_of(Word w) { return __halves2half2(__ushort_as_half(w), __ushort_as_half(w >> 48)); }

KERNEL(halves)
{
    BEGIN;
    const __half2 p = pair_of(a), q = pair_of(b), r = pair_of(c);
    const __half x = p.y, y = q.y, z = r.y;
    PUT(__hadd(x, y)), PUT(__hsub(x, y)), PUT(__hmul(x, y)), PUT(__hdiv(x, y)), PUT(__hfma(x, y, z)), PUT(__hfma(x, y, __hneg(__hmul(x, y))));
    PUT(__hadd(__hmul(x, y), z)), PUT(__hmax(x, y)), PUT(__hmin(x, y)), PUT(__habs(x)), PUT(hsqrt(x)), PUT(__hlt(x, y) + 2 * __heq(x, y) + 4 * __hge(x, y));
    PUT(__hadd2(p, q)), PUT(__hsub2(p, q)), PUT(__hmul2(p, q)), PUT(__hfma2(p, q, r)), PUT(__hfma2(p, __lowhigh2highlow(q), __hneg2(r)));
    const float f = __uint_as_float(a), near = (int)a * __uint_as_float((70 + c % 48) << 23);
    PUT(__half2float(x)), PUT(__float2half(f)), PUT(__float2half(near)), PUT(__double2half((long long)a * 0x1p-55)), PUT(__int2half_rn((int)a >> c % 32));
    PUT(__half2int_rn(x)), PUT(__float2half(near * __half2float(y))), PUT(__float2half(fmaf(__half2float(x), __half2float(y), near)));
    const __nv_bfloat16 u = __float2bfloat16(f), v = __float2bfloat16(near);
    PUT(u), PUT(__hadd(u, v)), PUT(__hmul(u, v)), PUT(__hfma(u, v, v));
}

// Each atomic has a few elements of its own row. Their results don't depend on the order of threads.
template <class T> __device__ void commuting(T *to, T x, int step)
{
    atomicAdd(to, x), atomicMin(to + step, x), atomicMax(to + 2 * step, x), atomicAnd(to + 3 * step, x | ~(T)0 << 2), atomicOr(to + 4 * step, x & x >> 9);
    atomicXor(to + 5 * step, x);
}

KERNEL(atomics)
{
    BEGIN;
    __shared__ unsigned narrow[6 * 4];
    __shared__ Word wide[6 * 4];
    if (t < 24) narrow[t] = a, wide[t] = b;
    __syncthreads();
    commuting<unsigned>(narrow + c % 4, b, 4), commuting<Word>(wide + c % 4, a, 4);
    __syncthreads();
    PUT(narrow[t % 24]), PUT(wide[t % 24]);
}

KERNEL(global_atomics)
{
    BEGIN;
    commuting<int>((int *)out + c % 7, a, 2 * THREADS), commuting<unsigned>((unsigned *)(out + 6 * THREADS) + c % 7, a, 2 * THREADS);
    commuting<Word>(out + 12 * THREADS + c % 7, a, THREADS);
    atomicAdd(out + 18 * THREADS, b), atomicMin((long long *)out + 19 * THREADS, (long long)a);
}

KERNEL(ordered_atomics)
{
    BEGIN;
    unsigned *narrow = (unsigned *)out;
    for (unsigned seen = 0, before; (before = atomicCAS(narrow + c % 50, seen, seen + (unsigned)a)) != seen;) seen = before;
    for (Word seen = 0, before; (before = atomicCAS(out + THREADS + c % 50, seen, seen + a)) != seen;) seen = before;
    __threadfence();
    out[2 * THREADS + atomicAdd(out + 3 * THREADS, 1ull)] = 7;
    atomicAdd(out + 4 * THREADS, atomicExch(out + 4 * THREADS + 1, 5ull));
    atomicInc(narrow + 10 * THREADS, 1000u), atomicDec(narrow + 12 * THREADS, 1000u);
}

KERNEL(exact_sums)
{
    BEGIN;
    atomicAdd((float *)out + c % 5, (int)a * __uint_as_float((90 + b % 60) << 23));
}

KERNEL(exact_double_sums)
{
    BEGIN;
    atomicAdd((double *)out + c % 5, (long long)a * __longlong_as_double((800 + b % 400) << 52));
}

KERNEL(axes)
{
    const unsigned block = (blockIdx.z * gridDim.y + blockIdx.y) * gridDim.x + blockIdx.x;
    Word *to = out + block * BLOCK + (threadIdx.z * blockDim.y + threadIdx.y) * blockDim.x + threadIdx.x;
    to[0] = in[threadIdx.x] + 3 * in[threadIdx.y] + 5 * in[threadIdx.z];
    to[THREADS] = in[blockIdx.x] + 3 * in[blockIdx.y] + 5 * in[blockIdx.z];
}

KERNEL(failed_assert)
{
    BEGIN;
    PUT(a);
    assert(i != 1000);
}

KERNEL(wild_store)
{
    BEGIN;
    out[i + ((Word)(a != 1) << 42)] = a;
}

// Random words, but for all pairs of some edge cases: first those of doubles and halves, then those of floats.
static std::vector<Word> inputs()
{
    const Word highs[] = {0, 0x8000ull << 48, 0x0001ull << 48, 0x0010ull << 48, 0x3ff0ull << 48, 0xc004ull << 48, 0x7c00ull << 48, 0x7fefull << 48,
                          0x7ff0ull << 48, 0xfff0ull << 48, 0x7ff8ull << 48, 0x7ff4ull << 48, 0x43e0ull << 48, 0x7bffull << 48};
    const Word lows[] = {0, 0x80000000, 1, 0x00800000, 0x3f800000, 0xc0200000, 0x007fffff, 0x7f7fffff,
                         0x7f800000, 0xff800000, 0x7fc00000, 0x7fa00000, 0x4f000000, 0x33000000};
    std::mt19937_64 dice(1);
    std::vector<Word> all(3 * THREADS);
    for (Word &word : all) word = dice();
    for (int k = 0; k < 14 * 14; k++) {
        Word *edge = &all[3 * (k + 1)];
        edge[0] = highs[k / 14], edge[1] = highs[k % 14];
        edge[3 * 14 * 14] = lows[k / 14], edge[3 * 14 * 14 + 1] = lows[k % 14];
    }
    return all;
}

int main(int, char **words)
{
    std::vector<Word> given = inputs(), got(ROWS * THREADS);
    Word *in, *out;
    cudaMalloc(&in, given.size() * sizeof(Word)), cudaMalloc(&out, got.size() * sizeof(Word));
    cudaMemcpy(in, given.data(), given.size() * sizeof(Word), cudaMemcpyHostToDevice), cudaMemset(out, 0, got.size() * sizeof(Word));
#define RUN(name) if (!strcmp(words[1], #name)) name<<<BLOCKS, BLOCK>>>(in, out)
    RUN(warps); RUN(barriers); RUN(divergent_barriers); RUN(integers); RUN(floats); RUN(doubles); RUN(functions); RUN(halves);
    RUN(atomics); RUN(global_atomics); RUN(ordered_atomics); RUN(exact_sums); RUN(exact_double_sums); RUN(failed_assert); RUN(wild_store);
    if (!strcmp(words[1], "axes")) axes<<<dim3(2, 3, 2), dim3(8, 5, 4)>>>(in, out);
    if (const cudaError_t error = cudaMemcpy(got.data(), out, got.size() * sizeof(Word), cudaMemcpyDeviceToHost))
        return puts(cudaGetErrorName(error)), 1;
    for (int row = 0; row < ROWS; row++) {
        Word hash = 0;
        for (int i = 0; i < THREADS; i++) hash = (hash ^ hash >> 29 ^ got[row * THREADS + i]) * 0x9e3779b97f4a7c15;
        if (hash) printf("row %d: %016llx\n", row, hash);
    }
}
