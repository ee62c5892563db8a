#include "hip/user/analysis/uniformity.h"

#include <stdlib.h>
#include <string.h>

#define STRIDE_MAX (INT64_C(1) << 40)

static const struct flow_shape varying_shape = {.known = true, .varying = true};

static struct flow_shape shape_with(int64_t stride, bool exact, uint32_t zeros)
{
    if (stride > STRIDE_MAX || stride < -STRIDE_MAX) return varying_shape;
    return (struct flow_shape){.known = true, .stride = stride, .exact = exact, .zeros = zeros};
}

bool uniformity_is_uniform(struct flow_shape s)
{
    return !s.known || (s.exact && !s.stride);  // the analysis begins with the best case
}

bool uniformity_is_aligned(struct flow_shape s, uint32_t width)
{
    return s.stride == 1 && s.exact && s.zeros >= (uint32_t)__builtin_ctz(width);
}

bool uniformity_may_wrap(const struct flow_instruction *i)
{
    return flow_is(i, "zext sext and lshr ashr " FLOW_DIVISIONS);
}

bool uniformity_splits_index(const struct flow_instruction *i)
{
    return flow_is(i, FLOW_DIVISIONS) && !i->shape.varying && !i->shape.exact;
}

const struct flow_operand *uniformity_masks_index(const struct flow_instruction *i)
{
    for (int k = 0; k < 2 && flow_is(i, "and xor") && ir_among(i->type, "i32 i64"); k++) {
        const struct flow_shape index = uniformity_of(&i->operands[!k], i->block);
        const struct flow_operand *mask = &i->operands[k];
        if (mask->made && uniformity_is_uniform(uniformity_of(mask, i->block)) && index.stride == 1) return mask;
    }
    return NULL;
}

struct flow_block *uniformity_scatters(const struct flow_block *from, const struct flow_block *to)
{
    struct flow_block *found = NULL;
    for (struct flow_block *head = from->loop; head && !flow_in_loop(to, head); head = head->outer)
        if (!head->together) found = head;
    return found;
}

struct flow_shape uniformity_of(const struct flow_operand *o, const struct flow_block *user)
{
    int64_t value;
    if (!o->made)
        return shape_with(0, true, flow_constant(o, &value) && value ? (uint32_t)__builtin_ctzll((uint64_t)value) : 0);
    if (flow_is(o->made, "atomicrmw cmpxchg")) return varying_shape;
    return uniformity_scatters(o->made->block, o->source ? o->source : user) ? varying_shape : o->made->shape;
}

const struct flow_block *uniformity_lanes_of(const struct flow_block *b)
{
    while (b->same && (b->loop != b || b->together)) b = b->same;
    return b;
}

const struct flow_operand *uniformity_made_of(const struct flow_instruction *i)
{
    const struct flow_operand *found = NULL;
    if (!flow_is(i, "getelementptr zext sext")) return NULL;
    for (const struct flow_operand *from = i->operands; from < i->operands + i->count; from++) {
        if (uniformity_is_uniform(uniformity_of(from, i->block))) continue;
        if (found || !ir_among(from->type, "i8 i16 i32 i64 ptr")) return NULL;
        found = from;
    }
    return found;
}

// Whether a pointer is a variable in shared or constant memory, or an argument (mycel_take of device/entry.inc).
static bool begins_buffer(const struct flow_operand *pointer)
{
    if (!pointer->made) return *pointer->text == '@';
    const struct flow_instruction *load = flow_is(pointer->made, "inttoptr") ? pointer->made->operands[0].made : NULL;
    return load && flow_is(load, "load") && ir_starts(load->operands[0].text, "@_ZL10mycel_this.");
}

