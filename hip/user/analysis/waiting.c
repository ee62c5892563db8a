#include "hip/user/analysis/waiting.h"

#include <string.h>

#include "hip/user/device/operations.inc"
#include "hip/user/ir/flow.h"

enum { IDLE_LOOP_MAX = 32 };  // instructions of a loop that only counts its tries, or backs off

struct search {
    struct ir m;
    struct flow flow;
    const struct flow_block *head;         // of the loop that is being looked at
    const struct flow_instruction **code;  // .. and its instructions
    uint32_t size;
    bool has_fence;   // anywhere in the kernel
    bool *varies;     // by instruction: it has another value in each round
    uint32_t *marks;  // by instruction, for searches
};

static bool is_in_loop(const struct flow_operand *o, const struct flow_block *head)
{
    return o->made && head && flow_in_loop(o->made->block, head);
}

// The operands of mycel_polled (device/link.inc) are the old value, the operation, its value, and the expected one.
static bool is_polling_atomic(const struct flow_instruction *i)
{
    int64_t operation, value;
    if (!flow_calls(i, "@mycel_polled") || !flow_constant(&i->operands[1], &operation)) return false;
    if (operation == MYCEL_ATOMIC_ADD || operation == MYCEL_ATOMIC_XOR)
        return flow_constant(&i->operands[2], &value) && !value;
    return operation != MYCEL_ATOMIC_SWAP_IF || !is_in_loop(&i->operands[3], i->block->loop);
}

static bool is_counting_atomic(const struct flow_instruction *i)
{
    int64_t operation;
    return flow_calls(i, "@mycel_polled") && flow_constant(&i->operands[1], &operation) &&
           operation == MYCEL_ATOMIC_ADD;
}

// Whether the operand can be the phi's own value.
static bool may_be(struct search *s, const struct flow_operand *o, const struct flow_instruction *phi)
{
    const struct flow_instruction *i = o->made;
    if (i == phi) return true;
    if (!is_in_loop(o, s->head) || !flow_is(i, "phi select") || s->marks[i - s->flow.code] == s->flow.mark)
        return false;
    s->marks[i - s->flow.code] = s->flow.mark;
    for (uint32_t k = 0; k < i->count; k++)
        if (may_be(s, &i->operands[k], phi)) return true;
    return false;
}

static bool varies(const struct search *s, const struct flow_operand *o)
{
    return is_in_loop(o, s->head) && s->varies[o->made - s->flow.code];
}

static bool must_vary(struct search *s, const struct flow_instruction *i)
{
    const bool is_carried = flow_is(i, "phi") && i->block == s->head;
    if (flow_calls(i, "@mycel_polled") && !is_polling_atomic(i)) return true;
    s->flow.mark++;
    for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++)
        if (is_carried ? may_be(s, o, i) : varies(s, o)) return !is_carried;
    return is_carried;
}

static void enter_loop(struct search *s, const struct flow_block *head)
{
    s->head = head;
    s->size = 0;
    memset(s->varies, 0, s->flow.code_size);
    for (uint32_t at = head->place; at <= head->last; at++)
        for (uint32_t k = 0; k < s->flow.order[at]->size; k++) s->code[s->size++] = &s->flow.order[at]->code[k];
    for (bool grown = true; grown;) {
        grown = false;
        for (uint32_t k = 0; k < s->size; k++) {
            bool *is_known = &s->varies[s->code[k] - s->flow.code];
            if (!*is_known && must_vary(s, s->code[k])) *is_known = grown = true;
        }
    }
}

static bool is_own_memory(const struct flow_operand *address)
{
    while (address->made && flow_is(address->made, "getelementptr")) address = address->made->operands;
    return address->made && flow_is(address->made, "alloca");
}

static bool loop_sets(const struct search *s, const struct flow_operand *address)
{
    for (uint32_t k = 0; k < s->size; k++) {
        const struct flow_instruction *i = s->code[k];
        const bool stores = flow_is(i, "store");
        if ((stores || ir_starts(i->detail, "@_Z12mycel_change")) &&
            strcmp(i->operands[stores].text, address->text) == 0)
            return true;
    }
    return false;
}

static bool leaves_by_count(const struct search *s, const struct flow_instruction *i)
{
    for (uint32_t k = 0; flow_is(i, "br switch") && i->count && k < i->block->after_count; k++)
        if (!flow_in_loop(i->block->after[k], s->head) && varies(s, i->operands)) return true;
    return false;
}

static bool loop_may_wait(const struct search *s)
{
    bool works = s->size > IDLE_LOOP_MAX, counts = false, ends_by_count = false, has_fence = false;
    for (uint32_t k = 0; k < s->size; k++) {
        const struct flow_instruction *i = s->code[k];
        has_fence |= flow_calls(i, "@mycel_fence");
        works |= flow_is(i, "store") || (flow_is(i, "load") && varies(s, i->operands));
        counts |= s->varies[i - s->flow.code];
        ends_by_count |= leaves_by_count(s, i);
    }
    for (uint32_t k = 0; k < s->size && !(works && ends_by_count); k++) {
        const struct flow_instruction *i = s->code[k];
        if (flow_calls(i, "@mycel_clock") || (is_polling_atomic(i) && !varies(s, i->operands))) return true;
        // A lock's owner can't keep step with those that spin.
        if (s->has_fence && !works && is_counting_atomic(i)) return true;
        const bool polls = flow_is(i, "load") && (has_fence || ir_among("volatile", i->flags));
        if (polls && !varies(s, i->operands) && !is_own_memory(i->operands) && !(counts && loop_sets(s, i->operands)))
            return true;
    }
    return false;
}

static bool search_or_fail(struct search *s, struct slice module)
{
    if (setjmp(s->m.failure)) return false;
    ir_open(&s->m, module);
    flow_read(&s->flow, &s->m, "@mycel_one_thread");
    s->code = ir_allocate(&s->m, s->flow.code_size, sizeof(struct flow_instruction *));
    s->varies = ir_allocate(&s->m, s->flow.code_size, sizeof *s->varies);
    s->marks = ir_allocate(&s->m, s->flow.code_size, sizeof *s->marks);
    for (uint32_t at = 0; at < s->flow.block_count; at++) {
        if (s->flow.order[at]->loop != s->flow.order[at]) continue;
        enter_loop(s, s->flow.order[at]);
        if (loop_may_wait(s)) return true;
    }
    return false;
}

bool kernel_may_wait(struct slice module)
{
    struct search s = {.has_fence = ir_has_word((const char *)module.data, "@mycel_fence")};
    if (!ir_has_word((const char *)module.data, "volatile @mycel_polled @mycel_clock @mycel_fence")) return false;
    const bool may_wait = search_or_fail(&s, module);
    ir_close(&s.m);
    return may_wait;
}
