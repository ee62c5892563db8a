#include "node/job/spool/spools.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/refusal.h"
#include "core/check.h"
#include "core/json_values.h"
#include "node/borrowers.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/folder_glob.h"
#include "node/home/members_file.h"
#include "node/home/self.h"
#include "node/job/ranks.h"
#include "node/protocol.h"
#include "node/rest_control.h"
#include "node/runtime.h"
#include "node/sandbox/unconfined.h"

enum { KEPT_S = 30 * 86400, RETRY_MS = 2000, RETRY_DOUBLINGS = 7, PROCESSES_MAX = 4096 };

static struct spool *find_spool(const struct ranks *all, const struct core_id *person)
{
    struct spool *spool = all->spools.first;
    while (spool && !id_equal(&spool->person, person)) spool = spool->next;
    return spool;
}

// NULL: no memory.
static struct spool *add_spool(struct ranks *all, const struct core_id *person)
{
    char digits[CORE_ID_HEX];
    struct spool *spool = malloc(sizeof *spool);
    if (!spool) return NULL;
    *spool = (struct spool){.next = all->spools.first,
                            .all = all,
                            .person = *person,
                            .used_s = node_wall_s(),
                            .scope.allows = spool_scope_allows,
                            .listener = -1,
                            .channel_end = -1};
    hex_encode(digits, person->bytes, CORE_ID_SIZE);
    snprintf(spool->folder, sizeof spool->folder, "%s/tasks/" SANDBOX_PERSISTENT_FOLDER "/%s",
             all->parts->rt->home.path, digits);
    all->spools.first = spool;
    return spool;
}

// ---- facts.json ----

static const char *name_facts(char out[static PATH_MAX], const struct spool *spool, const char *suffix)
{
    snprintf(out, PATH_MAX, "%s/facts.json%s", spool->folder, suffix);
    return out;
}

static void save_facts(const struct spool *spool)
{
    char draft[PATH_MAX], path[PATH_MAX];
    json_t *facts = json_pack("{s:I, s:I, s:I}", "bytes", (json_int_t)spool->bytes, "jobs", (json_int_t)spool->jobs,
                              "used_s", (json_int_t)spool->used_s);
    if (json_dump_file(facts, name_facts(draft, spool, ".new"), JSON_COMPACT) == 0)
        (void)rename(draft, name_facts(path, spool, ""));
    json_decref(facts);
}

// ---- tombstones ----

enum { TOMBSTONE_NAME_SIZE = 32 + CORE_ID_HEX };

static const char *name_tombstone(char out[static TOMBSTONE_NAME_SIZE], const struct core_id *person)
{
    char digits[CORE_ID_HEX];
    hex_encode(digits, person->bytes, CORE_ID_SIZE);
    snprintf(out, TOMBSTONE_NAME_SIZE, "deleted-spools/%s", digits);
    return out;
}

// A full disk may refuse it. The spool then counts as absent, and its person gives it up by hand.
static void save_tombstone(const struct spool *spool)
{
    const struct home *home = &spool->all->parts->rt->home;
    char name[TOMBSTONE_NAME_SIZE], path[HOME_PATH_SIZE + 256];
    home_file(home, "deleted-spools", path);
    (void)mkdir(path, S_IRWXU);
    home_file(home, name_tombstone(name, &spool->person), path);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR);
    if (fd >= 0) close(fd);
}

// ---- loading ----

// facts.json may be older than the spool's jobs, so each spooler starts once, and looks for itself.
static void load_spools(struct ranks *all)
{
    glob_t found;
    if (all->spools.is_loaded) return;
    all->spools.is_loaded = true;
    (void)folder_glob(all->parts->rt->home.path, "tasks/" SANDBOX_PERSISTENT_FOLDER "/*", &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct core_id person;
        char path[PATH_MAX];
        if (!hex_decode(person.bytes, CORE_ID_SIZE, strrchr(found.gl_pathv[i], '/') + 1)) continue;
        if (find_spool(all, &person)) continue;
        struct spool *spool = add_spool(all, &person);
        if (!spool) break;
        json_t *facts = json_load_file(name_facts(path, spool, ""), 0, NULL);
        spool->bytes = (uint64_t)json_integer_value(json_object_get(facts, "bytes"));
        spool->jobs = (uint32_t)json_integer_value(json_object_get(facts, "jobs"));
        if (facts) spool->used_s = (uint64_t)json_integer_value(json_object_get(facts, "used_s"));
        spool->start_ms = MAX(all->parts->rt->now_ms, 1);
        json_decref(facts);
    }
    globfree(&found);
}