bool uniformity_is_int_index(const struct flow_operand *address)
{
    enum { NEAR = 1 << 20 };  // far less than what a wrap takes away
    const struct flow_instruction *i = address->made;
    int64_t offset;
    if (!i || !flow_is(i, "getelementptr") || i->count != 2) return false;
    const bool is_field =
        flow_constant(&i->operands[1], &offset) && strcmp(i->detail, "i8") == 0 && llabs(offset) < NEAR;
    if (is_field && i->operands->made && flow_is(i->operands->made, "getelementptr")) i = i->operands->made;
    if (i->count != 2 || !begins_buffer(i->operands)) return false;
    const struct flow_instruction *index = i->operands[1].made;
    if (!index || !flow_is(index, "sext") || strcmp(index->operands[0].type, "i32") != 0) return false;
    return index->shape.stride > 0 && index->shape.stride < NEAR && uniformity_of(index->operands, index->block).exact;
}

// ---- blocks ----

bool uniformity_branches_alike(const struct flow_block *b)
{
    const struct flow_instruction *branch = &b->code[b->size - 1];
    return !branch->count || uniformity_is_uniform(uniformity_of(branch->operands, b));
}

static void mark_region(const struct flow *f, struct flow_block *b, const struct flow_block *top)
{
    if (b->mark == f->mark) return;
    b->mark = f->mark;
    for (uint32_t k = 0; k < b->before_count && b != top; k++) mark_region(f, b->before[k], top);
}

// Looks at the blocks on the ways from `top` to `b`. Returns whether lanes never part there. `joins`: all reach `b`.
static bool region_is_uniform(struct flow *f, const struct flow_block *top, const struct flow_block *b, bool *joins)
{
    bool uniform = true;
    f->mark++;
    *joins = true;
    for (uint32_t k = 0; k < b->before_count; k++)
        if (b->before[k]->place < b->place) mark_region(f, b->before[k], top);
    for (uint32_t at = top->place; at < b->place; at++) {
        const struct flow_block *inner = f->order[at];
        if (inner->mark != f->mark) continue;
        uniform &= uniformity_branches_alike(inner);
        for (uint32_t k = 0; k < inner->after_count; k++)
            *joins &= inner->after[k] == b || (inner->after[k]->mark == f->mark && inner->after[k] != top);
    }
    return uniform;
}

static void examine_arrival(struct flow *f, struct flow_block *b)
{
    struct flow_block *top = b->dominator;
    const struct flow_block *level = b->loop == b ? b->outer : b->loop;
    uint32_t forward = 0, backward = 0;
    bool at_once = true, comes_whole = true, joins;  // the second: lanes that have parted behind `top` have met again
    for (uint32_t k = 0; k < b->before_count; k++) {
        if (k && b->before[k] == b->before[k - 1]) continue;
        *(b->before[k]->place < b->place ? &forward : &backward) += 1;
        at_once &= !uniformity_scatters(b->before[k], b);
        if (b->before[k]->place >= b->place) continue;
        comes_whole &=
            uniformity_lanes_of(b->before[k]) == uniformity_lanes_of(top) && uniformity_branches_alike(b->before[k]);
    }
    const bool uniform = (region_is_uniform(f, top, b, &joins) || comes_whole) && !uniformity_scatters(top, b);
    b->one_way = at_once && backward <= 1 && (forward == 1 || uniform);
    if (!uniform && top->loop != level) {
        while (top->loop != level && top->dominator) top = top->dominator;
        (void)region_is_uniform(f, top, b, &joins);
    }
    b->same = uniform || (joins && top->loop == level) ? top : NULL;
    b->follows = joins && top->loop == level && b->loop != b;
}

static bool leaves_together(const struct flow *f, const struct flow_block *head)
{
    for (uint32_t at = head->place; at <= head->last; at++) {
        const struct flow_block *b = f->order[at];
        for (uint32_t k = 0; k < b->after_count; k++)
            if (!flow_in_loop(b->after[k], head) &&
                (!uniformity_branches_alike(b) || uniformity_lanes_of(b) != uniformity_lanes_of(head)))
                return false;
    }
    return true;
}

// ---- values ----

