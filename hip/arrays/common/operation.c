#include "hip/arrays/common/operation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/common/digest.h"
#include "hip/arrays/common/tally.h"
#include "client/profiler.h"
#include "hip/user/compiler/queued.h"
#include "hip/user/cpu/interim.h"
#include "hip/user/formats/printed.h"

_Static_assert(sizeof((struct mycel_call){0}).values / sizeof(struct mycel_value) == KERNEL_PARAMETERS_MAX,
               "a call has a value for each parameter");
_Static_assert((int)MYCEL_VALUE_HITS - MYCEL_VALUE_SUM == KERNEL_HITS - KERNEL_SUM, "totals have the same order");

// ---- arrays ----

struct mycel_array *array_new(uint64_t size, uint64_t padded, uint64_t address, enum array_memory_use use)
{
    struct mycel_array *a = calloc(1, sizeof *a);
    if (!a || !array_memory_map(&a->memory, size, padded, address, use)) {
        free(a);
        return NULL;
    }
    a->address = address ? address : (uintptr_t)a->memory.bytes;
    a->users = 1;
    return a;
}

struct mycel_array *array_hold(struct mycel_array *a)
{
    if (a) a->users++;
    return a;
}

void array_release(struct mycel_array *a)
{
    if (!a || --a->users) return;
    if (!a->is_borrowed) array_memory_unmap(&a->memory);
    free(a->cause);
    free(a);
}

// ---- kernels ----

// Without the image, the declarations say what may be written.
static bool read_uses(struct mycel_code *code)
{
    const struct slice bytes = kernel_bundle_named(&code->bundle, KERNEL_USES_IMAGE);
    struct reader r = reader_over(bytes.data, bytes.size);
    for (uint32_t i = 0; i < code->bundle.signature.count; i++) {
        struct array_use *use = &code->uses[i];
        *use =
            (struct array_use){code->bundle.signature.parameters[i].constant ? 0 : KERNEL_USE_WRITES, 0, 1, 0, 0xffff};
        if (!bytes.size) continue;
        use->flags = read_u8(&r);
        use->alignment = read_u8(&r);
        use->granule = read_u8(&r);
        use->totals = read_u16(&r);
        r.failed |= __builtin_popcount(use->granule) != 1 || use->granule > 8;
    }
    if (bytes.size) code->traits = read_u8(&r);
    if (r.at < bytes.size) code->traits |= (uint16_t)(read_u8(&r) << 8);
    return reader_finished(&r);
}

static bool read_merges(struct mycel_code *code)
{
    const struct slice bytes = kernel_bundle_named(&code->bundle, KERNEL_MERGES_IMAGE);
    if (bytes.size && bytes.size != code->bundle.signature.count) return false;
    for (uint32_t i = 0; i < bytes.size; i++) {
        const uint32_t operation = bytes.data[i] & ~KERNEL_REDUCE_WIDE;
        if (bytes.data[i] && (!operation || operation > KERNEL_REDUCE_REALS)) return false;
        code->uses[i].merge = bytes.data[i];
    }
    return true;
}

static bool is_set_valid(const struct mycel_code *code, const struct kernel_bin_set *f)
{
    const uint32_t operation = f->reduction & ~KERNEL_REDUCE_WIDE, size = tally_element_size(f->reduction);
    const bool has_kind = operation && operation <= KERNEL_REDUCE_REALS;
    const bool is_near = -2 * KERNEL_BINS_FAR <= f->low && f->low <= f->high && f->high <= 2 * KERNEL_BINS_FAR;
    const bool is_aligned = f->period && f->period % size == 0 && f->low % size == 0;
    return has_kind && is_near && is_aligned && f->parameter < code->bundle.signature.count;
}

