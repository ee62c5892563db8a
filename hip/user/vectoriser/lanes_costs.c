#include "hip/user/vectoriser/lanes_costs.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/vectoriser/lanes_division.h"
#include "hip/user/vectoriser/lanes_memory.h"
#include "hip/user/vectoriser/lanes_prefetch.h"
#include "hip/user/vectoriser/lanes_trends.h"

enum {
    CYCLE_COST = 4,
    UNIT_COST = 32,        // of a turn of the loop over units, with its masks and its tests of strides
    REGISTER_COST = 2,     // an operation on one vector register
    GATHER_COST = 7,       // for each lane, also an idle one
    APART_COST = 4,        // the same, if the lanes have a stride
    NEAR_COST = 2,         // .. that lets them share lines of the cache, which a scalar loop would fetch again
    NEAR_BYTES = 16,       // such a stride, at most
    MASKED_LOAD_COST = 6,  // in addition, for one register without AVX-512
    MASKED_STORE_COST = 32,
    MISS_COST = 16,                 // of a thread that jumps through memory alone, and uses one element of each line
    CALL_COST = 5,                  // for one lane; also of an atomic
    DIVISION_FACTOR = 8,            // also of a square root
    BRANCH_COST = 4,                // of a scalar branch that differs between threads, and so is often mispredicted
    MOVE_COST = 4,                  // of a lane's operands out of their vectors, and of its result into one
    LONG_DIVISION_COST = 24,        // of 64 bits, in a scalar
    LONG_DIVISION_OPERATIONS = 10,  // .. and in a register of AVX-512 (lanes_division.c), if the divisor is uniform
    BIT_COUNT_OPERATIONS = 5,       // of a population count, or of one of zeros
};

static double registers_of(struct lanes_code *c, const char *type)
{
    const uint64_t bytes =
        strcmp(type, "i1") == 0 ? 4 : ir_size(c->m, lanes_padded(type));  // a mask has lanes of 32 bits
    // Clang drops the registers beyond a short row, but not those that go round a loop.
    const uint32_t lanes = c->is_by_rows && !c->block->loop ? lanes_in_unit(c) : c->width;
    const uint64_t count = (bytes * lanes - 1) / c->register_bytes + 1;
    return (double)count;
}

// ---- accesses ----

// A search's lanes are at different depths of their stacks, and few of them take each branch.
static double cost_of_gather(struct lanes_code *c, const struct flow_instruction *i, const struct flow_operand *address,
                             const char *type)
{
    if (!uniformity_in_unequal_loop(i->block)) return GATHER_COST * c->width;
    // x86 has no instruction for narrow elements, and its scatter takes twice a gather's time.
    const bool is_slow = ir_size(c->m, type) < 4 || flow_is(i, "store");
    const double check = lanes_object_of(c, address).size ? 3 * REGISTER_COST * registers_of(c, "i64") : 0;
    return (is_slow ? 2 : 1) * GATHER_COST * c->width + check;
}

static double cost_of_access(struct lanes_code *c, const struct flow_instruction *i, const struct flow_operand *address)
{
    if (!flow_is(i, "load store")) return CALL_COST * c->width;
    const char *type = flow_is(i, "load") ? i->type : i->operands[0].type;
    const bool is_varying = uniformity_of(address, i->block).varying;
    const enum lanes_trend trend = lanes_trend_of_access(c, address, ir_size(c->m, type));
    if (!is_varying && lanes_is_woven(c, i)) {
        const double spread = (double)uniformity_of(address, i->block).stride / (double)ir_size(c->m, type);
        return (flow_is(i, "load") ? 1 : 2) * spread * REGISTER_COST * registers_of(c, type);
    }
    const bool is_near = llabs(uniformity_of(address, i->block).stride) <= NEAR_BYTES;
    const bool shares_lines = is_near && !(c->has_barriers && lanes_object_of(c, address).size);
    if (trend > LANES_CONSECUTIVE && is_varying) return cost_of_gather(c, i, address, type);
    if (trend > LANES_CONSECUTIVE) return (shares_lines ? NEAR_COST : APART_COST) * c->width;
    if (!is_varying && trend == LANES_SAME) return 1;
    if (!is_varying) return REGISTER_COST * registers_of(c, type);
    // Where the lanes' loops differ in length they mostly differ in their start, too, and the guess often fails.
    const bool may_fail = i->block->loop && !i->block->loop->together;
    return 3 * REGISTER_COST * registers_of(c, type) + (may_fail ? GATHER_COST * c->width / 2.0 : 0);
}

