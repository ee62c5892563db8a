// Start of the protocol's state machine (runs/peer.h): its options, the callbacks with which it asks the node, and what
// it restores from the home.
#include <string.h>
#include <unistd.h>

#include "mesh/identity/heirs.h"
#include "mesh/link_rules.h"
#include "node/app_message.h"
#include "node/clock.h"
#include "node/daemon.h"
#include "node/job_limits.h"
#include "node/net/relays.h"
#include "node/home/standings_file.h"

static bool certificate_valid(void *context, const struct core_id *id, struct slice name, struct slice certificate)
{
    struct node *n = context;
    struct certificate c;
    if (self_is_guest(&n->self)) return id_equal(id, &n->self.key.id);  // its gossip knows nobody else
    if (certificate_verify(certificate, &n->self.charter, &n->self.revoked, node_wall_s(), &c)) return false;
    return id_equal(&c.key, id) && strlen(c.name) == name.size && memcmp(c.name, name.data, name.size) == 0;
}

static bool may_last(void *context, struct slice certificate)
{
    struct certificate c;
    (void)context;
    return certificate_decode(certificate, &c) || !certificate_is_ephemeral(&c);
}

static bool payload_valid(void *context, const struct core_id *origin, enum cast_topic topic, struct slice payload)
{
    struct node *n = context;
    struct revocation revocation;
    struct app_message message;
    if (topic == TOPIC_APP) return !app_message_read(payload, &message) && id_equal(&message.from, origin);
    for (uint32_t i = 0; i < n->drivers.count; i++)
        if (n->drivers.rows[i]->cast_valid && n->drivers.rows[i]->cast_valid(origin, topic, payload)) return true;
    if (topic == TOPIC_INVENTORY) return keeper_batch_valid(payload);
    if (topic == TOPIC_HEIRS) return heirs_check(&n->self.charter, payload) == CORE_ERR_OK;
    if (topic != TOPIC_REVOCATION) return false;
    return revocation_verify(payload, &n->self.charter, &n->self.revoked, node_wall_s(), &revocation) == CORE_ERR_OK;
}

static bool accepts(void *context, const struct job_kind *kind, const void *spec)
{
    return drivers_accept(&((const struct node *)context)->drivers, kind, spec);
}

// A task belongs to the member that created it, which may never return: so founders can end it, too, and so can a vote
// of all members.
static bool may_command(void *context, const struct core_hash *run, const struct core_id *member,
                        enum run_command_kind kind)
{
    const struct node *n = context;
    return charter_is_founder(&n->self.charter, member) || (kind == RUN_CANCEL && drivers_end(&n->drivers, run));
}

static bool may_admit(void *context, const struct core_id *member)
{
    const struct node *n = context;
    struct gossip_member m;
    struct certificate c;
    return gossip_member_find(peer_gossip(n->protocol.peer), member, &m) && !certificate_decode(m.certificate, &c) &&
           certificate_roles(&c, &n->self.revoked) & (ROLE_FOUNDER | ROLE_SPONSOR);
}

static void refused(void *context, enum peer_limit limit, uint32_t most)
{
    job_limits_refused(&((struct node *)context)->protocol, limit, most);
}

static bool carried(void *context, const struct core_id *id)
{
    const struct node *n = context;
    struct link_stats link;
    if (links_stats_of(n->network.links, id, &link) && link.up) return link.relayed;
    return relays_missed(&n->network, id);  // the traffic will be relayed
}

static bool is_personal(const struct node *n)
{
    char mark[HOME_PATH_SIZE + 16];
    snprintf(mark, sizeof mark, "%s/personal", n->rt.home.path);
    return n->self.helper && access(mark, F_OK) == 0;
}

static bool pinned(void *context, const struct core_id *id)
{
    const struct links *links = ((const struct node *)context)->network.links;
    return links && links_is_pinned(links, id);
}

static bool on_lan(void *context, const struct core_id *id)
{
    struct node *n = context;
    const struct node_link *link = node_link_find(&n->network, id);
    return (link && link->lan) || discovery_heard(&n->discovery, id, n->rt.now_ms);
}

static struct connection connection(void *context, const struct core_id *id)
{
    const struct links *links = ((const struct node *)context)->network.links;
    return links ? links_connection(links, id) : (struct connection){.state = CONNECTION_UNKNOWN};
}

