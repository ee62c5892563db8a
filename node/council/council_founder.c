// The founder's part in council decisions: which members a decision about members waits for, and whether the mesh could
// go on without the founder's machine.
#include "mesh/identity/charter.h"
#include "node/council/council.h"
#include "node/control/names.h"
#include "node/doctor/checks_founder.h"
#include "node/inviters.h"
#include "node/clock.h"
#include "node/protocol.h"
#include "node/home/self.h"

// The founder that signs decisions; of several, a present one.
static bool find_signer(const struct council_part *c, const struct job *now, struct core_id *out, bool *there)
{
    const struct charter *charter = &c->self->charter;
    bool found = false;
    *there = false;
    for (uint32_t i = 0; i < charter->founder_count && !*there; i++) {
        if (!council_trusted(now, &charter->founders[i])) continue;
        *out = charter->founders[i];
        *there =
            id_equal(out, &c->self->key.id) || gossip_state_of(peer_gossip(c->protocol->peer), out) <= GOSSIP_SUSPECT;
        found = true;
    }
    return found;
}

// Does the decision still need a founder's signature to take effect, as far as this peer can know?
static bool is_unsigned(const struct council_part *c, const struct council_item *item)
{
    if (item->outcome != COUNCIL_OPEN && item->outcome != COUNCIL_ADOPTED) return false;
    if (item->what.act == COUNCIL_ROLE) return item->outcome == COUNCIL_OPEN || council_role_is_due(c, item);
    if (item->what.act != COUNCIL_ADMIT) return false;
    const bool ours = id_equal(&item->author, &c->self->key.id);  // only the author receives the invitation
    return item->outcome == COUNCIL_OPEN || (ours && !item->paper.size && council_admits_still(item));
}

bool council_waits_for(const struct council_part *c, const struct council_item *item, struct core_id *whom)
{
    const struct job *now = council_now(c);
    bool there;
    if (!now || !is_unsigned(c, item) || !find_signer(c, now, whom, &there)) return false;
    if (!there) {
        struct core_id heir;
        return item->what.act != COUNCIL_ADMIT || item->what.on || !council_heir_there(c, &heir);
    }
    *whom = item->what.member;  // certificates are made only for present members
    return item->outcome == COUNCIL_ADOPTED && item->what.act == COUNCIL_ROLE &&
           gossip_state_of(peer_gossip(c->protocol->peer), whom) != GOSSIP_ALIVE;
}

void council_meanwhile(const struct council_part *c, const struct council_item *item, const struct core_id *whom,
                       char out[COUNCIL_REMEDY_MAX])
{
    struct inviters now;
    char heirs[INVITERS_TEXT_MAX], founder[64];
    *out = 0;
    if (!charter_is_founder(&c->self->charter, whom)) return;
    member_name(c->protocol->peer, whom, founder);
    inviters_find(c->parts, &now);
    if (certificate_roles(&c->self->own, &c->self->revoked) & ROLE_SPONSOR)
        snprintf(out, COUNCIL_REMEDY_MAX, "meanwhile you can let people in as members: 'mycel invite'");
    else if (now.names[0])
        snprintf(out, COUNCIL_REMEDY_MAX, "meanwhile %s can let people in as members: 'mycel invite' there", now.names);
    else if (!council_heirs_text(c, heirs, sizeof heirs)[0])
        snprintf(out, COUNCIL_REMEDY_MAX, "nobody else can let people in; docs/mesh.md says what to do if %s is lost",
                 founder);
    else if (item->what.act == COUNCIL_ADMIT && !item->what.on)
        snprintf(out, COUNCIL_REMEDY_MAX, "after %d days without %s, %s can make the invitation", HEIRS_DAYS, founder,
                 heirs);
    else
        snprintf(out, COUNCIL_REMEDY_MAX,
                 "only founders make sponsors; after %d days without %s, %s can invite members", HEIRS_DAYS, founder,
                 heirs);
}

void council_checks(const struct council_part *c, struct checks *checks)
{
    struct inviters inviters;
    char heirs[INVITERS_TEXT_MAX];
    const uint64_t now_s = node_wall_s(), created_s = c->self->charter.created_s;
    if (c->self->charter.founder_count != 1 || charter_is_cluster(&c->self->charter)) return;
    inviters_find(c->parts, &inviters);
    const uint64_t counted_ms =
        inviters.founder_there ? 0 : c->heirs.away_ms;  // also if gossip has forgotten the founder
    const uint64_t away_ms = inviters.away_ms > counted_ms ? inviters.away_ms : counted_ms;
    checks_founder(checks, &(struct checks_founder_facts){.name = inviters.founder,
                                                          .self = inviters.founder_self,
                                                          .there = inviters.founder_there,
                                                          .away_s = away_ms / 1000,
                                                          .founded_s = now_s > created_s ? now_s - created_s : 0,
                                                          .others = inviters.others,
                                                          .sponsors = inviters.sponsors,
                                                          .heirs = council_heirs_text(c, heirs, sizeof heirs),
                                                          .none_wanted = c->heirs.choice == HEIRS_NONE});
}
