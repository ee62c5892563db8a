#include "hip/user/analysis/hit_loops.h"

enum { DEPTH_MAX = 8 };  // instructions between an induction variable and its use

// The instructions through which a search has come.
struct path {
    const struct flow_instruction *last;
    const struct path *before;
    uint32_t depth;
};

static bool is_invariant(const struct hit_analysis *a, const struct flow_operand *o, const struct flow_block *head,
                         uint32_t depth)
{
    const struct flow_instruction *i = o->made;
    if (hit_value_of(a, o).atomics || depth > DEPTH_MAX) return false;
    if (!i || !flow_in_loop(i->block, head)) return true;
    if (flow_is(i, "phi call") || hit_is_poll(a, i) || hit_value_of(a, i->operands).points_elsewhere) return false;
    for (uint32_t k = 0; k < i->count; k++)
        if (!is_invariant(a, &i->operands[k], head, depth + 1)) return false;
    return true;
}

// Whether the operand is `phi` plus something, on each way through the loop. `needs_step` false: or `phi` itself.
static bool follows(const struct flow_operand *o, const struct flow_instruction *phi, bool needs_step,
                    const struct path *before)
{
    const struct flow_instruction *i = o->made;
    const struct path path = {i, before, before ? before->depth + 1 : 0};
    if (i == phi) return !needs_step;
    if (!i || !flow_in_loop(i->block, phi->block) || path.depth > DEPTH_MAX) return false;
    for (const struct path *p = before; p; p = p->before)
        if (p->last == i) return true;  // round an inner loop
    if (flow_is(i, "zext sext trunc freeze")) return follows(i->operands, phi, needs_step, &path);
    if (flow_is(i, "add") && follows(&i->operands[1], phi, false, &path)) return true;
    if (flow_is(i, "add sub getelementptr")) return follows(i->operands, phi, false, &path);
    if (!flow_is(i, "phi") || i->block == phi->block) return false;
    for (uint32_t k = 0; k < i->count; k++)
        if (!follows(&i->operands[k], phi, needs_step, &path)) return false;
    return true;
}

static bool is_induction(const struct flow_instruction *phi)
{
    for (const struct flow_operand *o = phi->operands; o < phi->operands + phi->count; o++)
        if (flow_in_loop(o->source, phi->block) && !follows(o, phi, true, NULL)) return false;
    return true;
}

static bool is_count(const struct hit_analysis *a, const struct flow_operand *o, const struct flow_block *head)
{
    for (const struct flow_instruction *phi = head->code; flow_is(phi, "phi"); phi++)
        if (follows(o, phi, false, NULL) && is_induction(phi)) return !hit_value_of(a, o).atomics;
    return false;
}

// `stays`: the condition's value that keeps a thread in the loop.
static bool tests_count(const struct hit_analysis *a, const struct flow_operand *condition, bool stays,
                        const struct flow_block *head)
{
    const struct flow_instruction *i = condition->made;
    const struct flow_operand *second = i ? flow_second_of_joint(i, stays) : NULL;
    if (second) return tests_count(a, i->operands, stays, head) || tests_count(a, second, stays, head);
    for (uint32_t k = 0; i && flow_is(i, "icmp") && k < 2; k++)
        if (is_count(a, &i->operands[k], head) && is_invariant(a, &i->operands[1 - k], head, 0)) return true;
    return false;
}

static bool mark_counting_exit(const struct hit_analysis *a, const struct flow_block *b, const struct flow_block *head)
{
    const struct flow_instruction *branch = &b->code[b->size - 1];
    if (!flow_is(branch, "br") || !branch->count) return false;
    const bool stays = flow_in_loop(b->after[1], head);
    if (stays == flow_in_loop(b->after[0], head) || !tests_count(a, branch->operands, stays, head)) return false;
    a->blocks[b->place].counts_loop = true;
    a->blocks[b->place].leaves_if_true = !stays;
    return true;
}

// The optimiser may have copied the comparison into several branches.
bool hit_loop_ends_by_count(const struct hit_analysis *a, const struct flow_block *head)
{
    // By place in the loop: a thread may get there from the head without a comparison.
    bool *is_uncounted = ir_allocate(a->m, head->last - head->place + 1, sizeof *is_uncounted);
    is_uncounted[0] = true;
    for (uint32_t at = head->place; at <= head->last; at++) {
        const struct flow_block *b = a->flow.order[at];
        if (!is_uncounted[at - head->place] || mark_counting_exit(a, b, head)) continue;
        for (uint32_t k = 0; k < b->after_count; k++) {
            if (b->after[k] == head) return false;
            if (flow_in_loop(b->after[k], head)) is_uncounted[b->after[k]->place - head->place] = true;
        }
    }
    return true;
}
