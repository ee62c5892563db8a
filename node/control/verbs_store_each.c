// The verb store put --each: many files, each becoming an object. The client sends a socket, and through it the open
// files with their names (node/control/named_files.h).
//
//   read (worker, until the next sync is due) -> one sync for all of them -> named -> wait until they are kept
//
// Files that the daemon has received are stored and kept even if the client ends. If a file is sent again, for example
// after Ctrl-C, reading and hashing it shows that it is the same. It counts as already present: nothing is written or
// announced again.
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/text.h"
#include "node/clock.h"
#include "node/control/named_files.h"
#include "node/control/control_server.h"
#include "node/control/verbs_store.h"
#include "node/store/long_name.h"
#include "node/store/long_object.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/store/shared_files.h"

enum {
    AT_ONCE = 2048,    // maximum number of files for one sync, ..
    AT_ONCE_MS = 300,  // .. and the time to collect them
    AT_ONCE_BYTES = 64 << 20,
    TELL_MS = 500,
    ROOM_MS = 5000,
    LOOKS = 1024,   // waiting objects checked in a tick
    TROUBLES = 10,  // maximum number of reported failures
};

struct each_file {
    struct core_hash root;
    uint64_t size;
    enum core_err err;
    char name[LONG_NAME_SIZE];
    char called[INVENTORY_NAME_MAX + 1];  // its name in the mesh
};

struct each_job {
    struct worker_job job;
    struct keeper *keeper;
    struct control_server *control;
    uint64_t session;
    int socket;
    uint64_t limit;  // maximum size of one file
    // size of the named objects, which belong to this peer once `after` bytes have been announced
    uint64_t promised, after;
    struct core_hash *unnamed;  // stored objects to delete at the end, since a later file may be the same
    uint32_t unnamed_count;
    uint8_t copies;
    bool ended;
    uint32_t count;
    struct each_file files[AT_ONCE];
};

struct each_waiting {
    struct core_hash root;
    char *name;  // malloc'd; NULL: there was no memory for it
};

struct each_state {
    struct keeper *keeper;
    struct each_waiting *waiting;  // objects that aren't kept yet
    uint32_t count, capacity, cursor;
    uint64_t queued_bytes;  // the keeper's said_ever after the last of them was added
    uint32_t files, stored, kept, refused;
    uint32_t before;  // stored objects that this peer already had
    uint64_t bytes, told_ms, place_ms;
    json_t *troubles;
    bool reading;
};

// ---- on the worker ----

static enum core_err store_one(struct each_job *j, struct each_file *f, int fd)
{
    struct stat st;
    int wrapped;
    if (fd < 0) return CORE_ERR_REFUSED;
    if (!long_name_short(f->name, f->called)) return CORE_ERR_USAGE;
    if (fstat(fd, &st)) return core_error_from_errno(errno);
    f->size = (uint64_t)st.st_size + long_object_more(f->name);
    if (f->size > j->limit) return CORE_ERR_NO_SPACE;
    if (!long_name_is(f->name)) return shared_store_put_soon(j->keeper->store, fd, OBJECT_FOR_ALL, NULL, &f->root);
    enum core_err err = long_object_wrap(j->keeper->store, f->name, fd, NULL, &wrapped);
    if (err) return err;
    err = shared_store_put_soon(j->keeper->store, wrapped, OBJECT_FOR_ALL, NULL, &f->root);
    close(wrapped);
    return err;
}

static void each_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct each_job *j = (struct each_job *)job;
    const uint64_t until_ms = node_clock_ms() + AT_ONCE_MS;
    uint64_t bytes = 0;
    j->count = 0;
    for (uint64_t now_ms = 0; j->count < AT_ONCE && bytes < AT_ONCE_BYTES && now_ms < until_ms;
         now_ms = node_clock_ms()) {
        struct pollfd p = {.fd = j->socket, .events = POLLIN};
        if (poll(&p, 1, AT_ONCE_MS) <= 0) break;
        struct each_file *f = &j->files[j->count];
        int fd;
        *f = (struct each_file){0};
        if (!named_file_take(j->socket, f->name, sizeof f->name, &fd)) {
            j->ended = true;
            break;
        }
        f->err = store_one(j, f, fd);
        if (fd >= 0) close(fd);
        bytes += f->size;
        j->count++;
    }
    job->err = j->count ? shared_store_sync(j->keeper->store) : CORE_ERR_OK;
}

