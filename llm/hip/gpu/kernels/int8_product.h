// Products of profile repro-int8 (struct hip_int8_gemm). A block of threads has 128 x 128 outputs, and a wave 64 rows
// of them. For each block of the summed index, both operands' tiles are copied to shared memory as they are, while the
// tiles before them are multiplied.
//
// Integer sums begin at HIP_INT8_MAGIC, so they are the floats 1.5 * 2^23 + N without a conversion. A scale has 22
// significant bits, so its product with that offset is exact, and one fma gives the rounded N * sa.
#ifndef LLM_HIP_GPU_KERNELS_INT8_PRODUCT_H
#define LLM_HIP_GPU_KERNELS_INT8_PRODUCT_H

#include "llm/hip/gpu/kernels/int8_round.h"
#include "llm/hip/gpu/kernels/matrix_units.h"

// ---- multipliers ----
//
// A multiplier gives a wave the sums of 16 rows and WIDTH outputs over a block. A lane has ROWS x OUTS of them, at
// row(lane, r) and out(lane, o). `hold` keeps the right operand for all rows of the wave, for HELD such groups of
// outputs at a time. Operands are given by their first line, so that all offsets are constants of the instructions.

typedef const uint32_t (*int8_lines)[4];  // in a stage's first piece; the next piece is HIP_INT8_BLOCK lines on

// Dot products of four bytes.
struct int8_by_dots {
    static constexpr uint32_t WAVE = 32, WIDTH = 32, ROWS = 4, OUTS = 4, HELD = 1;
    typedef int8_lines held;
    GPU_DEVICE uint32_t row(uint32_t lane, uint32_t r) { return lane / 8 + 4 * r; }
    GPU_DEVICE uint32_t out(uint32_t lane, uint32_t o) { return lane % 8 + 8 * o; }
    GPU_DEVICE held hold(int8_lines b, uint32_t lane) { return b + out(lane, 0); }

    GPU_DEVICE void multiply(int8_lines a, uint32_t lane, const held *w, int32_t (*sums)[ROWS * OUTS])
    {
#pragma unroll 1
        for (uint32_t piece = 0; piece < GPU_INT8_PIECES; piece++) {
            gpu_words x[ROWS];
            gpu_words y[OUTS];
#pragma unroll
            for (uint32_t i = 0; i < 4; i++) {
                x[i] = *(const gpu_words *)(a + row(lane, 0) + piece * HIP_INT8_BLOCK + row(0, i));
                y[i] = *(const gpu_words *)(*w + piece * HIP_INT8_BLOCK + out(0, i));
            }
#pragma unroll
            for (uint32_t n = 0; n < 64; n++)
                sums[0][n % 16] = gpu_dot(x[n / 4 % 4][n / 16], y[n % 4][n / 16], sums[0][n % 16]);
        }
    }
};

// A matrix unit of matrix_units.h.
template <typename UNIT> struct int8_by_unit {
    static constexpr uint32_t WAVE = UNIT::WAVE, WIDTH = UNIT::WIDTH, ROWS = UNIT::ROWS, OUTS = UNIT::OUTS;
    static constexpr uint32_t HELD = 4 / UNIT::RUN, STEPS = GPU_INT8_PIECES / 2;
    struct held {
        unit_operand<UNIT::RUN> steps[STEPS];
    };
    GPU_DEVICE uint32_t row(uint32_t lane, uint32_t r) { return UNIT::row(lane) + r; }
    GPU_DEVICE uint32_t out(uint32_t lane, uint32_t o) { return UNIT::out(lane) + o; }

    GPU_DEVICE unit_operand<UNIT::RUN> load(int8_lines line, uint32_t step, uint32_t lane)
    {
        unit_operand<UNIT::RUN> x;
#pragma unroll
        for (uint32_t half = 0; half < 2; half++) {
            const uint32_t *words = line[(2 * step + half) * HIP_INT8_BLOCK] + UNIT::RUN * UNIT::group(lane);
            __builtin_memcpy(x.halves[half], __builtin_assume_aligned(words, 4 * UNIT::RUN), sizeof x.halves[half]);
        }
        return x;
    }

    GPU_DEVICE held hold(int8_lines b, uint32_t lane)
    {
        held w;
#pragma unroll
        for (uint32_t step = 0; step < STEPS; step++) w.steps[step] = load(b + UNIT::w_row(lane), step, lane);
        return w;
    }

    GPU_DEVICE void multiply(int8_lines a, uint32_t lane, const held *w, int32_t (*sums)[ROWS * OUTS])
    {
#pragma unroll
        for (uint32_t step = 0; step < STEPS; step++) {
            const unit_operand<UNIT::RUN> x = load(a + UNIT::x_row(lane), step, lane);
#pragma unroll
            for (uint32_t j = 0; j < HELD; j++) UNIT::template multiply<0, 2>(&x, w[j].steps[step], sums[j]);
        }
    }
};

