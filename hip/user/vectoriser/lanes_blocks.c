// Each block of the thread's function has a variable with a bit for each lane that waits for it. The blocks run in
// their order (flow.h), each if some lane waits, and a loop repeats while lanes wait at its head. So lanes that part
// at a branch meet again where their ways join.
//
//   1. Idle lanes compute garbage, but touch no memory and never trap.
//   2. A block never runs without a lane, so what is uniform is computed once, as a scalar.
//   3. A block that has the lanes of another (uniformity.h) takes them from there, and its own variable only says
//      whether it runs. So code without divergence has a constant mask, and keeps its branches and loops.
//   4. A variable whose value is dead gets poison, or it would be carried round every loop in a register.
//   5. A block that accesses memory has a second copy for when all lanes are there, as they mostly are behind
//      `if (i < n)` and in a loop over the grid. Masked accesses are slow without AVX-512.
//   6. A region's scalar copy (lanes_scalar.h) leaves the same variables behind as its vector code.
//   7. The vector code of a guarded region runs only with all lanes, and with the strides that its guard has foreseen.
//   8. Between two iterations, all of a lane's state is in variables. So a loop's scalar copy can take over there.
//   9. The code behind early returns has a second copy, with constant masks, for the blocks that lose no thread.
#include "hip/user/vectoriser/lanes_blocks.h"

#include <string.h>

#include "core/check.h"
#include "hip/user/vectoriser/lanes_active.h"
#include "hip/user/vectoriser/lanes_apart.h"
#include "hip/user/vectoriser/lanes_bounds.h"
#include "hip/user/vectoriser/lanes_conditions.h"
#include "hip/user/vectoriser/lanes_returns.h"
#include "hip/user/vectoriser/lanes_scalar.h"
#include "hip/user/vectoriser/lanes_stretches.h"

static struct lanes_block *state_of(const struct lanes_code *c, const struct flow_block *b)
{
    return &c->blocks[b->place];
}

void lanes_prepare_blocks(struct lanes_code *c)
{
    for (uint32_t at = 0; at < c->flow.block_count; at++) {
        const struct flow_block *b = c->flow.order[at];
        c->blocks[at].lanes = lanes_variable(c, c->bits);
        c->blocks[at].waiting = lanes_variable(c, c->bits);
        c->blocks[at].waiting->is_mask = true;
        if (b->follows && !state_of(c, b->same)->follower) state_of(c, b->same)->follower = b;
    }
}

// Before the blocks from `first` to the place `last` run or are skipped. They are one block, or have whole loops.
static void forget_values(struct lanes_code *c, const struct flow_block *first, uint32_t last)
{
    for (uint32_t at = first->place; at <= last; at++) {
        const struct flow_block *b = c->flow.order[at];
        lanes_forget(c, state_of(c, b)->lanes);
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            const struct lanes_value *v = lanes_value_of(c, i);
            for (enum lanes_form form = 0; form < LANES_KEPT; form++) lanes_forget(c, v->saved[form]);
            if (i->kept_from && i->kept_from->place >= first->place && i->kept_from->last <= last)
                lanes_forget(c, v->saved[LANES_KEPT]);
        }
    }
}

static void clear_arrivals(struct lanes_code *c, const struct flow_block *b)
{
    lanes_set(c, state_of(c, b)->waiting, "0");
    for (const struct flow_instruction *i = b->code; flow_is(i, "phi"); i++)
        for (enum lanes_form form = 0; form < LANES_KEPT; form++) lanes_forget(c, lanes_value_of(c, i)->arriving[form]);
}

static const char *waiting_at(struct lanes_code *c, const struct flow_block *b)
{
    return b->place ? lanes_get(c, state_of(c, b)->waiting) : c->all;
}

// Takes the waiting lanes and their values out of the block's variables. Returns the former.
static const char *take_arrivals(struct lanes_code *c, const struct flow_block *b)
{
    const char *waiting = waiting_at(c, b);
    for (const struct flow_instruction *i = b->code; flow_is(i, "phi"); i++) {
        struct lanes_value *v = lanes_value_of(c, i);
        for (enum lanes_form form = 0; form < LANES_KEPT; form++)
            if (v->arriving[form]) v->forms[form] = lanes_get(c, v->arriving[form]);
        if (!v->arriving[LANES_VECTOR] || !v->arriving[LANES_VECTOR]->has_truths) continue;
        v->bits = v->forms[LANES_VECTOR];
        v->forms[LANES_VECTOR] = lanes_mask_of(c, v->bits, "i32");
    }
    clear_arrivals(c, b);
    return waiting;
}

