#include "runs/train/update/epoch_order.h"

#include <string.h>

#include "core/check.h"
#include "runs/train/update/streams.h"

enum { FEISTEL_ROUNDS = 4 };

uint64_t epoch_ranges_size(const struct epoch_ranges *ranges)
{
    uint64_t size = 0;
    for (uint32_t i = 0; i < ranges->count; i++) size += ranges->range[i].end - ranges->range[i].from;
    return size;
}

static void append_range(struct epoch_ranges *out, struct epoch_range range)
{
    if (out->count && out->range[out->count - 1].end == range.from) {
        out->range[out->count - 1].end = range.end;
        return;
    }
    if (out->count == EPOCH_RANGES_MAX) memmove(out->range, out->range + 1, --out->count * sizeof *out->range);
    out->range[out->count++] = range;
}

void epoch_ranges_append(struct epoch_ranges *out, const struct epoch_ranges *ranges, uint64_t skip, uint64_t count)
{
    for (uint32_t i = 0; i < ranges->count && count; i++) {
        struct epoch_range range = ranges->range[i];
        if (skip >= range.end - range.from) {
            skip -= range.end - range.from;
            continue;
        }
        range.from += (uint32_t)skip;
        if (range.end - range.from > count) range.end = range.from + (uint32_t)count;
        append_range(out, range);
        count -= range.end - range.from;
        skip = 0;
    }
}

// A Feistel network permutes the numbers below a power of 4. Applied until the result is below `windows`, it permutes
// these (cycle walking), without a table.
uint32_t epoch_window(uint64_t seed, uint32_t windows, uint32_t position)
{
    check(windows > 0);
    const uint64_t epoch = position / windows;
    uint32_t bits = 1, number = position % windows;
    while (UINT64_C(1) << 2 * bits < windows) bits++;
    const uint32_t mask = (1u << bits) - 1;
    do {
        for (uint32_t round = 0; round < FEISTEL_ROUNDS; round++) {
            const uint32_t low = number & mask;
            const uint32_t mixed = stream_block(seed, STREAM_EPOCH, low, epoch << 8 | round).word[0] & mask;
            number = low << bits | (number >> bits ^ mixed);
        }
    } while (number >= windows);
    return number;
}