static uint32_t bits_of(const char *type)
{
    return *type == 'i' ? (uint32_t)strtoul(type + 1, NULL, 10) : 64;
}

// Whether an integer type has room for each lane's number and a sign.
static bool counts_lanes(const char *type, uint32_t width)
{
    return bits_of(type) >= 8 && bits_of(type) > (uint32_t)__builtin_ctz(width);
}

// Whether two operands are one computation that Clang has written twice.
static bool are_equal(struct ir *m, const struct flow_operand *a, const struct flow_operand *b, uint32_t depth)
{
    const struct flow_instruction *x = a->made, *y = b->made;
    if (strcmp(a->type, b->type) != 0 || !x != !y) return false;
    if (x == y) return x || strcmp(a->text, b->text) == 0;
    bool is_equal = depth && flow_is_cheap(m, x) && strcmp(x->op, y->op) == 0 && strcmp(x->detail, y->detail) == 0 &&
                    x->count == y->count;
    for (uint32_t k = 0; k < x->count && is_equal; k++)
        is_equal = are_equal(m, &x->operands[k], &y->operands[k], depth - 1);
    return is_equal;
}

// To spare one way a computation, Clang copies it into the other way, and joins both with a phi.
static bool joins_equals(struct ir *m, const struct flow_instruction *phi)
{
    enum { DEPTH_MAX = 5 };
    bool is_equal = phi->block->loop != phi->block;
    for (uint32_t k = 0; k < phi->count && is_equal; k++) {
        const struct flow_operand *o = &phi->operands[k];
        is_equal = !uniformity_scatters(o->source, phi->block) && are_equal(m, phi->operands, o, DEPTH_MAX);
    }
    return is_equal;
}

static struct flow_shape shape_of_phi(struct ir *m, const struct flow_instruction *i)
{
    struct flow_shape all = {0};
    if (!i->block->one_way && !joins_equals(m, i)) return varying_shape;
    for (uint32_t k = 0; k < i->count; k++) {
        const struct flow_shape s = uniformity_of(&i->operands[k], i->block);
        if (!s.known) continue;  // it comes round the loop
        if (s.varying || (all.known && all.stride != s.stride)) return varying_shape;
        all = shape_with(s.stride, s.exact && (all.exact || !all.known), 0);
    }
    return all;
}

static struct flow_shape shape_of_address(struct ir *m, const struct flow_instruction *i)
{
    struct flow_shape sum = uniformity_of(&i->operands[0], i->block);
    const char *type = i->detail;
    for (uint32_t k = 1; k < i->count; k++) {
        const struct flow_shape s = uniformity_of(&i->operands[k], i->block);
        int64_t index, step;
        if (k > 1) type = ir_inner(m, type, flow_constant(&i->operands[k], &index) ? (uint64_t)index : 0);
        sum.exact &= s.exact;
        if (!s.stride) continue;
        if (bits_of(i->operands[k].type) != 64 || __builtin_mul_overflow(s.stride, ir_size(m, type), &step) ||
            __builtin_add_overflow(sum.stride, step, &sum.stride))
            return varying_shape;
    }
    return shape_with(sum.stride, sum.exact, 0);
}

// Of an aligned value and the constant `c`, if the instruction has a second operand. Not `known`: no rule applies.
static struct flow_shape shape_of_aligned(const struct flow_instruction *i, int64_t c, uint32_t width)
{
    const uint32_t log = (uint32_t)__builtin_ctz(width);
    const uint64_t low = (uint64_t)c & (width - 1);
    const bool compares = flow_is(i, "icmp") &&
                          (low ? low == width - 1 && ir_among(i->detail, "ugt sgt") : ir_among(i->detail, "ult slt"));
    if (compares || (flow_is(i, "lshr ashr") && c >= log) || (flow_is(i, "udiv and") && !low))
        return shape_with(0, true, flow_is(i, "and") ? log : 0);
    if ((flow_is(i, "and") && low == width - 1) || (flow_is(i, "urem") && !low) ||
        (flow_is(i, "zext sext trunc") && counts_lanes(i->type, width)))
        return shape_with(1, true, log);
    return (struct flow_shape){0};
}

