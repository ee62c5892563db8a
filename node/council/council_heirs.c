// This peer's part in replacing a lost founder (mesh/identity/heirs.h): HOME/heirs, the broadcasts, and an heir's new
// certificate. With the founder's key it also distributes the shares.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/council/council.h"
#include "node/home/members_file.h"
#include "node/home/self.h"
#include "node/inviters.h"
#include "node/own_certificate.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { FORGOTTEN_DAYS = 30, SAVES_A_DAY = 24 };  // a member that was dead for so long gets no share
enum { MANY = 256, MANY_MS = 10000 };            // with so many members, their certificates aren't read every second

// ---- present members ----

static bool is_forgotten(const struct council_part *c, const struct gossip_member *m)
{
    return m->ephemeral || m->state == GOSSIP_LEFT ||
           (m->state == GOSSIP_DEAD && members_file_dead_ms(c->members, m) > FORGOTTEN_DAYS * c->heirs.options.day_ms);
}

// If no other member can be reached, the cause of the founder's silence is probably this peer's line.
static enum heirs_sight sight_of(const struct council_part *c)
{
    const struct gossip *g = peer_gossip(c->protocol->peer);
    const struct core_id *founder = &c->self->charter.founders[0];
    bool known = false, there = false;
    struct gossip_member m;
    if (gossip_member_find(g, founder, &m) && (m.state <= GOSSIP_SUSPECT || m.other_release)) return HEIRS_THERE;
    for (uint32_t i = 0; i < gossip_member_count(g) && !there; i++) {
        gossip_member_at(g, i, &m);
        if (m.self || id_equal(&m.id, founder) || is_forgotten(c, &m)) continue;
        known = true;
        there = m.state == GOSSIP_ALIVE;
    }
    return there || !known ? HEIRS_AWAY : HEIRS_CUT_OFF;
}

// Finds the members that may hold a share.
static uint32_t find_members(const struct council_part *c, struct heirs_member *out)
{
    const struct gossip *g = peer_gossip(c->protocol->peer);
    uint32_t count = 0;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        struct certificate own;
        gossip_member_at(g, i, &m);
        if (m.self || is_forgotten(c, &m) || certificate_decode(m.certificate, &own) ||
            revocations_has(&c->self->revoked, &m.id))
            continue;
        struct heirs_member *member = &out[count++];
        *member = (struct heirs_member){.id = m.id, .issued_s = own.issued_s};
        member->holds = id_equal(&own.issuer, &c->self->key.id);
        member->sponsor = certificate_roles(&own, &c->self->revoked) & ROLE_SPONSOR;
        memcpy(member->name, own.name, sizeof member->name);
    }
    return count;
}

static void deal(struct council_part *c)
{
    struct heirs *h = &c->heirs;
    if (!charter_is_founder(&c->self->charter, &c->self->key.id) || c->rt->now_ms < c->heirs_deal_ms) return;
    const uint32_t count = gossip_member_count(peer_gossip(c->protocol->peer));
    if (count > MANY) c->heirs_deal_ms = c->rt->now_ms + MANY_MS;
    struct heirs_member *members = calloc(count + 1, sizeof *members);
    if (!members) return;
    heirs_deal(h, members, find_members(c, members), c->rt->now_ms, node_wall_ms());
    free(members);
}

// ---- the home ----

void council_heirs_start(struct council_part *c)
{
    const struct heirs_options options = {
        .charter = &c->self->charter, .key = &c->self->key, .day_ms = c->self->day_ms, .random = random_bytes};
    uint8_t *bytes;
    size_t size;
    heirs_open(&c->heirs, &options);
    if (home_read(&c->rt->home, "heirs", HEIRS_SAVED_MAX, &bytes, &size)) return;
    if (heirs_restore(&c->heirs, (struct slice){bytes, size}, c->rt->now_ms))
        event_emit(&c->rt->events, "problem.heirs",
                   EV_TEXT("why", "HOME/heirs is damaged, and was replaced by an empty one"));
    free(bytes);
}

