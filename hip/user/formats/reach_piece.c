#include "hip/user/formats/reach_piece.h"

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t greatest(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

// Returns the skew for a `low` that is higher by `distance`; the next function for one that is lower.
static uint64_t skew_above(struct reach_stride s, uint64_t distance)
{
    const uint64_t sum = s.skew + (distance < s.period ? distance : distance % s.period);
    return sum < s.period ? sum : sum - s.period;
}

static uint64_t skew_below(struct reach_stride s, uint64_t distance)
{
    return skew_above(s, s.period - distance % s.period);
}

struct reach_stride reach_piece_window(const struct reach_piece *p, uint64_t period)
{
    struct reach_stride best = {period, least(p->extent, period - 1) + 1, 0};
    for (const struct reach_stride *s = p->strides; s < p->strides + p->count; s++)
        if (s->width < best.width && s->period % period == 0)
            best = (struct reach_stride){period, s->width, s->skew % period};
    return best;
}

void reach_piece_constrain(struct reach_piece *p, struct reach_stride s)
{
    struct reach_stride *shortest = p->strides;
    if (s.width >= s.period) return;
    for (struct reach_stride *old = p->strides; old < p->strides + p->count; old++) {
        if (old->period == s.period) {
            if (s.width < old->width) *old = s;
            return;
        }
        if (old->period < shortest->period) shortest = old;
    }
    if (p->count < REACH_STRIDES_MAX)
        p->strides[p->count++] = s;
    else if (shortest->period < s.period)
        *shortest = s;
}

// ---- sets ----

static bool raise_low(struct reach_piece *p, uint64_t distance)
{
    if (distance > p->extent) return false;
    for (struct reach_stride *s = p->strides; s < p->strides + p->count; s++) s->skew = skew_above(*s, distance);
    p->low = (int64_t)((uint64_t)p->low + distance);
    p->extent -= distance;
    return true;
}

bool reach_piece_clip(struct reach_piece *p, __int128 low, __int128 high)
{
    const __int128 top = (__int128)p->low + p->extent;
    if (high < p->low || low > top) return false;
    if (high < top) p->extent = (uint64_t)(high - p->low);
    if (low > p->low && !raise_low(p, (uint64_t)(low - p->low))) return false;
    for (const struct reach_stride *s = p->strides; s < p->strides + p->count; s++) {
        if (s->skew >= s->width && !raise_low(p, s->period - s->skew)) return false;
        const uint64_t last = skew_above(*s, p->extent);
        if (last >= s->width) p->extent -= last - s->width + 1;
    }
    // A stride says nothing if one of its runs holds the piece.
    for (uint32_t k = p->count; k-- > 0;) {
        const struct reach_stride s = p->strides[k];
        if (s.skew < s.width && p->extent < s.width - s.skew) p->strides[k] = p->strides[--p->count];
    }
    return true;
}

bool reach_piece_intersect(struct reach_piece *p, const struct reach_piece *other)
{
    if (!reach_piece_clip(p, other->low, reach_piece_high(other))) return false;
    for (uint32_t k = 0; k < other->count; k++) {
        struct reach_stride s = other->strides[k];
        s.skew = skew_above(s, (uint64_t)p->low - (uint64_t)other->low);
        reach_piece_constrain(p, s);
    }
    return reach_piece_clip(p, INT64_MIN, INT64_MAX);
}

bool reach_piece_contains(const struct reach_piece *p, const struct reach_piece *inner)
{
    if (inner->low < p->low || reach_piece_high(inner) > reach_piece_high(p)) return false;
    for (uint32_t k = 0; k < p->count; k++) {
        struct reach_stride s = p->strides[k];
        const struct reach_stride run = reach_piece_window(inner, s.period);
        s.skew = skew_above(s, (uint64_t)inner->low - (uint64_t)p->low);
        if (skew_below(s, run.skew) + run.width > s.width) return false;
    }
    return true;
}

// Returns the run that begins with `first` and holds `second`. Both have one period and one `low`.
static struct reach_stride run_from(struct reach_stride first, struct reach_stride second)
{
    first.width = greatest(first.width, skew_below(first, second.skew) + second.width);
    return first;
}

static uint64_t period_among(const struct reach_piece *a, const struct reach_piece *b, uint32_t index)
{
    return (index < a->count ? a->strides[index] : b->strides[index - a->count]).period;
}

struct reach_piece reach_piece_join(const struct reach_piece *a, const struct reach_piece *b)
{
    const struct reach_piece *lower = a->low < b->low ? a : b, *upper = a->low < b->low ? b : a;
    const uint64_t distance = (uint64_t)upper->low - (uint64_t)lower->low;
    struct reach_piece both = {.low = lower->low, .extent = greatest(lower->extent, distance + upper->extent)};
    for (uint32_t k = 0; k < a->count + b->count; k++) {
        const struct reach_stride one = reach_piece_window(lower, period_among(a, b, k));
        struct reach_stride other = reach_piece_window(upper, one.period);
        other.skew = skew_below(other, distance);
        reach_piece_constrain(&both, run_from(one, other));
        reach_piece_constrain(&both, run_from(other, one));
    }
    return both;
}

__int128 reach_piece_size_by(const struct reach_piece *p, struct reach_stride s)
{
    const uint64_t end = s.skew + p->extent % s.period + 1;
    const __int128 periods = (__int128)(p->extent / s.period) + end / s.period;
    return periods * s.width + least(end % s.period, s.width) - least(s.skew, s.width);
}

__int128 reach_piece_size(const struct reach_piece *p)
{
    __int128 fewest = (__int128)p->extent + 1;
    for (uint32_t k = 0; k < p->count; k++) {
        const __int128 size = reach_piece_size_by(p, p->strides[k]);
        if (size < fewest) fewest = size;
    }
    return fewest;
}

// ---- arithmetic ----

struct reach_piece reach_piece_sum(const struct reach_piece *a, const struct reach_piece *b)
{
    struct reach_piece sum = {.low = (int64_t)((uint64_t)a->low + (uint64_t)b->low)};
    if (__builtin_add_overflow(a->extent, b->extent, &sum.extent)) sum.extent = UINT64_MAX;
    for (uint32_t k = 0; k < a->count + b->count; k++) {
        const uint64_t period = period_among(a, b, k);
        const struct reach_stride x = reach_piece_window(a, period), y = reach_piece_window(b, period);
        reach_piece_constrain(&sum, (struct reach_stride){period, x.width + y.width - 1, skew_above(x, y.skew)});
    }
    return sum;
}

struct reach_piece reach_piece_product(const struct reach_piece *p, int64_t factor)
{
    const uint64_t times = factor < 0 ? -(uint64_t)factor : (uint64_t)factor;
    const int64_t first = factor < 0 ? reach_piece_high(p) : p->low;
    struct reach_piece product = {.low = (int64_t)((uint64_t)first * (uint64_t)factor)};
    if (__builtin_mul_overflow(p->extent, times, &product.extent)) product.extent = UINT64_MAX;
    if (!product.extent || times > REACH_PERIOD_MAX) return product;
    for (uint32_t k = 0; k < p->count; k++) {
        const struct reach_stride s = p->strides[k];
        if (s.period > REACH_PERIOD_MAX / times) continue;
        const uint64_t skew = factor < 0 ? (s.period + s.width - 1 - skew_above(s, p->extent)) % s.period : s.skew;
        product.strides[product.count++] =
            (struct reach_stride){s.period * times, (s.width - 1) * times + 1, skew * times};
    }
    reach_piece_constrain(&product, (struct reach_stride){times, 1, 0});
    return product;
}

static int64_t rounded_down(int64_t number, int64_t divisor)
{
    return number / divisor - (number % divisor < 0);
}

struct reach_piece reach_piece_quotient(const struct reach_piece *p, int64_t divisor)
{
    struct reach_piece quotient = {.low = rounded_down(p->low, divisor)};
    const uint64_t by = (uint64_t)divisor, rest = (uint64_t)p->low - (uint64_t)quotient.low * by;
    quotient.extent = (uint64_t)rounded_down(reach_piece_high(p), divisor) - (uint64_t)quotient.low;
    for (const struct reach_stride *s = p->strides; s < p->strides + p->count; s++) {
        if (s->period % by) continue;
        const uint64_t start = rest + s->period - s->skew;  // of a run, counted from quotient.low * divisor
        struct reach_stride run = {s->period / by, (start + s->width - 1) / by - start / by + 1, 0};
        run.skew = skew_below(run, start / by);
        reach_piece_constrain(&quotient, run);
    }
    return quotient;
}
