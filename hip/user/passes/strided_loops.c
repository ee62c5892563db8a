// A loop of one block becomes three blocks:
//
//   its label     the phis of turn 0, and the *control* of all turns: what their conditions depend on
//   .all          the rest of all turns, and back to the label
//   .one          the loop as it was
#include "hip/user/passes/strided_loops.h"

#include <string.h>

#include "hip/user/ir/ir.h"

enum { TURNS = 4, LINES_MOST = 32, LOADS_MOST = 2 };

struct loop {
    struct ir *m;
    const char *label;
    uint32_t first, count;  // of its lines, between the label and the branch
    struct ir_instruction all[LINES_MOST], branch;
    uint32_t control;  // a bit for each line
};

static bool is_phi(const struct ir_instruction *i)
{
    return ir_among(i->op, "phi");
}

// -1: it comes from outside.
static int find_value(const struct loop *l, const char *name)
{
    for (uint32_t k = 0; k < l->count; k++)
        if (!strcmp(l->all[k].name, name)) return (int)k;
    return -1;
}

static bool is_own(const struct loop *l, const struct ir_operand *of_phi)
{
    return !strcmp(of_phi->label, l->label);
}

// False: the value depends on something that can't run ahead of its turn.
static bool mark_control(struct loop *l, const char *name)
{
    const int k = find_value(l, name);
    if (k < 0 || l->control >> k & 1) return true;
    const struct ir_instruction *i = &l->all[k];
    l->control |= 1u << k;
    bool is_safe = ir_among(i->op, "phi add sub sext zext trunc icmp");
    for (uint32_t n = 0; n < i->count; n++) is_safe &= mark_control(l, i->operands[n].text);
    return is_safe;
}

// A store may keep later loads from going ahead, and threads must reach a call of the GPU's own together.
static bool is_worth_unrolling(const struct loop *l)
{
    uint32_t loads = 0;
    for (const struct ir_instruction *i = l->all; i < l->all + l->count; i++) {
        const char *intrinsic = ir_among(i->op, "call") ? ir_intrinsic(l->m, i->detail) : "fma";
        if (!ir_among(intrinsic, "fma fabs fptosi fptoui minnum maxnum smin smax umin umax abs ctpop")) return false;
        if (ir_among(i->op, "store fence") || ir_among("volatile", i->flags) || ir_among("atomic", i->flags))
            return false;
        loads += ir_among(i->op, "load");
    }
    return loads && loads <= LOADS_MOST;
}

// As by `#pragma unroll 1`, or behind a loop that LLVM has unrolled.
static bool has_hint(const struct loop *l)
{
    const char *named = ir_behind(l->m->lines[l->first + l->count], "!llvm.loop ");
    const char *hints = named ? ir_definition(l->m, ir_name(l->m, named)) : NULL;
    for (const char *at = hints; at && (at = ir_behind(at, ", "));) {
        const char *hint = ir_definition(l->m, ir_name(l->m, at));
        if (hint && ir_starts(hint, "!{!\"llvm.loop.unroll.")) return true;
    }
    return false;
}

// False: no such loop begins at this line.
static bool read_loop(struct loop *l, struct ir *m, uint32_t line)
{
    const struct ir_instruction label = ir_instruction(m, line);
    if (!ir_among(label.op, "label")) return false;
    *l = (struct loop){m, label.name, .first = line + 1};
    for (;; l->all[l->count++] = l->branch) {
        l->branch = ir_instruction(m, l->first + l->count);
        if (ir_among(l->branch.op, "br")) break;
        if (l->count == LINES_MOST || !*l->branch.op || ir_among(l->branch.op, "label")) return false;
    }
    if (l->branch.target_count != 2 || is_own(l, l->branch.targets) == is_own(l, l->branch.targets + 1)) return false;
    const int test = find_value(l, l->branch.operands->text);
    if (test < 0 || ir_among(l->all[test].detail, "eq ne")) return false;
    return mark_control(l, l->branch.operands->text) && is_worth_unrolling(l) && !has_hint(l);
}

// ---- writing ----

static const char *value_in_turn(const struct loop *l, const char *text, uint32_t turn)
{
    const int k = find_value(l, text);
    if (k < 0) return text;
    if (!turn || !is_phi(&l->all[k])) return ir_format(l->m, "%%stride.%u.%u", l->first + k, turn);
    const struct ir_operand *o = l->all[k].operands;
    while (!is_own(l, o)) o++;
    return value_in_turn(l, o->text, turn - 1);
}

