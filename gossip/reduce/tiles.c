#include "gossip/reduce/tiles.h"

#include <stdio.h>
#include <string.h>

uint64_t tiles_count(uint64_t length, uint32_t granule)
{
    const uint64_t size = TILE_GRANULES * (uint64_t)granule;
    return (length + size - 1) / size;
}

// Returns the first granule that has other bits already, or -1.
static int merge_tile(uint8_t *tile, uint64_t changed, uint64_t mask, const uint8_t *from, uint32_t granule)
{
    if (!changed && !~mask) {
        memcpy(tile, from, (size_t)TILE_GRANULES * granule);
        return -1;
    }
    for (; mask; mask &= mask - 1, from += granule) {
        const int k = __builtin_ctzll(mask);
        uint8_t *to = tile + (size_t)k * granule;
        if (changed >> k & 1 && memcmp(to, from, granule) != 0) return k;
        tile_copy_granule(to, from, granule);
    }
    return -1;
}

static const char *name_blocks(const struct tile *t, char text[40])
{
    if (t->first == t->last)
        snprintf(text, 40, "block %u", t->first);
    else
        snprintf(text, 40, "one of blocks %u to %u", t->first, t->last);
    return text;
}

static void name_both(struct tiles_conflict *conflict, const struct tile *a, const struct tile *b)
{
    char one[40], other[40];
    snprintf(conflict->blocks, sizeof conflict->blocks, "%s and %s", name_blocks(a->first < b->first ? a : b, one),
             name_blocks(a->first < b->first ? b : a, other));
}

enum core_err tiles_merge(const struct tiled_array *arrays, uint32_t count, struct slice changes, uint32_t first,
                          uint32_t blocks, struct tiles_conflict *conflict)
{
    for (struct reader r = reader_over(changes.data, changes.size); r.at < r.size;) {
        const uint32_t i = read_u8(&r);
        const uint64_t number = read_u32(&r);
        const struct tile added = {read_u64(&r), first, first + blocks - 1};
        if (r.failed || i >= count || !arrays[i].bytes || !added.changed) return CORE_ERR_MALFORMED;
        const uint64_t granule = arrays[i].granule, start = number * TILE_GRANULES * granule;
        const uint64_t size = (uint64_t)__builtin_popcountll(added.changed) * granule;
        const uint64_t end = start + (uint64_t)(TILE_GRANULES - __builtin_clzll(added.changed)) * granule;
        if (end > arrays[i].length || size > r.size - r.at) return CORE_ERR_MALFORMED;
        struct tile *t = &arrays[i].tiles[number];
        const int differs =
            merge_tile(arrays[i].bytes + start, t->changed, added.changed, r.data + r.at, arrays[i].granule);
        if (differs >= 0) {
            *conflict = (struct tiles_conflict){.argument = i, .offset = start + (uint64_t)differs * granule};
            name_both(conflict, t, &added);
            return CORE_ERR_VERIFY_FAILED;
        }
        r.at += size;
        if (!(added.changed & ~t->changed)) continue;
        if (!t->changed || added.first < t->first) t->first = added.first;
        if (added.last > t->last) t->last = added.last;
        t->changed |= added.changed;
    }
    return CORE_ERR_OK;
}
