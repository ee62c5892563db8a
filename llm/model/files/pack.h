// Conversion of fp32 to the types of model files: F32, F16 and BF16 with rounding to nearest (ties to even), Q8_0 with
// the block's largest value at 127. Pure; any thread.
#ifndef LLM_MODEL_FILES_PACK_H
#define LLM_MODEL_FILES_PACK_H

#include <stdbool.h>

#include "llm/hip/weight.h"

bool pack_can(enum hip_weight_type type);

// `count` is a multiple of the type's block. False if a value isn't finite, or isn't as F16.
bool pack_numbers(enum hip_weight_type type, const float *numbers, uint32_t count, uint8_t *out);

#endif
