#include "hip/user/analysis/steady_loops.h"

#include <string.h>

#include "hip/user/device/operations.inc"
#include "hip/user/ir/flow.h"

enum { DEPTH_MAX = 256 };

struct proof {
    struct ir m;
    struct flow flow;
    bool *has_pause;                              // by the place of a loop's head
    enum { UNSEEN, ENTERED, STEADY } * findings;  // by instruction
    uint32_t depth;
};

static bool is_atomic(const struct flow_instruction *i)
{
    return ir_starts(i->detail, "@_Z12mycel_change");
}

static bool is_pause(const struct flow_instruction *i)
{
    return ir_among("volatile", i->flags) || is_atomic(i) ||
           ir_among(i->detail, "@mycel_polled @mycel_fence @mycel_clock @mycel_barrier @mycel_shuffle");
}

static bool is_in_pausing_loop(const struct proof *p, const struct flow_block *b)
{
    for (const struct flow_block *head = b->loop; head; head = head->outer)
        if (p->has_pause[head->place]) return true;
    return false;
}

static bool passes_pointer(const struct flow_instruction *i)
{
    for (uint32_t k = 0; flow_is(i, "call") && k < i->count; k++)
        if (strcmp(i->operands[k].type, "ptr") == 0) return true;
    return false;
}

// Whether the value is a constant or a poll, perhaps converted, masked or compared with a constant.
static bool only_relays_poll(const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || flow_calls(i, "@mycel_polled") || ir_among("volatile", i->flags)) return true;
    const bool is_unary = flow_is(i, "zext sext trunc") || (flow_is(i, "and icmp") && !i->operands[1].made);
    return is_unary && only_relays_poll(i->operands);
}

static bool is_steady(struct proof *p, const struct flow_operand *o);

// One thread often polls for its block, and tells the others by a variable in shared memory.
static bool is_steady_variable(struct proof *p, const char *variable)
{
    for (const struct flow_instruction *i = p->flow.code; i < p->flow.code + p->flow.code_size; i++) {
        for (uint32_t k = 0; k < i->count && !flow_is(i, "load"); k++) {
            if (!ir_find(i->operands[k].text, variable)) continue;
            const bool is_target = flow_is(i, "store") && k == 1;
            if (!is_target || !only_relays_poll(i->operands) || !is_steady(p, i->operands)) return false;
        }
    }
    return true;
}

// The image doesn't report a plain read, but only the fence beside it. So the loop must write nothing, and a thread
// that leaves it must end without a pause, which counts as progress.
static bool is_fenced_poll(const struct proof *p, const struct flow_instruction *load)
{
    bool has_fence = false;
    for (const struct flow_instruction *i = p->flow.code; i < p->flow.code + p->flow.code_size; i++) {
        const bool writes = flow_is(i, "store atomicrmw") || passes_pointer(i);
        if (is_pause(i) && i->block != load->block) return false;
        if (writes && is_in_pausing_loop(p, i->block)) return false;
        has_fence |= flow_calls(i, "@mycel_fence");
    }
    return has_fence;
}

// Whether it gives the same as long as its operands and all polled words stay the same.
static bool is_repeatable(struct proof *p, const struct flow_instruction *i)
{
    int64_t operation;
    if (flow_calls(i, "@mycel_polled"))  // the image doesn't report an addition that counts
        return flow_constant(&i->operands[1], &operation) &&
               (operation != MYCEL_ATOMIC_ADD || ir_among(i->operands[2].text, "0"));
    if (flow_calls(i, "@mycel_old_value")) return true;
    if (!flow_is(i, "load")) return !passes_pointer(i) && !flow_is(i, "atomicrmw") && !flow_calls(i, "@mycel_clock");
    if (ir_among("volatile", i->flags) || flow_reads_launch(&p->m, i)) return true;
    const char *variable = flow_global(&p->m, i->operands);
    return variable ? is_steady_variable(p, variable) : is_fenced_poll(p, i);
}

