#include "llm/model/answer/repetition.h"

uint32_t repetition_of(const uint32_t *tokens, uint32_t count)
{
    uint32_t longest = 0;
    for (uint32_t period = 1; period <= REPETITION_PERIOD && longest < REPETITION_MOST; period++) {
        uint32_t same = 0;
        while (same < REPETITION_MOST && same + period < count &&
               tokens[count - 1 - same] == tokens[count - 1 - same - period])
            same++;
        if (same >= (REPETITION_TIMES - 1) * period && same > longest) longest = same;
    }
    return longest;
}
