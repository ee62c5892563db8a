// Dispatches received messages to the protocol, or to the part that asked for them or can answer. Also handles links
// that come and go, and requests for admission.
#include <stdlib.h>

#include "node/clock.h"
#include "node/daemon.h"
#include "node/net/other_release.h"
#include "node/net/outside.h"
#include "node/net/relays.h"

// Anybody gets a public mesh's charter and the replacements of its stewards, and verifies both by the mesh id.
static void admit_anybody(struct node *n, const struct link_event *e)
{
    uint8_t charter[CHARTER_MAX];
    const struct message answer[] = {
        {.type = MESSAGE_ADMITTED, .admitted.charter = {charter, charter_encode(&n->self.charter, charter)}},
        {.type = MESSAGE_ROSTER, .roster.replacements = {n->self.roster_history, n->self.roster_history_size}}};
    (void)!links_answer_all(n->network.links, e->ticket, answer, sizeof answer / sizeof *answer);
}

static void admit(struct node *n, const struct link_event *e)
{
    struct admission_sponsor sponsor = {.charter = &n->self.charter,
                                        .key = &n->self.key,
                                        .certificate = {n->self.certificate, n->self.certificate_size},
                                        .revoked = &n->self.revoked,
                                        .ledger = &n->self.invitations,
                                        .certificate_ttl_s = n->self.certificate_ttl_s};
    struct admission_answer *answer = calloc(1, sizeof *answer);
    if (!answer) return;
    struct invitations before = n->self.invitations;
    admission_decide(&sponsor, e->message, e->curve, node_wall_s(), answer);
    enum core_err err = answer->err;
    if (!err) {
        err = self_invitations_save(&n->self, &n->rt.home);
        if (err) {  // the use of an invitation must be stored before it counts
            n->self.invitations = before;
            runtime_disk_failed(&n->rt, err, "invitations");
            struct message refused = {.type = MESSAGE_REFUSED};
            refused.refused.error = (uint64_t)CORE_ERR_NO_SPACE;
            static const char why[] = "the sponsor's disk is full";
            refused.refused.why = (struct slice){(const uint8_t *)why, sizeof why - 1};
            answer->message = refused;
        }
    }
    if (links_answer(n->network.links, e->ticket, &answer->message))
        event_emit(&n->rt.events, "admission.gone", EV_TEXT("from", e->address));
    if (err) {
        node_refused(&n->network, MESSAGE_ADMIT, err);
        event_emit(&n->rt.events, "admission.refused", EV_TEXT("from", e->address), EV_TEXT("why", answer->why));
    } else {
        event_emit(&n->rt.events, "admission.admitted", EV_ID("peer", &answer->issued.key),
                   EV_TEXT("name", answer->issued.name), EV_TEXT("from", e->address));
        own_machines_admitted(&n->own_machines, &e->message->admit.token_id, &answer->issued.key, answer->issued.name);
    }
    links_admit_open(n->network.links, invitations_open(&n->self.invitations, node_wall_s()));
    free(answer);
}

// Round trip of gossip's ping that this PONG answers, in microseconds; 0: it answers none.
static uint64_t round_trip_us(struct node *n, const struct core_id *from, uint64_t nonce)
{
    struct node_link *link = node_link_find(&n->network, from);
    if (!link || !link->ping_us || link->ping_nonce != nonce) return 0;
    uint64_t rtt_us = node_clock_us() - link->ping_us;
    link->ping_us = 0;
    return rtt_us ? rtt_us : 1;
}

// Handles answers that may count as a strike against their sender.
static enum core_err take_told(struct node *n, const struct core_id *from, const struct message *m)
{
    switch (m->type) {
    case MESSAGE_PIECES: return transfers_told(&n->transfers, from, m);
    case MESSAGE_CHECK_TELL:
        if (reachability_told(&n->reachability, from, &m->check_tell)) return CORE_ERR_OK;
        return doctor_told(&n->doctors, from, m);
    case MESSAGE_MINE: return own_machines_told(&n->own_machines, from, &m->mine);
    default: return keeper_message(&n->keeper, from, m);
    }
}

static void pass_to_driver(struct node *n, uint32_t reader, const struct link_event *e)
{
    const struct driver *row = n->drivers.rows[reader];
    if (row->bulk_message) row->bulk_message(n->drivers.own[reader], &e->id, e->message, e->bulk);
    const enum core_err err = row->message ? row->message(n->drivers.own[reader], &e->id, e->message) : CORE_ERR_OK;
    if (err) node_strike(&n->network, &e->id, e->message->type, err);
}

