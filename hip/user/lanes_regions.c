#include "hip/user/lanes_regions.h"

#include <string.h>

#include "hip/user/flow_distance.h"
#include "hip/user/lanes_stretches.h"
#include "hip/user/lanes_trends.h"

// Costs count scalar instructions, of which a core does about four in a cycle.
enum {
    REGISTER_COST = 2,      // an operation on one vector register
    GATHER_COST = 5,        // for each lane, also an idle one
    APART_COST = 3,         // the same, if the lanes have a stride
    DIVISION_FACTOR = 8,    // also of a square root
    BRANCH_COST = 4,        // of a scalar branch that differs between threads, and so is often mispredicted
    LANE_COST = 4,          // of a turn of the scalar loop
    CHAIN_COST = 12,        // at least, of an iteration that waits for the floating-point result of the one before
    SHORT_BODY_COST = 100,  // of a loop that goes through a row or a list
    ITERATIONS = 8,         // expected of a loop
    IRREGULAR_COST = 60,    // from which a region with gathers pays for a second copy ..
    LONG_COST = 2000,       // .. and any other one, for the case of very few lanes
    NESTED_SIZE_MAX = 60,   // instructions of a region that gets both ways within another one that has
};

struct cost {
    double vector, scalar;  // the latter for one lane
};

struct plan {
    struct cost own;   // of the block
    struct cost best;  // of its region, with the cheaper way for each region within
    uint32_t last;     // of that region
    uint32_t most;     // lanes that it may get
    uint32_t even;     // lanes up to which a scalar copy pays; 0: it may have none
};

// ---- costs ----

static double registers_of(struct lanes_code *c, const char *type)
{
    const uint64_t bytes =
        strcmp(type, "i1") == 0 ? 4 : ir_size(c->m, lanes_padded(type));  // a mask has lanes of 32 bits
    const uint64_t count = bytes * c->width / c->register_bytes;
    return count ? (double)count : 1;
}

static double cost_of_access(struct lanes_code *c, const struct flow_instruction *i, const struct flow_operand *address)
{
    if (!flow_is(i, "load store")) return GATHER_COST * c->width;
    const char *type = flow_is(i, "load") ? i->type : i->operands[0].type;
    const bool is_varying = uniformity_of(address, i->block).varying;
    const enum lanes_trend trend = lanes_trend_of_access(c, address, ir_size(c->m, type));
    if (trend > LANES_CONSECUTIVE) return (is_varying ? GATHER_COST : APART_COST) * c->width;
    if (!is_varying && trend == LANES_SAME) return 1;
    if (!is_varying) return REGISTER_COST * registers_of(c, type);
    // Where the lanes' loops differ in length they mostly differ in their start, too, and the guess often fails.
    const bool may_fail = i->block->loop && !i->block->loop->together;
    return 3 * REGISTER_COST * registers_of(c, type) + (may_fail ? GATHER_COST * c->width / 2.0 : 0);
}

static struct cost cost_of(struct lanes_code *c, const struct flow_instruction *i)
{
    struct lanes_span spans[2];
    int64_t constant;
    if (lanes_spans_of(c, i, spans)) return (struct cost){cost_of_access(c, i, spans->address), 1};
    if (i == &i->block->code[i->block->size - 1]) {
        const bool parts = !uniformity_branches_alike(i->block);
        return parts ? (struct cost){4 + REGISTER_COST * registers_of(c, "i1"), BRANCH_COST} : (struct cost){1, 1};
    }
    if (strcmp(i->type, "void") == 0) return (struct cost){2 * GATHER_COST * c->width, GATHER_COST};  // a call
    const bool divides = (flow_is(i, "fdiv udiv sdiv urem srem") && !flow_constant(&i->operands[1], &constant)) ||
                         ir_starts(i->detail, "@llvm.sqrt");
    // Scalar code has these for free, in its registers and addresses.
    const bool is_free = flow_is(i, "phi getelementptr zext sext trunc bitcast freeze inttoptr alloca");
    double scalar = ir_among(i->type, "float double") ? REGISTER_COST : 1;
    if (divides) scalar *= DIVISION_FACTOR;
    if (is_free) scalar = 0;
    if (!i->shape.varying) return (struct cost){scalar, scalar};
    if (flow_is(i, "getelementptr zext sext bitcast freeze") || (flow_is(i, "phi") && i->block->one_way))
        return (struct cost){0};
    return (struct cost){REGISTER_COST * registers_of(c, i->type) * (divides ? DIVISION_FACTOR : 1), scalar};
}

