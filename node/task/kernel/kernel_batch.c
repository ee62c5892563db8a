#include "node/task/kernel/kernel_batch.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/file.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/shared_files.h"
#include "node/task/kernel/kernel_session.h"
#include "node/task/kernel/kernel_slots.h"

enum {
    BATCH_BYTES = 64 << 20,  // of all answers
    LOAD_MS = 120000,        // for READY: a driver compiles PTX first
    LOOK_MS = 20,
    CODE_GARBLED = 76,  // EX_PROTOCOL
};

struct kernel_batch *kernel_batch_open(const struct task *t, const struct task_work *work)
{
    const struct launcher_plan *plan = &t->kernel->order.plan;
    const uint64_t most = 1 + BATCH_BYTES / (1 + launcher_part_size(plan, launcher_blocks_most(plan)));
    const uint32_t count = work->count < most ? work->count : (uint32_t)most;
    struct kernel_batch *b = calloc(1, sizeof *b + count * sizeof *b->parts);
    if (!b) return NULL;
    b->slot = work->slot;
    b->device = kernel_slot_device(t->all, work->slot);
    b->count = count;
    return b;
}

void kernel_batch_close(struct kernel_batch *b)
{
    for (uint32_t i = 0; b && i < b->ran; i++) free((void *)(uintptr_t)b->parts[i].value.data);
    free(b);
}

// ---- on the part's thread: answers ----

enum exchange_state {
    EXCHANGE_GOES_ON,
    EXCHANGE_DONE,
    EXCHANGE_REFUSED,
    EXCHANGE_ENDED,  // the launcher has
    EXCHANGE_LATE,
    EXCHANGE_STUCK,  // a GPU's launch
    EXCHANGE_GARBLED,
    EXCHANGE_CANCELLED,
    EXCHANGE_BROKEN,  // by an error of this peer
};

struct exchange {
    struct kernel_session *session;
    struct task_part *part;
    const struct launcher_plan *plan;
    enum exchange_state state;
    enum core_err err;
    uint64_t end_ms;  // for the next READY or PART
    uint8_t *room;    // for the largest buffers, each at a multiple of 8
};

static bool receive(struct exchange *x, uint8_t *to, uint64_t size)
{
    const struct kernel_session *s = x->session;
    uint64_t heard_ms = node_clock_ms();
    while (size && !x->state) {
        const bool ended = atomic_load(&s->ended);  // before reading: all that it wrote is in the pipe then
        const ssize_t n = read(s->answers, to, size);
        const uint64_t now_ms = node_clock_ms();
        if (n > 0) to += n, size -= (uint64_t)n, heard_ms = now_ms;
        if (atomic_load(&x->part->job.cancelled))
            x->state = EXCHANGE_CANCELLED;
        else if (n <= 0 && ended)
            x->state = EXCHANGE_ENDED;
        else if (now_ms >= x->end_ms)
            x->state = EXCHANGE_LATE;
        else if (s->ready && s->device != DEVICE_CPU && now_ms >= heard_ms + KERNEL_LAUNCH_MS)
            x->state = EXCHANGE_STUCK;
        else if (n <= 0)
            (void)poll(&(struct pollfd){.fd = s->answers, .events = POLLIN}, 1, LOOK_MS);
    }
    return !x->state;
}

static enum core_err store_out(const struct exchange *x, uint32_t part, void *const *buffers, struct kernel_part *r)
{
    const struct kernel_launch *launch = &x->plan->launch;
    struct shared_store *store = x->part->task->all->store;
    int fd = -1;
    enum core_err err = shared_store_new_file(store, &fd);
    for (uint32_t i = 0; i < launch->count && !err; i++) {
        if (launch->arguments[i].kind != KERNEL_OUT) continue;
        const uint64_t size = kernel_out_finish(launch, i, launcher_first_block(x->plan, part),
                                                launcher_blocks(x->plan, part), buffers[i]);
        err = file_write(fd, (struct slice){buffers[i], size});
        r->out_size += size;
    }
    if (!err) err = shared_store_put_soon(store, fd, NULL, &r->out);
    if (fd >= 0) close(fd);
    return err;
}

