#include "hip/user/vectoriser/lanes_regions.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/vectoriser/lanes_apart.h"
#include "hip/user/vectoriser/lanes_costs.h"
#include "hip/user/vectoriser/lanes_exchanges.h"
#include "hip/user/vectoriser/lanes_returns.h"
#include "hip/user/vectoriser/lanes_stretches.h"

enum {
    LANE_COST = 4,          // of a turn of the scalar loop
    CHAIN_COST = 12,        // at least, of an iteration that waits for the floating-point result of the one before
    SHORT_BODY_COST = 100,  // of a loop that goes through a row or a list
    IRREGULAR_COST = 60,    // from which a region with gathers pays for a second copy ..
    LONG_COST = 2000,       // .. and any other one, for the case of very few lanes
    ROW_END_PERCENT = 70,  // of a scalar copy's cost that counts against gathers, since a guard also spares their tests
    IDLE_PERCENT = 50,     // .. and against masks, since it skips the idle lanes
    VECTOR_PERCENT = 75,   // of the scalar cost, below which a long kernel's vector code is worth compiling
    UNEQUAL_PERCENT = 60,  // the same for a loop of unequal lengths, which soon lacks many of its lanes
    NESTED_SIZE_MAX = 60,  // instructions of a region that gets both ways within another one that has
};

struct plan {
    struct lanes_cost own;   // of the block
    struct lanes_cost best;  // of its region, with the cheaper way for each region within
    uint32_t last;           // of that region
    uint32_t most;           // lanes that it may get
    uint32_t even;           // lanes up to which a scalar copy pays; 0: it may have none
    bool tests_apart;        // only that test excludes exchanges
    bool has_guard;          // a scalar copy should take a unit that lacks lanes, or isn't in one row
};

// Whether each thread writes its own array at its own index in the loop, as backtracking does.
static bool has_stack(const struct lanes_code *c, const struct flow_block *head)
{
    for (uint32_t at = head->place; at <= head->last; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            if (!flow_is(i, "store") || !uniformity_of(&i->operands[1], b).varying) continue;
            const struct flow_instruction *array = flow_base(&i->operands[1])->made;
            if (array && flow_is(array, "alloca")) return true;
        }
    }
    return false;
}

