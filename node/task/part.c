// One part on this peer: creates a folder with its files, and runs the program in a sandbox. Then part_result.c makes
// an object of its output.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "core/check.h"
#include "gossip/gossip.h"
#include "runs/task/queue.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/task/kernel/kernel_batch.h"
#include "node/task/placeholders.h"
#include "node/task/reach.h"
#include "node/task/program.h"
#include "node/task/tasks.h"
#include "client/refusal.h"

enum {
    ALONE_MS = 3000,       // how long another member may still find room for a result
    CANCELLED_MS = 10000,  // how long the output of a cancelled part stays for its task's maker
    CODE_MEMORY = 137,
    CODE_DISK = 153,
    NAME_SIZE = sizeof "/task/" + INPUT_NAME_MAX,
};

// ---- on the part's thread: the program and its output ----

void part_say(const struct task_part *p, const char *text)
{
    char path[TASKS_PATH + INPUT_NAME_MAX];
    part_path(p, "err", path);
    FILE *err = fopen(path, "ae");
    if (!err) return;
    fprintf(err, "mycel: %s\n", text);
    fclose(err);
}

void part_explain_end(struct task_part *p)
{
    static const struct {
        uint32_t code;
        const char *text;
    } ends[] = {[SANDBOX_LATE] = {TASK_CODE_LATE, "ended: it took longer than --timeout says"},
                [SANDBOX_MEMORY] = {CODE_MEMORY, "ended: it wanted more memory than this peer lends"},
                [SANDBOX_DISK] = {CODE_DISK, "ended: it wrote more than this peer has room for"}};
    if (p->end.how == SANDBOX_ENDED && p->end.code == CODE_DISK) p->end.how = SANDBOX_DISK;  // the kernel ended it
    if (p->end.how == SANDBOX_ENDED || p->end.how == SANDBOX_CANCELLED) return;
    p->end.code = ends[p->end.how].code;
    part_say(p, ends[p->end.how].text);
}

const struct part_reach *part_reach_of(const struct task_part *p)
{
    return p->reach ? p->reach : p->task->reach;
}

static const char *part_name(const struct task_part *p, char out[NAME_SIZE])
{
    const bool works_elsewhere = part_reach_of(p) && part_reach_of(p)->needs.reach.workdir.size;
    const bool is_copied = p->input.name && !p->input.in_place;
    const int lead = snprintf(out, NAME_SIZE, "%s", works_elsewhere && is_copied ? "/task/" : "");
    task_part_name(&p->task->inputs, p->first, p->digits, p->input_number, out + lead);
    return out;
}

static enum core_err run_program(struct task_part *p)
{
    char name[NAME_SIZE];
    struct part_row row;
    struct part_command *command = malloc(sizeof *command);
    if (!command) return CORE_ERR_NO_MEMORY;
    const struct program_order order = {.task = p->task,
                                        .folder = p->folder,
                                        .words = command->words,
                                        .whole_paths = p->kind->whole_paths && p->kind->whole_paths(p->program),
                                        .affinity = &p->affinity,
                                        .limits = p->limits,
                                        .threads = p->need.cpus,
                                        .cancelled = &p->job.cancelled,
                                        .warned = &p->warned,
                                        .reach = p->reach,
                                        .worker = p->worker_name[0] ? p->worker_name : NULL,
                                        .lease = p->is_leased ? p->task->lease : 0,
                                        .reused = p->reuses ? &p->task->all->threads[p->slot]->sandbox : NULL};
    part_table_row(&p->task->inputs.table, p->input_number, part_name(p, name), &row);
    const bool named = placeholders_replace(p->program, p->placeholders, &row, command);
    enum core_err err = named ? part_note_inputs(p) : CORE_ERR_MALFORMED;
    if (!err) err = program_run(&order, &p->end);
    free(command);
    return err;
}

// VERIFY_FAILED: other members may have the right file.
static enum core_err run_if_fresh(struct task_part *p)
{
    if (!part_reach_is_stale(p)) return run_program(p);
    const bool fails = p->is_entry ? p->is_last_resort : p->task->reach && atomic_load(&p->task->reach->stale_fails);
    if (!fails) return CORE_ERR_VERIFY_FAILED;
    p->end = (struct sandbox_end){.code = TASK_CODE_NO_INPUT};
    part_say(p, "not run: no member has its input with the size and time that it had when the task began");
    return CORE_ERR_OK;
}

