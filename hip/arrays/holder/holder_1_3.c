// A holder for a caller of release 1.3, such as a program that was linked statically then. It translates the messages
// of a run on one holder into calls of the engine. If it finds that the caller has given it only a part of an array or
// of a launch, it ends, and the caller goes on without it.
//
//   message   u8 type | u8 state | u32 number | u64 at | u64 count | u32 size | so many bytes, in frames as messages.h
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/common/messages.h"
#include "hip/arrays/holder/holder.h"

enum { HEAD = 26, NUMBERS_MAX = 1 << 24, CHUNKS_MAX = 4096, SHIFT_MOST = 27, READ_SIZE = 256 << 10, HELD_NS = 1000000 };

// clang-format off
enum old_type {
    OLD_ARRAY = 1, OLD_FREE, OLD_CODE, OLD_UNLOAD, OLD_RUN, OLD_CHUNKS, OLD_STATE, OLD_WRITE, OLD_READ,
    OLD_PING = 11, OLD_MARK, OLD_RESET, OLD_HELLO, OLD_DATA, OLD_DONE = 19, OLD_FAULT,
};
// clang-format on

struct old_message {
    uint8_t type, state;
    uint32_t number;
    uint64_t at, count;
    struct slice bytes;
};

struct old_holder {
    int calls, answers;
    uint64_t memory, bytes, flushed_ns;
    struct array_engine *engine;
    struct array_devices *devices;
    struct array_stream in, out;
    struct old_thing {
        struct mycel_array *array;
        struct mycel_code *code;
        uint32_t shift;
        uint64_t dealt;  // chunks
    } * things;          // by number
    uint32_t room, array_count;
    const char *failure;
};

static const char invalid[] = "it got an invalid message", no_memory[] = "it is out of memory";
static const char shared[] = "a program of mycel 1.3 gets one holder; build it again to get more";

// ---- messages ----

static void answer(struct old_holder *h, struct old_message l)
{
    struct writer w = {0};
    if (!array_writer_grow(&w, HEAD + l.bytes.size)) h->out.has_failed = true;
    write_bytes(&w, (uint8_t[]){l.type, l.state}, 2);
    write_u32(&w, l.number);
    write_u64(&w, l.at);
    write_u64(&w, l.count);
    write_slice(&w, l.bytes);
    for (size_t at = 0, size; at < w.size; at += size) {
        size = MIN(w.size - at, WARM_FRAME_MAX - WARM_HEAD);
        array_stream_frame(&h->out, l.type == OLD_MARK ? WARM_LAST : WARM_PIECE, (struct slice){w.data + at, size});
    }
    free(w.data);
}

static bool flush(struct old_holder *h)
{
    h->flushed_ns = array_clock_ns();
    for (struct slice left; (left = array_stream_pending(&h->out)).size;) {
        const ssize_t n = write(h->answers, left.data, left.size);
        if (n < 0 && errno != EINTR) return false;
        if (n > 0) array_stream_take(&h->out, (size_t)n);
    }
    return !h->out.has_failed;
}

// Adds the bytes of the next frame to the stream's message. False: the pipe has closed.
static bool join_frame(struct old_holder *h)
{
    for (;;) {
        const struct slice pending = array_stream_pending(&h->in);
        struct reader r = reader_over(pending.data, pending.size);
        const uint32_t size = read_u32(&r);
        if (read_u8(&r) <= WARM_LAST && !r.failed && size <= r.size - r.at) {
            if (!array_writer_grow(&h->in.message, size)) return false;
            write_bytes(&h->in.message, r.data + r.at, size);
            array_stream_take(&h->in, WARM_HEAD + size);
            return true;
        }
        uint8_t *room = pending.size < WARM_FRAME_MAX && flush(h) ? array_stream_room(&h->in, READ_SIZE) : NULL;
        const ssize_t n = room ? read(h->calls, room, READ_SIZE) : 0;
        if (!n || (n < 0 && errno != EINTR)) return false;
        if (n > 0) h->in.frames.size += (size_t)n;
    }
}

static bool next_message(struct old_holder *h, struct old_message *l)
{
    for (h->in.message.size = 0; h->in.message.size <= ARRAY_MESSAGE_MAX && join_frame(h);) {
        struct reader r = reader_over(h->in.message.data, h->in.message.size);
        l->type = read_u8(&r);
        l->state = read_u8(&r);
        l->number = read_u32(&r);
        l->at = read_u64(&r);
        l->count = read_u64(&r);
        l->bytes = read_slice(&r, ARRAY_MESSAGE_MAX);
        if (!r.failed) return true;
    }
    return false;
}