static void take_part(struct exchange *x, uint32_t part, uint64_t took_us)
{
    struct kernel_batch *b = x->part->batch;
    struct kernel_part *r = &b->parts[b->ran];
    const uint64_t most_us = x->part->seconds * UINT64_C(1000000);
    void *buffers[KERNEL_PARAMETERS_MAX];
    uint8_t *at = x->room;
    for (uint32_t i = 0; i < x->plan->launch.count; i++) {
        const uint64_t size = launcher_buffer_size(x->plan, i, launcher_blocks(x->plan, part));
        buffers[i] = at;
        if (!receive(x, at, size)) return;
        at += (size + 7) / 8 * 8;
    }
    const bool out = launcher_has_out(x->plan);
    x->err = out ? store_out(x, part, buffers, r) : CORE_ERR_OK;
    if (!x->err) x->err = kernel_value_write(x->plan, buffers, part, out ? &r->out : NULL, &r->value);
    if (x->err) {
        x->state = EXCHANGE_BROKEN;
        return;
    }
    r->hash = hash_bytes(r->value.data, r->value.size);
    r->took_us = !took_us ? 1 : took_us < most_us ? took_us : most_us;
    b->ran++;
}

static void take_answer(struct exchange *x)
{
    struct kernel_batch *b = x->part->batch;
    uint8_t head[LAUNCHER_HEAD_SIZE];
    if (!receive(x, head, sizeof head)) return;
    struct reader r = reader_over(head, sizeof head);
    const uint32_t kind = read_u32(&r), part = read_u32(&r);
    const uint64_t took_us = read_u64(&r), size = read_u64(&r);
    const bool ready = x->session->ready;
    if (!ready && kind == LAUNCHER_READY && !size) {
        x->session->ready = true;
    } else if (!ready && kind == LAUNCHER_REFUSED && size && size < LAUNCHER_WHY_SIZE) {
        if (receive(x, (uint8_t *)b->refusal, size)) x->state = EXCHANGE_REFUSED;
    } else if (ready && kind == LAUNCHER_PART && b->ran < b->count && part == x->part->input_number + b->ran &&
               size == launcher_part_size(x->plan, launcher_blocks(x->plan, part))) {
        take_part(x, part, took_us);
    } else if (ready && kind == LAUNCHER_END && b->ran && !size) {
        x->state = EXCHANGE_DONE;
    } else if (!ready || kind != LAUNCHER_ALIVE || size) {
        x->state = EXCHANGE_GARBLED;
    }
    if (kind != LAUNCHER_ALIVE) x->end_ms = node_clock_ms() + x->part->seconds * UINT64_C(1000);
}

// ---- on the part's thread: the end ----

static void read_last_words(const struct kernel_session *s, char text[LAUNCHER_WORDS_SIZE])
{
    char path[TASKS_PATH + 8];
    snprintf(path, sizeof path, "%s/err", s->folder);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    launcher_last_words(fd, text);
    if (fd >= 0) close(fd);
}

// For a launcher that never became ready. `words` are often its driver's, and say more than the error's name.
static void explain_unready(const struct exchange *x, const char *words, char refusal[LAUNCHER_REFUSAL_SIZE])
{
    const struct kernel_session *s = x->session;
    const bool ended = x->state == EXCHANGE_ENDED;
    const size_t said = strlen(refusal);
    if (said && words[0])
        snprintf(refusal + said, LAUNCHER_REFUSAL_SIZE - said, " (%s)", words);
    else if (ended && s->unprepared)
        snprintf(refusal, LAUNCHER_REFUSAL_SIZE, "can't get the launcher's files: %s", core_error_text(s->unprepared));
    else if (ended && s->end.how == SANDBOX_MEMORY)
        snprintf(refusal, LAUNCHER_REFUSAL_SIZE, "needs more than the %llu MiB of memory that the peer lends",
                 (unsigned long long)s->limits.memory_bytes >> 20);
    else if (!said)
        snprintf(refusal, LAUNCHER_REFUSAL_SIZE, "can't load the kernel: %s",
                 x->state == EXCHANGE_LATE ? "it takes too long"
                 : words[0]                ? words
                                           : "the launcher ended");
}

// Sets the part's `end`, or the batch's `refusal`.
static enum core_err judge(const struct exchange *x)
{
    const struct kernel_session *s = x->session;
    struct task_part *p = x->part;
    struct kernel_batch *b = p->batch;
    char words[LAUNCHER_WORDS_SIZE];
    if (x->state == EXCHANGE_BROKEN) return x->err;
    if (x->state == EXCHANGE_ENDED && s->err) {
        p->end = s->end;
        return s->err;
    }
    read_last_words(s, words);
    if (x->state == EXCHANGE_CANCELLED || (x->state == EXCHANGE_ENDED && s->end.how == SANDBOX_CANCELLED)) {
        p->end.how = SANDBOX_CANCELLED;
    } else if (!s->ready) {
        explain_unready(x, words, b->refusal);
    } else if (b->ran == b->count) {
        return CORE_ERR_OK;
    } else if (x->state == EXCHANGE_STUCK) {
        snprintf(b->refusal, sizeof b->refusal, "took longer than %d s for one launch of part %u",
                 KERNEL_LAUNCH_MS / 1000, p->input_number + b->ran);
    } else if (x->state == EXCHANGE_LATE) {
        p->end.how = SANDBOX_LATE;
    } else if (x->state == EXCHANGE_ENDED) {
        p->end = (struct sandbox_end){.how = s->end.how, .code = s->end.code ? s->end.code : CODE_GARBLED};
        if (s->end.how == SANDBOX_ENDED) part_say(p, words[0] ? words : "the kernel crashed");
    } else {
        p->end.code = CODE_GARBLED;
        part_say(p, "the launcher's answer is invalid: the kernel has overwritten its memory");
    }
    return CORE_ERR_OK;
}