static const char *lanes_in(struct lanes_code *c, const struct flow_block *b)
{
    const struct flow_block *owner = uniformity_lanes_of(b);
    if (owner == c->full) return "-1";
    return owner->place ? lanes_get(c, state_of(c, owner)->lanes) : c->all;
}

// A form of an operand as this variable holds it.
static const char *form_for(struct lanes_code *c, const struct lanes_variable *v, const struct flow_operand *o,
                            enum lanes_form form)
{
    return v->has_truths ? lanes_where(c, o) : lanes_operand(c, o, form);
}

static void save_value(struct lanes_code *c, struct flow_instruction *i)
{
    struct lanes_variable *const *saved = lanes_value_of(c, i)->saved;
    const struct flow_operand o = {.type = i->type, .made = i};
    for (enum lanes_form form = 0; form < LANES_KEPT; form++)
        if (saved[form]) lanes_set(c, saved[form], form_for(c, saved[form], &o, form));
    if (saved[LANES_KEPT])
        lanes_blend(c, saved[LANES_KEPT], form_for(c, saved[LANES_KEPT], &o, LANES_VECTOR), c->lanes);
}

// ---- branches ----

// `taken`: an i1 for all lanes, or NULL; then `going` has their bits.
static void follow_edge(struct lanes_code *c, const struct flow_block *to, const char *taken, const char *going)
{
    const bool goes_round = to->place <= c->block->place && to->together;
    const char *bits = c->bits, *mark = going;
    if (taken) {
        mark = going = lanes_emit(c, "select i1 %s, %s %s, %s 0", taken, bits, c->lanes, bits);
        if (goes_round || uniformity_lanes_of(to) != to) mark = lanes_emit(c, "sext i1 %s to %s", taken, bits);
    }
    if (!lanes_is_follower(c, to)) lanes_add_bits(c, state_of(c, to)->waiting, mark);
    for (const struct flow_instruction *phi = to->code; flow_is(phi, "phi"); phi++) {
        const struct flow_operand *o = phi->operands;
        while (o->source != c->block) o++;
        for (enum lanes_form form = 0; form < LANES_KEPT; form++) {
            struct lanes_variable *next = lanes_value_of(c, phi)->arriving[form];
            if (!next) continue;
            const char *value = form_for(c, next, o, form);
            if (to->one_way || !phi->shape.varying)
                lanes_set(c, next, value);
            else
                lanes_blend(c, next, value, going);
        }
    }
}

static bool accesses_vectors(const struct flow_block *b)
{
    bool accesses = false;
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
        if (flow_is(i, "load store atomicrmw"))
            accesses |= !uniformity_is_uniform(uniformity_of(&i->operands[flow_is(i, "store")], b));
    }
    return accesses;
}

// Whether the block accesses a buffer side by side. The image's own arrays need no masked instructions.
static bool streams_buffer(struct lanes_code *c, const struct flow_block *b)
{
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
        const struct flow_operand *address = &i->operands[flow_is(i, "store")];
        if (flow_is(i, "load store") && uniformity_of(address, b).stride && !lanes_object_of(c, address).size)
            return true;
    }
    return false;
}

static bool has_copy_for_all(struct lanes_code *c, const struct flow_block *b)
{
    if (!uniformity_lanes_of(b)->place && (c->span == c->threads || c->span < c->width)) return false;
    if (!b->loop) return accesses_vectors(b);
    return !c->has_masks && !c->is_long && !b->loop->loop_has_barrier && streams_buffer(c, b);
}

// The edge of a two-way branch that leads to the code in between.
static bool inner_edge(const struct flow_block *b)
{
    return b->after[1]->place < b->after[0]->place;
}

// Also behind further tests of bounds.
static bool leads_to_vectors(const struct lanes_code *c, const struct flow_block *b)
{
    while (!accesses_vectors(b) && b->after_count == 2 && b->after[inner_edge(b)]->place == b->place + 1)
        b = b->after[inner_edge(b)];
    return accesses_vectors(b) && !state_of(c, b)->is_scalar_only;
}

