#include "llm/node/models/spare_rounds.h"

#include <stdlib.h>
#include <string.h>

#include "llm/node/models/best_round.h"
#include "llm/node/models/finished_runs.h"
#include "llm/node/models/followers.h"
#include "llm/node/models/run_checkpoints.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/store/catalog.h"

// The files in a run's folder.
struct rounds {
    const struct home *home;
    uint64_t best;  // the best round; 0: none
    uint64_t kept, kept_from, kept_to;
    uint64_t newest;  // the latest round with parameters
    uint64_t oldest;  // oldest round of all other files; UINT64_MAX: there are none
    uint64_t drop_to;
    struct catalog *catalog;  // offers the files that are dropped
};

static void note_round_file(void *context, const char *name, const char *kind, uint64_t round)
{
    struct rounds *r = context;
    const bool params = strcmp(kind, "params-") == 0;
    (void)name;
    if (strcmp(kind, "clean-") == 0) return;
    if (strcmp(kind, "kept-") == 0) {
        if (!r->kept++ || round < r->kept_from) r->kept_from = round;
        if (round > r->kept_to) r->kept_to = round;
        return;
    }
    if (params && round > r->newest) r->newest = round;
    if (round < r->oldest && !(params && round == r->best)) r->oldest = round;
}

static struct rounds rounds_of(const struct runs *runs, const struct core_hash *run)
{
    struct rounds r = {.home = &runs->rt->home, .best = best_round_of(&runs->rt->home, run), .oldest = UINT64_MAX};
    run_files_each(r.home, run, note_round_file, &r);
    return r;
}

static void drop_kept(void *context, const char *name, const char *kind, uint64_t round)
{
    const struct rounds *r = context;
    if (strcmp(kind, "kept-") || round > r->drop_to) return;
    catalog_forget_file(r->catalog, name);
    home_remove(r->home, name);
}

// Deletes the older half.
static bool give_up_kept(const struct runs *runs, const struct core_hash *run)
{
    struct rounds r = rounds_of(runs, run);
    if (!r.kept) return false;
    r.catalog = runs->catalog;
    r.drop_to = r.kept_from + (r.kept_to - r.kept_from) / 2;
    run_files_each(r.home, run, drop_kept, &r);
    return true;
}

// Deletes the oldest one, if there are more than `stay` besides the latest.
static bool give_up_oldest(struct runs *runs, const struct core_hash *run, uint64_t stay)
{
    const struct rounds r = rounds_of(runs, run);
    if (r.oldest == UINT64_MAX || r.oldest + stay >= r.newest) return false;
    runs_drop_files(runs, run, r.oldest + 1, false, FOLLOWERS_NO_ROUND);
    return true;
}

bool spare_rounds_give_up(struct runs *runs)
{
    uint32_t count;
    bool some = false;
    struct core_hash *all = run_folders_ids(runs->folders, &count);
    for (uint32_t i = 0; all && i < count; i++) some |= give_up_kept(runs, &all[i]);
    free(all);
    if (!some) some = run_checkpoints_give_up(runs);
    for (uint32_t i = 0; i < runs->finished_count && !some; i++) some = give_up_oldest(runs, &runs->finished[i].id, 0);
    for (uint32_t i = 0; i < runs->count && !some; i++)
        some = !runs->items[i]->resting && give_up_oldest(runs, &runs->items[i]->id, RUN_RETAIN_LEAST);
    return some;
}
