// A value is a set of up to four intervals of signed numbers of its width. So an index that wraps, or goes round a
// periodic edge, stays two narrow intervals. Operations take each pair of intervals in 128 bits, and wrap the result.
#include "hip/user/formats/reach.h"

#include <string.h>

#include "hip/user/formats/reach_spans.h"
#include "hip/user/formats/reach_strides.h"

struct wide {
    __int128 low, high;
};

static __int128 least(__int128 a, __int128 b)
{
    return a < b ? a : b;
}

static __int128 greatest(__int128 a, __int128 b)
{
    return a > b ? a : b;
}

// ---- sets ----

// `of` has room for one more than `most`.
static void insert(struct kernel_interval *of, uint32_t *count, uint32_t most, struct kernel_interval i)
{
    uint32_t first = 0, end, closest = 0;
    while (first < *count && (__int128)of[first].high + 1 < i.low) first++;
    for (end = first; end < *count && of[end].low <= (__int128)i.high + 1; end++)
        i = (struct kernel_interval){(int64_t)least(i.low, of[end].low), (int64_t)greatest(i.high, of[end].high)};
    memmove(of + first + 1, of + end, (*count - end) * sizeof *of);
    of[first] = i;
    *count = *count + 1 - (end - first);
    if (*count <= most) return;
    for (uint32_t k = 1; k < most; k++)
        if ((__int128)of[k + 1].low - of[k].high < (__int128)of[closest + 1].low - of[closest].high) closest = k;
    of[closest].high = of[closest + 1].high;
    memmove(of + closest + 1, of + closest + 2, (--*count - closest - 1) * sizeof *of);
}

// Adds the numbers from `low` to `high`, wrapped to the set's width.
static void add(struct reach_set *s, __int128 low, __int128 high)
{
    const __int128 all = (__int128)1 << s->bits, half = all / 2;
    if (low > high) return;
    if (high - (all - 1) >= low) low = -half, high = half - 1;
    const __int128 shift = ((low + half) & (all - 1)) - half - low;
    low += shift, high += shift;
    insert(s->of, &s->count, REACH_SET_MAX, (struct kernel_interval){(int64_t)low, (int64_t)least(high, half - 1)});
    if (high >= half)
        insert(s->of, &s->count, REACH_SET_MAX, (struct kernel_interval){(int64_t)-half, (int64_t)(high - all)});
}

static void add_any(struct reach_set *s)
{
    add(s, 0, (__int128)1 << 64);
}

// Cuts the intervals at zero, and returns their number. Without a sign, negative numbers are the large ones.
static uint32_t pieces_of(const struct reach_set *s, bool is_signed, struct wide pieces[REACH_SET_MAX + 1])
{
    const __int128 lift = is_signed ? 0 : (__int128)1 << s->bits;
    uint32_t count = 0;
    for (const struct kernel_interval *i = s->of; i < s->of + s->count; i++) {
        if (i->low < 0) pieces[count++] = (struct wide){i->low + lift, least(i->high, -1) + lift};
        if (i->high >= 0) pieces[count++] = (struct wide){greatest(i->low, 0), i->high};
    }
    return count;
}

// ---- operations ----

static void add_corners(struct reach_set *s, __int128 a, __int128 b, __int128 c, __int128 d)
{
    add(s, least(least(a, b), least(c, d)), greatest(greatest(a, b), greatest(c, d)));
}

// Both have at most 64 bits beside their sign, and `b` is positive. The program has no library for wider divisions.
static __int128 quotient(__int128 a, __int128 b)
{
    return a < 0 ? -(__int128)((uint64_t)-a / (uint64_t)b) : (uint64_t)a / (uint64_t)b;
}

// A remainder has its dividend's sign.
static void add_remainders(struct reach_set *s, struct wide a, struct wide b)
{
    const __int128 sign = a.low < 0 ? -1 : 1, low = least(a.low * sign, a.high * sign), high = low + a.high - a.low;
    const bool is_narrow = b.low == b.high && high - low < b.low;
    const __int128 first = is_narrow ? (uint64_t)low % (uint64_t)b.low : high < b.low ? low : 0;
    const __int128 last = is_narrow ? (uint64_t)high % (uint64_t)b.low : least(high, b.high - 1);
    const __int128 top = first <= last ? last : b.high - 1;
    add_corners(s, first * sign, top * sign, top * sign, top * sign);
    if (first > last) add_corners(s, 0, 0, 0, last * sign);
}

