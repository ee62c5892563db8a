// Integer multipliers of tiles.h and int8_product.h: each vendor's matrix units, and dot products of four bytes for
// GPUs without them. All have one interface, and all sums are exact, so the choice changes no bit.
//
// `multiply` is one wave's product of 16 rows of activations with WIDTH rows of the matrix, over a block of 32 columns
// or over its halves [FROM, TO). A lane has these parts of it:
//   operands  X_ROWS rows of activations from x_row(lane) on, and the matrix's row w_row(lane); of each half of the
//             block, the RUN words from RUN * group(lane) on
//   sums      [ROWS, OUTS] from row(lane) and out(lane) on, which are added to
//
// Layouts: NVIDIA's "Parallel Thread Execution ISA" (Matrix Fragments for mma.m16n8k32), and AMD's "Matrix Instruction
// Calculator". An instruction's columns are the block's in any order that both operands share, and its rows are
// ours in the order that makes a lane's adjacent.
#ifndef LLM_HIP_GPU_KERNELS_MATRIX_UNITS_H
#define LLM_HIP_GPU_KERNELS_MATRIX_UNITS_H

#include "llm/hip/gpu/kernels/target.h"

#if !defined(__HIP__) && !defined(__CUDA__)
#include "tests/fake/matrix_units.h"
#define MATRIX_UNITS_EMULATED
#endif

template <uint32_t RUN> struct unit_operand {
    uint32_t halves[2][RUN];
};

// Dot products on the ordinary units. Its "wave" is any 32 threads.
struct unit_dot {
    static constexpr uint32_t WAVE = 32, WIDTH = 8, RUN = 4, X_ROWS = 4, ROWS = 4, OUTS = 1;
    GPU_DEVICE uint32_t x_row(uint32_t lane) { return lane / 8 * 4; }
    GPU_DEVICE uint32_t w_row(uint32_t lane) { return lane % 8; }
    GPU_DEVICE uint32_t group(uint32_t) { return 0; }
    GPU_DEVICE uint32_t row(uint32_t lane) { return x_row(lane); }
    GPU_DEVICE uint32_t out(uint32_t lane) { return w_row(lane); }

    template <uint32_t FROM, uint32_t TO>
    GPU_DEVICE void multiply(const unit_operand<RUN> *x, const unit_operand<RUN> &w, int32_t *sums)
    {
#pragma unroll
        for (uint32_t i = FROM * RUN; i < TO * RUN; i++) {
#pragma unroll
            for (uint32_t r = 0; r < ROWS; r++)
                sums[r] = gpu_dot(x[r].halves[i / RUN][i % RUN], w.halves[i / RUN][i % RUN], sums[r]);
        }
    }
};

#if defined(__CUDA__)
// NVIDIA from sm_80 on.
struct unit_mma {
    static constexpr uint32_t WAVE = 32, WIDTH = 8, RUN = 1, X_ROWS = 2, ROWS = 2, OUTS = 2;
    GPU_DEVICE uint32_t x_row(uint32_t lane) { return lane / 4 * 2; }
    GPU_DEVICE uint32_t w_row(uint32_t lane) { return lane / 4; }
    GPU_DEVICE uint32_t group(uint32_t lane) { return lane % 4; }
    GPU_DEVICE uint32_t row(uint32_t lane) { return x_row(lane); }
    GPU_DEVICE uint32_t out(uint32_t lane) { return lane % 4 * 2; }

    GPU_DEVICE void instruction(const uint32_t *x, const uint32_t *w, int32_t *sums)
    {
        __asm__ volatile("mma.sync.aligned.m16n8k32.row.col.s32.s8.s8.s32 "
                         "{%0, %1, %2, %3}, {%4, %5, %6, %7}, {%8, %9}, {%0, %1, %2, %3};"
                         : "+r"(sums[0]), "+r"(sums[1]), "+r"(sums[2]), "+r"(sums[3])
                         : "r"(x[0]), "r"(x[1]), "r"(x[2]), "r"(x[3]), "r"(w[0]), "r"(w[1]));
    }

    template <uint32_t FROM, uint32_t TO>
    GPU_DEVICE void multiply(const unit_operand<RUN> *x, const unit_operand<RUN> &w, int32_t *sums)
    {
        // 0, but not to the assembler: it would copy the loaded words into the instruction's order for each product.
        const uint32_t zero = gpu_block_z();
        const uint32_t rows[] = {x[0].halves[0][0] ^ zero, x[1].halves[0][0] ^ zero, x[0].halves[1][0] ^ zero,
                                 x[1].halves[1][0] ^ zero};
        const uint32_t halves[] = {FROM == 0 ? w.halves[0][0] : 0, TO == 2 ? w.halves[1][0] : 0};
        instruction(rows, halves, sums);
    }
};
#else
#if defined(__HIP__)
template <uint32_t COUNT> using unit_vector __attribute__((ext_vector_type(COUNT))) = int32_t;
#endif

template <uint32_t COUNT, typename WORD> GPU_DEVICE unit_vector<COUNT> unit_load(const WORD *words)
{
    unit_vector<COUNT> v;
#pragma unroll
    for (uint32_t i = 0; i < COUNT; i++) v[i] = (int32_t)words[i];
    return v;
}

