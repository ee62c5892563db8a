// The products of profile repro-int8 in AVX-512 without VNNI.
#define INT8_MULTIPLY int8_multiply_avx512
#include "llm/hip/cpu/int8_multiply.inc"
