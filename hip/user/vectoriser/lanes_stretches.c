#include "hip/user/vectoriser/lanes_stretches.h"

#include <string.h>

#include "core/check.h"
#include "hip/user/analysis/barriers.h"
#include "hip/user/vectoriser/lanes_active.h"
#include "hip/user/vectoriser/lanes_bounds.h"
#include "hip/user/vectoriser/lanes_returns.h"

bool lanes_may_be_shared(struct lanes_code *c, const struct flow_operand *address)
{
    const struct flow_instruction *base = flow_base(address)->made;
    if (!base) return lanes_object_of(c, address).size;
    const bool is_argument = flow_is(base, "inttoptr") && base->operands->made && flow_is(base->operands->made, "load");
    return c->has_shared && !flow_is(base, "alloca") && !is_argument;
}

bool lanes_shows_order(const struct flow_instruction *i)
{
    return flow_is(i, "atomicrmw") && ir_among(i->detail, "fadd xchg");
}

// ---- analysis ----

// The graph with all threads of a block as its lanes. Its instructions and places are those of `c->flow`.
static struct flow whole_block(struct lanes_code *c, bool loads_vary)
{
    struct flow f;
    flow_read_for_lanes(&f, c->m, "@mycel_one_thread");
    uniformity_find_for_block(&f, c->threads, loads_vary);
    return f;
}

// Whether all units take the same edges into the block.
static bool has_common_edges(const struct lanes_code *c, const struct flow_block *b)
{
    bool is_common = true;
    for (uint32_t k = 0; k < b->before_count; k++) {
        const struct flow_block *from = b->before[k];
        is_common &= lanes_has_all_threads(c, from) && uniformity_branches_alike(c->whole.order[from->place]) &&
                     uniformity_branches_alike(from);
    }
    return is_common;
}

static void find_common(struct lanes_code *c)
{
    for (uint32_t at = 0; at < c->flow.block_count; at++) {
        const struct flow_block *b = c->flow.order[at];
        if (!lanes_has_all_threads(c, b)) continue;
        const bool arrives_alike = has_common_edges(c, b);
        c->blocks[at].waiting->is_common = lanes_is_follower(c, b) ? lanes_has_all_threads(c, b->same) : arrives_alike;
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            const struct lanes_value *v = lanes_value_of(c, i);
            if (!uniformity_is_uniform(c->whole.code[i - c->flow.code].shape) || !uniformity_is_uniform(i->shape))
                continue;
            if (v->saved[LANES_FIRST]) v->saved[LANES_FIRST]->is_common = true;
            if (v->arriving[LANES_FIRST]) v->arriving[LANES_FIRST]->is_common = arrives_alike;
        }
    }
}

// The last early return ends the first stretch.
static void set_returns_apart(struct lanes_code *c)
{
    const uint32_t last = lanes_behind_returns(c);
    if (!last) return;
    c->blocks[last - 1].ends_stretch = true;
    c->alive = lanes_variable(c, c->bits);
    c->alive->crosses = true;
}

static bool shuffles(const struct flow_block *b)
{
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++)
        if (flow_calls(i, "@mycel_shuffle") && !flow_is_ballot(i)) return true;
    return false;
}

static bool writes_shared(struct lanes_code *c, const struct flow_block *b)
{
    struct lanes_span spans[2];
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++)
        if (lanes_spans_of(c, i, spans) && spans->writes && lanes_may_be_shared(c, spans->address)) return true;
    return false;
}

// Warps that leave a barrier together also pass their shuffles together. So a block with shuffles, or its loop, is a
// stretch by itself. False: it writes shared memory, which other warps may still have to read in front of theirs.
static bool set_shuffles_apart(struct lanes_code *c)
{
    bool is_behind_barrier = false;
    for (uint32_t at = 0; at < c->flow.block_count; at++) {
        const struct flow_block *b = c->flow.order[at];
        struct lanes_block *state = &c->blocks[at];
        const uint32_t last = b->loop == b && !state->spans_stretches ? b->last : at;
        bool has_shuffles = false, writes = false;
        is_behind_barrier |= state->spans_stretches;
        for (uint32_t inner = at; inner <= last && is_behind_barrier; inner++) {
            has_shuffles |= shuffles(c->flow.order[inner]);
            writes |= writes_shared(c, c->flow.order[inner]);
        }
        if (has_shuffles && writes) return false;
        state->begins_stretch |= has_shuffles;
        state->ends_stretch |= has_shuffles;
        is_behind_barrier |= b->has_barrier;
        at = last;
    }
    return true;
}

// The arrays in shared memory that have been read and written since the last barrier. Several may have the same bit.
struct traffic {
    uint64_t read, written;
};

