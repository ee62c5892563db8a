// The products of profile repro-int8 in AVX-512 with VNNI.
#define INT8_MULTIPLY int8_multiply_vnni
#include "llm/hip/cpu/int8_multiply.inc"
