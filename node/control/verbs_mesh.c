// The verbs invite, read_hint, rename, leave and down.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/clock.h"
#include "node/closed_lab.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "node/control/names.h"
#include "node/control/verbs.h"
#include "node/control/verbs_public.h"
#include "node/net/discovery.h"
#include "node/inviters.h"
#include "node/own_certificate.h"
#include "node/own_machines.h"
#include "node/parts.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/net/relays.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/runtime.h"

enum { RELAYS_WAIT_MS = 3000 };

// The networks from which a token's addresses can be reached.
static const char *reach_of(const struct address_long_list *list)
{
    uint32_t here = 0, near = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        here += address_is_loopback(&list->items[i]);
        near += address_is_private(&list->items[i]);
    }
    return here == list->count ? "host" : near == list->count ? "network" : "any";
}

// Names the members that may invite.
static void refuse_to_invite(const struct work_parts *p, struct session *s)
{
    struct inviters inviters;
    char ask[INVITERS_TEXT_MAX + 64];
    inviters_find(p, &inviters);
    if (inviters.names[0])
        snprintf(ask, sizeof ask, "ask %s: `mycel invite` there", inviters.names);
    else if (inviters.founder_other_release)
        snprintf(ask, sizeof ask, "%s may invite, but " OTHER_RELEASE_CAUSE "; " OTHER_RELEASE_REMEDY,
                 inviters.founder);
    else
        snprintf(ask, sizeof ask, "%s may invite, but is offline; docs/mesh.md says what to do if it is lost",
                 inviters.founder);
    session_fail(s, CORE_ERR_REFUSED, ask, "permission denied: this peer may not invite, since its role is member");
}

// An invitation that is saved. A peer that can't be reached waits until a relay has told where newcomers may knock.
struct created {
    const struct work_parts *parts;
    struct invitation token;
    bool mine;
    uint64_t until_ms;
};

static void created_tick(struct session *s, uint64_t now_ms)
{
    struct created *c = s->state;
    const struct work_parts *p = c->parts;
    const struct invitation *token = &c->token;
    struct address_list doors = {0};
    if (!relays_doors(p->network, &doors) && now_ms < c->until_ms) return;
    discovery_token_addresses(p->discovery, &doors, &c->token.addresses);
    const struct core_hash id = invitation_id(token->secret);
    char text[INVITATION_TEXT_MAX], line[INVITATION_TEXT_MAX + 32];
    invitation_encode(token, text);
    snprintf(line, sizeof line, "mycel join %s%s --detach", text, c->mine ? " --mine" : "");
    json_t *addresses = json_array();
    for (uint32_t i = 0; i < token->addresses.count; i++) {
        char at[ADDRESS_TEXT_MAX];
        address_format(&token->addresses.items[i], at);
        json_array_append_new(addresses, json_string(at));
    }
    char lone[ADDRESS_TEXT_MAX];
    const bool alone = discovery_lone_address(p->discovery, lone);
    session_end(s, 0,
                json_pack("{s:s, s:o, s:o, s:i, s:o, s:s, s:s, s:o}", "token", text, "id", json_hash(&id), "expires",
                          json_time(token->expires_s), "uses", (int)token->uses, "addresses", addresses, "reach",
                          reach_of(&token->addresses), "join", line, "lone_address",
                          alone ? json_string(lone) : json_null()));
}

static void created_closed(struct session *s)
{
    free(s->state);
}

static void invite_failed(const struct work_parts *p, struct session *s, enum core_err err, bool of_machines)
{
    if (err != CORE_ERR_LIMIT)
        session_fail(s, err, "free some space", "the invitation can't be saved: %s", core_error_text(err));
    else if (of_machines)
        verb_refuse(p->rt, s, OWN_MACHINES_INVITES_MAX, "open invitations for your machines",
                    "use one, or wait: each expires after ten minutes");
    else
        verb_refuse(p->rt, s, INVITATIONS_MAX, "open invitations", "`mycel invite revoke ID` ends one");
}

static bool refuses_ephemeral(const struct work_parts *p, struct session *s, bool sponsor)
{
    const bool byzantine = p->self->charter.fault_model == FAULT_BYZANTINE;
    if (!session_flag(s, "ephemeral") || !(sponsor || byzantine)) return false;
    session_fail(s, byzantine ? CORE_ERR_REFUSED : CORE_ERR_USAGE, "leave out --ephemeral", "%s",
                 byzantine ? "a mesh of --fault-model byzantine has no ephemeral members"
                           : "a sponsor can't be ephemeral");
    return true;
}

