#include "node/net/discovery.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/home/cluster_state.h"
#include "node/home/self.h"
#include "node/net/listener.h"
#include "node/net/network.h"
#include "node/net/seed_dials.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum {
    INTERFACES_MS = 5000,
    DATAGRAMS_A_CALL = 32,
    DIALS_A_TICK = 4,
    DEAF_MS = 1000,
    CLUSTER_EAGER_MS = 30000,  // machines that boot together form islands first, so they go on announcing often
};

// ---- advertised addresses ----

// The router's address may have changed since the owner configured it: the open port is also available at the new one.
static void follow_router(const struct discovery *d, const struct address *written, struct address_list *list)
{
    struct address now;
    if (written->v6 || !address_is_literal(written) || address_is_private(written)) return;
    if (!notices_outer(&d->notices, &now)) return;
    now.port = written->port;
    (void)!address_list_add(list, &now);
}

// An interface that disappears later must not turn into a host name.
static uint32_t find_advertised_interfaces(const struct node_options *options)
{
    uint32_t bits = 0;
    struct address a;
    for (uint32_t i = 0; i < options->advertise_count; i++)
        if (!settings_listen(options->advertise[i], "", &a) && if_nametoindex(a.host)) bits |= 1u << i;
    return bits;
}

// Adds the interface's addresses at which this peer listens, and leaves room for `later` ones.
static enum core_err add_interface(const struct discovery *d, const struct address *interface, uint32_t later,
                                   struct address_list *list)
{
    struct address_list found;
    enum core_err err = CORE_ERR_UNREACHABLE;
    listener_interface_addresses(interface, &found);
    for (uint32_t i = 0; i < found.count && list->count + later < ADDRESS_LIST_MAX; i++)
        if (address_covers(&d->listen, &found.items[i])) err = address_list_add(list, &found.items[i]);
    return err;
}

// An address that means "any" is refused when the user enters it. In an old file it is ignored, so that the peer
// starts.
static enum core_err advertised(struct discovery *d, struct address_list *list, struct node_failure *why)
{
    for (uint32_t i = 0; i < d->self->options->advertise_count; i++) {
        struct address a;
        enum core_err err = settings_listen(d->self->options->advertise[i], "", &a);
        if (!err && a.port == 0) a.port = d->self->port;
        if (!err && address_is_any(&a)) {
            if (d->self->options->from_conf) {
                event_emit(&d->rt->events, "problem.advertise", EV_TEXT("address", d->self->options->advertise[i]),
                           EV_TEXT("why", "no peer can connect to it"));
                continue;
            }
            err = CORE_ERR_USAGE;
        }
        if (!err && d->advertised_interfaces >> i & 1) {
            err = add_interface(d, &a, d->self->options->advertise_count - i - 1, list);
            if (!err) continue;
            node_failure_set(why, "give --listen 0.0.0.0:PORT, or advertise another interface",
                             "this peer listens on no address of the interface %s", a.host);
            return CORE_ERR_USAGE;
        }
        if (!err) err = address_list_add(list, &a);
        if (!err) follow_router(d, &a, list);
        if (err) {
            node_failure_set(why, "give HOST:PORT that others can dial, or leave --advertise out",
                             "invalid address to advertise: '%s'", d->self->options->advertise[i]);
            return err;
        }
    }
    return CORE_ERR_OK;
}

// The gateway's address and port for this peer.
static void mapped_address(const struct discovery *d, struct address_list *list)
{
    const struct portmap *p = &d->gateway.portmap;
    struct address a = {.port = p->external_port};
    if (portmap_reachable(p) && inet_ntop(AF_INET, p->external, a.host, sizeof a.host))
        (void)!address_list_add(list, &a);
}