// ---- the owner's rules ----

// All spools together get half of the room that would be free without them. It is negative if they have more.
static int64_t find_room(const struct ranks *all)
{
    int64_t used = 0;
    for (const struct spool *spool = all->spools.first; spool; spool = spool->next) used += (int64_t)spool->bytes;
    return ((int64_t)tasks_disk_left(all->parts->tasks) - used) / 2;
}

// NULL: this peer takes the person's submissions.
static const char *find_obstacle(const struct ranks *all, const struct core_id *person)
{
    const struct tasks *tasks = all->parts->tasks;
    const struct node_options *o = tasks->self->options;
    if (id_equal(person, &tasks->self->key.id)) return "is this machine";
    if (!o->lend_percent || !o->lends_tasks) return "lends no tasks (mycel lend tasks)";
    if (!borrowers_serves(tasks->borrowers, person)) return refusal_words(REFUSAL_LENDS_TO_OTHERS);
    if (tasks->self->settings.ephemeral) return "is an ephemeral member";
    if (o->when_idle) return "lends only while it is idle (--when idle)";
    if (rest_has_battery(all->parts->rest_control->root)) return "has a battery";
    if (tasks->sandbox == SANDBOX_NONE || unconfined_is_on()) return "has no working sandbox (mycel doctor)";
    return tasks->rt->now_ms < tasks->drains_ms ? "is being drained" : NULL;
}

json_t *spools_offer(struct ranks *all, const struct core_id *person)
{
    const char *why = find_obstacle(all, person);
    load_spools(all);
    return json_pack("{s:s, s:I}", "why", why ? why : "", "room", (json_int_t)find_room(all));
}

// ---- a spool's life ----

static void close_channel_end(struct spool *spool)
{
    if (spool->channel_end >= 0) close(spool->channel_end);
    spool->channel_end = -1;
}

static void end_sessions(struct spool *spool)
{
    control_server_end_scope(spool->all->parts->control, &spool->scope);
    check(!spool->spooler && !spool->queue.first && !spool->queue.running);
    spool_keep_delegations(spool, NULL);
    if (spool->listener >= 0) close(spool->listener);
    spool->listener = -1;
}

static void submit(struct spool *spool, void (*run)(struct worker_job *, struct worker *),
                   void (*done)(struct worker_job *))
{
    spool->why[0] = 0;
    // The spooler keeps to its room. The sandbox ends one that doesn't by its own measurement (node/sandbox/usage.h).
    spool->limits =
        (struct sandbox_limits){.memory_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) / 2,
                                .disk_bytes = INT64_MAX,
                                .processes = PROCESSES_MAX,
                                .seconds = UINT32_MAX};
    spool->job = (struct worker_job){.name = "spool", .priority = JOB_NORMAL, .run = run, .done = done};
    worker_submit(&spool->thread, &spool->job);
}

static bool start_thread(struct spool *spool)
{
    return spool->thread.started ||
           !worker_start(&spool->thread, "spool", &spool->all->parts->rt->inbox, NULL, NULL, NULL);
}

static void finish_removal(struct worker_job *job)
{
    struct spool *spool = (struct spool *)job, **link = &spool->all->spools.first;
    if (spool->all->parts->tasks->stopping) return;
    worker_stop(&spool->thread);
    spool->state = SPOOL_RESTING;
    if (spool->why[0]) return;
    save_tombstone(spool);
    while (*link != spool) link = &(*link)->next;
    *link = spool->next;
    free(spool);
}

static void rest_after_failure(struct spool *spool)
{
    const uint32_t doublings = MIN(spool->failures, RETRY_DOUBLINGS);
    spool->failures++;
    spool->start_ms = spool->all->parts->rt->now_ms + ((uint64_t)RETRY_MS << doublings);
    event_emit(&spool->all->parts->rt->events, "ranks.spool_failed", EV_ID("peer", &spool->person));
    if (spool->channel) warm_channel_end(spool->channel, WARM_REFUSED, 0, spool->why);
}