double lanes_penalty_of(struct lanes_code *c, const struct flow_instruction *i, bool has_rows)
{
    if (!flow_is(i, "load store")) return 0;
    const bool stores = flow_is(i, "store");
    const struct flow_shape address = uniformity_of(&i->operands[stores], i->block);
    if (address.varying || uniformity_is_uniform(address)) return 0;
    if (has_rows && !address.exact) return GATHER_COST * c->width;
    if (c->has_masks || lanes_object_of(c, &i->operands[stores]).size) return 0;
    return stores ? MASKED_STORE_COST * registers_of(c, i->operands->type)
                  : MASKED_LOAD_COST * registers_of(c, i->type);
}

// ---- arithmetic ----

static bool has_wide_integers(struct lanes_code *c, const struct flow_instruction *i)
{
    const char *type = flow_is(i, "icmp") ? i->operands->type : i->type;
    return *type == 'i' && ir_size(c->m, lanes_padded(type)) > 8;
}

// Operations on each vector register.
static double operations_of(struct lanes_code *c, const struct flow_instruction *i)
{
    if (ir_among(ir_intrinsic(c->m, i->detail), "ctpop cttz ctlz")) return BIT_COUNT_OPERATIONS;
    if (flow_is(i, "mul") && strcmp(i->type, "i64") == 0) return c->has_masks ? 2 : 4;
    // Each edge blends its value in.
    if (flow_is(i, "phi") && uniformity_in_unequal_loop(i->block)) return i->count;
    return 1;
}

static struct lanes_cost cost_of_long_division(struct lanes_code *c, const struct flow_instruction *i)
{
    const double scalar = i->operands[1].made ? LONG_DIVISION_COST : 4;  // a constant's is a multiplication
    if (!c->has_masks) return (struct lanes_cost){(scalar + MOVE_COST) * c->width, scalar};
    const bool is_uniform = uniformity_is_uniform(uniformity_of(&i->operands[1], i->block));
    const double operations = LONG_DIVISION_OPERATIONS + (is_uniform ? 0 : DIVISION_FACTOR);
    return (struct lanes_cost){operations * REGISTER_COST * registers_of(c, i->type), scalar};
}

static struct lanes_cost cost_of(struct lanes_code *c, const struct flow_instruction *i)
{
    struct lanes_span spans[2];
    int64_t constant;
    if (lanes_spans_of(c, i, spans)) {
        const bool misses = lanes_jumps_far(c, i) && !i->block->loop->loop_has_barrier;
        return (struct lanes_cost){cost_of_access(c, i, spans->address), misses ? MISS_COST : 1};
    }
    if (i == &i->block->code[i->block->size - 1]) {
        if (uniformity_branches_alike(i->block)) return (struct lanes_cost){1, 1};
        // Without mask registers, the lanes' bits become vectors again in the next block.
        const double masks = !c->has_masks && uniformity_in_unequal_loop(i->block) ? 4 : 1;
        return (struct lanes_cost){4 + masks * REGISTER_COST * registers_of(c, "i1"), BRANCH_COST};
    }
    if (flow_calls(i, "@mycel_sum")) return (struct lanes_cost){CALL_COST * (c->width + 2), 3 * CALL_COST};
    if (strcmp(i->type, "void") == 0) return (struct lanes_cost){2 * CALL_COST * c->width, CALL_COST};
    if (i->shape.varying && lanes_is_long_division(i)) return cost_of_long_division(c, i);
    const bool divides = (flow_is(i, "fdiv udiv sdiv urem srem") && !flow_constant(&i->operands[1], &constant)) ||
                         ir_starts(i->detail, "@llvm.sqrt");
    // Scalar code has these for free, in its registers and addresses.
    const bool is_free = flow_is(i, "phi getelementptr zext sext trunc bitcast freeze inttoptr alloca");
    double scalar = ir_among(i->type, "float double") ? REGISTER_COST : 1;
    if (divides) scalar *= DIVISION_FACTOR;
    if (is_free) scalar = 0;
    if (!i->shape.varying) return (struct lanes_cost){scalar, scalar};
    if (flow_is(i, "getelementptr zext sext bitcast freeze") || (flow_is(i, "phi") && i->block->one_way))
        return (struct lanes_cost){0};
    // Clang computes them lane by lane.
    if (has_wide_integers(c, i)) return (struct lanes_cost){(2 * scalar + MOVE_COST) * c->width, 2 * scalar};
    const double operations = divides ? DIVISION_FACTOR : operations_of(c, i);
    return (struct lanes_cost){REGISTER_COST * registers_of(c, i->type) * operations, scalar};
}

