// The products of profile repro-int8 in plain C.
#define INT8_MULTIPLY int8_multiply_portable
#include "llm/hip/cpu/int8_multiply.inc"
