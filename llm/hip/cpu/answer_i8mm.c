// Profile answer-q8 in NEON with dot products, and matrix instructions where several rows share a panel.
#define ANSWER_KERNEL answer_i8mm
#define ANSWER_ROWS   4
#define ANSWER_SET    "llm/hip/cpu/answer_neon.inc"
#include "llm/hip/cpu/answer.inc"
