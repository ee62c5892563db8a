// Quantised matrix products, internal to hip/: frozen integer matrices times 8-bit activations, for the profiles
// answer-q8 and lesson-q8 (which also has the backward pass). docs/specs/numerics.md has the rules; answer.inc has
// the code that all instruction sets share, answer_*.c their integer kernels.
//
// The backward pass transposes the matrix: with the scales folded into the gradient, every 32 columns would need it
// rounded anew. Transposing costs a few hundredths of the product's time, and 512 rows exist at once, on a GPU 4,096.
//
// lesson-q8 has activations of 7 bits, since a processor without VNNI adds products in pairs of 16 bits, and such a
// pair always fits. With 8 bits the signs have to move from one factor to the other first, and products take a third
// longer. Gradients keep 8 bits: with 7 an adapter learned less.
#ifndef LLM_HIP_CPU_ANSWER_H
#define LLM_HIP_CPU_ANSWER_H

#include "llm/hip/cpu/cpu.h"

enum {
    ANSWER_BLOCK = 32,  // elements that share an activation's scale
    ANSWER_LANES = 8,   // outputs computed in parallel
    ANSWER_MOST = 127,  // largest integer of an activation
    LESSON_MOST = 63,   // the same for lesson-q8, except for gradients: the sum of two products then fits in 16 bits
};

// Arguments of these kernels.
struct answer_launch {
    const struct hip_frozen *frozen;
    int32_t most;  // largest integer of an activation; ANSWER_MOST for gradients
};

// A block of activations: x is about scale * q.
struct answer_block {
    int8_t q[ANSWER_BLOCK];
    float scale;
    float sum;          // scale * (sum of q), for types with a minimum
    int32_t less;       // -(the type's integer offset) times the sum of q
    int16_t halves[2];  // sums of each half's q, for types with a scale for each half
};

// Whether the profile has its own rule for this type; others are computed as in repro-fp32: Q2_K has a minimum for
// every 16 columns, and IQ1 to IQ3 use lookup tables.
static inline bool answer_takes(enum hip_weight_type type)
{
    return type > HIP_WEIGHT_BF16 && type < HIP_WEIGHT_IQ2_XXS && type != HIP_WEIGHT_Q2_K;
}

cpu_kernel answer_portable;
#if defined(__x86_64__)
cpu_kernel answer_avx2, answer_vnni;
bool answer_has_vnni(void);  // on a CPU with AVX-512
#elif defined(__aarch64__)
cpu_kernel answer_neon, answer_dotprod, answer_i8mm;
cpu_kernel *answer_widest(void);  // the widest one that this CPU supports
#endif

#endif
