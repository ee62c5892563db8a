// Checks of the spans of a reach, for its tests and its fuzzer.
#ifndef TESTS_UNIT_HIP_USER_SPANS_H
#define TESTS_UNIT_HIP_USER_SPANS_H

#include "hip/user/formats/reach.h"

struct spans {
    uint32_t count;
    struct kernel_span of[KERNEL_SPANS_MAX];
};

static inline bool span_has(const struct kernel_span *s, uint64_t byte)
{
    if (byte < s->begin || byte >= s->end) return false;
    return !s->period || (byte % s->period + s->period - s->phase) % s->period < s->width;
}

static inline bool spans_have(const struct spans *all, uint64_t byte)
{
    for (uint32_t k = 0; k < all->count; k++)
        if (span_has(&all->of[k], byte)) return true;
    return false;
}

// Two spans of one period that share a byte share the first one of a run, or of one of them.
static inline bool begins_run_in(const struct kernel_span *s, const struct kernel_span *other)
{
    if (span_has(other, s->begin)) return true;
    if (!s->period) return false;
    const uint64_t from = s->begin > other->begin ? s->begin : other->begin;
    const uint64_t run = from + (s->phase + s->period - from % s->period) % s->period;
    return span_has(s, run) && span_has(other, run);
}

// Checks all that reach.h promises of their form.
static inline bool spans_are_valid(const struct spans *all, uint64_t size)
{
    for (const struct kernel_span *s = all->of; s < all->of + all->count; s++) {
        if (s->period ? s->phase >= s->period || !s->width || s->width >= s->period : s->phase || s->width)
            return false;
        if (s->end > size || !span_has(s, s->begin) || !span_has(s, s->end - 1)) return false;
        for (const struct kernel_span *before = all->of; before < s; before++)
            if (before->begin > s->begin ||
                (before->period == s->period && (begins_run_in(s, before) || begins_run_in(before, s))))
                return false;
    }
    return all->count <= KERNEL_SPANS_MAX;
}

#endif