static void finish_run(struct worker_job *job)
{
    struct spool *spool = (struct spool *)job;
    if (spool->all->parts->tasks->stopping) return;
    end_sessions(spool);
    if (spool->state == SPOOL_DELETING) {
        submit(spool, spool_sandbox_remove, finish_removal);
        return;
    }
    worker_stop(&spool->thread);
    spool->state = SPOOL_RESTING;
    if (spool->why[0])
        rest_after_failure(spool);
    else if (spool->channel_end >= 0)  // That channel has come while the spooler was ending.
        spool->start_ms = spool->all->parts->rt->now_ms;
}

static void start_spool(struct spool *spool)
{
    struct ranks *all = spool->all;
    check(spool->state == SPOOL_RESTING && !spool->delegations);
    spool->start_ms = 0;
    spool->listener = spool_sandbox_prepare(spool);
    if (all->ready <= 0) all->ready = epoll_create1(EPOLL_CLOEXEC);
    if (spool->listener < 0 || !start_thread(spool) ||
        epoll_ctl(all->ready, EPOLL_CTL_ADD, spool->listener, &(struct epoll_event){.events = EPOLLIN})) {
        snprintf(spool->why, sizeof spool->why, "can't make a spool: %s", strerror(errno));
        end_sessions(spool);
        rest_after_failure(spool);
        return;
    }
    spool->state = SPOOL_RUNNING;
    submit(spool, spool_sandbox_run, finish_run);
}

static void delete_spool(struct spool *spool)
{
    const bool runs = spool->state == SPOOL_RUNNING;
    if (spool->state == SPOOL_DELETING || !start_thread(spool)) return;
    spool->state = SPOOL_DELETING;
    spool->start_ms = 0;
    event_emit(&spool->all->parts->rt->events, "ranks.spool_deleted", EV_ID("peer", &spool->person));
    if (spool->channel) warm_channel_end(spool->channel, WARM_WITHDRAWN, 0, "is deleting the spool");
    if (runs)
        atomic_store(&spool->job.cancelled, true);
    else
        submit(spool, spool_sandbox_remove, finish_removal);
}

void spools_accept(struct ranks *all)
{
    struct control_server *control = all->parts->control;
    for (struct spool *spool = all->spools.first; spool && control_server_has_room(control); spool = spool->next) {
        const int fd = spool->listener < 0 ? -1 : accept4(spool->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0) control_server_accept(control, fd, &spool->scope, all->parts->rt->now_ms);
    }
}

// The first trial of the sandbox empties the folder that has the copies of this program.
static bool may_start(const struct spool *spool)
{
    const struct tasks *tasks = spool->all->parts->tasks;
    const bool is_due = spool->start_ms && tasks->rt->now_ms >= spool->start_ms;
    return spool->state == SPOOL_RESTING && is_due && tasks->sandbox != SANDBOX_TRYING && !tasks->stopping;
}

void spools_second(struct ranks *all)
{
    load_spools(all);
    for (struct spool *spool = all->spools.first; spool; spool = spool->next) {
        if (may_start(spool)) start_spool(spool);
        if (all->parts->rt->now_ms >= spool->shared_ms + SPOOL_SHARE_MS) spool->queue.other_holdings = 0;
        const bool is_idle = spool->state == SPOOL_RESTING && !spool->start_ms && !spool->jobs;
        if (is_idle && node_wall_s() >= spool->used_s + KEPT_S) delete_spool(spool);
    }
}

void spools_stop(struct ranks *all)
{
    for (struct spool *spool = all->spools.first; spool; spool = spool->next) {
        if (spool->thread.started) worker_stop(&spool->thread);
        end_sessions(spool);
        if (spool->channel) warm_channel_end(spool->channel, WARM_WITHDRAWN, 0, "the peer stops");
    }
}

void spools_close(struct ranks *all)
{
    for (struct spool *spool; (spool = all->spools.first); free(spool)) all->spools.first = spool->next;
}

// ---- its channel ----

static void pass_channel(struct spool *spool)
{
    if (!spool->spooler || spool->channel_end < 0) return;
    const int end = spool->channel_end;
    spool->channel_end = -1;
    (void)session_send_bytes(spool->spooler, (struct slice){(const uint8_t *)"\n", 1}, end);
}

static bool attach_stream(struct spool *spool, struct warm_channel *c)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends)) return false;
    for (size_t i = 0; i < 2; i++)
        (void)setsockopt(ends[i], SOL_SOCKET, SO_SNDBUF, &(int){WARM_FOLDER_WINDOW}, sizeof(int));
    spool->channel_end = ends[1];
    return warm_stream_attach(&c->stream, ends[0], ends[0]);
}

