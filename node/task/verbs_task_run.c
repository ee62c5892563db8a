// The verb task run: stores the uploaded files as objects, and creates a task from them. If this peer has given the
// same task before, and that has lost its caller, follows that one instead, unless the client calls it outdated. A task
// has one caller at a time, since a caller ends it.
//
// The client sends the files through a pipe, one after the other (task_stream in node/task/inputs.h).
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/check.h"
#include "gossip/gossip.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/task/reach.h"
#include "node/task/task_draft.h"
#include "node/task/verbs_task.h"
#include "node/job_limits.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/store/shared_files.h"

enum { PIPE_MS = 60000, TELL_MS = 500 };

struct reading {
    struct worker_job job;
    struct tasks *all;
    struct control_server *control;
    uint64_t session;
    int file;
    struct task_draft draft;
    struct reach_order reach;              // the draft's points here, ..
    struct core_id hosts[TASK_HOSTS_MAX];  // .. here, ..
    uint8_t readers[TASK_READERS_SIZE];    // .. and here
    _Atomic uint64_t stored;
};

struct waiting {
    struct reading *job;        // NULL: it has ended
    struct reading *postponed;  // its files are stored, but the mesh has no room for the task yet; NULL: none
    uint64_t told_ms;
};

// ---- on the thread ----

static enum core_err read_exactly(int fd, void *out, size_t size)
{
    for (size_t at = 0; at < size;) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        if (poll(&p, 1, PIPE_MS) == 0) return CORE_ERR_TIMED_OUT;
        const ssize_t n = read(fd, (uint8_t *)out + at, size - at);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return core_error_from_errno(errno);
        if (n == 0) return CORE_ERR_TRUNCATED;
        at += (size_t)n;
    }
    return CORE_ERR_OK;
}

static enum core_err read_time(const struct reading *r, struct task_input *input)
{
    uint8_t bytes[INPUT_TIME_SIZE] = {0};
    // Such an input lies in a shared folder.
    if (!r->reach.owned.reach.folders.size) return CORE_ERR_MALFORMED;
    const enum core_err err = read_exactly(r->file, bytes, sizeof bytes);
    struct reader in = reader_over(bytes, sizeof bytes);
    input->in_place = true;
    input->changed_s = (int64_t)read_u64(&in);
    input->changed_ns = read_u32(&in);
    return err;
}

static enum core_err store_small(struct reading *r, uint64_t size, struct core_hash *object)
{
    uint8_t *bytes = malloc((size_t)size + 1);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    enum core_err err = read_exactly(r->file, bytes, (size_t)size);
    if (!err)
        err = shared_store_put_bytes(r->all->store, (struct slice){bytes, (size_t)size}, r->draft.readers, object);
    free(bytes);
    return err;
}

static enum core_err read_table(struct reading *r, uint64_t size)
{
    if (size > INPUTS_LIMIT || r->draft.inputs.table.bytes) return CORE_ERR_TOO_LARGE;
    uint8_t *bytes = malloc((size_t)size + 1);
    enum core_err err = bytes ? read_exactly(r->file, bytes, (size_t)size) : CORE_ERR_NO_MEMORY;
    if (!err) err = part_table_read((struct slice){bytes, (size_t)size}, &r->draft.inputs.table);
    free(bytes);
    return err;
}

// Reads the next file of the stream; `more` false: there are no more.
static enum core_err read_file(struct reading *r, bool *more)
{
    uint8_t head[TASK_STREAM_HEAD];
    char name[INPUT_NAME_MAX + 1];
    enum core_err err = read_exactly(r->file, head, sizeof head);
    struct reader in = reader_over(head, sizeof head);
    const uint8_t what = read_u8(&in);
    struct task_input input = {.name = name,
                               .size = read_u64(&in),
                               .program = what & TASK_STREAM_PROGRAM,
                               .folder = what & TASK_STREAM_FOLDER,
                               .stored = what & TASK_STREAM_STORED};
    const uint32_t size = read_u32(&in);
    *more = !err && what != 0;
    if (!*more) return err;
    if (what == TASK_STREAM_TABLE) return read_table(r, input.size);
    if (size > INPUT_NAME_MAX) return CORE_ERR_TOO_LARGE;
    err = read_exactly(r->file, name, size);
    name[size] = 0;
    if (!err && what == (TASK_STREAM_PART | TASK_STREAM_IN_PLACE))
        err = read_time(r, &input);
    else if (!err && input.stored)
        err = read_exactly(r->file, input.object.bytes, CORE_HASH_SIZE);
    else if (!err)
        err = input.size < STORE_FILE_LEAST
                  ? store_small(r, input.size, &input.object)
                  : shared_store_put_pipe(r->all->store, r->file, input.size, r->draft.readers, NULL, &input.object);
    err = task_draft_add(r->all, &r->draft, what & TASK_STREAM_SENT, &input, err);
    atomic_fetch_add(&r->stored, 1);
    return err;
}

