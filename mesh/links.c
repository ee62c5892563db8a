#include "mesh/links.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "core/check.h"
#include "mesh/links_internal.h"

enum { GRANT_FRACTION = 4, IO_THREADS = 1, LOOK_MS = 500, USUAL_LINKS_MOST = 128, HINTS = 1 << 16 };

// A dialled channel has three sockets, a link has two channels or a race, and closed sockets linger.
enum { ZMQ_SOCKETS_LEAST = 4096, ZMQ_SOCKETS_A_LINK = 8 };

// ---- clocks, links, events ----

uint64_t links_clock_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

uint64_t links_clock_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec;
}

void links_sooner(uint64_t *at, uint64_t deadline_ms)
{
    if (deadline_ms && (!*at || deadline_ms < *at)) *at = deadline_ms;
}

bool link_is_usable(const struct link *link)
{
    return link->state == LINK_STATE_UP && !link->closing && !link->parting.until_ms;
}

void links_emit(struct links *l, const struct link_event *event)
{
    struct link_event e = *event;
    if (!e.text) e.text = "";
    if (!e.address) e.address = "";
    if (!e.host) e.host = "";
    if (l->handle) l->handle(l->handle_context, &e);
}

// The first connection is made by links_process, so that every outcome comes as an event.
static enum core_err order_dial(struct links *l, const struct core_id *id, const struct dial_order *order)
{
    uint8_t curve[IDENTITY_CURVE_SIZE];
    if (identity_curve_public(id, curve)) return CORE_ERR_MALFORMED;
    struct link *link = links_take(l, id);
    if (!link) return CORE_ERR_LIMIT;
    if (order->addresses.count && !(link->race = race_open(l, id, &order->addresses))) {
        link->state = LINK_STATE_FREE;
        return CORE_ERR_NO_MEMORY;
    }
    memcpy(link->curve, curve, sizeof curve);
    link->relays = order->relays;
    link->ours = link->waiting = true;
    link->number = ++l->next_number;
    link->asked_ms = l->turn_ms = links_clock_ms();
    link->paused_until_ms = memory_paused_until_ms(l, id);
    return CORE_ERR_OK;
}

void links_refuse(struct links *l, enum link_reason reason, const uint8_t *curve, const char *address)
{
    l->totals.refused[reason]++;
    l->totals.refused_total++;
    // Errors that an honest peer can cause cost it only the connection.
    bool innocent = reason == LINK_NO_INVITATION || reason == LINK_LIMIT || reason == LINK_NO_HELLO ||
                    reason == LINK_BANNED || reason == LINK_TOO_FAST || reason == LINK_HANDSHAKE;
    innocent |= link_reason_is_release(reason);  // It may be upgraded at any moment.
    // A cluster's machine may have a new certificate for its key at any moment.
    innocent |= charter_is_cluster(l->options.charter) && (reason == LINK_REVOKED || reason == LINK_EXPIRED);
    // A new steward may be known here a moment later.
    innocent |= charter_is_public(l->options.charter) && reason == LINK_REVOKED;
    if (curve && !innocent) gate_ban(l->gate, curve, (uint64_t)l->options.penalty_ms);
    links_emit(l,
               &(struct link_event){.kind = LINK_EVENT_REFUSED, .reason = reason, .curve = curve, .address = address});
}

// ---- a link's life ----

void links_drop_channels(struct links *l, struct link *link)
{
    for (uint32_t i = 0; i < CHANNEL_COUNT; i++) {
        struct channel *channel = &link->channels[i];
        channel_close_dealer(l, channel);
        if (channel->conn != NO_CONN) conn_shun(l, &l->conns[channel->conn], CLOSE_DELAY_MS);
        channel->conn = NO_CONN;
        channel->state = CHANNEL_CLOSED;
    }
    race_close(l, link);
    bulk_forget(link);
    if (link->parked != NO_CONN) conn_shun(l, &l->conns[link->parked], 0);
    link->parked = NO_CONN;
}

// So that the other side need not wait for TCP to tell.
static void say_bye(struct links *l, struct link *link)
{
    struct message bye = {.type = MESSAGE_BYE};
    struct frame f;
    const struct channel *channel = &link->channels[CHANNEL_CONTROL];
    if (!channel->dealer && channel->conn == NO_CONN) return;  // its connection is what ended
    if (frame_make(l, &bye, NULL, &f) == CORE_ERR_OK) (void)!channel_send(l, link, LINK_CLASS_CONTROL, &f);
}

