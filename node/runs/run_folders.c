#include "node/runs/run_folders.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "node/home/run_journal.h"
#include "node/protocol.h"
#include "node/runs/removed_runs.h"
#include "node/runtime.h"
#include "node/store/catalog.h"

enum { PARK_MS = 2000 };  // after the journal's last record

// ---- the table ----

struct run_folder *run_folders_find(const struct run_folders *all, const struct core_hash *run)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (hash_equal(&all->items[i]->id, run)) return all->items[i];
    return NULL;
}

// NULL: no memory.
static struct run_folder *add(struct run_folders *all, const struct core_hash *run)
{
    if (all->count == all->capacity) {
        struct run_folder **grown = realloc(all->items, (2 * all->capacity + 16) * sizeof(void *));
        if (!grown) return NULL;
        all->items = grown;
        all->capacity = 2 * all->capacity + 16;
    }
    struct run_folder *r = malloc(sizeof *r);
    if (!r) return NULL;
    *r = (struct run_folder){.id = *run, .journal = {.fd = -1}};
    all->items[all->count++] = r;
    return r;
}

static void forget(struct run_folders *all, struct run_folder *r)
{
    check(!r->users);
    uint32_t at = 0;
    while (all->items[at] != r) at++;
    for (all->count--; at < all->count; at++) all->items[at] = all->items[at + 1];
    journal_close(&r->journal);
    free(r);
}

void run_folders_forget(struct run_folders *all, const struct core_hash *run)
{
    struct run_folder *r = run_folders_find(all, run);
    if (r) forget(all, r);
}

void run_folders_close(struct run_folders *all)
{
    for (uint32_t i = 0; i < all->count; i++) {
        journal_close(&all->items[i]->journal);
        free(all->items[i]);
    }
    free(all->items);
    all->items = NULL;
    all->count = all->capacity = 0;
    old_decisions_free(&all->old);
}

struct core_hash *run_folders_ids(const struct run_folders *all, uint32_t *count)
{
    const struct peer *peer = all->protocol->peer;
    uint32_t resting = 0;
    while (peer_resting_at(peer, resting)) resting++;
    struct core_hash *ids = malloc((resting + all->count + 1) * sizeof *ids);
    *count = 0;
    for (uint32_t i = 0; ids && i < resting; i++) ids[(*count)++] = peer_resting_at(peer, i)->run;
    for (uint32_t i = 0; ids && i < all->count; i++)
        if (!peer_resting_find(peer, &all->items[i]->id)) ids[(*count)++] = all->items[i]->id;
    return ids;
}

void run_folders_delete(struct run_folders *all, const struct core_hash *run)
{
    char folder[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256];
    run_folder_name(folder, run);
    home_file(&all->rt->home, folder, path);
    DIR *dir = opendir(path);
    if (!dir) return;
    for (struct dirent *e; (e = readdir(dir));) {
        char name[RUN_FILE_NAME];
        if (e->d_name[0] == '.' || snprintf(name, sizeof name, "%s/%s", folder, e->d_name) >= (int)sizeof name)
            continue;
        catalog_forget_file(all->catalog, name);
        home_remove(&all->rt->home, name);
    }
    closedir(dir);
    rmdir(path);
}

// ---- writing ----

// Sets `*out` also if the journal can't be opened.
static enum core_err open_folder(struct run_folders *all, const struct core_hash *run, struct run_folder **out)
{
    runtime_on_loop(all->rt);
    struct run_folder *r = *out = run_folders_find(all, run);
    if (!r && all->hooks && peer_resting_find(all->protocol->peer, run)) {
        const enum core_err err = all->hooks->wake(all->own, run);
        if (err) return err;
    }
    if (!r && !(r = *out = add(all, run))) return CORE_ERR_NO_MEMORY;
    if (r->journal.fd >= 0) return CORE_ERR_OK;
    char name[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256];
    run_file_name(name, run, "journal");
    const enum core_err err = home_make_folders(&all->rt->home, name);
    if (err) return err;
    r->unmade |= !r->parked;
    r->parked = false;
    home_file(&all->rt->home, name, path);
    return journal_open(&r->journal, path, NULL, NULL);
}

enum core_err run_folders_make(struct run_folders *all, const struct core_hash *run)
{
    struct run_folder *r;
    return open_folder(all, run, &r);
}

// Makes all written data durable; a file in the folder makes the folder durable.
static enum core_err sync_run(struct run_folders *all, struct run_folder *r)
{
    char name[RUN_FILE_NAME];
    run_file_name(name, &r->id, "created");
    enum core_err err = r->unmade ? home_write(&all->rt->home, name, (struct slice){0}) : CORE_ERR_OK;
    if (!err) err = journal_sync(&r->journal);
    r->unmade &= err != CORE_ERR_OK;
    return err;
}

static void park(const struct run_folders *all, struct run_folder *r)
{
    if (r->unmade || r->journal.fd < 0 || (all->hooks && all->hooks->keeps_open(all->own, &r->id))) return;
    journal_close(&r->journal);
    r->parked = true;
}

void run_folders_second(struct run_folders *all)
{
    for (uint32_t i = 0; i < all->count; i++) {
        struct run_folder *r = all->items[i];
        const enum core_err err = r->unmade && r->journal.fd >= 0 ? sync_run(all, r) : CORE_ERR_OK;
        if (err) runtime_disk_failed(all->rt, err, "a new run");
        if (all->rt->now_ms >= r->written_ms + PARK_MS) park(all, r);
    }
}