static void read_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct reading *r = (struct reading *)job;
    bool more = r->file >= 0;
    while (more && !job->err) job->err = read_file(r, &more);
    if (!job->err) job->err = task_draft_finish(r->all, &r->draft);
}

// ---- on the loop ----

static bool gets_large_leases(const struct task_spec *spec)
{
    const bool leases_many = spec->tail.jobs ? spec->tail.jobs > TASK_LEASE_SMALL : task_spec_has_side_effects(spec);
    return leases_many && spec->parts > TASK_LEASE_SMALL;
}

// An object costs several syncs and messages, which slow a task with many short parts. But every member holds what
// reports carry in its memory, also one that --host doesn't name.
static uint64_t carried_bytes(const struct task_draft *d)
{
    enum { PARTS_LEAST = 200, TASK_BYTES = 32 << 20, BYTES_LEAST = 100 };
    const struct task_spec *spec = &d->spec;
    const bool is_plain = !d->order.builtin && !task_spec_is_kernel(spec) && !spec->reduce && spec->replicas == 1;
    if (!is_plain || spec->parts < PARTS_LEAST || spec->tail.hosts.size) return 0;
    const uint64_t bytes = MIN(TASK_BYTES / spec->parts, TASK_CARRIED_MAX);
    return bytes < BYTES_LEAST ? 0 : bytes;
}

static bool is_same_command(const struct task_spec *a, const struct task_spec *b)
{
    const bool same_parts = a->parts == b->parts && a->replicas == b->replicas && a->first == b->first &&
                            a->digits == b->digits && hash_equal(&a->inputs, &b->inputs);
    const bool same_limits = a->seconds == b->seconds && a->retries == b->retries && a->cpus == b->cpus &&
                             a->memory_bytes == b->memory_bytes && a->gpu == b->gpu && a->priority == b->priority;
    const bool same_program =
        a->program.size == b->program.size && memcmp(a->program.data, b->program.data, a->program.size) == 0;
    const bool same_total = a->reduce == b->reduce && a->best == b->best;
    struct task_tail tail = a->tail;
    // These depend on the release that has made the task, not on the command.
    if (tail.placeholders == TASK_PLACEHOLDERS_1_1) tail.placeholders = b->tail.placeholders;
    tail.shell_1_3 = b->tail.shell_1_3;
    tail.measured = b->tail.measured;
    tail.large_leases = b->tail.large_leases;
    tail.carried = b->tail.carried;
    tail.arbitrated = b->tail.arbitrated;
    return same_parts && same_limits && same_program && same_total && task_tail_equal(&tail, &b->tail);
}

// The request's entry for the task; NULL: it has none.
static json_t *find_outdated(const struct session *s, const struct core_hash *task)
{
    char id[2 * CORE_HASH_SIZE + 1];
    json_t *entry;
    size_t i;
    hex_encode(id, task->bytes, CORE_HASH_SIZE);
    json_array_foreach(json_object_get(s->request, "outdated"), i, entry)
    {
        if (json_is_string(entry) && strcmp(json_string_value(entry), id) == 0) return entry;
    }
    return NULL;
}

// A search for an unfetched task of the same command.
struct repeat {
    const struct reading *reading;
    const struct session *session;
    json_t *passed_over;  // the ids of those that are the same, but outdated
    bool is_found, is_entry;
    struct core_hash id;
};

static bool pass_task(void *context, const struct task_ref *ref)
{
    struct repeat *r = context;
    const struct tasks *all = r->reading->all;
    char failure[TASK_FAILURE_SIZE];
    if (!is_same_command(&ref->it.spec, &r->reading->draft.spec)) return true;
    if (ref->it.is_given_up || ref->it.status.taken || task_failure(all, ref, failure)) return true;
    json_t *outdated = find_outdated(r->session, &ref->it.id);
    if (outdated) json_array_append(r->passed_over, outdated);
    r->is_found = !outdated && !task_has_caller(all, &ref->it.id);
    r->id = ref->it.id;
    r->is_entry = ref->is_entry;
    return !r->is_found;
}

