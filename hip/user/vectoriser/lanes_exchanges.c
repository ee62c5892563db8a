#include "hip/user/vectoriser/lanes_exchanges.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/ir/flow_distance.h"
#include "hip/user/vectoriser/lanes_stretches.h"

enum { COMPARED_MAX = 512 };  // accesses of a region, since each pair is compared

static bool is_known_before(const struct lanes_code *c, const struct flow_block *head, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || i->block->place < head->place) return true;
    if (flow_is(i, "phi")) return i->block == head;
    bool is_known = lanes_value_of(c, i)->derivation;
    for (uint32_t k = 0; k < i->count && is_known; k++) is_known = is_known_before(c, head, &i->operands[k]);
    return is_known;
}

// An int that wraps between two lanes puts their addresses gigabytes apart, so at most one of them is in the image.
static bool wraps_only_as_int(const struct lanes_code *c, const struct flow_operand *o)
{
    const struct flow_instruction *i = o->made;
    if (!i || i->shape.exact) return true;
    const bool widens_int = flow_is(i, "zext sext") && strcmp(i->operands[0].type, "i32") == 0;
    bool holds =
        lanes_value_of(c, i)->derivation && !uniformity_masks_index(i) && (!uniformity_may_wrap(i) || widens_int);
    for (uint32_t k = 0; k < i->count && holds; k++) holds = wraps_only_as_int(c, &i->operands[k]);
    return holds;
}

bool lanes_is_foreseeable(const struct lanes_code *c, const struct flow_block *head, const struct lanes_span *s)
{
    if (head->loop == head || s->length.made || uniformity_of(s->address, head).varying) return false;
    return is_known_before(c, head, s->address) && wraps_only_as_int(c, s->address);
}

struct shared_access {
    struct lanes_span span;
    const char *object;  // NULL: any
    bool is_atomic, has_offsets;
    struct flow_offsets offsets;  // of all its bytes
    int64_t last_byte;            // of all threads
};

struct lanes_exchanges {
    struct shared_access *list;
    uint32_t *starts;  // in the list, for each place and one more
};

// A number that the thread's own is below wherever the condition holds.
static uint32_t threads_where(const struct flow_operand *condition, uint32_t threads)
{
    const struct flow_instruction *i = condition->made;
    int64_t end;
    if (!i) return threads;
    const struct flow_operand *second = flow_second_of_joint(i, true);
    if (second) return threads_where(second, threads_where(i->operands, threads));
    const bool is_bound = flow_is(i, "icmp") && ir_among(i->detail, "ult slt") && flow_constant(&i->operands[1], &end);
    if (!is_bound || !i->operands->made || !flow_calls(i->operands->made, "@mycel_thread")) return threads;
    return end > 0 && end < threads ? (uint32_t)end : threads;
}

// The same for a block, by the branches that lead to it.
static uint32_t threads_in(const struct flow_block *b, uint32_t threads)
{
    for (const struct flow_block *from; (from = b->dominator); b = from) {
        const struct flow_instruction *branch = &from->code[from->size - 1];
        const bool is_then = flow_is(branch, "br") && from->after_count == 2 && from->after[1] == b;
        if (is_then && b->before_count == 1) threads = threads_where(branch->operands, threads);
    }
    return threads;
}

static struct shared_access describe(struct lanes_code *c, const struct flow_instruction *i, const struct lanes_span *s)
{
    struct shared_access a = {
        .span = *s, .object = lanes_object_of(c, s->address).start.text, .is_atomic = flow_is(i, "atomicrmw")};
    int64_t length;
    const bool is_short = flow_constant(&s->length, &length) && length > 0 && length <= KERNEL_FIXED_SHARED_MAX;
    a.has_offsets = a.object && is_short && flow_offsets_of(&c->flow, s->address, c->threads, &a.offsets);
    if (!a.has_offsets && a.object && is_short && uniformity_in_unequal_loop(i->block))
        a.has_offsets = flow_stack_offsets_of(&c->flow, s->address, c->threads, &a.offsets);
    if (!a.has_offsets) return a;
    const int64_t threads = threads_in(i->block, c->threads);
    a.offsets.most += length - 1;
    a.last_byte = a.offsets.most + a.offsets.pitch * ((threads < a.offsets.columns ? threads : a.offsets.columns) - 1);
    return a;
}