// The same for the thread's number where no unit spans two rows. A unit's column is a multiple of its width.
static struct flow_shape shape_in_row(const struct flow_instruction *i, struct flow_shape thread, int64_t c,
                                      uint32_t row, uint32_t width)
{
    if (flow_is(i, "freeze zext sext trunc") && bits_of(i->type) >= 16) return thread;
    const int64_t end = flow_is(i, "icmp") && ir_among(i->detail, "ugt sgt") ? c + 1 : c;
    if (end <= 0 || end % row) return (struct flow_shape){0};
    if (flow_is(i, "udiv") || (flow_is(i, "icmp") && ir_among(i->detail, "ult slt ugt sgt")))
        return shape_with(0, true, 0);
    if (!flow_is(i, "urem")) return (struct flow_shape){0};
    return shape_with(1, true, c == row ? (uint32_t)__builtin_ctz(width) : thread.zeros);
}

static struct flow_shape shape_of_thread(const struct flow *f, uint32_t width)
{
    struct flow_shape s = shape_with(1, true, (uint32_t)__builtin_ctz(f->padded_row | width));
    s.is_thread = true;
    return s;
}

// Of a value with a stride and the constant `c`, if the instruction has a second operand.
static struct flow_shape shape_of_strided(const struct flow_instruction *i, struct flow_shape a, int64_t c,
                                          uint32_t width)
{
    const uint64_t span = (uint64_t)llabs(a.stride) * (width - 1);
    const uint32_t bits = bits_of(i->operands[0].type);
    int64_t stride;
    if (flow_is(i, "mul") || (flow_is(i, "shl") && c >= 0 && c < 40))
        return __builtin_mul_overflow(a.stride, flow_is(i, "mul") ? c : INT64_C(1) << c, &stride)
                   ? varying_shape
                   : shape_with(stride, a.exact, 0);
    if (flow_is(i, "freeze") || (flow_is(i, "trunc") && counts_lanes(i->type, width))) return a;
    if (!uniformity_may_wrap(i) || bits > 64 || bits_of(i->type) > 64 || span >> (bits - 1)) return varying_shape;
    if (flow_is(i, "and") && (c <= 0 || ((uint64_t)c & ((uint64_t)c + 1)) || span > (uint64_t)c)) return varying_shape;
    if (!flow_is(i, "lshr ashr")) return shape_with(a.stride, false, 0);
    return c < 1 || c >= 40 || a.stride % (INT64_C(1) << c) ? varying_shape
                                                            : shape_with(a.stride / (INT64_C(1) << c), false, 0);
}

// A loop that lanes leave apart, and that changes the divisor, seeks factors and doesn't split an index into rows.
static bool tries_divisors(const struct flow_instruction *i)
{
    const struct flow_instruction *divisor = i->operands[1].made;
    const struct flow_block *head = i->block->loop;
    if (!head || head->together) return false;
    return divisor && flow_in_loop(divisor->block, head) && flow_is(divisor, "phi add");
}

// Of a flat index that is split into row and column. Short rows would end between the lanes too often.
static struct flow_shape shape_of_division(const struct flow_instruction *i, struct flow_shape index, uint32_t width)
{
    enum { INDEX_STRIDE_MAX = 16 };
    int64_t length;
    const bool is_index = ir_among(i->type, "i32 i64") && index.stride >= 0 && index.stride <= INDEX_STRIDE_MAX;
    if (!is_index || !uniformity_is_uniform(uniformity_of(&i->operands[1], i->block))) return varying_shape;
    if (flow_constant(&i->operands[1], &length) && length <= 2 * index.stride * width) return varying_shape;
    return shape_with(flow_is(i, "urem srem") ? index.stride : 0, false, 0);
}

