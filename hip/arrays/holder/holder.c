#include "hip/arrays/holder/holder.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/holder/holding.h"
#include "core/holder_capacity.h"

enum { READ_SIZE = 256 << 10, NOTE_NS = 500000000, MS = 1000000 };
enum { SPARE_PART = 32 };  // of the lent memory, for copies of arrays with atomics; the arrays leave a tenth

struct holder {
    int calls, answers, wake;
    struct array_engine *engine;
    struct array_stream in;  // the reading thread's
    pthread_mutex_t lock;    // of all that follows
    pthread_cond_t news;
    struct array_holding holding;
    uint64_t due_ns, noted_ns, noted_bytes, waited_ns;
    bool is_stopping, has_ended;
    bool awaits_pipe;  // the reading thread does
    const char *failure;
};

// ---- with the lock ----

static void end(struct holder *h, const char *failure)
{
    if (!h->has_ended) h->failure = failure;
    h->has_ended = true;
    (void)eventfd_write(h->wake, 1);
    pthread_cond_broadcast(&h->news);
}

static void note_arrays(struct holder *h, uint64_t now_ns)
{
    uint8_t bytes[12];
    struct writer w = writer_over(bytes, sizeof bytes);
    const uint64_t held = h->holding.owned + h->holding.cached;
    const bool goes_to_sleep = h->holding.is_marked || !h->holding.neighbours;
    if (held == h->noted_bytes || (now_ns < h->noted_ns + NOTE_NS && !goes_to_sleep)) return;
    write_u32(&w, h->holding.array_count);
    write_u64(&w, h->noted_bytes = held);
    array_stream_frame(&h->holding.out, WARM_NOTE, (struct slice){bytes, w.size});
    h->noted_ns = now_ns;
}

// True: the pipe has made room in a stream that was full.
static bool flush(struct holder *h)
{
    struct array_stream *out = &h->holding.out;
    const bool was_full = array_stream_is_full(out);
    const struct slice pending = array_stream_pending(out);
    if (h->holding.failure) end(h, h->holding.failure);
    const ssize_t n = pending.size && !h->has_ended ? write(h->answers, pending.data, pending.size) : 0;
    if (n > 0) array_stream_take(out, (size_t)n);
    if (n < 0 && errno != EINTR && errno != EAGAIN) end(h, NULL);
    if (array_stream_pending(out).size && !h->awaits_pipe) h->awaits_pipe = !eventfd_write(h->wake, 1);
    return was_full && !array_stream_is_full(out);
}

static void advance(struct holder *h)
{
    do {
        const uint64_t now_ns = array_clock_ns();
        h->due_ns = array_holding_advance(&h->holding, now_ns);
        note_arrays(h, now_ns);
    } while (flush(h) || (h->holding.is_digesting && !h->has_ended));
}

// False: no more messages will come for this work.
static bool await_message(struct holder *h)
{
    const uint64_t began_ns = array_clock_ns();
    array_holding_count_time(&h->holding, began_ns);
    (void)flush(h);
    if (h->is_stopping || h->has_ended) return false;
    pthread_cond_wait(&h->news, &h->lock);
    h->waited_ns += array_clock_ns() - began_ns;
    return true;
}

// ---- hooks of the engines ----

static bool trap(void *context, uintptr_t address)
{
    struct holder *h = context;
    enum array_trap_answer answer;
    pthread_mutex_lock(&h->lock);
    while ((answer = array_holding_trap(&h->holding, address)) == TRAP_WAIT && await_message(h)) continue;
    pthread_mutex_unlock(&h->lock);
    return answer == TRAP_REPEAT;
}

static bool lacks_elements(void *context, const struct element_access *access)
{
    return array_holding_lacks(&((struct holder *)context)->holding, access);
}

static enum array_trap_answer touch_elements(void *context, const struct element_access *access)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    const enum array_trap_answer answer = array_holding_touch(&h->holding, access);
    pthread_mutex_unlock(&h->lock);
    return answer;
}

static bool fetch_elements(void *context)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    array_holding_pick(&h->holding);
    while (h->holding.requests && !h->holding.is_halted && await_message(h)) continue;
    const bool have_come = !h->holding.requests;
    pthread_mutex_unlock(&h->lock);
    return have_come;
}