struct lanes_exchanges *lanes_list_exchanges(struct lanes_code *c)
{
    struct lanes_exchanges *all = ir_allocate(c->m, 1, sizeof *all);
    all->list = ir_allocate(c->m, 2 * (size_t)c->flow.code_size, sizeof *all->list);
    all->starts = ir_allocate(c->m, c->flow.block_count + 1, sizeof *all->starts);
    for (uint32_t at = 0, count = 0; at < c->flow.block_count && c->has_shared; at++) {
        const struct flow_block *b = c->flow.order[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            struct lanes_span spans[2];
            for (uint32_t k = lanes_spans_of(c, i, spans); k-- > 0;)
                if (lanes_may_be_shared(c, spans[k].address)) all->list[count++] = describe(c, i, &spans[k]);
        }
        all->starts[at + 1] = count;
    }
    return all;
}

// Whether two accesses of one block never reach the same bytes in different lanes.
static bool stay_in_lane(const struct lanes_code *c, const struct flow_block *b, const struct lanes_span *x,
                         const struct lanes_span *y)
{
    const struct flow_shape shape = uniformity_of(x->address, b);
    int64_t length, distance;
    if (!flow_constant(&x->length, &length) || strcmp(x->length.text, y->length.text) != 0 || !length) return false;
    if (llabs(shape.stride) < length || !flow_distance(c->m, x->address, y->address, &distance)) return false;
    if (!wraps_only_as_int(c, x->address)) return false;
    if (!distance) return true;
    return shape.stride % length == 0 && distance % length == 0 && distance % shape.stride != 0;
}

// Whether the accesses lie in different parts of an array, or each column of threads has its own piece of it.
static bool stay_in_column(const struct lanes_code *c, const struct shared_access *a, const struct shared_access *b)
{
    enum { WARP = 32 };
    const struct flow_offsets *x = &a->offsets, *y = &b->offsets;
    const bool has_bounds = !x->is_stack && !y->is_stack;
    if (has_bounds && (a->last_byte < y->least || b->last_byte < x->least)) return true;
    const bool has_one_lane = x->columns >= WARP || x->columns == c->threads;
    // No warp has two whole rows, so a program can't rely on the threads of its columns to keep step.
    const bool straddles_warps = x->columns == c->row && 2 * c->row > WARP;
    if (x->columns != y->columns || x->pitch != y->pitch || !(has_one_lane || straddles_warps)) return false;
    return x->most - y->least < x->pitch && y->most - x->least < x->pitch;
}

bool lanes_may_exchange(struct lanes_code *c, const struct lanes_exchanges *all, const struct flow_block *head,
                        uint32_t last)
{
    const struct shared_access *first = all->list + all->starts[head->place], *end = all->list + all->starts[last + 1];
    const bool is_one_block = end == all->list + all->starts[head->place + 1] && head->loop != head;
    if (end - first > COMPARED_MAX) return true;
    for (const struct shared_access *w = first; w < end; w++) {
        for (const struct shared_access *a = first; a < end && w->span.writes; a++) {
            const bool are_apart = w->object && a->object && strcmp(w->object, a->object) != 0;
            if (a == w || are_apart || (a->is_atomic && w->is_atomic)) continue;
            if (w->has_offsets && a->has_offsets && stay_in_column(c, w, a)) continue;
            if (!is_one_block || !stay_in_lane(c, head, &w->span, &a->span)) return true;
        }
    }
    return false;
}