// A part that is compared has no worker's name, and its output mustn't depend on the member.
static void say_gpu_warning(const struct task_part *p)
{
    char text[2 * TASK_WHY_SIZE];
    if (!p->gpu_warning[0] || !p->worker_name[0] || p->worker) return;
    snprintf(text, sizeof text, "warning: %s %s", p->worker_name, p->gpu_warning);
    part_say(p, text);
}

static void part_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct task_part *p = (struct task_part *)job;
    const uint64_t began_ms = p->worker ? p->began_ms : node_clock_ms();
    if (!job->err) job->err = gpu_watch_run(p->gpu_check, &job->cancelled, &p->end);
    if (!job->err) job->err = p->worker ? p->kind->make(p) : p->batch ? CORE_ERR_NO_MEMORY : run_if_fresh(p);
    if (job->err || p->end.how == SANDBOX_CANCELLED) return;
    p->usage.took_ms = (uint32_t)MIN(node_clock_ms() - began_ms, UINT32_MAX);
    p->usage.memory_kib = (uint32_t)MIN(p->end.memory_bytes / 1024, UINT32_MAX);
    say_gpu_warning(p);
    part_explain_end(p);
    if (p->batch && !p->end.code) return;
    job->err = part_store(p);
    if (job->err) p->end.why[0] = 0;  // the program was sandboxed, with or without control groups
}

// ---- on the loop ----

void part_free(struct task_part *p)
{
    free((void *)(uintptr_t)p->value.bytes.data);
    free((void *)(uintptr_t)p->carried.data);
    kernel_batch_close(p->batch);
    part_reach_free(p->reach);
    free(p->gpu_check);
    free(p->program_copy);
    free(p);
}

void part_drop(struct task_part *p)
{
    struct task_part **link = &p->task->parts;
    while (*link != p) link = &(*link)->next;
    *link = p->next;
    keeper_release(p->task->all->keeper, &p->object);
    // The part after those that ran may have failed when its object was put.
    for (uint32_t i = 0; p->batch && i <= p->batch->ran && i < p->batch->count; i++)
        keeper_release(p->task->all->keeper, &p->batch->parts[i].out);
    if (p->keeps_folder && p->task->spare_count < TASK_SLOTS_MAX)
        p->task->spare_folders[p->task->spare_count++] = p->folder_number;
    else if (!p->task->warm)
        tasks_clear(p->task->all, p->folder);
    part_free(p);
}

void part_cancel(struct task_part *p)
{
    atomic_store(&p->job.cancelled, true);
    if (p->on_device) atomic_store(&p->on_device->cancelled, true);
    if (p->worker && p->worker->user) warm_channel_end(p->worker, WARM_CLOSED, 0, "");
}

void part_warn(struct task_part *p)
{
    if (p->stage == PART_RUNNING && !p->kind->begin && !p->task->builtin)
        atomic_store(&p->warned, true);
    else
        part_cancel(p);
}

void part_give_back(struct task_part *p)
{
    p->given_back = true;
    part_cancel(p);
}

void part_lose(struct task_part *p, const char *why)
{
    struct task_reply reply = {.what = TASK_LOST, .part = p->number, .slot = p->batch ? p->batch->slot : 0};
    struct tasks *all = p->task->all;
    const struct core_hash run = p->task->run;
    snprintf(reply.why, sizeof reply.why, "%s", why);
    reply.lacks_input = refusal_of(why) == REFUSAL_CANT_FETCH;
    event_emit(&all->rt->events, "task.lost", EV_HASH("task", &run), EV_U64("part", p->number), EV_TEXT("why", why));
    if (p->task->warm) warm_turn_lost(p, why);
    part_drop(p);
    tasks_tell(all, &run, &reply);
}

static void part_done(struct worker_job *job);

