// Admits newcomers while all members rest. Members change only with a round, so one of the resting members trains for a
// round, in as few steps as possible. Then the newcomer is a member, and trains alone. This happens only in runs whose
// trainers may take fewer steps (run_spec.h: hurries), or if the round's sums are decided already.
#include "runs/train/run_parts.h"

enum { ADMIT_TURN_MS = 5000 };

static bool works(const struct run *r, const struct core_id *id)
{
    return !run_gone(r, id) && !run_requests_idle(&r->job->requests, id);
}

bool run_somebody_comes(const struct run *r)
{
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        const struct run_enter *e = run_requests_at(&r->job->requests, i, r->job->now_ms);
        if (e && !e->leaving && works(r, &e->id) && !chain_member(r->job->chain, &e->id)) return true;
    }
    return false;
}

// The number of members that are asked before this one, those with the parameters first; UINT32_MAX: this one isn't
// needed, since another member works.
static uint32_t place(const struct run *r)
{
    const struct core_id *self = &r->job->options->key->id;
    uint32_t before = r->params_here && r->dataset_here ? 0 : r->head.member_count;
    bool passed = false;
    for (uint32_t i = 0; i < r->head.member_count; i++) {
        const struct core_id *id = &r->head.members[i].id;
        const bool is_self = id_equal(id, self);
        if (!is_self && works(r, id)) return UINT32_MAX;
        passed |= is_self;
        before += !passed && !run_gone(r, id);
    }
    return passed ? before : UINT32_MAX;
}

static bool admits(struct run *r)
{
    const struct job_options *o = r->job->options;
    const bool rests = o->rests && o->gives_until_ms && !run_is_own(r),
               may = rests && (r->spec.hurries || r->current->sums.decided) && r->head.state == RUN_RUNNING;
    const uint32_t at = may && run_somebody_comes(r) ? place(r) : UINT32_MAX;
    if (at == UINT32_MAX) {
        r->newcomer_waits_ms = 0;
        return false;
    }
    if (!r->newcomer_waits_ms) r->newcomer_waits_ms = r->job->now_ms;
    const uint64_t turn_ms = r->newcomer_waits_ms + (uint64_t)at * ADMIT_TURN_MS;
    if (r->job->now_ms < turn_ms) run_wake(r, turn_ms);
    return r->job->now_ms >= turn_ms;
}

void run_admit(struct run *r)
{
    const bool now = admits(r);
    if (now != r->trains_to_admit) r->job->requests.next_enter_ms = 0;  // the others hear that it works, or rests again
    r->trains_to_admit = now;
}
