#include "hip/user/analysis/hit_analysis.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/user/analysis/hit_loops.h"

enum {
    ORDERED_MAX = 64,      // atomics
    STORED_DEPTH_MAX = 3,  // instructions between an old value and a store of it; more is a thread's work, not its hit
};

// Functions of device/link.inc whose value is the same for all threads of a launch, and those that tell threads apart.
static const char of_launch[] =
    "@mycel_link_size_x @mycel_link_size_y @mycel_link_size_z @mycel_link_blocks_x "
    "@mycel_link_blocks_y @mycel_link_blocks_z @mycel_link_threads @mycel_link_over " HIT_POINTER " " HIT_NUMBER;
static const char of_thread[] = "@mycel_link_thread_x @mycel_link_thread_y @mycel_link_thread_z @mycel_link_block_x "
                                "@mycel_link_block_y @mycel_link_block_z @mycel_link_thread @mycel_link_block "
                                "@mycel_link_number";
static const char additions[] = "@mycel_link_add_float @mycel_link_add_double @mycel_link_add @mycel_link_hit";

// ---- instructions ----

static const struct flow_instruction *end_of(const struct hit_analysis *a)
{
    return a->flow.code + a->flow.code_size;
}

static struct hit_value *result_of(const struct hit_analysis *a, const struct flow_instruction *i)
{
    return &a->values[i - a->flow.code];
}

struct hit_value hit_value_of(const struct hit_analysis *a, const struct flow_operand *o)
{
    if (o->made) return *result_of(a, o->made);
    return (struct hit_value){.points_elsewhere = ir_next_name(o->text, '@') != NULL};
}

bool hit_is_atomic(const struct flow_instruction *i)
{
    return ir_among(i->detail, "@mycel_link_atomic32 @mycel_link_atomic64");
}

bool hit_is_copy(const struct flow_instruction *i)
{
    return ir_starts(i->detail, "@llvm.mem");
}

// NULL: it changes no memory, or none through an operand.
static const struct flow_operand *changed_by(const struct flow_instruction *i)
{
    if (flow_is(i, "store")) return &i->operands[1];
    return hit_is_atomic(i) || hit_is_copy(i) || ir_among(i->detail, additions) ? i->operands : NULL;
}

// NULL: it is no load and no copy from memory.
static const struct flow_operand *read_by(const struct flow_instruction *i)
{
    if (flow_is(i, "load")) return i->operands;
    return hit_is_copy(i) && ir_among(i->operands[1].type, "ptr") ? &i->operands[1] : NULL;
}

static uint32_t parameters_at(const struct hit_analysis *a, const struct flow_operand *address)
{
    return address ? hit_value_of(a, address).parameters : 0;
}

bool hit_is_deferred(const struct hit_analysis *a, const struct flow_instruction *i)
{
    return parameters_at(a, changed_by(i)) & a->program->deferred;
}

bool hit_is_poll(const struct hit_analysis *a, const struct flow_instruction *i)
{
    return parameters_at(a, read_by(i)) & a->program->deferred;
}

static bool is_volatile(const struct flow_instruction *i)
{
    return ir_among("volatile", i->flags);
}

static int64_t operation_of(const struct hit_analysis *a, const struct flow_instruction *atomic)
{
    int64_t operation;
    if (!flow_constant(&atomic->operands[1], &operation)) ir_fail(a->m, "it chooses an atomic while it runs");
    return operation;
}

static bool is_ordered(const struct hit_analysis *a, const struct flow_instruction *i)
{
    return hit_is_atomic(i) && (result_of(a, i)->is_used || operation_of(a, i) >= MYCEL_ATOMIC_SWAP);
}

static bool is_counter(const struct hit_analysis *a, const struct flow_instruction *atomic)
{
    return operation_of(a, atomic) == MYCEL_ATOMIC_ADD || operation_of(a, atomic) >= HIT_ATOMIC_INCREMENT;
}

static uint64_t atomics_in_operands(const struct hit_analysis *a, const struct flow_instruction *i)
{
    uint64_t atomics = 0;
    for (uint32_t k = 0; k < i->count; k++) atomics |= hit_value_of(a, &i->operands[k]).atomics;
    return atomics;
}

