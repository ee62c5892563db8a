// The verbs store put and get: move a user's file into the mesh and out of it. The client sends the open file, which a
// worker reads or writes with the client's rights.
//
//   put   reading (worker) -> named (mesh/store/keep/inventory.h) -> waits until it is kept, which happens even
//         without a client
//   get   looks in this peer's store, and in the part left by an earlier try (worker) -> fetches the rest from other
//         members
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/json_values.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/control/verbs_store.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/store/long_name.h"
#include "node/store/long_object.h"
#include "node/store/shared_files.h"
#include "node/store/transfers.h"

enum { TELL_MS = 500, ROOM_MS = 5000, PUT_AT_ONCE = 32 };

// ---- put ----

struct put_state {
    struct keeper *keeper;
    struct put_job *job;  // NULL: the file has been read
    struct core_hash root;
    uint64_t read_ms, told_ms;
    uint64_t place_ms;      // when another member last had room for it
    uint64_t given;         // bytes sent to others at the time when it had been read
    uint32_t copies;        // number of copies when others began to fetch it
    uint64_t queued_bytes;  // the keeper's said_ever after it was added; 0: not yet
};

struct put_job {
    struct worker_job job;
    struct put_job *next;  // next file being read
    struct keeper *keeper;
    struct control_server *control;
    uint64_t session;  // session that waits for it
    int file;
    struct core_hash source;  // identifies the file, as far as possible without reading it
    bool pipe;
    uint64_t size;
    struct file_progress progress;
    struct core_hash root;
    enum inventory_what what;
    uint8_t copies;
    char name[INVENTORY_NAME_MAX + 1];
    char whole[LONG_NAME_SIZE];  // the complete name if that is too long
};

static void put_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct put_job *j = (struct put_job *)job;
    struct shared_store *s = j->keeper->store;
    int wrapped;
    if (j->pipe) {
        job->err = shared_store_put_pipe(s, j->file, j->size, OBJECT_FOR_ALL, &j->progress, &j->root);
    } else if (!long_name_is(j->whole)) {
        job->err = shared_store_put_file(s, j->file, &j->progress, &j->root);
    } else if (!(job->err = long_object_wrap(s, j->whole, j->file, &j->progress, &wrapped))) {
        job->err = shared_store_put_file(s, wrapped, &j->progress, &j->root);
        close(wrapped);
    }
}

// Handles small files together with those waiting behind this one: one sync makes all of them durable.
static void put_small_run(struct worker_job *job, struct worker *w)
{
    struct worker_job *jobs[PUT_AT_ONCE];
    const uint32_t count = worker_take_alike(w, job, jobs, PUT_AT_ONCE);
    struct shared_store *s = ((struct put_job *)job)->keeper->store;
    for (uint32_t i = 0; i < count; i++) {
        struct put_job *j = (struct put_job *)jobs[i];
        jobs[i]->err = shared_store_put_soon(s, j->file, OBJECT_FOR_ALL, &j->progress, &j->root);
    }
    const enum core_err err = shared_store_sync(s);
    for (uint32_t i = 0; i < count; i++)
        if (!jobs[i]->err) jobs[i]->err = err;
}

static void put_failed(struct session *s, const struct put_job *j, enum core_err err)
{
    const char *why = err == CORE_ERR_VERIFY_FAILED ? "it changed while it was read"
                      : err == CORE_ERR_TRUNCATED   ? "not all of it could be read"
                      : err == CORE_ERR_TOO_LARGE   ? "too large: an object holds at most 32 GB"
                                                    : core_error_text(err);
    const char *remedy = err == CORE_ERR_NO_SPACE      ? "free some space on the home's disk"
                         : err == CORE_ERR_TOO_LARGE   ? "put it in several parts"
                         : err == CORE_ERR_UNSUPPORTED ? "give a file or a folder"
                                                       : "try again";
    session_fail(s, err, remedy, "'%s' cannot be stored: %s", j->name, why);
}

static uint64_t given_of(const struct put_state *p)
{
    struct shared_store *s = p->keeper->store;
    pthread_mutex_lock(&s->mutex);
    const uint64_t given = store_given(s->store, &p->root);
    pthread_mutex_unlock(&s->mutex);
    return given;
}

