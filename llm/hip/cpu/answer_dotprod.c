// Profile answer-q8 in NEON with dot products.
#define ANSWER_KERNEL answer_dotprod
#define ANSWER_ROWS   4
#define ANSWER_SET    "llm/hip/cpu/answer_neon.inc"
#include "llm/hip/cpu/answer.inc"
