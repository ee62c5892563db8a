#include "llm/node/public/public_runs.h"

#include <stdlib.h>
#include <sys/param.h>

#include "llm/node/models/run_objects.h"
#include "llm/node/models/runs.h"
#include "llm/node/public/task.h"
#include "node/home/self.h"
#include "node/runtime.h"

struct public_run *public_runs_find(const struct public_runs *all, const struct core_hash *id)
{
    struct public_run *run = all->first;
    while (run && !hash_equal(&run->id, id)) run = run->next;
    return run;
}

static void free_run(struct public_run *run)
{
    struct public_run **at = &run->all->first;
    while (*at != run) at = &(*at)->next;
    *at = run->next;
    public_tasks_drop(run, NULL, 0);
    leases_close(&run->leases);
    run_text_release(&run->text);
    model_state_release(&run->model);
    free(run);
}

static struct public_run *add(struct public_runs *all, const struct core_hash *id)
{
    struct public_run *run = calloc(1, sizeof *run);
    if (!run) return NULL;
    run->all = all;
    run->id = *id;
    run->next = all->first;
    all->first = run;
    if (!leases_open(&run->leases, &all->book, id)) return run;
    free_run(run);
    return NULL;
}

struct public_run *public_runs_get(struct public_runs *all, const struct core_hash *id, const struct public_spec *spec)
{
    struct public_run *run = public_runs_find(all, id);
    if (!run) run = add(all, id);
    if (!run || run->is_ending) return NULL;
    if (!run->has_spec) run->spec = *spec;
    run->has_spec = true;
    return run;
}

static void add_found(void *all, const struct core_hash *id)
{
    (void)add(all, id);
}

void public_runs_open(struct public_runs *all, struct work_parts *parts, const struct public_role *role, void *own)
{
    *all =
        (struct public_runs){.parts = parts, .role = role, .own = own, .book = {&parts->rt->home, parts->store, NULL}};
    lease_book_each_run(&all->book, add_found, all);
}

void public_runs_stop(struct public_runs *all)
{
    all->is_stopping = true;
    while (all->mirror_worker_count) worker_stop(&all->mirror_workers[--all->mirror_worker_count]);
}

void public_runs_close(struct public_runs *all)
{
    while (all->first) free_run(all->first);
    offered_objects_close(&all->offers);
}

void public_runs_stewards(const struct public_runs *all, struct public_stewards *out)
{
    const struct roster *roster = &all->parts->self->revoked.roster;
    *out = (struct public_stewards){.count = roster->count};
    for (uint32_t i = 0; i < roster->count; i++) out->ids[i] = roster->stewards[i].id;
}

// ---- deleting ----

static void sweep_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct public_run *run = (struct public_run *)job;
    job->err = leases_sweep(&run->leases, run->swept_round, &job->cancelled);
}

static void sweep_done(struct worker_job *job)
{
    struct public_run *run = (struct public_run *)job;
    run->is_sweeping = false;
    if (run->all->is_stopping) return;
    if (job->err) {
        event_emit(&run->all->parts->rt->events, "problem.store", EV_HASH("run", &run->id),
                   EV_TEXT("why", core_error_text(job->err)));
        run->swept_round = 0;
    } else {
        public_run_sweep(run);
    }
}

// The first round whose objects may still be needed.
static uint64_t find_needed_round(const struct public_run *run)
{
    if (run->is_ending) return run->tasks ? 0 : UINT64_MAX;
    uint64_t round = run->round;
    // Until a steward has read a decision, the lists that it names look undecided.
    if (run->all->role->is_steward) round = MIN(round, public_round_of(run->archive.leased + 1));
    for (const struct public_task *t = run->tasks; t; t = t->next) round = MIN(round, t->needed_round);
    return round;
}

void public_run_sweep(struct public_run *run)
{
    const uint64_t round = find_needed_round(run);
    if (run->is_sweeping || run->all->is_stopping) return;
    if (run->swept_round == UINT64_MAX) {
        free_run(run);
    } else if (round > run->swept_round) {
        run->swept_round = round;
        run->is_sweeping = true;
        run->sweep = (struct worker_job){.name = "sweep", .priority = JOB_LOW, .run = sweep_run, .done = sweep_done};
        worker_submit(&run->all->parts->rt->io, &run->sweep);
    }
}

static bool is_used(void *runs, const struct core_hash *root)
{
    return run_objects_is_used(runs, root);
}

void public_run_end(struct public_run *run)
{
    if (run->is_ending) return;
    run->is_ending = true;
    public_tasks_drop(run, NULL, 0);
    leases_hand_over(&run->leases, is_used, run->all->parts->runs);
    public_run_sweep(run);
}

void public_runs_second(struct public_runs *all)
{
    for (struct public_run *run = all->first, *next; run; run = next) {
        next = run->next;
        public_run_sweep(run);
    }
}
