// The thread of a queue without a peer (queue.h). It runs each operation to its end, or leaves it in flight on a GPU
// (devices.h). Those in flight finish when somebody waits for one, or when a later one can't join them.
// A caller that helps runs the same code.
#include <poll.h>
#include <sched.h>
#include <sys/eventfd.h>

#include "hip/arrays/common/totals.h"
#include "hip/arrays/cores/placement.h"
#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/progress.h"
#include "hip/arrays/queue/queue.h"
#include "hip/arrays/queue/staying.h"
#include "core/check.h"
#include "core/pool.h"

enum {
    THREAD_SPIN_NS = 100000,
    PROMPT_NS = 100000,  // from a launch to its wait, in which a program does little else
    PROMPT_WAITS = 8,    // after which the queue's thread leaves the operations to the caller ..
    DEFERRAL_MS = 1,     // .. for so long
    OWN_ISSUES = 64,     // operations behind a wait that a caller puts in flight itself
};

static _Thread_local const struct mycel_queue *helped;  // whose turn this caller has, beside a GPU

static bool is_awaited(const struct mycel_queue *q)
{
    const uint64_t last = q->flight.serial;
    return last && q->awaited <= last;
}

static bool has_work(const struct mycel_queue *q)
{
    const uint64_t submitted = q->submitted;
    return q->taken < submitted || is_awaited(q) || evacuation_is_due(q);
}

static bool defers(const struct mycel_queue *q)
{
    return q->prompt_waits >= PROMPT_WAITS;
}

static void await_work(struct mycel_queue *q)
{
    const int cpu = sched_getcpu();
    atomic_store_explicit(&q->thread_cpu, cpu, memory_order_relaxed);
    const uint64_t until_ns = q->spins && !defers(q) && cpu != q->caller_cpu ? array_clock_ns() + THREAD_SPIN_NS : 0;
    eventfd_t count;
    while (!has_work(q) && array_clock_ns() < until_ns) pool_pause();
    if (has_work(q) || !queue_sleep_begin(q, q->taken)) return;
    if (!has_work(q)) (void)poll(&(struct pollfd){.fd = q->wake, .events = POLLIN}, 1, -1);
    queue_sleep_end(q);
    (void)eventfd_read(q->wake, &count);
}

// Returns when an operation has waited for the caller in vain, when none comes any more, or when it is woken.
static void defer_to_caller(struct mycel_queue *q)
{
    eventfd_t count;
    while (defers(q)) {
        const uint64_t before = q->submitted;
        const bool is_woken = poll(&(struct pollfd){.fd = q->wake, .events = POLLIN}, 1, DEFERRAL_MS);
        if (is_woken) (void)eventfd_read(q->wake, &count);
        if (is_woken || q->taken < before || q->submitted == before) return;
    }
}

static void retire(struct mycel_queue *q, struct array_operation *op)
{
    const uint64_t serial = op->serial;
    array_operation_free(op);
    queue_finish(q, serial);
}

static void announce_launch(struct mycel_queue *q, const struct array_operation *op)
{
    char devices[PROGRESS_DEVICES_SIZE] = "cpu";
    if (q->devices) array_devices_name_plan(q->devices, devices, sizeof devices);
    progress_note(q->line, op, devices, -1, -1);
}

// A wait for several launches can't tell which one runs. NULL: it hasn't exactly one.
static const struct array_operation *find_only_launch(const struct array_operation *flight)
{
    const struct array_operation *found = NULL;
    for (const struct array_operation *op = flight; op; op = op->next) {
        if (op->kind == ARRAY_LAUNCH && found) return NULL;
        if (op->kind == ARRAY_LAUNCH) found = op;
    }
    return found;
}

// False: one of them has failed, and has taken `rest` with it.
static bool settle(struct mycel_queue *q, struct array_operation *rest)
{
    struct array_gpu_failure failure;
    struct queue_flight *f = &q->flight;
    struct array_operation *op = f->first;
    if (!op) return true;
    f->serial = 0;
    const struct array_operation *shown = q->line ? find_only_launch(op) : NULL;
    if (shown) announce_launch(q, shown);
    array_devices_settle(q->devices, &failure);
    if (shown) progress_end(q->line);
    for (struct array_operation *next; op && !(failure.err && op == failure.op); op = next) {
        next = op->next;
        retire(q, op);
    }
    if (failure.err) {
        f->last->next = rest;
        queue_fail(q, op, QUEUE_INVALIDATES, failure.err, failure.why);
    }
    f->first = f->last = NULL;
    return !failure.err;
}

static bool join_flight(struct mycel_queue *q, struct array_operation *op)
{
    struct queue_flight *f = &q->flight;
    if (!q->devices || op->serial <= q->cancelled || !array_devices_queue(q->devices, op)) return false;
    array_operation_count(op, 0);
    op->next = NULL;
    *(f->first ? &f->last->next : &f->first) = op;
    f->last = op;
    f->serial = op->serial;
    return true;
}

