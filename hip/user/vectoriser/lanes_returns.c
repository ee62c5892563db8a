#include "hip/user/vectoriser/lanes_returns.h"

#include <string.h>

#include "hip/user/vectoriser/lanes_conditions.h"

enum { RETURNS_MAX = 8 };

bool lanes_block_has_return(const struct flow_block *b)
{
    return b->size > 1 && flow_calls(&b->code[b->size - 2], LANES_STAY);
}

uint32_t lanes_behind_returns(const struct lanes_code *c)
{
    uint32_t end = c->flow.block_count;
    while (end > 0 && !lanes_block_has_return(c->flow.order[end - 1])) end--;
    return end;
}

// The first block may also load and divide, since it has all threads.
static bool has_no_effect(struct ir *m, const struct flow_block *b)
{
    for (const struct flow_instruction *i = b->code; i < b->code + b->size - 1; i++) {
        const bool only_computes = strcmp(i->type, "void") != 0 && !flow_calls(i, "@mycel_shuffle");
        if (!(b->place ? flow_is_cheap(m, i) || flow_is(i, "freeze") : only_computes)) return false;
    }
    return true;
}

// The edge of a two-way branch that goes on while the other one returns; or -1.
static int staying_edge(const struct flow_block *b)
{
    if (!flow_is(&b->code[b->size - 1], "br") || b->after_count != 2 || b->after[0] == b->after[1]) return -1;
    for (int k = 0; k < 2; k++)
        if (flow_is(b->after[!k]->code, "ret")) return k;
    return -1;
}

static void replace_branch(struct ir *m, const struct flow_block *b)
{
    const uint32_t line = b->code[b->size - 1].line;
    const struct ir_instruction branch = ir_instruction(m, line);
    const int edge = staying_edge(b);
    char **lines = ir_allocate(m, m->count + 1, sizeof *lines);
    memcpy(lines, m->lines, line * sizeof *lines);
    memcpy(lines + line + 1, m->lines + line, (m->count - line) * sizeof *lines);
    lines[line] =
        ir_format(m, "  call void " LANES_STAY "(i1 %s, i1 %s)", branch.operands->text, edge ? "true" : "false");
    lines[line + 1] = ir_format(m, "  br label %s", branch.targets[edge].label);
    m->lines = lines;
    m->count++;
}

void lanes_mark_returns(struct lanes_code *c)
{
    struct flow f;
    const struct flow_block *tests[RETURNS_MAX];
    uint32_t count = 0, marked = 0;
    flow_read(&f, c->m, "@mycel_one_thread");
    uniformity_find_for_block(&f, c->threads, true);
    const struct flow_block *b = f.order[0];
    for (; count < RETURNS_MAX && b->before_count <= 1 && has_no_effect(c->m, b) && staying_edge(b) >= 0;
         b = b->after[staying_edge(b)]) {
        tests[count++] = b;
        if (!uniformity_branches_alike(b)) marked = count;
    }
    bool has_barriers = false;
    for (uint32_t at = 0; at < f.block_count; at++) has_barriers |= f.order[at]->has_barrier;
    // The later lines move, so the last one comes first.
    for (uint32_t line = f.last_line; has_barriers && marked && line > f.first_line; line--)
        for (uint32_t k = 0; k < marked; k++)
            if (tests[k]->code[tests[k]->size - 1].line == line) replace_branch(c->m, tests[k]);
}

void lanes_keep_alive(struct lanes_code *c, const struct flow_instruction *stay)
{
    if (!c->alive || !c->runs_block) ir_fail(c->m, "an early return in a fiber");
    const bool wanted = strcmp(stay->operands[1].text, "true") == 0;
    const char *all = lanes_all_agree(c, stay->operands, wanted);
    const uint32_t label = c->names++;
    fprintf(c->body, "br i1 %s, label %%done%u, label %%some%u" LANES_LIKELY "\nsome%u:\n", all ? all : "false", label,
            label, label);
    const char *staying = lanes_emit(c, "xor %s %s, %d", c->bits, lanes_where(c, stay->operands), -!wanted);
    staying = lanes_emit(c, "and %s %s, %s", c->bits, lanes_get(c, c->alive), staying);
    lanes_set(c, c->alive, staying);
    const char *loses = lanes_emit(c, "icmp ne %s %s, %s", c->bits, staying, c->all);
    lanes_store(c, c->has_lost, "i1", lanes_emit(c, "or i1 %s, %s", loses, lanes_load(c, c->has_lost, "i1")));
    fprintf(c->body, "br label %%done%u\ndone%u:\n", label, label);
}