// Whether an instruction passes an inexact stride of 0 on. It must give a number for any operands, and not poison.
static bool is_index_arithmetic(const struct flow_instruction *i)
{
    if (strcmp(i->type, "i1") == 0) return false;
    if (flow_is(i, "shl lshr ashr")) return !i->operands[1].made;
    return flow_is(i, "mul and or xor zext sext trunc freeze");
}

static uint32_t zeros_of_uniform(const struct flow_instruction *i, struct flow_shape a, struct flow_shape b, int64_t c)
{
    if (flow_is(i, "mul and")) return a.zeros > b.zeros ? a.zeros : b.zeros;
    if (flow_is(i, "shl") && c > a.zeros && c < 64) return (uint32_t)c;
    return flow_is(i, "shl zext sext trunc") ? a.zeros : 0;
}

static struct flow_shape shape_of(const struct flow *f, const struct flow_instruction *i, uint32_t width)
{
    struct ir *m = f->m;
    if (flow_is(i, "phi")) return shape_of_phi(m, i);
    if (flow_is(i, "alloca"))
        return shape_with(i->interleaved ? i->interleaved : (int64_t)ir_size(m, i->detail), true, 0);
    if (flow_calls(i, "@mycel_thread")) return shape_of_thread(f, width);
    if (flow_calls(i, "@mycel_shuffle")) {
        const bool has_one_source = uniformity_is_uniform(uniformity_of(&i->operands[1], i->block));  // also a ballot
        return has_one_source && width <= 32 ? shape_with(0, true, 0) : varying_shape;
    }
    struct flow_shape two[2] = {0};
    bool uniform = true;
    int64_t c = 0;
    for (uint32_t k = 0; k < i->count; k++) {
        const struct flow_shape s = uniformity_of(&i->operands[k], i->block);
        if (s.varying) return varying_shape;
        uniform &= uniformity_is_uniform(s);
        if (k < 2) two[k] = s;
    }
    const struct flow_shape a = two[0], b = two[1];
    const bool simple = i->count == 1 || (i->count == 2 && flow_constant(&i->operands[1], &c));
    if (flow_is(i, "add sub"))
        return shape_with(a.stride + (flow_is(i, "add") ? b.stride : -b.stride), a.exact && b.exact,
                          a.zeros < b.zeros ? a.zeros : b.zeros);
    if (uniform) return shape_with(0, true, zeros_of_uniform(i, a, b, simple ? c : 0));
    if (flow_is(i, "getelementptr")) return shape_of_address(m, i);
    if (flow_is(i, "select")) {
        const struct flow_shape other = uniformity_of(&i->operands[2], i->block);
        return uniformity_is_uniform(a) && b.stride == other.stride ? shape_with(b.stride, b.exact && other.exact, 0)
                                                                    : varying_shape;
    }
    const struct flow_shape in_row =
        simple && f->padded_row && a.is_thread ? shape_in_row(i, a, c, f->padded_row, width) : (struct flow_shape){0};
    if (in_row.known) return in_row;
    const struct flow_shape aligned =
        simple && uniformity_is_aligned(a, width) ? shape_of_aligned(i, c, width) : (struct flow_shape){0};
    if (aligned.known) return aligned;
    if (flow_is(i, FLOW_DIVISIONS) && tries_divisors(i)) return varying_shape;
    if (flow_is(i, FLOW_DIVISIONS)) return shape_of_division(i, a, width);
    if (!a.stride && !b.stride) return is_index_arithmetic(i) ? shape_with(0, false, 0) : varying_shape;
    if (uniformity_masks_index(i)) return shape_with(1, false, 0);
    return simple ? shape_of_strided(i, a, c, width) : varying_shape;
}

