// A block's word has 52 bits, from the lowest on:
//
//   usual   a level of 1 to 15 in 4 bits; for each of 16 groups the position in it (2 bits) and the sign
//   list    0 in 4 bits; a level in 4 bits; six times a position in the block (6 bits) and the sign
//
// A block with a group of four zeros takes the list, which repeats its last entry if it has fewer than six.
#include "gossip/reduce/sparse.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/blob.h"

enum { WORD_BITS = 52, WORD_BYTES = 7, LEVEL_BITS = 4, LEVEL_MAX = 15 };
enum { GROUP = 4, GROUPS = SPARSE_BLOCK / GROUP, GROUP_BITS = 3, LISTED = 6, LISTED_BITS = 7 };
enum { REDUCE_ELEMENTS = 1024 };  // decoded at a time

static const int8_t magnitudes[LEVEL_MAX + 1] = {0, 1, 2, 3, 4, 5, 6, 8, 11, 16, 23, 32, 45, 64, 91, 127};

size_t sparse_bytes(size_t elements, size_t exact)
{
    check(exact <= elements && elements % SPARSE_BLOCK == 0 && exact % SPARSE_BLOCK == 0);
    return exact + ((elements - exact) / SPARSE_BLOCK * WORD_BITS + 7) / 8;
}

size_t sparse_exact_within(size_t exact, size_t first, size_t count)
{
    if (exact <= first) return 0;
    return exact - first < count ? exact - first : count;
}

// ---- one block ----

static uint64_t choose_level(int sum, int count, enum sparse_gain gain)
{
    uint64_t level = 0;
    while (level < LEVEL_MAX && 7 * count * magnitudes[level] < (int)gain * sum) level++;
    return level;
}

// Of equal magnitudes the first one.
static int find_largest(const int8_t *values, int count)
{
    int best = 0;
    for (int i = 0; i < count; i++) {
        const int rank = abs(values[i]) * count + (count - 1 - i);
        best = rank > best ? rank : best;
    }
    return count - 1 - best % count;
}

static uint64_t encode_list(const int8_t *block, enum sparse_gain gain)
{
    int8_t rest[SPARSE_BLOCK];
    uint64_t entries = 0, entry = 0;
    int sum = 0, count = 0;
    memcpy(rest, block, sizeof rest);
    for (int k = 0; k < LISTED; k++) {
        const int at = count == k ? find_largest(rest, SPARSE_BLOCK) : 0;
        if (rest[at]) {
            entry = (uint64_t)(at + SPARSE_BLOCK * (rest[at] < 0));
            sum += abs(rest[at]);
            count++;
            rest[at] = 0;
        }
        entries |= entry << k * LISTED_BITS;
    }
    return (entries << LEVEL_BITS | choose_level(sum, count, gain)) << LEVEL_BITS;
}

static uint64_t encode_block(const int8_t *block, enum sparse_gain gain)
{
    uint64_t entries = 0;
    int sum = 0;
    for (size_t g = 0; g < GROUPS; g++) {
        const int8_t *group = block + g * GROUP;
        const int at = find_largest(group, GROUP);
        if (!group[at]) return encode_list(block, gain);
        entries |= (uint64_t)(at + GROUP * (group[at] < 0)) << g * GROUP_BITS;
        sum += abs(group[at]);
    }
    return entries << LEVEL_BITS | choose_level(sum, GROUPS, gain);
}

static void decode_block(int8_t *block, uint64_t word)
{
    const bool is_list = !(word & LEVEL_MAX);
    if (is_list) word >>= LEVEL_BITS;
    const int8_t by_sign[2] = {magnitudes[word & LEVEL_MAX], (int8_t)-magnitudes[word & LEVEL_MAX]};
    word >>= LEVEL_BITS;
    memset(block, 0, SPARSE_BLOCK);
    if (is_list) {
        for (size_t k = 0; k < LISTED; k++, word >>= LISTED_BITS)
            block[word % SPARSE_BLOCK] = by_sign[word / SPARSE_BLOCK & 1];
    } else {
        for (size_t g = 0; g < GROUPS; g++, word >>= GROUP_BITS)
            block[g * GROUP + word % GROUP] = by_sign[word / GROUP & 1];
    }
}

// ---- vectors ----

void sparse_encode(uint8_t *out, int8_t *values, size_t elements, size_t exact, enum sparse_gain gain)
{
    memset(out, 0, sparse_bytes(elements, exact));
    memcpy(out, values, exact);
    for (size_t at = exact, bit = 8 * exact; at < elements; at += SPARSE_BLOCK, bit += WORD_BITS) {
        int8_t sent[SPARSE_BLOCK];
        const uint64_t word = encode_block(values + at, gain);
        for (size_t i = 0; i < WORD_BYTES; i++) out[bit / 8 + i] |= (uint8_t)(word << bit % 8 >> 8 * i);
        decode_block(sent, word);
        for (size_t i = 0; i < SPARSE_BLOCK; i++) values[at + i] = (int8_t)(values[at + i] - sent[i]);
    }
}

void sparse_decode(int8_t *out, const uint8_t *data, size_t exact, size_t first, size_t count)
{
    check(first % SPARSE_BLOCK == 0 && count % SPARSE_BLOCK == 0);
    const size_t copied = sparse_exact_within(exact, first, count);
    if (copied) memcpy(out, data + first, copied);
    for (size_t at = copied; at < count; at += SPARSE_BLOCK) {
        const size_t bit = 8 * exact + (first + at - exact) / SPARSE_BLOCK * WORD_BITS;
        uint64_t word = 0;
        for (size_t i = 0; i < WORD_BYTES; i++) word |= (uint64_t)data[bit / 8 + i] << 8 * i;
        decode_block(out + at, word >> bit % 8);
    }
}

enum core_err sparse_reduce(uint8_t *out, uint32_t out_bits, const struct sum_input *inputs, size_t count,
                            size_t elements, size_t exact)
{
    int8_t values[REDUCE_SLOTS][REDUCE_ELEMENTS];
    struct sum_input decoded[REDUCE_SLOTS];
    enum core_err err = CORE_ERR_OK;
    check(count <= REDUCE_SLOTS);
    for (size_t first = 0; first < elements && !err; first += REDUCE_ELEMENTS) {
        const size_t size = elements - first < REDUCE_ELEMENTS ? elements - first : REDUCE_ELEMENTS;
        for (size_t i = 0; i < count; i++) {
            sparse_decode(values[i], inputs[i].data, exact, first, size);
            decoded[i] = (struct sum_input){(const uint8_t *)values[i], SPARSE_VALUE_BITS, inputs[i].weight};
        }
        err = sum_reduce(out + sum_bytes(out_bits, first), out_bits, decoded, count, size);
    }
    return err;
}
