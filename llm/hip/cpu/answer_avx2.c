// Profile answer-q8 in AVX2.
#define ANSWER_KERNEL answer_avx2
#define ANSWER_ROWS   4
#define ANSWER_SET    "llm/hip/cpu/answer_x86.inc"
#include "llm/hip/cpu/answer.inc"