enum core_err kernel_batch_run(void *session, struct task_part *p)
{
    struct exchange x = {.session = session, .part = p, .plan = &p->task->kernel->order.plan};
    uint8_t order[LAUNCHER_ORDER_SIZE];
    struct writer w = writer_over(order, sizeof order);
    write_u32(&w, p->input_number);
    write_u32(&w, p->batch->count);
    x.end_ms = node_clock_ms() + (x.session->ready ? p->seconds * UINT64_C(1000) : LOAD_MS);
    x.room = malloc(launcher_part_size(x.plan, launcher_blocks_most(x.plan)) + 8 * (size_t)KERNEL_PARAMETERS_MAX);
    if (!x.room) return CORE_ERR_NO_MEMORY;
    if (write(x.session->orders, order, sizeof order) != sizeof order) x.state = EXCHANGE_GARBLED;
    while (!x.state) take_answer(&x);
    free(x.room);
    if (x.state != EXCHANGE_DONE) atomic_store(&x.session->job.cancelled, true);
    const enum core_err err = x.state == EXCHANGE_DONE ? CORE_ERR_OK : judge(&x);
    return !err && p->batch->ran && launcher_has_out(x.plan) ? shared_store_sync(p->task->all->store) : err;
}

// ---- on the loop ----

void kernel_batch_ran(struct task_part *p, bool cancelled)
{
    struct task *t = p->task;
    struct kernel_batch *b = p->batch;
    struct task_reply reply = {.what = TASK_RAN, .slot = b->slot};
    const bool failed = !cancelled && p->end.code;
    for (; !cancelled && reply.count < b->ran; reply.count++) {
        const struct kernel_part *r = &b->parts[reply.count];
        if (r->out_size) tasks_keep(t->all, &t->run, &r->out, r->out_size, "out", p->number + reply.count);
        reply.took_us += failed ? 0 : r->took_us;
    }
    if (failed) tasks_keep(t->all, &t->run, &p->object, p->size, "err", p->number + reply.count++);
    p->stage = PART_KEEPING;
    p->kept_ms = t->all->rt->now_ms;
    if (!cancelled && b->refusal[0]) kernel_slots_bar(t, b->device, b->refusal);
    tasks_tell(t->all, &t->run, &reply);
    if (cancelled)
        part_drop(p);
    else
        (void)kernel_batch_tick(p);
}

// A faster slot may have repeated this one's parts.
static void cancel_if_complete(struct task_part *p)
{
    const struct job *job = peer_job_find(p->task->all->protocol->peer, &p->task->run, &task_kind);
    struct task_status status;
    if (job) task_status(job, &status);
    if (!job || status.complete || job_ended(job)) part_cancel(p);
}

bool kernel_batch_tick(struct task_part *p)
{
    struct task *t = p->task;
    struct kernel_batch *b = p->batch;
    if (p->stage == PART_RUNNING) cancel_if_complete(p);
    if (p->stage != PART_KEEPING) return false;
    while (b->kept < b->ran && (!b->parts[b->kept].out_size || part_is_kept(p, &b->parts[b->kept].out))) b->kept++;
    if (b->kept < b->ran || (p->end.code && !part_is_kept(p, &p->object))) return false;
    for (uint32_t i = 0; i < b->ran; i++)
        tasks_tell(t->all, &t->run,
                   &(struct task_reply){.what = TASK_ENDED,
                                        .part = p->number + i,
                                        .outcome = TASK_PART_DONE,
                                        .size = aggregate_shape(&(struct aggregate_field){.form = AGGREGATE_OBJECT}),
                                        .object = b->parts[i].hash,
                                        .value = b->parts[i].value,
                                        .took_us = b->parts[i].took_us,
                                        .device = kernel_device_number(t->all, b->device),
                                        .more = i + 1 < b->ran});
    if (p->end.code)
        tasks_tell(t->all, &t->run,
                   &(struct task_reply){.what = TASK_ENDED,
                                        .part = p->number + b->ran,
                                        .outcome = TASK_PART_FAILED,
                                        .code = p->end.code,
                                        .size = p->size,
                                        .object = p->object});
    part_drop(p);
    return true;
}