// An array whose bin sets are of one kind is merged as a whole.
static bool read_bins(struct mycel_code *code)
{
    const struct slice bytes = kernel_bundle_named(&code->bundle, KERNEL_BINS_IMAGE);
    struct reader r = reader_over(bytes.data, bytes.size);
    while (r.at < r.size && code->bins.count < KERNEL_BIN_SETS_MAX) {
        struct kernel_bin_set *f = &code->bins.of[code->bins.count++];
        f->parameter = read_u8(&r);
        f->reduction = read_u8(&r);
        f->period = read_u32(&r);
        f->low = (int64_t)read_u64(&r);
        f->high = (int64_t)read_u64(&r);
        if (r.failed || !is_set_valid(code, f)) return false;
        uint8_t *merge = &code->uses[f->parameter].merge;
        *merge = !*merge || *merge == f->reduction ? f->reduction : KERNEL_REDUCE_MIXED;
    }
    return reader_finished(&r);
}

enum core_err array_code_new(struct slice bundle, struct mycel_code **out)
{
    struct mycel_code *code = *out = calloc(1, sizeof *code + bundle.size);
    if (!code) return CORE_ERR_NO_MEMORY;
    code->users = 1;
    code->bytes = (struct slice){(uint8_t *)(code + 1), bundle.size};
    if (bundle.size) memcpy(code + 1, bundle.data, bundle.size);
    enum core_err err = kernel_bundle_read(&code->bundle, code->bytes);
    if (!err && !(read_uses(code) && read_merges(code) && read_bins(code))) err = CORE_ERR_MALFORMED;
    if (err) {
        free(code);
        *out = NULL;
        return err;
    }
    const struct kernel_image *image = kernel_bundle_image(&code->bundle, kernel_cpu_targets());
    char traced[KERNEL_NAME_SIZE];
    snprintf(traced, sizeof traced, KERNEL_TRACED_IMAGE "%s", kernel_targets[__builtin_ctz(kernel_cpu_targets())].name);
    if (image) code->image = image->code;
    code->traced = kernel_bundle_named(&code->bundle, traced);
    code->traces_all = code->traced.size && kernel_cpu_section(code->traced, KERNEL_TRACES_ALL_SECTION).size;
    return CORE_ERR_OK;
}

struct mycel_code *array_code_new_final(const struct mycel_code *interim)
{
    struct mycel_code *code = NULL;
    struct slice bytes;
    if (!kernel_interim_finish(&interim->bundle, &bytes)) return NULL;
    if (!array_code_new(bytes, &code)) {
        code->queue = interim->queue;
        code->caches_trials = interim->caches_trials;
        code->profile = interim->profile;
    }
    free((void *)(uintptr_t)bytes.data);
    return code;
}

void array_code_unload(struct mycel_code *code)
{
    for (uint32_t core = 0; core < code->cores; core++) kernel_cpu_close(&code->loaded[core]);
}

void array_code_release(struct mycel_code *code)
{
    if (!code || --code->users) return;
    array_code_unload(code);
    array_code_release(code->final);
    free(code->loaded);
    free(code);
}

// ---- operations ----

static size_t aligned_size(size_t size)
{
    return (size + ARRAY_COPIED_ALIGNMENT - 1) / ARRAY_COPIED_ALIGNMENT * ARRAY_COPIED_ALIGNMENT;
}

struct array_operation *array_operation_new(enum array_operation_kind kind, uint32_t count, size_t room)
{
    const size_t head = sizeof(struct array_operation) + count * sizeof(struct array_operand);
    const size_t weight = head + (room ? room + ARRAY_COPIED_ALIGNMENT : 0);
    struct array_operation *op = calloc(1, weight);
    if (!op) return NULL;
    op->kind = kind;
    op->count = count;
    op->weight = weight;
    op->blocks = 1;
    if (room) op->room = (uint8_t *)op + (aligned_size((uintptr_t)op + head) - (uintptr_t)op);
    return op;
}

void array_operation_count(const struct array_operation *op, uint64_t took_ns)
{
    static const enum profiler_traffic traffics[] = {[ARRAY_FILL] = PROFILER_FILLED,
                                                     [ARRAY_COPY] = PROFILER_ON_DEVICE,
                                                     [ARRAY_WRITE] = PROFILER_TO_DEVICE,
                                                     [ARRAY_READ] = PROFILER_TO_HOST};
    if (op->is_later_part)
        profiler_add_time(op->code->profile, took_ns);
    else if (op->kind == ARRAY_LAUNCH)
        mycel_profiler_add_launch(op->code->profile, took_ns);
    else if (op->kind <= ARRAY_READ)
        mycel_profiler_add_traffic(traffics[op->kind], op->size, took_ns);
}

