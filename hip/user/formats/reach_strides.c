#include "hip/user/formats/reach_strides.h"

enum { PIECES_MAX = 8 };  // of one node: a corner of a periodic volume has as many

// Pieces may overlap.
struct pieces {
    const struct reach_set *bounds;  // the node's intervals
    uint32_t count;
    struct reach_piece of[PIECES_MAX];
};

static void load(struct pieces *to, const struct kernel_reach *reach, const struct reach_set *s)
{
    to->bounds = s;
    to->count = s->is_strided ? s->piece_count : s->count;
    for (uint32_t k = 0; k < to->count; k++)
        to->of[k] =
            s->is_strided ? reach->pieces[s->first_piece + k] : reach_piece_between(s->of[k].low, s->of[k].high);
}

// ---- results ----

static bool are_solid_and_touch(const struct reach_piece *a, const struct reach_piece *b)
{
    return !a->count && !b->count && a->low <= (__int128)reach_piece_high(b) + 1 &&
           b->low <= (__int128)reach_piece_high(a) + 1;
}

// Returns the piece that grows least if it takes `p` in.
static struct reach_piece *closest_to(struct pieces *s, const struct reach_piece *p)
{
    struct reach_piece *closest = s->of;
    __int128 fewest = 0;
    for (struct reach_piece *old = s->of; old < s->of + s->count; old++) {
        const struct reach_piece both = reach_piece_join(old, p);
        const __int128 growth = reach_piece_size(&both) - reach_piece_size(old);
        if (old == s->of || growth < fewest) closest = old, fewest = growth;
    }
    return closest;
}

static void insert(struct pieces *s, struct reach_piece p)
{
    for (uint32_t k = s->count; k-- > 0;) {
        if (reach_piece_contains(&s->of[k], &p)) return;
        if (are_solid_and_touch(&s->of[k], &p))
            p = reach_piece_join(&s->of[k], &p);
        else if (!reach_piece_contains(&p, &s->of[k]))
            continue;
        s->of[k] = s->of[--s->count];
    }
    if (s->count < PIECES_MAX) {
        s->of[s->count++] = p;
        return;
    }
    struct reach_piece *closest = closest_to(s, &p);
    *closest = reach_piece_join(closest, &p);
}

// Adds the part of `p` that lies in the node's intervals.
static void add(struct pieces *s, const struct reach_piece *p)
{
    for (const struct kernel_interval *i = s->bounds->of; i < s->bounds->of + s->bounds->count; i++) {
        struct reach_piece part = *p;
        if (reach_piece_clip(&part, i->low, i->high)) insert(s, part);
    }
}

static void add_all(struct pieces *s, const struct pieces *from)
{
    for (uint32_t k = 0; k < from->count; k++) add(s, &from->of[k]);
}

// Adds the numbers of `p`, wrapped to the node's width. If they go all the way round, only powers of two stay periods.
static void add_wrapped(struct pieces *s, struct reach_piece p)
{
    const uint32_t unused = 64 - s->bounds->bits;
    const uint64_t mask = UINT64_MAX >> unused;
    const int64_t lowest = INT64_MIN >> unused;
    if (p.extent >= mask) {
        struct reach_piece all = {.low = lowest, .extent = mask};
        for (const struct reach_stride *old = p.strides; old < p.strides + p.count; old++) {
            const uint64_t below = ((old->period & -old->period) - 1) & mask;
            const uint64_t skew = (old->skew + (uint64_t)lowest - (uint64_t)p.low) & below;
            reach_piece_constrain(&all, (struct reach_stride){below + 1, old->width, skew});
        }
        add(s, &all);
        return;
    }
    p.low = (int64_t)((uint64_t)p.low << unused) >> unused;
    add(s, &p);
    if (!reach_piece_clip(&p, -(__int128)lowest, (__int128)p.low + p.extent)) return;
    p.low = (int64_t)((uint64_t)p.low - mask - 1);
    add(s, &p);
}

// ---- operations; false: the intervals are all that is known ----

