// Shares of a launch (devices.h): each one's blocks and place, and the bytes and arrays that it reaches.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/gpus/devices_parts.h"
#include "hip/user/compiler/queued.h"

uint32_t devices_place_of(const struct array_devices *d, const struct array_gpu_share *s)
{
    return s->gpu ? (uint32_t)(s->gpu - d->places.gpus) : PLACE_HOME;
}

// Here and below, false means no memory.
static bool add_access(struct array_devices *d, struct array_access access)
{
    if (access.range.begin == access.range.end) return true;
    if (d->access_count == d->access_room) {
        struct array_access *grown = realloc(d->accesses, (2 * d->access_room + 64) * sizeof *grown);
        if (!grown) return false;
        d->accesses = grown;
        d->access_room = 2 * d->access_room + 64;
    }
    d->accesses[d->access_count++] = access;
    return true;
}

// Only an operand's array can be there already. NULL: no memory.
static struct array_reached *reach_array(struct array_gpu_share *s, struct mycel_array *a)
{
    for (uint32_t k = 0; k < MIN(s->reached_count, s->op->count); k++)
        if (s->reached[k].array == a) return &s->reached[k];
    if (s->reached_count == s->reached_room) {
        struct array_reached *grown = realloc(s->reached, (2 * (size_t)s->reached_room + 8) * sizeof *grown);
        if (!grown) return NULL;
        s->reached = grown;
        s->reached_room = 2 * s->reached_room + 8;
    }
    s->reached[s->reached_count] = (struct array_reached){.array = a};
    return &s->reached[s->reached_count++];
}

static void add_sums(struct array_reached *r, struct kernel_range bytes)
{
    if (bytes.begin == bytes.end) return;
    const uint64_t begin = r->summed.end ? MIN(r->summed.begin, bytes.begin) : bytes.begin;
    r->summed = (struct kernel_range){begin, MAX(r->summed.end, bytes.end)};
}

static bool add_ranges(struct array_devices *d, struct array_gpu_share *s, struct array_reached *r, uint32_t operand,
                       bool writes)
{
    const struct array_operand *o = &s->op->operands[operand];
    const struct kernel_ranges *all = writes ? &d->written[operand] : &d->read[operand];
    const uint8_t use = s->op->code->uses[operand].flags;
    const bool may_read = use & KERNEL_USE_READS || !(s->op->flags & MYCEL_CALL_PROGRAM);
    const uint64_t size = o->array->memory.size;
    for (const struct kernel_interval *i = all->of; i < all->of + all->count; i++) {
        const struct kernel_range bytes = kernel_range_within(*i, o->number, size);
        const bool may_leave = i->low < -(int64_t)o->number || i->high >= (int64_t)(size - o->number);
        if (!add_access(d, (struct array_access){o->array, bytes, devices_place_of(d, s), writes})) return false;
        r->may_write_outside |= may_leave && writes;
        r->may_read_outside |= may_leave && !writes && may_read;
        if (writes && use & KERNEL_USE_SUMS) add_sums(r, bytes);
    }
    return true;
}

static bool add_operand(struct array_devices *d, struct array_gpu_share *s, uint32_t operand)
{
    const struct array_operand *o = &s->op->operands[operand];
    const struct kernel_parameter *p = &s->op->code->bundle.signature.parameters[operand];
    if (!o->array || !o->array->memory.size) {
        s->nulls |= (uint32_t)(d->read[operand].count || d->written[operand].count) << operand;
        return true;
    }
    struct array_reached *r = reach_array(s, o->array);
    const struct kernel_range copied = {o->number, o->number + array_copied_size(p)};
    if (!r) return false;
    if (!p->pointer) return add_access(d, (struct array_access){o->array, copied, devices_place_of(d, s), false});
    return add_ranges(d, s, r, operand, false) &&
           (!(s->op->written >> operand & 1) || add_ranges(d, s, r, operand, true));
}

// A stored pointer may lead to any byte.
static bool add_all_arrays(struct array_devices *d, struct array_gpu_share *s)
{
    const uint16_t traits = s->op->code->traits;
    const bool writes = traits & KERNEL_TRAIT_WRITES_ANYWHERE;
    for (const struct array_record *record = d->places.records; record; record = record->next) {
        const struct kernel_range all = {0, record->array->memory.size};
        if (!all.end) continue;
        struct array_reached *r = reach_array(s, record->array);
        if (!r || !add_access(d, (struct array_access){r->array, all, devices_place_of(d, s), writes})) return false;
        r->may_read_outside = true;
        r->may_write_outside |= writes;
        if (traits & KERNEL_TRAIT_SUMS_ANYWHERE) add_sums(r, all);
    }
    return true;
}

