// The part of a trial (trial.h) that takes the image's reports, and sorts them by their memory.
#include <setjmp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "hip/arrays/cores/trial.h"
#include "gossip/reduce/tiles.h"
#include "hip/user/device/operations.inc"

enum { WRITES_MAX = 1 << 17, KNOWN_ARRAYS = 256 };
// Reports between two looks at the trial's limits. On a holder, each may wait for another member.
enum { TICK_REPORTS = 256, HOLDER_TICK_REPORTS = 32 };
// A sample's limits: accesses in a turn of a chosen thread, in one of another thread, and in all; a turn's kept writes.
enum { LONG_TURN = 1 << 18, SHORT_TURN = 64, SAMPLE_ACCESSES = 12 * LONG_TURN, TURN_WRITES = WRITES_MAX / 16 };

// The bytes of an operand's array.
struct known_array {
    const uint8_t *bytes;
    uint64_t size;
    bool is_input;  // no thread writes it, so its reads can't race
};

// A trial clears all in front of `threads`.
struct trial_reports {
    void (*tick)(void *trial);
    void (*block_tracer)(const uint8_t *at, uint64_t size, uint32_t writes);  // or NULL
    const void *frame;
    uint64_t counted_races;  // of `threads`
    uint32_t until_tick, write_count;
    const uint8_t *kept;  // by the last write
    uint64_t kept_size;
    struct {
        uint32_t accesses;
        uint32_t last_access, last_write;  // the counts at which the running thread's turn ends
        sigjmp_buf next_thread;
    } sample;
    struct known_array arrays[KNOWN_ARRAYS];  // a cache, by a hash of the address
    struct thread_races threads;
    struct trial_write {
        uint8_t *at;
        uint8_t before[8];
    } writes[WRITES_MAX];
    uint8_t write_sizes[WRITES_MAX];
};

static _Thread_local struct array_trial *trial;  // the image's calls have no argument for it

static bool is_within(uintptr_t at, const void *begin, uint64_t size)
{
    return at - (uintptr_t)begin < size;
}

static bool is_shared(const struct trial_reports *p, uintptr_t at)
{
    return thread_races_is_shared(&p->threads, at);
}

// The image's variables, and the threads' stacks.
static bool is_private(const struct array_trial *t, uintptr_t at)
{
    return kernel_cpu_owns(&t->image, t->reports->frame, at);
}

// No guard shows an access in a margin.
static void check_margins(struct array_trial *t, const uint8_t *at, uint64_t size, bool writes)
{
    for (const struct array_operand *o = t->op->operands; o < t->op->operands + t->op->count; o++) {
        const struct array_memory *m = o->array ? &o->array->memory : NULL;
        if (!m || !is_within((uintptr_t)at, m->pages, (uint64_t)(m->end - m->pages))) continue;
        // An atomic on the last of an odd number of halves swaps their whole word, and leaves the margin as it is.
        const uint64_t changed = size == sizeof(uint32_t) ? sizeof(uint16_t) : size;
        const uint8_t *outside = at < m->bytes ? at : at + changed - 1;
        if (is_within((uintptr_t)outside, m->bytes, m->size)) return;
        if (writes) {
            t->stray = outside;
            array_cores_leave();
        }
        t->reads->address = (uintptr_t)outside;
    }
}

static void keep_bytes(struct trial_reports *p, const uint8_t *at, uint64_t size)
{
    // A loop often adds to one element, whose first bytes are enough.
    if (at == p->kept && size == p->kept_size) return;
    p->kept = at;
    p->kept_size = size;
    for (uint64_t done = 0; done < size; done += sizeof p->writes->before) {
        if (p->write_count == WRITES_MAX) array_cores_leave();
        struct trial_write *w = &p->writes[p->write_count];
        const uint32_t part = (uint32_t)MIN(size - done, sizeof w->before);
        p->write_sizes[p->write_count] = (uint8_t)part;
        w->at = (uint8_t *)(uintptr_t)at + done;
        tile_copy_granule(w->before, at + done, part);
        p->write_count++;
    }
}

// ---- samples ----

static struct mycel_block_turn *block_turn_of(const struct array_trial *t)
{
    return (struct mycel_block_turn *)(void *)t->stacks;
}

// Thread 0, and those that differ from it in one bit, or by one step along an axis.
static bool is_chosen(const struct array_trial *t, uint32_t thread)
{
    const struct kernel_signature *s = &t->op->code->bundle.signature;
    return !(thread & (thread - 1)) || thread == s->block_x || thread == s->block_x * s->block_y;
}

