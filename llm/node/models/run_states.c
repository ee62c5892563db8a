// Training states of a run (runs.h), in memory and as files, and their removal when rounds have passed.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/blobs.h"
#include "node/clock.h"
#include "node/home/disk_space.h"
#include "llm/node/models/followers.h"
#include "llm/node/models/old_rounds.h"
#include "llm/node/models/run_checkpoints.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/store/catalog.h"
#include "llm/node/models/tensor_files.h"

enum {
    ROUND_ELEMENT_BYTES = 4 * sizeof(float),  // a round's files have parameters, momentum and two moments
    ROUNDS_AHEAD = 2,                         // rounds that must fit on the disk
};

struct snapshot *runs_snapshot(const struct local_run *run, uint64_t round, const struct core_hash *params_hash)
{
    for (int i = 0; i < RUN_STATES; i++) {
        struct snapshot *s = run->states[i];
        if (s && s->round == round && hash_equal(&s->params_hash, params_hash)) return s;
    }
    return NULL;
}

struct find_file {
    struct runs *runs;
    const struct core_hash *params_hash;
    uint64_t round;
    char *name;
    bool found;
};

static void find_file(void *context, const char *name, const char *kind, uint64_t round)
{
    struct find_file *f = context;
    struct snapshot_head head;
    if (f->found || !run_file_has_params(kind)) return;
    if (f->round != RUNS_ANY_ROUND && f->round != round) return;
    if (snapshot_peek(&f->runs->rt->home, name, &head) || !hash_equal(&head.params_hash, f->params_hash)) return;
    snprintf(f->name, RUN_FILE_NAME, "%s", name);
    f->found = true;
}

bool runs_snapshot_file(struct runs *runs, const struct core_hash *run, uint64_t round,
                        const struct core_hash *params_hash, char name[RUN_FILE_NAME])
{
    struct find_file f = {.runs = runs, .params_hash = params_hash, .round = round, .name = name};
    run_files_each(&runs->rt->home, run, find_file, &f);
    return f.found;
}

void runs_snapshot_add(struct runs *runs, struct local_run *run, struct snapshot *state)
{
    check(state->elements == run->spec.elements);
    char name[RUN_FILE_NAME];
    run_params_name(name, &run->id, state->round, state->attempt);
    tensor_file_offer(runs->catalog, &run->id, &state->params_hash, name, CATALOG_PARAMS, state->round,
                      spec_model(&run->spec));
    if (state->momentum)
        tensor_file_offer(runs->catalog, &run->id, &state->outer_hash, name, CATALOG_MOMENTUM, state->round,
                          spec_model(&run->spec));
    if (run->states[0] && run->states[0]->round > state->round) {  // fetched for an audit: its file is enough
        snapshot_release(state);
        return;
    }
    if (run_spec_is_large(&run->spec)) {  // only the newest parameters stay in memory; the outer step reads the file
        runs_snapshots_release(run);
        free(state->momentum);
        state->momentum = NULL;
    }
    snapshot_release(run->states[RUN_STATES - 1]);
    for (int i = RUN_STATES - 1; i > 0; i--) run->states[i] = run->states[i - 1];
    run->states[0] = state;
}

void runs_snapshots_release(struct local_run *run)
{
    for (int i = 0; i < RUN_STATES; i++) {
        snapshot_release(run->states[i]);
        run->states[i] = NULL;
    }
}

struct snapshot *runs_snapshot_spare(struct local_run *run, const struct snapshot *from)
{
    struct snapshot **last = &run->states[RUN_STATES - 1], *spare = *last;
    if (!spare || spare == from || atomic_load(&spare->references) > 1) return NULL;
    *last = NULL;
    run_inner_release(spare->inner);
    spare->inner = NULL;
    spare->has_inner = false;
    return spare;
}

void runs_inner_saved(struct local_run *run, const struct core_hash *hash)
{
    run->saved_inner[run->saved_next] = *hash;
    run->saved_next = (run->saved_next + 1) % RUN_SAVED_MAX;
}

bool runs_inner_is_saved(const struct local_run *run, const struct core_hash *hash)
{
    for (int i = 0; i < RUN_SAVED_MAX; i++)
        if (hash_equal(&run->saved_inner[i], hash)) return true;
    return false;
}

void runs_serve_old_file(struct runs *runs, const struct local_run *run, const char *name)
{
    struct snapshot_head head;
    if (!run || !run->has_spec || snapshot_peek(&runs->rt->home, name, &head)) return;
    tensor_file_offer(runs->catalog, &run->id, &head.params_hash, name, CATALOG_PARAMS, head.round,
                      spec_model(&run->spec));
}