static bool add_target(struct array_devices *d, struct array_gpu_share *s, uint32_t operand)
{
    struct mycel_array *a = s->op->operands[operand].target;
    const struct array_access access = {a, array_target_range(s->op, operand), devices_place_of(d, s), true};
    return reach_array(s, a) && add_access(d, access);
}

static void keep_reach(struct array_modules *m, const struct kernel_reach *reach, const struct kernel_call *call,
                       uint32_t blocks)
{
    const size_t count = m->code->bundle.signature.count, size = count * sizeof *reach->read;
    struct array_known_reach **known = &m->reaches[m->reach_count++ % DEVICES_REACHES];
    if (!*known && !(*known = malloc(sizeof **known + 2 * size))) return;
    (*known)->call = *call;
    (*known)->blocks = blocks;
    memcpy((*known)->ranges, reach->read, size);
    memcpy((*known)->ranges + count, reach->written, size);
}

// Sets `read` and `written`.
static void find_reach(struct array_devices *d, const struct array_operation *op, uint32_t first, uint32_t blocks)
{
    static const uint64_t nowhere[KERNEL_PARAMETERS_MAX];
    struct kernel_call call = kernel_call_of(&d->launch, first, nowhere);
    struct array_modules *m = op->code->modules;
    for (uint32_t i = 0; m && i < op->count; i++)
        if (!(m->numbers >> i & 1)) call.values[i] = 0;
    for (uint32_t k = 0; m && k < DEVICES_REACHES; k++) {
        const struct array_known_reach *known = m->reaches[k];
        if (!known || known->blocks != blocks || memcmp(&known->call, &call, sizeof call) != 0) continue;
        d->read = known->ranges;
        d->written = known->ranges + op->count;
        return;
    }
    kernel_reach_find(&d->reach, &op->code->bundle, &call, blocks);
    d->read = d->reach.read;
    d->written = d->reach.written;
    if (m) keep_reach(m, &d->reach, &call, blocks);
}

static bool add_share(struct array_devices *d, const struct array_operation *op, uint32_t place, uint32_t first,
                      uint32_t count)
{
    struct array_gpu_share *s = &d->shares[d->share_count++];
    s->gpu = place == PLACE_HOME ? NULL : &d->places.gpus[place];
    s->op = op;
    s->launch = &d->launch;
    s->first = first;
    s->count = count;
    s->cores = array_engine_cores(d->order.engine);
    s->reached_count = s->nulls = 0;
    s->failure.err = MYCEL_OK;
    s->merges_totals = d->merges_totals;
    find_reach(d, op, first, count);
    for (uint32_t i = 0; i < op->count; i++) {
        if (op->operands[i].kind == MYCEL_VALUE_ARRAY && !add_operand(d, s, i)) return false;
        if (op->operands[i].target && s->merges_totals && !add_target(d, s, i)) return false;
    }
    return !s->gpu || !(op->flags & MYCEL_CALL_STORED_POINTERS) || add_all_arrays(d, s);
}

bool devices_writes_are_apart(const struct array_devices *d)
{
    for (const struct array_access *a = d->accesses; a < d->accesses + d->access_count; a++)
        for (const struct array_access *b = d->accesses; a->writes && b < a; b++)
            if (b->writes && b->array == a->array && b->place != a->place &&
                MAX(a->range.begin, b->range.begin) < MIN(a->range.end, b->range.end))
                return false;
    return true;
}

// Shares part between whole planes or rows of blocks, whose elements seldom interleave.
bool devices_cut(struct array_devices *d, const struct array_operation *op, const struct spread_plan *plan,
                 uint32_t first, uint32_t count)
{
    const uint64_t row = kernel_launch_blocks_along(&d->launch, 0),
                   plane = row * kernel_launch_blocks_along(&d->launch, 1);
    const uint64_t within_plane = count / row >= plan->count ? row : 1;
    const uint64_t unit = count / plane >= plan->count ? plane : within_plane;
    d->share_count = 0;
    d->access_count = 0;
    for (uint32_t k = 0, begin = first, end; begin < first + count; k++, begin = end) {
        const uint64_t wanted = unit * (uint64_t)((first + count * plan->ends[k]) / (double)unit + 0.5);
        end = k + 1 == plan->count ? first + count : (uint32_t)MIN(MAX(wanted, begin), first + count);
        if (end > begin && !add_share(d, op, plan->holders[k], begin, end - begin)) return false;
    }
    return true;
}