// The number with all of its lower bits set.
static __int128 filled(__int128 x)
{
    return x ? ((__int128)1 << (64 - __builtin_clzll((uint64_t)x))) - 1 : 0;
}

static void add_masked(struct reach_set *s, struct wide a, struct wide b)
{
    const __int128 mask = b.low, below = (mask & -mask) - 1;
    if (mask != b.high || !mask || (mask | below) != filled(mask))
        add(s, 0, least(a.high, b.high));
    else if (!below && mask < UINT64_MAX)
        add_remainders(s, a, (struct wide){mask + 1, mask + 1});
    else if (a.high <= filled(mask))
        add(s, a.low & mask, a.high & mask);
    else
        add(s, 0, mask);
}

static void add_shifted(struct reach_set *s, enum reach_operation op, struct wide a, struct wide b)
{
    if (b.low < 0 || b.high >= s->bits) {
        add_any(s);
        return;
    }
    const __int128 fewest = (__int128)1 << b.low, most = (__int128)1 << b.high;
    if (op == REACH_SHL)
        add_corners(s, a.low * fewest, a.low * most, a.high * fewest, a.high * most);
    else
        add_corners(s, a.low >> b.low, a.low >> b.high, a.high >> b.low, a.high >> b.high);
}

// A division by zero is a fault, or gives any number; so it is left out only beside other divisors.
static void add_divided(struct reach_set *s, enum reach_operation op, struct wide a, struct wide b)
{
    b.low += !b.low;
    if (b.low < 0 || b.high < b.low)
        add_any(s);
    else if (op == REACH_SREM || op == REACH_UREM)
        add_remainders(s, a, b);
    else
        add_corners(s, quotient(a.low, b.low), quotient(a.low, b.high), quotient(a.high, b.low),
                    quotient(a.high, b.high));
}

static void add_pair(struct reach_set *s, enum reach_operation op, struct wide a, struct wide b)
{
    const __int128 half = (__int128)1 << (s->bits - 1);
    const __int128 spread = op == REACH_OR || op == REACH_XOR ? filled(least(a.high, b.high)) : 0;
    const struct wide larger = a.high > b.high ? a : b;
    switch (op) {
    case REACH_ONWARDS: add(s, b.low < 0 ? -half : a.low, b.high > 0 ? half - 1 : a.high); break;
    case REACH_ADD: add(s, a.low + b.low, a.high + b.high); break;
    case REACH_SUB: add(s, a.low - b.high, a.high - b.low); break;
    case REACH_MUL: add_corners(s, a.low * b.low, a.low * b.high, a.high * b.low, a.high * b.high); break;
    case REACH_SHL:
    case REACH_ASHR:
    case REACH_LSHR: add_shifted(s, op, a, b); break;
    case REACH_SDIV:
    case REACH_SREM:
    case REACH_UDIV:
    case REACH_UREM: add_divided(s, op, a, b); break;
    case REACH_SMIN:
    case REACH_UMIN: add(s, least(a.low, b.low), least(a.high, b.high)); break;
    case REACH_SMAX:
    case REACH_UMAX: add(s, greatest(a.low, b.low), greatest(a.high, b.high)); break;
    case REACH_AND: add_masked(s, a, b); break;
    case REACH_OR: add(s, greatest(a.low, b.low), larger.high | spread); break;
    case REACH_XOR: add(s, larger.low & ~spread, larger.high | spread); break;
    case REACH_EQ: add(s, greatest(a.low, b.low), least(a.high, b.high)); break;
    case REACH_NE: add(s, a.low, least(a.high, b.high - 1)), add(s, greatest(a.low, b.low + 1), a.high); break;
    case REACH_SLT:
    case REACH_ULT: add(s, a.low, least(a.high, b.high - 1)); break;
    case REACH_SLE:
    case REACH_ULE: add(s, a.low, least(a.high, b.high)); break;
    case REACH_SGT:
    case REACH_UGT: add(s, greatest(a.low, b.low + 1), a.high); break;
    case REACH_SGE:
    case REACH_UGE: add(s, greatest(a.low, b.low), a.high); break;
    case REACH_EITHER: add(s, a.low, a.high), add(s, b.low, b.high); break;
    default: add(s, a.low, a.high);
    }
}

// ---- the program ----

