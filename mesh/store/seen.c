#include "mesh/store/seen.h"

#include <string.h>

enum { LANES = 4 };
static const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);  // 2^64 over the golden ratio

uint64_t seen_sum(const uint8_t *data, size_t size)
{
    // Each step can be undone, so that a difference in one word never gets lost; four chains don't wait for each other.
    uint64_t sums[LANES] = {size, 1, 2, 3}, words[LANES];
    size_t at = 0;
    for (; size - at >= sizeof words; at += sizeof words) {
        memcpy(words, data + at, sizeof words);
        for (int i = 0; i < LANES; i++) sums[i] = (sums[i] ^ words[i]) * odd;
    }
    memset(words, 0, sizeof words);
    if (size > at) memcpy(words, data + at, size - at);
    uint64_t all = 0;
    for (int i = 0; i < LANES; i++) {
        sums[i] = (sums[i] ^ words[i]) * odd;
        all = (all ^ sums[i] ^ sums[i] >> 32) * odd;
    }
    return all;
}

static uint64_t tag_of(const struct core_hash *chunk)
{
    uint64_t tag;
    memcpy(&tag, chunk->bytes, sizeof tag);
    return tag;
}

void seen_note(struct seen *s, const struct core_hash *chunk, uint64_t sum)
{
    const uint64_t tag = tag_of(chunk);
    s->items[tag % SEEN_CHUNKS].tag = tag;
    s->items[tag % SEEN_CHUNKS].sum = sum;
}

bool seen_is(const struct seen *s, const struct core_hash *chunk, uint64_t sum)
{
    const uint64_t tag = tag_of(chunk);
    return tag && s->items[tag % SEEN_CHUNKS].tag == tag && s->items[tag % SEEN_CHUNKS].sum == sum;
}
