// Driver for a cluster's rotations and the end of its certificates.
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "mesh/identity/rotation.h"
#include "node/clock.h"
#include "node/cluster/cluster.h"
#include "node/control/names.h"
#include "node/doctor/checks.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/net/discovery.h"
#include "node/net/network.h"
#include "node/net/seed_dials.h"
#include "node/own_certificate.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { SWEEP_MS = 500 };  // time for a rotation to leave the queue of a link that is to close

static bool is_cluster(const struct cluster_part *c)
{
    return charter_is_cluster(&c->parts->self->charter);
}

static void drop_ended(struct cluster_part *c)
{
    const struct work_parts *p = c->parts;
    peer_recheck(p->protocol->peer, p->rt->now_ms, &p->protocol->out);
    protocol_perform(p->protocol);
    if (!c->sweep_ms) c->sweep_ms = p->rt->now_ms + SWEEP_MS;
}

// ---- rotations ----

static void offer(const struct work_parts *p, const struct core_id *to)
{
    struct message m = {.type = MESSAGE_ROTATION};
    m.rotation.statement = (struct slice){p->self->rotation, p->self->rotation_size};
    send_queue_send(p->network, to, &m);
}

enum core_err cluster_rotation_take(struct cluster_part *c, struct slice bytes)
{
    const struct work_parts *p = c->parts;
    struct rotation rotation;
    enum core_err err = rotation_verify(bytes, &p->self->charter, &rotation);
    if (err || rotation.at_s <= p->self->revoked.rotated_s) return err;
    uint8_t *copy = malloc(bytes.size);
    if (!copy) return CORE_ERR_NO_MEMORY;
    rotation_apply(&rotation, &p->self->revoked);
    free(p->self->rotation);
    p->self->rotation = memcpy(copy, bytes.data, bytes.size);
    p->self->rotation_size = bytes.size;
    err = home_write(&p->rt->home, "rotation", bytes);
    if (err) runtime_disk_failed(p->rt, err, "rotation");  // after a restart, the first link brings it again
    event_emit(&p->rt->events, "cluster.rotated", EV_U64("at_s", rotation.at_s),
               EV_U64("members", p->self->revoked.enrolled_count));
    for (uint32_t i = 0; i < p->network->link_count; i++)
        if (p->network->link[i].used) offer(p, &p->network->link[i].id);
    seed_dials_renew(p->discovery->seeds);
    drop_ended(c);
    return CORE_ERR_OK;
}

static void note_end(uint64_t *earliest_s, uint64_t ends_s)
{
    if (ends_s && (!*earliest_s || ends_s < *earliest_s)) *earliest_s = ends_s;
}

static void linked(void *own, const struct link_event *e)
{
    struct cluster_part *c = own;
    struct certificate enrolment;
    if (!is_cluster(c)) return;
    note_end(&c->link_ends_s, e->certificate->expires_s);
    // A member of the new file has the rotation from there.
    const uint64_t has_s = certificate_enrolment(e->certificate, &enrolment) ? enrolment.issued_s : 0;
    if (has_s < c->parts->self->revoked.rotated_s) offer(c->parts, &e->id);
}

static enum core_err message(void *own, const struct core_id *from, const struct message *m)
{
    struct cluster_part *c = own;
    const struct self *self = c->parts->self;
    if (!is_cluster(c)) return CORE_ERR_REFUSED;
    if (m->type == MESSAGE_ABSENT_ASK) return cluster_absent_asked(c, from, m->absent_ask.nonce);
    if (m->type == MESSAGE_ABSENT_TELL) return cluster_absent_told(c, from, &m->absent_tell);
    const struct slice bytes = m->rotation.statement;
    if (!bytes.size || bytes.size != self->rotation_size || memcmp(bytes.data, self->rotation, bytes.size) != 0)
        return cluster_rotation_take(c, bytes);
    cluster_rotation_confirmed(c);
    return CORE_ERR_OK;
}

// ---- the end of certificates ----

static void second(void *own)
{
    struct cluster_part *c = own;
    const struct work_parts *p = c->parts;
    if (!is_cluster(c)) return;
    const struct gossip *g = peer_gossip(p->protocol->peer);
    struct gossip_member m;
    struct certificate certificate;
    if (c->sweep_ms && p->rt->now_ms >= c->sweep_ms) {
        c->sweep_ms = 0;
        for (const struct node_link *link = p->network->link; link < p->network->link + p->network->link_count; link++)
            if (link->used && !gossip_member_find(g, &link->id, &m)) links_hangup(p->network->links, &link->id);
    }
    c->members_end_s = 0;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        gossip_member_at(g, i, &m);
        if (!m.self && !certificate_decode(m.certificate, &certificate))
            note_end(&c->members_end_s, certificate.expires_s);
    }
    uint64_t ends_s = c->members_end_s;
    note_end(&ends_s, c->link_ends_s);
    if (!ends_s || node_wall_s() < ends_s) return;
    c->link_ends_s = 0;
    drop_ended(c);
}

