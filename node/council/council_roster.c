// Replacements of a public mesh's stewards on one peer, from the council's decision to every peer's roster.
//
//   adopted -each steward of the old roster signs it, as a statement, and repeats that-> signed by a quorum
//   signed  -appended to HOME/roster-> in force -MESSAGE_ROSTER over every link, now and whenever one comes up-> spread
//
// A steward signs every adopted replacement, however it has voted, so the one that leaves isn't needed. It signs them
// in the council's order, so it never signs two with one serial. Guests only receive.
//
// A roster cuts the old steward's links at once, but a run changes its electorate by one steward a round. So a steward
// signs only once the run in progress has taken over all earlier replacements, or that run could lose its quorum for
// good. It waits until a day after the voting time at most, so that a stuck run can't block all replacements.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/council/council.h"
#include "node/doctor/checks.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/voted_runs.h"

enum { SIGN_AGAIN_MS = 3000, TELL_MS = 500 };  // TELL_MS: time for a message to leave a link that is to close

_Static_assert((int)COUNCIL_REPLACEMENTS_MAX == (int)ROSTER_REPLACEMENTS_MAX, "a history holds all that are adopted");
_Static_assert((int)CARD_MAX <= (int)COUNCIL_CARD_MAX, "a proposal holds any card");

static struct slice history_of(const struct self *self)
{
    return (struct slice){self->roster_history, self->roster_history_size};
}

// ---- spreading ----

void council_roster_offer(const struct council_part *c, const struct core_id *to)
{
    if (!self_is_steward(c->self) || !c->self->roster_history_size) return;
    const struct message m = {.type = MESSAGE_ROSTER, .roster = {.replacements = history_of(c->self)}};
    send_queue_send(c->network, to, &m);
}

static void offer_to_all(const struct council_part *c)
{
    const struct network *net = c->network;
    struct core_id guest;
    for (uint32_t i = 0; i < net->link_count; i++)
        if (net->link[i].used) council_roster_offer(c, &net->link[i].id);
    for (uint32_t at = 0; links_guest_next(net->links, &at, &guest);) council_roster_offer(c, &guest);
}

enum core_err council_roster_take(struct council_part *c, struct slice history)
{
    struct self *self = c->self;
    struct roster roster = self->revoked.roster;
    if (!roster.count) return CORE_ERR_REFUSED;
    enum core_err err = roster_apply(&roster, &self->charter, history);
    if (err || roster.serial == self->revoked.roster.serial) return err;
    // Only the new replacements are verified, so this peer keeps its own bytes of the others.
    const size_t known = roster_history_prefix(history, self->revoked.roster.serial).size, more = history.size - known;
    uint8_t *bytes = realloc(self->roster_history, self->roster_history_size + more);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    memcpy(bytes + self->roster_history_size, history.data + known, more);
    self->roster_history = bytes;
    self->roster_history_size += more;
    self->revoked.roster = roster;
    err = home_write(&c->rt->home, "roster", history_of(self));
    if (err) runtime_disk_failed(c->rt, err, "roster");  // after a restart, the first link brings it again
    event_emit(&c->rt->events, self_is_replaced(c->self) ? "problem.replaced" : "mesh.roster",
               EV_U64("replacements", roster.serial));
    offer_to_all(c);
    c->roster.drop_ms = c->rt->now_ms + TELL_MS;
    c->roster.sign_ms = 0;
    return CORE_ERR_OK;
}

// ---- signing ----

const struct job *council_roster_awaits(const struct council_part *c, const struct council_item *item)
{
    const struct job *now = council_now(c), *run;
    const struct council_item *start;
    const uint32_t in_force = c->self->revoked.roster.serial;
    if (item != council_replacement(now, in_force + 1) || !council_is_fresh(item)) return NULL;
    for (uint32_t i = 0; (start = council_at(now, i)); i++) {
        run = start->outcome == COUNCIL_ADOPTED ? peer_job_find(c->protocol->peer, &start->run, NULL) : NULL;
        if (!run || council_has_stranded(now, run, in_force)) continue;
        struct council_motion m = {.serial = c->parts->voted_runs->public_motion_serial(run)};
        while (council_motion_after(now, &run->run, m.serial, 0, &m) && m.serial < item->closed)
            if (m.act == COUNCIL_REPLACE) return run;
    }
    return NULL;
}

static void sign(struct council_part *c, const struct job *now, const struct council_item *item,
                 const struct replacement *r)
{
    struct core_hash said;
    if (c->rt->now_ms < c->roster.sign_ms || council_roster_awaits(c, item)) return;
    const struct core_sig signature = replacement_sign(r, &c->self->charter.id, &c->self->key);
    if (!peer_say(c->protocol->peer, &now->run, item->opened, COUNCIL_SIGNS,
                  (struct slice){signature.bytes, CORE_SIG_SIZE}, c->rt->now_ms, &c->protocol->out, &said))
        c->roster.sign_ms = c->rt->now_ms + SIGN_AGAIN_MS;
    protocol_perform(c->protocol);
}

// The proposal's voters are the roster's stewards, and both ascend by id.
static void complete(struct council_part *c, const struct council_item *item, const struct replacement *r)
{
    const struct self *self = c->self;
    const size_t room = self->roster_history_size + REPLACEMENT_MAX;
    uint8_t *bytes = malloc(room);
    if (!bytes) return;
    struct writer w = writer_over(bytes, room);
    if (self->roster_history_size) write_bytes(&w, self->roster_history, self->roster_history_size);
    if (replacement_write(&w, r, &self->charter.id, &self->revoked.roster, (uint32_t)item->signers, item->signatures))
        (void)!council_roster_take(c, (struct slice){bytes, w.size});  // tried again in a second
    free(bytes);
}

void council_roster_tick(struct council_part *c, const struct job *now)
{
    if (c->roster.drop_ms && c->rt->now_ms >= c->roster.drop_ms) {
        c->roster.drop_ms = 0;
        peer_recheck(c->protocol->peer, c->rt->now_ms, &c->protocol->out);
        protocol_perform(c->protocol);
    }
    const uint32_t serial = c->self->revoked.roster.serial + 1;
    const struct council_item *item = council_replacement(now, serial);
    if (!item || self_is_replaced(c->self) || council_public_fault(c, item)) return;
    const struct replacement r = {serial, item->what.member, item->what.card};
    sign(c, now, item, &r);
    complete(c, item, &r);
}

void council_roster_checks(const struct council_part *c, struct checks *checks)
{
    if (self_is_replaced(c->self)) checks_add_once(checks, TROUBLE_STEWARD_REPLACED, c->self->own.name);
}
