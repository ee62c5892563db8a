#include "node/inviters.h"

#include <stdio.h>
#include <string.h>

#include "mesh/identity/certificate.h"
#include "node/control/names.h"
#include "node/home/members_file.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

static void add_name(const struct work_parts *p, const struct core_id *id, struct inviters *out)
{
    char name[64];
    const size_t used = strlen(out->names);
    member_name(p->protocol->peer, id, name);
    if (used + strlen(name) + 3 > sizeof out->names) return;
    snprintf(out->names + used, sizeof out->names - used, "%s%s", used ? ", " : "", name);
}

// Of several founders, a present one counts, or else the one lost last.
static void find_founder(const struct work_parts *p, struct inviters *out)
{
    const struct charter *charter = &p->self->charter;
    for (uint32_t i = 0; i < charter->founder_count && !out->founder_there; i++) {
        const struct core_id *id = &charter->founders[i];
        struct gossip_member m;
        const bool self = id_equal(id, &p->self->key.id);
        const bool known = !self && gossip_member_find(peer_gossip(p->protocol->peer), id, &m);
        const bool there = self || (known && m.state <= GOSSIP_SUSPECT);
        const uint64_t away_ms = !known || there          ? 0
                                 : m.state == GOSSIP_DEAD ? members_file_dead_ms(p->members, &m)
                                                          : p->rt->now_ms - m.since_ms;
        if (i && !there && (!away_ms || (out->away_ms && away_ms >= out->away_ms))) continue;
        member_name(p->protocol->peer, id, out->founder);
        out->founder_self = self;
        out->founder_there = there;
        out->founder_other_release = known && m.other_release;
        out->away_ms = away_ms;
    }
}

void inviters_find(const struct work_parts *p, struct inviters *out)
{
    const struct gossip *g = peer_gossip(p->protocol->peer);
    *out = (struct inviters){0};
    find_founder(p, out);
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        struct certificate c;
        gossip_member_at(g, i, &m);
        if (m.state == GOSSIP_LEFT || m.ephemeral || certificate_decode(m.certificate, &c)) continue;
        const uint32_t roles = certificate_roles(&c, &p->self->revoked);
        const bool may = roles & (ROLE_FOUNDER | ROLE_SPONSOR), there = m.state <= GOSSIP_SUSPECT;
        if (may && there && !m.self) add_name(p, &m.id, out);
        if (roles & ROLE_FOUNDER) continue;
        out->others++;
        out->sponsors += may;
        out->there += may && there;
    }
}
