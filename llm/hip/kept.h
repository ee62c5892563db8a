// KV cache layout (struct hip_attend_kept). A chunk of HIP_CHUNK positions has for each head: its keys, [panel of
// HIP_PANEL positions][element][position], its values, [position][element], and in Q8 a binary16 scale for each 32
// elements of a position: for keys in the same order, for values [block][position].
//
//   F32   unchanged
//   F16   the nearest binary16, ties to even; larger values become 65504
//   Q8    of 32 elements, with m the largest |x|: s = m / 127 as binary16; q = x / s to the nearest, ties to even, at
//         most 127; s * q is read. Where s is 0 all are
#ifndef LLM_HIP_KEPT_H
#define LLM_HIP_KEPT_H

#include "llm/hip/kernels.h"

#define HIP_KEPT_BLOCK 32

static inline const char *hip_kept_name(enum hip_kept type)
{
    return type == HIP_KEPT_F32 ? "f32" : type == HIP_KEPT_F16 ? "f16" : "q8";
}

// Offsets of these parts of a head, and its total size, in bytes.
struct hip_kept_head {
    size_t keys, values, key_scales, value_scales, size;
};

static inline struct hip_kept_head hip_kept_head(enum hip_kept type, uint32_t head_dim)
{
    const size_t blocks = (head_dim + HIP_KEPT_BLOCK - 1) / HIP_KEPT_BLOCK;
    const size_t all = (size_t)HIP_CHUNK * head_dim * (type == HIP_KEPT_F32 ? 4 : type == HIP_KEPT_F16 ? 2 : 1);
    const size_t scales = type == HIP_KEPT_Q8 ? HIP_CHUNK * blocks * sizeof(uint16_t) : 0;
    return (struct hip_kept_head){0, all, 2 * all, 2 * all + scales, 2 * (all + scales)};
}

#endif