void part_start(struct task_part *p)
{
    struct tasks *all = p->task->all;
    if (p->is_leased && !task_arm_lease(p->task)) {
        part_lose(p, "can't make a timer for its lease");
        return;
    }
    part_room_take(p);
    if (!p->task->warm && !tasks_thread(all, p->slot)) {
        part_room_free(p);
        part_lose(p, "can't start a thread for it");
        return;
    }
    slot_scheduler_begin(&all->turns, task_is_own(p->task));
    slot_scheduler_hold(&all->turns, &p->task->owner, (int32_t)slot_set_count(&p->slots), all->rt->now_ms);
    p->stage = PART_RUNNING;
    p->usage.began_ms = node_wall_ms();
    p->began_ms = all->rt->now_ms;
    p->job = (struct worker_job){.name = "task", .priority = JOB_NORMAL, .run = part_run, .done = part_done};
    if (p->gpus && !p->kind->begin) p->gpu_check = gpu_watch_prepare(p->task, p->gpus, GPU_USER_PART);
    const struct core_hash task = p->task->run;
    const struct task_reply began = {.what = TASK_BEGAN, .part = p->number};
    const bool tells = !p->task->warm && !p->batch;
    if (p->kind->begin)
        p->kind->begin(p);
    else
        part_finish(p);
    if (tells) tasks_tell(all, &task, &began);
}

void part_finish(struct task_part *p)
{
    if (p->worker) p->worker->user = NULL;
    worker_submit(&p->task->all->threads[p->slot]->worker, &p->job);
}

static void report_object(struct task_part *p)
{
    struct tasks *all = p->task->all;
    const struct core_hash run = p->task->run;
    const struct task_reply reply = {.what = TASK_ENDED,
                                     .part = p->number,
                                     .outcome = p->end.code ? TASK_PART_FAILED : TASK_PART_DONE,
                                     .code = p->end.code,
                                     .timed_out = p->end.how == SANDBOX_LATE,
                                     .size = p->size,
                                     .usage = p->usage,
                                     .object = p->object,
                                     .carried = p->carried};
    p->carried = (struct slice){0};
    part_drop(p);
    tasks_tell(all, &run, &reply);
    free((void *)(uintptr_t)reply.carried.data);
}

void part_stored(struct task_part *p)
{
    struct tasks *all = p->task->all;
    if (hash_is_zero(&p->object)) {
        report_object(p);
        return;
    }
    tasks_keep(all, &p->id, &p->object, p->size, p->readers, "out", p->is_entry ? 0 : p->number);
    p->stage = PART_KEEPING;
    p->kept_ms = all->rt->now_ms;
    const struct core_hash run = p->task->run;
    tasks_tell(all, &run, &(struct task_reply){.what = TASK_RAN, .part = p->number, .code = p->end.code});
}

static void report_value(struct task_part *p)
{
    struct tasks *all = p->task->all;
    const struct core_hash run = p->task->run;
    const struct task_reply reply = {.what = TASK_ENDED,
                                     .part = p->number,
                                     .outcome = TASK_PART_DONE,
                                     .size = p->value.shape,
                                     .object = p->value.hash,
                                     .usage = p->usage,
                                     .value = p->value.bytes};
    p->value.bytes = (struct slice){0};
    part_drop(p);
    tasks_tell(all, &run, &reply);
    free((void *)(uintptr_t)reply.value.data);
}

// The program of a cancelled part has ended. Its task's maker may still ask for its last output.
static void part_linger(struct task_part *p)
{
    const struct core_hash run = p->task->run;
    p->stage = PART_CANCELLED;
    p->stopped = true;
    p->kept_ms = p->task->all->rt->now_ms;
    tasks_tell(p->task->all, &run, &(struct task_reply){.what = TASK_STOPPED, .part = p->number});
}