static void put_done(struct worker_job *job)
{
    struct put_job *j = (struct put_job *)job;
    struct keeper *k = j->keeper;
    struct put_job **link = &k->puts;
    while (*link != j) link = &(*link)->next;
    *link = j->next;
    struct session *s = control_session_find(j->control, j->session);
    struct put_state *p = s ? s->state : NULL;
    if (p) {
        p->job = NULL;
        p->root = j->root;
        p->read_ms = p->place_ms = k->rt->now_ms;
        p->given = given_of(p);
    }
    const bool name_taken = !job->err && keeper_name_taken(k, j->name, &j->root);
    if (job->err == CORE_ERR_INTERRUPTED) {
        // The peer is stopping.
    } else if (job->err) {
        if (s) put_failed(s, j, job->err);
    } else if (name_taken) {
        if (s)
            session_fail(s, CORE_ERR_EXISTS, "give another --name, or 'mycel store rm' the old one",
                         "another object already has the name '%s'", j->name);
    } else {
        keeper_add(k, &j->root, j->size, j->what, j->copies, j->name);
        if (p) p->queued_bytes = k->queued_bytes;
    }
    keeper_release(k, &j->root);
    if (name_taken) keeper_forget(k, &j->root);
    close(j->file);
    free(j);
}

// Others fetch it from this peer, or from each other.
static void tell_copying(struct session *s, struct put_state *p, const struct keep_object *o)
{
    const uint64_t given = given_of(p);
    if (!p->copies) p->copies = o->copies;
    const uint64_t whole = o->copies > p->copies ? (o->copies - p->copies) * o->size : 0;
    const uint64_t all = o->wanted > p->copies ? (o->wanted - p->copies) * o->size : o->size;
    const uint64_t done = given - p->given > whole ? given - p->given : whole;
    session_send(s, json_pack("{s:{s:s, s:i, s:i, s:I, s:I, s:I}}", "progress", "stage", "copying", "copies",
                              (int)o->copies, "wanted", (int)o->wanted, "bytes", (json_int_t)o->size, "done",
                              (json_int_t)(done < all ? done : all), "all", (json_int_t)all));
}

static void put_tick(struct session *s, uint64_t now_ms)
{
    struct put_state *p = s->state;
    struct keeper *k = p->keeper;
    const bool tell = now_ms >= p->told_ms + TELL_MS;
    if (tell) p->told_ms = now_ms;
    if (p->job) {
        const uint64_t done = atomic_load(&p->job->progress.done);
        if (tell)
            session_send(s, json_pack("{s:{s:s, s:I, s:I}}", "progress", "stage", "reading", "done", (json_int_t)done,
                                      "bytes", (json_int_t)p->job->size));
        return;
    }
    if (k->rt->disk.full && now_ms >= p->read_ms + ROOM_MS) {
        session_fail(s, CORE_ERR_NO_SPACE, "free some space on the home's disk; then the peer continues by itself",
                     "it is here, but the disk is too full to record it");
        return;
    }
    if (p->queued_bytes && keeper_gave_up(k, &p->root, p->queued_bytes)) {
        session_fail(s, CORE_ERR_REFUSED, "give it again", "it was removed before it was stored");
        return;
    }
    struct keep_object o;
    if (keep_find(k->keep, &p->root, &o) || !o.here || !o.wanted) return;  // about to become durable
    if (o.place) p->place_ms = now_ms;
    if (o.kept) {
        session_end(s, 0, object_json(k, &o));
    } else if (!o.place && now_ms >= p->place_ms + ROOM_MS) {
        session_end(s, core_error_exit(CORE_ERR_PARTLY), object_json(k, &o));
    } else if (tell) {
        tell_copying(s, p, &o);
    }
}

static void put_closed(struct session *s)
{
    free(s->state);  // a file being read is read to its end
}

// Additional disk space for the file, and for those being read; 0: the same file is there already, judging by its name
// and size.
static uint64_t more_bytes(const struct keeper *k, const char *name, uint64_t size)
{
    struct core_hash root;
    struct keep_claim c;
    struct keep_object o;
    uint32_t at = 0;
    const struct slice text = {(const uint8_t *)name, strlen(name)};
    const bool again = keep_named(k->keep, text, &k->self->key.id, &at, &root, &c) && !keep_find(k->keep, &root, &o) &&
                       o.here && o.size == size;
    if (again) return 0;
    uint64_t bytes = keep_disk_bytes(k->keep, size);
    for (const struct put_job *j = k->puts; j; j = j->next) bytes += keep_disk_bytes(k->keep, j->size);
    return bytes;
}

