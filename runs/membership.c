#include "runs/membership.h"

#include <string.h>

#include "core/check.h"

static uint32_t find_member(const struct membership *m, const struct core_id *id)
{
    return run_members_find(m->members, m->count, id);
}

// ---- proposing ----

static uint32_t free_slot(const struct membership *head, const struct membership *next)
{
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++)
        if (run_members_slot(head->members, head->count, slot) == UINT32_MAX &&
            run_members_slot(next->members, next->count, slot) == UINT32_MAX)
            return slot;
    return UINT32_MAX;
}

static void insert(struct membership *m, const struct run_member *member)
{
    check(m->count < RUN_MEMBERS_MAX);
    uint32_t at = m->count++;
    for (; at > 0 && m->members[at - 1].slot > member->slot; at--) m->members[at] = m->members[at - 1];
    m->members[at] = *member;
}

static void leave_out(struct membership *m, uint32_t at)
{
    check(at < m->count);
    m->count--;
    memmove(&m->members[at], &m->members[at + 1], (m->count - at) * sizeof m->members[0]);
}

static void enter(const struct job *j, const struct membership *head, struct membership *next,
                  const struct run_enter *e)
{
    const uint32_t slot = free_slot(head, next);
    if (find_member(next, &e->id) != UINT32_MAX || slot == UINT32_MAX || chain_gone(j->chain, &e->id) ||
        chain_liar(j->chain, &e->id) ||
        j->options->state_of(j->options->context, &e->id) != GOSSIP_ALIVE ||  // perhaps an invented id
        find_member(head, &e->id) != UINT32_MAX)
        return;
    const struct job_options *o = j->options;
    insert(next, &(struct run_member){
                     .id = e->id,
                     .host = e->host,
                     .site = e->site,
                     .at = {e->at[0], e->at[1], e->at[2]},
                     .slot = slot,
                     .weight = e->weight == RUN_ENTER_IDLE ? 0 : e->weight,
                     .dialable = e->dialable && (!o->reached || o->reached(o->context, &e->id)),
                     .fresh = true,
                 });
}

void membership_grant(const struct job *j, const struct membership *head, struct membership *next, uint32_t places)
{
    for (uint32_t i = 0; i < next->count;) {
        if (next->count > 1 && chain_liar(j->chain, &next->members[i].id))
            leave_out(next, i);
        else
            i++;
    }
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        const struct run_enter *e = run_requests_at(&j->requests, i, j->now_ms);
        if (!e) continue;
        const uint32_t at = find_member(next, &e->id);
        if (e->leaving && at != UINT32_MAX && next->count > 1)
            leave_out(next, at);
        else if (!e->leaving && next->count < places)
            enter(j, head, next, e);
    }
}

// ---- checks ----

static bool same_member(const struct run_member *a, const struct run_member *b)
{
    return id_equal(&a->id, &b->id) && hash_equal(&a->host, &b->host) && a->slot == b->slot && a->weight == b->weight &&
           a->absent == b->absent && a->dialable == b->dialable && a->fresh == b->fresh && a->silent == b->silent &&
           a->site == b->site && memcmp(a->at, b->at, sizeof a->at) == 0;
}

bool membership_follows(const struct membership *head, const struct membership *expected,
                        const struct membership *proposed)
{
    for (uint32_t i = 0; i < proposed->count; i++) {
        const struct run_member *member = &proposed->members[i];
        const uint32_t at = find_member(expected, &member->id);
        if (at != UINT32_MAX) {
            if (!same_member(member, &expected->members[at])) return false;
            continue;
        }
        if (!member->fresh || member->absent) return false;
        if (find_member(head, &member->id) != UINT32_MAX) return false;
        if (run_members_slot(head->members, head->count, member->slot) != UINT32_MAX) return false;
    }
    return true;
}

bool membership_known(const struct job *j, const struct membership *expected, const struct membership *proposed)
{
    for (uint32_t i = 0; i < proposed->count; i++) {
        const struct core_id *id = &proposed->members[i].id;
        if (find_member(expected, id) != UINT32_MAX) continue;
        const struct run_enter *e = run_requests_of(&j->requests, id);
        if (!e || e->leaving || chain_liar(j->chain, id) || chain_gone(j->chain, id)) return false;
    }
    for (uint32_t i = 0; i < expected->count; i++) {
        const struct core_id *id = &expected->members[i].id;
        if (find_member(proposed, id) != UINT32_MAX) continue;
        const struct run_enter *e = run_requests_of(&j->requests, id);
        if (!chain_liar(j->chain, id) && !(e && e->leaving)) return false;
    }
    return true;
}
