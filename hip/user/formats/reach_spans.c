#include "hip/user/formats/reach_spans.h"

enum { GAP_BYTES = 64, GAP_PART = 8 };  // a gap is small if it has at most these bytes, or this part of a run
enum { CHOICES_MAX = 4 };

// Spans from the argument's address, each with at most one stride.
struct list {
    uint64_t preferred;  // a period that wins over others; or 0
    uint32_t count;
    struct reach_piece of[KERNEL_SPANS_MAX];
};

static __int128 least(__int128 a, __int128 b)
{
    return a < b ? a : b;
}

static bool has_wide_gaps(const struct reach_stride *s)
{
    return s->period - s->width > GAP_BYTES && s->period - s->width > s->width / GAP_PART;
}

// Among the strides with wide gaps, keeps the preferred one, or that with the fewest bytes. False: the piece is empty.
static bool keep_best_stride(struct reach_piece *p, uint64_t preferred)
{
    const struct reach_piece given = *p;
    p->count = 0;
    for (const struct reach_stride *s = given.strides; s < given.strides + given.count; s++) {
        if (!has_wide_gaps(s)) continue;
        if (!p->count || s->period == preferred || reach_piece_size_by(p, *s) < reach_piece_size(p))
            p->strides[0] = *s, p->count = 1;
        if (s->period == preferred) break;
    }
    return reach_piece_clip(p, INT64_MIN, INT64_MAX);
}

static __int128 bytes_between_ends(struct reach_piece p, const struct reach_piece *ends)
{
    return reach_piece_clip(&p, ends->low, reach_piece_high(ends)) ? reach_piece_size(&p) : 0;
}

// Returns the bytes that a merge adds beyond small gaps, as an estimate; at most 0 if the two should be merged.
static __int128 cost_of_merging(const struct reach_piece *a, const struct reach_piece *b)
{
    const struct reach_piece both = reach_piece_join(a, b);
    const __int128 of_a = reach_piece_size(a), of_b = reach_piece_size(b);
    __int128 shared = least(bytes_between_ends(*a, b), bytes_between_ends(*b, a));
    __int128 allowed = GAP_BYTES + (least(of_a, of_b) >> __builtin_ctz(GAP_PART));
    if (a->count && b->count && a->strides->period == b->strides->period) {
        const uint64_t period = a->strides->period, width = both.count ? both.strides->width : period;
        const __int128 gap = (__int128)width - a->strides->width - b->strides->width;
        if (gap < 0 && shared) return 0;
        shared = 0;
        if (gap > 0 && gap <= GAP_BYTES) allowed += gap * ((uint64_t)least(a->extent, b->extent) / period + 2);
    }
    return reach_piece_size(&both) - (of_a + of_b - shared) - allowed;
}

static void add(struct list *all, struct reach_piece bytes)
{
    while (keep_best_stride(&bytes, all->preferred)) {
        uint32_t closest = 0;
        __int128 lowest = 1;
        for (uint32_t k = 0; k < all->count && lowest > 0; k++) {
            const __int128 cost = cost_of_merging(&all->of[k], &bytes);
            if (!k || cost < lowest) closest = k, lowest = cost;
        }
        if (lowest > 0 && all->count < KERNEL_SPANS_MAX) {
            all->of[all->count++] = bytes;
            return;
        }
        bytes = reach_piece_join(&all->of[closest], &bytes);
        all->of[closest] = all->of[--all->count];
    }
}

static void write_spans(const struct list *all, uint64_t offset, struct kernel_span spans[KERNEL_SPANS_MAX])
{
    for (uint32_t k = 0; k < all->count; k++) {
        const struct reach_piece *p = &all->of[k];
        struct kernel_span span = {.begin = (uint64_t)p->low + offset};
        span.end = span.begin + p->extent + 1;
        if (p->count) {
            span.period = p->strides->period;
            span.phase = (span.begin % span.period + span.period - p->strides->skew) % span.period;
            span.width = p->strides->width;
        }
        uint32_t at = k;
        for (; at && spans[at - 1].begin > span.begin; at--) spans[at] = spans[at - 1];
        spans[at] = span;
    }
}

// Adds the periods between which a piece has a choice. Returns the new number of choices.
static uint32_t note_choices(uint64_t choices[CHOICES_MAX], uint32_t count, const struct reach_piece *p)
{
    uint32_t wide = 0;
    for (uint32_t k = 0; k < p->count; k++) wide += has_wide_gaps(&p->strides[k]);
    for (const struct reach_stride *s = p->strides; s < p->strides + p->count && wide > 1; s++) {
        uint32_t at = 0;
        while (at < count && choices[at] != s->period) at++;
        if (at == count && count < CHOICES_MAX && has_wide_gaps(s)) choices[count++] = s->period;
    }
    return count;
}

// The best period of each access may be a bad one for all: those of a tile fill each other's gaps. So each is tried.
uint32_t reach_spans_merge(const struct reach_piece *const *pieces, uint32_t count, uint64_t offset, uint64_t size,
                           struct kernel_span spans[KERNEL_SPANS_MAX])
{
    uint64_t choices[CHOICES_MAX] = {0};
    uint32_t choice_count = 1, span_count = 0;
    __int128 fewest = 0;
    struct list all;
    for (uint32_t choice = 0; choice < choice_count; choice++) {
        __int128 bytes = 0;
        all.preferred = choices[choice], all.count = 0;
        for (uint32_t k = 0; k < count; k++) {
            struct reach_piece p = *pieces[k];
            if (!reach_piece_clip(&p, -(__int128)offset, (__int128)size - offset - 1)) continue;
            choice_count = note_choices(choices, choice_count, &p);
            add(&all, p);
        }
        for (uint32_t k = 0; k < all.count; k++) bytes += reach_piece_size(&all.of[k]);
        if (choice && bytes >= fewest) continue;
        write_spans(&all, offset, spans);
        span_count = all.count, fewest = bytes;
    }
    return span_count;
}