void array_operation_free(struct array_operation *op)
{
    if (!op) return;
    for (uint32_t i = 0; i < op->count; i++) {
        array_release(op->operands[i].array);
        array_release(op->operands[i].target);
    }
    array_code_release(op->code);
    free(op->copy);
    free(op->totals);
    free(op->division);
    free(op->cut);
    free(op->parts);
    free(op->subtotals);
    free(op->tally.data);
    free(op->subtally.data);
    free(op);
}

static int out_of_memory(char *why)
{
    snprintf(why, KERNEL_WHY_SIZE, "out of memory");
    return MYCEL_NO_MEMORY;
}

static enum core_err check_range(const struct array_operand *o, uint64_t size, char *why)
{
    const uint64_t has = o->array->memory.size;
    if (o->number <= has && size <= has - o->number) return CORE_ERR_OK;
    return kernel_refuse(why, "%llu bytes from offset %llu on don't lie within an array of %llu bytes",
                         (unsigned long long)size, (unsigned long long)o->number, (unsigned long long)has);
}

int array_transfer_new(enum array_operation_kind kind, struct array_operand to, const struct array_operand *from,
                       uint64_t size, size_t room, struct array_operation **out, char why[KERNEL_WHY_SIZE])
{
    *out = NULL;
    if (check_range(&to, size, why) || (from && check_range(from, size, why))) return MYCEL_USAGE;
    struct array_operation *op = *out = array_operation_new(kind, from ? 2 : 1, room);
    if (!op) return out_of_memory(why);
    const bool overlaps =
        from && from->array == to.array && from->number < to.number + size && to.number < from->number + size;
    op->size = size;
    op->blocks = size ? (uint32_t)((size - 1) / ARRAY_PIECE + 1) : 1;
    op->flags = overlaps ? MYCEL_CALL_SERIAL : 0;
    op->written = kind != ARRAY_READ;
    op->data = op->room;
    op->operands[0] = (struct array_operand){MYCEL_VALUE_ARRAY, to.number, .array = array_hold(to.array)};
    if (from)
        op->operands[1] = (struct array_operand){MYCEL_VALUE_ARRAY, from->number, .array = array_hold(from->array)};
    return MYCEL_OK;
}

// ---- launches ----

static enum kernel_kind kind_of(enum mycel_value_kind kind)
{
    if (kind >= MYCEL_VALUE_SUM) return (enum kernel_kind)(KERNEL_SUM + (kind - MYCEL_VALUE_SUM));
    return kind == MYCEL_VALUE_NUMBER ? KERNEL_NUMBER : KERNEL_INPUT;
}

uint64_t array_copied_size(const struct kernel_parameter *p)
{
    if (p->pointer || (!p->symbol && p->type != KERNEL_OTHER)) return 0;
    const uint64_t size = (uint64_t)(p->size + kernel_types[p->type].size) * (p->symbol ? p->length : 1);
    return size ? size : 1;
}

static enum core_err check_array(const struct kernel_parameter *p, struct array_use use, const struct mycel_value *v,
                                 char *why)
{
    const struct mycel_array *a = v->pointer;
    const uint64_t size = a ? a->memory.size : 0;
    if (v->number > size || array_copied_size(p) > size - v->number)
        return kernel_refuse(why, "%s: offset %llu leaves too little of an array of %llu bytes", p->name,
                             (unsigned long long)v->number, (unsigned long long)size);
    if (a && use.alignment && (a->address + v->number) % use.alignment)
        return kernel_refuse(why, "%s: the kernel needs an array whose size and offset are multiples of %u bytes",
                             p->name, use.alignment);
    if (a && (use.flags & KERNEL_USE_ADDS_REALS || p->type >= KERNEL_FSUM_TYPE))
        return kernel_refuse(why, "%s: the kernel adds floats or hits to it, so it must be a total: fsum or hits",
                             p->name);
    return CORE_ERR_OK;
}