static bool dominates(const struct flow_block *first, const struct flow_block *b)
{
    while (b && b->place > first->place) b = b->dominator;
    return b == first;
}

struct hit_offset hit_offset_of(struct ir *m, const struct flow_instruction *address)
{
    struct hit_offset offset = {.scales = ir_allocate(m, address->count, sizeof *offset.scales)};
    const char *type = address->detail;
    for (uint32_t k = 1; k < address->count; k++) {
        int64_t index = 0;
        const bool is_constant = flow_constant(&address->operands[k], &index),
                   is_field = k > 1 && ir_is_struct(m, type);
        if (is_field) offset.constant += (int64_t)ir_offset(m, type, (uint64_t)index);
        if (k > 1) type = ir_inner(m, type, (uint64_t)index);
        if (is_field) continue;
        if (is_constant)
            offset.constant = (int64_t)((uint64_t)offset.constant + (uint64_t)index * ir_size(m, type));
        else
            offset.scales[k] = (int64_t)ir_size(m, type);
    }
    return offset;
}

bool hit_find_fixed_address(struct ir *m, const struct flow_operand *o, uint32_t *parameter, int64_t *offset)
{
    for (*offset = 0; o->made && flow_is(o->made, "getelementptr"); o = o->made->operands) {
        const struct hit_offset step = hit_offset_of(m, o->made);
        for (uint32_t k = 1; k < o->made->count; k++)
            if (step.scales[k]) return false;
        *offset += step.constant;
    }
    if (!o->made || !flow_calls(o->made, HIT_POINTER)) return false;
    *parameter = (uint32_t)strtoul(o->made->operands->text, NULL, 10);
    return true;
}

// ---- values ----

static bool passes_pointer_on(const struct flow_instruction *i)
{
    return flow_is(i, "getelementptr phi select freeze bitcast");
}

static struct hit_value follow(const struct hit_analysis *a, const struct flow_instruction *i)
{
    struct hit_value v = *result_of(a, i);
    const bool is_pointer = ir_among(i->type, "ptr");
    for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
        const struct hit_value from = hit_value_of(a, o);
        v.varies |= from.varies;
        if (!hit_is_atomic(i)) v.atomics |= from.atomics;
        if (!is_pointer || !passes_pointer_on(i)) continue;
        v.parameters |= from.parameters;
        v.points_elsewhere |= from.points_elsewhere;
    }
    if (flow_calls(i, HIT_POINTER))
        v.parameters = 1u << strtoul(i->operands->text, NULL, 10);
    else if (is_pointer && !passes_pointer_on(i))
        v.points_elsewhere = true;
    const bool is_opaque = flow_is(i, "call") && !ir_starts(i->detail, "@llvm.") && !ir_among(i->detail, of_launch);
    v.varies |= is_opaque || flow_is(i, "load");
    return v;
}

static void follow_values(struct hit_analysis *a)
{
    uint32_t ordered = 0;
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        for (uint32_t k = 0; k < i->count; k++)
            if (i->operands[k].made) result_of(a, i->operands[k].made)->is_used = true;
    }
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        if (!is_ordered(a, i)) continue;
        if (ordered == ORDERED_MAX) ir_fail(a->m, "it has more than %d such atomics", ORDERED_MAX);
        result_of(a, i)->atomics = UINT64_C(1) << ordered++;
    }
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
            struct hit_value *known = result_of(a, i);
            const struct hit_value v = follow(a, i);
            has_grown |= v.parameters != known->parameters || v.atomics != known->atomics;
            has_grown |= v.points_elsewhere != known->points_elsewhere || v.varies != known->varies;
            *known = v;
        }
    }
}