static enum core_err list_addresses(struct discovery *d, struct address_list *list, struct node_failure *why)
{
    const enum core_err unread = own_addresses_read(&d->own, d->self);
    const enum core_err err = advertised(d, list, why);
    if (err) return err;
    const struct roster_steward *steward = roster_find(&d->self->revoked.roster, &d->self->key.id);
    for (uint32_t i = 0; steward && i < steward->addresses.count; i++)
        (void)!address_list_add(list, &steward->addresses.items[i]);
    const bool by_hand = list->count > 0;
    mapped_address(d, list);
    d->advertises_own = !by_hand && address_is_any(&d->listen);
    if (by_hand) return CORE_ERR_OK;
    if (!d->advertises_own) {
        struct address a = d->listen;
        a.port = d->self->port;
        return address_list_add(list, &a);
    }
    if (unread) return node_fail(why, unread, "cannot list this machine's addresses", "give --advertise HOST:PORT");
    if (!d->own.worthy && d->self->network.kind != NETWORK_ANY)
        return node_fail(why, CORE_ERR_UNREACHABLE, "this machine has lost its address in the network", "try again");
    own_addresses_list(&d->own, d->self->port, list);
    return CORE_ERR_OK;
}

static bool are_advertised(const struct discovery *d, struct slice addresses)
{
    return d->self->address_size == addresses.size && !memcmp(addresses.data, d->self->address_bytes, addresses.size);
}

enum core_err discovery_addresses(struct discovery *d, struct node_failure *why)
{
    struct address_list list = {0};
    uint8_t bytes[ADDRESS_LIST_BYTES];
    if (self_is_guest(d->self)) return CORE_ERR_OK;  // it has none
    const enum core_err err = list_addresses(d, &list, why);
    if (err) return err;
    size_t size;
    // A member record has limited room; the first addresses are the configured ones.
    while ((size = address_list_encode(&list, bytes)) > GOSSIP_ADDRESSES_MAX) list.count--;
    if (are_advertised(d, (struct slice){bytes, size})) return CORE_ERR_OK;
    d->self->addresses = list;
    d->self->address_size = address_list_encode(&list, d->self->address_bytes);
    links_set_addresses(d->network->links, (struct slice){d->self->address_bytes, size});
    seed_dials_renew(d->seeds);  // a seed's answer has its addresses
    return CORE_ERR_OK;
}

void discovery_token_addresses(const struct discovery *d, const struct address_list *doors,
                               struct address_long_list *out)
{
    *out = (struct address_long_list){0};
    for (uint32_t i = 0; i < d->self->addresses.count; i++)
        (void)!address_long_list_add(out, &d->self->addresses.items[i]);
    for (uint32_t i = 0; i < doors->count; i++) (void)!address_long_list_add(out, &doors->items[i]);
    for (size_t i = 0; d->advertises_own && i < d->own.worthy; i++) {
        struct address a = d->own.ranked.items[i].address;
        a.port = d->self->port;
        if (address_long_list_add(out, &a)) return;
    }
}

// A connection within this machine has the same address at both ends, and proves nothing.
void discovery_link_up(struct discovery *d, const struct link_event *e)
{
    struct address local;
    if (!e->host[0] || !local_address_of_socket(e->fd, &local) || strcmp(local.host, e->host) == 0) return;
    if (own_addresses_note_link(&d->own, &local)) d->interfaces_ms = d->rt->now_ms;
}

// Advertises this peer's addresses if they have changed.
static void addresses_renew(struct discovery *d)
{
    uint8_t before[ADDRESS_LIST_BYTES];
    size_t size = d->self->address_size;
    memcpy(before, d->self->address_bytes, size);
    struct node_failure why;
    if (discovery_addresses(d, &why)) return;  // the old ones stay
    if (are_advertised(d, (struct slice){before, size})) return;
    struct slice now = {d->self->address_bytes, d->self->address_size};
    if (peer_addresses_set(d->protocol->peer, now, d->rt->now_ms, &d->protocol->out)) return;
    char first[ADDRESS_TEXT_MAX] = "";
    if (d->self->addresses.count) address_format(&d->self->addresses.items[0], first);
    event_emit(&d->rt->events, "addresses.changed", EV_U64("count", d->self->addresses.count), EV_TEXT("first", first));
    if (d->lan) lan_hurry(d->lan, d->rt->now_ms);
    seed_dials_hurry(d->seeds);
}

// ---- LAN: sent announcements ----