static enum core_err check_value(const struct kernel_parameter *p, struct array_use use, const struct mycel_value *v,
                                 char *why)
{
    const uint64_t copied = array_copied_size(p);
    if (v->kind == MYCEL_VALUE_ARRAY && (p->pointer || copied)) return check_array(p, use, v, why);
    if (v->kind == MYCEL_VALUE_NUMBER && !p->pointer && !copied) return CORE_ERR_OK;
    if (v->kind == MYCEL_VALUE_BYTES && copied) {
        const bool fits = v->pointer && v->number <= copied && (p->symbol || v->number == copied);
        return fits ? CORE_ERR_OK
                    : kernel_refuse(why, "%s has %llu bytes, not %llu", p->name, (unsigned long long)copied,
                                    (unsigned long long)v->number);
    }
    const char *by_value = copied ? "the bytes of its struct or constant" : "a number";
    if (v->kind < MYCEL_VALUE_SUM || v->kind > MYCEL_VALUE_HITS || !p->pointer)
        return kernel_refuse(why, "%s takes %s", p->name, p->pointer ? "an array or a total" : by_value);
    const enum kernel_kind kind = kind_of((enum mycel_value_kind)v->kind);
    if (!kernel_kind_takes(kind, p->type) || p->constant)
        return kernel_refuse(why, "%s: its type can't be that of a %s", p->name, kernel_kind_names[kind]);
    if (!(use.totals >> kind & 1))
        return kernel_refuse(why, "%s: the kernel reads it, or changes it in another way than a %s allows", p->name,
                             kernel_kind_names[kind]);
    return CORE_ERR_OK;
}

void array_launch_describe(const struct array_operation *op, struct kernel_launch *l)
{
    const struct kernel_signature *s = &op->code->bundle.signature;
    l->over = array_launch_threads(op);
    l->block_x = s->block_x;
    l->block_y = s->block_y;
    l->block_z = s->block_z;
    for (int axis = 0; axis < 3; axis++) l->axes[axis] = s->rows ? (uint32_t)op->over[axis] : 0;
    l->count = op->count;
    for (uint32_t i = 0; i < op->count; i++) {
        const enum kernel_kind kind = kind_of(op->operands[i].kind);
        l->arguments[i] = (struct kernel_argument){
            .kind = kind, .type = s->parameters[i].type, .value = kind == KERNEL_INPUT ? 0 : op->operands[i].number};
        if (kind > KERNEL_INPUT) memcpy(l->arguments[i].name, s->parameters[i].name, KERNEL_NAME_SIZE);
    }
}

uint32_t array_private_operands(const struct array_operation *op)
{
    return op->is_tallied ? op->tallies : 0;
}

uint64_t array_launch_threads(const struct array_operation *op)
{
    return op->over[0] * op->over[1] * op->over[2];
}

void array_launch_grid(const struct array_operation *op, uint32_t grid[3])
{
    struct kernel_launch l;
    array_launch_describe(op, &l);
    for (uint32_t axis = 0; axis < 3; axis++) grid[axis] = kernel_launch_blocks_along(&l, axis);
}

uint64_t array_launch_digest_numbers(const struct array_operation *op)
{
    uint64_t digest = array_digest((const uint8_t *)op->over, (struct kernel_range){0, sizeof op->over}, 0);
    for (uint32_t i = 0; i < op->count; i++)
        if (op->operands[i].kind == MYCEL_VALUE_NUMBER)
            digest = (digest ^ digest >> 29) * UINT64_C(0x9e3779b97f4a7c15) + op->operands[i].number;
    return digest;
}

struct kernel_range array_target_range(const struct array_operation *op, uint32_t operand)
{
    const struct array_operand *o = &op->operands[operand];
    const uint64_t size = kernel_types[op->code->bundle.signature.parameters[operand].type].size;
    return (struct kernel_range){o->target_offset, o->target_offset + o->number * size};
}

