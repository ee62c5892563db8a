#include "node/task/slot_scheduler.h"

#include <stdlib.h>

#include "node/runs/run_folders.h"
#include "node/runtime.h"

uint32_t slot_scheduler_next(const struct slot_scheduler *t, const struct slot_scheduler_part *parts, uint32_t count,
                             uint64_t now_ms)
{
    const bool oldest = t->given % SLOT_SCHEDULER_OLDEST == SLOT_SCHEDULER_OLDEST - 1,
               own = t->others || now_ms < t->owner_ms;
    uint32_t best = 0;
    double most = credits_standing(&t->credits, &parts[0].owner);
    for (uint32_t i = 1; i < count; i++) {
        const double standing = credits_standing(&t->credits, &parts[i].owner);
        const bool older = parts[i].since_ms < parts[best].since_ms;
        const bool before = oldest ? older : standing > most || (standing >= most && older);
        if (parts[i].own == parts[best].own ? !before : parts[i].own != own) continue;
        best = i;
        most = standing;
    }
    return best;
}

static void owner_first(struct slot_scheduler *t, uint32_t places, uint64_t now_ms)
{
    const uint64_t takes_ms = t->took_ms ? t->took_ms : SLOT_SCHEDULER_TAKES_MS;
    t->owner_ms = now_ms + (places < SLOT_SCHEDULER_OTHERS ? takes_ms * (SLOT_SCHEDULER_OTHERS - places) / places : 0);
}

void slot_scheduler_wait(struct slot_scheduler *t, bool own, uint32_t places, uint64_t now_ms)
{
    if (own && !t->own) owner_first(t, places, now_ms);
}

void slot_scheduler_begin(struct slot_scheduler *t, bool own)
{
    t->given++;
    if (own)
        t->own++;
    else
        t->others++;
}

void slot_scheduler_end(struct slot_scheduler *t, bool own, uint32_t places, uint64_t took_ms, uint64_t now_ms)
{
    if (own) {
        t->own--;
        return;
    }
    t->others--;
    t->took_ms = took_ms > t->took_ms / 2 ? took_ms + 1 : t->took_ms / 2;
    owner_first(t, places, now_ms);
}

// ---- counting ----

struct count_job {
    struct worker_job job;
    struct slot_scheduler *turns;
    const struct runtime *rt;
    const struct drivers *kinds;
    struct core_hash *runs;
    uint32_t count;
    struct credits credits;
};

static void count_run(struct worker_job *job, struct worker *w)
{
    (void)w;
    struct count_job *j = (struct count_job *)job;
    job->err = credits_count(&j->credits, j->kinds, &j->rt->home, j->runs, j->count, &job->cancelled);
}

static void count_done(struct worker_job *job)
{
    struct count_job *j = (struct count_job *)job;
    struct slot_scheduler *t = j->turns;
    t->counting = false;
    t->counted_ms = j->rt->now_ms;
    if (!job->err) {
        const struct credits before = t->credits;
        t->credits = j->credits;
        j->credits = before;
    }
    credits_free(&j->credits);
    free(j->runs);
    free(j);
}

void slot_scheduler_count(struct slot_scheduler *t, const struct run_folders *runs, struct worker *worker)
{
    if (t->counting || (t->counted_ms && runs->rt->now_ms < t->counted_ms + SLOT_SCHEDULER_COUNT_MS)) return;
    struct count_job *j = calloc(1, sizeof *j);
    if (j) j->runs = run_folders_ids(runs, &j->count);
    if (!j || !j->runs) {
        free(j);
        return;
    }
    j->job = (struct worker_job){.name = "credits", .priority = JOB_LOW, .run = count_run, .done = count_done};
    j->turns = t;
    j->rt = runs->rt;
    j->kinds = runs->drivers;
    t->counting = true;
    worker_submit(worker, &j->job);
}

void slot_scheduler_close(struct slot_scheduler *t)
{
    credits_free(&t->credits);
}
