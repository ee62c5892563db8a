#include "node/task/kernel/kernel_batch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/file.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/shared_files.h"
#include "node/task/kernel/kernel_launcher.h"
#include "node/task/kernel/kernel_slots.h"

enum { BATCH_BYTES = 64 << 20 };  // of an answer

struct kernel_batch *kernel_batch_open(const struct task *t, const struct task_work *work)
{
    const struct launcher_plan *plan = &t->kernel->order.plan;
    const uint64_t most = 1 + BATCH_BYTES / (1 + launcher_part_size(plan, launcher_blocks_most(plan)) +
                                             launcher_changes_most(&plan->launch));
    const uint32_t count = work->count < most ? work->count : (uint32_t)most;
    struct kernel_batch *b = calloc(1, sizeof *b + count * sizeof *b->parts);
    if (!b) return NULL;
    b->slot = work->slot;
    b->device = kernel_slot_device(t->all, work->slot);
    b->count = count;
    b->ahead = (uint32_t)MIN(work->count - count + work->ahead, most);
    return b;
}

void kernel_batch_close(struct kernel_batch *b)
{
    for (uint32_t i = 0; b && i < b->ran; i++) free((void *)(uintptr_t)b->parts[i].value.data);
    if (b) free(b->answer.data);
    free(b);
}

// ---- on the loop: the launcher's calls ----

static const struct launcher_plan *plan_of(const struct task_part *p)
{
    return &p->task->kernel->order.plan;
}

static void call(struct task_part *p, uint32_t count, uint32_t seconds)
{
    uint8_t bytes[LAUNCHER_CALL_SIZE];
    struct warm_call c = {.pieces = {launcher_call_write(plan_of(p), p->input_number, count, p->batch->ahead, bytes)},
                          .seconds = seconds};
    for (uint32_t i = 0; i < count; i++) c.answer_most += launcher_record_most(plan_of(p), p->input_number + i);
    // A part may change all of an array, but seldom does, so the slot's memory wasn't asked to hold that.
    if (kernel_launch_has_arrays(&plan_of(p)->launch) && c.answer_most > p->limits.memory_bytes)
        c.answer_most = p->limits.memory_bytes;
    warm_worker_call(p->worker, &c);
    p->batch->due_ms = p->worker->due_ms;
}

// Counts the new records, each of which starts the next part's time.
static void heard(struct warm_channel *c)
{
    struct task_part *p = c->part;
    struct kernel_batch *b = p->batch;
    const uint64_t now_ms = c->all->rt->now_ms, launch_ms = now_ms + KERNEL_LAUNCH_MS;
    enum core_err err = CORE_ERR_OK;
    if (!b->is_loaded || c->is_late) return;
    for (struct launcher_record record; b->recorded < b->count; b->recorded++) {
        if ((err = launcher_record_read(plan_of(p), p->input_number + b->recorded, &c->answer, &b->read, &record)))
            break;
        b->due_ms = now_ms + p->seconds * UINT64_C(1000);
    }
    if (err == CORE_ERR_MALFORMED) warm_worker_reject(c, "");
    c->due_ms = b->device != DEVICE_CPU && launch_ms < b->due_ms ? launch_ms : b->due_ms;
}

static void noted(struct warm_channel *c, struct slice note)
{
    struct kernel_batch *b = c->part->batch;
    if (note.size && b->is_loaded)
        warm_worker_reject(c, "");
    else if (note.size)
        snprintf(b->refusal, LAUNCHER_WHY_SIZE, "%.*s", (int)note.size, (const char *)note.data);
}

static void finish(struct warm_channel *c)
{
    c->part->batch->answer = c->answer;
    c->answer = (struct writer){0};
    part_finish(c->part);
}

static void answered(struct warm_channel *c, struct slice answer)
{
    struct task_part *p = c->part;
    struct kernel_batch *b = p->batch;
    const bool has_run = b->is_loaded;
    b->is_loaded = true;
    if (!has_run) call(p, b->count, p->seconds);
    heard(c);
    if (has_run && b->recorded && b->read == answer.size)
        finish(c);
    else if (has_run)
        warm_worker_reject(c, "");
}

// Sets the part's `end`, or the batch's `refusal`.
static void ended(struct warm_channel *c)
{
    struct task_part *p = c->part;
    struct kernel_batch *b = p->batch;
    warm_worker_judge(c, p);
    if (p->job.err == CORE_ERR_UNSUPPORTED) p->job.err = CORE_ERR_OK;
    if (p->job.err || p->end.how == SANDBOX_CANCELLED) {
        finish(c);
        return;
    }
    if (!b->is_loaded)
        kernel_launcher_explain(c, b->refusal);
    else if (c->is_late && c->due_ms < b->due_ms && b->recorded < b->count)
        snprintf(b->refusal, sizeof b->refusal, "took longer than %d s for one launch of part %u",
                 KERNEL_LAUNCH_MS / 1000, p->input_number + b->recorded);
    if (b->refusal[0] || b->recorded == b->count) {
        p->end = (struct sandbox_end){0};
    } else if (p->end.how == SANDBOX_ENDED) {
        if (!p->end.code) p->end.code = WARM_GARBLED;
        launcher_last_line(c->is_garbled ? KERNEL_GARBLED : c->last_words, b->words);
        if (!b->words[0]) snprintf(b->words, sizeof b->words, "the kernel crashed");
    }
    finish(c);
}