// Then no access reaches a parameter's array unseen.
static void require_known_pointers(const struct hit_analysis *a, const struct flow_instruction *i)
{
    if (flow_is(i, "atomicrmw cmpxchg fence") || ir_among("atomic", i->flags))
        ir_fail(a->m, "it has atomics of the compiler");
    for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
        const bool is_followed = o == changed_by(i) || o == read_by(i) || passes_pointer_on(i) || flow_is(i, "icmp");
        if (parameters_at(a, o) && !is_followed) ir_fail(a->m, "it stores an address, or makes a number of it");
    }
}

static void require_known_atomic(const struct hit_analysis *a, const struct flow_instruction *i)
{
    if (ir_among(i->detail, additions) && result_of(a, i)->is_used) ir_fail(a->m, "it uses the old value of a float");
    if (!is_ordered(a, i)) return;
    const struct hit_value address = hit_value_of(a, i->operands);
    const int64_t operation = operation_of(a, i);
    if (address.points_elsewhere || !address.parameters) ir_fail(a->m, "the atomic is on shared memory");
    if (is_counter(a, i)) return;
    if (operation < MYCEL_ATOMIC_SWAP && operation != MYCEL_ATOMIC_OR)
        ir_fail(a->m, "the atomic is neither a list's counter nor a flag");
    if (address.varies) ir_fail(a->m, "its threads swap words of their own choice, and not one flag");
}

static uint32_t depth_of(const struct hit_analysis *a, const struct flow_operand *o, uint32_t above)
{
    uint32_t depth = above;
    if (!hit_value_of(a, o).atomics || hit_is_atomic(o->made) || above > STORED_DEPTH_MAX) return depth;
    for (uint32_t k = 0; k < o->made->count; k++) {
        const uint32_t below = depth_of(a, &o->made->operands[k], above + 1);
        depth = MAX(depth, below);
    }
    return depth;
}

static bool follows_ordered_atomic(const struct hit_analysis *a, const struct flow_block *b)
{
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++)
        if (result_of(a, i)->atomics && hit_is_atomic(i) && dominates(i->block, b)) return true;
    return false;
}

// The writer of the replay refuses the operations that it doesn't know.
static void require_known_use(const struct hit_analysis *a, const struct flow_instruction *i)
{
    if (!atomics_in_operands(a, i)) return;
    if (read_by(i) && hit_value_of(a, read_by(i)).atomics) ir_fail(a->m, "the old value chooses what a thread reads");
    const bool is_stored = changed_by(i);
    if (is_stored && !parameters_at(a, changed_by(i)))
        ir_fail(a->m, "the old value reaches shared memory, or a thread's own array");
    const bool computes = flow_is(i, "store") && depth_of(a, i->operands, 0) > STORED_DEPTH_MAX;
    const bool sizes_copy = hit_is_copy(i) && hit_value_of(a, &i->operands[2]).atomics;
    if (computes || sizes_copy) ir_fail(a->m, "its threads compute with the old value");
    if (!flow_is(i, "phi") || follows_ordered_atomic(a, i->block)) return;
    // Threads without a hit would leave records, too.
    for (uint32_t k = 0; k < i->count; k++)
        if (!follows_ordered_atomic(a, i->operands[k].source)) ir_fail(a->m, "a thread keeps the old value for later");
}

// ---- arrays ----

static bool must_defer(const struct hit_analysis *a, const struct flow_instruction *i)
{
    const struct hit_value address = hit_value_of(a, changed_by(i));
    if (is_ordered(a, i) || atomics_in_operands(a, i)) return true;
    const bool may_meet = address.parameters & ~a->own && (flow_is(i, "store") || hit_is_copy(i));
    return may_meet && (!address.varies || follows_ordered_atomic(a, i->block));
}

// Whether another access to an atomic's array may show the atomics' order, as the read in `if (x > *best) atomicMax`.
static bool meets_other_access(const struct hit_analysis *a, const struct flow_instruction *atomic)
{
    const uint32_t parameters = parameters_at(a, atomic->operands);
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        if (!((parameters_at(a, changed_by(i)) | parameters_at(a, read_by(i))) & parameters)) continue;
        if (strcmp(i->detail, atomic->detail) != 0 || operation_of(a, i) != operation_of(a, atomic)) return true;
    }
    return false;
}