static void journal(void *context, const struct core_hash *run, uint64_t from,
                    bool (*record)(void *to, uint32_t kind, struct slice payload), void *to)
{
    const struct drivers *d = &((struct node *)context)->drivers;
    d->runs->journal(d->own_runs, run, from, record, to);
}

static bool decision(void *context, const struct core_hash *run, uint64_t height, struct slice *value,
                     struct slice *certificate)
{
    const struct drivers *d = &((struct node *)context)->drivers;
    return d->runs->decision(d->own_runs, run, height, value, certificate);
}

// A public mesh knows no other kinds of jobs than the council and public runs, so no steward can start one.
static void keep_public_kinds(struct drivers *d)
{
    enum { COUNCIL_KIND = 5, PUBLIC_RUN_KIND = 7 };  // job_kind.number, which is permanent
    uint32_t count = 0;
    for (uint32_t i = 0; i < d->kind_count; i++)
        if (d->kinds[i]->number == COUNCIL_KIND || d->kinds[i]->number == PUBLIC_RUN_KIND)
            d->kinds[count++] = d->kinds[i];
    d->kind_count = count;
}

enum core_err node_protocol_open(struct node *n, struct node_failure *why)
{
    const bool is_public = charter_is_public(&n->self.charter);
    if (is_public) keep_public_kinds(&n->drivers);
    sign_remember(GOSSIP_SIGNATURES);
    uint64_t seed;
    random_bytes(&seed, sizeof seed);
    struct peer_options options = {
        .gossip = {.key = n->self.key,
                   .helper = n->self.helper,
                   .personal = is_personal(n),
                   .dormant = n->self.helper || n->lending.nothing,
                   .ephemeral = n->self.settings.ephemeral,
                   .ephemeral_ms = n->self.day_ms < SELF_DAY_MS ? (uint32_t)n->self.day_ms : 0,
                   .seed = seed,
                   .name = {(const uint8_t *)n->self.own.name, strlen(n->self.own.name)},
                   .certificate = {n->self.certificate, n->self.certificate_size},
                   .addresses = {n->self.address_bytes, n->self.address_size},
                   .site = {(const uint8_t *)n->self.settings.site, strlen(n->self.settings.site)},
                   .finds_site = true,
                   .host = n->self.host,
                   .incarnation = n->self.incarnation,
                   .callbacks = {.certificate_valid = certificate_valid,
                                 .may_last = may_last,
                                 .payload_valid = payload_valid,
                                 .on_lan = on_lan,
                                 .connection = connection,
                                 .context = n},
                   .events = n->rt.events},
        .kinds = n->drivers.kinds,
        .kind_count = n->drivers.kind_count,
        .accepts = accepts,
        .may_command = may_command,
        .may_admit = may_admit,
        .relayed = carried,
        .pinned = pinned,
        .availability = vote_handover_open(&n->vote_handover, &n->rt, &n->protocol),
        .line = n->self.settings.line,
        .unix_ms = node_wall_ms() - n->rt.now_ms,
        .journal = journal,
        .decision = decision,
        .standings = &n->rt.standings,
        .context = n,
        .observe = n->self.helper,
        .refused = refused,
        .topics = is_public ? LINK_STEWARD_TOPICS : 0,
        .runs_max = RUNS_MAX,
        .jobs_max = JOBS_MAX};
    options.copied = n->vote_handover.copied;
    enum core_err err = peer_open(&n->protocol.peer, &options, n->rt.now_ms);
    if (err) return node_fail(why, err, "cannot start the protocol", "give it more memory");
    peer_memory_limit_set(n->protocol.peer, n->devices.memory_bytes / 2);
    members_file_restore(&n->members);
    standings_file_restore(&n->rt);
    n->members.changed = true;
    borrowers_open(&n->borrowers, &n->work);
    n->drivers.runs->restore(n->drivers.own_runs);
    n->keeper.copied = n->vote_handover.copied;
    err = keeper_open(&n->keeper);
    if (err) return node_fail(why, err, "cannot read what the mesh keeps", "look at HOME/store/shelves");
    peer_start(n->protocol.peer, n->rt.now_ms, &n->protocol.out);
    return CORE_ERR_OK;
}