// Only a channel's end carries a value, so the refused one exists for a moment, without a spool.
static struct warm_channel *refuse_channel(struct warm_channel *c, enum spool_refusal refusal)
{
    static const char *const texts[] = {[SPOOL_IS_ABSENT] = "can't find your spool",
                                        [SPOOL_IS_DELETED] = "has deleted your spool",
                                        [SPOOL_IS_BEING_DELETED] = "is deleting the spool"};
    warm_channel_end(c, WARM_REFUSED, refusal, texts[refusal]);
    return c;
}

// A person can collect from an existing spool, whatever the owner lends by now.
static struct warm_channel *open_channel(struct tasks *tasks, const struct warm_role *role, struct warm_order *order,
                                         const struct message_worker_open *sent, char *why)
{
    struct ranks *all = tasks->jobs;
    char tombstone[TOMBSTONE_NAME_SIZE];
    if (!find_spool(all, &order->member)) all->spools.is_loaded = false;  // Its disk may have come back.
    load_spools(all);
    struct spool *spool = find_spool(all, &order->member);
    const bool may_make = hash_is_zero(&order->connection);
    const char *obstacle = NULL;
    if (!spool && may_make) obstacle = find_obstacle(all, &order->member);
    if (tasks->stopping) obstacle = "is stopping";
    if (!obstacle && !spool && may_make) {
        spool = add_spool(all, &order->member);
        if (!spool) obstacle = "has too little memory";
    }
    struct warm_channel *c = obstacle ? NULL : warm_channel_add(tasks, &order->member, sent->number, false, role);
    if (!c) {
        snprintf(why, TASK_WHY_SIZE, "%s", obstacle ? obstacle : "has too many workers");
        return NULL;
    }
    // After a crash, this peer runs the spool's jobs only if it still knows their starter, who may be away by then.
    (void)members_file_flush(all->parts->members, &(bool){false});
    name_tombstone(tombstone, &order->member);
    if (!spool) return refuse_channel(c, home_has(&tasks->rt->home, tombstone) ? SPOOL_IS_DELETED : SPOOL_IS_ABSENT);
    if (spool->state == SPOOL_DELETING) return refuse_channel(c, SPOOL_IS_BEING_DELETED);
    home_remove(&tasks->rt->home, tombstone);
    if (spool->channel) warm_channel_end(spool->channel, WARM_YIELDED, 0, "has given the spool to another command");
    spool->channel = c;
    *(struct spool **)c->own = spool;
    if (!attach_stream(spool, c)) {
        warm_channel_end(c, WARM_REFUSED, 0, "has too few open files");
        return c;
    }
    c->phase = CHANNEL_RUNNING;
    warm_channel_say(c, WARM_STARTED, 0);
    spool->used_s = node_wall_s();
    if (spool->state == SPOOL_RESTING) spool->start_ms = tasks->rt->now_ms;
    if (may_start(spool)) start_spool(spool);
    pass_channel(spool);
    return c;
}

static void kill_channel(struct warm_channel *c)
{
    struct spool *spool = *(struct spool **)c->own;
    if (!spool) return;  // It was refused.
    check(spool->channel == c);
    spool->channel = NULL;
    close_channel_end(spool);
    warm_stream_close(&c->stream);
}

static bool is_for(struct slice program)
{
    return WARM_HAS_WORDS(program, SPOOL_WORD);
}

const struct warm_role spool_channel_role = {.is_for = is_for,
                                             .size = sizeof(struct spool *),
                                             .window = WARM_FOLDER_WINDOW,
                                             .open = open_channel,
                                             .kill = kill_channel};

// ---- the spooler's verbs ----

// NULL: the session is the owner's, and has failed.
static struct spool *require_spool(struct session *s)
{
    if (!spool_of_session(s))
        session_fail(s, CORE_ERR_USAGE, "use mycel job run", "only a spool's socket takes this verb");
    return spool_of_session(s);
}

static void forget_spooler(struct session *s)
{
    ((struct spool *)s->state)->spooler = NULL;
}

void verb_spool_serve(void *own, struct session *s)
{
    struct spool *spool = require_spool(s);
    (void)own;
    if (!spool) return;
    if (spool->spooler) {
        session_fail(s, CORE_ERR_REFUSED, "use its own", "the spool has a spooler");
        return;
    }
    spool->spooler = s;
    spool->failures = 0;
    s->state = spool;
    s->hooks = (struct session_hooks){.closed = forget_spooler};
    pass_channel(spool);
}