static void part_done(struct worker_job *job)
{
    struct task_part *p = (struct task_part *)job;
    struct tasks *all = p->task->all;
    char why[TASK_WHY_SIZE];
    const bool had_worker = p->worker;
    if (had_worker) p->worker->part = NULL;
    p->worker = NULL;
    all->threads[p->slot]->used_ms = all->rt->now_ms;
    gpu_watch_conclude(all, &p->gpu_check);
    if (p->end.code && p->end.how != SANDBOX_CANCELLED) gpu_watch_suspect(all, p->gpus);
    part_leave_slot(p);
    parts_start(all);
    const bool cancelled = job->err == CORE_ERR_INTERRUPTED || p->end.how == SANDBOX_CANCELLED;
    // The part may have seen its worker end before it saw its own cancellation: that is no failure of its program.
    const bool cut_short = cancelled || (had_worker && (job->err || p->end.code || p->batch));
    if (atomic_load(&p->warned) && !all->stopping) {
        part_linger(p);
        return;
    }
    // Its watchdog may have been faster than this loop.
    if (cancelled && p->is_leased && p->task->lease && !atomic_load(&job->cancelled)) p->stopped = true;
    if (cut_short && p->stopped && !all->stopping) {
        part_stopped(p);
        return;
    }
    if (cut_short && p->given_back && !all->stopping) {
        part_lose(p, "rests");
        return;
    }
    if (p->batch && !all->stopping && (cancelled || !job->err)) {
        kernel_batch_ran(p, cancelled);
        return;
    }
    if (cancelled) {
        part_drop(p);  // the peer is stopping, or the task has ended
        return;
    }
    if (job->err == CORE_ERR_VERIFY_FAILED && p->input.in_place && part_reach_of(p)) {
        part_reach_leave(p);
        return;
    }
    if (job->err == CORE_ERR_NO_SPACE) runtime_disk_failed(all->rt, job->err, "a part's result");
    if (job->err == CORE_ERR_REFUSED) trial_failed(all, p->end.why);
    if (job->err && refusal_of(p->end.why) == REFUSAL_GPU_WITHDRAWN) {
        part_lose(p, p->end.why);
        return;
    }
    if (job->err) {
        snprintf(why, sizeof why, "can't run it: %.80s", p->end.why[0] ? p->end.why : core_error_text(job->err));
        part_lose(p, why);
        return;
    }
    if (p->value.bytes.size)
        report_value(p);
    else
        part_stored(p);
}

static void start(struct task_part *p)
{
    if (p->stopped) {
        part_stopped(p);
        return;
    }
    if (task_is_withdrawn(p->task)) {  // while its files were fetched
        part_lose(p, "rests");
        return;
    }
    if (p->task->builtin) {
        builtin_start(p);
        return;
    }
    part_queue(p);
}

static void input_here(void *context, enum core_err err)
{
    struct task_part *p = context;
    char why[TASK_WHY_SIZE];
    const char *name;
    struct stat st;
    if (err) {
        snprintf(why, sizeof why, "%s what part %u needs: %s", refusal_words(REFUSAL_CANT_FETCH), p->number,
                 core_error_text(err));
        part_lose(p, why);
        return;
    }
    const int at = part_find_input(p, &name, &st);
    if (at >= 0) {
        p->input_s = st.st_mtim.tv_sec;
        p->input_ns = st.st_mtim.tv_nsec;
        close(at);
    }
    start(p);
}

// Creates the folder, and those for its input's path.
static bool make_folders(struct task_part *p)
{
    char path[TASKS_PATH + INPUT_NAME_MAX];
    if (!p->has_folder && !program_make_folder(p->folder)) return false;
    if (p->input.in_place) return true;
    for (const char *at = p->input.name ? strchr(p->input.name, '/') : NULL; at; at = strchr(at + 1, '/')) {
        char name[INPUT_NAME_MAX + 8];
        snprintf(name, sizeof name, "files/%.*s", (int)(at - p->input.name), p->input.name);
        part_path(p, name, path);
        if (mkdir(path, 0755) && errno != EEXIST) return false;
    }
    return true;
}

void part_go_on(struct task_part *p)
{
    char path[TASKS_PATH + INPUT_NAME_MAX], name[INPUT_NAME_MAX + 8];
    const struct task_inputs *inputs = &p->task->inputs;
    if (p->stage != PART_WAITING) return;
    if (p->input_number < inputs->part_count && !p->batch) p->input = inputs->parts[p->input_number];
    if (!p->task->warm && !make_folders(p)) {
        part_lose(p, "can't make a folder for it");
        return;
    }
    if (!p->input.name || p->input.in_place) {
        start(p);
        return;
    }
    p->stage = PART_FETCHING;
    snprintf(name, sizeof name, "files/%s", p->input.name);
    part_path(p, name, path);
    tasks_fetch(p->task, &p->input.object, path, p->input.program ? TASK_FETCH_PROGRAM : TASK_FETCH_FILE, input_here,
                p);
}

