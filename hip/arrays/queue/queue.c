#include "hip/arrays/queue/queue.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/crew.h"
#include "hip/arrays/queue/progress.h"
#include "client/connection.h"
#include "hip/arrays/queue/widening.h"
#include "client/explain.h"
#include "core/blake2b.h"
#include "core/check.h"
#include "core/pool.h"
#include "hip/user/cpu/race_detector.h"
#include "hip/user/compiler/queued.h"

enum {
    DEPTH = 4096,            // serials; a caller that gets so far ahead waits for ..
    DEPTH_FREED = 512,       // .. so many
    SERIAL_WEIGHT = 4096,    // bytes of an operation that take one more serial
    COPIED_MOST = 64 << 10,  // bytes of a write that doesn't wait
    HASHED_AT_ONCE = 4 << 20,
    CALLER_SPIN_NS = 20000,
};

static pthread_once_t forks_once = PTHREAD_ONCE_INIT;
static uint32_t generation;
static uint32_t trace_flags;
static _Thread_local uint64_t ticket;

// ---- its thread ----

struct array_operation *queue_take(struct mycel_queue *q)
{
    pthread_mutex_lock(&q->lock);
    struct array_operation *ops = q->first;
    q->first = q->last = NULL;
    q->taken = q->submitted;
    pthread_mutex_unlock(&q->lock);
    return ops;
}

void queue_finish(struct mycel_queue *q, uint64_t serial)
{
    if (serial > q->finished) q->finished = serial;
    if (serial < q->awaited) return;
    pthread_mutex_lock(&q->lock);
    q->awaited = UINT64_MAX;
    pthread_mutex_unlock(&q->lock);
    pthread_cond_broadcast(&q->progress);  // a caller that takes this core finds the lock free
}

void queue_append(struct mycel_queue *q, struct array_operation *op)
{
    check(!q->last || op->serial > q->last->serial);  // invariant 1
    op->next = NULL;
    *(q->last ? &q->last->next : &q->first) = op;
    q->last = op;
}

void queue_tell_places(struct mycel_queue *q, char *json)
{
    pthread_mutex_lock(&q->lock);
    free(q->places);
    q->places = json;
    q->wants_places = false;
    pthread_cond_broadcast(&q->progress);
    pthread_mutex_unlock(&q->lock);
}

bool queue_sleep_begin(struct mycel_queue *q, uint64_t taken)
{
    q->sleeps = true;
    if (q->submitted <= taken && !q->is_closed) return true;
    q->sleeps = false;
    return false;
}

void queue_sleep_end(struct mycel_queue *q)
{
    q->sleeps = false;
}

void queue_tell_issued(struct mycel_queue *q, uint64_t serial)
{
    pthread_mutex_lock(&q->lock);
    q->issued = serial;
    pthread_cond_broadcast(&q->progress);
    pthread_mutex_unlock(&q->lock);
}

// ---- waiting ----

int queue_check(const struct mycel_queue *q)
{
    if (q->generation != generation)
        return explain(MYCEL_USAGE, "a forked process can't use its parent's arrays: make new ones");
    return q->is_closed ? explain(MYCEL_USAGE, "the arrays' queue or connection is closed") : MYCEL_OK;
}

bool queue_shares_one_core(const struct mycel_queue *q)
{
    return !q->spins && !q->m && !q->devices;
}