// Identifies the file by its present properties; a folder sent through a pipe by what the client reports about its
// files.
static struct core_hash source_of(const struct session *s, const struct stat *st)
{
    struct core_hash told;
    const char *text = session_text(s, "source");
    if (S_ISFIFO(st->st_mode))
        return text && hex_decode(told.bytes, sizeof told.bytes, text) ? told : (struct core_hash){0};
    const uint64_t file[] = {st->st_dev, st->st_ino, (uint64_t)st->st_size, (uint64_t)st->st_mtim.tv_sec,
                             (uint64_t)st->st_mtim.tv_nsec};
    return hash_bytes(file, sizeof file);
}

// If a user repeats a command after Ctrl-C: finds the file that is still being read without a waiting client.
static struct put_job *left_alone(const struct keeper *k, const struct put_job *wanted)
{
    struct put_job *j = k->puts;
    while (j && (hash_is_zero(&wanted->source) || !hash_equal(&j->source, &wanted->source) ||
                 strcmp(j->name, wanted->name) != 0 || j->copies != wanted->copies ||
                 control_session_find(j->control, j->session)))
        j = j->next;
    return j;
}

static void begin_put(struct keeper *k, struct session *s, struct put_state *p, struct put_job *j)
{
    struct put_job *same = left_alone(k, j);
    *p = (struct put_state){.keeper = k, .job = same ? same : j};
    s->state = p;
    s->hooks = (struct session_hooks){.tick = put_tick, .closed = put_closed};
    if (same) {
        same->session = s->serial;
    } else if (keeper_make_room(k, more_bytes(k, j->name, j->size))) {
        j->next = k->puts;
        k->puts = j;
        worker_submit(&k->rt->clients, &j->job);
        return;
    } else {
        keeper_refused(k);
        session_fail(s, CORE_ERR_NO_SPACE, "start the peer with more --disk, or remove something",
                     "'%s' exceeds this peer's disk quota", j->name);
        p->job = NULL;
    }
    close(j->file);
    free(j);
}

void verb_store_put(struct keeper *k, struct session *s)
{
    const char *name = session_text(s, "name"), *what = session_text(s, "what");
    const double copies = session_number(s, "copies", KEEP_COPIES);
    const bool each = session_flag(s, "each");
    struct stat st;
    char called[INVENTORY_NAME_MAX + 1];
    if (!each && (!name || !long_name_short(name, called))) {
        session_fail(s, CORE_ERR_USAGE, "give --name NAME",
                     "invalid object name: expected 1 to %d bytes of text, no /, no - in front, no hash",
                     LONG_NAME_SIZE - 1);
        return;
    }
    if (k->self->options->store == NODE_STORE_NONE) {
        session_fail(s, CORE_ERR_REFUSED, "enable it with 'mycel up --store mine'", "this peer's store is disabled");
        return;
    }
    if (copies < 1 || copies > INVENTORY_COPIES_MAX) {
        session_fail(s, CORE_ERR_USAGE, "give a smaller number", "an object has at most %d copies",
                     INVENTORY_COPIES_MAX);
        return;
    }
    const int file = session_take_file(s);
    if (file < 0 || fstat(file, &st)) {
        if (file >= 0) close(file);
        session_fail(s, CORE_ERR_USAGE, "update the command line", "no file came with the request");
        return;
    }
    if (each) {
        store_put_each(k, s, file, (uint8_t)copies);
        return;
    }
    struct put_state *p = calloc(1, sizeof *p);
    struct put_job *j = calloc(1, sizeof *j);
    if (!p || !j) {
        close(file);
        free(p);
        free(j);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "nothing can be stored now");
        return;
    }
    *j = (struct put_job){.job = {.name = "put", .priority = JOB_NORMAL, .run = put_run, .done = put_done},
                          .keeper = k,
                          .control = s->server,
                          .session = s->serial,
                          .file = file,
                          .pipe = S_ISFIFO(st.st_mode),
                          .what = what && strcmp(what, "folder") == 0 ? INVENTORY_FOLDER : INVENTORY_FILE,
                          .copies = (uint8_t)copies};
    if (S_ISREG(st.st_mode) && st.st_size < STORE_FILE_LEAST && !long_name_is(name)) j->job.run = put_small_run;
    j->size = j->pipe ? (uint64_t)session_number(s, "bytes", 0) : (uint64_t)st.st_size + long_object_more(name);
    j->source = source_of(s, &st);
    memcpy(j->name, called, sizeof j->name);
    snprintf(j->whole, sizeof j->whole, "%s", name);
    begin_put(k, s, p, j);
}

