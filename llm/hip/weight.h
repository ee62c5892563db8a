// Quantised weights: the layouts of GGUF's tensor types, and dequantisation to fp32. A row consists of whole blocks. A
// block has a scale, in some types a minimum, and small integers. Data needn't be aligned. Pure; any thread.
//
// These steps add one of GGUF's types.
// 1. Add its value to enum hip_weight_type (llm/hip/weight.h), its row and unpacking to llm/hip/weight.c, and its
//    number to llm/model/files/gguf.c. Processors can then train with it.
// 2. For answers, add the way from a block to integers and scales (llm/hip/cpu/answer_types.inc), and its case in
//    llm/hip/cpu/answer.inc. Without them a peer that serves such a model ends.
// 3. Add the same for GPUs: llm/hip/gpu/kernels/weights.h for fp32, llm/hip/gpu/kernels/blocks.h for integer products.
//    If the file's integers have an offset, tile_block_of (tiles.h) subtracts it.
// 4. Tests: a block by hand in tests/unit/llm/hip/weight.c, its value in types of tests/unit/llm/hip/answer.c.
// 5. Add its row to docs/specs/numerics.md.
#ifndef LLM_HIP_WEIGHT_H
#define LLM_HIP_WEIGHT_H

#include <stddef.h>
#include <stdint.h>

enum hip_weight_type {
    HIP_WEIGHT_F32,
    HIP_WEIGHT_F16,
    HIP_WEIGHT_BF16,
    HIP_WEIGHT_Q8_0,
    HIP_WEIGHT_Q4_0,
    HIP_WEIGHT_Q4_1,
    HIP_WEIGHT_Q5_0,
    HIP_WEIGHT_Q4_K,
    HIP_WEIGHT_Q6_K,
    HIP_WEIGHT_Q5_1,
    HIP_WEIGHT_Q5_K,
    HIP_WEIGHT_Q3_K,
    HIP_WEIGHT_Q2_K,
    HIP_WEIGHT_IQ4_NL,
    HIP_WEIGHT_IQ4_XS,
    HIP_WEIGHT_MXFP4,
    HIP_WEIGHT_IQ2_XXS,
    HIP_WEIGHT_IQ2_XS,
    HIP_WEIGHT_IQ2_S,
    HIP_WEIGHT_IQ3_XXS,
    HIP_WEIGHT_IQ3_S,
    HIP_WEIGHT_IQ1_S,
    HIP_WEIGHT_IQ1_M,
    HIP_WEIGHT_Q8_K,
    HIP_WEIGHT_TQ1_0,
    HIP_WEIGHT_TQ2_0,
    HIP_WEIGHT_NVFP4,
    HIP_WEIGHT_TYPES
};

struct hip_weight {
    const void *data;  // contiguous rows, owned by the mapping of the file; NULL: the model has no such tensor
    enum hip_weight_type type;
    uint32_t rows, columns;  // a vector is one row
    uint32_t pairs;          // heads whose rotary rows are interleaved (x0 y0 x1 y1 .., not x0 x1 .. y0 y1 ..); 0: none
};

const char *hip_weight_name(enum hip_weight_type type);     // "Q4_K"
uint32_t hip_weight_block(enum hip_weight_type type);       // elements per block: 1, 32, 64 or 256
uint32_t hip_weight_block_size(enum hip_weight_type type);  // bytes per block

// Bytes per row. `columns` is a multiple of the block.
size_t hip_weight_row_size(enum hip_weight_type type, uint32_t columns);

// Data of row `row`, numbered as if no rotary rows were interleaved.
const void *hip_weight_row(const struct hip_weight *w, uint32_t row);

// Dequantises elements `first` to `first + count` of a row, both multiples of the block. Scale times integer is exact
// in fp32; in types with a minimum (Q4_1, Q5_1, Q2_K, Q4_K, Q5_K), adding it rounds once.
void hip_weight_unpack(enum hip_weight_type type, const void *row, uint32_t first, uint32_t count, float *out);

float hip_weight_from_f16(uint16_t bits);  // exact

// Lookup tables for 4-bit codes: of IQ4_NL and IQ4_XS, and of MXFP4 and NVFP4 (doubled values).
extern const int8_t hip_weight_iq4[16], hip_weight_mxfp4[16];

#endif