static void save(struct council_part *c)
{
    struct heirs *h = &c->heirs;
    const bool due = h->away_ms && c->rt->now_ms >= c->heirs_saved_ms + h->options.day_ms / SAVES_A_DAY;
    if ((!h->changed && !due) || c->rt->disk.full) return;
    uint8_t *bytes = malloc(HEIRS_SAVED_MAX);
    if (!bytes) return;
    const enum core_err err = home_write(&c->rt->home, "heirs", (struct slice){bytes, heirs_save(h, bytes)});
    free(bytes);
    h->changed = err != CORE_ERR_OK;
    c->heirs_saved_ms = c->rt->now_ms;
    if (err) runtime_disk_failed(c->rt, err, "the list of heirs");
}

void council_heirs_hear(struct council_part *c, enum cast_topic topic, struct slice payload)
{
    if (topic == TOPIC_HEIRS && c->self->charter.founder_count == 1) heirs_hear(&c->heirs, payload, c->rt->now_ms);
}

// ---- once a second ----

// This heir replaces the founder now. If it was renamed, the paper gives it its earlier name again.
static void inherit(struct council_part *c)
{
    const struct self *self = c->self;
    const struct slice paper = {c->heirs.certificate, c->heirs.certificate_size};
    struct certificate own;
    if (!paper.size || self->own.roles & ROLE_SPONSOR || revocations_took_role(&self->revoked, &self->key.id) ||
        certificate_verify(paper, &self->charter, &self->revoked, node_wall_s(), &own) ||
        !id_equal(&own.key, &self->key.id))
        return;
    if (own_certificate_take(c->parts, paper)) event_emit(&c->rt->events, "node.heir", EV_ID("of", &own.issuer));
}

void council_heirs_tick(struct council_part *c)
{
    struct slice bytes;
    if (c->self->charter.founder_count != 1) return;
    deal(c);
    heirs_tick(&c->heirs, sight_of(c), c->rt->now_ms, node_wall_ms());
    while (heirs_say(&c->heirs, c->rt->now_ms, &bytes)) {
        const enum core_err err = peer_cast(c->protocol->peer, TOPIC_HEIRS, bytes, c->rt->now_ms, &c->protocol->out);
        if (err) break;  // repeated later
    }
    protocol_perform(c->protocol);
    inherit(c);
    save(c);
}

bool council_heir_there(const struct council_part *c, struct core_id *heir)
{
    const struct gossip *g = peer_gossip(c->protocol->peer);
    const struct heirs_will *will = &c->heirs.will;
    if (c->self->charter.founder_count != 1 || !heirs_is_open(&c->heirs) ||
        charter_is_founder(&c->self->charter, &c->self->key.id) ||
        gossip_state_of(g, &c->self->charter.founders[0]) <= GOSSIP_SUSPECT)
        return false;
    for (uint32_t i = 0; i < will->heir_count; i++) {
        struct gossip_member m;
        struct certificate own;
        if (!gossip_member_find(g, &will->heirs[i], &m) || m.state != GOSSIP_ALIVE ||
            certificate_decode(m.certificate, &own) || !(certificate_roles(&own, &c->self->revoked) & ROLE_SPONSOR))
            continue;
        *heir = m.id;
        return true;
    }
    return false;
}

// ---- reports ----

static json_t *names_json(const struct council_part *c, const struct core_id *ids, uint32_t count)
{
    json_t *list = json_array();
    char name[64];
    for (uint32_t i = 0; i < count; i++)
        json_array_append_new(list, json_string(member_name(c->protocol->peer, &ids[i], name)));
    return list;
}

const char *council_heirs_text(const struct council_part *c, char *out, size_t size)
{
    size_t used = 0;
    char name[64];
    *out = 0;
    for (uint32_t i = 0; i < c->heirs.will.heir_count && used + sizeof name + 2 < size; i++)
        used += (size_t)snprintf(out + used, size - used, "%s%s", i ? ", " : "",
                                 member_name(c->protocol->peer, &c->heirs.will.heirs[i], name));
    return out;
}

