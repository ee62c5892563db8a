#include "node/doctor/checks_alone.h"

#include <stdio.h>
#include <sys/param.h>

#include "node/doctor/checks.h"
#include "node/doctor/checks_text.h"
#include "node/home/self.h"
#include "node/net/discovery.h"
#include "node/net/network.h"
#include "node/net/steward_links.h"
#include "node/net/seed_dials.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { MEET_MS = 5000 };  // time without a link that is normal, after the start and after the last link

static uint64_t alone_since_ms(const struct work_parts *p)
{
    return p->network->linked_ms ? p->network->linked_ms : p->self->started_ms;
}

// NULL: nobody is expected, or another check names those that are missing, such as members of another release.
static const char *expectation(const struct work_parts *p)
{
    const struct gossip *g = peer_gossip(p->protocol->peer);
    uint32_t absent = 0, lost = 0, other_releases = 0;
    if (node_linked(p->network) || p->rt->now_ms < alone_since_ms(p) + MEET_MS) return NULL;
    if (charter_is_public(&p->self->charter)) return steward_links_up(p->network) ? NULL : "no steward answers";
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (!m.self && !m.stopped && !m.other_release && m.state < GOSSIP_DEAD) return "it reaches none that it knows";
        absent += !m.self && (m.stopped || m.other_release || m.state == GOSSIP_LEFT);
        lost += !m.self && !m.stopped && !m.other_release && m.state == GOSSIP_DEAD;
        other_releases += m.other_release;
    }
    const enum seeds_state seeds = seed_dials_state(p->discovery->seeds);
    if (seeds == SEEDS_ANSWERED && !other_releases) return "a seed answers, but no dial has succeeded";
    return seeds == SEEDS_UNANSWERED && (lost || !absent) ? "no seed answers" : NULL;
}

bool checks_is_alone(const struct work_parts *p)
{
    return expectation(p);
}

static const struct dial_note *last_failure(const struct work_parts *p)
{
    const struct dial_note *notes = p->network->dials.notes, *last = NULL;
    for (const struct dial_note *note = notes; note < notes + DIAL_HISTORY_MAX; note++)
        if (note->reason && note->at_ms >= alone_since_ms(p) && (!last || note->at_ms > last->at_ms)) last = note;
    return last;
}

static void check_quorum(const struct work_parts *p, struct checks *c)
{
    const struct roster *roster = &p->self->revoked.roster;
    const uint32_t present = steward_links_present(p->network), quorum = roster_quorum(roster);
    const uint64_t since_ms = MAX(p->network->stewards.quorum_ms, p->self->started_ms);
    char a[CHECKS_SHORT], b[CHECKS_SHORT], d[CHECKS_SHORT];
    if (present >= quorum || p->rt->now_ms < since_ms + MEET_MS || self_is_replaced(p->self)) return;
    checks_add(c, TROUBLE_STEWARDS_FEW, NULL, "count", checks_number(a, present), "known",
               checks_number(b, roster->count), "quorum", checks_number(d, quorum), NULL);
}

void checks_alone(const struct work_parts *p, struct checks *c)
{
    const char *expected = expectation(p);
    if (!expected && charter_is_public(&p->self->charter)) check_quorum(p, c);
    if (!expected) return;
    const struct dial_note *failure = last_failure(p);
    char why[2 * ADDRESS_TEXT_MAX], time[CHECKS_SHORT];
    if (failure)
        snprintf(why, sizeof why, "%s (%s: %s)", expected, failure->address, link_reason_text(failure->reason));
    else
        snprintf(why, sizeof why, "%s", expected);
    checks_add(c, TROUBLE_MESH_ALONE, NULL, "time", checks_span(time, (p->rt->now_ms - alone_since_ms(p)) / 1000),
               "why", why, NULL);
}
