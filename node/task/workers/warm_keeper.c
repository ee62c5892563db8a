// Keepers and their folders on the peer that lends them (warm_keeper.h).
#include "node/task/workers/warm_keeper.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "hip/arrays/keeper/keeper_files.h"
#include "client/refusal.h"
#include "node/clock.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/tasks.h"
#include "node/task/workers/warm_calls.h"
#include "node/task/workers/warm_worker.h"
#include "node/sandbox/folder.h"
#include "node/sandbox/usage.h"

#define KEEPERS_FOLDER "checkpoints"

enum { FOLDER_DIGITS = 2 * CORE_HASH_SIZE, TOUCH_S = 600 };

struct warm_folder {
    struct warm_folder *next;
    struct tasks *all;
    struct core_id owner;
    struct core_hash name;
    char path[TASKS_PATH];
    struct warm_channel *channel;  // NULL: it isn't OPEN
    struct worker thread;          // runs while ..
    uint32_t keepers;              // .. so many jobs aren't done
    _Atomic uint64_t bytes;
    uint64_t used_s;   // when it last had a channel, by the wall clock; the folder's own time follows it
    uint32_t alive_s;  // of the owner's peer since then
    bool is_doomed;
};

// ---- folders ----

static struct core_hash folder_name(const struct core_id *owner, const struct core_hash *connection)
{
    uint8_t bytes[CORE_ID_SIZE + CORE_HASH_SIZE];
    memcpy(bytes, owner->bytes, CORE_ID_SIZE);
    memcpy(bytes + CORE_ID_SIZE, connection->bytes, CORE_HASH_SIZE);
    return hash_bytes(bytes, sizeof bytes);
}

static struct warm_folder *find_folder(const struct tasks *all, const struct core_id *owner,
                                       const struct core_hash *connection)
{
    const struct core_hash name = folder_name(owner, connection);
    struct warm_folder *f = all->warm.folders;
    while (f && !hash_equal(&f->name, &name)) f = f->next;
    return f;
}

// NULL: no memory.
static struct warm_folder *note_folder(struct tasks *all, const struct core_id *owner, const struct core_hash *name)
{
    char digits[2][FOLDER_DIGITS + 1];
    struct warm_folder *f = malloc(sizeof *f);
    if (!f) return NULL;
    *f = (struct warm_folder){.next = all->warm.folders, .all = all, .owner = *owner, .name = *name};
    hex_encode(digits[0], owner->bytes, CORE_ID_SIZE);
    hex_encode(digits[1], name->bytes, CORE_HASH_SIZE);
    snprintf(f->path, sizeof f->path, "%s/" KEEPERS_FOLDER "/%s-%s", all->rt->home.path, digits[0], digits[1]);
    all->warm.folders = f;
    return f;
}

static void clear_folder(struct tasks *all, const char *path)
{
    if (all->files.started)
        tasks_clear(all, path);
    else
        folder_remove(path);
}

// The folder gets another name first, so that neither a new keeper nor a restart finds a part of its files.
static void remove_if_doomed(struct warm_folder *f)
{
    struct tasks *all = f->all;
    struct warm_folder **at = &all->warm.folders;
    char path[TASKS_PATH];
    uint64_t number;
    if (!f->is_doomed || f->keepers) return;
    random_bytes(&number, sizeof number);
    snprintf(path, sizeof path, "%s/" KEEPERS_FOLDER "/removed-%llx", all->rt->home.path, (unsigned long long)number);
    if (rename(f->path, path))
        folder_remove(f->path);  // a full disk may have no room for a name
    else
        clear_folder(all, path);
    atomic_fetch_sub(&all->warm.kept_bytes, atomic_load(&f->bytes));
    while (*at != f) at = &(*at)->next;
    *at = f->next;
    free(f);
}

static void touch_folder(struct warm_folder *f)
{
    f->used_s = node_wall_s();
    f->alive_s = 0;
    (void)utimensat(AT_FDCWD, f->path, NULL, 0);  // if it fails, a restart removes the folder sooner
}

static bool read_folder_name(const char *text, struct core_id *owner, struct core_hash *name)
{
    char digits[FOLDER_DIGITS + 1];
    if (strlen(text) != 2 * FOLDER_DIGITS + 1 || text[FOLDER_DIGITS] != '-') return false;
    snprintf(digits, sizeof digits, "%.*s", FOLDER_DIGITS, text);
    return hex_decode(owner->bytes, CORE_ID_SIZE, digits) &&
           hex_decode(name->bytes, CORE_HASH_SIZE, text + FOLDER_DIGITS + 1);
}