json_t *council_heirs_json(const struct council_part *c)
{
    static const char *const wishes[] = {"unsaid", "auto", "named", "none"};
    const struct heirs *h = &c->heirs;
    const struct heirs_will *will = &h->will;
    if (c->self->charter.founder_count != 1) return json_null();
    const bool founder = charter_is_founder(&c->self->charter, &c->self->key.id);
    const uint64_t wait_ms = HEIRS_DAYS * h->options.day_ms;
    struct inviters inviters;
    char name[64];
    json_t *o =
        json_pack("{s:s, s:b, s:s}", "founder", member_name(c->protocol->peer, &c->self->charter.founders[0], name),
                  "self", founder, "wish", wishes[founder ? h->choice : will->choice]);
    json_object_set_new(o, "heirs", names_json(c, will->heirs, will->heir_count));
    json_object_set_new(o, "holders", names_json(c, will->holders, will->holder_count));
    json_object_set_new(o, "threshold", json_integer(will->threshold));
    json_object_set_new(o, "away_s", json_integer((json_int_t)(founder ? 0 : h->away_ms / 1000)));
    json_object_set_new(o, "wait_s", json_integer((json_int_t)(wait_ms / 1000)));
    json_object_set_new(o, "missing", json_integer(heirs_missing(h)));
    json_object_set_new(o, "open", json_boolean(heirs_is_open(h)));
    inviters_find(c->parts, &inviters);
    json_object_set_new(o, "sponsors", json_integer(inviters.sponsors));
    return o;
}

// Reads the members that the founder's owner has chosen.
static bool read_named(struct council_part *c, struct session *s, const json_t *who, struct core_id *ids,
                       uint32_t *count)
{
    const json_t *item;
    size_t i;
    json_array_foreach(who, i, item)
    {
        const char *text = json_string_value(item);
        if (!text || i == HEIRS_MAX) {
            session_fail(s, CORE_ERR_USAGE, "name 8 members at most, or 'auto', or 'none'", "invalid list of heirs");
            return false;
        }
        if (!member_resolve(c->protocol->peer, s, text, &ids[i])) return false;
        struct gossip_member m;
        struct certificate own;
        const bool known = gossip_member_find(peer_gossip(c->protocol->peer), &ids[i], &m);
        if (!known || m.self || certificate_decode(m.certificate, &own)) {
            session_fail(s, CORE_ERR_USAGE, "name other members", "%s can't be this peer's heir", text);
            return false;
        }
        *count = (uint32_t)i + 1;
    }
    return true;
}

void verb_council_heirs(struct council_part *c, struct session *s)
{
    const json_t *who = json_object_get(s->request, "who");
    const char *first = json_string_value(json_array_get(who, 0));
    struct core_id ids[HEIRS_MAX];
    uint32_t count = 0;
    if (charter_is_public(&c->self->charter)) {
        council_fail_public(s, "heirs");
        return;
    }
    if (c->self->charter.founder_count != 1) {
        session_fail(s, CORE_ERR_UNSUPPORTED, "it needs no heirs: the other founders can invite",
                     "this mesh has several founders");
        return;
    }
    if (json_array_size(who)) {
        const bool alone = json_array_size(who) == 1 && first;
        const bool nobody = alone && strcmp(first, "none") == 0, automatic = alone && strcmp(first, "auto") == 0;
        if (!charter_is_founder(&c->self->charter, &c->self->key.id)) {
            session_fail(s, CORE_ERR_REFUSED, "run this on the founder's peer", "only a founder can name heirs");
            return;
        }
        if (!nobody && charter_is_cluster(&c->self->charter)) {
            session_fail(s, CORE_ERR_REFUSED, "back up this home; `mycel cluster admin PEER` adds an administrator",
                         "a cluster has no heirs, since whoever has its file is any number of members");
            return;
        }
        if (!nobody && !automatic && !read_named(c, s, who, ids, &count)) return;
        heirs_name(&c->heirs, nobody ? HEIRS_NONE : automatic ? HEIRS_AUTO : HEIRS_NAMED, ids, count);
        c->heirs.dealt_ms = c->heirs_deal_ms = 0;
        council_heirs_tick(c);
    }
    session_end(s, 0, council_heirs_json(c));
}