// ---- arrays and kernels; each function returns a failure, or NULL ----

static struct mycel_array *array_named(void *context, uint32_t number)
{
    const struct old_holder *h = context;
    return number < h->room ? h->things[number].array : NULL;
}

static struct mycel_code *code_named(void *context, uint32_t number)
{
    const struct old_holder *h = context;
    return number < h->room ? h->things[number].code : NULL;
}

static void forget(struct old_holder *h, struct old_thing *t, bool array, bool code)
{
    if (h->devices) array_devices_forget(h->devices, array ? t->array : NULL, code ? t->code : NULL);
    if (array && t->array) {
        h->bytes -= t->array->memory.size;
        h->array_count--;
    }
    if (array) {
        array_release(t->array);
        t->array = NULL;
    }
    if (code) {
        array_code_release(t->code);
        t->code = NULL;
    }
}

static const char *add_array(struct old_holder *h, struct old_thing *t, const struct old_message *l)
{
    struct reader r = reader_over(l->bytes.data, l->bytes.size);
    const uint64_t padded = read_u64(&r);
    const bool has_sizes = l->state <= SHIFT_MOST && l->at <= padded && padded - l->at < ARRAY_PAGE &&
                           padded <= (uint64_t)CHUNKS_MAX << l->state;
    if (!reader_finished(&r) || t->array || !has_sizes) return invalid;
    if (h->bytes + l->at > h->memory + h->memory / 9) return shared;
    if (!(t->array = array_new(l->at, padded, l->count, MEMORY_OPEN))) return no_memory;
    t->shift = l->state;
    t->dealt = 0;
    h->bytes += l->at;
    h->array_count++;
    return NULL;
}

static const char *access_bytes(struct old_holder *h, struct mycel_array *a, const struct old_message *l)
{
    const struct kernel_range r = {l->at, l->at + l->count};
    if (l->at > a->memory.size || l->count > MIN(a->memory.size - l->at, ARRAY_MESSAGE_MAX)) return invalid;
    if (l->type == OLD_READ) {
        if (h->devices && !array_devices_fetch(h->devices, a, r)) return "its GPU has failed";
        answer(h, (struct old_message){OLD_DATA, .count = l->count,
                                       .bytes = array_unless_zeros(a->memory.bytes + l->at, l->count)});
        return flush(h) ? NULL : no_memory;
    }
    if (l->bytes.size != l->count) return invalid;
    if (l->count) memcpy(a->memory.bytes + l->at, l->bytes.data, l->count);
    return !h->devices || array_devices_note_write(h->devices, a, r) ? NULL : no_memory;
}

// Chunks count back from the array's padded end. One holder gets them in their order; no bytes stand for zeros.
static const char *take_chunks(struct old_holder *h, struct old_thing *t, const struct old_message *l)
{
    const struct array_memory *m = &t->array->memory;
    const uint64_t lead = -(uint64_t)(m->end - m->bytes) & ((UINT64_C(1) << t->shift) - 1);
    if (l->at != t->dealt || l->count > CHUNKS_MAX) return shared;
    t->dealt += l->count;
    const uint64_t begin = l->at ? (l->at << t->shift) - lead : 0;
    const struct old_message write = {OLD_WRITE, .at = begin, .count = l->bytes.size, .bytes = l->bytes};
    return access_bytes(h, t->array, &write);
}

// The holder with the first blocks is to stay, so it leaves a shared run undone and waits for the RESET.
static const char *run(struct old_holder *h, const struct old_message *l)
{
    static struct array_outcome out;
    struct array_operation *op = array_run_read(l->bytes, (struct array_names){array_named, code_named, h});
    const bool is_whole = op && !l->at && l->count == op->blocks;
    if (!is_whole || l->state) {
        array_operation_free(op);
        if (!op) return invalid;
        return l->at || is_whole ? shared : NULL;
    }
    for (uint32_t number = 0; number < h->room && op->flags & MYCEL_CALL_STORED_POINTERS; number++) {
        const struct mycel_array *a = h->things[number].array;
        if (a && a->address != (uintptr_t)a->memory.bytes) {
            array_operation_free(op);
            return "it can't put the arrays at the addresses that stored pointers have";
        }
    }
    const int err = h->devices ? array_devices_run(h->devices, op, 0, op->blocks, &out)
                               : array_engine_run(h->engine, op, 0, op->blocks, &out);
    array_operation_free(op);
    if (err && err != MYCEL_FAULT) return out.why;
    const struct slice bytes = err ? (struct slice){(const uint8_t *)out.why, strlen(out.why)} : out.totals;
    answer(h, (struct old_message){err ? OLD_FAULT : OLD_DONE, .at = out.took_ns, .bytes = bytes});
    const bool is_due = bytes.size || array_clock_ns() > h->flushed_ns + HELD_NS;
    return !is_due || flush(h) ? NULL : no_memory;
}