// Tallies may use other cores, and only don't if that is slower.
static void note_lone_core(struct mycel_queue *q, const struct array_operation *op, uint64_t took_ns)
{
    const bool has_idle_cores = op->code->width == 1 && array_cores_count(array_engine_cores(q->engine)) > 1;
    const bool must_stay = op->flags & MYCEL_CALL_SERIAL && !op->tallies && op->blocks > 1;
    if (has_idle_cores && must_stay && staying_is_due(op, took_ns)) staying_warn(q, op, NULL);
}

static int run_operation(struct mycel_queue *q, const struct array_operation *op, struct array_outcome *out)
{
    struct kernel_launch l;
    if (op->kind == ARRAY_FORGET && q->devices)
        array_devices_forget(q->devices, op->count ? op->operands->array : NULL, op->code);
    if (op->kind == ARRAY_ADMIT) array_devices_admit(q->devices, op->operands->array, true);
    if (op->kind == ARRAY_MARK && op->data) *(double *)op->data = 1e-6 * (double)array_clock_ns();
    if (op->kind >= ARRAY_MARK) return MYCEL_OK;
    if (op->serial <= q->cancelled) array_cores_interrupt(array_engine_cores(q->engine));
    if (q->line && op->code) announce_launch(q, op);
    const int err = q->devices ? array_devices_run(q->devices, op, op->first_block, op->blocks, out)
                               : array_engine_run(q->engine, op, op->first_block, op->blocks, out);
    if (op->code) {
        progress_end(q->line);
        const bool had_all_cores = op->code->width == array_cores_count(array_engine_cores(q->engine));
        atomic_store_explicit(&q->is_crowded, had_all_cores, memory_order_relaxed);
        if (!err && !q->devices) note_lone_core(q, op, out->took_ns);
    }
    const bool is_declined = op->flags & ARRAY_GPU_ONLY && *(bool *)op->data;
    // Most of a GPU's copies stay in flight, and so have no time.
    if (!err && !is_declined) array_operation_count(op, q->devices ? out->kernel_ns : out->took_ns);
    if (err || !op->has_totals || is_declined) return err;
    if (op->has_targets) return array_devices_merge(q->devices, op, out);
    array_launch_describe(op, &l);
    array_totals_deliver(op, &l, out->totals.data);
    return MYCEL_OK;
}

// The cores copy a write's bytes from the caller's memory, which may be invalid.
static bool joins_without_cores(const struct array_operation *op)
{
    return op->kind != ARRAY_WRITE || op->data == op->room;
}

// The program may have set handlers before it submitted an operation. Those in flight don't pay for the system calls.
static void claim_signals_once(bool *has_claimed)
{
    if (!*has_claimed) array_cores_claim_signals();
    *has_claimed = true;
}

// False: it or an earlier one has failed, and has taken all later ones with it.
static bool take_operation(struct mycel_queue *q, struct array_operation *op, bool *has_claimed)
{
    struct array_outcome out;
    array_cores_resume(array_engine_cores(q->engine));
    if (!joins_without_cores(op)) claim_signals_once(has_claimed);
    if (join_flight(q, op)) return true;
    const bool may_join_next = q->flight.first;
    if (!settle(q, op)) return false;
    if (may_join_next && join_flight(q, op)) return true;
    if (op->kind < ARRAY_MARK) claim_signals_once(has_claimed);
    const int err = run_operation(q, op, &out);
    if (err)
        queue_fail(q, op, QUEUE_INVALIDATES, err, out.why);
    else
        retire(q, op);
    return !err;
}

// Arrays that are about to be forgotten needn't be saved. False: as for settle.
static bool evacuate_if_due(struct mycel_queue *q, struct array_operation *rest)
{
    if (!evacuation_is_due(q) || (rest && rest->kind == ARRAY_FORGET)) return true;
    const bool has_settled = settle(q, rest);
    evacuation_run(q);
    return has_settled;
}

// With the turn.
static void take_operations(struct mycel_queue *q)
{
    struct array_operation *op = queue_take(q);
    bool has_claimed = false;
    for (;;) {
        const bool has_failed = is_awaited(q) && !settle(q, op);
        if (has_failed || !evacuate_if_due(q, op) || !op) break;
        struct array_operation *next = op->next;
        const uint64_t issued = op->is_issue_awaited ? op->serial : 0;
        if (!take_operation(q, op, &has_claimed)) break;
        if (issued) queue_tell_issued(q, issued);
        op = next;
    }
}

// A thread of this class doesn't take the processor from the one that wakes it. So a caller on the same core submits
// many launches in one turn, and not each with two changes of threads.
static void yield_to_callers(void)
{
    if (sched_getscheduler(0) == SCHED_OTHER) (void)sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0});
}

