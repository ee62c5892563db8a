// Profile answer-q8 in plain C.
#define ANSWER_KERNEL answer_portable
#define ANSWER_ROWS   2
#define ANSWER_SET    "llm/hip/cpu/answer_plain.inc"
#include "llm/hip/cpu/answer.inc"