static struct traffic traffic_of(struct lanes_code *c, const struct flow_block *b)
{
    struct traffic t = {0};
    for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
        struct lanes_span spans[2];
        for (uint32_t k = lanes_spans_of(c, i, spans); k-- > 0;) {
            if (!lanes_may_be_shared(c, spans[k].address)) continue;
            const struct lanes_object o = lanes_object_of(c, spans[k].address);
            const uint64_t arrays = o.size ? UINT64_C(1) << ir_line_of(c->m, o.start.text) % 64 : UINT64_MAX;
            *(spans[k].writes ? &t.written : &t.read) |= arrays;
        }
    }
    return t;
}

bool lanes_exchange_only_at_barriers(struct lanes_code *c)
{
    const struct flow *f = &c->flow;
    struct traffic *until = ir_allocate(c->m, f->block_count, sizeof *until);  // the end of each block
    struct traffic at_returns = {0};
    for (uint32_t at = 0; at < f->block_count; at++) until[at] = traffic_of(c, f->order[at]);
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (uint32_t at = 0; at < f->block_count; at++) {
            const struct flow_block *b = f->order[at];
            for (uint32_t k = 0; k < b->after_count && !b->has_barrier; k++) {
                struct traffic *next = &until[b->after[k]->place];
                has_grown |= (until[at].read & ~next->read) || (until[at].written & ~next->written);
                *next = (struct traffic){next->read | until[at].read, next->written | until[at].written};
            }
            if (!b->after_count)
                at_returns = (struct traffic){at_returns.read | until[at].read, at_returns.written | until[at].written};
            if (until[at].read & until[at].written) return false;
        }
    }
    return !(at_returns.read & at_returns.written);
}

bool lanes_find_stretches(struct lanes_code *c, bool abreast)
{
    const struct flow *f = &c->flow;
    if (!c->has_barriers || lanes_units(c) == 1) return true;
    for (uint32_t k = 0; k < f->code_size; k++)
        if (lanes_shows_order(&f->code[k])) return false;
    struct flow whole = whole_block(c, false);
    if (!barriers_hold(&whole)) return false;
    for (uint32_t at = 0; at < f->block_count; at++) {
        c->blocks[at].ends_stretch = f->order[at]->has_barrier;
        c->blocks[at].spans_stretches = f->order[at]->loop_has_barrier;
    }
    if (abreast && !set_shuffles_apart(c)) return false;
    c->whole = whole_block(c, true);
    find_common(c);
    set_returns_apart(c);
    lanes_find_filters(c);
    for (uint32_t k = 0; k < f->code_size; k++)
        if (c->values[k].memory) c->values[k].memory->crosses = true;  // its address may be kept anywhere
    return true;
}

// Whether all uses of a loop's phi are over before its next value is computed, in the order that the code is written.
static bool is_dead_at(const struct lanes_code *c, const struct flow_instruction *phi,
                       const struct flow_instruction *next)
{
    const struct flow_block *first = next->block;  // or the head of the outermost inner loop that has it
    for (const struct flow_block *head = first->loop; head != phi->block; head = head->outer) first = head;
    const bool runs_once = first->loop == phi->block;
    for (const struct flow_instruction *i = c->flow.code; i < c->flow.code + c->flow.code_size; i++) {
        for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
            if (o->made != phi) continue;
            const bool is_earlier = (o->source ? o->source : i->block)->place < first->place ||
                                    (runs_once && !o->source && i->block == first && i <= next);
            // An address or a shuffle looks through these, and reads the phi again.
            const bool is_read_again =
                lanes_value_of(c, i)->derivation || flow_is(i, "getelementptr zext sext trunc lshr");
            if (!is_earlier || is_read_again) return false;
        }
    }
    return true;
}

void lanes_share_variables(struct lanes_code *c)
{
    for (const struct flow_instruction *phi = c->flow.code; phi < c->flow.code + c->flow.code_size; phi++) {
        const struct flow_block *head = phi->block;
        if (!flow_is(phi, "phi") || !c->blocks[head->place].spans_stretches || !head->one_way || !phi->shape.varying)
            continue;
        const struct flow_operand *o = phi->operands;
        while (!flow_in_loop(o->source, head)) o++;
        const struct flow_instruction *next = o->made;
        if (!next || !flow_in_loop(next->block, head) || next->block == head || !next->shape.varying) continue;
        struct lanes_value *now = lanes_value_of(c, phi), *then = lanes_value_of(c, next);
        const bool is_free = then->saved[LANES_VECTOR] && !then->is_shared && !now->is_shared &&
                             !then->saved[LANES_VECTOR]->has_truths && !next->kept_from && !phi->kept_from;
        if (!is_free || !is_dead_at(c, phi, next)) continue;
        now->arriving[LANES_VECTOR]->loop = then->saved[LANES_VECTOR]->loop;
        then->is_shared = now->is_shared = true;
        then->saved[LANES_VECTOR] = now->saved[LANES_VECTOR] = now->arriving[LANES_VECTOR];
        check(lanes_is_per_unit(now->arriving[LANES_VECTOR]));
    }
}