// The plans of the blocks behind `head` are complete.
static struct lanes_cost cost_of_region(struct lanes_code *c, const struct plan *plans, const struct flow_block *head)
{
    struct lanes_cost sum = plans[head->place].own;
    const uint32_t last = plans[head->place].last;
    for (uint32_t at = head->place + 1; at <= last; at++) {
        const bool is_within = plans[at].last <= last;
        sum.vector += is_within ? plans[at].best.vector : plans[at].own.vector;
        const double scalar = is_within ? plans[at].best.scalar : plans[at].own.scalar;
        sum.scalar += scalar * lanes_share_of(c->flow.order[at], head);
        if (is_within) at = plans[at].last;
    }
    if (head->loop != head) return sum;
    // Loops of different lengths are mostly short, so that a core overlaps them. Their lanes wait for the longest one.
    if (head->together && flow_carries_float(head) && sum.scalar < CHAIN_COST) sum.scalar = CHAIN_COST;
    const double chain = head->together || head->is_unequal ? lanes_chain_cost(c, head) : 0;
    sum.scalar = MAX(sum.scalar, chain);
    const bool waits = (!head->together && sum.scalar < SHORT_BODY_COST) || (head->is_unequal && has_stack(c, head));
    return (struct lanes_cost){sum.vector * LANES_ITERATIONS * (waits ? 1.5 : 1), sum.scalar * LANES_ITERATIONS};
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
    return b->has_barrier || lanes_block_has_return(b);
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

static bool splits_index(const struct flow_block *b)
{
    for (const struct flow_instruction *i = b->code; i < b->code + b->size && b->loop != b; i++)
        if (uniformity_splits_index(i)) return true;
    return false;
}

// Any other block has the lanes of an earlier one, and is weighed as a part of that one's region.
static bool may_begin_region(const struct lanes_code *c, const struct flow_block *b)
{
    if (c->blocks[b->place].leads_to_filter) return false;
    const bool is_between_barriers = b->loop ? b->loop->loop_has_barrier : c->has_barriers;
    return b->loop == b || uniformity_lanes_of(b) == b || is_between_barriers || splits_index(b);
}

// Sets the plan's last place. Returns whether it may have a scalar copy.
static bool find_extent(const struct lanes_code *c, struct plan *p, const struct flow_block *head)
{
    const uint32_t end = head->loop ? head->loop->last : c->flow.block_count - 1;
    p->last = last_of_loop(head);
    if (!may_begin_region(c, head) || any_needs_lanes(c, head)) return false;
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

// ---- the choice ----

// The cost of a region's vector code for the lanes that a guard would give to a scalar copy.
static double unlucky_cost(struct lanes_code *c, const struct plan *p, const struct flow_block *head)
{
    const bool has_rows = splits_index(head);
    double cost = p->best.vector;
    for (uint32_t at = head->place; at <= p->last; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++)
            cost += lanes_penalty_of(c, i, has_rows) * (b->loop == head->loop ? 1 : LANES_ITERATIONS);
    }
    return cost;
}

// Whether a scalar copy is the cheaper way for a quarter of the lanes.
static bool is_scalar_close(const struct lanes_code *c, const struct plan *p)
{
    return 4 * p->even >= c->width;
}

static bool may_lack_lanes(const struct lanes_code *c, const struct flow_block *b)
{
    return uniformity_lanes_of(b)->place || c->span % c->width || c->alive;
}

// Sets the number of lanes up to which the scalar loop is the cheaper way, and is right.
static void weigh(struct lanes_code *c, struct plan *plans, const struct flow_block *head,
                  const struct lanes_exchanges *shared)
{
    struct plan *p = &plans[head->place];
    p->own = lanes_cost_of_block(c, head);
    const bool is_candidate = find_extent(c, p, head);
    const enum picks picks = picks_of_block(c, head);
    bool exchanges = is_candidate && picks != ONE_LANE && lanes_may_exchange(c, shared, head, p->last);
    const bool pays_alone = head->loop != head && p->own.scalar >= SHORT_BODY_COST;
    if (exchanges && pays_alone && !lanes_may_exchange(c, shared, head, head->place)) {
        p->last = head->place;
        exchanges = false;
    }
    p->best = cost_of_region(c, plans, head);
    if (!is_candidate) return;
    const double each = p->best.scalar + LANE_COST, even = p->best.vector / each;
    c->blocks[head->place].has_no_gaps = picks == NEIGHBOURS;
    p->most = MIN(c->span, c->width);
    if (picks == ONE_LANE) p->most = 1;
    uint32_t percent = c->is_long ? VECTOR_PERCENT : 100;
    if (head->is_unequal) percent = UNEQUAL_PERCENT;
    p->even = 100 * even < percent * p->most ? (uint32_t)even : p->most;
    p->tests_apart = exchanges && p->even > 1 && head->loop != head && lanes_may_test_apart(c, head, p->last);
    if (p->most == 1 || (p->even && exchanges && !p->tests_apart)) p->even = 1;
    const bool may_have_all = p->most == c->width && p->even < p->most && !exchanges;
    // A long kernel has no second way for each access, so its vector code would always use masks.
    const bool spares_masks = c->is_long && head->loop != head && may_lack_lanes(c, head) && is_scalar_close(c, p);
    const double fallback = p->most * each * (splits_index(head) ? ROW_END_PERCENT : IDLE_PERCENT) / 100.0;
    p->has_guard = may_have_all && (splits_index(head) || spares_masks) && fallback <= unlucky_cost(c, p, head);
    if (p->even == p->most) p->best.vector = p->most * each;
}

static uint32_t size_of_region(const struct flow *f, uint32_t first, uint32_t last)
{
    uint32_t size = 0;
    while (first <= last) size += f->order[first++]->size;
    return size;
}

static bool contains_guard(const struct plan *plans, uint32_t first)
{
    for (uint32_t at = first; at <= plans[first].last; at++)
        if (plans[at].has_guard) return true;
    return false;
}

void lanes_find_regions(struct lanes_code *c)
{
    const struct flow *f = &c->flow;
    struct plan *plans = ir_allocate(c->m, f->block_count, sizeof *plans);
    const struct lanes_exchanges *exchanges = lanes_list_exchanges(c);
    for (uint32_t at = f->block_count; at-- > 0;) weigh(c, plans, f->order[at], exchanges);
    for (uint32_t at = 0, behind_tail = 0; at < f->block_count; at++) {
        const struct plan *p = &plans[at];
        struct lanes_block *state = &c->blocks[at];
        const bool lanes_vary = may_lack_lanes(c, f->order[at]);
        const bool is_irregular = is_scalar_close(c, p) && p->best.vector >= IRREGULAR_COST;
        const bool is_long = p->best.vector >= LONG_COST && !state->is_in_region;
        const bool has_room = !state->is_in_region || size_of_region(f, at, p->last) <= NESTED_SIZE_MAX;
        const bool pays_for_both = lanes_vary && (is_irregular || is_long) && has_room;
        const bool is_cheaper = p->even && p->even == p->most && !p->tests_apart;
        const bool wants_both = pays_for_both || (p->tests_apart && has_room);
        const bool counts_lanes = p->even && wants_both && !contains_guard(plans, at);
        state->is_guarded = p->has_guard && !state->is_in_region;
        const bool has_room_for_tail = has_room || at >= behind_tail;
        const bool wants_tail = f->order[at]->is_unequal && p->even && !is_cheaper;
        state->has_tail = wants_tail && has_room_for_tail && !contains_guard(plans, at);
        if (!is_cheaper && !counts_lanes && !state->is_guarded && !state->has_tail) continue;
        if (state->has_tail) state->has_no_gaps = false;
        if (state->has_tail) behind_tail = MAX(behind_tail, p->last + 1);
        state->scalar_most = state->is_guarded ? p->most : p->even;
        state->is_scalar_only = is_cheaper;
        state->tests_apart = p->tests_apart;
        state->region_last = p->last;
        for (uint32_t inner = at; inner <= p->last; inner++) c->blocks[inner].is_in_region = true;
        if (state->is_scalar_only) at = p->last;
    }
}