// ---- the verb cluster_read: `up --cluster` has written into the home ----

static void read_certificate(const struct work_parts *p, struct slice bytes)
{
    const struct self *self = p->self;
    struct certificate own;
    if (bytes.size == self->certificate_size && memcmp(bytes.data, self->certificate, bytes.size) == 0) return;
    if (certificate_verify(bytes, &self->charter, &self->revoked, node_wall_s(), &own) ||
        !id_equal(&own.key, &self->key.id) || strcmp(own.name, self->own.name) != 0 ||
        (certificate_is_ephemeral(&own) && !self->settings.ephemeral))
        return;
    if (own_certificate_take(p, bytes)) event_emit(&p->rt->events, "cluster.certified", EV_ID("by", &own.issuer));
    seed_dials_hurry(p->discovery->seeds);
}

static void verb_read(void *own, struct session *s)
{
    struct cluster_part *c = own;
    const struct work_parts *p = c->parts;
    uint8_t *bytes;
    size_t size;
    enum core_err err = CORE_ERR_OK;
    if (!home_read(&p->rt->home, "certificate", CERTIFICATE_MAX, &bytes, &size)) {
        read_certificate(p, (struct slice){bytes, size});
        free(bytes);
    }
    if (!home_read(&p->rt->home, "rotation", ROTATION_MAX, &bytes, &size)) {
        err = cluster_rotation_take(c, (struct slice){bytes, size});
        free(bytes);
    }
    seed_dials_renew(p->discovery->seeds);
    if (err)
        session_fail(s, err, "remove it, and repeat this command", "HOME/rotation is damaged: %s",
                     core_error_text(err));
    else
        session_end(s, 0, NULL);
}

// ---- the verb cluster_candidate: finds the member that `cluster admin` names ----

static void verb_candidate(void *own, struct session *s)
{
    const struct peer *peer = ((const struct cluster_part *)own)->parts->protocol->peer;
    const char *text = session_text(s, "member");
    struct gossip_member m;
    struct core_id id;
    char name[64];
    if (!member_resolve(peer, s, text ? text : "", &id)) return;
    if (!gossip_member_find(peer_gossip(peer), &id, &m) || m.self || m.ephemeral) {
        session_fail(s, CORE_ERR_REFUSED, "`mycel peers` lists them", "%s isn't another lasting member", text);
        return;
    }
    session_end(s, 0, json_pack("{s:o,s:s}", "id", json_id(&id), "name", member_name(peer, &id, name)));
}

// ---- reports ----

static json_t *time_or_null(uint64_t seconds)
{
    return seconds ? json_time(seconds) : json_null();
}

static void status(void *own, json_t *status)
{
    const struct cluster_part *c = own;
    const struct self *self = c->parts->self;
    json_object_set_new(status, "cluster",
                        !is_cluster(c)
                            ? json_null()
                            : json_pack("{s:o,s:o,s:o}", "seeds", seed_dials_json(c->parts->discovery->seeds),
                                        "rotated", time_or_null(self->revoked.rotated_s), "expires",
                                        time_or_null(self->own.expires_s)));
}

static void checks(void *own, struct checks *out)
{
    const struct cluster_part *c = own;
    const struct self *self = c->parts->self;
    struct certificate certificate;
    char why[SEED_DIALS_TEXT_MAX];
    if (!is_cluster(c)) return;
    const struct slice bytes = {self->certificate, self->certificate_size};
    if (certificate_verify(bytes, &self->charter, &self->revoked, 0, &certificate) == CORE_ERR_REVOKED)
        checks_add_once(out, TROUBLE_CLUSTER_ROTATED, "its own list");
    // An administrator's certificate has no end, but it is the one who must act.
    checks_cluster_end(out, self->own.roles & ROLE_SPONSOR ? c->members_end_s : self->own.expires_s, node_wall_s());
    if (seed_dials_failures(c->parts->discovery->seeds, why))
        checks_add(out, TROUBLE_SEEDS_SILENT, NULL, "why", why, NULL);
}

static void open(void *own, struct work_parts *parts)
{
    *(struct cluster_part *)own = (struct cluster_part){.parts = parts};
}

static void verb_rotate(void *own, struct session *s)
{
    verb_cluster_rotate(own, s);
}

static const struct driver_verb verbs[] = {
    {"cluster_read", verb_read}, {"cluster_rotate", verb_rotate}, {"cluster_candidate", verb_candidate}, {0}};
static const enum message_type messages[] = {MESSAGE_ROTATION, MESSAGE_ABSENT_ASK, MESSAGE_ABSENT_TELL, 0};

const struct driver cluster_driver = {
    .verbs = verbs,
    .messages = messages,
    .size = sizeof(struct cluster_part),
    .open = open,
    .message = message,
    .linked = linked,
    .second = second,
    .status = status,
    .checks = checks,
};