static void announce(struct discovery *d)
{
    struct gossip_member self;
    for (uint32_t i = 0; i < d->interfaces.count; i++) {
        struct lan_announcement a = {
            .id = d->self->key.id, .incarnation = d->self->incarnation, .time_s = node_wall_s()};
        if (gossip_member_find(peer_gossip(d->protocol->peer), &d->self->key.id, &self))
            a.incarnation = self.incarnation;
        for (const struct lan_interface *own = &d->interfaces.items[i]; a.count < own->count; a.count++) {
            a.addresses[a.count] = own->addresses[a.count];
            a.addresses[a.count].port = d->self->port;
        }
        for (int family = 0; family < LAN_FAMILIES && a.count > 0; family++) {
            uint8_t nonce[LAN_NONCE_SIZE], bytes[LAN_SIZE];
            random_bytes(nonce, sizeof nonce);
            a.sequence = d->lan_sequence++;
            lan_encode(&d->lan->key, &d->lan->mesh, &d->self->key, &a, nonce, bytes);
            if (lan_socket_send(&d->lan_socket, family, d->interfaces.items[i].index, bytes)) d->lan_sent++;
        }
    }
}

// ---- LAN: received announcements ----

// True: the member isn't alive as far as this peer knows, or this peer has no link at all.
static bool missing(const void *context, const struct core_id *id)
{
    const struct discovery *d = context;
    struct gossip_member member;
    if (links_is_up(d->network->links, id) || revocations_has(&d->self->revoked, id)) return false;
    return !gossip_member_find(peer_gossip(d->protocol->peer), id, &member) || member.state != GOSSIP_ALIVE ||
           !node_linked(d->network);
}

// Is the announcement new, and from a missing member?
static bool worth_dialling(struct discovery *d, const struct lan_announcement *a)
{
    struct gossip_member member;
    bool known = gossip_member_find(peer_gossip(d->protocol->peer), &a->id, &member);
    if (known && a->incarnation < member.incarnation) {
        d->lan->verdicts[LAN_HEARD]--;
        d->lan->verdicts[LAN_REPLAYED]++;
        lan_seen_find(d->lan, &a->id)->count = 0;
        return false;
    }
    return missing(d, &a->id) && (known || lan_unknown_due(d->lan, d->rt->now_ms));
}

static void dial_heard(struct discovery *d, struct lan_seen *s)
{
    struct address_list list;
    uint8_t bytes[ADDRESS_LIST_BYTES];
    s->wanted_ms = 0;
    if (!missing(d, &s->id) || !lan_heard(d->lan, &s->id, d->rt->now_ms, &list)) return;
    chosen_network_narrow(&d->self->network, &list);
    enum core_err err = links_dial(d->network->links, &s->id, (struct slice){bytes, address_list_encode(&list, bytes)});
    // A dial of its old addresses may still be running: tries again afterwards.
    if (err == CORE_ERR_EXISTS) s->wanted_ms = d->rt->now_ms;
    if (err) return;
    char first[ADDRESS_TEXT_MAX];
    address_format(&list.items[0], first);
    d->lan_dialled++;
    event_emit(&d->rt->events, "lan.dial", EV_ID("peer", &s->id), EV_TEXT("address", first));
}

static void want(struct discovery *d, struct lan_seen *s)
{
    uint64_t random;
    random_bytes(&random, sizeof random);
    s->wanted_ms = lan_dial_at(node_linked(d->network), gossip_member_count(peer_gossip(d->protocol->peer)),
                               d->rt->now_ms, random);
    if (s->wanted_ms <= d->rt->now_ms) dial_heard(d, s);
}

static void hear(struct discovery *d)
{
    uint8_t bytes[LAN_SIZE + 1];  // one byte more, to detect messages that are too long
    struct lan_announcement a;
    for (int i = 0; i < DATAGRAMS_A_CALL; i++) {
        size_t size = lan_socket_receive(&d->lan_socket, bytes, sizeof bytes);
        if (size == 0) return;
        enum lan_verdict v = lan_receive(d->lan, (struct slice){bytes, size}, d->rt->now_ms, node_wall_s(), &a);
        if (v == LAN_LIMITED) {  // too many messages: the system may drop them, which costs nothing
            d->lan_deaf_ms = d->rt->now_ms + DEAF_MS;
            return;
        }
        if (v != LAN_HEARD) continue;
        if (worth_dialling(d, &a)) want(d, lan_seen_find(d->lan, &a.id));
    }
}