struct node {
    uint32_t op, bits, a, b;
    uint64_t number;
};

static void note_access(struct kernel_reach *reach, bool writes, uint32_t parameters, const struct reach_set *at,
                        const struct reach_set *size)
{
    if (!size->count) return;
    const int64_t most = size->of[0].low < 0 ? INT64_MAX : size->of[size->count - 1].high;
    struct kernel_ranges *all = writes ? reach->written : reach->read;
    if (most) reach_strides_note_access(reach, writes, parameters, at, most);
    for (; parameters && most; parameters &= parameters - 1) {
        struct kernel_ranges *r = &all[__builtin_ctz(parameters)];
        for (const struct kernel_interval *i = at->of; i < at->of + at->count; i++)
            insert(r->of, &r->count, KERNEL_RANGES_MAX,
                   (struct kernel_interval){i->low, (int64_t)least((__int128)i->high + most - 1, INT64_MAX)});
    }
}

static bool lies_within(const struct reach_set *a, const struct reach_set *b)
{
    uint32_t inside = 0;
    for (const struct kernel_interval *i = a->of; i < a->of + a->count; i++)
        for (const struct kernel_interval *k = b->of; k < b->of + b->count; k++)
            inside += k->low <= i->low && i->high <= k->high;
    return inside == a->count;
}

static void compute(struct reach_set *s, enum reach_operation op, const struct reach_set *a, const struct reach_set *b)
{
    struct wide left[REACH_SET_MAX + 1], right[REACH_SET_MAX + 1];
    if (op == REACH_EITHER && !a->count) a = b;
    if (op == REACH_EITHER && !b->count) b = a;
    const uint32_t lefts = pieces_of(a, op < REACH_UDIV, left), rights = pieces_of(b, op < REACH_UDIV, right);
    for (uint32_t i = 0; i < lefts; i++)
        for (uint32_t k = 0; k < rights; k++) add_pair(s, op, left[i], right[k]);
    // A step that no thread takes leaves the first value.
    for (uint32_t i = 0; op == REACH_ONWARDS && i < lefts; i++) add(s, left[i].low, left[i].high);
}

// False: it is invalid.
static bool read_node(struct reader *r, uint32_t index, struct node *n)
{
    n->op = read_u8(r), n->bits = read_u8(r), n->a = read_u16(r), n->b = read_u16(r), n->number = read_u64(r);
    if (r->failed || n->op >= REACH_OPERATIONS || n->bits - 1 >= 64) return false;
    return n->op > REACH_INPUT ? n->a < index && n->b < index : n->op != REACH_INPUT || n->number < REACH_INPUTS;
}

// False: the program is invalid.
static bool run(struct kernel_reach *reach, struct slice program, const struct wide *inputs)
{
    struct reach_set *values = reach->values;
    struct reader r = reader_over(program.data, program.size);
    struct node n;
    reach->piece_count = 0;
    for (uint32_t index = 0; r.at < r.size; index++) {
        if (!read_node(&r, index, &n)) return false;
        struct reach_set *s = &values[index];
        s->count = 0, s->bits = n.bits, s->is_strided = false;
        if (n.op == REACH_ANY) {
            add_any(s);
        } else if (n.op == REACH_CONSTANT) {
            add(s, n.number, n.number);
        } else if (n.op == REACH_INPUT) {
            add(s, inputs[n.number].low, inputs[n.number].high);
        } else if (n.op == REACH_READ || n.op == REACH_WRITE) {
            note_access(reach, n.op == REACH_WRITE, (uint32_t)n.number, &values[n.a], &values[n.b]);
        } else if (n.op == REACH_BEYOND) {
            add(s, 0, lies_within(&values[n.a], &values[n.b]) ? -1 : 0);
        } else {
            compute(s, n.op, &values[n.a], &values[n.b]);
            reach_strides_refine(reach, s, n.op, &values[n.a], &values[n.b]);
        }
    }
    return true;
}

static void take_box(struct wide *inputs, const struct kernel_box *box)
{
    for (uint32_t axis = 0; axis < 3; axis++)
        inputs[REACH_BLOCK + axis] = (struct wide){box->begin[axis], (__int128)box->end[axis] - 1};
}

static bool has_program(const struct kernel_bundle *b)
{
    return b->reach.size - 1 < (size_t)REACH_NODES_MAX * REACH_NODE_SIZE;
}