// `needs_end` false: it is enough that the operation is in flight.
static int await(struct mycel_queue *q, uint64_t serial, uint32_t patience_ms, bool needs_end)
{
    if (q->takes_help && (serial < q->submitted || !needs_end))
        queue_decline_help(q);
    else if (q->takes_help && queue_help(q) && !q->failure_count)
        return MYCEL_OK;
    const uint64_t began_ns = array_clock_ns(), until_ns = began_ns + patience_ms * UINT64_C(1000000);
    const struct timespec until = {(time_t)(until_ns / 1000000000), (long)(until_ns % 1000000000)};
    const bool has_free_cpu = q->spins && !q->devices && !q->is_crowded && sched_getcpu() != q->thread_cpu;
    const uint64_t spins_until_ns = has_free_cpu ? began_ns + CALLER_SPIN_NS : 0;
    while (q->finished < serial && array_clock_ns() < spins_until_ns) pool_pause();
    // On one core, a short launch has ended when this returns, and nobody has to be woken.
    if (q->finished < serial && queue_shares_one_core(q)) sched_yield();
    if (q->finished >= serial && !q->failure_count) return MYCEL_OK;
    pthread_mutex_lock(&q->lock);
    for (int late = 0; !late && q->finished < serial && (needs_end || q->issued < serial);) {
        const uint64_t others = q->awaited;
        if (needs_end) q->awaited = MIN(others, serial);
        if (q->finished >= serial) {
            q->awaited = others;  // or a GPU would be awaited for nobody
            break;
        }
        if (q->devices && q->sleeps) (void)eventfd_write(q->wake, 1);
        if (needs_end && queue_poll_gpu(q, serial, began_ns)) continue;
        late = patience_ms ? pthread_cond_timedwait(&q->progress, &q->lock, &until)
                           : pthread_cond_wait(&q->progress, &q->lock);
    }
    ticket = serial;
    const bool is_enough = !needs_end && q->issued >= serial;
    const int if_unfinished = is_enough ? MYCEL_OK : MYCEL_PENDING;
    const int err = q->finished >= serial ? queue_result_of(q, serial) : if_unfinished;
    pthread_mutex_unlock(&q->lock);
    return err;
}

int queue_await_room(struct mycel_queue *q)
{
    const uint64_t serial = q->submitted;
    const bool is_full = serial > q->finished + DEPTH && !queue_is_inherited(q);
    return is_full ? await(q, serial - DEPTH + DEPTH_FREED, q->patience_ms, true) : MYCEL_OK;
}

void mycel_queue_patience(struct mycel_queue *q, uint32_t ms)
{
    q->patience_ms = ms;
}

uint64_t mycel_queue_ticket(void)
{
    return ticket;
}

int mycel_queue_await(struct mycel_queue *q, uint64_t serial)
{
    return await(q, serial, q->patience_ms, true);
}

int mycel_queue_wait(struct mycel_queue *q)
{
    int err = q ? queue_check(q) : explain(MYCEL_USAGE, "mycel_queue_wait needs a queue");
    if (err) return err;
    pthread_mutex_lock(&q->lock);
    const uint64_t serial = q->submitted;
    const bool is_idle = q->finished >= serial;
    if (q->is_unreported) err = queue_report(q, q->failure_count - 1);
    pthread_mutex_unlock(&q->lock);
    if (is_idle && q->takes_help) (void)queue_help(q);  // it counts as a wait
    return err || is_idle ? err : await(q, serial, q->patience_ms, true);
}

void mycel_queue_places(struct mycel_queue *q, char *json, size_t size)
{
    if (size) *json = 0;
    if (q->generation != generation) return;
    pthread_mutex_lock(&q->lock);
    q->wants_places = q->m;
    if (q->m) (void)eventfd_write(q->wake, 1);
    while (q->wants_places && !q->is_closed) pthread_cond_wait(&q->progress, &q->lock);
    if (q->devices)
        array_devices_describe(q->devices, json, size);
    else if (q->engine)
        snprintf(json, size, "{\"holders\":[{\"cores\":%u,\"share\":1,\"bytes\":%llu}]}",
                 array_cores_count(array_engine_cores(q->engine)), (unsigned long long)q->bytes);
    else
        snprintf(json, size, "%s", q->places ? q->places : "{\"holders\":[]}");
    queue_add_on_cores(q, json, size);
    pthread_mutex_unlock(&q->lock);
}

void mycel_queue_cancel(struct mycel_queue *q)
{
    if (!q || q->generation != generation) return;
    const int error = errno;
    q->cancelled = q->submitted;
    if (q->engine) array_cores_interrupt(array_engine_cores(q->engine));
    if (q->m) mycel_cancel(q->m);
    (void)eventfd_write(q->wake, 1);
    errno = error;
}

// ---- submitting ----