// AMD's instructions are 16 x 16, and a lane's sums are those of one output. UNIT::instruction takes a half, or with
// UNIT::WHOLE the whole block.
template <typename UNIT, uint32_t LANES, uint32_t WORDS> struct unit_amd {
    static constexpr uint32_t WAVE = LANES, WIDTH = 16, RUN = WORDS, X_ROWS = 1, ROWS = 256 / LANES, OUTS = 1;
    static constexpr bool WHOLE = false;
    typedef unit_vector<ROWS> results;
    GPU_DEVICE uint32_t x_row(uint32_t lane) { return lane % 16; }
    GPU_DEVICE uint32_t w_row(uint32_t lane) { return lane % 16; }
    GPU_DEVICE uint32_t group(uint32_t lane) { return lane / 16 % (4 / RUN); }
    GPU_DEVICE uint32_t row(uint32_t lane) { return lane / 16 * ROWS; }
    GPU_DEVICE uint32_t out(uint32_t lane) { return lane % 16; }

    template <uint32_t FROM, uint32_t TO>
    GPU_DEVICE void multiply(const unit_operand<RUN> *x, const unit_operand<RUN> &w, int32_t *sums)
    {
        results c = unit_load<ROWS>(sums);
        if constexpr (UNIT::WHOLE) {
            const uint64_t low = FROM == 0 ? w.halves[0][0] : 0, high = TO == 2 ? w.halves[1][0] : 0;
            c = UNIT::instruction((uint64_t)x->halves[1][0] << 32 | x->halves[0][0], high << 32 | low, c);
        } else {
#pragma unroll
            for (uint32_t h = FROM; h < TO; h++) c = UNIT::instruction(x->halves[h], w.halves[h], c);
        }
#pragma unroll
        for (uint32_t r = 0; r < ROWS; r++) sums[r] = c[r];
    }
};
#endif

#if defined(__GFX11__) || defined(MATRIX_UNITS_EMULATED)
// RDNA 3: both halves of the wave hold the same operands. One gets the sums of even rows, the other of odd ones.
struct unit_gfx11 : unit_amd<unit_gfx11, 32, 4> {
    GPU_DEVICE uint32_t x_row(uint32_t lane) { return lane % 2 * 8 + lane % 16 / 2; }
    GPU_DEVICE results instruction(const uint32_t *x, const uint32_t *w, results c)
    {
        return __builtin_amdgcn_wmma_i32_16x16x16_iu8_w32(true, unit_load<4>(x), true, unit_load<4>(w), c, false);
    }
};
#endif

#if defined(__GFX12__) || defined(MATRIX_UNITS_EMULATED)
// RDNA 4.
struct unit_gfx12 : unit_amd<unit_gfx12, 32, 2> {
    GPU_DEVICE results instruction(const uint32_t *x, const uint32_t *w, results c)
    {
        return __builtin_amdgcn_wmma_i32_16x16x16_iu8_w32_gfx12(true, unit_load<2>(x), true, unit_load<2>(w), c, false);
    }
};
#endif

#if defined(__gfx90a__) || defined(MATRIX_UNITS_EMULATED)
// CDNA 2.
struct unit_gfx90a : unit_amd<unit_gfx90a, 64, 1> {
    GPU_DEVICE results instruction(const uint32_t *x, const uint32_t *w, results c)
    {
        return __builtin_amdgcn_mfma_i32_16x16x16i8((int32_t)x[0], (int32_t)w[0], c, 0, 0, 0);
    }
};
#endif

#if defined(__gfx9_4_generic__) || defined(MATRIX_UNITS_EMULATED)
// CDNA 3 and 4.
struct unit_gfx942 : unit_amd<unit_gfx942, 64, 1> {
    static constexpr bool WHOLE = true;
    GPU_DEVICE results instruction(uint64_t x, uint64_t w, results c)
    {
        c = __builtin_amdgcn_mfma_i32_16x16x32_i8((int64_t)x, (int64_t)w, c, 0, 0, 0);
#if defined(__HIP__)
        // The result needs a wait state more on gfx950 than clang 21 gives the generic target.
        __asm__("s_nop 0" : "+v"(c));
#endif
        return c;
    }
};
#endif

#if !defined(__GFX10__)
#define GPU_HAS_MATRIX_UNITS
// Calls `use` with the target's matrix unit.
template <typename USE> GPU_DEVICE void with_matrix_unit(USE use)
{
#if defined(__CUDA__)
    use(unit_mma{});
#elif defined(__GFX11__)
    use(unit_gfx11{});
#elif defined(__GFX12__)
    use(unit_gfx12{});
#elif defined(__gfx90a__)
    use(unit_gfx90a{});
#elif defined(__gfx9_4_generic__)
    use(unit_gfx942{});
#else
    switch (emulated_family) {
    case EMULATED_GFX11: return use(unit_gfx11{});
    case EMULATED_GFX12: return use(unit_gfx12{});
    case EMULATED_GFX90A: return use(unit_gfx90a{});
    case EMULATED_GFX942: return use(unit_gfx942{});
    default: __builtin_trap();
    }
#endif
}
#endif

#endif