void links_down(struct links *l, struct link *link, enum link_reason reason, const char *text)
{
    bool was_up = link->state == LINK_STATE_UP, hangup = link->closing;
    struct core_id id = link->id;
    char address[ADDRESS_TEXT_MAX];
    memcpy(address, link->address, sizeof address);
    const bool ours = link->ours, with_guest = guests_is_link(l, link);
    const struct address far = link->far;
    const uint16_t from = link->far_from;
    if (was_up && hangup) say_bye(l, link);
    links_drop_channels(l, link);
    for (uint32_t i = 0; i < LINK_CLASS_COUNT; i++) frames_close(&link->queues[i]);
    frames_close(&link->behind);
    link->state = LINK_STATE_FREE;
    const bool is_by_other = reason == LINK_GOODBYE || reason == LINK_CLOSED || reason == LINK_LANE;
    if (link->parting.said_read && is_by_other) reason = LINK_UNUSED;
    struct dial_order *redial = link->redial;
    const bool redial_fails = redial && l->handle && reason != LINK_BANNED && order_dial(l, &id, redial);
    free(redial);
    if (!was_up && hangup) return;  // a dial that the owner gave up
    links_emit(l, &(struct link_event){.kind = was_up ? LINK_EVENT_DOWN : LINK_EVENT_DIAL_FAILED,
                                       .id = id,
                                       .reason = reason,
                                       .text = text,
                                       .address = address,
                                       .far = was_up && far.port ? &far : NULL,
                                       .far_from = from,
                                       .with_guest = with_guest,
                                       .dialled_by_us = ours});
    if (redial_fails)
        links_emit(l, &(struct link_event){.kind = LINK_EVENT_DIAL_FAILED, .id = id, .reason = LINK_LIMIT});
}

// The other end of the control connection. Two that met have it at their relay's thread.
static void far_end(const struct links *l, const struct link *link, int *fd, char host[ADDRESS_HOST_MAX + 1])
{
    const struct channel *channel = &link->channels[CHANNEL_CONTROL];
    const struct conn *c = channel->conn == NO_CONN ? NULL : &l->conns[channel->conn];
    *fd = link->relayed ? -1 : c ? c->fd : channel->fd;
    host[0] = '\0';
    if (!link->relayed)
        snprintf(host, ADDRESS_HOST_MAX + 1, "%s", c ? c->host : link->peer_host);
    else if (link->way.met)
        snprintf(host, ADDRESS_HOST_MAX + 1, "%s", link->far.host);
}

void links_up(struct links *l, struct link *link, const struct message *hello, const struct certificate *certificate)
{
    const struct message_hello *h = &hello->hello;
    link->state = LINK_STATE_UP;
    link->their_incarnation = h->incarnation;
    link->their_nonce = h->nonce;
    link->credit = link->most_credit = 0;
    link->ungranted = 0;
    link->up_since_ms = link->used_ms = link->heard_ms = link->pinged_ms = l->now_ms;
    race_close(l, link);
    memory_note_end(l, &link->id, false);
    link->deadline_ms = 0;
    // A stranger shares no memory with this peer, whatever host it names.
    link->same_host = !guests_is_link(l, link) && !hash_is_zero(&h->host) && hash_equal(&h->host, &l->options.host);
    limits_begin(l, link);
    relay_know(link, h->addresses);
    int fd;
    char host[ADDRESS_HOST_MAX + 1];
    relay_note_far(l, link);
    far_end(l, link, &fd, host);
    if (fd >= 0) socket_limit_backoff(fd);
    const enum neighbour where = neighbour_of_cached(&l->networks, fd, l->now_ms);
    link->outside_lan = where == NEIGHBOUR_AFAR;
    links_emit(l, &(struct link_event){.kind = LINK_EVENT_UP,
                                       .id = link->id,
                                       .address = link->address,
                                       .dialled_by_us = link->ours,
                                       .with_guest = guests_is_link(l, link),
                                       .certificate = certificate,
                                       .certificate_bytes = h->certificate,
                                       .addresses = h->addresses,
                                       .host_id = h->host,
                                       .host = host,
                                       .fd = fd,
                                       .where = where,
                                       .by = link->relayed ? &link->way.by : NULL,
                                       .met = link->way.met,
                                       .incarnation = h->incarnation});
}

