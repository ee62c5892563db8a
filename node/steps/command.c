// A *run* is one start of a step's command. It is a worker (warm_worker.h), so that slots, limits and the owner's rules
// are those of any other. The worker's process is the command itself: its one call is never answered, and lasts until
// it ends. Its files and value are those of a task's part.
//
//   wake -> the worker's turn -> on its thread: write the sent files, run the command, read its result -> ended
//
// Invariants
//   1. A run is freed only after its worker's thread has ended: by `ended`, or when the peer closes.
//   2. Each run has a task of its own, whose folder is deleted with the worker. Nothing enters the store.
#include "node/steps/command.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/frame.h"
#include "core/defaults.h"
#include "core/file.h"
#include "node/home/self.h"
#include "node/steps/command_order.h"
#include "node/task/offered_files.h"
#include "node/task/placeholders.h"
#include "node/task/workers/warm_worker.h"
#include "node/sandbox/pack.h"

enum {
    RESULT_MOST = 256 << 20,  // bytes of output and files, which travel in memory
    SOURCE_MOST = 1 << 20,
    SETUP_SECONDS = 3600,  // of the call, beyond the command's own limit: for copying the offer and the result
    DISK_BLOCK = 4096,
};

struct run {
    struct run *next;
    struct commands *all;
    struct step_work *work;  // NULL: its step has ended
    struct warm_channel *worker;
    uint32_t shard;
    struct command_order order;  // points into `arguments`
    int sent[COMMAND_SENT_MAX];  // with offsets of their own
    char offer[sizeof((struct offered_files *)0)->shown];
    // ---- the thread's, until `ended` ----
    struct task_part part;    // only its folder, limits, end and value
    int result;               // a memfd with the value of a step without a total; -1: none
    char why[STEP_WHY_SIZE];  // the reason why this peer can't run it
    uint8_t arguments[];
};

struct commands {
    struct run *runs;
};

// `data` NULL: it is empty, or can't be mapped.
static struct slice map_file(int file)
{
    struct stat st;
    void *data = fstat(file, &st) ? MAP_FAILED : mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, file, 0);
    return data == MAP_FAILED ? (struct slice){0} : (struct slice){data, (size_t)st.st_size};
}

static void unmap(struct slice bytes)
{
    if (bytes.data) munmap((void *)(uintptr_t)bytes.data, bytes.size);
}

// ---- on the worker's thread ----

static enum core_err write_sent(const struct run *r, uint32_t i, const char *path, uint64_t *room)
{
    char trouble[256];
    struct stat st;
    const enum command_sent_form form = r->order.sent_forms[i];
    if (fstat(r->sent[i], &st)) return core_error_from_errno(errno);
    const uint64_t size = form == COMMAND_SENT_FOLDER ? pack_disk_bytes(r->sent[i], DISK_BLOCK) : (uint64_t)st.st_size;
    if (size > *room) return CORE_ERR_NO_SPACE;
    *room -= size;
    if (form == COMMAND_SENT_FOLDER) return pack_unfold(r->sent[i], path, trouble);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, form == COMMAND_SENT_PROGRAM ? 0755 : 0644);
    if (fd < 0) return core_error_from_errno(errno);
    const struct slice bytes = map_file(r->sent[i]);
    const enum core_err err = bytes.size == size ? file_write(fd, bytes) : CORE_ERR_NO_MEMORY;
    unmap(bytes);
    close(fd);
    return err;
}

static bool write_all_sent(struct run *r, const struct program_order *order)
{
    char path[TASKS_PATH + INPUT_NAME_MAX];
    uint64_t room = order->limits.disk_bytes;
    for (uint32_t i = 0; i < r->order.sent_count && !r->why[0]; i++) {
        snprintf(path, sizeof path, "%s/sent/%s", order->task->folder, r->order.sent_names[i]);
        const enum core_err err = write_sent(r, i, path, &room);
        if (err) snprintf(r->why, sizeof r->why, "can't write the sent files: %s", core_error_text(err));
    }
    return !r->why[0];
}