static void invite_create(const struct work_parts *p, struct session *s)
{
    if (closed_lab_entered()) {
        session_fail(s, CORE_ERR_REFUSED, "`mycel lab down` and `mycel lab up` start it as an ordinary lab",
                     "this lab runs programs without a sandbox, so it admits nobody");
        return;
    }
    if (!(certificate_roles(&p->self->own, &p->self->revoked) & (ROLE_FOUNDER | ROLE_SPONSOR))) {
        refuse_to_invite(p, s);
        return;
    }
    if (p->self->addresses.count == 0) {
        session_fail(s, CORE_ERR_UNREACHABLE, "run `mycel up --advertise HOST:PORT`",
                     "this peer knows no address that others could dial");
        return;
    }
    const bool mine = session_flag(s, "mine");
    double ttl = session_number(s, "ttl_s", mine ? OWN_MACHINES_INVITE_S : INVITATION_TTL_S),
           uses = session_number(s, "uses", 1);
    const char *role = session_text(s, "role");
    bool sponsor = role && strcmp(role, "sponsor") == 0;
    if (role && !sponsor && strcmp(role, "member")) {
        session_fail(s, CORE_ERR_USAGE, "give member or sponsor", "unknown role '%s'", role);
        return;
    }
    if (ttl < 1 || ttl > 366.0 * 86400 || uses < 1 || uses > INVITATION_USES_MAX) {
        session_fail(s, CORE_ERR_USAGE, "give a --ttl of 1 s to 366 days, and 1 to 16 --uses",
                     "invalid invitation settings");
        return;
    }
    if (mine && (ttl > OWN_MACHINES_INVITE_S || uses > 1)) {
        session_fail(s, CORE_ERR_USAGE, "leave out --ttl and --uses",
                     "an invitation for a machine of yours is valid once, for ten minutes at most");
        return;
    }
    if (refuses_ephemeral(p, s, sponsor)) return;
    struct invitation token = {.mesh = p->self->charter.id,
                               .sponsor = p->self->key.id,
                               .expires_s = node_wall_s() + (uint64_t)ttl,
                               .uses = (uint32_t)uses,
                               .ephemeral = session_flag(s, "ephemeral")};
    random_bytes(token.secret, sizeof token.secret);
    enum core_err err = invitations_add(&p->self->invitations, token.secret, node_wall_s(), (uint64_t)ttl, token.uses,
                                        ROLE_MEMBER | (sponsor ? (uint32_t)ROLE_SPONSOR : 0u));
    const bool added = !err;
    if (!err) err = self_invitations_save(p->self, &p->rt->home);
    struct core_hash id = invitation_id(token.secret);
    if (!err && mine) err = own_machines_invite(p->own_machines, &id);
    if (err) {
        if (added) p->self->invitations.count--;  // nobody gets its token
        invite_failed(p, s, err, added);
        return;
    }
    links_admit_open(p->network->links, true);
    relays_invite(p->network);
    struct created *c = calloc(1, sizeof *c);
    if (!c) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "this peer is out of memory");
        return;
    }
    *c = (struct created){.parts = p, .token = token, .mine = mine, .until_ms = p->rt->now_ms + RELAYS_WAIT_MS};
    s->state = c;
    s->hooks = (struct session_hooks){.tick = created_tick, .closed = created_closed};
    created_tick(s, p->rt->now_ms);
}

static void invite_list(const struct work_parts *p, struct session *s)
{
    json_t *list = json_array();
    uint64_t now_s = node_wall_s();
    for (uint32_t i = 0; i < p->self->invitations.count; i++) {
        const struct invitation_entry *e = &p->self->invitations.entries[i];
        const char *state = e->revoked              ? "revoked"
                            : e->expires_s <= now_s ? "expired"
                            : e->used >= e->uses    ? "used up"
                                                    : "open";
        json_array_append_new(list, json_pack("{s:o, s:s, s:o, s:i, s:i, s:s}", "id", json_hash(&e->id), "state", state,
                                              "expires", json_time(e->expires_s), "uses", (int)e->uses, "uses_left",
                                              (int)(e->uses - e->used), "role",
                                              e->roles & ROLE_SPONSOR ? "sponsor" : "member"));
    }
    session_end(s, 0, json_pack("{s:o}", "invitations", list));
}

