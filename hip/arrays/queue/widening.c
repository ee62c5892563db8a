#include "hip/arrays/queue/widening.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "core/blake2b.h"
#include "core/check.h"

enum {
    STRIPED_GAP = 1024,       // operations, over which it pays to move the arrays for one striped launch
    ARRAY_LEAST = 256 << 10,  // bytes of the largest array, below which any grid will do
    GRID_PARTS = 3,           // whose strides are compared apart, since a footprint is wider than its blocks
    STRIDES_MOST = 1 << 15,
    TOUCHES_MOST = 1 << 20,
};

// Bytes of a written array that some blocks may access in one stride.
struct touch {
    struct kernel_range bytes;
    uint32_t array, stride;  // the former is its first operand
    bool writes;
};

struct widener {
    const struct array_operation *op;
    struct kernel_call call;
    uint32_t count;
    struct kernel_reach reach;
    struct touch touches[TOUCHES_MOST];  // few of their pages are used
};

// ---- dependences ----

static uint32_t find_first_alias(const struct array_operation *op, uint32_t operand)
{
    uint32_t alias = 0;
    while (op->operands[alias].array != op->operands[operand].array) alias++;
    return alias;
}

static bool is_array_written(const struct array_operation *op, uint32_t operand)
{
    for (uint32_t i = 0; i < op->count; i++)
        if (op->written >> i & 1 && op->operands[i].array == op->operands[operand].array) return true;
    return false;
}

// False: there are too many.
static bool add_touches(struct widener *w, uint32_t stride, bool writes)
{
    for (uint32_t i = 0; i < w->op->count; i++) {
        const struct array_operand *o = &w->op->operands[i];
        const struct kernel_ranges *r = writes ? &w->reach.written[i] : &w->reach.read[i];
        if (!r->count || !is_array_written(w->op, i)) continue;
        if (w->count + r->count > TOUCHES_MOST) return false;
        for (uint32_t k = 0; k < r->count; k++) {
            const struct kernel_range bytes = kernel_range_within(r->of[k], o->number, o->array->memory.size);
            if (bytes.end) w->touches[w->count++] = (struct touch){bytes, find_first_alias(w->op, i), stride, writes};
        }
    }
    return true;
}

static int compare_touches(const void *a, const void *b)
{
    const struct touch *x = a, *y = b;
    if (x->array != y->array) return x->array < y->array ? -1 : 1;
    return (x->bytes.begin > y->bytes.begin) - (x->bytes.begin < y->bytes.begin);
}

// Touches that overlap form a group. One with a write must belong to a single stride.
static bool has_dependence(struct widener *w)
{
    struct touch group = {0};
    bool is_mixed = false;
    qsort(w->touches, w->count, sizeof *w->touches, compare_touches);
    for (const struct touch *t = w->touches; t < w->touches + w->count; t++) {
        if (t->array != group.array || t->bytes.begin >= group.bytes.end) {
            group = *t;
            is_mixed = false;
        }
        group.bytes.end = MAX(group.bytes.end, t->bytes.end);
        group.writes |= t->writes;
        is_mixed |= t->stride != group.stride;
        if (group.writes && is_mixed) return true;
    }
    return false;
}

// Iteration k of block b becomes block b + k * grid of the wider grid.
static bool are_strides_independent(struct widener *w, struct kernel_stride_loop loop)
{
    const uint64_t grid = w->call.grid[loop.axis], part = howmany(grid, GRID_PARTS);
    struct kernel_box box = {.end = {w->call.grid[0], w->call.grid[1], w->call.grid[2]}};
    if (loop.blocks / grid > STRIDES_MOST) return false;
    w->call.grid[loop.axis] = loop.blocks;
    for (uint64_t first = 0; first < grid; first += part) {
        w->count = 0;
        for (uint32_t stride = 0; stride * grid + first < loop.blocks; stride++) {
            box.begin[loop.axis] = (uint32_t)(stride * grid + first);
            box.end[loop.axis] = (uint32_t)MIN(stride * grid + MIN(first + part, grid), loop.blocks);
            kernel_reach_find_box(&w->reach, &w->op->code->bundle, &w->call, &box);
            if (!add_touches(w, stride, false) || !add_touches(w, stride, true)) return false;
        }
        if (has_dependence(w)) return false;
    }
    return true;
}

// ---- decisions ----