static void find_deferred(struct hit_analysis *a)
{
    uint32_t *deferred = &a->program->deferred;
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++)
        if (changed_by(i) && must_defer(a, i)) *deferred |= parameters_at(a, changed_by(i));
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        if (!hit_is_atomic(i) || hit_is_deferred(a, i) || !meets_other_access(a, i)) continue;
        if (hit_value_of(a, i->operands).varies) ir_fail(a->m, "it also reads an array that its other atomics change");
        *deferred |= parameters_at(a, i->operands);
    }
    // A pointer that is chosen while the kernel runs leads only to deferred arrays, or to none.
    for (uint32_t before = 0; before != *deferred;) {
        before = *deferred;
        for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++)
            if (result_of(a, i)->parameters & before) *deferred |= result_of(a, i)->parameters;
    }
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        if (result_of(a, i)->parameters & *deferred && result_of(a, i)->points_elsewhere)
            ir_fail(a->m, "one pointer may lead to the list, or to a thread's or block's memory");
        if (ir_among(i->detail, additions) && hit_is_deferred(a, i))
            ir_fail(a->m, "it adds floats to the memory of the list or flag");
    }
}

static void note_poll(const struct hit_analysis *a, const struct flow_instruction *i)
{
    uint32_t parameter;
    int64_t begin, size = flow_is(i, "load") ? (int64_t)ir_size(a->m, i->type) : 0;
    const bool has_size = size || flow_constant(&i->operands[2], &size);
    const bool is_fixed = has_size && hit_find_fixed_address(a->m, read_by(i), &parameter, &begin);
    const int64_t far = INT64_C(1) << HIT_PARAMETER_SHIFT, low = is_fixed ? begin : -far;
    const int64_t high = is_fixed ? begin + size : far;
    for (uint32_t rest = parameters_at(a, read_by(i)); rest; rest &= rest - 1) {
        struct kernel_range *r = &a->program->polled[__builtin_ctz(rest)];
        const bool is_first = r->begin == r->end;
        r->begin = (uint64_t)(is_first ? low : MIN(low, (int64_t)r->begin));
        r->end = (uint64_t)(is_first ? high : MAX(high, (int64_t)r->end));
    }
}

static bool is_own_memory(const struct flow_operand *address)
{
    const struct flow_instruction *base = flow_base(address)->made;
    return base && flow_is(base, "alloca");
}

// The recorder has no fences, and its warps don't keep step. So its threads must have nothing to exchange by these.
static void check_exchanges(const struct hit_analysis *a)
{
    struct hit_program *p = a->program;
    uint32_t stored = 0, read = 0;
    bool has_shared = false, orders = false;
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        const struct flow_operand *changed = changed_by(i), *accessed = changed ? changed : read_by(i);
        if (flow_is(i, "store") || hit_is_copy(i)) stored |= parameters_at(a, changed) & ~p->deferred;
        read |= parameters_at(a, read_by(i));
        if (is_volatile(i)) p->watched |= parameters_at(a, read_by(i)) & ~p->deferred;
        has_shared |= changed && hit_value_of(a, changed).points_elsewhere && !is_own_memory(changed);
        orders |= flow_calls(i, "@mycel_link_fence");
        orders |= is_volatile(i) && !(parameters_at(a, accessed) & p->deferred) && !is_own_memory(accessed);
        if (flow_calls(i, "@mycel_link_shuffle") || a->keeps_step) p->traits |= HIT_TRAIT_INTERLEAVES;
    }
    const bool may_exchange = has_shared || stored & read;
    if ((a->keeps_step || a->may_wait) && orders && may_exchange)
        ir_fail(a->m, "its threads may exchange values by fences or volatile accesses");
    if (stored & ~a->own) p->traits |= HIT_TRAIT_UNPROVEN_STORES;
}

// ---- guards ----

// The blocks that run only if a guard goes one way.
struct arm {
    const struct flow_block *guard, *first;  // the latter NULL: the guard leads to `join` at once
    const struct flow_block *join;           // NULL: the thread ends
    bool has_join, is_known;                 // the latter: it has one way out, and changes only deferred arrays
    bool has_records;
};