static void write_turn(const struct loop *l, FILE *to, uint32_t turn, uint32_t lines)
{
    for (uint32_t k = 0; k < l->count; k++) {
        if (!(lines >> k & 1) || is_phi(&l->all[k])) continue;
        for (const char *at = l->m->lines[l->first + k]; *at; at += ir_token_size(at))
            fputs(*at == '%' ? value_in_turn(l, ir_name(l->m, at), turn) : ir_name(l->m, at), to);
        fputc('\n', to);
    }
}

// A `select` ignores the conditions behind a false one, which may be poison.
static void write_control(const struct loop *l, FILE *to)
{
    const uint32_t n = l->first;
    for (const struct ir_instruction *i = l->all; is_phi(i); i++) {
        fprintf(to, "  %s = phi %s ", value_in_turn(l, i->name, 0), i->type);
        for (const struct ir_operand *o = i->operands; o < i->operands + i->count; o++)
            if (!is_own(l, o)) fprintf(to, "[ %s, %s ], ", o->text, o->label);
        fprintf(to, "[ %s, %%stride.%u.all ]\n", value_in_turn(l, i->name, TURNS), n);
    }
    const char *holds = "true";
    for (uint32_t turn = 0; turn < TURNS; turn++) {
        write_turn(l, to, turn, l->control);
        fprintf(to, "  %%stride.%u.stays.%u = icmp eq i1 %s, %s\n", n, turn,
                value_in_turn(l, l->branch.operands->text, turn), is_own(l, l->branch.targets) ? "false" : "true");
        fprintf(to, "  %%stride.%u.holds.%u = select i1 %s, i1 %%stride.%u.stays.%u, i1 false\n", n, turn, holds, n,
                turn);
        holds = ir_format(l->m, "%%stride.%u.holds.%u", n, turn);
    }
    fprintf(to, "  br i1 %s, label %%stride.%u.all, label %%stride.%u.one\n", holds, n, n);
}

static void write_loops(const struct loop *l, FILE *to)
{
    const char *one = ir_format(l->m, "%%stride.%u.one", l->first);
    write_control(l, to);
    fprintf(to, "stride.%u.all:\n", l->first);
    for (uint32_t turn = 0; turn < TURNS; turn++) write_turn(l, to, turn, ~l->control);
    fprintf(to, "  br label %s\n%s:\n", l->label, one + 1);
    for (uint32_t k = 0; k < l->count; k++) {
        const struct ir_instruction *i = &l->all[k];
        const struct ir_operand *o = i->operands;
        while (is_phi(i) && !is_own(l, o)) o++;
        if (is_phi(i))
            fprintf(to, "  %s = phi %s [ %s, %s ], [ %s, %s ]\n", i->name, i->type, value_in_turn(l, i->name, 0),
                    l->label, o->text, one);
        else
            fprintf(to, "%s\n", l->m->lines[l->first + k]);
    }
    const struct ir_operand *t = l->branch.targets;
    fprintf(to, "  br i1 %s, label %s, label %s\n", l->branch.operands->text, is_own(l, t + 1) ? one : t[1].label,
            is_own(l, t) ? one : t->label);
}

// The loop's exit now comes from its last block.
static void redirect_phis(const struct loop *l, uint32_t function)
{
    const char *old = ir_format(l->m, ", %s ]", l->label);
    for (uint32_t line = function; line < ir_function_end(l->m, function); line++) {
        const char *text = l->m->lines[line], *at = ir_find(text, old);
        if (!at || (line >= l->first && line < l->first + l->count)) continue;
        l->m->lines[line] =
            ir_format(l->m, "%.*s, %%stride.%u.one ]%s", (int)(at - text), text, l->first, at + strlen(old));
    }
}

static void write_unrolled(struct ir *m, FILE *to, const void *context)
{
    struct loop l;
    (void)context;
    for (uint32_t line = 0, function = 0; line < m->count; line++) {
        if (ir_starts(m->lines[line], "define ")) function = line;
        if (read_loop(&l, m, line)) redirect_phis(&l, function);
    }
    for (uint32_t line = 0; line < m->count; line++) {
        fprintf(to, "%s\n", m->lines[line]);
        if (!read_loop(&l, m, line)) continue;
        write_loops(&l, to);
        line += l.count + 1;
    }
}

enum core_err kernel_strided_loops_unroll(struct slice module, struct slice *text)
{
    return ir_rewrite(module, write_unrolled, NULL, text);
}