uint64_t runs_followed_round(const struct runs *runs, const struct core_hash *run)
{
    return followers_first_round(&runs->rt->home, run, node_wall_s());
}

struct drop_files {
    struct runs *runs;
    const struct local_run *run;  // NULL: it rests
    uint64_t before, best, followed;
    bool may_stay;                   // they may be kept as old rounds
    const struct work_drop *leased;  // names the states that stay for peers that catch up; may be NULL
    struct old_rounds old;
};

static void drop_file(void *context, const char *name, const char *kind, uint64_t round)
{
    struct drop_files *d = context;
    const struct home *home = &d->runs->rt->home;
    const bool params = strcmp(kind, "params-") == 0, old = strcmp(kind, "kept-") == 0;
    if (round >= d->before || (round == d->best && params) || strcmp(kind, "clean-") == 0) return;
    if (params && d->leased && work_drop_keeps_state(d->leased, round)) return;
    if (params && d->run) run_checkpoints_keep(d->runs, d->run, name, round);
    const bool is_followed = round >= d->followed;
    const bool stays =
        (params || old) &&
        (is_followed || (d->may_stay && old_rounds_stays(&d->old, home, name, d->before - round, round)));
    char kept[RUN_FILE_NAME];
    if (stays && old) return;
    catalog_forget_file(d->runs->catalog, name);
    if (stays && old_rounds_put(home, name, kept))
        runs_serve_old_file(d->runs, d->run, kept);
    else
        home_remove(home, name);
}

static void drop_files(struct runs *runs, const struct core_hash *run, struct drop_files d)
{
    const uint64_t best = best_round_of(&runs->rt->home, run);
    d.runs = runs;
    d.run = runs_find(runs, run);
    d.best = best ? best : UINT64_MAX;
    run_files_each(&runs->rt->home, run, drop_file, &d);
}

void runs_drop_files(struct runs *runs, const struct core_hash *run, uint64_t before_round, bool old, uint64_t followed)
{
    drop_files(runs, run, (struct drop_files){.before = before_round, .followed = followed, .may_stay = old});
}

static bool is_half_free(const struct blobs *table)
{
    return table->bytes <= table->limit / 2 && table->count <= table->capacity / 2;
}

// Data for peers that catch up stays only while half of the table is free for the rounds in progress. The sums of
// sparse rounds go first, since their updates can replace them.
static void drop_blobs(struct blobs *table, const struct work_drop *drop)
{
    const uint32_t sums = 1u << BLOB_PARTIAL, updates = 1u << BLOB_CONTRIBUTION;
    const uint64_t before = drop->before_round;
    blobs_drop_kept(table, &drop->run, before, sums | updates, before - drop->kept_sums);
    for (uint32_t age = drop->kept_sums; age > 0; age--) {
        if (!(drop->kept_updates >> age & 1))
            blobs_forget(table, &drop->run, before - age, updates, UINT32_MAX, UINT32_MAX);
        else if (!is_half_free(table))
            blobs_forget(table, &drop->run, before - age, sums, UINT32_MAX, UINT32_MAX);
    }
    for (uint32_t kept = drop->kept_sums; kept > 0 && !is_half_free(table); kept--)
        blobs_drop(table, &drop->run, before - kept + 1);
}

void runs_drop(struct runs *runs, struct local_run *run, const struct work_drop *drop)
{
    const uint64_t before_round = drop->before_round;
    if (run->training && before_round > run->train_asked.round) atomic_store(&run->training->cancelled, true);
    drop_blobs(runs->blobs, drop);
    bool ended = before_round == UINT64_MAX;
    struct run_status status;
    uint64_t head =
        peer_run_find(runs->protocol->peer, &run->id, &status) && status.head ? status.head->round : run->seen_round;
    for (int i = 0; i < RUN_STATES; i++) {
        struct snapshot *s = run->states[i];
        if (!s || s->round >= (ended ? head : before_round)) continue;
        snapshot_release(s);
        run->states[i] = NULL;
    }
    if (run->pending && (ended || run->pending_round < before_round)) {
        run_inner_release(run->pending);
        run->pending = NULL;
    }
    if (ended) run->trained = false;
    const uint64_t newest = ended ? head : before_round;
    const bool full = disk_space_short(&runs->rt->home, ROUNDS_AHEAD * run->spec.elements * ROUND_ELEMENT_BYTES);
    const uint64_t retained = full ? RUN_RETAIN_LEAST : RUN_RETAIN_ROUNDS;
    drop_files(runs, &run->id,
               (struct drop_files){.before = newest > retained ? newest - retained : 0,
                                   .followed = full ? FOLLOWERS_NO_ROUND : runs_followed_round(runs, &run->id),
                                   .may_stay = !full,
                                   .leased = full ? NULL : drop});
}
