// Profile answer-q8 in AVX-512 with VNNI.
#define ANSWER_KERNEL answer_vnni
#define ANSWER_ROWS   8
#define ANSWER_SET    "llm/hip/cpu/answer_x86.inc"
#include "llm/hip/cpu/answer.inc"