static void read_failed(const struct tasks *all, struct session *s, enum core_err err)
{
    char cause[JOB_LIMITS_TEXT];
    if (err == CORE_ERR_LIMIT)
        session_fail(s, err, job_limits_cause(all->protocol, cause), "%s", cause);
    else if (err == CORE_ERR_TIMED_OUT)
        session_fail(s, err, "check the disk with the files", "no byte of the files could be read for a minute");
    else if (err == CORE_ERR_TRUNCATED)
        session_fail(s, err, "try again", "the command ended before all files were read");
    else if (err == CORE_ERR_USAGE)
        session_fail(s, err, "name them by --each '*.txt', and send nothing along",
                     "built-in programs take only files");
    else if (err == CORE_ERR_MALFORMED)
        session_fail(s, CORE_ERR_USAGE, "give names inside this folder, each once",
                     "a file's path leads outside this folder");
    else
        session_fail(s, err, err == CORE_ERR_NO_SPACE ? "free some space on the home's disk" : "try again",
                     "the task cannot be made: %s", core_error_text(err));
}

static void close_reading(struct reading *r)
{
    if (r->file >= 0) close(r->file);
    task_inputs_free(&r->draft.inputs);
    free(r);
}

// The table of jobs is full, but mostly of this peer's own tasks, which leave it as they finish.
static bool waits_for_room(const struct tasks *all, enum core_err err)
{
    const struct protocol *p = all->protocol;
    const struct job *job;
    uint32_t unfinished = 0;
    if (err != CORE_ERR_LIMIT || (p->refusal.limit != PEER_LIMIT_MAKER && p->refusal.limit != PEER_LIMIT_ALL))
        return false;
    for (uint32_t i = 0; (job = peer_job_at(p->peer, i, &task_kind)); i++)
        unfinished += !job_ended(job) && !job_status(job).only_keeps && task_made_here(all, job);
    return unfinished >= JOBS_MAX / 2;
}

static enum core_err start_task(struct reading *r, struct session *s, struct repeat *repeat)
{
    struct tasks *all = r->all;
    struct task_draft *d = &r->draft;
    d->values = (struct slice){r->reach.values, r->reach.values_size};
    d->repeat_key = task_repeat_key(all, s);
    task_refs_with_program(all->protocol->peer, &all->self->key.id, d->spec.program, d->repeat_key, pass_task, repeat);
    if (repeat->is_found) {
        // The home may have lost the values of a task that asks for them.
        const enum core_err err = d->values.size && !repeat->is_entry ? variables_keep(all, d->values) : CORE_ERR_OK;
        if (!err) task_draft_join(all, d, &repeat->id);
        return err;
    }
    const enum core_err err = task_after_remember(all, s, &d->spec);
    if (err) return err;
    if (d->spec.replicas > 1) d->spec.tail.arbitrated = !session_flag(s, "may_differ");
    d->spec.tail.measured = !d->order.builtin && !task_spec_is_kernel(&d->spec);
    d->spec.tail.large_leases = gets_large_leases(&d->spec);
    d->spec.tail.carried = session_flag(s, "may_carry") ? carried_bytes(d) : 0;
    d->may_queue = session_flag(s, "may_queue");
    d->is_awaited = !session_flag(s, "detach");
    return task_draft_start(all, d, &repeat->id);
}

// Starts the task and follows it, or fails the session. Under overload the reading stays, for another try.
static void submit(struct reading *r, struct session *s, enum core_err err)
{
    struct waiting *waiting = s->state;
    struct repeat repeat = {.reading = r, .session = s, .passed_over = json_array()};
    char cause[JOB_LIMITS_TEXT] = "the deciders of the job's queue are behind, or offline";
    if (!err) err = start_task(r, s, &repeat);
    const bool waits = err == CORE_ERR_WOULD_BLOCK || waits_for_room(r->all, err);
    if (waits && !waiting->postponed) {
        if (err == CORE_ERR_LIMIT) (void)job_limits_cause(r->all->protocol, cause);
        session_wait(s, "", cause, "the task is submitted as soon as there is room; 'mycel status' says more");
    }
    waiting->job = NULL;
    waiting->postponed = waits ? r : NULL;
    if (err && !waits) {
        task_draft_forget(r->all, &r->draft);
        if (err != CORE_ERR_INTERRUPTED) read_failed(r->all, s, err);
    } else if (!err) {
        s->hooks = (struct session_hooks){0};
        s->state = NULL;
        free(waiting);
        session_send(s, json_pack("{s:b, s:O?, s:[], s:s}", "goes_on", repeat.is_found, "passed_over",
                                  repeat.passed_over, "older", "needs_version", ""));
        task_follow_as_caller(r->all, s, &repeat.id, !session_flag(s, "detach"));
    }
    json_decref(repeat.passed_over);
    if (!waits) close_reading(r);
}

