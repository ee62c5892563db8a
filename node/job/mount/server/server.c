// Hosts, the dispatch of their requests, and fences (server.h).
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/server/state.h"

enum {
    BACKLOG_BYTES = 8 << 20,  // of unsent replies, above which a host's requests wait
    UNSENT_MAX = 1 << 30,     // updates for a host that reads nothing
    AWAIT_MS = 5000,          // The starter's rank may in turn be waiting for the host's.
    HOST_WAITS_MAX = 4096,
    HOST_NOTES_MAX = 1000,
    ANSWERS_LATER = -1,
};

// A fence, or an AWAIT.
struct folder_wait {
    struct folder_host *host;  // NULL: a rank of this machine
    uint64_t tag;
    uint64_t serial, hosts;    // A fence waits until these hosts have acknowledged that change.
    uint64_t epoch, until_ms;  // An AWAIT waits for the end of that epoch, at most so long.
    TAILQ_ENTRY(folder_wait) link;
};

void folder_server_tell(struct folder_server *s, const struct folder_host *host, enum folder_notice notice,
                        const char *path, const char *second, int error)
{
    s->options.notify(s->options.context, notice, (uint32_t)host->number, path, second, error);
}

void folder_server_note(struct folder_server *s, struct folder_host *host, enum folder_notice notice, const char *path,
                        int detail)
{
    const bool ends_job = notice == NOTICE_SECRET && detail == SECRET_NEEDED;  // Hints mustn't crowd it out.
    if (host->notes >= (ends_job ? 2 : 1) * HOST_NOTES_MAX) return;
    host->notes++;
    folder_server_tell(s, host, notice, path, NULL, detail);
}

void folder_server_fail(struct folder_server *s, const struct folder_host *host, enum folder_notice notice,
                        const char *path, int error)
{
    if (!s->has_failed) folder_server_tell(s, host, notice, path, NULL, error);
    s->has_failed = true;
}

// ---- waits ----

static struct folder_wait *add_wait(struct folder_server *s, struct folder_host *host, uint64_t tag)
{
    struct folder_wait *wait = folder_allocate(sizeof *wait);
    *wait = (struct folder_wait){.host = host, .tag = tag};
    TAILQ_INSERT_TAIL(&s->waits, wait, link);
    if (host && ++host->waits > HOST_WAITS_MAX) folder_server_fail(s, host, NOTICE_BAD_REQUEST, "", EMFILE);
    return wait;
}

static void begin_fence(struct folder_server *s, struct folder_host *asker, uint64_t tag)
{
    struct folder_wait *wait = add_wait(s, asker, tag);
    wait->serial = s->serial;
    for (struct folder_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        if (host->is_dropped || host->acknowledged >= host->told) continue;
        folder_stream_send(&host->stream, &(struct folder_message){.type = FOLDER_SYNC, .id = s->serial});
        wait->hosts |= folder_host_bit(host);
    }
}