static void limit_turn(struct trial_reports *p, uint32_t accesses)
{
    p->sample.last_access = p->sample.accesses + accesses;
    p->sample.last_write = p->write_count + TURN_WRITES;
}

static void begin_thread_turn(struct array_trial *t, uint32_t thread)
{
    struct trial_reports *p = t->reports;
    const struct mycel_block_turn *turn = block_turn_of(t);
    if (!turn->yield && thread + 1 != turn->only_thread) array_cores_leave();  // 1.4 has compiled the image
    if (!turn->yield) p->tick(t);
    limit_turn(p, is_chosen(t, thread) ? LONG_TURN : SHORT_TURN);
}

// Threads that meet take turns. Others are abandoned, since none waits for them. A GPU could have both orders.
static void count_access(struct array_trial *t, uint32_t kind)
{
    struct trial_reports *p = t->reports;
    if (p->threads.found.loses_write || ++p->sample.accesses > SAMPLE_ACCESSES) array_cores_leave();
    const bool is_over = p->sample.accesses > p->sample.last_access || p->write_count > p->sample.last_write;
    if (!is_over || kind & MYCEL_TRACE_VOLATILE) return;  // an atomic is two reports
    if (!block_turn_of(t)->yield) siglongjmp(p->sample.next_thread, 1);
    block_turn_of(t)->yield();
}

static void run_chosen_thread(struct array_trial *t, uint32_t thread)
{
    block_turn_of(t)->only_thread = thread + 1;
    limit_turn(t->reports, LONG_TURN);  // the image reads its arguments before it names the thread
    if (!sigsetjmp(t->reports->sample.next_thread, 0)) kernel_cpu_run(&t->image, &t->call, 1, false);
}

void trial_reports_sample_block(struct array_trial *t)
{
    const struct kernel_signature *s = &t->op->code->bundle.signature;
    // An image that can yield runs all threads in its first call.
    for (uint32_t thread = 0; thread < s->block_x * s->block_y * MAX(s->block_z, 1) && !block_turn_of(t)->yield;
         thread++)
        if (is_chosen(t, thread)) run_chosen_thread(t, thread);
}

// ---- reports ----

static struct known_array find_known_array(const struct array_operation *op, uintptr_t at)
{
    struct known_array found = {.is_input = !(op->flags & MYCEL_CALL_STORED_POINTERS)};
    for (uint32_t i = 0; i < op->count; i++) {
        const struct mycel_array *a = op->operands[i].array;
        if (!a || !is_within(at, a->memory.bytes, a->memory.size)) continue;
        found.bytes = a->memory.bytes;
        found.size = a->memory.size;
        found.is_input &= !(op->written >> i & 1);
    }
    return found;
}

static struct known_array *cached_array(struct trial_reports *p, const uint8_t *at)
{
    const uint64_t gibibyte = (uintptr_t)at >> 30;  // arrays lie further apart (memory.c)
    return &p->arrays[(gibibyte ^ gibibyte / KNOWN_ARRAYS) % KNOWN_ARRAYS];
}

static bool has_all_bytes(const struct known_array *a, const uint8_t *at, uint64_t size)
{
    return is_within((uintptr_t)at, a->bytes, a->size) && size <= a->size - (uint64_t)(at - a->bytes);
}

// False: the access can't race.
static bool note_global_access(struct array_trial *t, const uint8_t *at, uint64_t size, uint32_t kind)
{
    struct trial_reports *p = t->reports;
    struct known_array *a = cached_array(p, at);
    const bool writes = kind & MYCEL_TRACE_WRITE, is_program = t->op->flags & MYCEL_CALL_PROGRAM;
    if (!has_all_bytes(a, at, size)) {
        *a = find_known_array(t->op, (uintptr_t)at);
        if (is_program) check_margins(t, at, size, writes);
    }
    const bool is_excused = t->tolerates_blocks && kind & MYCEL_TRACE_VOLATILE;
    if (p->block_tracer && !is_excused) p->block_tracer(at, size, writes);
    if (writes && (!p->block_tracer || t->tolerates_blocks)) keep_bytes(p, at, size);
    if (!a->size) return is_program;  // the others' totals have plain accesses in place of atomics
    return kind != MYCEL_TRACE_READ || !a->is_input;
}