struct kernel_call array_launch_call(const struct array_operation *op, const struct kernel_launch *l, uint32_t first,
                                     const uint64_t *addresses, const void *table)
{
    struct kernel_call call = kernel_call_of(l, first, addresses);
    for (uint32_t i = 0; i < op->count; i++)
        call.values[i] += (uint64_t)op->operands[i].front * kernel_types[l->arguments[i].type].size;
    if (op->code->traits & KERNEL_TRAIT_ASSERTS) call.values[KERNEL_VALUE_TABLE] = (uintptr_t)table;
    return call;
}

bool array_launch_needs_zeros(const struct array_operation *op, uint32_t operand)
{
    const struct mycel_array *a = op->operands[operand].array;
    bool is_read = op->flags & MYCEL_CALL_STORED_POINTERS || !(op->flags & MYCEL_CALL_PROGRAM);
    for (uint32_t i = 0; i < op->count; i++)
        is_read |= op->operands[i].array == a && op->code->uses[i].flags & KERNEL_USE_READS;
    return a->memory.forgives && is_read;
}

static enum core_err check_launch(struct array_operation *op, char *why)
{
    const struct kernel_signature *s = &op->code->bundle.signature;
    const uint64_t *over = op->over;
    struct kernel_launch l;
    if (!s->rows && (over[1] != 1 || over[2] != 1))
        return kernel_refuse(why, "kernel %s was compiled for a grid of one dimension", s->name);
    const bool is_empty = !over[0] || !over[1] || !over[2];
    if (is_empty || (s->rows && (over[0] | over[1] | over[2]) > UINT32_MAX))
        return kernel_refuse(why, "each axis of a grid has at least 1 thread, and fewer than 2^32 if it has several");
    array_launch_describe(op, &l);
    if (kernel_launch_check(&l, why)) return CORE_ERR_USAGE;
    op->blocks = kernel_launch_blocks(&l);
    if (s->wide_index || s->rows || (uint64_t)op->blocks * kernel_launch_threads(&l) <= UINT64_C(1) << 32)
        return CORE_ERR_OK;
    return kernel_refuse(why, "more than 2^32 threads, where blockIdx.x * blockDim.x wraps: use mycel_index() in %s",
                         s->name);
}

static void take_values(struct array_operation *op, const struct mycel_call *call)
{
    uint8_t *room = op->room;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct mycel_value *v = &call->values[i];
        const struct kernel_parameter *p = &op->code->bundle.signature.parameters[i];
        struct array_operand *o = &op->operands[i];
        *o = (struct array_operand){.kind = (enum mycel_value_kind)v->kind, .number = v->number};
        if (o->kind == MYCEL_VALUE_ARRAY) o->array = array_hold(v->pointer);
        if (o->kind >= MYCEL_VALUE_SUM) {
            o->data = v->pointer;
            op->has_totals = true;
        }
        if (o->kind >= MYCEL_VALUE_SUM && op->flags & MYCEL_CALL_PROGRAM) {
            o->front = (uint32_t)(v->number >> 32);
            o->number = (uint32_t)v->number;
        }
        if (o->kind == MYCEL_VALUE_BYTES) {
            o->data = memcpy(room, v->pointer, v->number);
            room += aligned_size(array_copied_size(p));
        }
        if (!o->array || !p->pointer) continue;
        op->written |= (uint32_t)(op->code->uses[i].flags & KERNEL_USE_WRITES) << i;
        if (op->code->uses[i].flags & KERNEL_USE_ATOMICS && !(op->flags & MYCEL_CALL_ONE_HOST))
            op->flags |= MYCEL_CALL_SERIAL;
    }
}

static bool has_alias(const struct array_operation *op, uint32_t operand)
{
    for (uint32_t i = 0; i < op->count; i++)
        if (i != operand && op->operands[i].array == op->operands[operand].array) return true;
    return false;
}