static enum core_err run_command(struct run *r, struct program_order order)
{
    struct part_row row;
    struct part_command *command = malloc(sizeof *command);
    if (!command) return CORE_ERR_NO_MEMORY;
    part_table_row(&(struct part_table){0}, r->shard, r->offer, &row);
    order.words = command->words;
    order.sent_names = r->order.sent_names;
    order.sent_count = r->order.sent_count;
    order.limits.seconds = r->order.seconds;
    if (!placeholders_replace(r->order.words, r->order.placeholders, &row, command))
        snprintf(r->why, sizeof r->why, "can't name its offer in the command: %s", command->wrong);
    const enum core_err err = r->why[0] ? CORE_ERR_FAILED : program_run(&order, &r->part.end);
    free(command);
    return err;
}

static enum core_err read_result(struct run *r)
{
    char path[TASKS_PATH + INPUT_NAME_MAX], name[INPUT_NAME_MAX];
    uint8_t status[4];
    struct writer w = writer_over(status, sizeof status);
    part_explain_end(&r->part);
    if (r->order.op) return r->part.end.code ? CORE_ERR_OK : part_find_value(&r->part);
    for (uint32_t i = 0; i < r->order.sent_count; i++) {  // their mount points
        snprintf(name, sizeof name, "files/%s", r->order.sent_names[i]);
        part_path(&r->part, name, path);
        (void)remove(path);
    }
    write_u32(&w, r->part.end.code);
    r->result = memfd_create("mycel-result", MFD_CLOEXEC);
    if (r->result < 0 || file_write(r->result, (struct slice){status, sizeof status})) return CORE_ERR_NO_MEMORY;
    return part_pack_result(&r->part, RESULT_MOST, r->result);
}

static enum core_err run_process(struct warm_channel *c, const struct program_order *order, struct sandbox_end *end)
{
    struct run *r = c->context;
    snprintf(r->part.folder, sizeof r->part.folder, "%s", order->folder);
    r->part.limits = order->limits;
    enum core_err err = write_all_sent(r, order) ? run_command(r, *order) : CORE_ERR_FAILED;
    *end = r->part.end;
    if (err || end->how == SANDBOX_CANCELLED) return err;
    err = read_result(r);
    if (err == CORE_ERR_TOO_LARGE)
        snprintf(r->why, sizeof r->why, "sends at most %d MiB of output and files", RESULT_MOST >> 20);
    else if (err)
        snprintf(r->why, sizeof r->why, "can't read the program's result: %s", core_error_text(err));
    return CORE_ERR_OK;
}

// ---- the worker's callbacks ----

static void run_free(struct run *r)
{
    struct run **at = &r->all->runs;
    while (*at != r) at = &(*at)->next;
    *at = r->next;
    if (r->work) r->work->own = NULL;
    for (uint32_t i = 0; i < r->order.sent_count; i++)
        if (r->sent[i] >= 0) close(r->sent[i]);
    if (r->result >= 0) close(r->result);
    free((void *)(uintptr_t)r->part.value.bytes.data);
    free(r);
}

static void report_result(struct run *r, const char *last_words)
{
    uint8_t error[4 + WARM_TEXT];
    struct writer w = writer_over(error, sizeof error);
    const struct slice result = map_file(r->result);
    write_u32(&w, r->part.end.code);
    write_bytes(&w, last_words, strnlen(last_words, WARM_TEXT));
    if (r->order.op && r->part.end.code)
        step_work_error(r->work, r->shard, (struct slice){error, w.size});
    else if (r->order.op || result.data)
        step_work_done(r->work, &r->shard, 1, r->order.op ? r->part.value.bytes : result);
    else
        step_work_refuse(r->work, "is out of memory");
    unmap(result);
}

// The command doesn't run again: its owner has ended it, or the next try would fail alike.
static void ended(struct warm_channel *c)
{
    struct run *r = c->context;
    const bool by_itself = (c->end == WARM_EXITED || c->end == WARM_EXCEEDED) && !c->is_late && !c->is_garbled;
    if (!r->why[0] && !by_itself)
        snprintf(r->why, sizeof r->why, "%s%.150s", c->end == WARM_REFUSED ? "" : "ended the program: ", c->text);
    if (r->work && r->why[0])
        step_work_refuse(r->work, r->why);
    else if (r->work)
        report_result(r, c->last_words);
    run_free(r);
}

// A worker without an open call would be frozen.
static void ready(struct warm_channel *c)
{
    const struct run *r = c->context;
    if (warm_worker_wake(c)) warm_worker_call(c, &(struct warm_call){.seconds = r->order.seconds + SETUP_SECONDS});
}

