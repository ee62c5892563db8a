#include "arrays/holder.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "arrays/copies.h"
#include "arrays/engine.h"
#include "hip/user/reach.h"

enum {
    READ_SIZE = 256 << 10,
    HELD_NS = 1000000,  // for which the answers to short runs wait for each other
    NOTE_NS = 500000000,
    OWN_MEMORY = 24 << 20,
    BORDER_PART = 16,  // of a holder's blocks, at each end
};

#define DRIVER_MEMORY (UINT64_C(2) << 30)

struct holder {
    int calls, answers;
    struct array_engine *engine;
    struct array_letter hello;
    struct kernel_reach inner;  // of the running launch's blocks between its borders
    pthread_mutex_t reading;    // of `in`; taken first
    struct array_stream in;
    pthread_mutex_t lock;  // of all that follows
    pthread_cond_t news;
    struct array_copies copies;
    uint64_t flushed_ns, noted_ns, noted_bytes, waited_ns;
    bool is_resetting, has_ended;
    bool has_letter;  // that waits for the end of a run
    const char *failure;
};

// ---- with the lock ----

static void end(struct holder *h, const char *failure)
{
    if (!h->has_ended) h->failure = failure;
    h->has_ended = true;
    pthread_cond_broadcast(&h->news);
}

static void note_arrays(struct holder *h)
{
    uint8_t bytes[12];
    struct writer w = writer_over(bytes, sizeof bytes);
    uint32_t count = 0;
    for (uint32_t number = 0; number < h->copies.array_room; number++) count += h->copies.arrays[number].array != NULL;
    write_u32(&w, count);
    write_u64(&w, h->noted_bytes = h->copies.bytes);
    array_stream_note(&h->copies.out, (struct slice){bytes, w.size});
    h->noted_ns = array_clock_ns();
}

static void flush(struct holder *h)
{
    struct array_stream *out = &h->copies.out;
    h->flushed_ns = array_clock_ns();
    if (h->copies.failure) end(h, h->copies.failure);
    if (h->noted_bytes != h->copies.bytes && h->flushed_ns > h->noted_ns + NOTE_NS) note_arrays(h);
    for (struct slice left; !h->has_ended && (left = array_stream_pending(out)).size;) {
        const ssize_t n = write(h->answers, left.data, left.size);
        if (n > 0) array_stream_take(out, (size_t)n);
        if (n < 0 && errno != EINTR) end(h, NULL);
    }
}

// ---- a run's threads ----

// With the lock. False: no more letters will come for this run.
static bool await_letter(struct holder *h)
{
    const uint64_t began_ns = array_clock_ns();
    if (h->is_resetting || h->has_ended) return false;
    flush(h);
    pthread_cond_wait(&h->news, &h->lock);
    h->waited_ns += array_clock_ns() - began_ns;
    return true;
}

static bool trap(void *context, uintptr_t address)
{
    struct holder *h = context;
    enum array_trap_answer answer;
    pthread_mutex_lock(&h->lock);
    while ((answer = array_copies_trap(&h->copies, address)) == TRAP_WAIT && await_letter(h)) continue;
    pthread_mutex_unlock(&h->lock);
    return answer == TRAP_REPEAT;
}

static bool obtain(void *context, struct mycel_array *a, struct kernel_range r)
{
    struct holder *h = context;
    enum array_trap_answer answer;
    pthread_mutex_lock(&h->lock);
    while ((answer = array_copies_obtain(&h->copies, a, &r)) == TRAP_WAIT && await_letter(h)) continue;
    pthread_mutex_unlock(&h->lock);
    return answer == TRAP_REPEAT;
}

static bool publish(void *context, struct mycel_array *a, struct kernel_range r)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    const bool is_done = array_copies_publish(&h->copies, a, r);
    pthread_mutex_unlock(&h->lock);
    return is_done;
}

static bool has_chunk(void *context, const struct mycel_array *a, uint64_t offset)
{
    struct holder *h = context;
    // A chunk that isn't in use wasn't written, and a look would count as its use.
    pthread_mutex_lock(&h->lock);
    const enum array_chunk_state state = array_copies_state(&h->copies, a, offset);
    pthread_mutex_unlock(&h->lock);
    return state != CHUNK_ABSENT && state != CHUNK_IDLE;
}

static bool allows_ranges(const struct holder *h, const struct array_operand *o, const struct kernel_ranges *r,
                          bool writes)
{
    for (const struct kernel_interval *i = r->of; i < r->of + r->count; i++)
        if (!array_copies_allow(&h->copies, o->array, kernel_range_within(*i, o->number, o->array->memory.size),
                                writes))
            return false;
    return true;
}