void kernel_batch_begin(struct task_part *p)
{
    static const struct warm_user user = {
        .answered = answered, .ended = ended, .noted = noted, .heard = heard, .run = kernel_launcher_run};
    const struct task_kernel *k = p->task->kernel;
    const uint64_t needed = p->gpu ? launcher_gpu_memory(plan_of(p)) : 0, lent = part_room_memory(p->task->all);
    if (needed > p->limits.memory_bytes) p->limits.memory_bytes = needed < lent ? needed : lent;
    p->limits.cpus = SANDBOX_CPUS;
    kernel_slot_affinity(p->task->all, &k->usable, p->batch->slot, &p->affinity);
    const struct {  // all that is fixed when a launcher starts
        struct core_hash inputs;
        struct sandbox_affinity affinity;
        uint64_t memory_bytes;
    } fixed = {k->inputs, p->affinity, p->limits.memory_bytes};
    const struct core_hash content = hash_bytes(&fixed, sizeof fixed);
    if (!warm_worker_borrow(p, &content, &user)) {
        part_finish(p);
        return;
    }
    if (!p->worker->answers) kernel_launcher_announce(p->worker);
    call(p, 0, KERNEL_LOAD_S);
}

// ---- on the part's thread: values ----

static enum core_err store_out(const struct task_part *p, uint32_t part, const struct launcher_record *record,
                               struct kernel_part *r)
{
    const struct kernel_launch *launch = &plan_of(p)->launch;
    struct shared_store *store = p->task->all->store;
    int fd = -1;
    enum core_err err = shared_store_new_file(store, &fd);
    for (uint32_t i = 0; i < launch->count && !err; i++) {
        if (launch->arguments[i].kind != KERNEL_OUT) continue;
        const uint64_t size = kernel_out_finish(launch, i, launcher_first_block(plan_of(p), part),
                                                launcher_blocks(plan_of(p), part), record->buffers[i]);
        err = file_write(fd, (struct slice){record->buffers[i], size});
        r->out_size += size;
    }
    if (!err && kernel_launch_has_arrays(launch)) {
        err = file_write(fd, record->changes);
        if (!err) err = file_write(fd, (struct slice){&(uint8_t){0}, 1});
        r->out_size += record->changes.size + 1;
    }
    if (!err) err = shared_store_put_soon(store, fd, p->readers, NULL, &r->out);
    if (fd >= 0) close(fd);
    return err;
}

// MYCEL_FAULT=parts: flips the lowest bit of the part's first `sum` or `out`, like a faulty device.
static void spoil_record(const struct kernel_launch *launch, const struct launcher_record *record)
{
    for (uint32_t i = 0; i < launch->count; i++) {
        if (launch->arguments[i].kind != KERNEL_SUM && launch->arguments[i].kind != KERNEL_OUT) continue;
        *(uint8_t *)record->buffers[i] ^= 1;
        return;
    }
}

static enum core_err take_part(struct task_part *p, size_t *at)
{
    struct kernel_batch *b = p->batch;
    struct kernel_part *r = &b->parts[b->ran];
    struct launcher_record record;
    const uint32_t part = p->input_number + b->ran;
    const uint64_t most_us = p->seconds * UINT64_C(1000000);
    const bool out = launcher_has_out(plan_of(p));
    enum core_err err = launcher_record_read(plan_of(p), part, &b->answer, at, &record);
    if (!err && p->task->all->self->fault_parts) spoil_record(&plan_of(p)->launch, &record);
    if (!err && out) err = store_out(p, part, &record, r);
    if (!err) err = kernel_value_write(plan_of(p), record.buffers, part, out ? &r->out : NULL, &r->value);
    if (err) return err;
    r->hash = hash_bytes(r->value.data, r->value.size);
    r->took_us = !record.took_us ? 1 : record.took_us < most_us ? record.took_us : most_us;
    b->ran++;
    return CORE_ERR_OK;
}

enum core_err kernel_batch_make(struct task_part *p)
{
    struct kernel_batch *b = p->batch;
    enum core_err err = CORE_ERR_OK;
    for (size_t at = 0; b->ran < b->recorded && !err;) err = take_part(p, &at);
    free(b->answer.data);
    b->answer = (struct writer){0};
    if (b->words[0]) part_say(p, b->words);
    return !err && b->ran && launcher_has_out(plan_of(p)) ? shared_store_sync(p->task->all->store) : err;
}

// ---- on the loop: reports ----

void kernel_batch_ran(struct task_part *p, bool cancelled)
{
    struct task *t = p->task;
    struct kernel_batch *b = p->batch;
    struct task_reply reply = {.what = TASK_RAN, .slot = b->slot};
    const bool failed = !cancelled && p->end.code;
    for (; !cancelled && reply.count < b->ran; reply.count++) {
        const struct kernel_part *r = &b->parts[reply.count];
        if (r->out_size) tasks_keep(t->all, &t->run, &r->out, r->out_size, p->readers, "out", p->number + reply.count);
        reply.took_us += failed ? 0 : r->took_us;
    }
    if (failed) tasks_keep(t->all, &t->run, &p->object, p->size, p->readers, "err", p->number + reply.count++);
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