static struct cost cost_of_block(struct lanes_code *c, const struct flow_block *b)
{
    struct cost sum = {0};
    c->block = b;
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
        const struct cost one = cost_of(c, i);
        sum.vector += one.vector;
        sum.scalar += one.scalar;
    }
    return sum;
}

static bool carries_float(const struct flow_block *head)
{
    for (const struct flow_instruction *i = head->code; flow_is(i, "phi"); i++)
        if (ir_among(i->type, "float double")) return true;
    return false;
}

// The plans of the blocks behind `head` are complete.
static struct cost cost_of_region(const struct plan *plans, const struct flow_block *head)
{
    struct cost sum = plans[head->place].own;
    const uint32_t last = plans[head->place].last;
    for (uint32_t at = head->place + 1; at <= last; at++) {
        const bool is_within = plans[at].last <= last;
        sum.vector += is_within ? plans[at].best.vector : plans[at].own.vector;
        sum.scalar += is_within ? plans[at].best.scalar : plans[at].own.scalar;
        if (is_within) at = plans[at].last;
    }
    if (head->loop != head) return sum;
    // Loops of different lengths are mostly short, so that a core overlaps them. Their lanes wait for the longest one.
    if (head->together && carries_float(head) && sum.scalar < CHAIN_COST) sum.scalar = CHAIN_COST;
    const bool waits = !head->together && sum.scalar < SHORT_BODY_COST;
    return (struct cost){sum.vector * ITERATIONS * (waits ? 1.5 : 1), sum.scalar * ITERATIONS};
}

// ---- regions ----

// Whether the lanes must run the block together, or in today's order.
static bool needs_lanes(const struct flow_block *b)
{
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
        const bool keeps_step = flow_is(i, "load store") && ir_among("volatile", i->flags) &&
                                !ir_starts(i->operands[flow_is(i, "store")].text, "inttoptr");  // that is a trap
        if (keeps_step || flow_calls(i, "@mycel_shuffle") || lanes_shows_order(i)) return true;
    }
    return b->has_barrier;
}

static bool dominates(const struct flow_block *top, const struct flow_block *b)
{
    while (b->place > top->place) b = b->dominator;
    return b == top;
}

static uint32_t last_of_loop(const struct flow_block *b)
{
    return b->loop == b ? b->last : b->place;
}

static bool any_needs_lanes(const struct lanes_code *c, const struct flow_block *b)
{
    for (uint32_t at = b->place; at <= last_of_loop(b); at++)
        if (needs_lanes(c->flow.order[at])) return true;
    return false;
}

// Sets the plan's last place. Returns whether it may have a scalar copy.
static bool find_extent(const struct lanes_code *c, struct plan *p, const struct flow_block *head)
{
    const uint32_t end = head->loop ? head->loop->last : c->flow.block_count - 1;
    p->last = last_of_loop(head);
    if ((head->loop != head && uniformity_lanes_of(head) != head) || any_needs_lanes(c, head)) return false;
    while (head->loop != head && p->last < end) {
        const struct flow_block *next = c->flow.order[p->last + 1];
        if (!dominates(head, next) || any_needs_lanes(c, next)) break;
        p->last = last_of_loop(next);
    }
    // A scalar copy doesn't find out which lanes were in the blocks behind its head.
    for (uint32_t at = p->last + 1; at < c->flow.block_count; at++) {
        const uint32_t owner = uniformity_lanes_of(c->flow.order[at])->place;
        if (owner > head->place && owner <= p->last) return false;
    }
    return true;
}

// The lanes in which a condition holds.
enum picks { ONE_LANE, NEIGHBOURS, ANY_LANES };

