#include "llm/model/text_index.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/data.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "tokens are read as they lie in memory");

// How many tokens of a block are learned; *largest becomes the largest of them all.
static uint32_t count_learned(const uint8_t *tokens, uint32_t count, uint32_t id_bits, uint32_t *largest)
{
    uint32_t learned = 0, most = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t token;
        memcpy(&token, tokens + (size_t)i * sizeof token, sizeof token);
        learned += token < DATA_ONLY_READ;
        token &= id_bits;
        most = token > most ? token : most;
    }
    *largest = most;
    return learned;
}

static uint32_t token_at(const uint8_t *tokens, uint64_t at)
{
    uint32_t token;
    memcpy(&token, tokens + at * sizeof token, sizeof token);
    return token;
}

enum core_err text_index_make(struct text_index *index, const uint8_t *tokens, uint64_t count)
{
    const uint64_t blocks = (count + TEXT_INDEX_BLOCK - 1) / TEXT_INDEX_BLOCK;
    *index = (struct text_index){.tokens = count, .before = malloc((blocks + 1) * sizeof *index->before)};
    if (!index->before) return CORE_ERR_NO_MEMORY;
    const uint32_t id_bits = count && token_at(tokens, 0) & DATA_WINDOW ? DATA_ID : ~DATA_ONLY_READ;
    for (uint64_t b = 0; b < blocks; b++) {
        const uint64_t first = b * TEXT_INDEX_BLOCK, left = count - first;
        const uint32_t size = left < TEXT_INDEX_BLOCK ? (uint32_t)left : TEXT_INDEX_BLOCK;
        uint32_t largest, learned = count_learned(tokens + first * sizeof(uint32_t), size, id_bits, &largest);
        if (b == 0 && token_at(tokens, 0) < DATA_ONLY_READ) learned--;
        if (b == 0 || largest > index->largest) {
            index->largest = largest;
            index->largest_at = first;
            while ((token_at(tokens, index->largest_at) & id_bits) != largest) index->largest_at++;
        }
        index->before[b] = index->learned;
        index->learned += learned;
    }
    index->before[blocks] = index->learned;
    return CORE_ERR_OK;
}

void text_index_free(struct text_index *index)
{
    free(index->before);
    *index = (struct text_index){0};
}

uint64_t text_index_find(const struct text_index *index, const uint8_t *tokens, uint64_t number)
{
    check(number < index->learned);
    uint64_t low = 0, high = (index->tokens + TEXT_INDEX_BLOCK - 1) / TEXT_INDEX_BLOCK;
    while (high - low > 1) {  // the last block with no more than `number` before it
        const uint64_t middle = low + (high - low) / 2;
        if (index->before[middle] <= number)
            low = middle;
        else
            high = middle;
    }
    uint64_t left = number - index->before[low];
    for (uint64_t at = low ? low * TEXT_INDEX_BLOCK : 1; at < index->tokens; at++) {
        if (token_at(tokens, at) >= DATA_ONLY_READ) continue;
        if (left-- == 0) return at;
    }
    check(false);  // the tokens are others
    return 0;
}
