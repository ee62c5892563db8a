#include "sched/gang_patience.h"

#include "core/check.h"
#include "sched/gang_shares.h"

enum { REST_MS = 2000 };  // A host keeps refusing a job until a second after its LEAVE.

static bool is_missed(const struct gang_candidate *c, uint64_t now_ms)
{
    return now_ms >= c->heard_ms + GANG_MISSED_MS;
}

bool gang_is_free_spare(const struct gang_candidate *c, uint64_t now_ms)
{
    return c->want == GANG_WAIT && (c->answer == GANG_FREE || c->answer == GANG_CONTENDED) && !is_missed(c, now_ms);
}

bool gang_add_spare(struct gang_leader *l)
{
    check(l->phase == GANG_PLACED);
    if (l->shape.candidates == GANG_CANDIDATES_MAX) return false;
    l->candidates[l->shape.candidates++] = (struct gang_candidate){.want = GANG_LEAVE, .ask_ms = UINT64_MAX};
    return true;
}

static void review_spare(struct gang_candidate *c, bool is_wanted, uint64_t now_ms)
{
    check(c->want == GANG_LEAVE || c->want == GANG_WAIT);  // 2
    const bool begins = c->want == GANG_LEAVE && is_wanted && now_ms >= c->heard_ms + REST_MS;
    const bool ends = c->want == GANG_WAIT && (!is_wanted || c->answer == GANG_REFUSED);
    if (!begins && !ends) return;
    c->want = begins ? GANG_WAIT : GANG_LEAVE;
    c->answer = GANG_UNANSWERED;
    c->heard_ms = c->ask_ms = now_ms;
}

// Would a restart of this job, which takes turns, find its units at once?
static bool finds_units(const struct gang_leader *l, uint64_t now_ms)
{
    struct gang_leader next = *l;
    next.phase = GANG_QUEUED;
    for (struct gang_candidate *c = next.candidates; c < next.candidates + next.shape.candidates; c++) {
        if (c->want == GANG_KEEP) {
            c->answer = GANG_FREE;
            c->room.free = c->share;
        }
        if (c->want == GANG_LEAVE || is_missed(c, now_ms)) c->answer = GANG_REFUSED;
        c->share = 0;
    }
    return gang_shares_plan(&next, now_ms);
}

void gang_patience_review(struct gang_leader *l, struct gang_policy policy, uint64_t now_ms)
{
    uint32_t kept = 0, missed = 0, free_spares = 0;
    for (const struct gang_candidate *c = l->candidates; c < l->candidates + l->shape.candidates; c++) {
        kept += c->want == GANG_KEEP;
        missed += c->want == GANG_KEEP && is_missed(c, now_ms);
        free_spares += gang_is_free_spare(c, now_ms);
    }
    const bool runs = l->phase == GANG_PLACED;
    const bool weighs_restart = policy.may_restart && missed;
    const bool has_hosts = kept - missed + free_spares >= l->shape.least;
    const bool can_recover = weighs_restart && (l->shape.takes_turns ? finds_units(l, now_ms) : has_hosts);
    l->is_patient = runs && !can_recover;
    if (!kept) return;  // A job without places has no spares.
    for (struct gang_candidate *c = l->candidates; c < l->candidates + l->shape.candidates; c++)
        if (c->want != GANG_KEEP) review_spare(c, runs && (weighs_restart || policy.grows), now_ms);
}