// ---- on the loop ----

static const char *why_not(enum core_err err)
{
    switch (err) {
    case CORE_ERR_USAGE: return "invalid object name";
    case CORE_ERR_REFUSED: return "it can't be read";
    case CORE_ERR_EXISTS: return "another object already has this name";
    case CORE_ERR_VERIFY_FAILED: return "it changed while it was read";
    default: return core_error_text(err);
    }
}

static void refuse(struct each_state *e, const char *name, const char *why)
{
    char shown[LONG_NAME_SIZE];
    e->refused++;
    if (json_array_size(e->troubles) == TROUBLES) return;
    snprintf(shown, sizeof shown, "%s", name ? name : "?");
    text_mend(shown);
    json_array_append_new(e->troubles, json_pack("{s:s, s:s}", "name", shown, "why", why));
}

static void wait_for(struct each_state *e, const struct each_file *f)
{
    if (e->count == e->capacity) {
        const uint32_t room = e->capacity ? 2 * e->capacity : AT_ONCE;
        struct each_waiting *grown = realloc(e->waiting, room * sizeof *grown);
        if (!grown) return;  // it will be kept, though the client doesn't wait for it
        e->waiting = grown;
        e->capacity = room;
    }
    e->waiting[e->count++] = (struct each_waiting){f->root, strdup(f->name)};
    e->queued_bytes = e->keeper->queued_bytes;
}

static void stop_waiting(struct each_state *e, uint32_t at)
{
    free(e->waiting[at].name);
    e->waiting[at] = e->waiting[--e->count];
}

// Does the mesh know it as this peer's object with this name, and isn't it being removed?
static bool is_named(const struct each_job *j, const struct each_file *f)
{
    const struct keeper *k = j->keeper;
    const struct slice name = {(const uint8_t *)f->called, strlen(f->called)};
    struct keep_object o;
    struct core_hash root;
    struct keep_claim c;
    uint32_t at = 0;
    return !k->copies.changes && !keep_find(k->keep, &f->root, &o) && o.here &&
           keep_named(k->keep, name, &k->self->key.id, &at, &root, &c) && hash_equal(&root, &f->root) &&
           c.copies == j->copies;
}

// For a stored object: determines its announcement, if there is room and the name is free.
static enum core_err name_one(struct each_job *j, const struct each_file *f)
{
    struct keeper *k = j->keeper;
    struct keep_object o;
    if (k->durable_bytes >= j->after) j->promised = 0;
    const bool known = !keep_find(k->keep, &f->root, &o) && o.here;
    const uint64_t bytes = keep_disk_bytes(k->keep, f->size);
    const enum core_err err = keeper_name_taken(k, f->called, &f->root)             ? CORE_ERR_EXISTS
                              : !known && !keeper_make_room(k, j->promised + bytes) ? CORE_ERR_NO_SPACE
                                                                                    : CORE_ERR_OK;
    if (err) {
        struct core_hash *grown = realloc(j->unnamed, (j->unnamed_count + 1) * sizeof *grown);
        if (grown) j->unnamed = grown;
        if (grown) j->unnamed[j->unnamed_count++] = f->root;
        if (err == CORE_ERR_NO_SPACE) j->limit = 0;  // there is no space for later files either
        return err;
    }
    keeper_add(k, &f->root, f->size, INVENTORY_FILE, j->copies, f->called);
    if (!known) j->promised += bytes;
    j->after = k->queued_bytes;
    return CORE_ERR_OK;
}