void queue_run_here(void *queue)
{
    struct mycel_queue *q = queue;
    array_placement_bind(array_cores_placement(array_engine_cores(q->engine)), 0);
    if (queue_shares_one_core(q)) yield_to_callers();
    while (!q->is_closed) {
        await_work(q);
        defer_to_caller(q);
        if (!has_work(q)) continue;
        pthread_mutex_lock(&q->turn);
        take_operations(q);
        pthread_mutex_unlock(&q->turn);
    }
    (void)settle(q, NULL);
}

// The flight is settled only for `awaited`, which another caller's wait may reset.
bool queue_poll_gpu(struct mycel_queue *q, uint64_t serial, uint64_t began_ns)
{
    const uint64_t until_ns = began_ns + ARRAY_GPU_POLL_US * UINT64_C(1000);
    if (!q->devices || !array_devices_are_one_gpu(q->devices)) return false;
    if (!q->spins || sched_getcpu() == q->thread_cpu || array_clock_ns() >= until_ns) return false;
    pthread_mutex_unlock(&q->lock);
    while (q->finished < serial && q->awaited <= serial && array_clock_ns() < until_ns) pool_pause();
    pthread_mutex_lock(&q->lock);
    return true;
}

// ---- a caller that helps ----

static void take_as_caller(void *queue)
{
    take_operations(queue);
    array_cores_release_thread();
}

bool queue_has_turn(const struct mycel_queue *q)
{
    return helped == q;
}

static void return_turn(struct mycel_queue *q)
{
    helped = NULL;
    pthread_mutex_unlock(&q->turn);
    if (is_awaited(q)) (void)eventfd_write(q->wake, 1);  // by another caller, who may have found no flight
}

// Only while no operation waits, since those might need the cores. Once all have finished, the queue's thread is about
// to give the turn up, but may have lost its core to the caller that it has woken.
static bool borrow_turn(struct mycel_queue *q)
{
    if (q->taken < q->submitted || !array_devices_are_one_gpu(q->devices)) return false;
    if (q->finished >= q->submitted ? pthread_mutex_lock(&q->turn) : pthread_mutex_trylock(&q->turn)) return false;
    helped = q;
    return true;
}

bool queue_begin_issue(struct mycel_queue *q, const struct array_operation *op)
{
    if (!q->takes_help || !q->devices || queue_is_inherited(q) || !joins_without_cores(op)) return false;
    return q->unawaited++ < OWN_ISSUES && borrow_turn(q);
}

struct issue {
    struct mycel_queue *queue;
    struct array_operation *op;  // NULL: it is in flight
};

static void issue_as_caller(void *context)
{
    struct issue *i = context;
    if (join_flight(i->queue, i->op)) i->op = NULL;
}

static void put_back(struct mycel_queue *q, struct array_operation *op)
{
    pthread_mutex_lock(&q->lock);
    if (!(op->next = q->first)) q->last = op;
    q->first = op;
    q->taken = op->serial - 1;
    pthread_mutex_unlock(&q->lock);
}

bool queue_end_issue(struct mycel_queue *q, struct array_operation *op)
{
    struct issue issue = {q, op};
    check(helped == q);  // invariant 4
    if (op) array_thread_borrow_briefly(issue_as_caller, &issue);
    if (issue.op) put_back(q, op);
    return_turn(q);
    return op && !issue.op;
}

static void settle_as_caller(void *queue)
{
    (void)settle(queue, NULL);
}

static bool help_beside_gpu(struct mycel_queue *q)
{
    const uint64_t serial = q->submitted;
    q->unawaited = 0;
    if (!q->flight.serial || !borrow_turn(q)) return false;
    array_thread_borrow_briefly(settle_as_caller, q);
    return_turn(q);
    if (q->taken < q->submitted) (void)eventfd_write(q->wake, 1);  // a failure has left some
    return q->finished >= serial;
}

void queue_decline_help(struct mycel_queue *q)
{
    if (!defers(q)) return;
    q->prompt_waits = 0;
    (void)eventfd_write(q->wake, 1);
}

static void count_wait(struct mycel_queue *q)
{
    if (!q->first_launch_ns) return;
    if (array_clock_ns() - q->first_launch_ns > PROMPT_NS)
        q->prompt_waits = 0;
    else if (!defers(q))
        q->prompt_waits++;
    q->first_launch_ns = 0;
}

bool queue_help(struct mycel_queue *q)
{
    if (q->devices) return help_beside_gpu(q);
    if (!q->first_launch_ns && q->taken == q->submitted) return false;
    if (q->finished < q->untried_serial || !array_thread_can_be_borrowed()) {
        queue_decline_help(q);
        return false;
    }
    const bool helps = q->taken < q->submitted && !pthread_mutex_trylock(&q->turn);
    if (!helps && q->taken < q->submitted) queue_decline_help(q);
    count_wait(q);
    if (!helps) return false;
    array_thread_borrow(take_as_caller, q);
    pthread_mutex_unlock(&q->turn);
    if (q->taken < q->submitted) (void)eventfd_write(q->wake, 1);  // a failure has left some
    return true;
}
