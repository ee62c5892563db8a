// The products of profile repro-int8 in AVX2.
#define INT8_MULTIPLY int8_multiply_avx2
#include "llm/hip/cpu/int8_multiply.inc"
