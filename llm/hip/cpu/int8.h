// The CPU's layout of struct hip_int8, and its products for each instruction set (int8_multiply.inc). Internal to hip/.
#ifndef LLM_HIP_CPU_INT8_H
#define LLM_HIP_CPU_INT8_H

#include "llm/hip/cpu/cpu.h"

enum {
    INT8_LINES = 16,                  // of a panel
    INT8_WORDS = HIP_INT8_BLOCK / 4,  // of a line's block
    INT8_GRAIN = 2 * INT8_LINES,      // a part of a product begins at a multiple of it
#if defined(__x86_64__)
    INT8_OFFSET = 128,  // added to the left operand's integers: x86 multiplies unsigned bytes by signed ones
#else
    INT8_OFFSET = 0,
#endif
};

// One block of 16 lines. The blocks of these lines follow one another.
struct int8_panel {
    uint32_t words[INT8_WORDS][INT8_LINES];  // four neighbours of a line each
    float scales[INT8_LINES];
    int32_t starts[INT8_LINES];  // -INT8_OFFSET times the sum of a line's integers
};
_Static_assert(sizeof(struct int8_panel) * (HIP_INT8_BLOCK / INT8_LINES) == HIP_INT8_TILE_SIZE, "panels fill a tile");

static inline struct int8_panel *int8_panel_of(const struct hip_int8 *m, size_t line, size_t block)
{
    return (struct int8_panel *)m->data + line / INT8_LINES * hip_int8_blocks(m->length) + block;
}

cpu_int8_multiply int8_multiply_portable;
#if defined(__x86_64__)
cpu_int8_multiply int8_multiply_avx2, int8_multiply_avx512, int8_multiply_vnni;
#elif defined(__aarch64__)
cpu_int8_multiply int8_multiply_neon, int8_multiply_dotprod;
#endif

#endif