static void grant(struct links *l, struct link *link, uint64_t bytes)
{
    struct message m = {.type = MESSAGE_CREDIT, .credit.bytes = bytes};
    struct frame f;
    // Before the other side can know.
    if (link->bulk.channel)
        bulk_allow(link->bulk.channel, bytes);
    else
        link->allowance += (int64_t)bytes;
    if (frame_make(l, &m, NULL, &f) == CORE_ERR_OK && channel_send(l, link, LINK_CLASS_CONTROL, &f) == CORE_ERR_OK)
        return;
    link->ungranted += bytes;  // tried again with the next
    if (link->bulk.channel)
        bulk_disallow(link->bulk.channel, bytes);
    else
        link->allowance -= (int64_t)bytes;
}

void links_bulk_opened(struct links *l, struct link *link)
{
    link->deadline_ms = 0;
    grant(l, link, guests_bulk_window(l, link));
}

static void grant_due(struct links *l, struct link *link)
{
    if (l->hold || link->ungranted < guests_bulk_window(l, link) / GRANT_FRACTION) return;
    uint64_t bytes = link->ungranted;
    link->ungranted = 0;
    grant(l, link, bytes);
}

// ---- opening and closing ----

static void set_defaults(struct links_options *o)
{
    if (!o->max_links) o->max_links = 64;
    if (!o->usual_links) o->usual_links = o->max_links / 2 < USUAL_LINKS_MOST ? o->max_links / 2 : USUAL_LINKS_MOST;
    if (!o->max_handshakes) o->max_handshakes = 16;
    if (!o->max_strangers) o->max_strangers = 512;
    if (!o->control_queue_bytes) o->control_queue_bytes = 4u << 20;
    if (!o->bulk_queue_bytes) o->bulk_queue_bytes = 128u << 20;
    if (!o->bulk_window_bytes) o->bulk_window_bytes = 32u << 20;
    if (!o->dial_timeout_ms) o->dial_timeout_ms = 3000;
    if (!o->hello_timeout_ms) o->hello_timeout_ms = 20000;
    if (!o->cast_queue_bytes) o->cast_queue_bytes = 8u << 20;
    if (!o->slow_ms) o->slow_ms = 20000;
    if (!o->bulk_ways) o->bulk_ways = (1u << LINK_WAY_COUNT) - 1;
    limits_defaults(o);
    if (!o->penalty_ms) o->penalty_ms = 30000;
}

static enum core_err open_all(struct links *l, const struct links_options *options)
{
    l->options = *options;
    set_defaults(&l->options);
    if (options->addresses.size > sizeof l->addresses || options->certificate.size > sizeof l->certificate)
        return CORE_ERR_TOO_LARGE;
    l->self = (struct hello_self){.key = options->key,
                                  .charter = options->charter,
                                  .host = options->host,
                                  .incarnation = options->incarnation,
                                  .excludes = options->excludes};
    links_set_addresses(l, options->addresses);
    links_set_certificate(l, options->certificate);
    if (identity_curve_pair(options->key, &l->curve)) return CORE_ERR_MALFORMED;
    l->sockets = (struct socket_options){.curve = &l->curve,
                                         .handshake_ms = l->options.hello_timeout_ms,
                                         .connect_ms = 0,  // links_race.c says why the limit is ours
                                         .linger_ms = CLOSE_DELAY_MS,
                                         .is_private = !charter_is_public(options->charter)};
    struct certificate own;
    l->is_guest = !certificate_decode(options->certificate, &own) && own.roles & ROLE_GUEST;
    if (options->max_guests) {
        l->hints = calloc(HINTS, sizeof *l->hints);
        l->quiet = calloc(l->options.max_links + options->max_guests, sizeof *l->quiet);
        if (!l->hints || !l->quiet) return CORE_ERR_NO_MEMORY;
    }
    l->conn_capacity = 2 * (l->options.max_links + l->options.max_guests + l->options.max_strangers);
    l->links = calloc(l->options.max_links + l->options.max_guests, sizeof *l->links);
    l->conns = calloc(l->conn_capacity, sizeof *l->conns);
    l->scratch = malloc(WIRE_HEAD_MAX);
    l->context = zmq_ctx_new();
    if (!l->links || !l->conns || !l->scratch || !l->context) return CORE_ERR_NO_MEMORY;
    if (zmq_ctx_set(l->context, ZMQ_IO_THREADS, IO_THREADS) != 0) return CORE_ERR_IO;
    const int sockets = ZMQ_SOCKETS_LEAST + ZMQ_SOCKETS_A_LINK * (int)l->options.max_links;
    if (zmq_ctx_set(l->context, ZMQ_MAX_SOCKETS, sockets) != 0) return CORE_ERR_IO;
    if ((l->epoll = epoll_create1(EPOLL_CLOEXEC)) < 0) return CORE_ERR_IO;
    // Later than that of any earlier process with this key, so that a redial is told from a crossing.
    l->next_nonce = links_clock_s() << 20;
    l->now_ms = links_clock_ms();
    enum core_err err = gate_open(l->context, &l->gate);
    if (err || options->no_listener) return err;
    return socket_listen(l->context, &l->sockets, &options->listen, "listener", &l->router, &l->monitor, &l->port);
}

