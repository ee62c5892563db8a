#include "llm/node/train/lesson/lesson_length.h"

// How often a lesson reads each answer, and at least and at most each wording of it.
#define ANSWERED 60.0
#define LEAST    2.5
#define MOST     15.0
// With retention, an adapter needs longer to tell many wordings apart.
#define LEAST_RETAINING 4.5
// A text with few wordings takes each member so many tokens, or is read this many times if it is longer: after four
// times, a model still makes up the numbers in its answers.
#define TOKENS 15360.0
#define FEW    7.0

enum { ROUNDS_MAX = 200 };

static double between(double least, double value, double most)
{
    return value < least ? least : value > most ? most : value;
}

uint32_t lesson_length_rounds(const struct lesson_size *size)
{
    const double tokens = (double)size->tokens, members = size->members,
                 most = between(FEW, TOKENS * members / tokens, MOST),
                 times = between(size->retains ? LEAST_RETAINING : LEAST, ANSWERED / size->wordings, most);
    return (uint32_t)between(1, times * tokens / members / (double)size->step / size->steps + 0.5, ROUNDS_MAX);
}