// The bits of the lanes whose value is that of case k. In front of a block that accesses vectors, one comparison
// mostly shows that all go there, and Clang moves the rest to the other way.
static const char *lanes_of_case(struct lanes_code *c, const struct flow_operand *o, uint32_t k)
{
    const struct flow_block *b = c->block;
    if (!flow_is(&b->code[b->size - 1], "br")) {
        const char *value = lanes_operand(c, o, LANES_VECTOR), *wanted = lanes_splat(c, o->type, b->cases[k]);
        return lanes_bits_of(c, lanes_emit(c, "icmp eq %s %s, %s", lanes_wide(c, o->type), value, wanted));
    }
    const bool is_wanted = inner_edge(b);
    const char *all = leads_to_vectors(c, b->after[is_wanted]) ? lanes_all_agree(c, o, is_wanted) : NULL;
    if (!all) return lanes_where(c, o);
    const char *slot = lanes_slot(c, c->bits);
    const uint32_t label = c->names++;
    lanes_store(c, slot, c->bits, is_wanted ? "-1" : "0");
    fprintf(c->body, "br i1 %s, label %%done%u, label %%mixed%u" LANES_LIKELY "\nmixed%u:\n", all, label, label, label);
    lanes_store(c, slot, c->bits, lanes_where(c, o));
    fprintf(c->body, "br label %%done%u\ndone%u:\n", label, label);
    return lanes_load(c, slot, c->bits);
}

static void write_branch(struct lanes_code *c, const struct flow_instruction *branch)
{
    const struct flow_block *b = c->block;
    const struct flow_operand *o = branch->operands;
    const bool uniform = !branch->count || uniformity_is_uniform(uniformity_of(o, b));
    const char *rest = uniform ? "true" : c->lanes;
    lanes_write_filters(c);
    for (uint32_t k = 1; k < b->after_count; k++) {
        const char *going;
        if (uniform) {
            going = lanes_emit(c, "icmp eq %s %s, %s", o->type, lanes_operand(c, o, LANES_FIRST), b->cases[k]);
        } else {
            going = lanes_emit(c, "and %s %s, %s", c->bits, lanes_of_case(c, o, k), c->lanes);
        }
        rest = lanes_emit(c, "xor %s %s, %s", uniform ? "i1" : c->bits, rest, going);
        follow_edge(c, b->after[k], uniform ? going : NULL, going);
    }
    if (b->after_count) follow_edge(c, b->after[0], uniform ? rest : NULL, rest);
    if (state_of(c, b)->follower) lanes_set(c, state_of(c, state_of(c, b)->follower)->waiting, "-1");
}

// ---- blocks, loops and regions ----

static const char *has_any(struct lanes_code *c, const char *lanes)
{
    return lanes_emit(c, "icmp ne %s %s, 0", c->bits, lanes);
}

// An i1: they are too many for the scalar copy of the region that begins at `head`.
static const char *are_many(struct lanes_code *c, const struct flow_block *head, const char *lanes)
{
    const char *count =
        lanes_call(c, c->bits, ir_format(c->m, "@llvm.ctpop.%s", c->bits), ir_format(c->m, "%s %s", c->bits, lanes));
    return lanes_emit(c, "icmp ugt %s %s, %u", c->bits, count, state_of(c, head)->scalar_most);
}

// Begins code that runs if the i1 holds. Returns its label: "run" and that number begin it, and "end" follows.
static uint32_t begin_if(struct lanes_code *c, const char *condition)
{
    const uint32_t label = c->names++;
    fprintf(c->body, "br i1 %s, label %%run%u, label %%end%u\nrun%u:\n", condition, label, label, label);
    return label;
}

// `again`: an i1 by which the code is repeated, or NULL.
static void end_if(struct lanes_code *c, uint32_t label, const char *again)
{
    if (again)
        fprintf(c->body, "br i1 %s, label %%run%u, label %%end%u\nend%u:\n", again, label, label, label);
    else
        fprintf(c->body, "br label %%end%u\nend%u:\n", label, label);
}

static void write_code(struct lanes_code *c, const struct flow_block *b, const char *lanes)
{
    state_of(c, b)->stretch = c->stretch;
    c->is_busy |= state_of(c, b)->has_work && !c->is_filtered;
    c->block = b;
    c->lanes = lanes;
    c->masks[0] = lanes_mask_of(c, lanes, "i32");
    c->masks[1] = lanes_mask_of(c, lanes, "i64");
    for (struct flow_instruction *i = b->code; i < b->code + b->size - 1; i++) {
        lanes_check_bounds(c, i);
        if (!flow_is(i, "phi")) lanes_compute(c, i);
        save_value(c, i);
    }
    write_branch(c, &b->code[b->size - 1]);
}

