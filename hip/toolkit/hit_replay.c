#include "hip/toolkit/hit_replay.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/explain.h"
#include "core/check.h"

enum { PAGE = 64 << 10 };  // bytes; the queue copies a write of so many, and doesn't wait for it

struct page {
    struct page *next;  // of the replay
    struct page **slot;
    struct mycel_array *array;
    uint64_t offset;
    uint32_t dirty_begin, dirty_end;
    uint8_t bytes[];
};

// The bytes that the present block has replaced, within one page.
struct change {
    uint8_t *at;
    uint64_t old;
    uint32_t size;
};

struct hit_replay {
    const struct hit_program *program;
    const struct mycel_call *call;
    uint32_t threads;
    struct page **tables[KERNEL_PARAMETERS_MAX];  // by the first deferred parameter of each array, and by page
    uint32_t owners[KERNEL_PARAMETERS_MAX];       // that first one
    struct page *pages;
    uint64_t *registers;  // by thread if the kernel has barriers; otherwise one thread runs at a time
    uint64_t *skipped;    // by thread: the bit of the arm whose records it skips; or 0
    struct change *changes;
    size_t change_count, change_room;
    int failure;
};

struct place {
    uint32_t parameter;
    uint64_t offset;  // in its array
};

static bool is_deferred(const struct hit_replay *r, uint64_t parameter)
{
    return parameter < r->call->count && r->program->deferred >> parameter & 1 &&
           r->call->values[parameter].kind == MYCEL_VALUE_ARRAY && r->call->values[parameter].pointer;
}

struct hit_replay *hit_replay_open(const struct hit_program *program, const struct mycel_call *call, uint32_t threads)
{
    struct hit_replay *r = calloc(1, sizeof *r);
    if (!r) return NULL;
    const size_t files = program->traits & HIT_TRAIT_BARRIERS ? threads : 1;
    *r = (struct hit_replay){.program = program, .call = call, .threads = threads};
    r->registers = calloc(files * program->register_count + 1, sizeof *r->registers);
    r->skipped = calloc(threads, sizeof *r->skipped);
    bool has_memory = r->registers && r->skipped;
    for (uint32_t i = 0; i < call->count; i++) {
        if (!is_deferred(r, i)) continue;
        while (!is_deferred(r, r->owners[i]) || call->values[r->owners[i]].pointer != call->values[i].pointer)
            r->owners[i]++;
        if (r->owners[i] < i) continue;
        r->tables[i] = (struct page **)calloc(mycel_array_bytes(call->values[i].pointer) / PAGE + 1, sizeof(void *));
        has_memory &= r->tables[i] != NULL;
    }
    if (has_memory) return r;
    hit_replay_close(r);
    return NULL;
}

static void free_pages(struct hit_replay *r)
{
    for (struct page *next; r->pages; r->pages = next) {
        next = r->pages->next;
        *r->pages->slot = NULL;
        free(r->pages);
    }
}

void hit_replay_forget(struct hit_replay *r)
{
    for (const struct page *p = r->pages; p; p = p->next) check(!p->dirty_end);
    free_pages(r);
}

void hit_replay_close(struct hit_replay *r)
{
    if (!r) return;
    free_pages(r);
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++) free((void *)r->tables[i]);
    free(r->registers);
    free(r->skipped);
    free(r->changes);
    free(r);
}

int hit_replay_flush(struct hit_replay *r)
{
    int failure = MYCEL_OK;
    for (struct page *p = r->pages; p && !failure; p = p->next) {
        if (!p->dirty_end) continue;
        failure = mycel_array_write(p->array, p->offset + p->dirty_begin, p->bytes + p->dirty_begin,
                                    p->dirty_end - p->dirty_begin);
        p->dirty_end = 0;
    }
    return failure;
}

// ---- memory. False: the block can't be replayed, perhaps for the replay's `failure` ----

static bool lack_memory(struct hit_replay *r)
{
    r->failure = explain(MYCEL_NO_MEMORY, "out of memory for the hits of a launch");
    return false;
}

static bool find_place(const struct hit_replay *r, uint64_t address, uint64_t size, struct place *place)
{
    const uint64_t number = (address + (UINT64_C(1) << (HIT_PARAMETER_SHIFT - 1))) >> HIT_PARAMETER_SHIFT;
    if (!is_deferred(r, number - 1) || size > sizeof(uint64_t)) return false;
    const struct mycel_value *v = &r->call->values[number - 1];
    const uint64_t offset = v->number + address - (number << HIT_PARAMETER_SHIFT), has = mycel_array_bytes(v->pointer);
    *place = (struct place){r->owners[number - 1], offset};
    return offset <= has && size <= has - offset;
}

