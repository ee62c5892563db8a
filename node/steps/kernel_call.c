// Calls of a step's launcher, and its hostile answers (kernel.h).
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hip/user/cpu/guards.h"
#include "gossip/reduce/aggregate.h"
#include "node/compute/devices.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "node/steps/kernel.h"

enum {
    OUT_BYTES = 256 << 20,     // of a call's outputs, unless one shard has more
    MEMORY_SIZE = 10,          // of a memory or an output
    ANSWER_BYTES = 128 << 20,  // more than the totals of any launch have
};

_Static_assert((int)LAUNCHER_STEP_FILES <= (int)WARM_FILES_MAX, "a call's descriptors are one packet");

// ---- serials ----

static uint32_t place_of(const struct serials *s, uint64_t serial)
{
    uint32_t low = 0, high = s->count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (s->of[middle] < serial)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool insert(struct serials *s, uint32_t at, uint64_t serial)
{
    if (s->count == s->room) {
        uint64_t *grown = realloc(s->of, (2 * (size_t)s->room + 64) * sizeof *grown);
        if (!grown) return false;
        *s = (struct serials){grown, s->count, 2 * s->room + 64};
    }
    memmove(s->of + at + 1, s->of + at, (s->count++ - at) * sizeof *s->of);
    s->of[at] = serial;
    return true;
}

bool step_launcher_holds(const struct step_launcher *l, uint64_t serial)
{
    const uint32_t at = place_of(&l->held, serial);
    return at < l->held.count && l->held.of[at] == serial;
}

void step_launcher_drop(struct step_launcher *l, uint64_t serial)
{
    struct serials *s = &l->held;
    const uint32_t at = place_of(s, serial);
    if (at == s->count || s->of[at] != serial) return;
    memmove(s->of + at, s->of + at + 1, (--s->count - at) * sizeof *s->of);
    if (!insert(&l->drops, l->drops.count, serial)) warm_channel_end(l->worker, WARM_LOST, 0, "is out of memory");
}

// ---- a call ----

struct draft {
    struct writer bytes;
    int files[LAUNCHER_STEP_FILES];
    uint32_t file_count;
    bool failed;  // no memory, or no descriptors
};

static void write_memory(struct step_launcher *l, struct draft *d, const struct shard *memory)
{
    const uint32_t at = place_of(&l->held, memory->serial);
    const bool is_new = at == l->held.count || l->held.of[at] != memory->serial;
    write_u64(&d->bytes, memory->serial);
    write_u8(&d->bytes, is_new);
    if (is_new) d->files[d->file_count++] = memory->file;
    if (is_new && !insert(&l->held, at, memory->serial)) d->failed = true;
}

// The launcher can write it, but not change its size, unless it `shrinks`.
static void add_out(struct step_launcher *l, struct draft *d, uint64_t size, bool shrinks, uint64_t serial)
{
    const int fd = memfd_create("mycel-shard", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    d->failed |=
        fd < 0 || ftruncate(fd, (off_t)size) || fcntl(fd, F_ADD_SEALS, F_SEAL_GROW | (shrinks ? 0 : F_SEAL_SHRINK));
    if (fd < 0) return;
    d->files[d->file_count++] = fd;
    l->outs[l->out_count++] = (struct shard){.serial = serial, .file = fd};
}

// A GPU's launcher keeps the output under the serial that it will have.
static void write_out(struct step_launcher *l, struct draft *d, uint64_t size, uint64_t serial)
{
    write_u8(&d->bytes, l->device != DEVICE_CPU);
    add_out(l, d, size, false, serial);
    if (l->device == DEVICE_CPU || d->failed) return;
    d->file_count--;
    write_memory(l, d, &(struct shard){.serial = serial, .file = l->outs[l->out_count - 1].file});
}

// Its number within the launch: over an offer, that has no other.
static uint32_t in_launch(const struct kernel_work *k, uint32_t shard)
{
    return k->w->offered ? 0 : shard;
}

static bool has_its_rows(const struct kernel_work *k, uint32_t shard)
{
    const struct launcher_step *s = &k->step;
    for (uint32_t i = 0; i < s->launch.count; i++)
        if (s->split >> i & 1 &&
            step_work_input(k->w, s->inputs[i].index, shard)->bytes != launcher_step_bytes(s, i, in_launch(k, shard)))
            return false;
    return true;
}

static void write_shards(struct step_launcher *l, struct draft *d, struct kernel_work *k, uint32_t most)
{
    const struct launcher_step *s = &k->step;
    const uint32_t files_each = (uint32_t)__builtin_popcount(s->split) + s->output_count;
    uint64_t out_bytes = 0;
    write_u32(&d->bytes, (uint32_t)k->arguments.size);
    write_memory(l, d, step_work_input(k->w, 0, 0));
    for (uint32_t i = 0; i < s->launch.count; i++)
        if (s->inputs[i].source == LAUNCHER_WHOLE) write_memory(l, d, step_work_input(k->w, s->inputs[i].index, 0));
    for (uint32_t shard; l->count < most && d->file_count + files_each <= LAUNCHER_STEP_FILES &&
                         out_bytes < OUT_BYTES && !d->failed && kernel_work_take(k, l, &shard);) {
        if (!has_its_rows(k, shard)) {
            kernel_work_blame(k, shard, KERNEL_STEP_CRASHED, "its rows have another size than the launch says", true);
            continue;
        }
        l->shards[l->count++] = shard;
        write_u32(&d->bytes, in_launch(k, shard));
        for (uint32_t i = 0; i < s->launch.count; i++) {
            if (s->split >> i & 1) write_memory(l, d, step_work_input(k->w, s->inputs[i].index, shard));
            if (s->launch.arguments[i].kind != KERNEL_OUT) continue;
            const uint64_t size = launcher_step_bytes(s, i, in_launch(k, shard));
            write_out(l, d, size, step_work_serial(k->w));
            out_bytes += size;
        }
        if (!kernel_launch_has_arrays(&s->launch)) continue;
        add_out(l, d, launcher_changes_most(&s->launch) + 1, true, step_work_serial(k->w));
        out_bytes += kernel_changes_most(&s->launch) / s->shards;
    }
}

void step_launcher_call(struct step_launcher *l, struct kernel_work *k, uint32_t most)
{
    if (most > LAUNCHER_STEP_SHARDS) most = LAUNCHER_STEP_SHARDS;
    const size_t memories = k ? (size_t)(most + 1) * (k->step.input_count + k->step.output_count) : 0;
    const size_t room = 32 + 8 * (size_t)l->drops.count + 4 * (size_t)most + MEMORY_SIZE * memories;
    struct draft d = {.bytes = writer_over(malloc(room), room)};
    struct warm_call call = {.files = d.files, .seconds = KERNEL_LOAD_S, .answer_most = ANSWER_BYTES};
    if (d.bytes.data) {
        write_u32(&d.bytes, LAUNCHER_STEP_CALL);
        struct writer file_count = d.bytes;
        write_u32(&d.bytes, 0);
        write_u32(&d.bytes, l->drops.count);
        while (l->drops.count) write_u64(&d.bytes, l->drops.of[--l->drops.count]);
        struct writer shard_count = d.bytes;
        write_u32(&d.bytes, 0);
        if (k) write_shards(l, &d, k, most);
        write_u32(&file_count, call.file_count = d.file_count);
        write_u32(&shard_count, l->count);
    }
    l->work = l->count ? k : NULL;
    l->has_begun = l->device == DEVICE_CPU;
    call.pieces[0] = (struct slice){d.bytes.data, d.bytes.size};
    if (l->work) call.pieces[1] = k->arguments;
    if (l->work && l->has_begun) call.seconds = k->step.seconds;
    // Mapping and uploading its shards again would cost more than waiting.
    if (l->work) l->worker->idle_s = k->step.split ? UINT32_MAX : l->worker->idle_s;
    if (!d.bytes.data || d.failed || (k && !l->count))
        warm_channel_end(l->worker, WARM_LOST, 0, "has no memory or descriptors for a call");
    warm_worker_call(l->worker, &call);
    l->due_ms = l->worker->due_ms;
    free(d.bytes.data);
}

// ---- its end ----

static void close_call(struct step_launcher *l)
{
    while (l->out_count) {
        const struct shard *out = &l->outs[--l->out_count];
        if (out->file >= 0) close(out->file);
        if (out->file >= 0 && l->worker) step_launcher_drop(l, out->serial);
    }
    l->work = NULL;
    l->count = 0;
}

void step_launcher_clear(struct step_launcher *l)
{
    l->worker = NULL;
    close_call(l);
    free(l->held.of);
    free(l->drops.of);
    l->held = l->drops = (struct serials){0};
}

// False: the driver has reported one of the shards.
static bool keep_outputs(struct step_launcher *l, uint32_t index)
{
    const uint32_t outputs = l->work->step.output_count;
    for (uint32_t i = 0; i < outputs; i++) {
        struct shard *out = &l->outs[index * outputs + i];
        (void)fcntl(out->file, F_ADD_SEALS, F_SEAL_SHRINK);  // before its size is read; if this fails, so does sealing
        const bool kept = step_work_keep_as(l->work->w, i, l->shards[index], out->file, out->serial);
        if (!kept) step_launcher_drop(l, out->serial);
        out->file = -1;
        if (!kept) return false;
    }
    return true;
}

// False: the answer is invalid.
static bool take_answer(struct step_launcher *l, struct slice answer)
{
    struct kernel_work *k = l->work;
    const struct tasks *all = l->connection->tasks;
    struct reader r = reader_over(answer.data, answer.size);
    struct kernel_effort effort = {.member = all->self->own.name, .device = all->devices->device[l->device].name};
    uint32_t ran = read_u32(&r), parts;
    effort.took_us = read_u64(&r);
    effort.uploaded = read_u64(&r);
    if (r.failed || !ran || ran > l->count) return false;
    const struct slice aggregate = {answer.data + r.at, answer.size - r.at};
    if (!aggregate_valid(aggregate, &parts) || parts != ran) return false;
    bool is_whole = true;
    struct slice value = {0};
    for (uint32_t i = 0; i < ran; i++) {
        effort.blocks += launcher_step_blocks(&k->step, in_launch(k, l->shards[i]));
        is_whole = is_whole && keep_outputs(l, i);
    }
    struct kernel_speed *speed = &l->speeds[k->bundle % KERNEL_SPEEDS];
    if (speed->bundle != k->bundle) *speed = (struct kernel_speed){.bundle = k->bundle};
    speed->last = (double)effort.blocks / ((double)effort.took_us + 1);
    speed->best = speed->last > speed->best ? speed->last : speed->best;
    speed->calls++;
    if (is_whole && kernel_total_sign(aggregate, &effort, &value)) step_work_refuse(k->w, "is out of memory");
    if (value.data) step_work_done(k->w, l->shards, ran, value);
    for (uint32_t i = value.data ? ran : 0; i < l->count; i++) step_work_return(k->w, l->shards[i]);
    free((void *)(uintptr_t)value.data);
    return true;
}

static void answered(struct warm_channel *worker, struct slice answer)
{
    struct step_launcher *l = worker->context;
    if (l->work && !take_answer(l, answer)) {
        warm_worker_reject(worker, KERNEL_GARBLED);
        return;
    }
    close_call(l);
    kernel_connection_serve(l->connection);
}

static void noted(struct warm_channel *worker, struct slice note)
{
    struct step_launcher *l = worker->context;
    const uint64_t now_ms = worker->all->rt->now_ms;
    if (note.size) snprintf(l->refusal, LAUNCHER_WHY_SIZE, "%.*s", (int)note.size, (const char *)note.data);
    if (note.size || !l->work || l->device == DEVICE_CPU || worker->is_late) return;
    if (!l->has_begun) l->due_ms = now_ms + l->work->step.seconds * UINT64_C(1000);
    l->has_begun = true;
    worker->due_ms = now_ms + KERNEL_LAUNCH_MS < l->due_ms ? now_ms + KERNEL_LAUNCH_MS : l->due_ms;
}

void kernel_work_blame(struct kernel_work *k, uint32_t shard, enum kernel_step_fault fault, const char *cause,
                       bool ends)
{
    char text[LAUNCHER_WORDS_SIZE + 256];
    const uint32_t first = launcher_step_first_block(&k->step, in_launch(k, shard));
    const int size = snprintf(text, sizeof text, "%cshard %u (blocks %u to %u) %s on %.64s: %s", (char)fault, shard,
                              first, first + launcher_step_blocks(&k->step, in_launch(k, shard)) - 1,
                              fault == KERNEL_STEP_LATE ? "timed out" : "faulted", k->w->tasks->self->own.name, cause);
    (ends ? step_work_error : step_work_fault)(k->w, shard, (struct slice){(const uint8_t *)text, (size_t)size});
}

// The kernel has ended its launcher, or has taken too long.
static void blame_call(struct step_launcher *l)
{
    const struct warm_channel *worker = l->worker;
    struct kernel_work *k = l->work;
    const bool is_foreign = worker->end == WARM_EXITED && worker->value == KERNEL_FAULT_FOREIGN;
    char words[LAUNCHER_WORDS_SIZE];
    launcher_last_line(worker->is_garbled ? KERNEL_GARBLED : worker->text, words);
    // A core is no more likely to be broken than the one that would try next, so a repeated fault is the second.
    const bool is_second = k->is_careful && l->device == DEVICE_CPU && worker->outcome.how != SANDBOX_MEMORY;
    if (l->count > 1)
        k->is_careful = true;
    else if (worker->is_late)
        kernel_work_blame(k, *l->shards, KERNEL_STEP_LATE, "look for an endless loop, or raise the timeout", is_second);
    else
        kernel_work_blame(k, *l->shards, is_foreign ? KERNEL_STEP_FOREIGN : KERNEL_STEP_CRASHED,
                          words[0] ? words : "the kernel crashed", is_second || is_foreign);
}

// Did the process end before its kernel began?
static bool failed_to_load(const struct step_launcher *l)
{
    return l->refusal[0] || !l->worker->answers || (l->work && !l->has_begun);
}

static void ended(struct warm_channel *worker)
{
    struct step_launcher *l = worker->context;
    struct kernel_work *k = l->work;
    const bool by_itself = worker->end == WARM_EXITED || worker->end == WARM_EXCEEDED;
    const bool is_stuck = k && worker->is_late && l->has_begun && worker->due_ms < l->due_ms;
    const bool by_peer = worker->end == WARM_REFUSED || worker->end == WARM_LOST;
    const bool is_refusal =
        (by_itself && failed_to_load(l)) || (worker->job.err && worker->job.err != CORE_ERR_INTERRUPTED);
    if (is_stuck)
        snprintf(l->refusal, sizeof l->refusal, "took longer than %d s for one launch", KERNEL_LAUNCH_MS / 1000);
    else if (by_peer || (is_refusal && worker->job.err))
        snprintf(l->refusal, sizeof l->refusal, "%.*s", LAUNCHER_WHY_SIZE, worker->text);
    else if (is_refusal)
        kernel_launcher_explain(worker, l->refusal);
    else if (k && by_itself)
        blame_call(l);
    for (uint32_t i = 0; k && i < l->count; i++) step_work_return(k->w, l->shards[i]);
    for (struct kernel_work *each = l->connection->works; each && l->refusal[0]; each = each->next)
        if (!k || each == k) kernel_work_bar(each, l->device, l->refusal);
    if (k && l->device != DEVICE_CPU && (is_stuck || (is_refusal && !l->has_begun))) {
        l->has_failed = true;
        l->failed_bundle = k->bundle;
    }
    step_launcher_clear(l);
    kernel_connection_serve(l->connection);
}

static void ready(struct warm_channel *worker)
{
    kernel_connection_serve(((struct step_launcher *)worker->context)->connection);
}

const struct warm_user step_launcher_user = {
    .answered = answered, .ended = ended, .ready = ready, .noted = noted, .run = kernel_launcher_run};
