#include "hip/user/vectoriser/lanes_width.h"

#include "hip/user/analysis/uniformity.h"

// With fewer stores it is mostly one long sum, as of a filter, whose additions wait for each other.
enum { CROWDED_ACCESSES = 48, CROWDED_STORES = 4 };

// Counts the loads or stores of these types, from one place to another, whose addresses differ between threads.
static uint32_t count_accesses(const struct flow *f, uint32_t first, uint32_t last, const char *ops, const char *types)
{
    uint32_t count = 0;
    for (uint32_t at = first; at <= last; at++) {
        const struct flow_block *b = f->order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            const bool stores = flow_is(i, "store");
            if (flow_is(i, ops) && ir_among(stores ? i->operands->type : i->type, types))
                count += !uniformity_is_uniform(uniformity_of(&i->operands[stores], b));
        }
    }
    return count;
}

static bool is_crowded(const struct flow *f, const char *type)
{
    return count_accesses(f, 0, f->block_count - 1, "store", type) >= CROWDED_STORES &&
           count_accesses(f, 0, f->block_count - 1, "load store", type) >= CROWDED_ACCESSES;
}

// The loop accumulates floats in the thread's own arrays, and all threads access the same elements of other ones.
// The image's optimiser unrolls more than this module's has, and then keeps such sums in registers.
static bool sums_in_own_arrays(const struct flow *f, const struct flow_block *head)
{
    bool reads_table = false, has_sums = false;
    for (uint32_t at = head->place; at <= head->last; at++) {
        const struct flow_block *b = f->order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            if (!flow_is(i, "load store")) continue;
            const bool stores = flow_is(i, "store");
            const struct flow_instruction *base = flow_base(&i->operands[stores])->made;
            const bool is_own = base && flow_is(base, "alloca");
            if (!is_own && !uniformity_is_uniform(uniformity_of(&i->operands[stores], b))) return false;
            reads_table |= !is_own && !stores;
            has_sums |= is_own && stores && ir_among(i->operands->type, "float");
        }
    }
    return reads_table && has_sums;
}

// A loop that only computes may take most of the time, and waits for its own results.
static bool has_computing_loop(const struct flow *f)
{
    for (uint32_t at = 0; at < f->block_count; at++) {
        const struct flow_block *b = f->order[at];
        if (b->loop == b && sums_in_own_arrays(f, b)) return true;
        if (b->loop == b && flow_carries_float(b) && !count_accesses(f, at, b->last, "load store", "float double"))
            return true;
    }
    return false;
}

static uint8_t crowding_or_fail(struct ir *m, struct slice module)
{
    struct flow f;
    if (setjmp(m->failure)) return 1;
    ir_open(m, module);
    ir_index(m);
    flow_read(&f, m, "@mycel_one_thread");
    uniformity_find(&f, 4);
    if (has_computing_loop(&f)) return 1;
    if (is_crowded(&f, "double")) return 4;
    return is_crowded(&f, "float") ? 2 : 1;
}

uint8_t kernel_lanes_crowding(struct slice module)
{
    struct ir m = {0};
    const uint8_t crowding = crowding_or_fail(&m, module);
    ir_close(&m);
    return crowding;
}