struct task_part *part_add(struct task *t, const struct task_work *work, const struct task_spec *spec)
{
    struct task_part *p = calloc(1, sizeof *p);
    uint8_t buffer[TASK_READERS_SIZE];
    const struct slice readers = task_tail_readers(&spec->tail, &spec->creator, buffer);
    uint8_t *program = malloc(spec->program.size + readers.size);
    struct kernel_batch *batch = t->kernel ? kernel_batch_open(t, work) : NULL;
    if (!p || !program || (t->kernel && !batch) || (!t->is_mixed && !part_reach_open(t, spec))) {
        kernel_batch_close(batch);
        free(p);
        free(program);
        return NULL;
    }
    memcpy(program, spec->program.data, spec->program.size);
    memcpy(program + spec->program.size, buffer, readers.size);
    const bool is_compared = task_spec_workers_needed(spec) > 1;
    *p = (struct task_part){
        .next = t->parts,
        .task = t,
        .id = t->run,
        .is_leased = true,
        .number = work->part,
        .input_number = work->part % task_spec_distinct(spec),
        .program = {program, spec->program.size},
        .program_copy = program,
        .readers = {program + spec->program.size, readers.size},
        .kind = t->warm ? &warm_part_kind : part_kind_of(spec->program),
        .reuses = spec->replicas < 2,  // otherwise the process ids would differ between the replicas
        .is_only_part = spec->parts == 1,
        .may_lack_object = spec->tail.measured,
        .may_carry = (uint32_t)spec->tail.carried,
        .first = spec->first,
        .digits = spec->digits,
        .placeholders =
            (enum task_placeholders)(spec->tail.placeholders | (spec->tail.shell_1_3 ? TASK_PLACEHOLDERS_1_3 : 0)),
        .need = {spec->cpus, spec->memory_bytes, batch ? batch->device != DEVICE_CPU : task_spec_gpus(spec)},
        .gpu_memory = spec->tail.gpu_memory,
        .priority = spec->priority,
        .device = batch ? batch->device : 0,
        .batch = batch,
        .value = {.op = spec->reduce, .best = spec->best, .part = work->part % task_spec_distinct(spec)},
        .seconds = spec->seconds};
    if (!is_compared) (void)member_name(t->all->protocol->peer, &t->all->self->key.id, p->worker_name);
    p->has_folder = t->spare_count > 0;
    p->folder_number = p->has_folder ? t->spare_folders[--t->spare_count] : ++t->all->folders;
    snprintf(p->folder, sizeof p->folder, "%s/part-%u", t->folder, p->folder_number);
    t->parts = p;
    return p;
}

// False: its variables can't be read, or there is no memory.
static bool make_entry(struct task_part *p, const struct task_work *work, const struct task_entry *entry)
{
    static const char plain[] = "sh";  // a queue is lent slots for plain programs
    p->id = entry->id;
    p->is_entry = true;
    p->is_leased = entry->status.lease_ms != UINT64_MAX;
    p->is_last_resort = work->is_last_resort;
    p->created_ms = entry->spec.created_ms;
    p->kind = part_kind_of((struct slice){(const uint8_t *)plain, sizeof plain});
    if (!p->task->is_mixed || task_reach_is_empty(&entry->spec.tail.reach)) return true;
    p->reach = part_reach_make(&entry->spec);
    return p->reach && variables_unseal(p->task, entry, p->reach);
}

void part_begin(struct task *t, const struct task_work *work, const struct task_spec *spec,
                const struct task_entry *entry)
{
    if (part_find(t, work)) return;  // requested again
    struct task_part *p = part_add(t, work, spec);
    if (!p)
        tasks_tell(
            t->all, &t->run,
            &(struct task_reply){.what = TASK_LOST, .part = work->part, .slot = work->slot, .why = "has no memory"});
    else if (entry && !make_entry(p, work, entry))
        part_lose(p, "can't read its variables");
    else if (t->state == TASK_READY)
        part_go_on(p);
}

bool part_is_kept(const struct task_part *p, const struct core_hash *object)
{
    const struct tasks *all = p->task->all;
    struct keep_object o;
    if (keep_find(all->keeper->keep, object, &o) || !o.here || !o.wanted) return false;  // about to become durable
    return o.kept || (!o.place && all->rt->now_ms >= p->kept_ms + ALONE_MS);
}

bool part_tick(struct task_part *p)
{
    if (p->stopped && (p->stage == PART_WAITING || p->stage == PART_QUEUED)) {
        part_stopped(p);
        return true;
    }
    if (p->stage == PART_CANCELLED && p->task->all->rt->now_ms >= p->kept_ms + CANCELLED_MS) {
        part_drop(p);
        return true;
    }
    if (p->batch) return kernel_batch_tick(p);
    if (p->stage != PART_KEEPING || !part_is_kept(p, &p->object)) return false;
    report_object(p);
    return true;
}