// Its client is gone.
static void abandon(struct reading *r)
{
    task_draft_forget(r->all, &r->draft);
    close_reading(r);
}

static void read_done(struct worker_job *job)
{
    struct reading *r = (struct reading *)job;
    struct session *s = control_session_find(r->control, r->session);
    if (s)
        submit(r, s, job->err);
    else
        abandon(r);
}

static void read_tick(struct session *s, uint64_t now_ms)
{
    struct waiting *w = s->state;
    if (now_ms < w->told_ms + TELL_MS) return;
    w->told_ms = now_ms;
    if (w->job) session_send(s, json_pack("{s:I}", "stored", (json_int_t)atomic_load(&w->job->stored)));
    if (w->postponed) submit(w->postponed, s, CORE_ERR_OK);
}

static void read_closed(struct session *s)
{
    struct waiting *w = s->state;
    // A peer that stops has closed its store already, which then has no holds.
    if (w->postponed) (w->postponed->all->stopping ? close_reading : abandon)(w->postponed);
    free(w);
}

// Checks the given numbers; NULL: they are valid.
static const char *what_is_wrong(const struct task_spec *spec)
{
    if (spec->replicas < 1 || spec->replicas > 2) return "--replicas must be 1 or 2";
    if (spec->tail.audits > 100) return "--audits must be 0 to 100 percent";
    if (spec->tail.audits && spec->replicas > 1) return "--replicas 2 repeats every part already; leave out --audits";
    if (spec->parts > TASK_PARTS_MAX / spec->replicas)
        return spec->replicas > 1 ? "with --replicas 2 a task has 50000 parts at most"
                                  : "a task has 100000 parts at most";
    if (!spec->seconds || spec->seconds > TASK_SECONDS_MAX) return "--timeout must be 1s to 30d";
    if (spec->digits > TASK_DIGITS_MAX) return "a part's number has 19 digits at most";
    if (spec->tail.placeholders > TASK_PLACEHOLDERS_NONE) return "placeholders must be 0 to 7";
    if (spec->cpus > TASK_CPUS_MAX) return "--cpus must be 1 to 4096";
    if (spec->tail.gpus > TASK_GPUS_MAX) return "--gpus must be 1 to 16";
    if (spec->priority > TASK_PRIORITY_MAX) return "--priority must be 0 to 1000000";
    if (spec->short_from && spec->short_from >= spec->parts) return "short_from must be a part's number";
    return spec->retries > TASK_RETRIES_MAX ? "--retries must be 0 to 100" : NULL;
}

static uint64_t read_size(const struct session *s, const char *field)
{
    const double bytes = session_number(s, field, 0);
    if (bytes >= 0x1p63) return INT64_MAX;
    return bytes > 0 ? (uint64_t)bytes : 0;
}

// Returns what is wrong; NULL: nothing.
static const char *read_spec(const struct tasks *all, struct session *s, struct task_spec *spec)
{
    spec->replicas = session_count(s, "replicas", 1);
    spec->tail.audits = session_count(s, "audits", 0);
    spec->tail.arbitrated = spec->tail.audits > 0;
    spec->parts = session_count(s, "parts", 0);
    spec->first = (uint64_t)session_number(s, "first", 0);
    spec->digits = session_count(s, "digits", 0);
    spec->seconds = task_time_limit(all, s);
    spec->retries = session_count(s, "retries", 2);
    spec->cpus = session_count(s, "cpus", 0);
    spec->memory_bytes = read_size(s, "memory");
    const uint32_t gpus = session_count(s, "gpus", 0);
    spec->tail.gpu_memory = read_size(s, "gpu_memory");
    spec->gpu = gpus || spec->tail.gpu_memory || session_flag(s, "gpu");
    spec->tail.gpus = gpus > 1 ? gpus : 0;
    spec->priority = session_count(s, "priority", 0);
    spec->short_from = session_count(s, "short_from", 0);
    spec->targets = session_count(s, "targets", 0);
    const uint32_t placeholders = session_count(s, "placeholders", 0);
    spec->tail.placeholders = placeholders & ~(uint32_t)TASK_PLACEHOLDERS_1_3;
    spec->tail.shell_1_3 = placeholders != spec->tail.placeholders;
    spec->tail.jobs = session_count(s, "jobs", 0);
    spec->tail.halt = session_count(s, "halt", 0);
    const char *reduce = session_text(s, "reduce");
    if (reduce && !aggregate_op_parse(reduce, &spec->reduce, &spec->best))
        return "--reduce must be sum, mean, min, max, top:K or bottom:K, with K from 1 to 10000";
    return what_is_wrong(spec);
}