static void answered(struct warm_channel *c, struct slice answer)
{
    (void)answer;
    warm_worker_reject(c, "it wrote to /tmp/answers");
}

static const struct warm_user command_user = {.answered = answered, .ended = ended, .ready = ready, .run = run_process};

// ---- the kind ----

static bool read_order(const struct step_work *w, struct command_order *o)
{
    return command_order_read(w->arguments, o) && w->offered && w->input_count == o->sent_count &&
           w->whole == (UINT64_C(1) << o->sent_count) - 1 && !w->output_count && w->each == !o->op;
}

static bool code(const struct step_work *w, struct step_code *code)
{
    static uint8_t source[SOURCE_MOST];  // the loop's; the driver copies it
    struct writer text = writer_over(source, sizeof source);
    struct command_order o;
    struct slice sent[COMMAND_SENT_MAX];
    if (!read_order(w, &o)) return false;
    for (uint32_t i = 0; i < o.sent_count; i++) sent[i] = map_file(step_work_input(w, i, 0)->file);
    command_order_source(&text, &o, sent);
    for (uint32_t i = 0; i < o.sent_count; i++) unmap(sent[i]);
    *code = (struct step_code){.source = {source, text.size}, .parts = {o.words, o.sent_list}, .inputs = w->whole};
    return true;
}

static void refuses(void *state, const struct step_work *w, char why[STEP_WHY_SIZE])
{
    struct command_order o;
    (void)state;
    if (!read_order(w, &o) || step_work_queued(w) != 1) snprintf(why, STEP_WHY_SIZE, "got an invalid order");
}

// NULL: no memory or descriptors.
static struct run *run_new(struct commands *all, struct step_work *w)
{
    struct run *r = calloc(1, sizeof *r + w->arguments.size);
    if (!r) return NULL;
    memcpy(r->arguments, w->arguments.data, w->arguments.size);
    bool whole = command_order_read((struct slice){r->arguments, w->arguments.size}, &r->order) &&
                 step_work_take(w, STEP_ANY_NODE, &r->shard);
    if (!r->order.seconds)
        r->order.seconds = charter_is_cluster(&w->tasks->self->charter) ? TASK_SECONDS_MAX : DEFAULT_PART_HOURS * 3600;
    r->next = all->runs;
    r->all = all;
    r->work = w;
    r->result = -1;
    r->part.value = (struct part_value){.op = r->order.op, .best = r->order.best, .part = r->shard};
    snprintf(r->offer, sizeof r->offer, "%s", w->offered->shown);
    all->runs = w->own = r;
    for (uint32_t i = 0; i < r->order.sent_count; i++) {
        char path[32];
        snprintf(path, sizeof path, "/proc/self/fd/%d", step_work_input(w, i, 0)->file);
        whole &= (r->sent[i] = open(path, O_RDONLY | O_CLOEXEC)) >= 0;
    }
    if (!whole) run_free(r);
    return whole ? r : NULL;
}

static void wake(void *state, struct step_work *w)
{
    char why[TASK_WHY_SIZE] = "has no memory or descriptors left";
    struct run *r = run_new(state, w);
    if (r) {
        struct warm_order order = {.member = w->caller,
                                   .program = r->order.words,
                                   .cpus = r->order.cpus,
                                   .memory_bytes = r->order.memory_bytes,
                                   .offered = w->offered};
        random_bytes(&order.connection, sizeof order.connection);
        r->worker = warm_worker_take(w->tasks, &order, 0, &command_user, r, why);
    }
    if (r && r->worker) return;
    if (r) run_free(r);
    step_work_refuse(w, why);
}

// Unlike warm_worker_close, this leaves the callback `ended`.
static void end(void *state, struct step_work *w)
{
    struct run *r = w->own;
    (void)state;
    if (!r) return;
    r->work = NULL;
    warm_channel_end(r->worker, WARM_CLOSED, 0, "");
}

static void close_all(void *state)
{
    for (struct run *r = ((struct commands *)state)->runs, *next; r; r = next) {
        next = r->next;
        run_free(r);
    }
}

const struct step_kind command_step_kind = {
    .size = sizeof(struct commands), .code = code, .refuses = refuses, .wake = wake, .end = end, .close = close_all};