static enum picks picks_of_comparison(const struct lanes_code *c, const struct flow_instruction *i, bool wanted)
{
    const struct flow_shape x = uniformity_of(i->operands, i->block), y = uniformity_of(&i->operands[1], i->block);
    int64_t bound;
    if (!x.exact || !y.exact) return ANY_LANES;
    if (ir_among(i->detail, "eq ne"))  // an odd stride repeats no value
        return (*i->detail == 'e') == wanted && (x.stride - y.stride) % 2 ? ONE_LANE : ANY_LANES;
    const bool never_wraps =
        (uniformity_is_aligned(x, c->width) && !y.stride) || (uniformity_is_aligned(y, c->width) && !x.stride);
    // Clang writes `0 <= x && x < 32` as one unsigned comparison.
    const bool is_in_range = strcmp(i->detail, wanted ? "ult" : "ugt") == 0 && (x.stride == 1 || x.stride == -1) &&
                             ir_among(i->operands[0].type, "i32 i64") && flow_constant(&i->operands[1], &bound) &&
                             bound >= 0;
    return never_wraps || is_in_range ? NEIGHBOURS : ANY_LANES;
}

static enum picks joint_picks(enum picks a, enum picks b)
{
    if (a == ONE_LANE || b == ONE_LANE) return ONE_LANE;
    return a > b ? a : b;
}

static enum picks picks_of(const struct lanes_code *c, const struct flow_operand *o, const struct flow_block *b,
                           bool wanted)
{
    const struct flow_instruction *i = o->made;
    if (uniformity_is_uniform(uniformity_of(o, b))) return NEIGHBOURS;
    if (uniformity_scatters(i->block, b)) return ANY_LANES;
    if (flow_is(i, "icmp")) return picks_of_comparison(c, i, wanted);
    const struct flow_operand *second = flow_second_of_joint(i, wanted);
    return second ? joint_picks(picks_of(c, i->operands, b, wanted), picks_of(c, second, b, wanted)) : ANY_LANES;
}

// The lanes that arrive at a block; at a loop's head, for its first iteration.
static enum picks picks_of_block(const struct lanes_code *c, const struct flow_block *b)
{
    if (b->same) return b->same->loop == b->same && !b->same->together ? ANY_LANES : picks_of_block(c, b->same);
    const struct flow_block *from = b->dominator;
    if (!from) return NEIGHBOURS;
    const bool is_in_thinning_loop = from->loop == from && !from->together;
    const enum picks before = is_in_thinning_loop ? ANY_LANES : picks_of_block(c, from);
    const struct flow_instruction *branch = &from->code[from->size - 1];
    // Behind a loop, the lanes of all its iterations meet.
    if (uniformity_scatters(from, b)) return ANY_LANES;
    if (b->before_count != 1 || !flow_is(branch, "br") || from->after_count != 2) return joint_picks(before, ANY_LANES);
    return joint_picks(before, picks_of(c, branch->operands, from, from->after[1] == b));
}

// ---- exchanges in shared memory ----

static bool is_known_before(const struct lanes_code *c, const struct flow_block *head, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || i->block->place < head->place) return true;
    if (flow_is(i, "phi")) return i->block == head;
    bool is_known = lanes_value_of(c, i)->derivation;
    for (uint32_t k = 0; k < i->count && is_known; k++) is_known = is_known_before(c, head, &i->operands[k]);
    return is_known;
}

// An int that wraps between two lanes puts their addresses gigabytes apart, so at most one of them is in the image.
static bool wraps_only_as_int(const struct lanes_code *c, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || i->shape.exact) return true;
    bool holds = lanes_value_of(c, i)->derivation &&
                 (!uniformity_may_wrap(i) || (flow_is(i, "zext sext") && strcmp(i->operands[0].type, "i32") == 0));
    for (uint32_t k = 0; k < i->count && holds; k++) holds = wraps_only_as_int(c, &i->operands[k]);
    return holds;
}

bool lanes_is_foreseeable(const struct lanes_code *c, const struct flow_block *head, const struct lanes_span *s)
{
    return head->loop != head && !s->length.made && !uniformity_of(s->address, head).varying &&
           is_known_before(c, head, s->address) && wraps_only_as_int(c, s->address);
}

struct shared_access {
    struct lanes_span span;
    const char *object;  // NULL: any
    bool is_atomic;
};

static uint32_t list_shared_accesses(struct lanes_code *c, const struct flow_block *head, uint32_t last,
                                     struct shared_access *list)
{
    uint32_t count = 0;
    for (uint32_t at = head->place; at <= last; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            struct lanes_span spans[2];
            for (uint32_t k = lanes_spans_of(c, i, spans); k-- > 0;)
                if (lanes_may_be_shared(c, spans[k].address))
                    list[count++] = (struct shared_access){spans[k], lanes_object_of(c, spans[k].address).start.text,
                                                           flow_is(i, "atomicrmw")};
        }
    }
    return count;
}