// As read_spec, after it.
static const char *read_reach(struct reading *r, struct session *s)
{
    struct task_spec *spec = &r->draft.spec;
    const char *wrong = reach_order_read(&r->reach, s->request, &r->all->self->key);
    if (wrong) return wrong;
    spec->tail.reach = r->reach.owned.reach;
    if (!task_spec_has_side_effects(spec)) return NULL;
    if (spec->tail.audits) return "--audits would repeat what a part does to a writable folder or the network";
    return spec->replicas > 1 ? "--replicas 2 would repeat what a part does to a writable folder or the network" : NULL;
}

// False: the session has failed.
static bool read_hosts(struct reading *r, struct session *s)
{
    const json_t *names = json_object_get(s->request, "hosts");
    if (json_array_size(names) > TASK_HOSTS_MAX) {
        session_fail(s, CORE_ERR_USAGE, "name fewer", "--host takes %d peers at most", TASK_HOSTS_MAX);
        return false;
    }
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (!member_resolve(r->all->protocol->peer, s, name ? name : "", &r->hosts[i])) return false;
    }
    if (r->draft.spec.tail.audits && json_array_size(names) == 1) {
        session_fail(s, CORE_ERR_USAGE, "name a second one", "--audits needs two members, and --host names one");
        return false;
    }
    r->draft.spec.tail.hosts = (struct slice){(const uint8_t *)r->hosts, json_array_size(names) * sizeof *r->hosts};
    r->draft.readers = task_tail_readers(&r->draft.spec.tail, &r->all->self->key.id, r->readers);
    return true;
}

void verb_task_run(struct tasks *all, struct session *s)
{
    struct reading *r = calloc(1, sizeof *r);
    struct waiting *w = calloc(1, sizeof *w);
    if (!r || !w) {
        free(r);
        free(w);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "no task can be made now");
        return;
    }
    *r = (struct reading){.job = {.name = "task", .priority = JOB_NORMAL, .run = read_run, .done = read_done},
                          .all = all,
                          .control = s->server,
                          .session = s->serial,
                          .file = -1};
    const char *wrong = read_spec(all, s, &r->draft.spec);
    if (!wrong) wrong = read_reach(r, s);
    if (wrong || all->self->options->store == NODE_STORE_NONE) {
        free(r);
        free(w);
        if (!wrong)
            session_fail(s, CORE_ERR_REFUSED, "enable it with 'mycel up --store mine'",
                         "this peer's store is disabled");
        else
            session_fail(s, CORE_ERR_USAGE, "see 'mycel help task run'", "%s", wrong);
        return;
    }
    if (!task_order_read(all, s, &r->draft.order) || !task_after_read(all, s, r->draft.after, &r->draft.spec) ||
        !read_hosts(r, s)) {
        free(r);
        free(w);
        return;
    }
    r->draft.spec.parts *= r->draft.spec.replicas;
    r->draft.spec.program = (struct slice){r->draft.order.program, r->draft.order.program_size};
    if (r->draft.order.builtin && (task_spec_has_needs(&r->draft.spec) || r->draft.spec.reduce)) {
        free(r);
        free(w);
        session_fail(s, CORE_ERR_USAGE, "leave out --cpus, --memory, --gpu, --host, --folder, --env and --reduce",
                     "built-in programs take no resource requirements, and have totals of their own");
        return;
    }
    if (r->draft.order.builtin) r->draft.spec.retries = 0;  // a failure would be the same on every peer
    r->file = session_take_file(s);
    w->job = r;
    s->state = w;
    s->hooks = (struct session_hooks){.tick = read_tick, .closed = read_closed};
    if (r->file >= 0) {
        worker_submit(&all->rt->clients, &r->job);
        return;
    }
    read_run(&r->job, NULL);  // there are no files to read
    read_done(&r->job);
}