static const char *take_about_thing(struct old_holder *h, const struct old_message *l)
{
    if (!l->number || l->number >= NUMBERS_MAX) return invalid;
    if (l->number >= h->room) {
        struct old_thing *grown = realloc(h->things, 2 * (size_t)l->number * sizeof *grown);
        if (!grown) return no_memory;
        memset(grown + h->room, 0, (2 * l->number - h->room) * sizeof *grown);
        h->things = grown;
        h->room = 2 * l->number;
    }
    struct old_thing *t = &h->things[l->number];
    if (l->type == OLD_ARRAY) return add_array(h, t, l);
    if (l->type == OLD_CODE) return t->code || array_code_new(l->bytes, &t->code) ? "it can't read the kernel" : NULL;
    if (l->type == OLD_FREE || l->type == OLD_UNLOAD) {
        forget(h, t, l->type == OLD_FREE, l->type != OLD_FREE);
        return NULL;
    }
    if (!t->array) return invalid;
    if (l->type == OLD_STATE) return NULL;  // the plan has changed: it keeps all, and the next RUN shows the rest
    if (l->type == OLD_CHUNKS) return take_chunks(h, t, l);
    return l->type == OLD_READ || l->type == OLD_WRITE ? access_bytes(h, t->array, l) : shared;
}

static const char *take(struct old_holder *h, const struct old_message *l)
{
    uint8_t note[12];
    struct writer w = writer_over(note, sizeof note);
    if (l->type == OLD_RUN) return run(h, l);
    if (l->type < OLD_PING) return take_about_thing(h, l);
    if (l->type > OLD_HELLO) return invalid;
    for (uint32_t number = 0; l->type == OLD_RESET && number < h->room; number++)
        forget(h, &h->things[number], true, true);
    write_u32(&w, h->array_count);
    write_u64(&w, h->bytes);
    if (l->type == OLD_MARK) array_stream_frame(&h->out, WARM_NOTE, (struct slice){note, w.size});
    const uint32_t cores = array_cores_count(array_engine_cores(h->engine));
    answer(h, l->type == OLD_HELLO
                  ? (struct old_message){l->type, !!h->devices, cores, h->memory, (uint64_t)getpagesize(), {0}}
                  : (struct old_message){.type = l->type});
    return NULL;
}

// ---- the process ----

static void serve(void *context)
{
    struct old_holder *h = context;
    struct old_message l;
    while (!h->failure && next_message(h, &l)) h->failure = take(h, &l);
}

static void close_old_holder(struct old_holder *h)
{
    for (uint32_t number = 0; number < h->room; number++) forget(h, &h->things[number], true, true);
    free(h->things);
    array_devices_close(h->devices);
    if (h->engine) array_engine_close(h->engine);
    array_stream_free(&h->in);
    array_stream_free(&h->out);
    if (h->calls >= 0) close(h->calls);
    if (h->answers >= 0) close(h->answers);
}

static bool start_serving(struct old_holder *h, uint64_t memory, pthread_t *thread)
{
    h->memory = array_holder_memory(memory, h->engine, h->devices);
    return array_thread_start(thread, serve, h);
}

int array_holder_1_3_main(uint64_t memory, const char *device, const char *pci, const char *calls, const char *answers)
{
    struct old_holder h = {0};
    char why[ARRAY_WHY_SIZE];
    pthread_t thread;
    h.calls = open(calls, O_RDONLY | O_CLOEXEC);
    h.answers = open(answers, O_WRONLY | O_CLOEXEC);
    h.engine = array_engine_open((struct array_engine_hooks){0});
    const struct array_devices_order order = {.engine = h.engine, .device = device, .pci = pci};
    if (h.calls < 0 || h.answers < 0 || !h.engine)
        h.failure = "it can't open its pipes, or is out of memory";
    else if (strcmp(device, "cpu") != 0 && array_devices_open(order, &h.devices, why))
        h.failure = why;
    else if (start_serving(&h, memory, &thread))
        pthread_join(thread, NULL);
    else
        h.failure = "it can't start a thread";
    if (h.failure) fprintf(stderr, "%s\n", h.failure);
    close_old_holder(&h);
    return h.failure ? EXIT_FAILURE : EXIT_SUCCESS;
}