static bool is_over(const struct folder_server *s, const struct folder_wait *wait)
{
    for (const struct folder_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (wait->hosts & folder_host_bit(host) && !host->is_dropped && host->acknowledged < wait->serial) return false;
    return s->now_ms >= wait->until_ms || s->epoch.number > wait->epoch;
}

static void end_waits(struct folder_server *s)
{
    for (struct folder_wait *wait = TAILQ_FIRST(&s->waits), *next; wait && !s->has_failed; wait = next) {
        next = TAILQ_NEXT(wait, link);
        if (!is_over(s, wait)) continue;
        if (wait->host) {
            wait->host->waits--;
            folder_stream_send(&wait->host->stream, &(struct folder_message){.type = FOLDER_REPLY, .tag = wait->tag});
        } else {
            s->options.pass_fence(s->options.context, wait->tag);
        }
        TAILQ_REMOVE(&s->waits, wait, link);
        free(wait);
    }
}

void folder_server_fence(struct folder_server *s, enum folder_fence fence, uint32_t local_rank, uint64_t tag)
{
    folder_routes_check(s);
    folder_changes_take(s);
    if (folder_epoch_count(&s->epoch, fence, local_rank)) {
        s->epoch_began_ns[1] = s->epoch_began_ns[0];
        s->epoch_began_ns[0] = folder_disk_time_ns();
    }
    begin_fence(s, NULL, tag);
    end_waits(s);
}

// ---- requests ----

static int serve_fence(struct folder_server *s, struct folder_request *r)
{
    begin_fence(s, r->host, r->message->tag);
    return ANSWERS_LATER;
}

// A draft that came before the starter's version would be overwritten by it, and nobody could compare the two.
static int serve_await(struct folder_server *s, struct folder_request *r)
{
    if (!s->options.own_ranks) return 0;
    struct folder_wait *wait = add_wait(s, r->host, r->message->tag);
    wait->epoch = r->message->epoch;
    wait->until_ms = s->now_ms + AWAIT_MS;
    return ANSWERS_LATER;
}

static int serve_note(struct folder_server *s, struct folder_request *r)
{
    const struct folder_message *m = r->message;
    if (m->mode > NOTICE_SECRET || m->flags >= REFUSED_COUNT) return EINVAL;
    folder_server_note(s, r->host, (enum folder_notice)m->mode, r->path, (int)m->flags);
    return 0;
}

enum {
    NEEDS_HANDLE = 1,
    NEEDS_SPOT = 2,
    GIVES_ENTRY = 4,
    // The client moves its own nodes at the reply, as its kernel does. Earlier updates would take them away.
    REPLIES_FIRST = 8,
    MAY_BE_POSTED = 16,
    // A program has been told that it has succeeded. A publishing judges its errors itself.
    FAILS_IF_POSTED = 32,
    POSTED_CHANGE = MAY_BE_POSTED | FAILS_IF_POSTED,
};

static const struct {
    int (*serve)(struct folder_server *s, struct folder_request *r);  // NULL: the traits do all
    unsigned traits;
} kinds[FOLDER_TYPE_COUNT] = {
    [FOLDER_LIST] = {folder_serve_list, 0},
    [FOLDER_STAT] = {NULL, NEEDS_SPOT | GIVES_ENTRY | MAY_BE_POSTED},
    [FOLDER_OPEN] = {folder_serve_open, NEEDS_SPOT | GIVES_ENTRY | POSTED_CHANGE},
    [FOLDER_READ] = {folder_serve_read, 0},
    [FOLDER_WRITE] = {folder_serve_write, NEEDS_HANDLE | POSTED_CHANGE},
    [FOLDER_FSYNC] = {folder_serve_fsync, 0},
    [FOLDER_CLOSE] = {folder_serve_close, NEEDS_HANDLE | MAY_BE_POSTED},
    [FOLDER_SET] = {folder_serve_set, POSTED_CHANGE},
    [FOLDER_MAKE] = {folder_serve_make, NEEDS_SPOT | GIVES_ENTRY | POSTED_CHANGE},
    [FOLDER_REMOVE] = {folder_serve_remove, REPLIES_FIRST | POSTED_CHANGE},
    [FOLDER_RENAME] = {folder_serve_rename, REPLIES_FIRST | POSTED_CHANGE},
    [FOLDER_SHOW] = {folder_serve_show, NEEDS_HANDLE | NEEDS_SPOT},
    [FOLDER_PUBLISH] = {folder_serve_publish, NEEDS_HANDLE | GIVES_ENTRY | MAY_BE_POSTED},
    [FOLDER_LOCK] = {folder_serve_lock, NEEDS_HANDLE},
    [FOLDER_UNLOCK] = {folder_serve_unlock, NEEDS_HANDLE},
    [FOLDER_SPACE] = {folder_serve_space, 0},
    [FOLDER_AWAIT] = {serve_await, 0},
    [FOLDER_FENCE] = {serve_fence, 0},
    [FOLDER_NOTE] = {serve_note, NEEDS_SPOT},
    [FOLDER_LINK] = {folder_serve_link, NEEDS_SPOT | GIVES_ENTRY | POSTED_CHANGE},
    [FOLDER_SETTLE] = {folder_serve_settle, 0},
    [FOLDER_PROBE] = {folder_serve_probe, 0},
    [FOLDER_RELEASE] = {folder_serve_release, 0},
};

static bool has_private_handle(const struct folder_request *r)
{
    return r->handle && folder_handle_is_private(r->handle);
}

// A write to an open file succeeds even if its folder has gone, so a posted request's entry is optional.
static bool open_entrys_spot(struct folder_server *s, struct folder_request *r, unsigned traits)
{
    if (r->reply.error) return false;
    if (r->message->is_posted) {
        const bool is_hidden = traits & REPLIES_FIRST || has_private_handle(r);
        return !is_hidden && !folder_spot_open(s, r->path, &r->spot);
    }
    if (!(traits & GIVES_ENTRY)) return false;
    r->reply.error = (uint32_t)folder_spot_open(s, r->path, &r->spot);
    return !r->reply.error;
}

static void send_reply(struct folder_server *s, struct folder_request *r, unsigned traits)
{
    struct writer entry = {0};
    if (!(traits & REPLIES_FIRST)) folder_changes_take(s);
    // The changes may have dropped the spot's watch.
    if (open_entrys_spot(s, r, traits)) {
        folder_entry_describe(s, r->host, &r->spot, 0, &entry);
        r->reply.data = (struct slice){entry.data, entry.size};
    }
    r->reply.clock_ns = folder_disk_time_ns();
    if (!s->has_failed) folder_stream_send(&r->host->stream, &r->reply);
    free(entry.data);
    if (!(traits & REPLIES_FIRST)) return;
    folder_changes_take(s);
    // A draft has hidden the path's updates from its host.
    if (r->handle && !folder_spot_open(s, r->path, &r->spot)) folder_update_send(s, r->host, &r->spot, 0);
}

// A draft keeps its error, which its writer hears of, and its program may yet remove it.
static bool has_lost_change(const struct folder_request *r, unsigned traits, int error)
{
    if (!error || !r->message->is_posted || !(traits & FAILS_IF_POSTED)) return false;
    return !(r->message->type == FOLDER_WRITE && has_private_handle(r) && r->handle->draft.error);
}

static bool may_change_path(const struct folder_message *m)
{
    switch (m->type) {
    case FOLDER_OPEN: return m->flags != 0;
    case FOLDER_WRITE:
    case FOLDER_FSYNC:
    case FOLDER_CLOSE:
    case FOLDER_SET:
    case FOLDER_MAKE:
    case FOLDER_REMOVE:
    case FOLDER_RENAME:
    case FOLDER_SHOW:
    case FOLDER_PUBLISH:
    case FOLDER_LINK: return true;
    default: return false;
    }
}

// All fields are zero for a missing path.
static struct stat read_state(struct folder_server *s, const char *path)
{
    char located[JOINED_SIZE];
    struct stat state;
    if (path[0] != '/' || lstat(folder_locate(s, path, located), &state)) return (struct stat){0};
    return state;
}

static void report_if_changed(struct folder_server *s, const char *path, const struct stat *before)
{
    const struct folder_request *r = s->request;
    const struct stat now = read_state(s, path);
    const bool is_same_file = now.st_ino == before->st_ino && now.st_mode == before->st_mode;
    const bool has_same_time =
        now.st_mtim.tv_sec == before->st_mtim.tv_sec && now.st_mtim.tv_nsec == before->st_mtim.tv_nsec;
    if (is_same_file && has_same_time && now.st_size == before->st_size) return;
    s->options.report_change(s->options.context, (uint32_t)r->host->number, path, r->message->type == FOLDER_RENAME);
}

// A request alone proves no change: it may fail, or reach only a draft. So its paths are compared around its work.
static int serve_and_report(struct folder_server *s, struct folder_request *r)
{
    const struct folder_message *m = r->message;
    if (!s->options.report_change || !may_change_path(m)) return kinds[m->type].serve(s, r);
    char path[sizeof r->path];
    memcpy(path, r->path, strlen(r->path) + 1);
    const char *target = m->type == FOLDER_RENAME ? m->target : "";
    const struct stat path_before = read_state(s, path), target_before = read_state(s, target);
    const int error = kinds[m->type].serve(s, r);
    report_if_changed(s, path, &path_before);
    report_if_changed(s, target, &target_before);
    return error;
}

static void serve_request(struct folder_server *s, struct folder_host *host, const struct folder_message *m)
{
    const unsigned traits = kinds[m->type].traits;
    struct folder_request r = {.host = host, .message = m, .spot.folder = -1};
    r.reply = (struct folder_message){.type = FOLDER_REPLY, .tag = m->tag};
    r.handle = folder_tree_find(&host->handles_by_number, &m->handle, folder_compare_numbers);
    snprintf(r.path, sizeof r.path, "%s", r.handle && m->type != FOLDER_OPEN ? r.handle->path : m->path);
    folder_changes_take(s);
    folder_routes_check_request(s, &r);
    s->request = &r;
    int error = traits & NEEDS_HANDLE && !r.handle ? EBADF : 0;
    if (!error && traits & NEEDS_SPOT) error = folder_spot_open(s, r.path, &r.spot);
    if (!error) error = folder_claims_admit(s, &r);
    if (!error && kinds[m->type].serve) error = serve_and_report(s, &r);
    if (s->options.trace) s->options.trace(s->options.context, (uint32_t)host->number, m, r.path, MAX(error, 0));
    if (has_lost_change(&r, traits, error)) folder_server_fail(s, host, NOTICE_NOT_SAVED, r.path, error);
    if (error != ANSWERS_LATER) {
        r.reply.error = (uint32_t)error;
        send_reply(s, &r, traits);
        folder_claim_grant(s, &r);
    }
    const bool takes_lock = m->type == FOLDER_LOCK || (m->type == FOLDER_OPEN && m->flags & OPEN_EXCLUSIVE);
    if (takes_lock && !error) host->known = s->serial;
    s->request = NULL;
    if (r.spot.folder >= 0) close(r.spot.folder);
}

bool folder_server_takes_requests(const struct folder_stream *host)
{
    return folder_stream_unsent(host).size < BACKLOG_BYTES;
}

static bool is_request(const struct folder_server *s, const struct folder_message *m)
{
    if (m->type > FOLDER_ACK && m->type < FOLDER_LINK) return false;
    return !m->is_posted || (s->options.takes_posts && kinds[m->type].traits & MAY_BE_POSTED);
}

static void serve_host(struct folder_server *s, struct folder_host *host)
{
    struct folder_message m;
    while (!s->has_failed && folder_server_takes_requests(&host->stream)) {
        const enum core_err err = folder_stream_next(&host->stream, &m);
        if (err == CORE_ERR_WOULD_BLOCK) return;
        if (err || !is_request(s, &m))
            folder_server_fail(s, host, NOTICE_BAD_REQUEST, "", EPROTO);
        else if (m.type == FOLDER_ACK)
            host->acknowledged = m.id;
        else
            serve_request(s, host, &m);
    }
    if (folder_stream_unsent(&host->stream).size > UNSENT_MAX)
        folder_server_fail(s, host, NOTICE_BAD_REQUEST, "", ENOBUFS);
}

bool folder_server_run(struct folder_server *s, uint64_t now_ms)
{
    s->now_ms = now_ms;
    folder_routes_check_if_due(s);
    folder_claims_recall_entered(s);
    folder_changes_take(s);
    for (struct folder_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (!host->is_dropped) serve_host(s, host);
    end_waits(s);
    return !s->has_failed;
}

// ---- its life ----

struct folder_server *folder_server_open(const struct folder_server_options *options)
{
    check(options->own_ranks <= FOLDER_RANKS_MAX && (options->is_alone || !options->takes_posts));
    const int events = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (events < 0) return NULL;
    struct folder_server *s = folder_allocate(sizeof *s);
    s->options = *options;
    s->events = events;
    s->base = open(options->base, O_PATH | O_DIRECTORY | O_CLOEXEC);
    s->serial = 1;
    s->epoch.ranks = options->own_ranks;
    s->epoch_began_ns[0] = s->epoch_began_ns[1] = folder_disk_time_ns();
    TAILQ_INIT(&s->waits);
    TAILQ_INIT(&s->watches);
    STAILQ_INIT(&s->rules);
    STAILQ_INIT(&s->routes);
    folder_access_hide_places(s);
    folder_claims_open(s);
    return s;
}

int folder_server_events(const struct folder_server *s)
{
    return s->events;
}

struct folder_stream *folder_server_add_host(struct folder_server *s, const char *name, uint32_t ranks)
{
    struct writer mounts = {0};
    struct folder_message hello = {.type = FOLDER_HELLO, .size = ranks, .clock_ns = folder_disk_time_ns()};
    if (s->options.is_alone) hello.flags |= HELLO_ALONE;
    if (s->options.takes_posts) hello.flags |= HELLO_POSTS;
    if (s->snapshot.top) hello.flags |= HELLO_FROZEN;
    check(!s->host_count || !s->options.takes_posts);
    check(s->host_count < FOLDER_HOSTS_MAX && folder_name_is_valid(name));
    struct folder_host *host = &s->hosts[s->host_count];
    *host = (struct folder_host){.number = (int)s->host_count++, .name = folder_copy_text(name)};
    TAILQ_INIT(&host->provisionals);
    for (const struct folder_rule *rule = STAILQ_FIRST(&s->rules); rule; rule = STAILQ_NEXT(rule, link)) {
        struct folder_entry entry;
        if (!rule->is_mount) continue;
        if (folder_entry_stat(-1, rule->path, &entry) || !S_ISDIR(entry.mode))
            folder_server_fail(s, host, NOTICE_NOT_LISTED, rule->path, ENOTDIR);
        if (rule->access != RULE_WRITE && !folder_host_is_own(s, host)) entry.flags |= ENTRY_READ_ONLY;
        if (s->partial_mount && strcmp(rule->path, s->partial_mount) == 0) entry.flags |= ENTRY_PARTIAL;
        folder_entry_write(&mounts, &entry);
    }
    hello.data = (struct slice){mounts.data, mounts.size};
    folder_stream_send(&host->stream, &hello);
    free(mounts.data);
    return &host->stream;
}

void folder_server_drop_host(struct folder_server *s, uint32_t number)
{
    struct folder_host *host = &s->hosts[number];
    host->is_dropped = true;
    folder_claims_drop(s);
    folder_changes_take(s);
    for (struct folder_handle *h; (h = LIST_FIRST(&host->handles));) folder_handle_close(s, h);
    folder_provisionals_end(s, host, false);
    folder_stream_free(&host->stream);
}

void folder_server_close(struct folder_server *s)
{
    for (uint32_t i = 0; i < s->host_count; i++) folder_server_drop_host(s, i);
    check(LIST_EMPTY(&s->drafts));
    folder_stages_close(s);
    folder_roots_close(s);
    for (uint32_t i = 0; i < s->host_count; i++) free(s->hosts[i].name);
    for (struct folder_wait *wait = TAILQ_FIRST(&s->waits), *next; wait; wait = next) {
        next = TAILQ_NEXT(wait, link);
        free(wait);
    }
    folder_watches_drop(s, "/");
    folder_claims_close(s);
    folder_access_close(s);
    folder_restored_free(s);
    folder_probes_free(s);
    free(s->caches.data);
    folder_frozen_close(s);
    folder_written_close(s);
    if (s->base >= 0) close(s->base);
    close(s->events);
    free(s);
}