// With the lock. Is it proven that the blocks between the borders concern no other holder?
static bool is_inner_private(const struct holder *h)
{
    const struct array_operation *op = h->copies.run;
    for (uint32_t i = 0; i < op->count; i++) {
        const struct array_operand *o = &op->operands[i];
        const struct kernel_parameter *p = &op->code->bundle.signature.parameters[i];
        const struct kernel_ranges copied = {1, {{0, (int64_t)array_copied_size(p) - 1}}};
        if (o->array && !allows_ranges(h, o, p->pointer ? &h->inner.read[i] : &copied, false)) return false;
        if (o->array && op->written >> i & 1 && !allows_ranges(h, o, &h->inner.written[i], true)) return false;
    }
    return true;
}

// With a GPU, the engine gets only a part of the holder's blocks.
static bool may_send_borders(const struct holder *h)
{
    return h->copies.company == RUN_BORDERS_FIRST && !h->copies.devices;
}

// The last run's DONE waits for these borders if they are short.
static uint32_t find_borders(void *context, const struct kernel_call *call, uint32_t count)
{
    struct holder *h = context;
    if (!may_send_borders(h)) return 0;
    const struct mycel_code *code = h->copies.run->code;
    const uint32_t border = count / BORDER_PART;
    const bool fills_cores = border >= 4 * array_cores_count(array_engine_cores(h->engine));
    const bool is_short = code->block_ns > 0 && 2 * border * code->block_ns < HELD_NS;
    struct kernel_call inner = *call;
    inner.first_block += border;
    if (fills_cores) kernel_reach_find(&h->inner, &code->bundle, &inner, count - 2 * border);
    pthread_mutex_lock(&h->lock);
    const bool divides = fills_cores && is_inner_private(h);
    if (!divides || !is_short) flush(h);
    pthread_mutex_unlock(&h->lock);
    return divides ? border : 0;
}

// Another holder may have asked for an inner chunk meanwhile.
static void borders_ran(void *context)
{
    struct holder *h = context;
    pthread_mutex_lock(&h->lock);
    if (is_inner_private(h)) array_copies_send_borders(&h->copies);
    flush(h);
    pthread_mutex_unlock(&h->lock);
}

// With both locks, of which it gives up `reading` if other holders take part. False: it has.
static bool run(struct holder *h)
{
    struct array_copies *c = &h->copies;
    struct array_outcome out;
    const bool is_shared = c->company != RUN_ALONE;
    h->waited_ns = 0;
    pthread_mutex_unlock(&h->lock);
    if (is_shared) pthread_mutex_unlock(&h->reading);
    // The peer may still have to pass this run on to others, and Linux would let it wait for a whole time slice.
    if (is_shared) (void)sched_yield();
    const int err = c->devices ? array_devices_run(c->devices, c->run, c->first, c->count, &out)
                               : array_engine_run(h->engine, c->run, c->first, c->count, &out);
    pthread_mutex_lock(&h->lock);
    const uint64_t waited_ns = h->waited_ns / array_cores_count(array_engine_cores(h->engine));
    if (err && err != MYCEL_FAULT && !h->is_resetting) {
        fprintf(stderr, "%s\n", out.why);
        end(h, "");
    }
    if (h->is_resetting || c->has_sent_borders) pthread_cond_broadcast(&h->news);
    array_copies_end_run(c, out.took_ns - MIN(waited_ns, out.took_ns), out.totals, err ? out.why : NULL);
    const bool is_due = is_shared || out.totals.size || array_clock_ns() > h->flushed_ns + HELD_NS;
    if (err || (is_due && !h->has_letter)) flush(h);
    return !is_shared;
}

// ---- reading ----

static void stop_run(struct holder *h)
{
    h->is_resetting = true;
    array_cores_interrupt(array_engine_cores(h->engine));
    pthread_cond_broadcast(&h->news);
    while (h->copies.run && !h->has_ended) pthread_cond_wait(&h->news, &h->lock);
    array_cores_resume(array_engine_cores(h->engine));
    h->is_resetting = false;
}

