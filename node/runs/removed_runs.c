#include "node/runs/removed_runs.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/blobs.h"
#include "node/clock.h"
#include "node/protocol.h"
#include "node/runs/credits.h"
#include "node/runtime.h"

enum {
    UNDATED_LIMIT = (1 << 16) * CORE_HASH_SIZE,
    RECORD_ROWS = 1,         // the journal's only kind of record
    SLACK_BYTES = 64 << 10,  // by which the journal may be longer than the set
    AT_ONCE = 256,           // jobs removed in one second
};

static const char undated_name[] = "runs/removed", journal_name[] = "runs/forgotten";

// ---- tombstones on disk ----

static bool read_rows(void *tombstones, uint32_t kind, struct slice payload)
{
    return kind != RECORD_ROWS || !tombstones_read(tombstones, payload, node_wall_ms());
}

void removed_runs_open(struct run_folders *all)
{
    struct tombstones *t = peer_tombstones(all->protocol->peer);
    char path[HOME_PATH_SIZE + 256];
    uint8_t *bytes;
    size_t size;
    if (!home_read(&all->rt->home, undated_name, UNDATED_LIMIT, &bytes, &size)) {
        const enum core_err err = tombstones_add_undated(t, (struct slice){bytes, size});
        check(!err);
        free(bytes);
    }
    home_file(&all->rt->home, journal_name, path);
    const enum core_err err = journal_read(path, &all->tombstone_bytes, read_rows, t);
    if (err && err != CORE_ERR_NOT_FOUND)
        event_emit(&all->rt->events, "problem.tombstones", EV_TEXT("why", core_error_text(err)));
}

bool removed_runs_restore(struct run_folders *all, const struct core_hash *run)
{
    if (!tombstones_has(peer_tombstones(all->protocol->peer), run)) return false;
    run_folders_delete(all, run);
    return true;
}

// Appends the rows. A journal that is missing or long is replaced by the whole set and the rows.
static enum core_err write_rows(struct run_folders *all, const struct tombstone *rows, uint32_t count)
{
    const struct tombstones *t = peer_tombstones(all->protocol->peer);
    const bool anew = !all->tombstone_bytes || all->tombstone_bytes > tombstones_size(t) + SLACK_BYTES;
    const size_t size = (anew ? tombstones_size(t) : 0) + (size_t)count * TOMBSTONE_SIZE;
    char path[HOME_PATH_SIZE + 256];
    struct journal journal = {.fd = -1};
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, size);
    if (anew) tombstones_write(t, &w);
    for (uint32_t i = 0; i < count; i++) tombstone_write(&w, &rows[i]);
    const struct slice record = {bytes, size};
    home_file(&all->rt->home, journal_name, path);
    enum core_err err =
        anew ? journal_replace(path, RECORD_ROWS, &record, 1) : journal_open(&journal, path, NULL, NULL);
    if (!err && !anew) err = journal_append(&journal, RECORD_ROWS, record);
    all->tombstone_bytes = err ? 0 : anew ? size : journal.size;
    journal_close(&journal);
    free(bytes);
    return err;
}

// ---- removing ----

static void delete_run(struct run_folders *all, const struct tombstone *t)
{
    peer_forget(all->protocol->peer, t);
    if (all->hooks) all->hooks->removed(all->own, &t->run);
    run_folders_forget(all, &t->run);
    blobs_drop(all->blobs, &t->run, UINT64_MAX);
    run_folders_delete(all, &t->run);
    event_emit(&all->rt->events, "run.removed", EV_HASH("run", &t->run));
}

static bool is_busy(const struct run_folders *all, const struct tombstone *t)
{
    const struct run_folder *r = run_folders_find(all, &t->run);
    return (r && r->users) || (all->hooks && all->hooks->is_busy(all->own, t));
}

static enum core_err remove_runs(struct run_folders *all, const struct tombstone *rows, uint32_t count)
{
    struct core_hash ids[AT_ONCE];
    runtime_on_loop(all->rt);
    check(count <= AT_ONCE);
    for (uint32_t i = 0; i < count; i++) ids[i] = rows[i].run;
    enum core_err err = credits_keep(all->drivers, &all->rt->home, ids, count);
    if (!err) err = write_rows(all, rows, count);
    for (uint32_t i = 0; i < count && !err; i++) delete_run(all, &rows[i]);
    return err;
}

enum core_err removed_runs_add_idle(struct run_folders *all, const struct core_hash *run)
{
    struct tombstone t;
    if (!peer_tombstone_of(all->protocol->peer, run, &t)) return CORE_ERR_NOT_FOUND;
    return is_busy(all, &t) ? CORE_ERR_IN_USE : remove_runs(all, &t, 1);
}

enum core_err removed_runs_add(struct run_folders *all, const struct core_hash *run)
{
    const struct job *job = peer_job_find(all->protocol->peer, run, NULL);
    return job && !job_ended(job) && !job_given_up(job) ? CORE_ERR_REFUSED : removed_runs_add_idle(all, run);
}

void removed_runs_second(struct run_folders *all)
{
    struct tombstone rows[AT_ONCE];
    if (all->rt->disk.full) return;
    const uint32_t spare = peer_jobs_spare(all->protocol->peer, all->rt->now_ms, rows, AT_ONCE);
    uint32_t count = 0;
    for (uint32_t i = 0; i < spare; i++)
        if (!is_busy(all, &rows[i])) rows[count++] = rows[i];
    const enum core_err err = count ? remove_runs(all, rows, count) : CORE_ERR_OK;
    if (err == CORE_ERR_NO_SPACE || err == CORE_ERR_IO) runtime_disk_failed(all->rt, err, "finished jobs");
    if (err)
        event_emit(&all->rt->events, "problem.task", EV_HASH("task", &rows[0].run),
                   EV_TEXT("why", core_error_name(err)));
}