enum core_err links_open(struct links **out, const struct links_options *options)
{
    struct links *l = calloc(1, sizeof *l);
    if (!l) return CORE_ERR_NO_MEMORY;
    l->epoll = -1;
    pthread_mutex_init(&l->seed.mutex, NULL);
    enum core_err err = open_all(l, options);
    if (err)
        links_close(l);
    else
        *out = l;
    return err;
}

void links_close(struct links *l)
{
    if (!l) return;
    l->handle = NULL;
    for (uint32_t i = 0; i < l->link_count; i++) {
        struct link *link = &l->links[i];
        link->closing = true;
        if (link->state != LINK_STATE_FREE) links_down(l, link, LINK_HANGUP, "");
    }
    for (uint32_t i = 0; i < l->conn_count; i++) {
        if (l->conns[i].state == CONN_PARKED) socket_message_close(&l->conns[i].hello);
        if (l->conns[i].state == CONN_SHUNNED && l->conns[i].own_fd >= 0) close(l->conns[i].own_fd);
    }
    // Each thread may call the other's part.
    if (l->relay) relay_stop(l->relay);
    bulk_close(l->bulk);
    relay_close(l->relay);
    resolver_close(l->resolver);
    socket_close(l->router, l->monitor);
    if (l->context) zmq_ctx_shutdown(l->context);
    if (l->gate) gate_close(l->gate);
    if (l->context) zmq_ctx_term(l->context);
    identity_forget(&l->curve, sizeof l->curve);
    pthread_mutex_destroy(&l->seed.mutex);
    if (l->epoll >= 0) close(l->epoll);
    neighbour_cache_close(&l->networks);
    free(l->memory.lessons);
    free(l->links);
    free(l->hints);
    free(l->quiet);
    free(l->conns);
    free(l->scratch);
    free(l);
}

uint16_t links_port(const struct links *links)
{
    return links->port;
}

uint16_t links_bulk_port(const struct links *links)
{
    return links->bulk ? bulk_port(links->bulk) : 0;
}

void links_set_addresses(struct links *links, struct slice addresses)
{
    check(addresses.size <= sizeof links->addresses);
    if (addresses.size) memcpy(links->addresses, addresses.data, addresses.size);
    links->self.addresses = (struct slice){links->addresses, addresses.size};
}

void links_set_bulk_outer(struct links *links, uint16_t port)
{
    links->bulk_outer = port;
}

void links_set_certificate(struct links *links, struct slice certificate)
{
    check(certificate.size <= sizeof links->certificate);
    if (certificate.size) memcpy(links->certificate, certificate.data, certificate.size);
    links->self.certificate = (struct slice){links->certificate, certificate.size};
}

void links_set_incarnation(struct links *links, uint64_t incarnation)
{
    links->self.incarnation = incarnation;
}

// ---- waiting and processing ----

size_t links_pollitems_max(const struct links *links)
{
    (void)links;
    return 6;
}