static void undo_elements(void *context)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    array_holding_undo(&h->holding);
    pthread_mutex_unlock(&h->lock);
}

static bool obtain(void *context, struct mycel_array *a, struct kernel_range r)
{
    struct holder *h = context;
    enum array_trap_answer answer;
    pthread_mutex_lock(&h->lock);
    while ((answer = array_holding_obtain(&h->holding, a, &r)) == TRAP_WAIT && await_message(h)) continue;
    pthread_mutex_unlock(&h->lock);
    return answer == TRAP_REPEAT;
}

static bool publish(void *context, struct mycel_array *a, struct kernel_range r)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    const bool is_done = array_holding_publish(&h->holding, a, r);
    pthread_mutex_unlock(&h->lock);
    return is_done;
}

static bool admit_all(void *context)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    const bool has_all = array_holding_admit_all(&h->holding);
    pthread_mutex_unlock(&h->lock);
    return has_all;
}

static bool may_have_written(void *context, const struct mycel_array *a, uint64_t offset)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    const bool is_writable = array_holding_allows(&h->holding, a, offset, true);
    pthread_mutex_unlock(&h->lock);
    return is_writable;
}

static struct mycel_array *find_near(void *context, uintptr_t address)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    struct mycel_array *a = array_holding_near(&h->holding, address);
    pthread_mutex_unlock(&h->lock);
    return a;
}

static void warn(void *context, enum array_warning kind, const char *text)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    array_holding_warn(&h->holding, kind, text);
    pthread_mutex_unlock(&h->lock);
}

// ---- the working thread ----

// With the lock, which it gives up meanwhile.
static void do_work(struct holder *h, const struct holding_work *w)
{
    static char why[ARRAY_WHY_SIZE];
    struct array_holding *holding = &h->holding;
    const struct element_source elements = {lacks_elements, touch_elements, fetch_elements, undo_elements, h};
    const struct array_slice slice = {w->blocks, w->searched, w->by_elements ? &elements : NULL};
    const uint32_t threads = w->by_elements ? 1 : array_cores_count(array_engine_cores(h->engine));
    struct array_outcome out = {0};
    (void)flush(h);
    h->waited_ns = 0;
    pthread_mutex_unlock(&h->lock);
    const int err = holding->devices
                        ? array_devices_run(holding->devices, w->op, w->blocks.first, w->blocks.count, &out)
                        : array_engine_run_slice(h->engine, w->op, slice, &out);
    pthread_mutex_lock(&h->lock);
    out.took_ns -= MIN(h->waited_ns / threads, out.took_ns);
    const bool is_expected = err == MYCEL_FAULT || h->is_stopping || holding->is_full || holding->is_halted;
    if (err && !is_expected) end(h, memcpy(why, out.why, sizeof why));
    array_holding_end_work(holding, err, &out);
    if (h->is_stopping) pthread_cond_broadcast(&h->news);
}

// The reading thread's timer may be set for a heartbeat, so this thread keeps the time of a report.
static void work(void *context)
{
    struct holder *h = context;
    struct holding_work w;
    pthread_mutex_lock(&h->lock);
    while (!h->has_ended) {
        if (!h->is_stopping) advance(h);
        const struct timespec until = {(time_t)(h->due_ns / 1000000000), (long)(h->due_ns % 1000000000)};
        if (!h->is_stopping && array_holding_begin_work(&h->holding, &w))
            do_work(h, &w);
        else if (h->holding.unreported && !h->is_stopping)
            (void)pthread_cond_timedwait(&h->news, &h->lock, &until);
        else
            pthread_cond_wait(&h->news, &h->lock);
    }
    pthread_mutex_unlock(&h->lock);
}

// ---- the reading thread, with the lock ----

static void stop_work(struct holder *h)
{
    h->is_stopping = true;
    array_cores_interrupt(array_engine_cores(h->engine));
    pthread_cond_broadcast(&h->news);
    while (h->holding.is_working && !h->has_ended) pthread_cond_wait(&h->news, &h->lock);
    array_cores_resume(array_engine_cores(h->engine));
    h->is_stopping = false;
}