static void dial_wanted(struct discovery *d)
{
    uint32_t dials = 0;
    for (uint32_t i = 0; i < LAN_SEEN_MAX && dials < DIALS_A_TICK; i++) {
        struct lan_seen *s = &d->lan->seen[i];
        if (!s->wanted_ms || d->rt->now_ms < s->wanted_ms) continue;
        dial_heard(d, s);
        dials++;
    }
}

static void put_first(struct address_list first, struct address_list *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (address_list_add(&first, &list->items[i])) break;
    *list = first;
}

void discovery_prefer(const struct discovery *d, const struct core_id *peer, struct address_list *list)
{
    struct address_list heard;
    if (id_equal(peer, &d->hint.member)) put_first(d->hint.addresses, list);
    if (seed_dials_heard(d->seeds, peer, &heard)) put_first(heard, list);
    if (d->lan && lan_heard(d->lan, peer, d->rt->now_ms, &heard)) put_first(heard, list);
    chosen_network_narrow(&d->self->network, list);
}

bool discovery_heard(const struct discovery *d, const struct core_id *peer, uint64_t at_ms)
{
    struct address_list heard;
    return d->lan && lan_heard(d->lan, peer, at_ms, &heard);
}

bool discovery_is_own(const struct discovery *d, const struct address *a)
{
    return a->port == d->self->port && address_covers(&d->listen, a) && address_is_local(a);
}

static void lan_begin(struct discovery *d)
{
    if (charter_is_public(&d->self->charter))
        d->lan_why = "the mesh is public";
    else if (d->self->options->no_lan)
        d->lan_why = "--no-lan";
    else if (address_is_loopback(&d->listen))
        d->lan_why = "it listens on loopback only";
    else if (!(d->lan = calloc(1, sizeof *d->lan)))
        d->lan_why = "out of memory";
    if (d->lan_why) return;
    enum core_err err = lan_socket_open(&d->lan_socket);
    if (err) {
        d->lan_why = err == CORE_ERR_IN_USE ? "another program holds UDP port 6173" : "there is no UDP multicast here";
        event_emit(&d->rt->events, "lan.off", EV_TEXT("why", d->lan_why));
        free(d->lan);
        d->lan = NULL;
        return;
    }
    lan_open(d->lan, &d->self->charter, &d->self->key.id, d->rt->now_ms);
    lan_socket_join(&d->lan_socket, &d->interfaces);
}

static void lan_tick(struct discovery *d)
{
    uint64_t random;
    bool up = node_linked(d->network);
    if (d->lan_linked && !up) lan_hurry(d->lan, d->rt->now_ms);
    d->lan_linked = up;
    random_bytes(&random, sizeof random);
    const bool eager = d->seeds && d->rt->now_ms < d->self->started_ms + CLUSTER_EAGER_MS;
    if (lan_due(d->lan, !up || eager, d->rt->now_ms, random)) announce(d);
    dial_wanted(d);
}

// ---- start and end ----

void discovery_open(struct discovery *d, const struct address *listen)
{
    *d = (struct discovery){.rt = d->rt,
                            .self = d->self,
                            .protocol = d->protocol,
                            .network = d->network,
                            .listen = *listen,
                            .lan_socket = {.fds = {-1, -1}},
                            .interfaces_ms = d->rt->now_ms + INTERFACES_MS};
    d->advertised_interfaces = find_advertised_interfaces(d->self->options);
    cluster_state_seeds(&d->rt->home, &d->own.seeds);
    if (!own_addresses_read(&d->own, d->self)) own_addresses_interfaces(&d->own, listen, &d->interfaces);
    address_hint_read(&d->hint, &d->rt->home);
    lan_begin(d);
    const bool asks = d->self->options->map_port;
    gateway_port_open(&d->gateway, d->rt, &d->self->key, asks ? d->self->port : 0);
    gateway_port_open(&d->bulk_gateway, d->rt, &d->self->key, asks ? d->self->bulk_port : 0);
    if (d->gateway.port) gateway_port_begin(&d->gateway);
    if (d->bulk_gateway.port) gateway_port_begin(&d->bulk_gateway);
    d->notices = (struct notices){.rt = d->rt, .self = d->self, .protocol = d->protocol, .links = d->network->links};
    notices_open(&d->notices);
    d->seeds = seed_dials_open(&(struct seed_dials_parts){
        .rt = d->rt, .self = d->self, .links = d->network->links, .misses = missing, .context = d});
}