void lanes_forget_stretches(struct lanes_code *c)
{
    c->runs_block = false;
    c->whole = (struct flow){0};
    for (struct lanes_block *b = c->blocks; b < c->blocks + c->flow.block_count; b++) {
        b->begins_stretch = b->ends_stretch = b->spans_stretches = false;
        b->filter = NULL;
    }
    for (struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++)
        *v = (struct lanes_variable){
            .name = v->name, .type = v->type, .has_truths = v->has_truths, .is_mask = v->is_mask};
}

// ---- text ----

static bool is_restored(const struct lanes_code *c, const struct lanes_variable *v)
{
    return v->is_common && v->crosses && v->first_set <= c->stretch && c->stretch <= v->last_set;
}

// Returns the unit's lanes in a block whose size is known only when it runs.
static const char *write_used_lanes(struct lanes_code *c)
{
    const char *left = lanes_emit(c, "sub i32 %%first, %s", c->first);
    const char *is_whole = lanes_emit(c, "icmp uge i32 %s, %u", left, c->width);
    const char *low = lanes_emit(c, "xor i32 %s, -1", lanes_emit(c, "shl i32 -1, %s", left));
    const char *used = lanes_emit(c, "select i1 %s, i32 -1, i32 %s", is_whole, low);
    return c->width == 32 ? used : lanes_emit(c, "trunc i32 %s to %s", used, c->bits);
}

static const char *write_used_units(struct lanes_code *c)
{
    if (!c->any_block) return ir_format(c->m, "%u", lanes_units(c));
    return lanes_emit(c, "udiv i32 %s, %u", lanes_emit(c, "add i32 %%first, %u", c->width - 1), c->width);
}

// Sets `c->first`. Returns the unit's number within its span.
static const char *write_first_thread(struct lanes_code *c)
{
    const uint32_t columns = (c->span + c->width - 1) / c->width;
    const char *column = c->span < c->threads ? lanes_emit(c, "urem i32 %s, %u", c->unit, columns) : c->unit;
    c->first = lanes_emit(c, "mul nuw nsw i32 %s, %u", column, c->width);
    if (c->span == c->threads) return column;
    c->own_row = lanes_emit(c, "udiv i32 %s, %u", c->unit, columns);
    const char *in_front = lanes_emit(c, "mul nuw nsw i32 %s, %u", c->own_row, c->span);
    c->first = lanes_emit(c, "add nuw nsw i32 %s, %s", c->first, in_front);
    return column;
}

// The lanes of the unit that belong to the block.
static const char *write_own_lanes(struct lanes_code *c, const char *column)
{
    const uint32_t rest = c->span % c->width;
    if (c->any_block) return write_used_lanes(c);
    if (!rest || c->span < c->width) return lanes_complete(c);
    const char *is_whole = lanes_emit(c, "icmp ult i32 %s, %u", column, c->span / c->width);
    return lanes_emit(c, "select i1 %s, %s -1, %s %u", is_whole, c->bits, c->bits, (1u << rest) - 1);
}

// Goes to the label `found` with the first unit from `start` on that has lanes left, or to `none`. Returns that unit.
static const char *seek_alive_unit(struct lanes_code *c, const char *start, const char *found, const char *none)
{
    const char *slot = lanes_slot(c, "i32");
    const uint32_t label = c->names++;
    lanes_store(c, slot, "i32", start);
    fprintf(c->body, "br label %%seek%u\nseek%u:\n", label, label);
    const char *unit = lanes_load(c, slot, "i32");
    const char *is_unit = lanes_emit(c, "icmp ult i32 %s, %s", unit, write_used_units(c));
    fprintf(c->body, "br i1 %s, label %%look%u, label %%%s\nlook%u:\n", is_unit, label, none, label);
    lanes_store(c, slot, "i32", lanes_emit(c, "add nuw nsw i32 %s, 1", unit));
    const char *at = lanes_emit(c, "getelementptr %s, ptr %s, i32 %s", c->bits, c->alive->name, unit);
    const char *has_lanes = lanes_emit(c, "icmp ne %s %s, 0", c->bits, lanes_load(c, at, c->bits));
    fprintf(c->body, "br i1 %s, label %%%s, label %%seek%u" LANES_LIKELY "\n%s:\n", has_lanes, found, label, found);
    return unit;
}

bool lanes_may_have_returned(const struct lanes_code *c)
{
    return c->alive && c->stretch > 1 && !c->is_intact;
}