// ---- get ----

struct get_job;

struct get_state {
    struct keeper *keeper;
    struct get_job *job;  // NULL: the search has ended
    struct core_hash root;
    int file;
    uint64_t size, told_ms;
    bool fetching;
    bool anew;  // ignores the content of the file
};

struct get_job {
    struct worker_job job;
    struct keeper *keeper;
    struct control_server *control;
    uint64_t session;
    struct core_hash root;
    struct transfer_file *file;
    struct file_progress progress;
    bool anew;
};

static void get_ended(void *context, enum core_err err);

// Names the member that had it last, for a user who can't get it now.
static void get_failed(struct session *s, enum core_err err)
{
    struct get_state *g = s->state;
    struct keeper *k = g->keeper;
    struct keep_claim c, last = {0};
    bool any = false;
    for (uint32_t i = 0; keep_claim_at(k->keep, &g->root, i, &c); i++) {
        if (!c.holds || c.alive || (any && c.gone_ms < last.gone_ms)) continue;
        last = c;
        any = true;
        if (member_has_other_release(k->protocol->peer, &c.member)) break;
    }
    char name[64];
    struct keep_object o;
    struct core_id holder;
    const bool is_missing = err == CORE_ERR_NOT_FOUND || err == CORE_ERR_UNREACHABLE;
    if (is_missing && any && member_has_other_release(k->protocol->peer, &last.member))
        session_fail(s, CORE_ERR_UNREACHABLE, OTHER_RELEASE_REMEDY, "%s has it, but " OTHER_RELEASE_CAUSE,
                     member_name(k->protocol->peer, &last.member, name));
    else if (is_missing && any)
        session_fail(s, CORE_ERR_UNREACHABLE, "wait until it is back",
                     "no peer that is online has all of it; %s had it last",
                     member_name(k->protocol->peer, &last.member, name));
    else if (err == CORE_ERR_NOT_FOUND && !keep_find(k->keep, &g->root, &o) && o.confined && o.copies)
        session_fail(s, CORE_ERR_REFUSED, "ask on the peer that has submitted the task",
                     "permission denied: the object belongs to a task whose --host doesn't name this peer");
    else if (err == CORE_ERR_UNREACHABLE && keeper_holders(k, &g->root, &holder, 1))
        session_fail(s, err, "give the same command again",
                     "%s has it, but a member hasn't answered, and none has sent all of it",
                     member_name(k->protocol->peer, &holder, name));
    else if (is_missing)
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel store ls' lists what there is", "no peer has the object");
    else if (err == CORE_ERR_NO_SPACE)
        session_fail(s, err, "free some space, then give the same command again",
                     "no space left on the disk for the file");
    else
        session_fail(s, err, "give the same command again", "it could not be fetched: %s", core_error_text(err));
}

// The names that members use: a client that writes the file finds its long name by them (node/store/long_name.h).
static json_t *names_of(const struct keeper *k, const struct core_hash *root)
{
    json_t *names = json_array();
    struct keep_claim c;
    for (uint32_t i = 0; keep_claim_at(k->keep, root, i, &c); i++)
        if (!c.holds && c.name.size) json_array_append_new(names, json_stringn((const char *)c.name.data, c.name.size));
    return names;
}

static void get_finish(struct session *s, enum core_err err)
{
    struct get_state *g = s->state;
    struct stat st = {0};
    g->fetching = false;
    if (err) {
        get_failed(s, err);
        return;
    }
    (void)fstat(g->file, &st);
    session_end(s, 0,
                json_pack("{s:o, s:I, s:o}", "object", json_hash(&g->root), "bytes", (json_int_t)st.st_size, "names",
                          names_of(g->keeper, &g->root)));
}

// Reads the blocks left by an earlier try.
static void read_blocks(struct transfer_file *f, struct file_progress *progress)
{
    struct stat st;
    struct object_index index;
    if (fstat(f->fd, &st) || st.st_size == 0 || object_index_file(f->fd, (uint64_t)st.st_size, -1, progress, &index))
        return;
    f->blocks = index.chunks;
    f->block_count = index.chunk_count;
    index.chunks = NULL;
    object_index_free(&index);
}