static void take_message(struct node *n, const struct link_event *e)
{
    const struct core_id *from = &e->id;
    const struct message *m = e->message;
    struct buffer *bulk = e->bulk;
    const uint32_t reader = drivers_reader(&n->drivers, m->type);
    uint64_t rtt_us = 0;
    if (reader < n->drivers.count) {
        peer_heard(n->protocol.peer, from, n->rt.now_ms);
        pass_to_driver(n, reader, e);
        return;
    }
    switch (m->type) {
    case MESSAGE_CHUNK_GET:
        peer_heard(n->protocol.peer, from, n->rt.now_ms);
        catalog_serve(&n->catalog, from, &m->chunk_get.hash);
        return;
    case MESSAGE_CHUNK:
        event_emit(&n->rt.events, "chunk.came", EV_ID("peer", from), EV_HASH("chunk", &m->chunk.hash),
                   EV_U64("found", m->chunk.found));
        peer_heard(n->protocol.peer, from, n->rt.now_ms);
        transfers_chunk(&n->transfers, from, m, bulk);
        return;
    case MESSAGE_DATA:
    case MESSAGE_DATA_PART: {
        struct node_link *link = node_link_find(&n->network, from);
        if (link) node_link_mark_used(&n->network, link);
        peer_heard(n->protocol.peer, from, n->rt.now_ms);
        if (m->type == MESSAGE_DATA)
            bulk_inbox_data(&n->bulk_inbox, from, m, bulk);
        else
            bulk_inbox_part(&n->bulk_inbox, from, m);
        return;
    }
    case MESSAGE_BYE: return;  // LINK_EVENT_DOWN follows
    case MESSAGE_CHECK_ASK:
        peer_heard(n->protocol.peer, from, n->rt.now_ms);
        dialback_asked(&n->dialback, from, m->check_ask.nonce);
        return;
    case MESSAGE_PIECES:
    case MESSAGE_SHELVES:
    case MESSAGE_SHELVES_MARK:
    case MESSAGE_SHELF:
    case MESSAGE_CHECK_TELL:
    case MESSAGE_MINE: {
        peer_heard(n->protocol.peer, from, n->rt.now_ms);
        enum core_err err = take_told(n, from, m);
        if (err) node_strike(&n->network, from, m->type, err);
        return;
    }
    case MESSAGE_PONG:
        if (verb_ping_answered(&n->pings, from, m->pong.nonce)) {
            peer_heard(n->protocol.peer, from, n->rt.now_ms);
            return;
        }
        rtt_us = round_trip_us(n, from, m->pong.nonce);
        break;
    default: break;
    }
    enum core_err err = peer_message(n->protocol.peer, from, m, n->rt.now_ms, &n->protocol.out);
    if (err) node_strike(&n->network, from, m->type, err);
    if (!err && rtt_us) peer_measured(n->protocol.peer, from, rtt_us, n->rt.now_ms);
}

void node_tell_missed(struct node *n)
{
    struct core_id peer;
    // What the drivers send meanwhile may be dropped, too: that is told in the next turn.
    for (uint32_t left = n->network.outbound.missed_count; left > 0 && send_queue_missed(&n->network.outbound, &peer);
         left--)
        DRIVERS_EACH(&n->drivers, gone, row->gone(own, &peer));
}

// ---- links between a steward and a guest, which only the drivers and the transfers see ----

static bool is_offered(const struct drivers *d, const struct core_id *to, const struct core_hash *hash)
{
    DRIVERS_EACH(d, offers, if (row->offers(own, to, hash)) return true);
    return false;
}

// The links have checked that the message is one of those that may come (mesh/link_rules.h).
static void take_public_message(struct node *n, const struct link_event *e)
{
    const struct message *m = e->message;
    const uint32_t reader = drivers_reader(&n->drivers, m->type);
    if (reader < n->drivers.count)
        pass_to_driver(n, reader, e);
    else if (m->type == MESSAGE_CHUNK)
        transfers_chunk(&n->transfers, &e->id, m, e->bulk);
    else if (m->type == MESSAGE_CHUNK_GET && is_offered(&n->drivers, &e->id, &m->chunk_get.hash))
        catalog_serve(&n->catalog, &e->id, &m->chunk_get.hash);
    else if (m->type == MESSAGE_CHUNK_GET)
        send_queue_send(&n->network, &e->id, &(struct message){.type = MESSAGE_CHUNK, .chunk.hash = m->chunk_get.hash});
}

