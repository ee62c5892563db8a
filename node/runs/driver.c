// Driver for the folders of runs, which all kinds of work use; therefore it is opened before them.
#include "node/driver.h"
#include "node/parts.h"
#include "node/runs/removed_runs.h"
#include "node/runs/verbs_credits.h"
#include "node/runtime.h"

struct runs_driver_state {
    struct run_folders folders;  // first
    const struct keeper *keeper;
};

static void open_folders(void *own, struct work_parts *p)
{
    *(struct runs_driver_state *)own = (struct runs_driver_state){
        {.rt = p->rt, .protocol = p->protocol, .catalog = p->catalog, .blobs = p->blobs, .drivers = p->drivers},
        p->keeper};
    p->folders = own;
}

// clang-format off
static void credits(void *own, struct session *s) { verb_credits(own, ((struct runs_driver_state *)own)->keeper, s); }
static void shut(void *own) { run_folders_close(own); }
static void restore(void *own) { run_folders_restore(own); }
static void trim(void *own) { old_decisions_free(&((struct run_folders *)own)->old); }
// clang-format on

static void second(void *own)
{
    run_folders_second(own);
    removed_runs_second(own);
}

static enum core_err persist(void *own, uint32_t kind, struct slice payload)
{
    return run_folders_persist(own, kind, payload);
}

static void journal(void *own, const struct core_hash *run, uint64_t from,
                    bool (*record)(void *to, uint32_t kind, struct slice payload), void *to)
{
    run_folders_replay(own, run, from, record, to);
}

static bool decision(void *own, const struct core_hash *run, uint64_t height, struct slice *value,
                     struct slice *certificate)
{
    struct run_folders *all = own;
    return old_decisions_read(&all->old, &all->rt->home, run, height, value, certificate);
}

// ---- passed on to the driver with hooks ----

static void keep(void *own, const struct keep_request *request)
{
    const struct run_folders *all = own;
    if (all->hooks) all->hooks->keep(all->own, request);
}

static uint64_t decisions(const void *own)
{
    const struct run_folders *all = own;
    return all->hooks ? all->hooks->decisions(all->own) : 0;
}

static void sent(void *own, const struct core_hash *run, uint64_t bytes)
{
    const struct run_folders *all = own;
    if (all->hooks) all->hooks->sent(all->own, run, bytes);
}

static void watch(void *own)
{
    const struct run_folders *all = own;
    if (all->hooks) all->hooks->watch(all->own);
}

static const struct driver_verb verbs[] = {{"credits", credits}, {0}};

static const struct driver_runs runs = {
    .restore = restore,
    .persist = persist,
    .keep = keep,
    .journal = journal,
    .decision = decision,
    .decisions = decisions,
    .sent = sent,
    .watch = watch,
    .trim = trim,
};

const struct driver runs_driver = {
    .verbs = verbs,
    .size = sizeof(struct runs_driver_state),
    .runs = &runs,
    .open = open_folders,
    .close = shut,
    .second = second,
};