static bool lies_in(const struct arm *arm, const struct flow_block *b)
{
    return arm->first && dominates(arm->first, b);
}

static void add_exit(struct arm *arm, const struct flow_block *to)
{
    if (to && flow_is(to->code, "ret")) to = NULL;
    arm->is_known &= !arm->has_join || arm->join == to;
    arm->has_join = true;
    arm->join = to;
}

static bool has_other_effect(const struct hit_analysis *a, const struct flow_instruction *i)
{
    if (changed_by(i)) return !hit_is_deferred(a, i);
    if (flow_is(i, "unreachable")) return true;
    if (!flow_is(i, "call") || ir_starts(i->detail, "@llvm.")) return false;
    const bool is_left_out = ir_among(i->detail, HIT_PRINTS " @mycel_link_fence");
    return !is_left_out && !ir_among(i->detail, of_launch) && !ir_among(i->detail, of_thread);
}

static struct arm find_arm(const struct hit_analysis *a, const struct flow_block *guard, uint32_t way)
{
    const struct flow_block *next = guard->after[way];
    struct arm arm = {.guard = guard, .first = next->before_count == 1 ? next : NULL, .is_known = true};
    if (!arm.first) add_exit(&arm, next);
    for (uint32_t at = next->place; arm.first && at < a->flow.block_count; at++) {
        const struct flow_block *b = a->flow.order[at];
        if (!lies_in(&arm, b)) continue;
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            arm.is_known &= !has_other_effect(a, i);
            arm.has_records |= changed_by(i) || flow_calls(i, HIT_PRINTS);
        }
        if (!b->after_count) add_exit(&arm, NULL);
        for (uint32_t k = 0; k < b->after_count; k++)
            if (!lies_in(&arm, b->after[k])) add_exit(&arm, b->after[k]);
    }
    return arm;
}

// Whether the thread goes on in the same way, whichever arm it has taken. Only phis could tell them apart.
static bool arms_rejoin(const struct arm arms[2])
{
    const struct flow_block *join = arms[0].join;
    if (!arms[0].is_known || !arms[1].is_known || arms[1].join != join) return false;
    for (const struct flow_instruction *phi = join ? join->code : NULL; phi && flow_is(phi, "phi"); phi++) {
        const char *value = NULL;
        for (const struct flow_operand *o = phi->operands; o < phi->operands + phi->count; o++) {
            if (o->source != arms->guard && !lies_in(&arms[0], o->source) && !lies_in(&arms[1], o->source)) continue;
            if (value && strcmp(value, o->text) != 0) return false;
            value = o->text;
        }
    }
    return true;
}

static void allow_skip(const struct hit_analysis *a, const struct arm *arm, uint32_t way, uint64_t bit)
{
    a->blocks[arm->guard->place].skips[way] = bit;
    for (uint32_t at = 0; at < a->flow.block_count; at++)
        if (lies_in(arm, a->flow.order[at])) a->blocks[at].arms |= bit;
}

// ---- steering ----

// The recorder sees no hit, not even a thread's own. So a loop that a hit may end must also end without one.
static void note_steering(const struct hit_analysis *a, const struct flow_block *b)
{
    a->program->traits |= HIT_TRAIT_STEERS;
    for (const struct flow_block *head = b->loop; head; head = head->outer) {
        if (!hit_loop_ends_by_count(a, head)) ir_fail(a->m, "the counter or flag decides how long its threads go on");
        if (!a->may_wait) a->program->traits |= HIT_TRAIT_ENDS_LOOPS;
    }
}