static void take_public_event(struct node *n, const struct link_event *e)
{
    const bool is_up = e->kind == LINK_EVENT_UP;
    if (e->kind == LINK_EVENT_MESSAGE) {
        take_public_message(n, e);
        return;
    }
    // A steward's log has nothing of its guests' comings and goings.
    if (self_is_guest(&n->self)) {
        dial_history_event(&n->network.dials, e, n->rt.now_ms);
        if (is_up)
            event_emit(&n->rt.events, "link.up", EV_ID("peer", &e->id), EV_TEXT("name", e->certificate->name),
                       EV_TEXT("address", e->address), EV_U64("dialled", e->dialled_by_us));
        else if (e->kind == LINK_EVENT_DOWN)
            event_emit(&n->rt.events, "link.down", EV_ID("peer", &e->id), EV_TEXT("why", link_reason_text(e->reason)));
        else if (e->kind == LINK_EVENT_DIAL_FAILED)
            event_emit(&n->rt.events, "link.dial_failed", EV_ID("peer", &e->id),
                       EV_TEXT("why", link_reason_text(e->reason)));
    }
    if (!is_up && e->kind != LINK_EVENT_DOWN) return;
    if (!is_up) transfers_gone(&n->transfers, &e->id);
    if (is_up && self_is_guest(&n->self)) transfers_back(&n->transfers, &e->id);
    DRIVERS_EACH(&n->drivers, public_link, row->public_link(own, &e->id, is_up));
}

// ---- links between members ----

static void take_member_event(struct node *n, const struct link_event *e)
{
    const bool is_public = charter_is_public(&n->self.charter);
    dial_history_event(&n->network.dials, e, n->rt.now_ms);
    other_release_event(&n->network, e);
    switch (e->kind) {
    case LINK_EVENT_UP:
        node_tell_missed(n);  // what follows goes over the new link
        node_link_note(&n->network, e);
        event_emit(&n->rt.events, "link.up", EV_ID("peer", &e->id),
                   EV_TEXT("name", e->certificate ? e->certificate->name : ""), EV_TEXT("address", e->address),
                   EV_U64("dialled", e->dialled_by_us));
        peer_link_up(n->protocol.peer, &e->id, n->rt.now_ms, &n->protocol.out);
        if (!is_public) reachability_link_up(&n->reachability, e);
        discovery_link_up(&n->discovery, e);
        if (!is_public) relays_link_up(&n->network, e);
        outside_link_up(&n->outside, e);
        send_queue_link_up(&n->network, &e->id);
        transfers_back(&n->transfers, &e->id);
        keeper_link_up(&n->keeper, &e->id);
        DRIVERS_EACH(&n->drivers, linked, row->linked(own, e));
        break;
    case LINK_EVENT_DOWN:
        node_link_forget(&n->network, &e->id);
        if (!is_public) relays_link_down(&n->network, e);
        event_emit(&n->rt.events, "link.down", EV_ID("peer", &e->id), EV_TEXT("why", link_reason_text(e->reason)));
        peer_link_down(n->protocol.peer, &e->id, n->rt.now_ms, &n->protocol.out);
        transfers_gone(&n->transfers, &e->id);
        own_machines_gone(&n->own_machines, &e->id);
        DRIVERS_EACH(&n->drivers, gone, row->gone(own, &e->id));
        break;
    case LINK_EVENT_MESSAGE: take_message(n, e); break;
    case LINK_EVENT_ADMIT: (is_public ? admit_anybody : admit)(n, e); break;
    case LINK_EVENT_ADDRESS_FAILED:
        event_emit(&n->rt.events, "link.address_failed", EV_ID("peer", &e->id), EV_TEXT("address", e->address),
                   EV_TEXT("why", link_reason_text(e->reason)));
        break;
    case LINK_EVENT_DIAL_FAILED:
        event_emit(&n->rt.events, "link.dial_failed", EV_ID("peer", &e->id),
                   EV_TEXT("why", link_reason_text(e->reason)));
        send_queue_dial_failed(&n->network, &e->id);
        if (link_reason_is_overload(e->reason))
            peer_dial_overloaded(n->protocol.peer, &e->id, n->rt.now_ms, &n->protocol.out);
        else
            peer_dial_failed(n->protocol.peer, &e->id, n->rt.now_ms, &n->protocol.out);
        break;
    case LINK_EVENT_CALLED:
        if (!links_is_up(n->network.links, &e->id)) (void)!send_queue_dial(&n->network, &e->id, (struct slice){0});
        break;
    case LINK_EVENT_REFUSED:
        // In a public mesh the address may be a guest's.
        event_emit(&n->rt.events, "link.refused", EV_TEXT("from", is_public ? "" : e->address),
                   EV_TEXT("why", link_reason_text(e->reason)));
        break;
    }
}

void node_link_event(void *context, const struct link_event *e)
{
    struct node *n = context;
    n->rt.now_ms = node_clock_ms();
    if (e->with_guest || self_is_guest(&n->self))
        take_public_event(n, e);
    else
        take_member_event(n, e);
    node_perform(n);
}
