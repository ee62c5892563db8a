#include "gossip/reduce/patch.h"

#include <string.h>

// ---- from changed granules ----

struct run {
    uint64_t begin, end;  // granules
};

// The first granule from `at` on that has changed, or that hasn't; else the end of the last tile.
static uint64_t find_granule(const struct tiled_array *a, uint64_t at, bool is_changed)
{
    const uint64_t tiles = tiles_count(a->length, a->granule);
    for (uint64_t k = at / TILE_GRANULES; k < tiles; at = ++k * TILE_GRANULES) {
        const uint64_t rest = (is_changed ? a->tiles[k].changed : ~a->tiles[k].changed) >> at % TILE_GRANULES;
        if (rest) return at + (uint64_t)__builtin_ctzll(rest);
    }
    return at;
}

static bool next_run(const struct tiled_array *a, struct run *r)
{
    r->begin = find_granule(a, r->end, true);
    r->end = find_granule(a, r->begin, false);
    return r->begin < r->end;
}

void patch_write(struct writer *w, const struct tiled_array *a)
{
    for (struct run r = {0}; !w->overflowed && next_run(a, &r);) {
        const uint64_t offset = r.begin * a->granule, size = (r.end - r.begin) * a->granule;
        write_u64(w, offset);
        write_slice(w, (struct slice){a->bytes + offset, size});
    }
}

void patch_copy_changed(uint8_t *to, const struct tiled_array *a)
{
    for (struct run r = {0}; next_run(a, &r);)
        memcpy(to + r.begin * a->granule, a->bytes + r.begin * a->granule, (r.end - r.begin) * a->granule);
}

// ---- reading ----

bool patch_find_span(struct slice patch, uint64_t length, uint64_t *begin, uint64_t *end)
{
    *begin = length;
    *end = 0;
    for (struct reader r = reader_over(patch.data, patch.size); r.at < r.size;) {
        const uint64_t offset = read_u64(&r), size = read_slice(&r, r.size).size;
        if (r.failed || !size || offset > length || size > length - offset) return false;
        if (offset < *begin) *begin = offset;
        if (offset + size > *end) *end = offset + size;
    }
    return true;
}

void patch_apply(struct slice patch, uint8_t *to)
{
    for (struct reader r = reader_over(patch.data, patch.size); r.at < r.size;) {
        const uint64_t offset = read_u64(&r);
        const struct slice bytes = read_slice(&r, r.size);
        memcpy(to + offset, bytes.data, bytes.size);
    }
}
