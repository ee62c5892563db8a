// Warm workers on the peer that lends them (warm.h): who gets one, when it is frozen, and when it ends.
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/compute/devices.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/program.h"
#include "node/task/tasks.h"

enum { MEMBER_WORKERS_MAX = 2 * TASK_SLOTS_MAX, MEMBER_ORDERS_MAX = 32 };

static const char *const end_names[] = {
    [WARM_REFUSED] = "refused", [WARM_EXITED] = "exited",       [WARM_EXCEEDED] = "exceeded", [WARM_IDLE] = "idle",
    [WARM_YIELDED] = "yielded", [WARM_WITHDRAWN] = "withdrawn", [WARM_LOST] = "lost",         [WARM_CLOSED] = "closed"};

static bool is_busy(const struct warm_channel *c)
{
    return c->open || c->in_call;
}

static struct warm_channel *channel_of(const struct task_part *p)
{
    struct warm_channel *c = p->task->all->warm.first;
    while (c && c->part != p) c = c->next;
    return c;
}

// Notes the amount that the peer lends. True: it has changed.
static bool note_terms(struct warm_channel *c)
{
    const struct devices *devices = c->all->devices;
    const struct node_options *o = c->all->self->options;
    const uint64_t terms[] = {devices->placement.cpus, devices->memory_bytes, o->lend_percent, o->lends_gpus};
    const bool changed = memcmp(c->terms, terms, sizeof terms) != 0;
    memcpy(c->terms, terms, sizeof terms);
    return changed;
}

// ---- its part ----

// The part's job is made after this, so only the socket can cancel it here.
static void *take(struct task_part *p)
{
    struct warm_channel *c = channel_of(p);
    const int answers = program_make_pipe(p->folder, "tmp/answers"), calls = program_make_pipe(p->folder, "tmp/calls");
    p->limits.seconds = TASK_SECONDS_MAX;  // each call has its own limit
    if (!warm_stream_attach(&c->stream, answers, calls) ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, c->steer)) {
        warm_stream_close(&c->stream);
        warm_channel_end(c, WARM_REFUSED, 0, "has no descriptors for a worker");
        return c;
    }
    (void)fcntl(answers, F_SETPIPE_SZ, WARM_READ_MAX);
    (void)fcntl(calls, F_SETPIPE_SZ, WARM_READ_MAX);
    c->phase = CHANNEL_RUNNING;
    c->since_ms = c->all->rt->now_ms;
    event_emit(&c->all->rt->events, "task.worker_started", EV_ID("peer", &c->peer), EV_U64("slot", p->slot));
    warm_channel_say(c, WARM_STARTED, 0);
    return c;
}