// Returns whether a fact was given up or found.
static bool examine_all(struct flow *f, uint32_t width)
{
    bool changed = false;
    for (uint32_t at = 0; at < f->block_count; at++) {
        struct flow_block *b = f->order[at];
        if (at) examine_arrival(f, b);
        for (struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            struct flow_shape s = i->shape.varying ? varying_shape : shape_of(f, i, width);
            if (i->shape.known && s.stride != i->shape.stride) s = varying_shape;
            if (i->shape.known && !i->shape.exact) s.exact = false;
            changed |= s.known != i->shape.known || s.varying != i->shape.varying || s.exact != i->shape.exact;
            i->shape = s;
        }
    }
    for (uint32_t at = 0; at < f->block_count; at++) {
        struct flow_block *b = f->order[at];
        if (b->loop != b || !b->together || leaves_together(f, b)) continue;
        b->together = false;
        changed = true;
    }
    return changed;
}

// Whether a value is an index, or is counted up from one in the loop. Lanes then differ by few iterations.
static bool is_counted(const struct flow_operand *o, const struct flow_block *head, uint32_t depth)
{
    const struct flow_instruction *i = o->made;
    if (!i || !i->shape.varying) return true;
    if (!depth || flow_is(i, "load call")) return false;
    if (flow_is(i, "phi")) {
        for (const struct flow_operand *from = i->operands; from < i->operands + i->count; from++) {
            const struct flow_instruction *step = from->made;
            const bool adds = step && flow_is(step, "add getelementptr") && step->operands->made == i;
            if (!is_counted(adds ? &step->operands[step->count - 1] : from, head, depth / 2)) return false;
        }
        return i->block == head;
    }
    const bool only_counts = flow_is(i, "add getelementptr zext sext trunc freeze") || strcmp(i->type, "i1") == 0;
    bool holds = only_counts || !flow_in_loop(i->block, head);
    for (uint32_t k = 0; k < i->count && holds; k++) holds = is_counted(&i->operands[k], head, depth - 1);
    return holds;
}

static bool has_unequal_lengths(const struct flow *f, const struct flow_block *head)
{
    enum { DEPTH_MAX = 12 };
    for (uint32_t at = head->place; at <= head->last; at++) {
        const struct flow_block *b = f->order[at];
        for (uint32_t k = 0; k < b->after_count && b->after_count > 1; k++) {
            const bool leaves = !flow_in_loop(b->after[k], head);
            if (leaves && !is_counted(b->code[b->size - 1].operands, head, DEPTH_MAX)) return true;
        }
    }
    return false;
}

bool uniformity_in_unequal_loop(const struct flow_block *b)
{
    const struct flow_block *head = b->loop;
    while (head && !head->is_unequal) head = head->outer;
    return head;
}

void uniformity_find(struct flow *f, uint32_t width)
{
    for (uint32_t at = 0; at < f->block_count; at++) f->order[at]->together = true;
    while (examine_all(f, width)) continue;
    for (uint32_t at = 0; at < f->block_count; at++) {
        struct flow_block *b = f->order[at];
        b->is_unequal = b->loop == b && !b->together && has_unequal_lengths(f, b);
    }
    for (const struct flow_instruction *i = f->code; i < f->code + f->code_size; i++) {
        for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
            if (!o->made) continue;
            const struct flow_block *user = o->source ? o->source : i->block;
            struct flow_block *loop = uniformity_scatters(o->made->block, user), **kept = &o->made->kept_from;
            if (loop && (!*kept || loop->place < (*kept)->place)) *kept = loop;
            o->made->leaves_block |= !loop && user != o->made->block;
        }
    }
}

void uniformity_find_for_block(struct flow *f, uint32_t threads, bool loads_vary)
{
    uint32_t width = 4;
    while (width < threads) width *= 2;
    for (struct flow_instruction *i = f->code; i < f->code + f->code_size && loads_vary; i++)
        if (flow_is(i, "load") && !flow_reads_launch(f->m, i)) i->shape = varying_shape;
    uniformity_find(f, width);
}