// With the lock.
static int check_arrays(const struct mycel_queue *q, struct array_operation *op)
{
    const bool writes_all = op->kind != ARRAY_LAUNCH && op->written && op->size == op->operands->array->memory.size;
    const bool replaces = writes_all && (op->kind != ARRAY_COPY || op->operands[1].array != op->operands->array);
    for (uint32_t i = 0; i < op->count; i++) {
        const struct mycel_array *a = op->operands[i].array ? op->operands[i].array : op->operands[i].target;
        if (a && a->queue != q)
            return explain(MYCEL_USAGE, "the arrays of a launch or a copy must belong to one queue or connection");
        if (a && a->is_invalid && (i || !replaces))
            return explain(MYCEL_FAULT, "%s is invalid until it is written whole, since %s",
                           op->code ? op->code->bundle.signature.parameters[i].name : "the array",
                           a->cause ? a->cause : "an operation failed");
    }
    op->revives = replaces && op->operands->array->is_invalid;
    if (replaces) op->operands->array->is_invalid = false;
    return MYCEL_OK;
}

static void note_change(struct mycel_array *a, struct kernel_range r)
{
    a->changed_begin = a->changed_end ? MIN(a->changed_begin, r.begin) : r.begin;
    a->changed_end = MAX(a->changed_end, r.end);
}

static void note_changes(const struct array_operation *op)
{
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_operand *o = &op->operands[i];
        if (o->target) note_change(o->target, array_target_range(op, i));
        if (!o->array || !(op->written >> i & 1)) continue;
        check(!o->array->is_invalid);  // invariant 3
        const uint64_t begin = op->code ? 0 : o->number;
        note_change(o->array, (struct kernel_range){begin, op->code ? o->array->memory.size : begin + op->size});
    }
}

// Takes over the operation. `waits`: until it has run.
static int submit(struct mycel_queue *q, struct array_operation *op, bool waits, uint32_t patience_ms)
{
    const bool never_fails = op->kind >= ARRAY_ADMIT;
    const bool needs_end = !waits || !q->devices || op->kind == ARRAY_READ || op->has_totals;
    const bool issues = queue_begin_issue(q, op);
    op->is_issue_awaited = !needs_end;
    pthread_mutex_lock(&q->lock);
    int err = MYCEL_OK;
    if (!never_fails) err = q->is_unreported ? queue_report(q, q->failure_count - 1) : check_arrays(q, op);
    if (!err && q->is_closed) err = never_fails ? MYCEL_USAGE : queue_check(q);
    const uint64_t serial = op->serial = q->submitted + 1 + op->weight / SERIAL_WEIGHT;
    const bool is_full = !never_fails && serial > q->finished + DEPTH;
    const uint64_t for_room = is_full ? serial - DEPTH + DEPTH_FREED : 0;
    const uint64_t awaited = op->awaited = waits ? serial : for_room;
    const bool is_repeated = op->flags & ARRAY_CORES_ONLY;  // after a GPU has declined it
    if (!err && op->kind == ARRAY_LAUNCH && !op->is_part) op->launch = op->code->queued += !is_repeated;
    if (!err && op->kind == ARRAY_LAUNCH && q->takes_help && !q->first_launch_ns) q->first_launch_ns = array_clock_ns();
    if (!err && q->takes_help && op->launch == 1) q->untried_serial = serial;
    const bool is_taken = !err && issues && !q->first;
    if (!err) note_changes(op);
    if (!err && !is_taken) queue_append(q, op);
    atomic_store_explicit(&q->caller_cpu, sched_getcpu(), memory_order_relaxed);
    if (is_taken) q->taken = serial;  // first, so that the queue's thread never sees it wait
    if (!err) q->submitted = serial;
    pthread_mutex_unlock(&q->lock);
    const bool is_issued = issues && queue_end_issue(q, is_taken ? op : NULL);
    if (err) {
        array_operation_free(op);
        return err;
    }
    if (!is_issued && q->sleeps && atomic_exchange(&q->sleeps, false)) (void)eventfd_write(q->wake, 1);
    if (is_issued && !needs_end) return MYCEL_OK;
    return awaited ? await(q, awaited, patience_ms, needs_end) : MYCEL_OK;
}

static void take_targets(struct array_operation *op, const struct mycel_value *targets)
{
    for (uint32_t i = 0; i < op->count; i++) {
        struct array_operand *o = &op->operands[i];
        if (o->kind < MYCEL_VALUE_SUM) continue;
        o->target = array_hold(targets[i].pointer);
        o->target_offset = targets[i].number;
        o->data = NULL;
        op->has_targets = true;
        check(array_target_range(op, i).end <= o->target->memory.size);
    }
}