// The compiler has proven that blocks don't meet in what they store, but only for each parameter by itself.
static uint32_t find_tallies(const struct array_operation *op, uint32_t asked_flags)
{
    const struct mycel_code *code = op->code;
    const bool asks_order = asked_flags & MYCEL_CALL_SERIAL && !(asked_flags & MYCEL_CALL_PROGRAM);
    const bool may_read_any = op->flags & MYCEL_CALL_STORED_POINTERS && !(op->flags & MYCEL_CALL_HIDES_TALLIES);
    uint32_t with_bins = 0, tallies = 0;
    if (!code->bins.count || asks_order || may_read_any || op->flags & MYCEL_CALL_ONE_HOST) return 0;
    if (kernel_printed_parameter(&code->bundle.signature) >= 0) return 0;
    for (const struct kernel_bin_set *f = code->bins.of; f < code->bins.of + code->bins.count; f++) {
        const struct array_operand *o = &op->operands[f->parameter];
        const uint32_t size = tally_element_size(f->reduction);
        if (o->array && (o->number % size || o->array->address % size)) return 0;
        with_bins |= 1u << f->parameter;
    }
    for (uint32_t i = 0; i < op->count; i++) {
        if (!(op->written >> i & 1)) continue;
        if (has_alias(op, i)) return 0;
        if (code->uses[i].flags & KERNEL_USE_ATOMICS) tallies |= 1u << i;
    }
    return tallies & ~with_bins ? 0 : tallies;
}

int array_launch_new(const struct mycel_call *call, struct array_operation **out, char why[KERNEL_WHY_SIZE])
{
    const struct kernel_signature *s = &call->code->bundle.signature;
    size_t room = 0;
    *out = NULL;
    if (call->count != s->count) {
        (void)kernel_refuse(why, "kernel %s has %u parameters, not %u", s->name, s->count, call->count);
        return MYCEL_USAGE;
    }
    for (uint32_t i = 0; i < s->count; i++) {
        if (check_value(&s->parameters[i], call->code->uses[i], &call->values[i], why)) return MYCEL_USAGE;
        if (call->values[i].kind == MYCEL_VALUE_BYTES) room += aligned_size(array_copied_size(&s->parameters[i]));
    }
    struct array_operation *op = array_operation_new(ARRAY_LAUNCH, s->count, room);
    if (!op) return out_of_memory(why);
    op->code = call->code;
    op->code->users++;
    op->flags = call->flags | (op->code->traits & KERNEL_TRAIT_MAY_WAIT ? MYCEL_CALL_SERIAL | MYCEL_CALL_UNTRACED : 0);
    memcpy(op->over, call->over, sizeof op->over);
    take_values(op, call);
    op->tallies = find_tallies(op, call->flags);
    if (check_launch(op, why)) {
        array_operation_free(op);
        return MYCEL_USAGE;
    }
    *out = op;
    return MYCEL_OK;
}

// ---- names ----

void array_operation_name(const struct array_operation *op, char name[2 * KERNEL_NAME_SIZE])
{
    static const char *const names[] = {
        [ARRAY_FILL] = "a fill",    [ARRAY_COPY] = "a copy",         [ARRAY_WRITE] = "a write",
        [ARRAY_READ] = "a read",    [ARRAY_RESERVE] = "a new array", [ARRAY_ADMIT] = "a new array",
        [ARRAY_FORGET] = "a close", [ARRAY_MARK] = "an event"};
    if (op->kind == ARRAY_LAUNCH)
        snprintf(name, 2 * KERNEL_NAME_SIZE, "launch %llu of kernel %s", (unsigned long long)op->launch,
                 op->code->bundle.signature.name);
    else
        snprintf(name, 2 * KERNEL_NAME_SIZE, "%s", names[op->kind]);
}

void array_operation_place(const struct array_operation *op, uint32_t operand, uint64_t offset,
                           char place[2 * KERNEL_NAME_SIZE])
{
    const struct kernel_parameter *p = &op->code->bundle.signature.parameters[operand];
    const int64_t element = p->size + kernel_types[p->type].size;
    const int64_t from_pointer = (int64_t)(offset - op->operands[operand].number);
    snprintf(place, 2 * KERNEL_NAME_SIZE, element ? "%s[%lld]" : "%s at byte %lld", p->name,
             (long long)(element ? from_pointer / element : from_pointer));
}