static void read_last_words(const struct task_part *p, char out[WARM_TEXT])
{
    char path[TASKS_PATH + INPUT_NAME_MAX];
    part_path(p, "err", path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    const off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : 0;
    const ssize_t n = size > 0 ? pread(fd, out, WARM_TEXT - 1, size < WARM_TEXT ? 0 : size - WARM_TEXT + 1) : 0;
    out[n > 0 ? n : 0] = 0;
    if (fd >= 0) close(fd);
}

// On the part's thread.
static enum core_err make(void *session, struct task_part *p)
{
    struct warm_channel *c = session;
    const enum core_err err = c->steer[1] < 0 ? CORE_ERR_INTERRUPTED : part_run_program(p, c->steer[1]);
    read_last_words(p, c->last_words);
    return err;
}

const struct part_kind warm_part_kind = {.take = take, .make = make};

void warm_lender_kill(struct warm_channel *c)
{
    struct task_part *p = c->part;
    if (p && p->stage == PART_RUNNING) {
        part_cancel(p);
        if (c->steer[0] >= 0) (void)shutdown(c->steer[0], SHUT_WR);
    } else if (p) {
        c->part = NULL;
        part_drop(p);
        parts_start(c->all);  // others may have waited behind it
    }
}

void warm_part_ended(struct task_part *p, const char *why)
{
    static const char *const limits[] = {[SANDBOX_LATE] = "it ran while it was frozen, or for 30 days",
                                         [SANDBOX_MEMORY] = "it wanted more memory than this peer lends",
                                         [SANDBOX_DISK] = "it wrote more than this peer has room for"};
    struct warm_channel *c = channel_of(p);
    c->part = NULL;
    if (why)
        warm_channel_end(c, WARM_REFUSED, 0, why);
    else if (p->job.err || p->end.how == SANDBOX_CANCELLED)
        warm_channel_end(c, WARM_WITHDRAWN, 0, p->job.err && p->end.why[0] ? p->end.why : "it was cancelled");
    else if (p->end.how == SANDBOX_ENDED)
        warm_channel_end(c, WARM_EXITED, p->end.code, c->last_words);
    else
        warm_channel_end(c, WARM_EXCEEDED, p->end.code, limits[p->end.how]);
    if (!why)
        event_emit(&c->all->rt->events, "task.worker_ended", EV_ID("peer", &c->peer), EV_TEXT("how", end_names[c->end]),
                   EV_U64("answers", c->answers));
}

// ---- a new worker ----

static struct core_hash hash_order(const struct core_id *from, const struct message *m)
{
    const struct message_worker_open *o = &m->worker_open;
    uint8_t bytes[TASK_PROGRAM_MAX + INPUTS_SENT_MAX * CORE_HASH_SIZE + 256];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_slice(&w, (struct slice){from->bytes, sizeof from->bytes});
    write_hash(&w, &o->connection);
    write_slice(&w, o->folders);
    write_slice(&w, m->bulk);
    write_u64(&w, o->cpus);
    write_u64(&w, o->memory);
    write_u64(&w, o->gpu);
    return hash_bytes(bytes, w.size);
}

static bool add_folders(struct task *t, struct slice folders)
{
    for (struct reader r = reader_over(folders.data, folders.size);
         t->inputs.sent_count * CORE_HASH_SIZE < folders.size;) {
        char name[2 * CORE_HASH_SIZE + 1];
        const struct task_input input = {.name = name, .object = read_hash(&r), .folder = true};
        hex_encode(name, input.object.bytes, CORE_HASH_SIZE);
        if (task_inputs_add(&t->inputs, true, &input)) return false;
    }
    return true;
}

// NULL: no memory, or the member has too many.
static struct task *task_for(struct tasks *all, const struct task_spec *spec, const struct message *m)
{
    const struct core_hash order = hash_order(&spec->creator, m);
    struct core_hash run;
    uint32_t count = 0;
    for (struct task *t = all->first; t; t = t->next) {
        if (t->warm && t->state != TASK_NEW && hash_equal(&t->warm->order, &order)) return t;
        count += t->warm && id_equal(&t->owner, &spec->creator);
    }
    if (count >= MEMBER_ORDERS_MAX) {
        runtime_refused(all->rt, MEMBER_ORDERS_MAX, "Python connections of one member with warm workers",
                        "let it share one mycel.connect()");
        return NULL;
    }
    random_bytes(&run, sizeof run);  // names its folder, which an earlier one's removal mustn't hit
    struct warm_task *warm = malloc(sizeof *warm + spec->program.size);
    struct task *t = warm ? tasks_find_or_add(all, &run) : NULL;
    if (!t) {
        free(warm);
        return NULL;
    }
    *warm = (struct warm_task){order, *spec};
    warm->spec.program.data = memcpy(warm->program, spec->program.data, spec->program.size);
    t->warm = warm;
    t->owner = spec->creator;
    return add_folders(t, m->worker_open.folders) ? t : NULL;
}

// Says why the member gets no worker; false: it gets one.
static bool refuses(struct tasks *all, const struct task_spec *spec, char why[TASK_WHY_SIZE])
{
    uint32_t count = 0;
    for (const struct warm_channel *c = all->warm.first; c; c = c->next)
        count += !c->asks && id_equal(&c->peer, &spec->creator);
    if (count >= MEMBER_WORKERS_MAX) {
        runtime_refused(all->rt, MEMBER_WORKERS_MAX, "warm workers of one member", "let it run fewer Python programs");
        snprintf(why, TASK_WHY_SIZE, "has too many workers of this peer");
    } else if (task_builtin_of(spec->program) || part_kind_of(spec->program)->is_for) {
        snprintf(why, TASK_WHY_SIZE, "runs such programs only as parts of tasks");
    } else if (!all->stopping && task_slots_lent(&(struct task){.all = all}, spec, why, NULL)) {
        return false;
    } else if (!why[0]) {
        snprintf(why, TASK_WHY_SIZE, "%s",
                 all->sandbox == SANDBOX_TRYING && all->self->options->lend_percent ? "is trying its sandbox"
                                                                                    : "lends nothing to tasks");
    }
    return true;
}

static bool is_valid(const struct message *m)
{
    const struct message_worker_open *o = &m->worker_open;
    return m->bulk.size && m->bulk.data[0] && !m->bulk.data[m->bulk.size - 1] && o->cpus <= TASK_CPUS_MAX &&
           o->folders.size % CORE_HASH_SIZE == 0 && o->folders.size / CORE_HASH_SIZE <= INPUTS_SENT_MAX &&
           o->memory <= INT64_MAX && o->seconds && o->seconds <= TASK_SECONDS_MAX;
}

enum core_err warm_lender_open(struct tasks *all, const struct core_id *from, const struct message *m)
{
    const struct message_worker_open *o = &m->worker_open;
    if (!is_valid(m)) return CORE_ERR_MALFORMED;
    const struct task_spec spec = {.creator = *from,
                                   .parts = 1,
                                   .replicas = 1,
                                   .program = m->bulk,
                                   .cpus = (uint32_t)o->cpus,
                                   .memory_bytes = o->memory,
                                   .gpu = o->gpu};
    char why[TASK_WHY_SIZE] = "";
    struct task *t = refuses(all, &spec, why) ? NULL : task_for(all, &spec, m);
    struct warm_channel *c = t ? warm_channel_add(all, from, o->number, false) : NULL;
    if (!c) {
        const char *text = why[0] ? why : "has too many workers";
        struct message no = {.type = MESSAGE_WORKER_STATE, .bulk = {(const uint8_t *)text, strlen(text)}};
        no.worker_state = (struct message_worker_state){.number = o->number, .state = WARM_REFUSED};
        (void)warm_send(all, from, &no);
        return CORE_ERR_OK;
    }
    (void)note_terms(c);
    c->seconds = (uint32_t)o->seconds;
    c->idle_s = o->idle_s < WARM_IDLE_S ? (uint32_t)o->idle_s : WARM_IDLE_S;
    c->part = part_add(t, &(struct task_work){.part = ++all->folders}, &spec);
    if (!c->part) warm_channel_end(c, WARM_REFUSED, 0, "has no memory");
    if (c->part) warm_channel_say(c, WARM_WAITS, part_room_count(all, &spec, why));
    if (c->part && t->state == TASK_READY) part_go_on(c->part);
    if (c->part && t->state == TASK_NEW) task_begin(t, &spec);
    return CORE_ERR_OK;
}

// ---- turns ----

static uint32_t running_parts(const struct task *t)
{
    uint32_t count = 0;
    for (const struct task_part *p = t->parts; p; p = p->next) count += p->stage == PART_RUNNING;
    return count;
}

// The part of another task that needs a slot, unless a worker is about to free one.
static const struct task_part *rival_of(const struct warm_channel *c)
{
    const struct task_part *next = parts_next(c->all);
    if (!next || next->task == c->part->task) return NULL;
    for (const struct warm_channel *other = c->all->warm.first; other; other = other->next)
        if (other->part && other->phase == CHANNEL_ENDING) return NULL;
    return next;
}

// A worker's turn ends with an answer, as a part's does, and the scheduler says whose turn is next. The first answer
// only says that it is up. Among equals slots move only to level their numbers, since each move starts a worker anew.
static bool loses_turn(struct warm_channel *c)
{
    struct task_part *p = c->part;
    const uint64_t now_ms = c->all->rt->now_ms;
    const struct task_part *rival = c->answers > 1 && now_ms >= p->began_ms + WARM_TURN_MS ? rival_of(c) : NULL;
    if (!rival) return false;
    const uint32_t has = running_parts(rival->task);
    const bool equals = task_is_own(rival->task) == task_is_own(p->task);
    if (equals && has && has + 1 >= running_parts(p->task)) return false;
    return !part_keeps_turn(p, rival);
}

// ---- calls ----

static void steer(struct warm_channel *c, bool frozen)
{
    const char order = frozen ? SANDBOX_FREEZE : SANDBOX_THAW;
    c->frozen = frozen;
    if (send(c->steer[0], &order, 1, MSG_NOSIGNAL) != 1) warm_channel_end(c, WARM_WITHDRAWN, 0, "its sandbox hangs");
}

void warm_lender_called(struct warm_channel *c, const struct warm_frames *frames)
{
    if (!frames->lasts && !frames->in_call) return;
    if (!is_busy(c)) c->since_ms = c->all->rt->now_ms;
    c->open += frames->lasts;
    c->in_call = frames->in_call;
    if (c->frozen) steer(c, false);
}

void warm_lender_answered(struct warm_channel *c, const struct warm_frames *frames)
{
    const uint32_t answers = frames->lasts < c->open ? frames->lasts : c->open;
    if (!answers) return;
    c->open -= answers;
    c->answers += answers;
    c->since_ms = c->all->rt->now_ms;
    if (c->open >= WARM_HOLD_CALLS && frames->bytes.size < WARM_FRAME_MAX / 2) c->hold_ms = c->since_ms + WARM_HOLD_MS;
    if (c->retires)
        warm_channel_end(c, WARM_WITHDRAWN, 0, "its owner needs it, or lends something else");
    else if (loses_turn(c))
        warm_channel_end(c, WARM_YIELDED, 0, "");
}

static uint64_t due_ms(const struct warm_channel *c)
{
    if (is_busy(c)) return c->since_ms + c->seconds * UINT64_C(1000);
    return c->since_ms + (c->frozen ? c->idle_s * UINT64_C(1000) : WARM_FREEZE_MS);
}

uint64_t warm_lender_next_ms(const struct warm_channel *c)
{
    return c->hold_ms && c->hold_ms < due_ms(c) ? c->hold_ms : due_ms(c);
}

void warm_lender_tick(struct warm_channel *c)
{
    char text[64];
    const bool due = c->all->rt->now_ms >= due_ms(c);
    if (c->all->rt->now_ms >= c->hold_ms) c->hold_ms = 0;
    if (due && is_busy(c)) {
        snprintf(text, sizeof text, "the call took longer than %u s", c->seconds);
        warm_channel_end(c, WARM_EXCEEDED, 0, text);
    } else if (due && !c->frozen) {
        steer(c, true);
    } else if (due) {
        warm_channel_end(c, WARM_IDLE, 0, "");
    }
    if (c->phase == CHANNEL_RUNNING && c->frozen && (c->retires || rival_of(c)))
        warm_channel_end(c, WARM_YIELDED, 0, "");
}

// ---- the owner's rules ----

void warm_lender_review(struct tasks *all, bool anew)
{
    for (struct warm_channel *c = all->warm.first; c; c = c->next) {
        if (!c->part || c->phase == CHANNEL_ENDING) continue;
        struct task *t = c->part->task;
        char why[TASK_WHY_SIZE];
        const bool rests = all->devices->rests[0] && !task_is_own(t);
        if (rests || !task_is_allowed(all, &t->warm->spec))
            warm_channel_end(c, WARM_WITHDRAWN, 0, rests ? "rests" : "no longer lends itself to this peer");
        else if ((anew && note_terms(c)) ||
                 (all->sandbox != SANDBOX_TRYING && !task_slots_lent(t, &t->warm->spec, why, NULL)))
            c->retires = true;
        if (c->retires && c->phase == CHANNEL_WAITING) warm_channel_end(c, WARM_REFUSED, 0, "lends something else");
    }
}

void warm_lender_withdraw(struct tasks *all)
{
    for (struct warm_channel *c = all->warm.first; c; c = c->next)
        if (c->part && c->phase != CHANNEL_ENDING) warm_channel_end(c, WARM_WITHDRAWN, 0, "no longer lends its GPUs");
}

bool warm_replaces(const struct tasks *all, struct slice program)
{
    static const char word[] = "\0" WARM_OLDER_WORD;
    return program.size > sizeof word && memcmp(program.data + program.size - sizeof word, word, sizeof word) == 0 &&
           warm_is_known(all, &all->self->key.id);
}

json_t *warm_workers_json(const struct tasks *all)
{
    json_t *rows = json_array();
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        char name[64];
        if (c->asks || c->phase != CHANNEL_RUNNING) continue;
        json_array_append_new(rows,
                              json_pack("{s:s, s:b, s:I}", "for", member_name(all->protocol->peer, &c->peer, name),
                                        "frozen", c->frozen, "answers", (json_int_t)c->answers));
    }
    return rows;
}