static bool add_pair(struct pieces *s, enum reach_operation op, struct reach_piece a, struct reach_piece b)
{
    if (op == REACH_EQ) {
        if (reach_piece_intersect(&a, &b)) add(s, &a);
    } else if (op == REACH_MUL) {
        if (a.extent && b.extent) return false;
        add_wrapped(s, b.extent ? reach_piece_product(&b, a.low) : reach_piece_product(&a, b.low));
    } else if (op == REACH_SHL) {
        if (b.extent || b.low < 0 || b.low >= s->bounds->bits) return false;
        add_wrapped(s, reach_piece_product(&a, (int64_t)(UINT64_C(1) << b.low)));
    } else {
        if (op == REACH_SUB) b = reach_piece_product(&b, -1);
        add_wrapped(s, reach_piece_sum(&a, &b));
    }
    return true;
}

// Returns the piece's numbers plus any multiple of `period`, from its `low` on.
static struct reach_piece repeated(const struct reach_piece *p, uint64_t period, uint64_t extent)
{
    struct reach_piece all = {.low = p->low, .extent = extent};
    reach_piece_constrain(&all, reach_piece_window(p, period));
    for (const struct reach_stride *old = p->strides; old < p->strides + p->count; old++)
        if (period % old->period == 0) reach_piece_constrain(&all, *old);
    return all;
}

static struct reach_piece inverted(const struct reach_piece *p)
{
    struct reach_piece negated = reach_piece_product(p, -1);
    negated.low = ~reach_piece_high(p);
    return negated;
}

// The remainders aren't negative.
static void add_remainders(struct pieces *s, const struct reach_piece *p, int64_t divisor)
{
    const uint64_t period = (uint64_t)divisor;
    struct reach_piece rest = p->extent < period ? *p : repeated(p, period, period - 1);
    rest.low = p->low % divisor + (p->low % divisor < 0 ? divisor : 0);
    for (int64_t shift = 0; shift <= 1; shift++, rest.low -= divisor) {
        struct reach_piece part = rest;
        if (reach_piece_clip(&part, 0, divisor - 1)) add(s, &part);
    }
}

static bool is_constant(const struct reach_set *s)
{
    return s->count == 1 && s->of[0].low == s->of[0].high;
}

static bool add_divided(struct pieces *s, enum reach_operation op, const struct pieces *a, const struct reach_set *b)
{
    if (!is_constant(b) || b->of[0].low < 0 || b->of[0].low >= (int64_t)REACH_PERIOD_MAX) return false;
    int64_t divisor = b->of[0].low;
    if (op == REACH_ASHR || op == REACH_LSHR)
        divisor = divisor < s->bounds->bits && divisor < 63 ? INT64_C(1) << divisor : 0;
    if (op == REACH_AND) divisor = divisor & (divisor + 1) ? 0 : divisor + 1;
    if (!divisor) return false;
    for (const struct reach_piece *p = a->of; p < a->of + a->count; p++) {
        if (p->low < 0 && op != REACH_ASHR && op != REACH_AND) return false;
        if (op == REACH_SREM || op == REACH_UREM || op == REACH_AND)
            add_remainders(s, p, divisor);
        else
            add_wrapped(s, reach_piece_quotient(p, divisor));
    }
    return true;
}

static void add_resized(struct pieces *s, const struct pieces *a, bool is_signed)
{
    const uint64_t lift = is_signed ? 0 : UINT64_C(2) << (a->bounds->bits - 1);
    for (uint32_t k = 0; k < a->count; k++) {
        struct reach_piece negative = a->of[k], others = a->of[k];
        if (lift && reach_piece_clip(&negative, INT64_MIN, -1)) {
            negative.low = (int64_t)((uint64_t)negative.low + lift);
            add_wrapped(s, negative);
        }
        if (reach_piece_clip(&others, lift ? 0 : INT64_MIN, INT64_MAX)) add_wrapped(s, others);
    }
}