static uint32_t count_block_threads(const struct array_operation *op, uint32_t axis)
{
    const struct kernel_signature *s = &op->code->bundle.signature;
    const uint32_t block[] = {s->block_x, s->block_y, MAX(s->block_z, 1)};
    return s->rows ? block[axis] : block[0] * block[1] * block[2];
}

static struct array_widening decide_widening(const struct array_operation *op)
{
    static const uint64_t nowhere[KERNEL_PARAMETERS_MAX];
    struct kernel_launch launch;
    struct widener *w = malloc(sizeof *w);
    if (!w) return (struct array_widening){.is_striped = true};
    array_launch_describe(op, &launch);
    w->op = op;
    w->call = kernel_call_of(&launch, 0, nowhere);
    const struct kernel_stride_loop loop = kernel_reach_stride_loop(&w->reach, &op->code->bundle, &w->call);
    const bool is_wide = loop.blocks && loop.blocks <= w->call.grid[loop.axis];
    const bool has_axis = !loop.axis || op->code->bundle.signature.rows;
    const bool fits =
        has_axis && loop.blocks && (uint64_t)loop.blocks * count_block_threads(op, loop.axis) <= INT32_MAX;
    const bool widens = loop.is_elastic && !is_wide && fits && are_strides_independent(w, loop);
    free(w);
    return (struct array_widening){
        .axis = loop.axis, .blocks = widens ? loop.blocks : 0, .is_striped = !is_wide && !widens};
}

// A loop that swaps two arrays of one size has one key.
static struct core_hash make_widening_key(const struct array_operation *op)
{
    const uint32_t numbers = kernel_reach_numbers(&op->code->bundle);
    uint64_t words[1 + KERNEL_PARAMETERS_MAX][3] = {{op->over[0], op->over[1], op->over[2]}};
    struct core_hash key;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_operand *o = &op->operands[i];
        words[1 + i][0] = find_first_alias(op, i);
        words[1 + i][1] = o->array || numbers >> i & 1 ? o->number : 0;
        words[1 + i][2] = o->array ? o->array->memory.size : 0;
    }
    blake2b_256(key.bytes, words, (1 + op->count) * sizeof *words);
    return key;
}

// The leader doesn't divide other launches by their footprints.
static bool may_be_striped(const struct array_operation *op)
{
    bool is_large = false;
    for (const struct array_operand *o = op->operands; o < op->operands + op->count; o++)
        is_large |= o->array && o->array->memory.size >= ARRAY_LEAST;
    const bool is_divided = !(op->flags & (MYCEL_CALL_SERIAL | MYCEL_CALL_ONE_HOST | MYCEL_CALL_STORED_POINTERS));
    return is_large && is_divided && kernel_reach_has_stride_loop(&op->code->bundle);
}

// The leader's thread needs the lock, so a new decision is made without it.
static struct array_widening find_widening(struct mycel_queue *q, const struct array_operation *op)
{
    const struct core_hash key = make_widening_key(op);
    struct array_widening *kept = op->code->widenings, found = {0};
    bool is_known = false;
    pthread_mutex_lock(&q->lock);
    for (uint32_t k = 0; k < ARRAY_WIDENINGS && !is_known; k++) {
        found = kept[k];
        is_known = memcmp(&found.key, &key, sizeof key) == 0;
    }
    pthread_mutex_unlock(&q->lock);
    if (is_known) return found;
    found = decide_widening(op);
    found.key = key;
    pthread_mutex_lock(&q->lock);
    memmove(kept + 1, kept, (ARRAY_WIDENINGS - 1) * sizeof *kept);
    *kept = found;
    pthread_mutex_unlock(&q->lock);
    return found;
}

void queue_widen_grid(struct mycel_queue *q, struct array_operation *op)
{
    struct kernel_launch launch;
    if (!q->m || q->keeps_grids || !may_be_striped(op)) return;
    const struct array_widening w = find_widening(q, op);
    if (w.is_striped && op->blocks > 1) {
        const uint64_t serial = q->submitted + 1, last = atomic_exchange(&op->code->striped_serial, serial);
        if (last && serial < last + STRIPED_GAP) q->keeps_grids = true;
    }
    if (!w.blocks) return;
    op->over[w.axis] = (uint64_t)w.blocks * count_block_threads(op, w.axis);
    array_launch_describe(op, &launch);
    check(kernel_launch_blocks(&launch) > op->blocks);
    op->blocks = kernel_launch_blocks(&launch);
}