// The reason and the estimated start of each of the spool's listed jobs, by their IDs.
static json_t *describe_waits(const struct spool *spool)
{
    struct work_list l = work_list_open(spool->all->parts, UINT32_MAX);
    registry_list_own(spool->all, &l);
    json_t *rows = work_list_finish(&l), *waits = json_object(), *person = json_id(&spool->person);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (!json_equal(json_object_get(row, "by_id"), person)) continue;
        json_object_set_new(waits, json_string_value(json_object_get(row, "id")),
                            json_pack("{s:O?, s:O?}", "why", json_object_get(json_object_get(row, "waiting"), "cause"),
                                      "estimated_start", json_object_get(row, "estimated_start")));
    }
    json_decref(person);
    json_decref(rows);
    return waits;
}

void verb_spool_report(void *own, struct session *s)
{
    struct ranks *all = own;
    struct spool *spool = require_spool(s);
    if (!spool) return;
    if (!spool_take_delegations(spool, json_object_get(s->request, "delegations"))) {
        session_fail(s, CORE_ERR_REFUSED, "submit the job again", "invalid delegation, or too many");
        return;
    }
    spool_keep_delegations(spool, json_object_get(s->request, "numbers"));
    const bool is_for_collector = json_is_integer(json_object_get(s->request, "holdings"));
    if (is_for_collector) {
        spool->queue.other_holdings = MIN(session_count(s, "holdings", 0), UINT16_MAX);
        spool->shared_ms = all->parts->rt->now_ms;
    }
    const uint64_t bytes = (uint64_t)MIN(MAX(session_number(s, "bytes", (double)spool->bytes), 0), 0x1p50);
    const uint32_t jobs = session_count(s, "jobs", 0);
    const bool has_changed = bytes != spool->bytes || jobs != spool->jobs;
    if (jobs != spool->jobs) spool->used_s = node_wall_s();
    spool->bytes = bytes;
    spool->jobs = jobs;
    if (has_changed) save_facts(spool);
    json_t *answer = spools_offer(all, &spool->person);
    json_object_set_new(answer, "holdings", json_integer(job_queue_held_gpus(&spool->queue)));
    if (is_for_collector) json_object_set_new(answer, "waits", describe_waits(spool));
    session_end(s, 0, answer);
}

// ---- the owner's verbs ----

void verb_spool_ls(void *own, struct session *s)
{
    struct ranks *all = own;
    json_t *rows = json_array();
    load_spools(all);
    for (const struct spool *spool = all->spools.first; spool; spool = spool->next) {
        char name[64];
        json_array_append_new(rows, json_pack("{s:s, s:o, s:I, s:I, s:o}", "person",
                                              member_name(all->parts->protocol->peer, &spool->person, name),
                                              "person_id", json_id(&spool->person), "bytes", (json_int_t)spool->bytes,
                                              "jobs", (json_int_t)spool->jobs, "used", json_time(spool->used_s)));
    }
    session_end(s, 0, json_pack("{s:o}", "spools", rows));
}

// The request's `person` is the whole key, since a member that has left may still have a spool.
static struct spool *find_named_spool(const struct ranks *all, const struct session *s)
{
    const char *digits = session_text(s, "person");
    struct core_id person;
    return digits && hex_decode(person.bytes, CORE_ID_SIZE, digits) ? find_spool(all, &person) : NULL;
}

static void await_removal(struct session *s, uint64_t now_ms)
{
    const struct spool *spool = find_named_spool(s->state, s);
    (void)now_ms;
    if (!spool)
        session_end(s, 0, NULL);
    else if (spool->state != SPOOL_DELETING)
        session_fail(s, CORE_ERR_IO, "run 'mycel doctor'", "this peer can't remove all files in %s", spool->folder);
}

void verb_spool_delete(void *own, struct session *s)
{
    struct spool *spool = spool_of_session(s) ? spool_of_session(s) : find_named_spool(own, s);
    if (!spool) {
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel lend' lists the spools", "that member has no spool here");
        return;
    }
    delete_spool(spool);
    s->state = own;
    if (!s->scope) s->hooks = (struct session_hooks){.tick = await_removal};  // A spooler's ends with its sandbox.
}
