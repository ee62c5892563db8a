#include "hip/arrays/gpus/mirror.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { ROOM_LEAST = 16 };

uint32_t place_first(place_set places)
{
    enum { HALF = 64 };  // bits
    check(places);
    if ((uint64_t)places) return (uint32_t)__builtin_ctzll((uint64_t)places);
    return HALF + (uint32_t)__builtin_ctzll((uint64_t)(places >> HALF));
}

bool mirror_open(struct mirror *m, uint64_t size, place_set places)
{
    *m = (struct mirror){malloc(ROOM_LEAST * sizeof *m->of), 1, ROOM_LEAST};
    if (m->of) *m->of = (struct mirror_segment){size, places};
    return m->of;
}

void mirror_close(struct mirror *m)
{
    free(m->of);
    *m = (struct mirror){0};
}

static uint32_t index_at(const struct mirror *m, uint64_t offset)
{
    uint32_t low = 0, high = m->count - 1;
    check(offset < m->of[high].end);
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (m->of[middle].end <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct mirror_segment mirror_first(const struct mirror *m, struct kernel_range range)
{
    const struct mirror_segment s = m->of[index_at(m, range.begin)];
    return (struct mirror_segment){s.end < range.end ? s.end : range.end, s.places};
}

// Makes a segment end at the offset, and returns its index.
static uint32_t cut_at(struct mirror *m, uint64_t offset)
{
    const uint32_t k = index_at(m, offset - 1);
    if (m->of[k].end == offset) return k;
    memmove(m->of + k + 1, m->of + k, (m->count++ - k) * sizeof *m->of);
    m->of[k].end = offset;
    return k;
}

bool mirror_change(struct mirror *m, struct kernel_range range, place_set kept, place_set added)
{
    if (range.begin == range.end) return true;
    const uint32_t cuts = (range.begin > 0) + (range.end < m->of[m->count - 1].end);
    if (m->count + cuts > m->room) {
        struct mirror_segment *grown = realloc(m->of, 2 * (size_t)m->room * sizeof *grown);
        if (!grown) return false;
        m->of = grown;
        m->room *= 2;
    }
    const uint32_t first = range.begin ? cut_at(m, range.begin) + 1 : 0, last = cut_at(m, range.end);
    const uint32_t end = last + 2 < m->count ? last + 2 : m->count;
    uint32_t count = first;
    for (uint32_t k = first; k < end; k++) {
        struct mirror_segment s = m->of[k];
        if (k <= last) s.places = (s.places & kept) | added;
        count -= count && m->of[count - 1].places == s.places;
        m->of[count++] = s;
    }
    memmove(m->of + count, m->of + end, (m->count - end) * sizeof *m->of);
    m->count -= end - count;
    return true;
}