// A step that overflows would change the phase. REACH_BEYOND sees only intervals, so the step is a period only if each
// overflow lands outside of them.
static bool add_steps(struct pieces *s, const struct pieces *a, const struct reach_set *b)
{
    if (!is_constant(b) || !a->bounds->count) return false;
    const int64_t step = b->of[0].low, lowest = INT64_MIN >> (64 - s->bounds->bits);
    const uint64_t period = step < 0 ? -(uint64_t)step : (uint64_t)step;
    const __int128 room = step < 0 ? (__int128)~lowest - a->bounds->of[a->bounds->count - 1].high
                                   : (__int128)a->bounds->of[0].low - lowest;
    if (period < 2 || period > REACH_PERIOD_MAX || room < period) return false;
    for (const struct reach_piece *p = a->of; p < a->of + a->count; p++) {
        // Steps downwards are steps upwards of the inverted numbers.
        const struct reach_piece first = step < 0 ? inverted(p) : *p;
        struct reach_piece all = repeated(&first, period, (uint64_t)INT64_MAX - (uint64_t)first.low);
        if (step < 0) all = inverted(&all);
        add(s, &all);
    }
    return true;
}

static bool compute(struct pieces *s, enum reach_operation op, const struct pieces *a, const struct pieces *b)
{
    switch (op) {
    case REACH_ADD:
    case REACH_SUB:
    case REACH_MUL:
    case REACH_SHL:
    case REACH_EQ:
        for (uint32_t k = 0; k < a->count * b->count; k++)
            if (!add_pair(s, op, a->of[k / b->count], b->of[k % b->count])) return false;
        return true;
    case REACH_ASHR:
    case REACH_LSHR:
    case REACH_SDIV:
    case REACH_UDIV:
    case REACH_SREM:
    case REACH_UREM:
    case REACH_AND: return add_divided(s, op, a, b->bounds);
    case REACH_RESIZE:
    case REACH_ZEXT: add_resized(s, a, op == REACH_RESIZE); return true;
    case REACH_ONWARDS: return add_steps(s, a, b->bounds);
    case REACH_EITHER:
    case REACH_SMIN:
    case REACH_SMAX:
    case REACH_UMIN:
    case REACH_UMAX: add_all(s, a), add_all(s, b); return true;
    case REACH_OR:
    case REACH_XOR: return false;
    default:  // REACH_WHEN and the comparisons, which the intervals have applied
        if (b->count) add_all(s, a);
        return true;
    }
}

static bool equals_bounds(const struct pieces *s)
{
    uint32_t equal = 0;
    for (const struct kernel_interval *i = s->bounds->of; i < s->bounds->of + s->bounds->count; i++)
        for (const struct reach_piece *p = s->of; p < s->of + s->count; p++)
            equal |= (uint32_t)(!p->count && p->low == i->low && reach_piece_high(p) == i->high) << (i - s->bounds->of);
    return equal + 1 == 1u << s->bounds->count;
}

void reach_strides_refine(struct kernel_reach *reach, struct reach_set *s, enum reach_operation op,
                          const struct reach_set *a, const struct reach_set *b)
{
    struct pieces left, right, result;
    const bool makes_strides = op == REACH_MUL || op == REACH_SHL || op == REACH_ONWARDS;
    if (!s->count || !(makes_strides || a->is_strided || b->is_strided)) return;
    if (reach->piece_count > REACH_PIECES_MAX - PIECES_MAX) return;
    load(&left, reach, a);
    load(&right, reach, b);
    result.bounds = s;
    result.count = 0;
    if (!compute(&result, op, &left, &right) || equals_bounds(&result)) return;
    s->is_strided = true;
    s->first_piece = (uint16_t)reach->piece_count;
    s->piece_count = (uint8_t)result.count;
    for (uint32_t k = 0; k < result.count; k++) reach->pieces[reach->piece_count++] = result.of[k];
}

void reach_strides_note_access(struct kernel_reach *reach, bool writes, uint32_t parameters, const struct reach_set *at,
                               int64_t bytes)
{
    const struct reach_piece each = {.extent = (uint64_t)bytes - 1};
    struct pieces starts;
    load(&starts, reach, at);
    if (reach->access_count + starts.count > REACH_ACCESSES_MAX) reach->unlisted[writes] |= parameters;
    for (uint32_t k = 0; k < starts.count && parameters & ~reach->unlisted[writes]; k++) {
        struct reach_piece all = reach_piece_sum(&starts.of[k], &each);
        if (reach_piece_clip(&all, INT64_MIN, INT64_MAX))
            reach->accesses[reach->access_count++] = (struct reach_access){all, parameters, writes};
    }
}
