#include "arrays/chunks.h"

#include <string.h>
#include <sys/param.h>

enum { LINE = 64, LINE_HEAD = 12, RECORD = LINE_HEAD + LINE };

bool array_chunks_cut(struct array_chunks *c, uint64_t size, uint64_t padded, uint32_t shift)
{
    while (shift <= ARRAY_CHUNK_SHIFT_MOST && padded > (uint64_t)ARRAY_CHUNKS_MAX << shift) shift++;
    if (shift < ARRAY_CHUNK_SHIFT_LEAST || shift > ARRAY_CHUNK_SHIFT_MOST) return false;
    const uint64_t count = (padded + (UINT64_C(1) << shift) - 1) >> shift;
    *c = (struct array_chunks){size, (count << shift) - padded, shift, (uint32_t)count};
    return size <= padded && padded - size < 4096 && (size || !padded);
}

struct array_range array_chunks_range(const struct array_chunks *c, uint32_t first, uint32_t count)
{
    return (struct array_range){first ? ((uint64_t)first << c->shift) - c->lead : 0,
                                MIN(((uint64_t)(first + count) << c->shift) - c->lead, c->size)};
}

uint32_t array_chunk_at(const struct array_chunks *c, uint64_t offset)
{
    return (uint32_t)((offset + c->lead) >> c->shift);
}

struct slice array_unless_zeros(const uint8_t *bytes, size_t size)
{
    const bool are_zeros = !size || (!*bytes && memcmp(bytes, bytes + 1, size - 1) == 0);
    return (struct slice){bytes, are_zeros ? 0 : size};
}

// ---- differences ----

struct line {
    uint32_t number;
    uint64_t mask;
    const uint8_t *bytes;
};

// Members are little-endian.
static struct line line_at(const uint8_t *record)
{
    struct line l = {.bytes = record + LINE_HEAD};
    memcpy(&l.number, record, 4);
    memcpy(&l.mask, record + 4, 8);
    return l;
}

static uint64_t changed_bytes(const uint8_t *now, const uint8_t *before, size_t size)
{
    const uint64_t lows = UINT64_C(0x7f7f7f7f7f7f7f7f);
    uint64_t mask = 0;
    size_t at = 0;
    for (; at + 8 <= size; at += 8) {
        uint64_t a, b;
        memcpy(&a, now + at, 8);
        memcpy(&b, before + at, 8);
        const uint64_t tops = ((((a ^ b) & lows) + lows) | (a ^ b)) & ~lows;  // of the bytes that differ
        mask |= (tops >> 7) * UINT64_C(0x0102040810204080) >> 56 << at;
    }
    for (; at < size; at++) mask |= (uint64_t)(now[at] != before[at]) << at;
    return mask;
}

size_t array_diff_most(size_t size)
{
    return (size + LINE - 1) / LINE * RECORD;
}

size_t array_diff_find(uint8_t *diff, const uint8_t *now, const uint8_t *before, size_t size)
{
    uint8_t *record = diff;
    for (size_t at = 0; at < size; at += LINE) {
        const size_t length = MIN(LINE, size - at);
        const uint64_t mask = changed_bytes(now + at, before + at, length);
        if (!mask) continue;
        memcpy(record, &(uint32_t){(uint32_t)(at / LINE)}, 4);
        memcpy(record + 4, &mask, 8);
        memset(record + LINE_HEAD, 0, LINE);
        memcpy(record + LINE_HEAD, now + at, length);
        record += RECORD;
    }
    return (size_t)(record - diff);
}

bool array_diff_is_valid(struct slice diff, size_t size)
{
    uint64_t least = 0;
    if (!diff.size || diff.size % RECORD) return false;
    for (size_t at = 0; at < diff.size; at += RECORD) {
        const struct line l = line_at(diff.data + at);
        if (l.number < least || !l.mask || (uint64_t)l.number * LINE + (uint64_t)(63 - __builtin_clzll(l.mask)) >= size)
            return false;
        least = l.number + UINT64_C(1);
    }
    return true;
}

struct array_range array_diff_span(struct slice diff, size_t size)
{
    if (!diff.size) return (struct array_range){0};
    const uint64_t end = ((uint64_t)line_at(diff.data + diff.size - RECORD).number + 1) * LINE;
    return (struct array_range){(uint64_t)line_at(diff.data).number * LINE, end < size ? end : size};
}

// A byte of ones for each bit that is set.
static uint64_t bytes_of_bits(uint8_t bits)
{
    const uint64_t spread = bits * UINT64_C(0x0101010101010101) & UINT64_C(0x8040201008040201);
    return ((spread + UINT64_C(0x7f7f7f7f7f7f7f7f)) >> 7 & UINT64_C(0x0101010101010101)) * 0xff;
}

void array_diff_apply(struct slice diff, uint8_t *bytes)
{
    for (size_t at = 0; at < diff.size; at += RECORD) {
        const struct line l = line_at(diff.data + at);
        uint8_t *to = bytes + (size_t)l.number * LINE;
        uint64_t rest = l.mask;
        size_t k = 0;
        // A word ends within the chunk if its last byte or a later one has changed.
        for (; rest >= 0x80; rest >>= 8, k += 8) {
            const uint64_t changed = bytes_of_bits((uint8_t)rest);
            uint64_t old, given;
            memcpy(&old, to + k, 8);
            memcpy(&given, l.bytes + k, 8);
            memcpy(to + k, &(uint64_t){(old & ~changed) | (given & changed)}, 8);
        }
        for (; rest; rest >>= 1, k++)
            if (rest & 1) to[k] = l.bytes[k];
    }
}

bool array_diffs_clash(struct slice a, struct slice b, uint64_t *offset)
{
    for (size_t i = 0, k = 0; i < a.size && k < b.size;) {
        const struct line x = line_at(a.data + i), y = line_at(b.data + k);
        const uint64_t both = x.number == y.number ? x.mask & y.mask : 0;
        const uint64_t clash = both ? both & changed_bytes(x.bytes, y.bytes, LINE) : 0;
        if (clash) return *offset = (uint64_t)x.number * LINE + (uint64_t)__builtin_ctzll(clash), true;
        i += x.number <= y.number ? RECORD : 0;
        k += y.number <= x.number ? RECORD : 0;
    }
    return false;
}