static void find_guards(struct hit_analysis *a)
{
    uint64_t indexing = 0, steering = 0;  // ordered atomics: they reach a store's address; a guard with other effects
    uint32_t skipped = 0;
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        if (changed_by(i)) indexing |= hit_value_of(a, changed_by(i)).atomics;
        if (!flow_is(i, "br") || !atomics_in_operands(a, i)) continue;
        const struct arm arms[2] = {find_arm(a, i->block, 0), find_arm(a, i->block, 1)};
        if (!arms_rejoin(arms)) {
            steering |= atomics_in_operands(a, i);
            note_steering(a, i->block);
            continue;
        }
        for (uint32_t way = 0; way < 2 && skipped < HIT_GUARDS_MAX; way++)
            if (!arms[1 - way].has_records) allow_skip(a, &arms[way], way, UINT64_C(1) << skipped++);
    }
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++)
        if (hit_is_atomic(i) && result_of(a, i)->atomics & steering & ~indexing && is_counter(a, i))
            ir_fail(a->m, "its threads take their work from a counter");
}

// ---- barriers ----

static void count_barriers(struct hit_analysis *a)
{
    uint32_t *passed = ir_allocate(a->m, a->flow.block_count, sizeof *passed);  // at a block's end
    uint32_t at_end = UINT32_MAX;
    for (uint32_t at = 0; at < a->flow.block_count; at++) {
        const struct flow_block *b = a->flow.order[at];
        for (uint32_t k = 0; k < b->before_count; k++)
            if (b->before[k]->place < at) passed[at] = passed[b->before[k]->place];
        for (uint32_t k = 0; k < b->before_count; k++)
            a->marks_end |= b->before[k]->place < at && passed[b->before[k]->place] != passed[at];
        for (const struct flow_instruction *i = b->code; i < b->code + b->size; i++) {
            if (!flow_calls(i, "@mycel_link_barrier")) continue;
            passed[at]++;
            a->marks_end |= b->loop != NULL;
            a->program->traits |= HIT_TRAIT_BARRIERS;
        }
        if (!flow_is(&b->code[b->size - 1], "ret")) continue;
        a->marks_end |= at_end != UINT32_MAX && at_end != passed[at];
        at_end = passed[at];
    }
}

// ---- the order of one core ----

static bool has_call(const struct hit_analysis *a, const char *functions)
{
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++)
        if (ir_among(i->detail, functions)) return true;
    return false;
}

// A kernel that swaps, but uses no old value, runs in vector code there. Without loops, the blocks of a grid's row then
// take turns, too (device/fibers.inc).
static void check_vector_code(const struct hit_analysis *a)
{
    bool uses_old_value = false, has_loop = false;
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        uses_old_value |= hit_is_atomic(i) && (result_of(a, i)->is_used || operation_of(a, i) > MYCEL_ATOMIC_SWAP);
        has_loop |= i->block->loop != NULL;
    }
    if (uses_old_value) return;
    a->program->traits |= HIT_TRAIT_INTERLEAVES;
    if (a->has_rows && !has_loop) ir_fail(a->m, "its blocks swap in no fixed order");
}

// A short loop that polls a flag passes for one that waits. Its threads keep their order until one of them has polled
// for long, which the recorder's threads count (hit_sites.c).
static void check_waiting(const struct hit_analysis *a)
{
    if (!a->may_wait) return;
    if (a->has_rows || a->program->watched || has_call(a, "@mycel_link_barrier @mycel_link_shuffle"))
        ir_fail(a->m, "its threads may wait for each other in a loop");
    a->program->traits |= HIT_TRAIT_TAKES_TURNS | HIT_TRAIT_INTERLEAVES | HIT_TRAIT_STEERS;
}

void hit_analyse(struct hit_analysis *a)
{
    flow_read(&a->flow, a->m, HIT_THREAD);
    a->values = ir_allocate(a->m, a->flow.code_size, sizeof *a->values);
    a->blocks = ir_allocate(a->m, a->flow.block_count, sizeof *a->blocks);
    follow_values(a);
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) require_known_atomic(a, i);
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) require_known_pointers(a, i);
    find_deferred(a);
    find_guards(a);
    for (const struct flow_instruction *i = a->flow.code; i < end_of(a); i++) {
        require_known_use(a, i);
        if (!hit_is_poll(a, i)) continue;
        note_poll(a, i);
        note_steering(a, i->block);
    }
    check_exchanges(a);
    count_barriers(a);
    check_vector_code(a);
    check_waiting(a);
}