static void write_copies(struct lanes_code *c, const struct flow_block *b)
{
    const char *lanes = lanes_in(c, b);
    if (!has_copy_for_all(c, b) || strcmp(lanes, lanes_complete(c)) == 0) {
        write_code(c, b, lanes);
        return;
    }
    const char *all = lanes_emit(c, "icmp eq %s %s, %s", c->bits, lanes, lanes_complete(c));
    const uint32_t label = c->names++;
    fprintf(c->body, "br i1 %s, label %%all%u, label %%some%u" LANES_LIKELY "\nall%u:\n", all, label, label, label);
    c->retreat = ir_format(c->m, "%%some%u", label);
    write_code(c, b, lanes_complete(c));
    c->retreat = NULL;
    fprintf(c->body, "br label %%end%u\nsome%u:\n", label, label);
    write_code(c, b, lanes);
    end_if(c, label, NULL);
}

static void write_range(struct lanes_code *c, uint32_t first, uint32_t last);

// `waiting`: at a loop's head or any other block, for the first time.
static void own_lanes(struct lanes_code *c, const struct flow_block *b, const char *waiting)
{
    if (b->place && uniformity_lanes_of(b) == b) lanes_set(c, state_of(c, b)->lanes, waiting);
}

static void write_block(struct lanes_code *c, const struct flow_block *b)
{
    const char *waiting = take_arrivals(c, b);
    if (b->loop != b || !b->together) own_lanes(c, b, waiting);
    const uint32_t label = begin_if(c, has_any(c, waiting));
    write_copies(c, b);
    end_if(c, label, NULL);
}

// An i1: the vector code of the loop has another iteration.
static const char *goes_on(struct lanes_code *c, const struct flow_block *head, const char *waiting)
{
    return state_of(c, head)->has_tail ? are_many(c, head, waiting) : has_any(c, waiting);
}

// The lanes that still wait at the head go on one by one, from the values that have arrived there.
static void write_tail(struct lanes_code *c, const struct flow_block *head)
{
    const char *waiting = waiting_at(c, head);
    own_lanes(c, head, waiting);
    const uint32_t label = begin_if(c, has_any(c, waiting));
    c->block = head;
    c->lanes = waiting;
    lanes_write_scalar(c);
    end_if(c, label, NULL);
}

static void write_loop(struct lanes_code *c, const struct flow_block *head)
{
    const char *waiting = waiting_at(c, head);
    own_lanes(c, head, waiting);
    lanes_enter_loop(c, head);
    const uint32_t label = begin_if(c, goes_on(c, head, waiting));
    waiting = take_arrivals(c, head);
    if (!head->together) own_lanes(c, head, waiting);
    write_copies(c, head);
    write_range(c, head->place + 1, head->last);
    end_if(c, label, goes_on(c, head, waiting_at(c, head)));
    if (state_of(c, head)->has_tail) write_tail(c, head);
    clear_arrivals(c, head);
    lanes_leave_loop(c, head);
}

// A loop with a barrier. Units that have left it skip its blocks.
static void write_stretches_of_loop(struct lanes_code *c, const struct flow_block *head)
{
    struct lanes_block *state = state_of(c, head);
    lanes_enter_stretch(c);
    own_lanes(c, head, waiting_at(c, head));
    const uint32_t label = begin_if(c, lanes_has_any_unit(c, state->waiting));
    lanes_enter_stretch(c);
    forget_values(c, head, head->place);
    write_block(c, head);
    if (state->ends_stretch) lanes_leave_stretch(c);
    write_range(c, head->place + 1, head->last);
    end_if(c, label, lanes_has_any_unit(c, state->waiting));
}

// Writes a block, or the loop of which it is the head. Returns its last place.
static uint32_t write_vectors(struct lanes_code *c, const struct flow_block *b)
{
    const uint32_t last = b->loop == b ? b->last : b->place;
    forget_values(c, b, last);
    (b->loop == b ? write_loop : write_block)(c, b);
    return last;
}