size_t links_pollitems(struct links *links, struct zmq_pollitem_t *items, size_t capacity)
{
    check(capacity >= links_pollitems_max(links));
    size_t count = 0;
    if (links->router) {
        items[count++] = (zmq_pollitem_t){.socket = links->router, .events = ZMQ_POLLIN};
        items[count++] = (zmq_pollitem_t){.socket = links->monitor, .events = ZMQ_POLLIN};
    }
    if (links->bulk) items[count++] = (zmq_pollitem_t){.fd = bulk_descriptor(links->bulk), .events = ZMQ_POLLIN};
    if (links->relay) items[count++] = (zmq_pollitem_t){.fd = relay_descriptor(links->relay), .events = ZMQ_POLLIN};
    if (links->resolver)
        items[count++] = (zmq_pollitem_t){.fd = resolver_descriptor(links->resolver), .events = ZMQ_POLLIN};
    items[count++] = (zmq_pollitem_t){.fd = links->epoll, .events = ZMQ_POLLIN};
    return count;
}

int links_timeout_ms(struct links *links)
{
    if (links->more) return 0;
    uint64_t now_ms = links_clock_ms(), at = links->turn_ms;
    for (uint32_t i = 0; i < links->link_count; i++) {
        struct link *link = &links->links[i];
        if (links_is_quiet(links, i) || link->state == LINK_STATE_FREE) continue;
        if (link->closing || watch_has_news(link)) return 0;
        links_sooner(&at, dial_next_ms(links, link));
        links_sooner(&at, link->parting.until_ms);
        links_sooner(&at, link->deadline_ms);
        if (link->relays.waits)
            links_sooner(&at, now_ms + 4 * RETRY_MS);  // its relay's link may come up in the same turn
        if (link->stalled_ms) {                        // Its deadlines for slowness may have passed.
            links_sooner(&at, links->looked_ms + LOOK_MS);
            continue;
        }
        links_sooner(&at, channel_slow_at(links, link));
        links_sooner(&at, bulk_slow_at(links, link));
        if (link->channels[CHANNEL_CONTROL].blocked &&
            (link->queues[LINK_CLASS_CONTROL].count || link->queues[LINK_CLASS_CAST].count))
            links_sooner(&at, now_ms + RETRY_MS);
        if (link->channels[CHANNEL_BULK].blocked && (link->queues[LINK_CLASS_BULK].count || link->behind.count))
            links_sooner(&at, now_ms + RETRY_MS);
    }
    for (uint32_t i = 0; i < links->conn_count; i++) {
        const struct conn *c = &links->conns[i];
        if (c->state != CONN_FREE) links_sooner(&at, c->deadline_ms);
        if (c->state != CONN_FREE && !c->named) links_sooner(&at, links->strangers_look.at_ms);
    }
    if (!at) return -1;
    return at <= now_ms ? 0 : (int)(at - now_ms);
}

static void take_refusals(struct links *l)
{
    struct gate_refusal r;
    uint64_t lost = 0, more = 0;
    while (gate_take(l->gate, &r, &more)) {
        lost += more;
        l->totals.handshakes_refused++;
        links_refuse(l, r.banned ? LINK_BANNED : LINK_TOO_FAST, r.key, r.address);
    }
    l->totals.handshakes_refused += lost + more;
    l->totals.refused[LINK_TOO_FAST] += lost + more;
    l->totals.refused_total += lost + more;
}

void links_process(struct links *links, links_handle *handle, void *context)
{
    check(!links->handle);  // not from its own callback
    links->handle = handle;
    links->handle_context = context;
    links->more = false;
    links->now_ms = links_clock_ms();
    take_refusals(links);
    accept_process(links);
    accept_timers(links);
    bulk_events(links);
    relay_events(links);
    watch_collect(links);
    if (links->resolver) resolver_heard(links->resolver);
    bool look = links->now_ms >= links->looked_ms + LOOK_MS;
    if (look) links->looked_ms = links->now_ms;
    for (uint32_t i = 0; i < links->link_count; i++) {
        struct link *link = &links->links[i];
        if ((!look && links_is_quiet(links, i)) || link->state == LINK_STATE_FREE) continue;
        dial_process(links, link);
        dial_timers(links, link);
        if (link->state == LINK_STATE_UP) {
            grant_due(links, link);
            for (uint32_t j = 0; j < LINK_CLASS_COUNT; j++) channel_flush(links, link, (enum link_class)j);
            if (link->queues[LINK_CLASS_BULK].count || link->behind.count) bulk_begin(links, link);
            stall_review(links, link, look);
            if (look) guests_review(links, link);
            part_process(links, link);
        }
        if (link->state != LINK_STATE_FREE && link->closing) links_down(links, link, link->closing_reason, "");
        links_note_quiet(links, link);
    }
    turns_give(links);
    part_offer_unused(links);
    while (links->link_count && links->links[links->link_count - 1].state == LINK_STATE_FREE) links->link_count--;
    while (links->conn_count && links->conns[links->conn_count - 1].state == CONN_FREE) links->conn_count--;
    links->handle = NULL;
}