static void note_thread_report(struct array_trial *t, const uint8_t *at, uint64_t size, uint32_t kind)
{
    struct trial_reports *p = t->reports;
    t->report_steps += THREAD_RACES_REPORT_STEPS;
    thread_races_note(&p->threads, at, size, kind);
    if (p->threads.count == p->counted_races) return;
    p->counted_races = p->threads.count;
    t->racing_turns = t->finished_blocks + 1;
}

__attribute__((noinline)) static void note_any_report(const uint8_t *at, uint64_t size, uint32_t kind,
                                                      struct array_trial *t)
{
    struct trial_reports *p = t->reports;
    if (!p->until_tick) {
        p->until_tick = t->is_frugal ? HOLDER_TICK_REPORTS : TICK_REPORTS;
        p->tick(t);
    }
    const bool is_access = kind < MYCEL_TRACE_THREAD && size;
    const bool is_global = is_access && !is_shared(p, (uintptr_t)at);
    if (is_global && is_private(t, (uintptr_t)at)) return;
    if (t->samples && is_access) count_access(t, kind);
    if (t->samples && kind == MYCEL_TRACE_THREAD) begin_thread_turn(t, (uint32_t)size);
    if (is_global && !note_global_access(t, at, size, kind)) return;
    note_thread_report(t, at, size, kind);
}

// Most reports are of a thread's own memory, or are reads of an input. They take a short way.
static void note_report(const uint8_t *at, uint64_t size, uint32_t kind)
{
    struct array_trial *t = trial;
    struct trial_reports *p = t->reports;
    if (--p->until_tick && kind <= MYCEL_TRACE_WRITE && !is_shared(p, (uintptr_t)at)) {
        const struct known_array *a = cached_array(p, at);
        const bool reads_input = kind == MYCEL_TRACE_READ && a->is_input && has_all_bytes(a, at, size);
        if (reads_input && !t->samples && (!p->block_tracer || t->tolerates_blocks)) return;
        if (is_private(t, (uintptr_t)at)) return;
    }
    note_any_report(at, size, kind, t);
}

void trial_reports_free(struct trial_reports **memory)
{
    if (*memory) munmap(*memory, sizeof **memory);
    *memory = NULL;
}

bool trial_reports_open(struct array_trial *t, void (*tick)(void *trial))
{
    struct trial_reports *p = *t->memory;
    if (!p) p = mmap(NULL, sizeof *p, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED) return false;
    *t->memory = memset(p, 0, offsetof(struct trial_reports, threads));
    thread_races_reset(&p->threads, t->stacks);
    p->tick = tick;
    p->until_tick = HOLDER_TICK_REPORTS;
    p->block_tracer = kernel_cpu_tracer;
    t->reports = p;
    *block_turn_of(t) = (struct mycel_block_turn){0};
    trial = t;
    kernel_cpu_tracer = note_report;
    return true;
}

void trial_reports_begin_block(struct array_trial *t, const void *frame)
{
    t->reports->frame = frame;
}

void trial_reports_end_block(struct array_trial *t)
{
    note_thread_report(t, NULL, 0, MYCEL_TRACE_BARRIER);
}

// The last write may have faulted, and would do so again.
void trial_reports_undo(struct array_trial *t)
{
    for (struct trial_reports *p = t->reports; p->write_count;) {
        const struct trial_write *w = &p->writes[--p->write_count];
        const uint32_t size = p->write_sizes[p->write_count];
        if (trace_bytes_differ(w->at, w->before, size)) tile_copy_granule(w->at, w->before, size);
    }
}

static void name_place(const struct array_trial *t, const struct thread_race *race, char place[2 * KERNEL_NAME_SIZE])
{
    snprintf(place, 2 * KERNEL_NAME_SIZE, "%s memory",
             is_shared(t->reports, (uintptr_t)race->at) ? "shared" : "global");
    for (uint32_t i = t->op->count; i-- > 0;) {
        const struct mycel_array *a = t->op->written >> i & 1 ? t->op->operands[i].array : NULL;
        if (a && is_within((uintptr_t)race->at, a->memory.bytes, a->memory.size))
            array_operation_place(t->op, i, (uint64_t)(race->at - a->memory.bytes), place);
    }
}

void trial_reports_close(struct array_trial *t)
{
    if (!t->reports) return;
    t->thread_race = t->reports->threads.found;
    if (t->thread_race.at) name_place(t, &t->thread_race, t->thread_place);
    block_turn_of(t)->only_thread = 0;
    if (t->is_frugal) trial_reports_free(t->memory);
    kernel_cpu_tracer = NULL;
    t->reports = NULL;
}
