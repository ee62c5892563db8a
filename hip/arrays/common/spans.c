#include "hip/arrays/common/spans.h"

#include <sys/param.h>

// ---- spans ----

struct kernel_span span_solid(uint64_t begin, uint64_t end)
{
    return (struct kernel_span){.begin = begin, .end = MAX(begin, end)};
}

bool span_is_valid(const struct kernel_span *s, uint64_t array_size)
{
    const bool has_runs = s->period <= ARRAY_BYTES_MAX && s->phase < s->period && s->width && s->width < s->period;
    return s->begin <= s->end && s->end <= array_size && (s->period ? has_runs : !s->phase && !s->width);
}

struct kernel_span span_clip(struct kernel_span s, struct kernel_range r)
{
    s.begin = MIN(MAX(s.begin, r.begin), s.end);
    s.end = MAX(MIN(s.end, r.end), s.begin);
    return s;
}

// Counts the bytes of the endless pattern in front of an offset, from a run that begins before 0.
static uint64_t count_pattern(const struct kernel_span *s, uint64_t offset)
{
    if (!s->period) return offset;
    const uint64_t shifted = offset + s->period - s->phase;
    return shifted / s->period * s->width + MIN(shifted % s->period, s->width);
}

uint64_t span_size_below(const struct kernel_span *s, uint64_t offset)
{
    return count_pattern(s, MIN(MAX(offset, s->begin), s->end)) - count_pattern(s, s->begin);
}

uint64_t span_size(const struct kernel_span *s)
{
    return span_size_below(s, s->end);
}

uint64_t span_offset_of(const struct kernel_span *s, uint64_t packed)
{
    if (packed >= span_size(s)) return s->end;
    const uint64_t number = count_pattern(s, s->begin) + packed;
    return s->period ? number / s->width * s->period + number % s->width + s->phase - s->period : number;
}

struct kernel_range span_run_from(const struct kernel_span *s, uint64_t offset)
{
    struct kernel_range r = {MAX(offset, s->begin), s->end};
    if (s->period) {
        uint64_t within = (r.begin + s->period - s->phase) % s->period;
        if (within >= s->width) {
            r.begin += s->period - within;
            within = 0;
        }
        r.end = MIN(r.end, r.begin + s->width - within);
    }
    return r.begin < r.end ? r : (struct kernel_range){0};
}

// Goes through the runs of `coarse`.
static uint64_t count_common(const struct kernel_span *coarse, const struct kernel_span *fine, struct kernel_range r)
{
    const struct kernel_span clipped = span_clip(*coarse, r);
    uint64_t size = 0;
    for (struct kernel_range run = {0}; (run = span_run_from(&clipped, run.end)).end;)
        size += span_size_below(fine, run.end) - span_size_below(fine, run.begin);
    return size;
}

uint64_t span_common_size(const struct kernel_span *a, const struct kernel_span *b)
{
    const struct kernel_range r = {MAX(a->begin, b->begin), MIN(a->end, b->end)};
    if (r.begin >= r.end) return 0;
    if (!a->period || a->period != b->period) {
        const bool is_coarser = !a->period || (b->period && a->period > b->period);
        return is_coarser ? count_common(a, b, r) : count_common(b, a, r);
    }
    const uint64_t periods = (r.end - r.begin) / a->period;
    const uint64_t each = periods ? count_common(a, b, (struct kernel_range){r.begin, r.begin + a->period}) : 0;
    return periods * each + count_common(a, b, (struct kernel_range){r.begin + periods * a->period, r.end});
}

uint64_t span_resident_size(const struct kernel_span *s)
{
    const uint64_t size = span_size(s), hull = s->end - s->begin;
    if (!size) return 0;
    return (s->period ? MIN(hull, size + hull / s->period * ARRAY_PAGE) : size) + ARRAY_PAGE;
}

struct kernel_range span_walk_next(struct span_walk *w, uint64_t most)
{
    for (;;) {
        const struct kernel_range a = span_run_from(&w->a, w->at);
        const struct kernel_range b = a.end ? span_run_from(&w->b, a.begin) : a;
        if (!b.end || !most) return (struct kernel_range){0};
        w->at = b.begin;
        if (b.begin >= a.end) continue;
        w->at += MIN(MIN(a.end, b.end) - b.begin, most);
        return (struct kernel_range){b.begin, w->at};
    }
}

struct kernel_range array_range_join(struct kernel_range a, struct kernel_range b)
{
    if (a.begin == a.end || b.begin == b.end) return a.begin == a.end ? b : a;
    return (struct kernel_range){MIN(a.begin, b.begin), MAX(a.end, b.end)};
}

// ---- layouts ----

uint64_t array_shares_cut(const struct array_shares *s, uint64_t things, uint32_t place)
{
    const unsigned __int128 end = place ? s->ends[place - 1] : 0;
    return (uint64_t)((end * things + (1u << (ARRAY_SHARE_BITS - 1))) >> ARRAY_SHARE_BITS);
}

struct array_layout array_layout_plain(uint64_t array_size)
{
    return (struct array_layout){.unit = ARRAY_PAGE, .units = (array_size + ARRAY_PAGE - 1) / ARRAY_PAGE};
}

bool array_layout_is_valid(const struct array_layout *l)
{
    const int64_t most = ARRAY_BYTES_MAX;
    const bool has_origin = l->period ? (uint64_t)l->origin < l->period : -most <= l->origin && l->origin <= most;
    return has_origin && l->unit && l->units <= 2 * ARRAY_BYTES_MAX / l->unit && l->period <= ARRAY_BYTES_MAX;
}

struct kernel_span array_layout_part(const struct array_layout *l, uint64_t array_size, const struct array_shares *s,
                                     uint32_t place)
{
    const uint64_t low = array_shares_cut(s, l->units, place) * l->unit;
    const uint64_t high = array_shares_cut(s, l->units, place + 1) * l->unit;
    const bool is_last = place + 1 == s->count;
    if (!l->period) {
        const uint64_t begin = place ? (uint64_t)MAX(l->origin + (int64_t)low, 0) : 0;
        const uint64_t end = is_last ? array_size : (uint64_t)MAX(l->origin + (int64_t)high, 0);
        return span_solid(MIN(begin, array_size), MIN(end, array_size));
    }
    const uint64_t width = (is_last ? l->period : MIN(high, l->period)) - MIN(low, l->period);
    if (!width || width == l->period) return span_solid(0, width ? array_size : 0);
    return (struct kernel_span){0, array_size, l->period, ((uint64_t)l->origin + low) % l->period, width};
}