static void get_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct get_job *j = (struct get_job *)job;
    job->err = shared_store_write(j->keeper->store, &j->root, &j->file->member, j->file->fd, &j->progress);
    if (job->err == CORE_ERR_NOT_FOUND && !j->anew) read_blocks(j->file, &j->progress);
}

static void get_looked(struct worker_job *job)
{
    struct get_job *j = (struct get_job *)job;
    struct keeper *k = j->keeper;
    struct session *s = control_session_find(j->control, j->session);
    struct core_id holders[FETCH_PEERS_MAX];
    if (s && s->state) ((struct get_state *)s->state)->job = NULL;
    if (s && s->phase == SESSION_ANSWERING && job->err == CORE_ERR_NOT_FOUND) {
        struct get_state *g = s->state;
        const uint32_t count = keeper_holders(k, &j->root, holders, FETCH_PEERS_MAX);
        g->fetching = true;
        job->err = transfers_start_file(k->transfers, &j->root, holders, count, j->file, get_ended, s);
        j->file = NULL;
        if (job->err == CORE_ERR_LIMIT)
            runtime_refused(k->rt, TRANSFERS_MAX, "objects being fetched at a time",
                            "run fewer `mycel store get` at once");
        if (job->err) get_finish(s, job->err);
    } else if (s && s->phase == SESSION_ANSWERING) {
        get_finish(s, job->err);
    }
    if (j->file) transfer_file_drop(j->file);
    free(j);
}

static bool get_look(struct session *s)
{
    struct get_state *g = s->state;
    struct get_job *j = calloc(1, sizeof *j);
    const int file = dup(g->file);
    struct transfer_file *f = file >= 0 ? transfer_file_new(file, &g->keeper->self->key.id) : NULL;
    if (!j || !f) {
        free(j);
        if (f) transfer_file_drop(f);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "nothing can be fetched now");
        return false;
    }
    *j = (struct get_job){.job = {.name = "get", .priority = JOB_NORMAL, .run = get_run, .done = get_looked},
                          .keeper = g->keeper,
                          .control = s->server,
                          .session = s->serial,
                          .root = g->root,
                          .file = f,
                          .anew = g->anew};
    j->progress.cancelled = &j->job.cancelled;
    g->job = j;
    worker_submit(&g->keeper->rt->clients, &j->job);
    return true;
}

static void get_ended(void *context, enum core_err err)
{
    struct session *s = context;
    struct get_state *g = s->state;
    g->fetching = false;
    // An object with several parts can't continue an earlier try.
    if (err == CORE_ERR_UNSUPPORTED && !g->anew) {
        g->anew = true;
        get_look(s);
        return;
    }
    get_finish(s, err);
}

static void get_tick(struct session *s, uint64_t now_ms)
{
    struct get_state *g = s->state;
    struct fetch_progress p;
    if (now_ms < g->told_ms + TELL_MS || !(g->job || g->fetching)) return;
    g->told_ms = now_ms;
    struct keep_object o;
    const uint64_t done = g->job ? atomic_load(&g->job->progress.done) : 0;
    if (done && !keep_find(g->keeper->keep, &g->root, &o) && o.size)
        session_send(s, json_pack("{s:{s:s, s:I, s:I}}", "progress", "stage", "reading", "done", (json_int_t)done,
                                  "bytes", (json_int_t)o.size));
    if (g->fetching && transfers_progress(g->keeper->transfers, s, &p) && p.bytes)
        session_send(s, json_pack("{s:{s:s, s:I, s:I}}", "progress", "stage", "fetching", "done",
                                  (json_int_t)p.bytes_done, "bytes", (json_int_t)p.bytes));
}

static void get_closed(struct session *s)
{
    struct get_state *g = s->state;
    if (g->fetching) transfers_cancel(g->keeper->transfers, s);
    if (g->job) atomic_store(&g->job->job.cancelled, true);
    close(g->file);
    free(g);
}

void verb_store_get(struct keeper *k, struct session *s)
{
    struct core_hash root;
    if (!object_named(k, s, session_text(s, "object"), &root)) return;
    const int file = session_take_file(s);
    struct get_state *g = file >= 0 ? calloc(1, sizeof *g) : NULL;
    if (!g) {
        if (file >= 0) close(file);
        session_fail(s, CORE_ERR_USAGE, "update the command line", "no file came with the request");
        return;
    }
    *g = (struct get_state){.keeper = k, .root = root, .file = file};
    s->state = g;
    s->hooks = (struct session_hooks){.tick = get_tick, .closed = get_closed};
    get_look(s);
}