static bool is_steady(struct proof *p, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || !is_in_pausing_loop(p, i->block)) return true;
    const size_t at = (size_t)(i - p->flow.code);
    if (p->findings[at] != UNSEEN) return p->findings[at] == STEADY;
    p->findings[at] = ENTERED;
    if (++p->depth > DEPTH_MAX || !p->has_pause[i->block->loop->place] || !is_repeatable(p, i)) return false;
    for (uint32_t k = 0; k < i->count; k++)
        if (!is_steady(p, &i->operands[k])) return false;
    p->depth--;
    p->findings[at] = STEADY;
    return true;
}

// An inner loop without a pause runs within one turn. With a single exit, it doesn't choose the outer one's course.
static bool is_mere_work(const struct proof *p, const struct flow_block *head)
{
    uint32_t exits = 0;
    for (uint32_t at = head->place; at <= head->last; at++)
        for (uint32_t k = 0; k < p->flow.order[at]->after_count; k++)
            exits += !flow_in_loop(p->flow.order[at]->after[k], head);
    return !p->has_pause[head->place] && exits == 1;
}

// That of a float's atomic. The optimiser takes it for a constant, and may have moved it out of its loop.
static bool uses_unpolled_value(const struct flow_instruction *i)
{
    for (uint32_t k = flow_calls(i, "@mycel_polled"); k < i->count; k++)
        if (i->operands[k].made && flow_calls(i->operands[k].made, "@mycel_old_value")) return true;
    return false;
}

static const char *base_of(const struct flow_operand *address)
{
    while (address->made && flow_is(address->made, "getelementptr")) address = address->made->operands;
    return address->text;
}

static bool is_in_polled_array(const struct proof *p, const struct flow_operand *address)
{
    for (const struct flow_instruction *i = p->flow.code; i < p->flow.code + p->flow.code_size; i++) {
        const bool polls = is_atomic(i) || (flow_is(i, "load") && is_pause(i));
        if (polls && strcmp(base_of(i->operands), base_of(address)) == 0) return true;
    }
    return false;
}

// A count or a result may end a loop by way of a polled word.
static bool signals_steadily(struct proof *p, const struct flow_instruction *i)
{
    if (!is_in_pausing_loop(p, i->block)) return true;
    const bool stores_flag = flow_is(i, "store") && (is_pause(i) || is_in_polled_array(p, &i->operands[1]));
    for (uint32_t k = 0; (stores_flag || is_atomic(i)) && k < i->count; k++)
        if (!is_steady(p, &i->operands[k])) return false;
    return true;
}

static bool prove_or_fail(struct proof *p, struct slice module)
{
    if (setjmp(p->m.failure)) return false;
    ir_open(&p->m, module);
    flow_read(&p->flow, &p->m, "@mycel_one_thread");
    p->has_pause = ir_allocate(&p->m, p->flow.block_count, sizeof *p->has_pause);
    p->findings = ir_allocate(&p->m, p->flow.code_size, sizeof *p->findings);
    const struct flow_instruction *const end = p->flow.code + p->flow.code_size;
    uint32_t pauses = 0;
    for (const struct flow_instruction *i = p->flow.code; i < end; i++) {
        if (uses_unpolled_value(i)) return false;
        if (!is_pause(i)) continue;
        if (++pauses > STEADY_PAUSES_MAX) return false;
        for (const struct flow_block *head = i->block->loop; head; head = head->outer) p->has_pause[head->place] = true;
    }
    for (const struct flow_instruction *i = p->flow.code; i < end; i++) {
        const bool chooses = flow_is(i, "br switch") && i->count && is_in_pausing_loop(p, i->block);
        if (chooses && !is_mere_work(p, i->block->loop) && !is_steady(p, i->operands)) return false;
        if (!signals_steadily(p, i)) return false;
    }
    return true;
}

bool kernel_loops_are_steady(struct slice module)
{
    struct proof p = {0};
    const bool are_steady = prove_or_fail(&p, module);
    ir_close(&p.m);
    return are_steady;
}