void discovery_close(struct discovery *d)
{
    if (!d->listen.host[0]) return;  // never opened
    gateway_port_close(&d->gateway);
    gateway_port_close(&d->bulk_gateway);
    notices_close(&d->notices);
    own_addresses_close(&d->own);
    seed_dials_close(d->seeds);
    d->seeds = NULL;
    lan_socket_close(&d->lan_socket);
    free(d->lan);
    d->lan = NULL;
}

size_t discovery_pollitems(struct discovery *d, zmq_pollitem_t *items)
{
    check(d->listen.host[0]);
    bool deaf = d->rt->now_ms < d->lan_deaf_ms;
    const int fds[] = {deaf ? -1 : d->lan_socket.fds[0], deaf ? -1 : d->lan_socket.fds[1],
                       notices_descriptor(&d->notices), seed_dials_descriptor(d->seeds)};
    size_t count = 0;
    for (size_t i = 0; i < sizeof fds / sizeof *fds; i++)
        if (fds[i] >= 0) items[count++] = (zmq_pollitem_t){.fd = fds[i], .events = ZMQ_POLLIN};
    count += gateway_port_pollitems(&d->gateway, items + count);
    return count + gateway_port_pollitems(&d->bulk_gateway, items + count);
}

// Advertises a port that the gateway has opened or closed: the port for links to the mesh, the one for bulk data to
// members that open a channel.
static void gateways_process(struct discovery *d)
{
    gateway_port_process(&d->gateway);
    gateway_port_process(&d->bulk_gateway);
    if (gateway_port_changed(&d->gateway)) addresses_renew(d);
    if (gateway_port_changed(&d->bulk_gateway)) links_set_bulk_outer(d->network->links, d->bulk_gateway.external_port);
}

void discovery_process(struct discovery *d)
{
    if (d->lan && d->rt->now_ms >= d->lan_deaf_ms) hear(d);
    gateways_process(d);
    if (notices_moved(&d->notices)) addresses_renew(d);
    notices_process(&d->notices);
    seed_dials_process(d->seeds);
}

static void interfaces_tick(struct discovery *d)
{
    if (d->rt->now_ms < d->interfaces_ms) return;
    d->interfaces_ms = d->rt->now_ms + INTERFACES_MS;
    addresses_renew(d);
    struct lan_interfaces now;
    own_addresses_interfaces(&d->own, &d->listen, &now);
    if (lan_interfaces_equal(&now, &d->interfaces)) return;
    d->interfaces = now;
    if (d->lan) lan_socket_join(&d->lan_socket, &now);
    if (d->lan) lan_hurry(d->lan, d->rt->now_ms);
    if (!d->self->options->map_port) return;
    gateway_port_begin(&d->gateway);
    if (d->bulk_gateway.port) gateway_port_begin(&d->bulk_gateway);
    gateways_process(d);
}

static void bulk_port_is(struct discovery *d, uint16_t port)
{
    self_bulk_port_keep(d->self, d->rt, port);
    if (!d->bulk_gateway.port) return;
    gateway_port_close(&d->bulk_gateway);
    gateway_port_open(&d->bulk_gateway, d->rt, &d->self->key, port);
    gateway_port_begin(&d->bulk_gateway);
}

// The requested port may have been in use.
static void bulk_port_tick(struct discovery *d)
{
    const uint16_t port = links_bulk_port(d->network->links);
    if (port && port != d->self->bulk_port && !address_is_loopback(&d->listen)) bulk_port_is(d, port);
}

// Gossip forgets a member that has left. As an unknown sponsor it would be dialled for ever, at an address that may be
// anybody's.
static void sponsor_tick(struct discovery *d)
{
    struct gossip_member sponsor;
    if (!gossip_member_find(peer_gossip(d->protocol->peer), &d->self->sponsor, &sponsor) ||
        sponsor.state != GOSSIP_LEFT)
        return;
    d->self->sponsor = (struct core_id){0};
    home_remove(&d->rt->home, "sponsor");
}

