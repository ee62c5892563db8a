// The products of profile repro-int8 in NEON.
#define CPU_NEON      1
#define INT8_MULTIPLY int8_multiply_neon
#include "llm/hip/cpu/int8_multiply.inc"