int queue_call(struct mycel_queue *q, const struct mycel_call *call, const struct mycel_value *targets,
               bool *needs_cores)
{
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    if (!q || !call || !call->code || call->code->queue != q)
        return explain(MYCEL_USAGE, "mycel_queue_call needs a queue, and a call of one of its kernels");
    int err = queue_check(q);
    if (err) return err;
    if ((err = array_launch_new(call, &op, why))) return explain((enum mycel_error)err, "%s", why);
    op->flags |= trace_flags | (needs_cores ? ARRAY_GPU_ONLY : 0);
    op->data = needs_cores;
    queue_widen_grid(q, op);
    if (targets) take_targets(op, targets);
    return submit(q, op, (op->has_totals && !op->has_targets) || needs_cores, needs_cores ? 0 : q->patience_ms);
}

int queue_run_launch(struct mycel_queue *q, struct array_operation *op)
{
    op->flags |= trace_flags;
    return submit(q, op, true, 0);
}

int mycel_queue_call(struct mycel_queue *q, const struct mycel_call *call)
{
    return queue_call(q, call, NULL, NULL);
}

int mycel_queue_finish_audits(struct mycel_queue *q)
{
    const int err = q ? queue_check(q) : explain(MYCEL_USAGE, "mycel_queue_finish_audits needs a queue");
    if (err || !crew_has_audits(q->crew)) return err;
    struct array_operation *op = array_operation_new(ARRAY_RESERVE, 0, 0);
    if (!op) return explain(MYCEL_NO_MEMORY, "out of memory");
    op->concludes = true;
    return submit(q, op, true, q->patience_ms);
}

int queue_mark(struct mycel_queue *q, double *ms, void *freed)
{
    struct array_operation *op = array_operation_new(ARRAY_MARK, 0, 0);
    if (!op) return explain(MYCEL_NO_MEMORY, "out of memory");
    op->data = ms;
    op->copy = freed;
    return submit(q, op, false, 0);
}

struct transfer {
    enum array_operation_kind kind;
    struct array_operand to, from;
    size_t size;
    void *data;
    int byte;
    bool is_patient, returns_at_once;
};

static int submit_transfer(struct transfer t)
{
    const bool has_data = t.kind == ARRAY_WRITE || t.kind == ARRAY_READ;
    const bool is_copied = t.kind == ARRAY_WRITE && t.size <= COPIED_MOST;
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    const bool lacks_data = has_data && t.size && !t.data;
    if (!t.to.array || (t.kind == ARRAY_COPY && !t.from.array) || lacks_data)
        return explain(MYCEL_USAGE, "an array or its data is missing");
    struct mycel_queue *q = t.to.array->queue;
    int err = queue_check(q);
    if (err) return err;
    err = array_transfer_new(t.kind, t.to, t.from.array ? &t.from : NULL, t.size, is_copied ? t.size : 0, &op, why);
    if (err) return explain((enum mycel_error)err, "%s", why);
    op->byte = (uint8_t)t.byte;
    if (is_copied && t.size) memcpy(op->room, t.data, t.size);
    if (!is_copied) op->data = t.data;
    return submit(q, op, has_data && !is_copied && !t.returns_at_once, t.is_patient ? 0 : q->patience_ms);
}

int mycel_array_write(struct mycel_array *a, size_t offset, const void *data, size_t bytes)
{
    return submit_transfer((struct transfer){
        .kind = ARRAY_WRITE, .to = {.array = a, .number = offset}, .size = bytes, .data = (void *)(uintptr_t)data});
}

int mycel_array_read(struct mycel_array *a, size_t offset, void *data, size_t bytes)
{
    return submit_transfer(
        (struct transfer){.kind = ARRAY_READ, .to = {.array = a, .number = offset}, .size = bytes, .data = data});
}

int queue_transfer_later(enum array_operation_kind kind, struct mycel_array *a, size_t offset, void *data, size_t bytes)
{
    return submit_transfer((struct transfer){
        .kind = kind, .to = {.array = a, .number = offset}, .size = bytes, .data = data, .returns_at_once = true});
}

int mycel_array_fill(struct mycel_array *a, size_t offset, int byte, size_t bytes)
{
    return submit_transfer(
        (struct transfer){.kind = ARRAY_FILL, .to = {.array = a, .number = offset}, .size = bytes, .byte = byte});
}

