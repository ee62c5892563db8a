#include "node/task/slot_scheduler.h"

#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "node/runs/run_folders.h"
#include "node/runtime.h"

enum {
    HELD_MS = 1000,   // a slot that is held counts so much at once, so that several free slots go to several members
    GIVER_TIMES = 4,  // a member with the standing 1 gets so many further shares
};

// ---- members' use ----

static double used_ms_of(const struct slot_user *u, uint64_t now_ms)
{
    const double left = exp(-(double)(now_ms - u->at_ms) / SLOT_SCHEDULER_FADE_MS);
    return u->used_ms * left + (double)u->slots * SLOT_SCHEDULER_FADE_MS * (1 - left);
}

static uint32_t find_user(const struct slot_scheduler *t, const struct core_id *id)
{
    uint32_t at = 0;
    while (at < t->user_count && !id_equal(&t->users[at].id, id)) at++;
    return at;
}

void slot_scheduler_hold(struct slot_scheduler *t, const struct core_id *member, int32_t slots, uint64_t now_ms)
{
    uint32_t at = find_user(t, member);
    const bool is_new = at == t->user_count;
    if (is_new && slots < 0) return;  // it was replaced
    if (at == SLOT_SCHEDULER_USERS) {
        at = 0;
        for (uint32_t i = 1; i < t->user_count; i++)
            if (used_ms_of(&t->users[i], now_ms) < used_ms_of(&t->users[at], now_ms)) at = i;
    }
    struct slot_user *u = &t->users[at];
    t->user_count += at == t->user_count;
    if (is_new) *u = (struct slot_user){.id = *member, .at_ms = now_ms};
    u->used_ms = used_ms_of(u, now_ms);
    u->at_ms = now_ms;
    u->slots = (uint32_t)MAX((int32_t)u->slots + slots, 0);
}

// ---- the next part ----

struct turn_order {
    double used_ms, standing;
};

static struct turn_order order_of(const struct slot_scheduler *t, const struct core_id *member, uint64_t now_ms)
{
    const uint32_t at = find_user(t, member);
    const double standing = credits_standing(&t->credits, member);
    const struct slot_user *u = &t->users[at];
    const double used_ms = at < t->user_count ? used_ms_of(u, now_ms) + (double)u->slots * HELD_MS : 0;
    return (struct turn_order){used_ms / (1 + GIVER_TIMES * MAX(standing, 0)), standing};
}

static bool goes_before(const struct slot_scheduler *t, const struct slot_scheduler_part *a,
                        const struct slot_scheduler_part *b, uint64_t now_ms)
{
    if (a->own != b->own) return a->own == (t->others || now_ms < t->owner_ms);
    if (id_equal(&a->owner, &b->owner)) {
        if (a->priority != b->priority) return a->priority > b->priority;
        return a->created_ms && b->created_ms ? a->created_ms < b->created_ms : a->since_ms < b->since_ms;
    }
    const struct turn_order x = order_of(t, &a->owner, now_ms), y = order_of(t, &b->owner, now_ms);
    if (x.used_ms < y.used_ms || x.used_ms > y.used_ms) return x.used_ms < y.used_ms;
    return x.standing > y.standing || (x.standing >= y.standing && a->since_ms < b->since_ms);
}

uint32_t slot_scheduler_next(const struct slot_scheduler *t, const struct slot_scheduler_part *parts, uint32_t count,
                             uint64_t now_ms)
{
    uint32_t first = 0;
    for (uint32_t i = 1; i < count; i++)
        if (goes_before(t, &parts[i], &parts[first], now_ms)) first = i;
    // Among members that are level, a part may have lost to another member's, though it goes before its own member's.
    for (uint32_t i = 0; i < count; i++)
        if (id_equal(&parts[i].owner, &parts[first].owner) && goes_before(t, &parts[i], &parts[first], now_ms))
            first = i;
    return first;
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