// Empties the reach, and sets all inputs but the block's. False: nothing can be proven.
static bool begin(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call,
                  struct wide *inputs)
{
    const struct kernel_signature *s = &b->signature;
    reach->access_count = reach->unlisted[0] = reach->unlisted[1] = 0;
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) {
        reach->read[i].count = reach->written[i].count = 0;
        inputs[i] = (struct wide){call->values[i], call->values[i]};
    }
    for (uint32_t axis = 0; axis < 3; axis++) {
        inputs[REACH_GRID + axis] = (struct wide){call->grid[axis], call->grid[axis]};
        inputs[REACH_AXES + axis] = (struct wide){call->axes[axis], call->axes[axis]};
    }
    inputs[REACH_OVER] = (struct wide){call->over, call->over};
    inputs[REACH_THREAD] = (struct wide){0, s->block_x * s->block_y * (s->block_z ? s->block_z : 1) - 1};
    return has_program(b) && call->grid[0] && call->grid[1] && call->grid[2];
}

static void reach_everything(struct kernel_reach *reach, const struct kernel_signature *s)
{
    reach->unlisted[0] = reach->unlisted[1] = UINT32_MAX;
    for (uint32_t i = 0; i < s->count; i++) {
        reach->read[i].count = 1;
        reach->read[i].of[0] = (struct kernel_interval){INT64_MIN, INT64_MAX};
        reach->written[i] = reach->read[i];
    }
}

void kernel_reach_find(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call,
                       uint32_t blocks)
{
    struct wide inputs[REACH_INPUTS];
    bool is_proven = begin(reach, b, call, inputs);
    for (uint64_t done = 0; done < blocks && is_proven;) {
        const struct kernel_box box = kernel_box_cut(call->grid, call->first_block + done, blocks - done);
        take_box(inputs, &box);
        done += kernel_box_blocks(&box);
        is_proven = run(reach, b->reach, inputs);
    }
    if (!is_proven) reach_everything(reach, &b->signature);
}

static void find_box(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call,
                     const struct kernel_box *box, bool of_first_threads)
{
    struct wide inputs[REACH_INPUTS];
    take_box(inputs, box);
    const bool may_prove = begin(reach, b, call, inputs);
    if (of_first_threads) inputs[REACH_THREAD] = (struct wide){0, 0};
    if (!may_prove || !run(reach, b->reach, inputs)) reach_everything(reach, &b->signature);
}

void kernel_reach_find_box(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call,
                           const struct kernel_box *box)
{
    find_box(reach, b, call, box, false);
}

void kernel_reach_find_first_threads(struct kernel_reach *reach, const struct kernel_bundle *b,
                                     const struct kernel_call *call, const struct kernel_box *box)
{
    find_box(reach, b, call, box, true);
}

uint64_t kernel_reach_write_sizes(const struct kernel_bundle *b, uint32_t parameter)
{
    struct reader r = reader_over(b->reach.data, b->reach.size);
    struct node n, size;
    uint64_t sizes = !has_program(b);
    for (uint32_t index = 0; has_program(b) && r.at < r.size; index++) {
        if (!read_node(&r, index, &n)) return 1;
        if (n.op != REACH_WRITE || !(n.number >> parameter & 1)) continue;
        struct reader earlier = reader_over(b->reach.data + (size_t)n.b * REACH_NODE_SIZE, REACH_NODE_SIZE);
        sizes |= read_node(&earlier, n.b, &size) && size.op == REACH_CONSTANT ? size.number : 1;
    }
    return sizes;
}

uint32_t kernel_reach_numbers(const struct kernel_bundle *b)
{
    struct reader r = reader_over(b->reach.data, b->reach.size);
    struct node n;
    uint32_t numbers = 0;
    for (uint32_t index = 0; has_program(b) && r.at < r.size && read_node(&r, index, &n); index++)
        if (n.op == REACH_INPUT && n.number < KERNEL_PARAMETERS_MAX) numbers |= 1u << n.number;
    return numbers;
}

// ---- grid-stride loops ----

// False: the program has no such note, or is invalid.
static bool find_note(const struct kernel_bundle *b, enum reach_note wanted, struct node *note)
{
    struct reader r = reader_over(b->reach.data, b->reach.size);
    struct node n;
    *note = (struct node){0};
    for (uint32_t index = 0; has_program(b) && r.at < r.size; index++) {
        if (!read_node(&r, index, &n)) return false;
        if (n.op == REACH_READ && n.number >> 32 & wanted) *note = n;
    }
    return note->number;
}