static struct page *find_page(struct hit_replay *r, struct place at)
{
    struct page **slot = &r->tables[at.parameter][at.offset / PAGE];
    if (*slot) return *slot;
    struct mycel_array *array = r->call->values[at.parameter].pointer;
    const uint64_t offset = at.offset / PAGE * PAGE, size = MIN(PAGE, mycel_array_bytes(array) - offset);
    struct page *p = malloc(sizeof *p + size);
    if (!p) {
        (void)lack_memory(r);
        return NULL;
    }
    *p = (struct page){.next = r->pages, .slot = slot, .array = array, .offset = offset};
    r->pages = *slot = p;
    r->failure = mycel_array_read(array, offset, p->bytes, size);
    return r->failure ? NULL : p;
}

static bool load(struct hit_replay *r, struct place at, uint32_t size, uint64_t *value)
{
    *value = 0;
    for (uint32_t done = 0, piece; done < size; done += piece) {
        const struct page *p = find_page(r, at);
        if (!p) return false;
        piece = (uint32_t)MIN(size - done, PAGE - at.offset % PAGE);
        memcpy((uint8_t *)value + done, p->bytes + at.offset % PAGE, piece);
        at.offset += piece;
    }
    return true;
}

static bool is_polled(const struct hit_replay *r, struct place at, uint32_t size)
{
    for (uint32_t rest = r->program->deferred; rest; rest &= rest - 1) {
        const uint32_t i = (uint32_t)__builtin_ctz(rest);
        const struct kernel_range polled = r->program->polled[i];
        if (polled.begin == polled.end || !is_deferred(r, i) || r->owners[i] != at.parameter) continue;
        const int64_t begin = (int64_t)(at.offset - r->call->values[i].number);
        if (begin < (int64_t)polled.end && begin + size > (int64_t)polled.begin) return true;
    }
    return false;
}

static bool note_change(struct hit_replay *r, uint8_t *at, uint32_t size)
{
    if (r->change_count == r->change_room) {
        struct change *grown = realloc(r->changes, (2 * r->change_room + 64) * sizeof *grown);
        if (!grown) return lack_memory(r);
        r->changes = grown;
        r->change_room = 2 * r->change_room + 64;
    }
    struct change *c = &r->changes[r->change_count++];
    *c = (struct change){.at = at, .size = size};
    memcpy(&c->old, at, size);
    return true;
}

static bool store(struct hit_replay *r, struct place at, uint32_t size, uint64_t value)
{
    for (uint32_t done = 0, piece; done < size; done += piece) {
        struct page *p = find_page(r, at);
        if (!p) return false;
        const uint32_t begin = (uint32_t)(at.offset % PAGE);
        const uint8_t *bytes = (const uint8_t *)&value + done;
        piece = MIN(size - done, PAGE - begin);
        if (memcmp(p->bytes + begin, bytes, piece) != 0) {
            if (is_polled(r, at, piece) || !note_change(r, p->bytes + begin, piece)) return false;
            memcpy(p->bytes + begin, bytes, piece);
            p->dirty_begin = p->dirty_end ? MIN(p->dirty_begin, begin) : begin;
            p->dirty_end = MAX(p->dirty_end, begin + piece);
        }
        at.offset += piece;
    }
    return true;
}

// ---- steps ----

static uint64_t cut(uint64_t value, uint32_t bits)
{
    return value << (64 - bits) >> (64 - bits);
}

static int64_t with_sign(uint64_t value, uint32_t bits)
{
    return (int64_t)(value << (64 - bits)) >> (64 - bits);
}

// False: it divides by zero, or its quotient overflows.
static bool divide(enum hit_operation operation, uint64_t a, uint64_t b, uint32_t bits, uint64_t *result)
{
    const int64_t x = with_sign(a, bits), y = with_sign(b, bits);
    const bool is_signed = operation == HIT_SDIV || operation == HIT_SREM;
    if (!b || (is_signed && y == -1 && a == UINT64_C(1) << (bits - 1))) return false;
    if (is_signed)
        *result = (uint64_t)(operation == HIT_SDIV ? x / y : x % y);
    else
        *result = operation == HIT_UDIV ? a / b : a % b;
    return true;
}

// The kernel selects another value wherever it shifts by its width or more (hip/user/passes/undefined.h).
static uint64_t compute(enum hit_operation operation, uint64_t a, uint64_t b, uint32_t bits)
{
    const int64_t x = with_sign(a, bits), y = with_sign(b, bits);
    switch (operation) {
    case HIT_ADD: return a + b;
    case HIT_SUB: return a - b;
    case HIT_MUL: return a * b;
    case HIT_SHL: return a << b % 64;
    case HIT_LSHR: return a >> b % 64;
    case HIT_ASHR: return (uint64_t)(x >> b % 64);
    case HIT_AND: return a & b;
    case HIT_OR: return a | b;
    case HIT_XOR: return a ^ b;
    case HIT_UMIN: return MIN(a, b);
    case HIT_UMAX: return MAX(a, b);
    case HIT_SMIN: return (uint64_t)MIN(x, y);
    case HIT_SMAX: return (uint64_t)MAX(x, y);
    case HIT_EQ: return a == b;
    case HIT_NE: return a != b;
    case HIT_ULT: return a < b;
    case HIT_ULE: return a <= b;
    case HIT_UGT: return a > b;
    case HIT_UGE: return a >= b;
    case HIT_SLT: return x < y;
    case HIT_SLE: return x <= y;
    case HIT_SGT: return x > y;
    default: return x >= y;
    }
}