int mycel_array_copy(struct mycel_array *to, size_t to_offset, struct mycel_array *from, size_t from_offset,
                     size_t bytes)
{
    return submit_transfer((struct transfer){.kind = ARRAY_COPY,
                                             .to = {.array = to, .number = to_offset},
                                             .from = {.array = from, .number = from_offset},
                                             .size = bytes});
}

int mycel_array_hash(struct mycel_array *a, uint32_t float_bytes, uint8_t hash[32])
{
    const bool has_odd_floats = float_bytes && float_bytes != 4 && float_bytes != 8;
    if (!a || !hash || has_odd_floats)
        return explain(MYCEL_USAGE, "mycel_array_hash needs an array, floats of 0, 4 or 8 bytes, and room for a hash");
    struct blake2b state = blake2b_begin();
    void *piece = malloc(HASHED_AT_ONCE);
    int err = piece ? MYCEL_OK : explain(MYCEL_NO_MEMORY, "out of memory");
    for (uint64_t at = 0; !err && at < a->memory.size; at += HASHED_AT_ONCE) {
        const size_t size = MIN(HASHED_AT_ONCE, a->memory.size - at);
        err = submit_transfer((struct transfer){
            .kind = ARRAY_READ, .to = {.array = a, .number = at}, .size = size, .data = piece, .is_patient = true});
        if (!err && float_bytes) kernel_nans_make_canonical(float_bytes == 4 ? KERNEL_F32 : KERNEL_F64, piece, size);
        if (!err) blake2b_add(&state, piece, size);
    }
    blake2b_end(&state, hash);
    free(piece);
    return err;
}

// ---- opening and closing ----

void queue_release(struct mycel_queue *q)
{
    if (--q->users) return;
    crew_close(q->crew);
    progress_close(q->line);
    array_devices_close(q->devices);
    array_engine_close(q->engine);
    mycel_close(q->m);
    queue_forget_warnings(q);
    free(q->places);
    if (q->wake >= 0) close(q->wake);
    pthread_cond_destroy(&q->progress);
    pthread_mutex_destroy(&q->lock);
    pthread_mutex_destroy(&q->turn);
    free(q);
}

// An ADMIT or FORGET. False: no memory; without a FORGET, holders keep the thing until the queue is closed.
bool queue_announce(struct mycel_queue *q, enum array_operation_kind kind, struct mycel_array *a,
                    struct mycel_code *code)
{
    struct array_operation *op = array_operation_new(kind, a ? 1 : 0, 0);
    if (!op) return false;
    if (a) op->operands[0] = (struct array_operand){.kind = MYCEL_VALUE_ARRAY, .array = array_hold(a)};
    if ((op->code = code)) code->users++;
    (void)submit(q, op, false, 0);
    return true;
}

int queue_reserve(struct mycel_queue *q, uint64_t bytes)
{
    if (bytes < q->capacity) return MYCEL_OK;
    if (!q->m)
        return explain(MYCEL_LIMIT, "the arrays need %llu MiB, but this machine has %llu MiB of memory",
                       (unsigned long long)(bytes >> 20), (unsigned long long)(q->capacity >> 20));
    struct array_operation *op = array_operation_new(ARRAY_RESERVE, 0, 0);
    if (!op) return explain(MYCEL_NO_MEMORY, "out of memory");
    op->size = bytes;
    return submit(q, op, true, 0);
}

bool queue_is_inherited(const struct mycel_queue *q)
{
    return q->generation != generation;
}

int mycel_code_open(struct mycel_queue *q, const void *bundle, size_t bytes, struct mycel_code **out)
{
    if (!q || !bundle || !out) return explain(MYCEL_USAGE, "mycel_code_open needs a queue, a bundle and a place");
    const int unusable = queue_check(q);
    if (unusable) return unusable;
    const enum core_err err = array_code_new((struct slice){bundle, bytes}, out);
    if (err == CORE_ERR_NO_MEMORY) return explain(MYCEL_NO_MEMORY, "out of memory for a kernel");
    if (err) return explain(MYCEL_UNSUPPORTED, "invalid bundle: was the kernel compiled by another release of mycel?");
    if ((*out)->traits & KERNEL_TRAIT_NATIVE && crew_has_audits(q->crew)) {
        array_code_release(*out);
        *out = NULL;
        return explain(MYCEL_USAGE, "MYCEL_AUDITS can't compare a native kernel, whose bits depend on the device: "
                                    "build it without --native or native=True");
    }
    (*out)->queue = q;
    (*out)->opens = 1;
    q->users++;
    return MYCEL_OK;
}