static void hint_tick(struct discovery *d)
{
    uint8_t bytes[ADDRESS_LIST_BYTES];
    const struct core_id *member = &d->hint.member;
    if (address_hint_tick(&d->hint, &d->rt->home, links_is_up(d->network->links, member), d->rt->now_ms) &&
        missing(d, member))
        send_queue_dial(d->network, member, (struct slice){bytes, address_list_encode(&d->hint.addresses, bytes)});
}

void discovery_tick(struct discovery *d, bool outside_lost)
{
    bulk_port_tick(d);
    sponsor_tick(d);
    interfaces_tick(d);
    gateways_process(d);
    if (d->lan) lan_tick(d);
    hint_tick(d);
    seed_dials_second(d->seeds, node_linked(d->network));
    notices_second(&d->notices, node_linked(d->network) && !outside_lost);
}

uint64_t discovery_next_ms(const struct discovery *d)
{
    const uint64_t due_ms[] = {gateway_port_next_ms(&d->gateway), gateway_port_next_ms(&d->bulk_gateway),
                               notices_next_ms(&d->notices), seed_dials_next_ms(d->seeds)};
    uint64_t next_ms = UINT64_MAX;
    for (size_t i = 0; i < sizeof due_ms / sizeof *due_ms; i++)
        if (due_ms[i] < next_ms) next_ms = due_ms[i];
    return next_ms;
}

// ---- for the status ----

bool discovery_lone_address(const struct discovery *d, char out[ADDRESS_TEXT_MAX])
{
    const struct gossip *g = peer_gossip(d->protocol->peer);
    uint32_t members = 0;
    bool named = false;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        struct address_list list;
        bool open = false;
        gossip_member_at(g, i, &m);
        if (m.state == GOSSIP_LEFT || !m.dialable || !m.addresses.size || address_list_decode(m.addresses, &list))
            continue;
        for (uint32_t k = 0; k < list.count; k++) {
            if (address_is_private(&list.items[k])) continue;
            if (!open) address_format(&list.items[k], out);
            named |= !address_is_literal(&list.items[k]);
            open = true;
        }
        members += open;
    }
    return members == 1 && !named && !d->notices.on;
}

json_t *discovery_lan_json(const struct discovery *d)
{
    json_t *o = json_pack("{s:b,s:s,s:I,s:I,s:i}", "on", d->lan != NULL, "why", d->lan_why ? d->lan_why : "", "sent",
                          (json_int_t)d->lan_sent, "dialled", (json_int_t)d->lan_dialled, "interfaces",
                          (int)d->interfaces.count);
    for (int v = 0; v < LAN_VERDICT_COUNT; v++)
        json_object_set_new(o, lan_verdict_key((enum lan_verdict)v),
                            json_integer(d->lan ? (json_int_t)d->lan->verdicts[v] : 0));
    return o;
}

json_t *discovery_portmap_json(const struct discovery *d)
{
    static const char *const states[] = {"off", "asking", "mapped", "failed"};
    const struct portmap *p = &d->gateway.portmap, *bulk = &d->bulk_gateway.portmap;
    bool mapped = p->state == PORTMAP_MAPPED;
    char gateway[INET_ADDRSTRLEN] = "", external[INET_ADDRSTRLEN] = "", text[32] = "";
    inet_ntop(AF_INET, d->gateway.gateway, gateway, sizeof gateway);
    inet_ntop(AF_INET, p->external, external, sizeof external);
    if (mapped) snprintf(text, sizeof text, "%s:%u", external, p->external_port);
    const char *why = mapped && !portmap_reachable(p)
                          ? "its external address is private: there is a second NAT (double NAT or CGNAT)"
                          : p->why;
    return json_pack("{s:s,s:s,s:s,s:s,s:i,s:b,s:i,s:I,s:s}", "state", states[p->state], "gateway",
                     d->gateway.fd >= 0 ? gateway : "", "by", mapped ? portmap_way_name(p->way) : "", "external", text,
                     "bulk_port", bulk->state == PORTMAP_MAPPED ? bulk->external_port : 0, "reachable",
                     portmap_reachable(p), "lifetime_s", mapped ? (int)p->lifetime_s : 0, "refused",
                     (json_int_t)(p->refused + bulk->refused), "why", why);
}