static uint64_t apply_atomic(const struct hit_step *s, uint64_t old, uint64_t value, uint64_t expected)
{
    static const enum hit_operation operations[] = {[MYCEL_ATOMIC_ADD] = HIT_ADD,
                                                    [MYCEL_ATOMIC_MIN] = HIT_SMIN,
                                                    [MYCEL_ATOMIC_UNSIGNED_MIN] = HIT_UMIN,
                                                    [MYCEL_ATOMIC_MAX] = HIT_SMAX,
                                                    [MYCEL_ATOMIC_UNSIGNED_MAX] = HIT_UMAX,
                                                    [MYCEL_ATOMIC_AND] = HIT_AND,
                                                    [MYCEL_ATOMIC_OR] = HIT_OR,
                                                    [MYCEL_ATOMIC_XOR] = HIT_XOR};
    switch (s->number) {
    case MYCEL_ATOMIC_SWAP: return value;
    case MYCEL_ATOMIC_SWAP_IF: return old == expected ? value : old;
    case HIT_ATOMIC_INCREMENT: return old >= value ? 0 : old + 1;
    case HIT_ATOMIC_DECREMENT: return !old || old > value ? value : old - 1;
    default: return compute(operations[s->number], old, value, s->bits);
    }
}

static bool run_step(struct hit_replay *r, const struct hit_step *s, const struct hit_record *record,
                     uint64_t *registers)
{
    const uint64_t a = registers[s->a], b = registers[s->b], c = registers[s->c];
    uint64_t result = 0;
    struct place at;
    switch (s->operation) {
    case HIT_STOP: return false;
    case HIT_END: return true;
    case HIT_STORE: return find_place(r, a, c, &at) && store(r, at, (uint32_t)c, b);
    case HIT_GUARD:
        if (a != b) r->skipped[record->thread] = b ? s->number : c;
        return a == b || r->skipped[record->thread];
    case HIT_ATOMIC:
        if (!find_place(r, a, s->bits / 8, &at) || !load(r, at, s->bits / 8u, &result)) return false;
        if (!store(r, at, s->bits / 8u, apply_atomic(s, result, b, c))) return false;
        break;
    case HIT_CONSTANT: result = s->number; break;
    case HIT_INPUT: result = record->inputs[s->number]; break;
    case HIT_MOVE: result = a; break;
    case HIT_EXTEND: result = (uint64_t)with_sign(a, (uint32_t)s->number); break;
    case HIT_SELECT: result = a ? b : c; break;
    case HIT_UDIV:
    case HIT_SDIV:
    case HIT_UREM:
    case HIT_SREM:
        if (!divide(s->operation, a, b, s->bits, &result)) return false;
        break;
    default: result = compute(s->operation, a, b, s->bits);
    }
    registers[s->to] = cut(result, s->bits);
    return true;
}

static bool run_record(struct hit_replay *r, const struct hit_record *record)
{
    const struct hit_program *p = r->program;
    const struct hit_step *s = &p->steps[p->sites[record->site]];
    uint64_t *registers = r->registers + (p->traits & HIT_TRAIT_BARRIERS ? record->thread * p->register_count : 0);
    if (record->serial && s->number & r->skipped[record->thread]) return true;
    r->skipped[record->thread] = 0;
    while (++s < p->steps + p->step_count && s->operation != HIT_SITE)
        if (!run_step(r, s, record, registers)) return false;
    return true;
}

// ---- blocks ----

static bool marks_end(const struct hit_program *p, const struct hit_record *record)
{
    const uint32_t next = p->sites[record->site] + 1u;
    return next < p->step_count && p->steps[next].operation == HIT_END;
}

// One core runs a block's threads in ascending order from barrier to barrier (hip/user/device/entry.inc). That changes
// where threads meet within warps, and behind a barrier that the last thread never reaches.
static bool is_order_known(const struct hit_replay *r, const struct hit_record *records, size_t count)
{
    const struct hit_record *first = NULL;  // whose place in the order isn't known
    bool is_known = !(r->program->traits & HIT_TRAIT_INTERLEAVES);
    for (const struct hit_record *record = records; record < records + count; record++) {
        if (record->site >= r->program->site_count || record->thread >= r->threads) return false;
        if (marks_end(r->program, record)) {
            is_known = false;  // all later records have passed more barriers
        } else if (!is_known) {
            if (first && first->thread != record->thread) return false;
            first = record;
        }
    }
    return true;
}

int hit_replay_block(struct hit_replay *r, const struct hit_record *records, size_t count, bool *is_replayed)
{
    r->change_count = 0;
    *is_replayed = is_order_known(r, records, count);
    for (size_t k = 0; k < count && *is_replayed; k++) *is_replayed = run_record(r, &records[k]);
    while (!*is_replayed && r->change_count) {
        const struct change *c = &r->changes[--r->change_count];
        memcpy(c->at, &c->old, c->size);
    }
    return r->failure;
}