#if defined(__CUDA__)
// NVIDIA's unit has its own load: four squares of 8 lines x 16 bytes, of which each lane names one line.
template <> struct int8_by_unit<unit_mma> {
    static constexpr uint32_t WAVE = 32, WIDTH = 8, ROWS = 2, OUTS = 2, HELD = 4;
    struct held {
        uint32_t pieces[GPU_INT8_PIECES];
    };
    GPU_DEVICE uint32_t row(uint32_t lane, uint32_t r) { return lane / 4 + 8 * r; }
    GPU_DEVICE uint32_t out(uint32_t lane, uint32_t o) { return lane % 4 * 2 + o; }

    GPU_DEVICE void load(const uint32_t *line, uint32_t *to)
    {
        __asm__ volatile("ldmatrix.sync.aligned.m8n8.x4.shared.b16 {%0, %1, %2, %3}, [%4];"
                         : "=r"(to[0]), "=r"(to[1]), "=r"(to[2]), "=r"(to[3])
                         : "l"((const __attribute__((address_space(3))) uint32_t *)line));
    }

    GPU_DEVICE held hold(int8_lines b, uint32_t lane)
    {
        held w;
        const int8_lines own = b + (lane / 8 * HIP_INT8_BLOCK + lane % 8);
        load(*own, w.pieces);
        load(own[4 * HIP_INT8_BLOCK], w.pieces + 4);
        return w;
    }

    GPU_DEVICE void multiply(int8_lines a, uint32_t lane, const held *w, int32_t (*sums)[ROWS * OUTS])
    {
#pragma unroll
        for (uint32_t piece = 0; piece < GPU_INT8_PIECES; piece += 2) {
            uint32_t x[4];
            load((a + (lane / 16 * HIP_INT8_BLOCK + lane % 16))[piece * HIP_INT8_BLOCK], x);
#pragma unroll
            for (uint32_t j = 0; j < HELD; j++) unit_mma::instruction(x, w[j].pieces + piece, sums[j]);
        }
    }
};
#endif

// ---- copies to shared memory ----

#define INT8_STAGE_WORDS (sizeof(gpu_int8_stage) / sizeof(gpu_words))
#define INT8_COPIES      (sizeof(gpu_int8_stage::pieces) / sizeof(gpu_words) / GPU_BLOCK)  // of a thread

// Through registers, into one pair of tiles. `begin` starts a copy, and `end` returns its tiles to all threads.
struct int8_copy_held {
    gpu_int8_stage *tiles;
    gpu_words pieces[2][INT8_COPIES];
    float scale;

    GPU_MEMBER void begin(const gpu_int8_tile *a, const gpu_int8_tile *b)
    {
#pragma unroll
        for (uint32_t i = 0; i < 2 * INT8_COPIES; i++)
            pieces[i % 2][i / 2] = ((const gpu_words *)(i % 2 ? b : a)->pieces)[i / 2 * GPU_BLOCK + gpu_thread()];
        scale = (gpu_thread() < HIP_INT8_BLOCK ? a : b)->scales[gpu_thread() % HIP_INT8_BLOCK];
    }