struct lanes_cost lanes_cost_of_block(struct lanes_code *c, const struct flow_block *b)
{
    struct lanes_cost sum = {0};
    c->block = b;
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
        const struct lanes_cost one = cost_of(c, i);
        sum.vector += one.vector;
        sum.scalar += one.scalar;
    }
    return sum;
}

double lanes_cost_of_units(struct lanes_code *c)
{
    const uint32_t columns = (c->span + c->width - 1) / c->width;
    const bool is_padded = c->span < c->threads;
    // The share of the units that lack lanes, or in which a row ends.
    double unlucky = c->row % c->width ? MIN(1, (double)c->width / c->row) : 0;
    if (is_padded) unlucky = columns > 1 ? 1.0 / columns : 0;
    double sum = UNIT_COST;
    for (uint32_t at = 0; at < c->flow.block_count; at++) {
        const struct flow_block *b = c->flow.order[at];
        double cost = lanes_cost_of_block(c, b).vector;
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++)
            cost += unlucky * lanes_penalty_of(c, i, !is_padded);
        for (const struct flow_block *head = b->loop; head; head = head->outer) cost *= LANES_ITERATIONS;
        sum += cost;
    }
    return sum * lanes_units(c);
}

// ---- loops ----

static uint32_t cycles_of(const struct flow_instruction *i)
{
    if (flow_is(i, "phi getelementptr zext sext trunc bitcast freeze")) return 0;
    if (flow_is(i, "fdiv " FLOW_DIVISIONS)) return i->operands[1].made ? 12 : 8;
    return flow_is(i, "load mul") || ir_among(i->type, "float double") ? 3 : 1;
}

// The longest way from a phi of the head to its next value.
static uint32_t cycles_of_recurrence(struct lanes_code *c, const struct flow_instruction *phi)
{
    const struct flow_block *head = phi->block;
    uint32_t longest = 0;
    for (uint32_t at = head->place; at <= head->last; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            uint32_t ready = i == phi;
            for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
                const bool is_back_edge = o->source && o->source->place >= at;
                if (o->made && flow_in_loop(o->made->block, head) && !is_back_edge)
                    ready = MAX(ready, lanes_value_of(c, o->made)->ready);
            }
            lanes_value_of(c, i)->ready = ready ? ready + cycles_of(i) : 0;
        }
    }
    for (const struct flow_operand *o = phi->operands; o < phi->operands + phi->count; o++)
        if (o->made && flow_in_loop(o->made->block, head)) longest = MAX(longest, lanes_value_of(c, o->made)->ready);
    return longest ? longest - 1 : 0;
}

double lanes_chain_cost(struct lanes_code *c, const struct flow_block *head)
{
    enum { PHIS_MAX = 8 };  // a loop with more has enough to do meanwhile
    uint32_t longest = 0;
    for (const struct flow_instruction *phi = head->code; flow_is(phi, "phi") && phi < head->code + PHIS_MAX; phi++) {
        const uint32_t cycles = cycles_of_recurrence(c, phi);
        longest = MAX(longest, cycles);
    }
    return CYCLE_COST * longest;
}

// In a search's loop, a block that an iteration may skip runs in half of them. Any other block counts fully.
double lanes_share_of(const struct flow_block *b, const struct flow_block *head)
{
    if (!head->is_unequal) return 1;
    for (uint32_t k = 0; k < head->before_count; k++) {
        const struct flow_block *latch = head->before[k];
        if (latch->place < head->place) continue;
        while (latch->place > b->place) latch = latch->dominator;
        if (latch != b) return 0.5;
    }
    return 1;
}