void mycel_code_close(struct mycel_code *code)
{
    if (!code || code->queue->generation != generation || --code->opens) return;
    struct mycel_queue *q = code->queue;
    if (q->m || q->devices) (void)queue_announce(q, ARRAY_FORGET, NULL, code);
    array_code_release(code);
    queue_release(q);
}

static void count_fork(void)
{
    generation++;
}

static void prepare_process(void)
{
    const char *races = getenv("MYCEL_RACES");
    if (races && strcmp(races, "all") == 0) trace_flags = ARRAY_TRACE_ALL;
    if (!kernel_races_are_sought()) trace_flags = MYCEL_CALL_UNTRACED;
    (void)pthread_atfork(NULL, NULL, count_fork);
}

static struct mycel_array *find_near(void *queue, uintptr_t address)
{
    struct mycel_queue *q = queue;
    pthread_mutex_lock(&q->lock);
    struct mycel_array *a = q->arrays;
    while (a && !array_memory_is_near(&a->memory, address)) a = a->next;
    pthread_mutex_unlock(&q->lock);
    return a;
}

static int start_queue(struct mycel_queue *q, const struct mycel *m)
{
    cpu_set_t cores;
    if (q->wake < 0) return explain(MYCEL_IO, "cannot open a descriptor: %s", strerror(errno));
    const int err = m ? mycel_open(&q->m, m->home) : MYCEL_OK;
    if (err) return err;
    if (m && !(q->crew = crew_open(q))) return MYCEL_USAGE;
    if (!m && !(q->engine = array_engine_open((struct array_engine_hooks){
                    .context = q, .near = find_near, .warn = queue_warn, .writers = queue_find_writers})))
        return explain(MYCEL_NO_MEMORY, "out of memory");
    char why[ARRAY_WHY_SIZE];
    const int lack = m ? MYCEL_OK : array_choice_open(&q->choice, q->engine, &q->devices, why);
    if (lack) return explain((enum mycel_error)lack, "%s", why);
    if (!m) queue_warn_of_missing_audits();
    if (!m && !q->devices) array_cores_place(array_engine_cores(q->engine));
    q->line = progress_open(m ? NULL : array_engine_cores(q->engine));
    q->spins = !m && !sched_getaffinity(0, sizeof cores, &cores) && CPU_COUNT(&cores) > 1;
    q->capacity = m ? 0 : (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)getpagesize();
    if (array_thread_start(&q->thread, m ? crew_lead : queue_run_here, m ? (void *)q->crew : q)) return MYCEL_OK;
    return explain(MYCEL_NO_MEMORY, "cannot start a thread");
}

int mycel_queue_open(struct mycel *m, struct mycel_queue **out)
{
    pthread_condattr_t monotonic;
    if (!out) return explain(MYCEL_USAGE, "mycel_queue_open needs a place for the queue");
    struct mycel_queue *q = *out = aligned_alloc(_Alignof(struct mycel_queue), sizeof *q);
    if (!q) return explain(MYCEL_NO_MEMORY, "out of memory");
    pthread_once(&forks_once, prepare_process);
    *q = (struct mycel_queue){.wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                              .generation = generation,
                              .users = 1,
                              .awaited = UINT64_MAX,
                              .turn = PTHREAD_MUTEX_INITIALIZER,
                              .lock = PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP};
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&q->progress, &monotonic);
    pthread_condattr_destroy(&monotonic);
    const int err = start_queue(q, m);
    if (!err) evacuation_register(q);
    if (err) {
        queue_release(q);
        *out = NULL;
    }
    return err;
}

void mycel_queue_close(struct mycel_queue *q)
{
    if (!q || q->generation != generation) return;
    evacuation_unregister(q);
    pthread_mutex_lock(&q->lock);
    check(!q->is_closed);
    q->is_closed = true;
    pthread_mutex_unlock(&q->lock);
    mycel_queue_cancel(q);
    pthread_join(q->thread, NULL);
    queue_fail(q, NULL, QUEUE_INVALIDATES, MYCEL_CANCELLED, "its queue was closed");
    for (struct array_operation *op = queue_take(q), *next; op; op = next) {
        next = op->next;
        array_operation_free(op);
    }
    queue_forget_codes(q);
    queue_release(q);
}