bool kernel_reach_has_stride_loop(const struct kernel_bundle *b)
{
    return find_note(b, REACH_NOTE_RANGE, &(struct node){0});
}

// A stride stays below 2^30, since kernels multiply in 32 bits, and no counter may wrap behind its last iteration.
static uint32_t count_stride_blocks(const struct reach_set *first, const struct reach_set *end,
                                    const struct reach_set *step, uint32_t grid, uint32_t grid_most)
{
    enum { STRIDE_MOST = 1 << 30 };
    if (first->count != 1 || end->count != 1 || step->count != 1) return 0;
    if (first->of->low < 0 || first->of->high >= STRIDE_MOST || end->of->low < 0) return 0;
    const int64_t each = step->of->low / grid, top = end->bits == 64 ? INT64_MAX : INT32_MAX;
    if (each <= 0 || step->of->high != each * grid) return 0;
    const int64_t needed = (end->of->high - first->of->low - 1) / each + 1;
    const int64_t most = (int64_t)least((int64_t)least(STRIDE_MOST, top - end->of->high) / each, grid_most);
    return (uint32_t)(needed <= most ? greatest(needed, 1) : greatest(most / grid * grid, 0));
}

struct kernel_stride_loop kernel_reach_stride_loop(struct kernel_reach *reach, const struct kernel_bundle *b,
                                                   const struct kernel_call *call)
{
    enum { ROWS_MOST = 65535 };  // of CUDA's grids, on which a program's images rely
    const struct kernel_box all = {.end = {call->grid[0], call->grid[1], call->grid[2]}};
    struct node range, step;
    struct kernel_stride_loop loop = {.exists = find_note(b, REACH_NOTE_RANGE, &range)};
    if (!loop.exists || !find_note(b, REACH_NOTE_STEP, &step) || !call->blocks) return loop;
    loop.is_elastic = step.number >> 32 & REACH_NOTE_ELASTIC;
    loop.axis = (step.number >> 32 & REACH_NOTE_AXIS) % 3;
    const uint32_t grid = call->grid[loop.axis], most = INT32_MAX / (call->blocks / grid);
    find_box(reach, b, call, &all, false);
    loop.blocks = count_stride_blocks(&reach->values[range.a], &reach->values[range.b], &reach->values[step.a], grid,
                                      loop.axis ? (uint32_t)least(most, ROWS_MOST) : most);
    return loop;
}

// ---- results ----

uint32_t kernel_reach_spans(const struct kernel_reach *reach, uint32_t parameter, bool writes, uint64_t offset,
                            uint64_t size, struct kernel_span spans[KERNEL_SPANS_MAX])
{
    const struct kernel_ranges *r = writes ? &reach->written[parameter] : &reach->read[parameter];
    const bool is_listed = !(reach->unlisted[writes] >> parameter & 1);
    const struct reach_piece *pieces[REACH_ACCESSES_MAX];
    struct reach_piece solid[KERNEL_RANGES_MAX];
    uint32_t count = 0;
    for (const struct reach_access *a = reach->accesses; is_listed && a < reach->accesses + reach->access_count; a++)
        if (a->writes == writes && a->parameters >> parameter & 1) pieces[count++] = &a->bytes;
    for (; !is_listed && count < r->count; count++) {
        solid[count] = reach_piece_between(r->of[count].low, r->of[count].high);
        pieces[count] = &solid[count];
    }
    return reach_spans_merge(pieces, count, offset, size, spans);
}

struct kernel_range kernel_range_within(struct kernel_interval i, uint64_t offset, uint64_t size)
{
    const __int128 begin = greatest((__int128)i.low + offset, 0), end = least((__int128)i.high + offset + 1, size);
    return begin < end ? (struct kernel_range){(uint64_t)begin, (uint64_t)end} : (struct kernel_range){0};
}

struct kernel_range kernel_ranges_hull(struct kernel_range hull, const struct kernel_ranges *r, uint64_t size)
{
    for (uint32_t k = 0; k < r->count; k++) {
        const struct kernel_range one = kernel_range_within(r->of[k], 0, size);
        if (one.end && (!hull.end || one.begin < hull.begin)) hull.begin = one.begin;
        if (one.end > hull.end) hull.end = one.end;
    }
    return hull;
}