// With both locks; it gives up `lock` while it waits. False: no more will come.
static bool next_letter(struct holder *h, struct array_letter *letter)
{
    while (!h->has_ended && !array_stream_next(&h->in, letter)) {
        uint8_t *room = array_stream_room(&h->in, READ_SIZE);
        if (!may_send_borders(h) || h->copies.has_sent_borders) flush(h);
        if (!room) end(h, "it got an invalid letter, or is out of memory");
        if (h->has_ended) break;
        pthread_mutex_unlock(&h->lock);
        const ssize_t n = read(h->calls, room, READ_SIZE);
        const bool has_closed = !n || (n < 0 && errno != EINTR);
        pthread_mutex_lock(&h->lock);
        if (n > 0) h->in.frames.size += (size_t)n;
        if (has_closed) end(h, NULL);
    }
    return !h->has_ended;
}

static void serve(void *context)
{
    struct holder *h = context;
    struct array_letter letter;
    for (bool goes_on = true; goes_on;) {
        bool reads = true;
        pthread_mutex_lock(&h->reading);
        pthread_mutex_lock(&h->lock);
        while (reads && (goes_on = next_letter(h, &letter))) {
            if (letter.type == LETTER_RESET) stop_run(h);
            while ((h->has_letter = h->copies.has_sent_borders)) pthread_cond_wait(&h->news, &h->lock);
            if (letter.type == LETTER_MARK) note_arrays(h);
            if (letter.type == LETTER_HELLO)
                array_stream_put(&h->copies.out, h->hello);
            else
                array_copies_take(&h->copies, &letter);
            if (letter.type == LETTER_CHUNKS && h->copies.run) pthread_cond_broadcast(&h->news);
            if (letter.type == LETTER_READ || h->copies.failure) flush(h);
            if (letter.type == LETTER_RUN && !h->has_ended) reads = run(h);
        }
        pthread_mutex_unlock(&h->lock);
        if (reads) pthread_mutex_unlock(&h->reading);
    }
}

// Without control groups, a sandbox counts the stacks of a core as if they were used.
static uint64_t memory_for_arrays(uint64_t memory, uint32_t cores)
{
    struct rlimit limit;
    const bool counts_stacks = !getrlimit(RLIMIT_DATA, &limit) && limit.rlim_cur != RLIM_INFINITY;
    const uint64_t own = OWN_MEMORY + (counts_stacks ? (cores + 1) * (KERNEL_CPU_STACKS + (UINT64_C(9) << 20)) : 0);
    return memory > own ? (memory - own) / 10 * 9 : 0;  // the rest is for twins
}

// The driver takes memory, too.
static uint64_t open_gpu(struct holder *h, const char *device, const char *pci, uint64_t memory)
{
    static char why[ARRAY_WHY_SIZE];
    const struct array_devices_order order = {h->engine, false, device, pci, {obtain, publish, h}};
    if (array_devices_open(order, &h->copies.devices, why)) end(h, why);
    return memory - MIN(memory / 2, DRIVER_MEMORY);
}

int array_holder_main(uint64_t memory, const char *device, const char *pci, const char *calls, const char *answers)
{
    static struct holder h = {
        .reading = PTHREAD_MUTEX_INITIALIZER, .lock = PTHREAD_MUTEX_INITIALIZER, .news = PTHREAD_COND_INITIALIZER};
    pthread_t thread;
    pthread_mutex_lock(&h.lock);
    h.calls = open(calls, O_RDONLY | O_CLOEXEC);
    h.answers = open(answers, O_WRONLY | O_CLOEXEC);
    h.engine = array_engine_open((struct array_engine_hooks){trap, has_chunk, find_borders, borders_ran, &h});
    if (h.calls < 0 || h.answers < 0 || !h.engine) end(&h, "it can't open its pipes, or is out of memory");
    if (h.engine && strcmp(device, "cpu") != 0) memory = open_gpu(&h, device, pci, memory);
    const uint32_t cores = h.engine ? array_cores_count(array_engine_cores(h.engine)) : 0;
    h.hello = (struct array_letter){LETTER_HELLO, h.copies.devices != NULL, .number = cores,
                                    .at = memory_for_arrays(memory, cores), .count = (uint64_t)getpagesize()};
    for (int i = 0; i < 2 && !h.has_ended; i++)
        if (!array_thread_start(&thread, serve, &h) || pthread_detach(thread)) end(&h, "it can't start a thread");
    while (!h.has_ended) pthread_cond_wait(&h.news, &h.lock);
    if (h.failure && *h.failure) fprintf(stderr, "%s\n", h.failure);
    return h.failure ? EXIT_FAILURE : EXIT_SUCCESS;  // with the lock, so its threads stop
}