// Whether two accesses of one block never reach the same bytes in different lanes.
static bool stay_in_lane(const struct lanes_code *c, const struct flow_block *b, const struct lanes_span *x,
                         const struct lanes_span *y)
{
    const struct flow_shape shape = uniformity_of(x->address, b);
    int64_t length, distance;
    if (!flow_constant(&x->length, &length) || strcmp(x->length.text, y->length.text) != 0 || !length) return false;
    if (uniformity_is_uniform(shape) || !flow_distance(c->m, x->address, y->address, &distance)) return false;
    if (!distance) return true;  // lanes that have the same address there would race in any order
    if (shape.varying || !wraps_only_as_int(c, x->address)) return false;
    return shape.stride % length == 0 && distance % length == 0 && distance % shape.stride != 0;
}

// Programs rely on a warp's lanes to keep step in shared memory, even without a barrier. A scalar loop does the same
// only if no lane uses what another one writes.
static bool may_exchange(struct lanes_code *c, const struct flow_block *head, uint32_t last, struct shared_access *list)
{
    const uint32_t count = c->has_shared ? list_shared_accesses(c, head, last, list) : 0;
    const bool is_one_block = last == head->place && head->loop != head;
    for (const struct shared_access *w = list; w < list + count; w++) {
        for (const struct shared_access *a = list; a < list + count && w->span.writes; a++) {
            const bool are_apart = w->object && a->object && strcmp(w->object, a->object) != 0;
            if (a == w || are_apart || (a->is_atomic && w->is_atomic)) continue;
            if (!is_one_block || !stay_in_lane(c, head, &w->span, &a->span)) return true;
        }
    }
    return false;
}

// ---- the choice ----

// Sets the number of lanes up to which the scalar loop is the cheaper way, and is right.
static void weigh(struct lanes_code *c, struct plan *plans, const struct flow_block *head, struct shared_access *list)
{
    struct plan *p = &plans[head->place];
    p->own = cost_of_block(c, head);
    const bool is_candidate = find_extent(c, p, head);
    p->best = cost_of_region(plans, head);
    if (!is_candidate) return;
    const double each = p->best.scalar + LANE_COST, even = p->best.vector / each;
    const enum picks picks = picks_of_block(c, head);
    c->blocks[head->place].has_no_gaps = picks == NEIGHBOURS;
    p->most = c->threads < c->width ? c->threads : c->width;
    if (picks == ONE_LANE) p->most = 1;
    p->even = even < p->most ? (uint32_t)even : p->most;
    if (p->most == 1) p->even = 1;
    if (p->even > 1 && may_exchange(c, head, p->last, list)) p->even = 1;
    if (p->even == p->most) p->best.vector = p->most * each;
}

static uint32_t size_of_region(const struct flow *f, uint32_t first, uint32_t last)
{
    uint32_t size = 0;
    while (first <= last) size += f->order[first++]->size;
    return size;
}

void lanes_find_regions(struct lanes_code *c)
{
    const struct flow *f = &c->flow;
    struct plan *plans = ir_allocate(c->m, f->block_count, sizeof *plans);
    struct shared_access *list = ir_allocate(c->m, 2 * (size_t)f->code_size, sizeof *list);
    for (uint32_t at = f->block_count; at-- > 0;) weigh(c, plans, f->order[at], list);
    for (uint32_t at = 0; at < f->block_count; at++) {
        const struct plan *p = &plans[at];
        struct lanes_block *state = &c->blocks[at];
        const bool lanes_vary = uniformity_lanes_of(f->order[at])->place || c->threads % c->width;
        const bool is_irregular = 4 * p->even >= c->width && p->best.vector >= IRREGULAR_COST;
        const bool is_long = p->best.vector >= LONG_COST && !state->is_in_region;
        const bool has_room = !state->is_in_region || size_of_region(f, at, p->last) <= NESTED_SIZE_MAX;
        const bool pays_for_both = lanes_vary && (is_irregular || is_long) && has_room;
        if (!p->even || (p->even < p->most && !pays_for_both)) continue;
        state->scalar_most = p->even;
        state->is_scalar_only = p->even == p->most;
        state->region_last = p->last;
        for (uint32_t inner = at; inner <= p->last; inner++) c->blocks[inner].is_in_region = true;
        if (state->is_scalar_only) at = p->last;
    }
}