static void each_done(struct worker_job *job)
{
    struct each_job *j = (struct each_job *)job;
    struct keeper *k = j->keeper;
    struct session *s = control_session_find(j->control, j->session);
    struct each_state *e = s ? s->state : NULL;
    if (job->err && job->err != CORE_ERR_INTERRUPTED) runtime_disk_failed(k->rt, job->err, "files for the mesh");
    for (uint32_t i = 0; i < j->count && job->err != CORE_ERR_INTERRUPTED; i++) {
        struct each_file *f = &j->files[i];
        const bool before = !f->err && !job->err && is_named(j, f);
        const enum core_err err = f->err ? f->err : job->err ? job->err : before ? CORE_ERR_OK : name_one(j, f);
        keeper_release(k, &f->root);
        if (err == CORE_ERR_NO_SPACE && f->size >= j->limit) keeper_refused(k);
        if (!e) continue;
        if (err) {
            refuse(e, f->name, why_not(err));
            continue;
        }
        e->stored++;
        e->before += before;
        e->bytes += f->size;
        wait_for(e, f);
    }
    if (!j->ended && !job->err) {
        worker_submit(&k->rt->clients, job);
        return;
    }
    if (e) {
        e->reading = false;
        e->place_ms = k->rt->now_ms;
    }
    for (uint32_t i = 0; i < j->unnamed_count; i++) keeper_forget(k, &j->unnamed[i]);
    close(j->socket);
    free(j->unnamed);
    free(j);
}

// Removes objects from the list that are kept, or that were deleted meanwhile.
static void check_waiting_objects(struct each_state *e, uint64_t now_ms)
{
    struct keeper *k = e->keeper;
    for (uint32_t looks = 0, passed = 0; looks < LOOKS && passed < e->count;) {
        struct keep_object o;
        if (e->cursor >= e->count) e->cursor = 0;
        const struct each_waiting *w = &e->waiting[e->cursor];
        const bool found = !keep_find(k->keep, &w->root, &o) && o.here && o.wanted;
        if (found && o.kept) {
            stop_waiting(e, e->cursor);
            e->kept++;
            continue;
        }
        if (keeper_gave_up(k, &w->root, e->queued_bytes)) {
            refuse(e, w->name, "it was removed before it was stored");
            stop_waiting(e, e->cursor);
            e->stored--;
            continue;
        }
        if (!k->rt->disk.full && (!found || o.place)) e->place_ms = now_ms;
        e->cursor++;
        looks++;
        passed++;
    }
}

static json_t *answer(const struct each_state *e)
{
    return json_pack("{s:i, s:i, s:i, s:i, s:i, s:I, s:b, s:O}", "files", (int)e->files, "stored", (int)e->stored,
                     "before", (int)e->before, "kept_files", (int)e->kept, "refused", (int)e->refused, "bytes",
                     (json_int_t)e->bytes, "kept", e->kept == e->stored && !e->refused, "troubles", e->troubles);
}

static void each_tick(struct session *s, uint64_t now_ms)
{
    struct each_state *e = s->state;
    if (e->reading || e->count) check_waiting_objects(e, now_ms);
    const bool no_room = e->count && now_ms >= e->place_ms + ROOM_MS;
    if (!e->reading && (!e->count || no_room)) {
        session_end(s, e->kept == e->stored && !e->refused ? 0 : core_error_exit(CORE_ERR_PARTLY), answer(e));
        return;
    }
    if (now_ms < e->told_ms + TELL_MS) return;
    e->told_ms = now_ms;
    session_send(s, json_pack("{s:{s:s, s:i, s:i, s:i, s:i}}", "progress", "stage", "keeping", "done", (int)e->kept,
                              "stored", (int)e->stored, "before", (int)e->before, "files", (int)e->files));
}

static void each_closed(struct session *s)
{
    struct each_state *e = s->state;
    json_decref(e->troubles);
    while (e->count) stop_waiting(e, e->count - 1);
    free(e->waiting);
    free(e);
}

void store_put_each(struct keeper *k, struct session *s, int socket, uint8_t copies)
{
    struct each_state *e = calloc(1, sizeof *e);
    struct each_job *j = calloc(1, sizeof *j);
    if (!e || !j) {
        close(socket);
        free(e);
        free(j);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "nothing can be stored now");
        return;
    }
    const uint64_t limit = k->self->options->disk_bytes;
    *e = (struct each_state){
        .keeper = k, .files = session_count(s, "files", 0), .troubles = json_array(), .reading = true};
    j->job = (struct worker_job){.name = "put", .priority = JOB_NORMAL, .run = each_run, .done = each_done};
    j->keeper = k;
    j->control = s->server;
    j->session = s->serial;
    j->socket = socket;
    j->limit = limit ? limit : UINT64_MAX;
    j->copies = copies;
    s->state = e;
    s->hooks = (struct session_hooks){.tick = each_tick, .closed = each_closed};
    worker_submit(&k->rt->clients, &j->job);
}