// It gives up the lock meanwhile.
static void await_bytes(struct holder *h)
{
    const uint64_t now_ns = array_clock_ns(), due_ns = MIN(h->due_ns, now_ns + HOLDING_HEARTBEAT_NS);
    h->awaits_pipe = array_stream_pending(&h->holding.out).size;
    struct pollfd waits[] = {{h->calls, POLLIN, 0}, {h->wake, POLLIN, 0}, {h->answers, POLLOUT, 0}};
    const nfds_t count = h->awaits_pipe ? 3 : 2;
    uint8_t *room = array_stream_room(&h->in, READ_SIZE);
    eventfd_t wakes;
    pthread_mutex_unlock(&h->lock);
    (void)poll(waits, count, (int)((due_ns - MIN(due_ns, now_ns) + MS - 1) / MS));
    if (waits[1].revents) (void)eventfd_read(h->wake, &wakes);
    const ssize_t n = room && waits[0].revents ? read(h->calls, room, READ_SIZE) : -1;
    pthread_mutex_lock(&h->lock);
    if (n > 0) h->in.frames.size += (size_t)n;
    if (!n) end(h, NULL);
    if (!room) end(h, "it got an invalid message, or is out of memory");
}

static void read_messages(struct holder *h)
{
    struct array_message message;
    while (!h->has_ended) {
        bool has_answer = false;
        await_bytes(h);
        while (!h->has_ended && array_stream_next(&h->in, &message)) {
            if (message.type == MESSAGE_EPOCH && message.from == ARRAY_LEADER) stop_work(h);
            if (!h->has_ended) array_holding_take(&h->holding, &message);
            has_answer |= message.type == MESSAGE_ANSWER || message.type == MESSAGE_PICKED;
        }
        advance(h);
        if (has_answer || h->holding.has_work || h->holding.is_halted) pthread_cond_broadcast(&h->news);
    }
}

// ---- the process ----

// Bytes that a holder's own parts of arrays may have. A ninth as much is left for copies.
static uint64_t capacity_of(uint64_t memory, struct array_devices *devices)
{
    struct holder_budget budget = {.memory_bytes = memory, .has_gpu = devices != NULL};
    if (devices) budget.gpu_bytes = array_devices_memory(devices);
    return holder_capacity_of(budget);
}

static void open_holder(struct holder *h, uint64_t memory, const char *device, const char *pci)
{
    static char why[ARRAY_WHY_SIZE];
    static uint8_t units[ARRAY_NUMBER_MAX];
    struct array_holding *holding = &h->holding;
    const struct array_devices_order order = {
        .engine = h->engine, .device = device, .pci = pci, .hooks = {obtain, publish, admit_all, h}};
    pthread_t thread;
    if (strcmp(device, "cpu") != 0 && array_devices_open(order, &holding->devices, why)) end(h, why);
    holding->greeting = (struct array_message){MESSAGE_GREETING,
                                               .greeting = {array_cores_count(array_engine_cores(h->engine)),
                                                            capacity_of(memory, holding->devices), !!holding->devices}};
    struct writer w = writer_over(units, sizeof units);
    if (holding->devices) array_number_write(&w, array_devices_units(holding->devices));
    holding->greeting.bytes = (struct slice){units, w.size};
    if (!array_thread_start(&thread, work, h) || pthread_detach(thread)) end(h, "it can't start a thread");
}

int array_holder_main(uint64_t memory, const char *device, const char *pci, const char *calls, const char *answers)
{
    static struct holder h = {.lock = PTHREAD_MUTEX_INITIALIZER};
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&h.news, &monotonic);
    pthread_mutex_lock(&h.lock);
    h.calls = open(calls, O_RDONLY | O_CLOEXEC);
    h.answers = open(answers, O_WRONLY | O_CLOEXEC);
    h.wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    h.engine = array_engine_open(
        (struct array_engine_hooks){trap, may_have_written, &h, find_near, warn, memory / SPARE_PART + 1, NULL});
    if (h.calls < 0 || h.wake < 0 || !h.engine || fcntl(h.answers, F_SETFL, O_NONBLOCK))
        end(&h, "it can't open its pipes, or is out of memory");
    else
        open_holder(&h, memory, device, pci);
    read_messages(&h);
    if (h.failure) fprintf(stderr, "%s\n", h.failure);
    return h.failure ? EXIT_FAILURE : EXIT_SUCCESS;  // with the lock, so its threads stop
}