void warm_keepers_open(struct tasks *all)
{
    char path[TASKS_PATH];
    home_file(&all->rt->home, KEEPERS_FOLDER, path);
    DIR *list = opendir(path);
    for (const char *entry; list && (entry = folder_next(list));) {
        struct core_id owner;
        struct core_hash name;
        struct stat st;
        snprintf(path, sizeof path, "%s/" KEEPERS_FOLDER "/%s", all->rt->home.path, entry);
        const bool is_folder = read_folder_name(entry, &owner, &name) && !lstat(path, &st) && S_ISDIR(st.st_mode);
        struct warm_folder *f = is_folder ? note_folder(all, &owner, &name) : NULL;
        if (!is_folder) clear_folder(all, path);
        if (!f) continue;
        const uint64_t bytes = usage_disk(path), now_s = node_wall_s();
        f->used_s = MIN((uint64_t)st.st_mtime, now_s);
        atomic_store(&f->bytes, bytes);
        atomic_fetch_add(&all->warm.kept_bytes, bytes);
    }
    if (list) closedir(list);
}

// ---- on a folder's thread ----

bool warm_keeper_claim(void *folder, int64_t bytes)
{
    struct warm_folder *f = folder;
    _Atomic uint64_t *total = &f->all->warm.kept_bytes;
    if (bytes <= 0) {
        const uint64_t has = atomic_load(&f->bytes), freed = MIN(-(uint64_t)bytes, has);
        atomic_fetch_sub(&f->bytes, freed);
        atomic_fetch_sub(total, freed);
        return true;
    }
    const uint64_t left = tasks_disk_left(f->all);
    uint64_t before = atomic_load(total);
    do {
        if (before + (uint64_t)bytes > (left + before) / 2) return false;
    } while (!atomic_compare_exchange_weak(total, &before, before + (uint64_t)bytes));
    atomic_fetch_add(&f->bytes, (uint64_t)bytes);
    return true;
}

static void run_keeper(struct worker_job *job, struct worker *thread)
{
    (void)thread;
    const struct warm_channel *c = (struct warm_channel *)job;
    array_keeper_serve(&(struct array_keeper_order){c->steer[1], c->keeps->path, warm_keeper_claim, c->keeps});
}

// ---- channels ----

static void keeper_returned(struct worker_job *job)
{
    struct warm_channel *c = (struct warm_channel *)job;
    struct warm_folder *f = c->keeps;
    warm_channel_end(c, WARM_EXITED, 1, "its keeper got invalid bytes");
    c->runs = false;
    c->keeps = NULL;
    if (!--f->keepers) worker_stop(&f->thread);
    remove_if_doomed(f);
}

static void kill_keeper(struct warm_channel *c)
{
    struct warm_folder *f = c->keeps;
    if (!f) return;
    (void)shutdown(c->steer[1], SHUT_RDWR);
    f->channel = NULL;
    f->is_doomed |= c->end == WARM_CLOSED;
    touch_folder(f);
}

static bool lends_to(const struct tasks *all, const struct core_id *owner)
{
    static const uint8_t program[] = "env";  // as a holder's begins
    return all->self->options->store != NODE_STORE_NONE &&
           task_is_allowed(all, &(struct task_spec){.creator = *owner, .program = {program, sizeof program}});
}

// NULL: the member gets none, with `why`.
static struct warm_folder *admit_keeper(struct tasks *all, const struct core_id *owner,
                                        const struct core_hash *connection, char *why)
{
    const struct node_options *o = all->self->options;
    const struct core_hash name = folder_name(owner, connection);
    struct warm_folder *f = find_folder(all, owner, connection);
    uint32_t count = 0, own = 0;
    if (all->stopping || !lends_to(all, owner)) {
        const bool lends = !all->stopping && o->lend_percent && o->lends_tasks && o->store != NODE_STORE_NONE;
        snprintf(why, TASK_WHY_SIZE, "%s", refusal_words(lends ? REFUSAL_LENDS_TO_OTHERS : REFUSAL_LENDS_NOTHING));
        return NULL;
    }
    snprintf(why, TASK_WHY_SIZE, "keeps the checkpoints of too many loops");
    if (f) return f;
    for (f = all->warm.folders; f; f = f->next) count++, own += id_equal(&f->owner, owner);
    if (count < WARM_FOLDERS_MAX && own < WARM_MEMBER_FOLDERS_MAX) {
        if ((f = note_folder(all, owner, &name))) f->is_doomed = true;  // unless a keeper starts
        return f;
    }
    runtime_refused(all->rt, count < WARM_FOLDERS_MAX ? WARM_MEMBER_FOLDERS_MAX : WARM_FOLDERS_MAX,
                    "loops whose checkpoints this peer keeps", "let its members run fewer loops at a time");
    return NULL;
}