static void invite_revoke(const struct work_parts *p, struct session *s)
{
    const char *text = session_text(s, "id");
    struct invitation_entry *found = NULL;
    struct digits_list list = {0};
    if (!text) text = "";
    for (uint32_t i = 0; i < p->self->invitations.count; i++) {
        struct invitation_entry *e = &p->self->invitations.entries[i];
        if (!digits_begin(text, e->id.bytes, CORE_HASH_SIZE)) continue;
        found = e;
        digits_add(&list, strlen(text), e->id.bytes, CORE_HASH_SIZE, NULL);
    }
    if (list.count > 1) {
        session_fail(s, CORE_ERR_USAGE, "give more of its id", "ambiguous prefix: %zu invitations begin with '%s': %s",
                     list.count, text, digits_listed(&list));
        return;
    }
    if (!found) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel invite ls` lists them", "invitation '%s' not found", text);
        return;
    }
    found->revoked = true;
    enum core_err err = self_invitations_save(p->self, &p->rt->home);
    if (err)
        session_fail(s, err, "free some space", "it can't be saved: %s", core_error_text(err));
    else
        session_end(s, 0, json_pack("{s:o}", "id", json_hash(&found->id)));
}

void verb_invite(const struct work_parts *p, struct session *s)
{
    const char *action = session_text(s, "action");
    if (verbs_public_invite(p->self, drivers_mirrors(p->drivers), s)) return;
    if (!action || strcmp(action, "create") == 0)
        invite_create(p, s);
    else if (strcmp(action, "ls") == 0)
        invite_list(p, s);
    else if (strcmp(action, "revoke") == 0)
        invite_revoke(p, s);
    else
        session_fail(s, CORE_ERR_USAGE, "give create, ls or revoke", "unknown invite command '%s'", action);
}

// While the peer is leaving: reports what it waits for.
static void leave_tick(struct session *s, uint64_t now_ms)
{
    if (now_ms < s->told_ms + 5000) return;
    session_wait(s, "", "the next manifest of a run has yet to be decided without this peer", "wait; at most 15 s");
}

void leave_begin(const struct work_parts *p)
{
    p->rt->state = NODE_LEAVING;
    p->rt->leave_since_ms = p->rt->now_ms;
    peer_leave(p->protocol->peer, p->rt->now_ms, &p->protocol->out);
    protocol_perform(p->protocol);
}

void verb_leave(const struct work_parts *p, struct session *s)
{
    if (p->rt->state != NODE_UP) {
        session_fail(s, CORE_ERR_REFUSED, "wait", "this peer is already leaving");
        return;
    }
    p->rt->leave_session = s->serial;
    s->hooks = (struct session_hooks){.tick = leave_tick};
    leave_begin(p);
}

void verb_down(const struct work_parts *p, struct session *s)
{
    session_end(s, 0, json_pack("{s:b}", "stopped", 1));
    if (p->rt->state < NODE_GOING) p->rt->state = NODE_GOING;
    event_emit(&p->rt->events, "node.stopping", EV_TEXT("home", p->rt->home.path));
}

void verb_rename(const struct work_parts *p, struct session *s)
{
    struct self *self = p->self;
    uint8_t bytes[CERTIFICATE_MAX];
    struct certificate made;
    const char *hex = session_text(s, "certificate");
    const struct slice given = {bytes, hex ? strlen(hex) / 2 : 0};
    if (!given.size || given.size > sizeof bytes || !hex_decode(bytes, given.size, hex) ||
        certificate_verify(given, &self->charter, &self->revoked, node_wall_s(), &made) ||
        !id_equal(&made.key, &self->key.id) || made.roles != self->own.roles) {
        session_fail(s, CORE_ERR_VERIFY_FAILED, "use `mycel rename`",
                     "the certificate isn't valid for this peer's key and role");
    } else if (!own_certificate_take(p, given)) {
        session_fail(s, CORE_ERR_IO, "free some space, or check its permissions", "cannot write to the home");
    } else {
        snprintf(self->settings.name, sizeof self->settings.name, "%s", made.name);
        const enum core_err err = settings_write(&p->rt->home, &self->settings);
        if (err) runtime_disk_failed(p->rt, err, "its settings");  // the certificate decides
        session_end(s, 0, NULL);
    }
}

void verb_read_hint(const struct work_parts *p, struct session *s)
{
    address_hint_read(&p->discovery->hint, &p->rt->home);
    session_end(s, 0, NULL);
}