    GPU_MEMBER const gpu_int8_stage *end()
    {
        gpu_barrier();
#pragma unroll
        for (uint32_t i = 0; i < 2 * INT8_COPIES; i++)
            ((gpu_words *)tiles[i % 2].pieces)[i / 2 * GPU_BLOCK + gpu_thread()] = pieces[i % 2][i / 2];
        tiles[gpu_thread() / HIP_INT8_BLOCK].scales[gpu_thread() % HIP_INT8_BLOCK] = scale;
        gpu_barrier();
        return tiles;
    }
};

#if defined(__CUDA__)
extern "C" GPU_SHARED char mycel_dynamic[];  // GPU_INT8_DYNAMIC bytes

// Asynchronous, into two pairs of tiles in turn. A thread that has passed `end` knows that the other pair is free.
struct int8_copy_async {
    uint32_t pair;

    GPU_MEMBER gpu_int8_stage *tiles() const { return (gpu_int8_stage *)mycel_dynamic + 2 * pair; }

    GPU_MEMBER void begin(const gpu_int8_tile *a, const gpu_int8_tile *b)
    {
        const uint32_t t = gpu_thread();
        pair ^= 1;
#pragma unroll
        for (uint32_t i = 0; i < 2 * (INT8_COPIES + 1); i++) {
            const uint32_t at = i / 2 * GPU_BLOCK;
            if (i / 2 == INT8_COPIES && t >= INT8_STAGE_WORDS - at) break;
            __nvvm_cp_async_cg_shared_global_16(
                (__attribute__((address_space(3))) void *)((gpu_words *)(tiles() + i % 2) + t + at),
                (const __attribute__((address_space(1))) void *)((const gpu_words *)(i % 2 ? b : a) + t + at));
        }
    }

    GPU_MEMBER const gpu_int8_stage *end() const
    {
        __nvvm_cp_async_wait_all();
        gpu_barrier();
        return tiles();
    }
};
#endif

// ---- the product ----