// Moves decisions that the journal doesn't need any more to the old decisions, and frees their memory.
static enum core_err shorten(struct run_folders *all, struct run_folder *r)
{
    bool usable;
    const enum core_err err = run_journal_shorten(&r->journal, &all->rt->home, &r->id, &usable);
    if (err)
        event_emit(&all->rt->events, "problem.journal", EV_HASH("run", &r->id), EV_TEXT("why", core_error_text(err)));
    peer_decisions_stored(all->protocol->peer, &r->id, old_decisions_last(&all->rt->home, &r->id));
    return usable ? CORE_ERR_OK : err;
}

enum core_err run_folders_persist(struct run_folders *all, uint32_t kind, struct slice payload)
{
    if (payload.size < CORE_HASH_SIZE) return CORE_ERR_MALFORMED;
    struct core_hash run;
    memcpy(run.bytes, payload.data, CORE_HASH_SIZE);
    // The record had failed on a full disk, and the run was removed since.
    if (!run_folders_find(all, &run) && tombstones_has(peer_tombstones(all->protocol->peer), &run)) return CORE_ERR_OK;
    struct run_folder *r;
    enum core_err err = open_folder(all, &run, &r);
    if (err) return err;
    r->written_ms = all->rt->now_ms;
    err = journal_append_unsynced(&r->journal, kind, payload);
    if (!err && !peer_persist_lazy(kind)) err = sync_run(all, r);
    if (err) return err;
    if (kind == RUN_PERSIST_SPEC && all->hooks) return all->hooks->described(all->own, &run, payload);
    if (kind == RUN_PERSIST_DECISION && all->hooks) all->hooks->decided(all->own, &run, payload);
    return kind == RUN_PERSIST_BASE ? shorten(all, r) : CORE_ERR_OK;
}

// ---- restart ----

struct restore {
    struct run_folders *all;
    const struct core_hash *run;
    uint32_t records;
    enum core_err err;
};

static bool restore_record(void *context, uint32_t kind, struct slice payload)
{
    struct restore *c = context;
    const struct run_folders *all = c->all;
    if (payload.size < CORE_HASH_SIZE || memcmp(payload.data, c->run->bytes, CORE_HASH_SIZE)) {
        c->err = CORE_ERR_MALFORMED;
        return false;
    }
    if (kind == RUN_PERSIST_SPEC && all->hooks) c->err = all->hooks->described(all->own, c->run, payload);
    if (!c->err) c->err = peer_restore(all->protocol->peer, kind, payload, all->rt->now_ms);
    c->records++;
    return !c->err;
}

// Older programs, without bases, wrote all decisions a second time.
static void drop_second_log(const struct home *home, const struct core_hash *run)
{
    static const char *const endings[] = {"log", "head"};
    char hex[2 * CORE_HASH_SIZE + 1], name[RUN_FILE_NAME];
    hex_encode(hex, run->bytes, CORE_HASH_SIZE);
    for (int i = 0; i < 2; i++) {
        snprintf(name, sizeof name, "record/%s.%s", hex, endings[i]);
        if (home_has(home, name)) home_remove(home, name);
    }
}

// A crash came before the description was durable. A folder with other files stays.
static void drop_empty(struct run_folders *all, struct run_folder *r)
{
    char name[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256];
    run_file_name(name, &r->id, "journal");
    home_remove(&all->rt->home, name);
    run_file_name(name, &r->id, "created");
    home_remove(&all->rt->home, name);
    run_folder_name(name, &r->id);
    home_file(&all->rt->home, name, path);
    rmdir(path);
    forget(all, r);
}

static void restore_run(struct run_folders *all, const struct core_hash *id)
{
    if (removed_runs_restore(all, id) || (all->hooks && all->hooks->restore_resting(all->own, id))) {
        drop_second_log(&all->rt->home, id);
        return;
    }
    struct run_folder *r = add(all, id);
    if (!r) return;
    char name[RUN_FILE_NAME], path[HOME_PATH_SIZE + 256];
    run_file_name(name, id, "journal");
    home_file(&all->rt->home, name, path);
    struct restore context = {.all = all, .run = id};
    uint64_t at = 0;
    enum core_err err = journal_open(&r->journal, path, NULL, NULL);
    const bool usable = !err && !shorten(all, r);
    if (!err) err = journal_read(path, &at, restore_record, &context);
    if (!usable) journal_close(&r->journal);
    if (err || context.err)
        event_emit(&all->rt->events, "problem.journal", EV_HASH("run", id),
                   EV_TEXT("why", core_error_text(err ? err : context.err)));
    else
        drop_second_log(&all->rt->home, id);
    if (!err && !context.err && !context.records)
        drop_empty(all, r);
    else
        park(all, r);
    if (context.records && all->hooks) all->hooks->restored(all->own, id, context.records);
}

void run_folders_restore(struct run_folders *all)
{
    char path[HOME_PATH_SIZE + 256];
    removed_runs_open(all);
    home_file(&all->rt->home, "runs", path);
    DIR *dir = opendir(path);
    if (!dir) return;
    for (struct dirent *e; (e = readdir(dir));) {
        struct core_hash id;
        if (hex_decode(id.bytes, CORE_HASH_SIZE, e->d_name)) restore_run(all, &id);
    }
    closedir(dir);
    if (all->hooks) all->hooks->all_restored(all->own);
}