// An i1: all lanes are there, and all strides hold that can be known in front of the region.
static const char *write_guard(struct lanes_code *c, const struct flow_block *head)
{
    const char *all = lanes_emit(c, "icmp eq %s %s, -1", c->bits, c->lanes);
    for (uint32_t at = head->place; at <= state_of(c, head)->region_last; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            const char *holds = lanes_foresee(c, i);
            if (holds) all = lanes_emit(c, "and i1 %s, %s", all, holds);
        }
    }
    check(!c->full);  // guarded regions don't nest
    c->full = uniformity_lanes_of(head);
    return all;
}

static void forget_guard(struct lanes_code *c)
{
    c->full = NULL;
    for (uint32_t k = 0; k < c->flow.code_size; k++) c->values[k].foreseen = NULL;
}

static void write_region(struct lanes_code *c, const struct flow_block *head)
{
    const struct lanes_block *state = state_of(c, head);
    const char *waiting = waiting_at(c, head);
    forget_values(c, head, state->region_last);
    own_lanes(c, head, waiting);
    const uint32_t label = begin_if(c, has_any(c, waiting));
    c->block = head;
    c->lanes = lanes_in(c, head);
    if (state->is_guarded) {
        const char *holds = write_guard(c, head);
        fprintf(c->body, "br i1 %s, label %%many%u, label %%few%u\nfew%u:\n", holds, label, label, label);
    } else if (!state->is_scalar_only) {
        const char *many = are_many(c, head, c->lanes);
        fprintf(c->body, "br i1 %s, label %%many%u, label %%few%u\nfew%u:\n", many, label, label, label);
    }
    if (state->tests_apart) {
        const char *are_apart = lanes_are_apart(c);
        fprintf(c->body, "br i1 %s, label %%apart%u, label %%many%u" LANES_LIKELY "\napart%u:\n", are_apart, label,
                label, label);
    }
    lanes_write_scalar(c);
    if (!state->is_scalar_only) {
        fprintf(c->body, "br label %%end%u\nmany%u:\n", label, label);
        write_range(c, write_vectors(c, head) + 1, state->region_last);
    }
    if (state->is_guarded) forget_guard(c);
    end_if(c, label, NULL);
    clear_arrivals(c, head);
}

static void write_range(struct lanes_code *c, uint32_t first, uint32_t last)
{
    for (uint32_t at = first; at <= last; at++) {
        const struct flow_block *b = c->flow.order[at];
        const struct lanes_block *state = &c->blocks[at];
        if (state->spans_stretches) {
            write_stretches_of_loop(c, b);
            at = b->last;
            continue;
        }
        if (state->begins_stretch) lanes_leave_stretch(c);
        lanes_enter_stretch(c);
        const bool chooses_first = state->scalar_most && !state->has_tail;
        const bool was_filtered = c->is_filtered;
        c->is_filtered |= lanes_is_filtered(c, b);
        if (chooses_first) write_region(c, b);
        at = chooses_first ? state->region_last : write_vectors(c, b);
        c->is_filtered = was_filtered;
        if (state->ends_stretch) lanes_leave_stretch(c);
    }
}

// The blocks from this place on. They follow the first stretch, or begin it.
static void write_rest(struct lanes_code *c, uint32_t first, bool is_intact)
{
    c->stretch = first != 0;
    c->is_intact = is_intact;
    for (uint32_t at = first; at < c->flow.block_count; at++) c->blocks[at].stretch = 0;
    write_range(c, first, c->flow.block_count - 1);
    lanes_leave_stretch(c);
}

void lanes_write_blocks(struct lanes_code *c)
{
    enum { COPIED_MAX = 400 };  // instructions. A longer kernel gains less, and would keep Clang busy
    if (!c->alive || !c->runs_block) return write_rest(c, 0, false);
    const uint32_t rest = lanes_behind_returns(c);
    c->stretch = 0;
    c->has_lost = lanes_slot(c, "i1");
    lanes_store(c, c->has_lost, "i1", "false");
    write_range(c, 0, rest - 1);
    if (c->flow.code_size <= COPIED_MAX) {
        const uint32_t label = begin_if(c, lanes_emit(c, "xor i1 %s, true", lanes_load(c, c->has_lost, "i1")));
        write_rest(c, rest, true);
        fprintf(c->body, "ret void\nend%u:\n", label);
    }
    lanes_seek_first_unit(c);
    write_rest(c, rest, false);
}