void lanes_enter_stretch(struct lanes_code *c)
{
    if (c->unit) return;
    const uint32_t k = c->stretch_label = c->names++;
    c->stretch++;
    c->unit = ir_format(c->m, "%%unit%u", k);
    if (!c->runs_block) {
        c->first = "%first";
        c->own_row = "%row";
        c->all = c->span < c->width && !c->any_block
                     ? lanes_complete(c)
                     : lanes_emit(c, "%s i32 %%all to %s", c->width == 32 ? "bitcast" : "trunc", c->bits);
        return;
    }
    for (const struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++)
        if (is_restored(c, v)) fprintf(c->body, "%s.at%u = load %s, ptr %s\n", v->name, k, v->type, v->name);
    fprintf(c->body, "br label %%before%u\nbefore%u:\nbr label %%stretch%u\nstretch%u:\n", k, k, k, k);
    const char *start = lanes_may_have_returned(c) ? c->first_unit : "0";
    fprintf(c->body, "%s = phi i32 [%s, %%before%u], [%s.next, %%again%u]\n", c->unit, start, k, c->unit, k);
    for (const struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++)
        if (is_restored(c, v)) fprintf(c->body, "store %s %s.at%u, ptr %s\n", v->type, v->name, k, v->name);
    const char *is_unit = lanes_emit(c, "icmp ult i32 %s, %u", c->unit, lanes_units(c));
    (void)lanes_call(c, "void", "@llvm.assume", ir_format(c->m, "i1 %s", is_unit));  // proves most checks of bounds
    const char *column = write_first_thread(c);
    c->all = lanes_may_have_returned(c) ? lanes_get(c, c->alive) : write_own_lanes(c, column);
    c->is_busy = !c->whole.code;
    c->next_thread = lanes_slot(c, "i32");
    lanes_store(c, c->next_thread, "i32", ir_format(c->m, "%u", lanes_units(c) * c->width));
    if (c->alive && c->stretch == 1) lanes_set(c, c->alive, c->all);
}

void lanes_leave_stretch(struct lanes_code *c)
{
    const uint32_t k = c->stretch_label;
    const char *unit = c->unit;
    c->unit = NULL;
    if (!unit || !c->runs_block) return;
    const char *again = ir_format(c->m, "again%u", k), *behind = ir_format(c->m, "behind%u", k);
    const char *next = c->is_busy ? lanes_emit(c, "add nuw nsw i32 %s, 1", unit)
                                  : lanes_emit(c, "udiv i32 %s, %u", lanes_load(c, c->next_thread, "i32"), c->width);
    if (lanes_may_have_returned(c)) {
        next = seek_alive_unit(c, next, again, behind);
    } else {
        const char *more = lanes_emit(c, "icmp ult i32 %s, %s", next, write_used_units(c));
        fprintf(c->body, "br i1 %s, label %%%s, label %%%s\n%s:\n", more, again, behind, again);
    }
    fprintf(c->body, "%s.next = add i32 %s, 0\nbr label %%stretch%u\n%s:\n", unit, next, k, behind);
}

void lanes_seek_first_unit(struct lanes_code *c)
{
    c->first_unit = seek_alive_unit(c, "0", "alive", "returned");
    fputs("br label %begin\nreturned:\nret void\nbegin:\n", c->body);
}

void lanes_enter_loop(struct lanes_code *c, const struct flow_block *head)
{
    if (c->loop) return;
    for (struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++) {
        if (v->loop != head || !lanes_is_per_unit(v)) continue;
        const char *slot = lanes_slot(c, v->type);
        lanes_store(c, slot, v->type, lanes_get(c, v));
        v->local = slot;
    }
    c->loop = head;
}

void lanes_leave_loop(struct lanes_code *c, const struct flow_block *head)
{
    if (c->loop != head) return;
    c->loop = NULL;
    for (struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++) {
        const char *slot = v->local;
        v->local = NULL;
        if (slot) lanes_set(c, v, lanes_load(c, slot, v->type));
    }
}

const char *lanes_has_any_unit(struct lanes_code *c, struct lanes_variable *mask)
{
    lanes_enter_stretch(c);
    const char *all = lanes_slot(c, c->bits), *lanes = lanes_get(c, mask);
    fprintf(c->slots, "store %s 0, ptr %s\n", c->bits, all);
    c->is_busy |= !mask->is_common;
    if (!mask->is_common) lanes = lanes_emit(c, "or %s %s, %s", c->bits, lanes, lanes_load(c, all, c->bits));
    lanes_store(c, all, c->bits, lanes);
    lanes_leave_stretch(c);
    lanes = lanes_load(c, all, c->bits);
    lanes_store(c, all, c->bits, "0");
    return lanes_emit(c, "icmp ne %s %s, 0", c->bits, lanes);
}