// ---- what the owner asks for ----

enum core_err links_dial(struct links *links, const struct core_id *id, struct slice addresses)
{
    return links_dial_by(links, id, addresses, NULL, 0, false);
}

enum core_err links_dial_by(struct links *links, const struct core_id *id, struct slice addresses,
                            const struct links_relay *relays, uint32_t count, bool before)
{
    struct dial_order order = {.relays = {.count = count, .before = before}};
    check(count <= LINKS_RELAYS_MAX);
    if ((addresses.size || !count) && address_list_decode(addresses, &order.addresses)) return CORE_ERR_MALFORMED;
    if (id_equal(id, &links->self.key->id)) return CORE_ERR_REFUSED;
    if (links->options.revoked && revocations_has(links->options.revoked, id)) return CORE_ERR_REFUSED;
    if (count) memcpy(order.relays.steps, relays, count * sizeof *relays);
    struct link *link = links_find(links, id);
    if (!link) return order_dial(links, id, &order);
    if (!link->parting.until_ms || link->redial) return CORE_ERR_EXISTS;
    if (!(link->redial = malloc(sizeof order))) return CORE_ERR_NO_MEMORY;
    *link->redial = order;
    // A member that doesn't answer the parting may be dead, and the dial must find that out.
    links_sooner(&link->parting.until_ms, links_clock_ms() + (uint64_t)links->options.dial_timeout_ms);
    return CORE_ERR_OK;
}

void links_hangup(struct links *links, const struct core_id *id)
{
    struct link *link = links_find(links, id);
    if (!link || link->closing) return;
    link->closing = true;
    link->closing_reason = LINK_HANGUP;
}

static enum core_err send_message(struct links *links, const struct core_id *id, const struct message *m,
                                  struct buffer *bulk, bool once, bool behind)
{
    check(message_info(m->type));
    struct link *link = links_find(links, id);
    if (!link || !link_is_usable(link)) return CORE_ERR_UNREACHABLE;
    if (!guests_allow(links, link, m->type, false)) return CORE_ERR_REFUSED;
    link->used_ms = links->now_ms;
    struct frame f;
    enum core_err err = frame_make(links, m, bulk, &f);
    if (err) return err;
    enum link_class class = links_class_of(m->type);
    f.behind = behind && class == LINK_CLASS_BULK;
    if (once && bulk_has(link, &f)) {
        frame_close(&f);
        return CORE_ERR_OK;
    }
    err = channel_send(links, link, class, &f);
    if (class == LINK_CLASS_BULK) bulk_begin(links, link);
    return err;
}

enum core_err links_send_buffer(struct links *links, const struct core_id *id, const struct message *m,
                                struct buffer *bulk)
{
    return send_message(links, id, m, bulk, m->type == MESSAGE_CHUNK, false);
}

enum core_err links_send_once(struct links *links, const struct core_id *id, const struct message *m,
                              struct buffer *bulk)
{
    return send_message(links, id, m, bulk, true, false);
}

enum core_err links_send_behind(struct links *links, const struct core_id *id, const struct message *m,
                                struct buffer *bulk)
{
    return send_message(links, id, m, bulk, true, true);
}

enum core_err links_send(struct links *links, const struct core_id *id, const struct message *m)
{
    return links_send_buffer(links, id, m, NULL);
}

void links_admit_open(struct links *links, bool open)
{
    links->admit_open = open && !links->options.excludes;
}

void links_bulk_hold(struct links *links, bool hold)
{
    links->hold = hold;
}

void links_ban(struct links *links, const struct core_id *id, uint64_t ms)
{
    uint8_t curve[IDENTITY_CURVE_SIZE];
    if (identity_curve_public(id, curve)) return;
    gate_ban(links->gate, curve, ms);
    struct link *link = links_find(links, id);
    if (!link) return;
    link->closing = true;
    link->closing_reason = LINK_BANNED;
}