template <typename BY> struct int8_wave {
    static constexpr uint32_t ACROSS = GPU_BLOCK / BY::WAVE / 2, I = 4, J = HIP_INT8_BLOCK / ACROSS / BY::WIDTH;
    static constexpr uint32_t EACH = BY::ROWS * BY::OUTS;
    typedef float outputs[I][J][EACH];

    GPU_DEVICE uint32_t top(uint32_t t) { return t / BY::WAVE / ACROSS * 16 * I; }
    GPU_DEVICE uint32_t left(uint32_t t) { return t / BY::WAVE % ACROSS * BY::WIDTH * J; }

    GPU_DEVICE void add_block(const gpu_int8_stage &a, const gpu_int8_stage &b, outputs &totals)
    {
        const uint32_t t = gpu_thread();
        const uint32_t lane = t % BY::WAVE;
        const float *row_scales = a.scales + (top(t) + BY::row(lane, 0));
        const float *out_scales = b.scales + (left(t) + BY::out(lane, 0));
#pragma unroll
        for (uint32_t first = 0; first < J; first += BY::HELD) {
            typename BY::held w[BY::HELD];
            // Otherwise the compiler keeps the left operand for the next outputs, and runs out of registers.
            const int8_lines rows = a.pieces[0] + (J > BY::HELD ? gpu_opaque(top(t)) : top(t));
#pragma unroll
            for (uint32_t j = 0; j < BY::HELD; j++)
                w[j] = BY::hold(b.pieces[0] + left(t) + (first + j) * BY::WIDTH, lane);
#pragma unroll
            for (uint32_t i = 0; i < I; i++) {
                int32_t sums[BY::HELD][EACH];
#pragma unroll
                for (uint32_t n = 0; n < BY::HELD * EACH; n++) sums[n / EACH][n % EACH] = HIP_INT8_MAGIC;
                BY::multiply(rows + 16 * i, lane, w, sums);
#pragma unroll
                for (uint32_t n = 0; n < BY::HELD * EACH; n++) {
                    const uint32_t j = first + n / EACH;
                    const float sa = row_scales[16 * i + BY::row(0, n % EACH / BY::OUTS)];
                    const float sb = out_scales[j * BY::WIDTH + BY::out(0, n % BY::OUTS)];
                    const float scaled =
                        gpu_fma(gpu_float(sums[n / EACH][n % EACH]), sa, -gpu_float(HIP_INT8_MAGIC) * sa);
                    totals[i][j][n % EACH] = gpu_fma(scaled, sb, totals[i][j][n % EACH]);
                }
            }
        }
    }

    // Loads or stores the outputs, RUN neighbours at a time.
    template <bool STORE, uint32_t RUN> GPU_DEVICE void move(const hip_int8_gemm &g, outputs &totals)
    {
        struct alignas(4 * RUN) run {
            float values[RUN];
        };
        const uint32_t t = gpu_opaque(gpu_thread());
        const uint32_t lane = t % BY::WAVE;
        const uint32_t left_column = gpu_block_x() * HIP_INT8_BLOCK + left(t) + BY::out(lane, 0);
#pragma unroll
        for (uint32_t n = 0; n < I * BY::ROWS; n++) {
            const uint32_t row =
                gpu_block_y() * HIP_INT8_BLOCK + top(t) + n / BY::ROWS * 16 + BY::row(lane, n % BY::ROWS);
            const size_t start = row * g.ldc + left_column;
#pragma unroll
            for (uint32_t k = 0; k < J * BY::OUTS; k += RUN) {
                const uint32_t column = k / BY::OUTS * BY::WIDTH + BY::out(0, k % BY::OUTS);
                float *own = totals[n / BY::ROWS][k / BY::OUTS] + n % BY::ROWS * BY::OUTS + k % BY::OUTS;
                if (row >= g.a.lines || left_column + column >= g.b.lines) continue;
                run r = STORE ? run{} : *(const run *)(g.add + start + column);
#pragma unroll
                for (uint32_t e = 0; e < RUN; e++) (STORE ? r.values[e] : own[e]) = STORE ? own[e] : r.values[e];
                if (STORE) *(run *)(g.c + start + column) = r;
            }
        }
    }

    template <bool STORE> GPU_DEVICE void move_all(const hip_int8_gemm &g, outputs &totals)
    {
        constexpr uint32_t RUN = BY::OUTS == 2 ? 2 : 1;
        const bool is_aligned = (g.ldc | g.b.lines) % RUN == 0 && ((size_t)g.c | (size_t)g.add) % (4 * RUN) == 0;
        if (RUN > 1 && is_aligned)
            move<STORE, RUN>(g, totals);
        else
            move<STORE, 1>(g, totals);
    }
};

template <typename BY, typename COPY> GPU_DEVICE void int8_product(const hip_int8_gemm &g, COPY copy)
{
    typedef int8_wave<BY> wave;
    const gpu_int8_tile *a = int8_tile_of(g.a, gpu_block_y(), 0);
    const gpu_int8_tile *b = int8_tile_of(g.b, gpu_block_x(), 0);
    typename wave::outputs totals = {};
    copy.begin(a, b);
    if (g.add) wave::template move_all<false>(g, totals);
#pragma unroll 1
    for (uint32_t k = 0; k < g.a.length; k += HIP_INT8_BLOCK) {
        const gpu_int8_stage *tiles = copy.end();
        if (k + HIP_INT8_BLOCK < g.a.length) copy.begin(++a, ++b);
        wave::add_block(tiles[0], tiles[1], totals);
    }
    wave::template move_all<true>(g, totals);
}

GPU_KERNEL_ROOMY void mycel_int8_dots(hip_int8_gemm g)
{
    GPU_SHARED gpu_int8_stage tiles[2];
    int8_product<int8_by_dots>(g, int8_copy_held{tiles, {}, 0});
}

#if defined(GPU_HAS_MATRIX_UNITS)
GPU_KERNEL_ROOMY void mycel_int8_matrix(hip_int8_gemm g)
{
#if defined(__CUDA__)
    const int8_copy_async copy = {};
#else
    GPU_SHARED gpu_int8_stage tiles[2];
    const int8_copy_held copy = {tiles, {}, 0};
#endif
    with_matrix_unit([&](auto unit) { int8_product<int8_by_unit<decltype(unit)>>(g, copy); });
}
#endif

#endif