static bool prepare_keeper(struct warm_channel *c, struct warm_folder *f)
{
    char top[TASKS_PATH];
    int ends[2];
    home_file(&c->all->rt->home, KEEPERS_FOLDER, top);
    (void)mkdir(top, 0700);  // an error shows in the next step
    if ((mkdir(f->path, 0700) && errno != EEXIST) ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends))
        return false;
    c->steer[1] = ends[1];
    return warm_stream_attach(&c->stream, ends[0], ends[0]) && tasks_start_thread(c->all, &f->thread);
}

static struct warm_channel *open_keeper(struct tasks *all, const struct warm_role *role, struct warm_order *order,
                                        const struct message_worker_open *sent, char *why)
{
    struct warm_folder *f = admit_keeper(all, &order->member, &order->connection, why);
    struct warm_channel *c = f ? warm_channel_add(all, &order->member, sent->number, false, role) : NULL;
    if (c) c->content = order->connection;
    if (!c || !prepare_keeper(c, f)) {
        if (c) warm_channel_end(c, WARM_REFUSED, 0, "has no folder or descriptors for a keeper");
        if (f) remove_if_doomed(f);
        return c;
    }
    if (f->channel) warm_channel_end(f->channel, WARM_YIELDED, 0, "a newer keeper of the loop replaces it");
    f->channel = c;
    f->is_doomed = false;
    f->keepers++;
    touch_folder(f);
    c->keeps = f;
    c->phase = CHANNEL_RUNNING;
    c->runs = true;
    c->job = (struct worker_job){.name = "keeper", .priority = JOB_NORMAL, .run = run_keeper, .done = keeper_returned};
    worker_submit(&f->thread, &c->job);
    warm_channel_say(c, WARM_WAITS, 1);
    warm_channel_say(c, WARM_STARTED, 0);
    return c;
}

void warm_keeper_release(struct tasks *all, const struct core_id *owner, struct slice connection)
{
    char digits[FOLDER_DIGITS + 1] = "";
    struct core_hash hash;
    if (connection.size == FOLDER_DIGITS) memcpy(digits, connection.data, FOLDER_DIGITS);
    struct warm_folder *f = hex_decode(hash.bytes, CORE_HASH_SIZE, digits) ? find_folder(all, owner, &hash) : NULL;
    if (!f || f->channel) return;
    f->is_doomed = true;
    remove_if_doomed(f);
}

// ---- the owner's rules, and time ----

void warm_keepers_review(struct tasks *all)
{
    for (struct warm_folder *f = all->warm.folders, *next; f; f = next) {
        next = f->next;
        if (lends_to(all, &f->owner)) continue;
        if (f->channel) warm_channel_end(f->channel, WARM_WITHDRAWN, 0, "no longer lends itself to this peer");
        f->is_doomed = true;
        remove_if_doomed(f);
    }
}

void warm_keepers_second(struct tasks *all)
{
    const uint64_t now_s = node_wall_s();
    for (struct warm_folder *f = all->warm.folders, *next; f; f = next) {
        next = f->next;
        if (f->channel && now_s >= f->used_s + TOUCH_S) touch_folder(f);
        if (f->channel) continue;
        f->alive_s += warm_is_alive(all, &f->owner);
        f->is_doomed |= f->alive_s >= WARM_KEEP_ALIVE_S || now_s >= f->used_s + WARM_KEEP_S;
        remove_if_doomed(f);
    }
}

void warm_keepers_stop(struct tasks *all)
{
    for (struct warm_folder *f = all->warm.folders; f; f = f->next) worker_stop(&f->thread);
}

void warm_keepers_close(struct tasks *all)
{
    for (struct warm_folder *f; (f = all->warm.folders); free(f)) all->warm.folders = f->next;
    atomic_store(&all->warm.kept_bytes, 0);
}

json_t *warm_keepers_json(void *own, const struct core_id *only)
{
    const struct tasks *all = own;
    json_t *rows = json_array();
    for (const struct warm_folder *f = all->warm.folders; f; f = f->next) {
        char name[64];
        if (f->is_doomed || (only && !id_equal(only, &f->owner))) continue;
        json_array_append_new(rows,
                              json_pack("{s:s, s:I, s:b}", "for", member_name(all->protocol->peer, &f->owner, name),
                                        "bytes", (json_int_t)atomic_load(&f->bytes), "connected", f->channel != NULL));
    }
    return rows;
}

// ---- the role ----

static bool is_for(struct slice program)
{
    return WARM_HAS_WORDS(program, ARRAY_KEEPER_WORD);
}

static void note_opening(const struct warm_channel *c, const struct session *s)
{
    warm_calls_opened(c, s);
    warm_deposit_opened(c, s);
}

const struct warm_role warm_keeper_role = {.is_for = is_for,
                                           .is_of_loop = true,
                                           .open = open_keeper,
                                           .kill = kill_keeper,
                                           .asker_opened = note_opening,
                                           .asker_ended = warm_deposit_ended};
