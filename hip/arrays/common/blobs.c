#include "hip/arrays/common/blobs.h"

#include <string.h>
#include <sys/param.h>

uint64_t array_blob_blocks(uint64_t size)
{
    return size / ARRAY_BLOCK + (size % ARRAY_BLOCK != 0);
}

// It tells damage from its absence, and is no defence against a member that lies.
uint64_t array_block_digest(const struct array_message *b)
{
    uint64_t sums[4] = {b->block.blob, b->block.index, b->block.size, b->bytes.size};
    for (size_t at = 0; at <= b->bytes.size; at += sizeof sums) {
        uint64_t words[4] = {1, 2, 3, 4};
        if (b->bytes.size - at >= sizeof words)
            memcpy(words, b->bytes.data + at, sizeof words);
        else if (at < b->bytes.size)
            memcpy(words, b->bytes.data + at, b->bytes.size - at);
        for (int k = 0; k < 4; k++) {
            sums[k] = (sums[k] ^ words[k]) * UINT64_C(0x9e3779b97f4a7c15);
            sums[k] ^= sums[k] >> 29;
        }
    }
    return sums[0] + 3 * sums[1] + 5 * sums[2] + 7 * sums[3];
}

bool array_block_is(const struct array_message *b, uint64_t blob, uint64_t size, uint64_t index)
{
    if (b->block.blob != blob || b->block.index != index) return false;
    if (b->block.size != MIN(size - index * ARRAY_BLOCK, ARRAY_BLOCK)) return false;
    return (!b->bytes.size || b->bytes.size == b->block.size) && b->block.digest == array_block_digest(b);
}

bool array_blobs_include(struct slice blobs, uint64_t blob)
{
    for (size_t low = 0, high = blobs.size / 8; low < high;) {
        const size_t middle = low + (high - low) / 2;
        struct reader r = reader_over(blobs.data + 8 * middle, 8);
        const uint64_t found = read_u64(&r);
        if (found == blob) return true;
        if (found < blob) low = middle + 1;
        if (found > blob) high = middle;
    }
    return false;
}
