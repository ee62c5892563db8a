// Outgoing connections: a dial from its turn to the member's HELLO, and the channels that we dialled.
//
//   waiting -its turn (links_turns.c)-> relays that come first -> the race of its addresses (links_race.c) -> relays
//   waiting -PROBE_AFTER_MS-> the race as a probe -accepted-> waiting, or -lost-> relays
//
// A connection that has finished CURVE, or that goes through a relay, is the link's control channel, and has our HELLO.
// If it fails, the dial goes on with the next step.
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "mesh/links_internal.h"

enum { PROBE_AFTER_MS = 100 };

void channel_close_dealer(struct links *l, struct channel *channel)
{
    watch_remove_socket(l, channel->dealer);
    watch_remove_socket(l, channel->monitor);
    socket_close(channel->dealer, channel->monitor);
    channel->dealer = channel->monitor = NULL;
    channel->connecting = channel->connected = channel->secured = channel->ended = channel->blocked = false;
    channel->why = LINK_NONE;
}

bool channel_dial(struct links *l, struct link *link, struct channel *channel, const struct address *at)
{
    char name[32];
    snprintf(name, sizeof name, "monitor-%llu", (unsigned long long)++l->next_name);
    if (socket_dial(l->context, &l->sockets, at, link->curve, name, &channel->dealer, &channel->monitor)) return false;
    channel->conn = NO_CONN;
    channel->dialled_ms = l->now_ms;
    return watch_socket(l, link, channel->monitor, NEWS_CONNECTION);
}

// Leaves our HELLO in the channel's pipe: libzmq hands it over once CURVE has proved the other side.
static bool greet(struct links *l, struct link *link, uint32_t index)
{
    struct channel *channel = &link->channels[index];
    channel->state = CHANNEL_GREETING;
    return channel_greet(l, link, index) && watch_socket(l, link, channel->dealer, NEWS_MESSAGE);
}

static bool dial_channel(struct links *l, struct link *link, uint32_t index)
{
    return channel_dial(l, link, &link->channels[index], &link->at) && greet(l, link, index);
}

static void note_peer_host(struct link *link, const struct channel *channel)
{
    uint16_t port;
    if (!socket_peer(channel->fd, link->peer_host, sizeof link->peer_host, &port)) link->peer_host[0] = '\0';
}

void dial_report_address(struct links *l, struct link *link, enum link_reason reason, const char *text)
{
    if (link_reason_is_overload(reason)) link->overload = reason;
    links_emit(l, &(struct link_event){.kind = LINK_EVENT_ADDRESS_FAILED,
                                       .id = link->id,
                                       .reason = reason,
                                       .text = text,
                                       .address = link->address,
                                       .dialled_by_us = true});
}

// Takes the dial's next step. If there is none, uses the peer's own dial, if one is waiting, or ends.
static void dial_next(struct links *l, struct link *link, enum link_reason reason, const char *text)
{
    channel_close_dealer(l, &link->channels[CHANNEL_CONTROL]);
    link->channels[CHANNEL_CONTROL].state = CHANNEL_CLOSED;
    link->deadline_ms = 0;
    if (link->parked != NO_CONN && accept_parked(l, link)) return;
    if (link->relays.before && relay_dial(l, link)) return;
    if (race_start(link, false)) {
        link->relayed = false;
        link->way = (struct relay_origin){0};
        link->dialled_ms = l->now_ms;
        return;
    }
    if (relay_dial(l, link)) return;
    memory_note_end(l, &link->id, link->overload);
    links_down(l, link, link->overload ? link->overload : reason, text);
}

// A channel that we dialled came to its end: the next address while dialling, else the link's end.
static void channel_ended(struct links *l, struct link *link, enum link_reason reason, const char *text)
{
    if (link->state == LINK_STATE_UP) {
        links_down(l, link, reason, text);
        return;
    }
    dial_report_address(l, link, reason, text);
    dial_next(l, link, reason, text);
}

void dial_carried(struct links *l, struct link *link, uint16_t port)
{
    link->at = (struct address){.host = "127.0.0.1", .port = port};
    link->relayed = true;
    link->nonce = ++l->next_nonce;
    link->dialled_ms = l->now_ms;
    link->deadline_ms = l->now_ms + (uint64_t)l->options.dial_timeout_ms;
    if (!dial_channel(l, link, CHANNEL_CONTROL)) channel_ended(l, link, LINK_LIMIT, "");
}

void dial_failed(struct links *l, struct link *link, enum link_reason reason)
{
    channel_ended(l, link, reason, "");
}

// Without our HELLO, the other side goes on with its own dial, so ours can still give way.
static uint64_t parked_until_ms(const struct links *l, const struct link *link)
{
    const bool gives_way = link->parked != NO_CONN && race_runs(link);
    return gives_way ? link->dialled_ms + (uint64_t)l->options.dial_timeout_ms : 0;
}

static void follow_race(struct links *l, struct link *link, bool has_news)
{
    enum link_reason reason;
    const enum race_result result = race_step(l, link, has_news, &reason);
    if (result == RACE_LOST) {
        link->waiting = false;
        dial_next(l, link, reason, "");
    } else if (result == RACE_WON && !link->waiting) {
        note_peer_host(link, &link->channels[CHANNEL_CONTROL]);
        link->nonce = ++l->next_nonce;
        if (!greet(l, link, CHANNEL_CONTROL)) channel_ended(l, link, LINK_LIMIT, "");
    } else if (parked_until_ms(l, link) && l->now_ms >= parked_until_ms(l, link)) {
        (void)accept_parked(l, link);
    }
}

void dial_start(struct links *l, struct link *link)
{
    link->waiting = false;
    link->dialled_ms = l->now_ms;
    dial_next(l, link, LINK_NONE, "");
    if (race_runs(link)) follow_race(l, link, false);
}

bool dial_has_begun(const struct link *link)
{
    return !link->waiting && (race_has_sockets(link) || link->channels[CHANNEL_CONTROL].dealer);
}

// The addresses of a member that needs a relay say nothing about its life.
static uint64_t probe_ms(const struct link *link)
{
    return link->waiting && !link->probed && !link->relays.before ? link->asked_ms + PROBE_AFTER_MS : 0;
}

uint64_t dial_next_ms(const struct links *l, const struct link *link)
{
    uint64_t at = race_next_ms(l, link);
    links_sooner(&at, probe_ms(link));
    links_sooner(&at, parked_until_ms(l, link));
    if (link->waiting && link->paused_until_ms > l->now_ms) links_sooner(&at, link->paused_until_ms);
    return at;
}

void dial_bulk(struct links *l, struct link *link)
{
    link->deadline_ms = l->now_ms + (uint64_t)(l->options.dial_timeout_ms + l->options.hello_timeout_ms);
    if (dial_channel(l, link, CHANNEL_BULK)) return;
    channel_close_dealer(l, &link->channels[CHANNEL_BULK]);
    link->channels[CHANNEL_BULK].ended = l->more = true;
}

// libzmq's timers and the other side's end a connection as a refusal does, so only the time tells them apart.
static bool has_lasted(const struct links *l, const struct channel *channel, int limit_ms)
{
    enum { SLACK_MS = 50 };
    return l->now_ms + SLACK_MS >= channel->dialled_ms + (uint64_t)limit_ms;
}

void channel_read_monitor(struct links *l, struct channel *channel)
{
    struct socket_event e;
    while (socket_monitor_next(channel->monitor, &e)) {
        if (busy_is_answer(&e)) channel->why = LINK_BUSY;
        switch (e.event) {
        case ZMQ_EVENT_CONNECT_DELAYED: channel->connecting = true; break;
        case ZMQ_EVENT_CONNECTED:
            channel->connected = true;
            channel->fd = (int)e.value;
            break;
        case ZMQ_EVENT_HANDSHAKE_SUCCEEDED: channel->secured = true; break;
        case ZMQ_EVENT_HANDSHAKE_FAILED_AUTH:
            if (!channel->why) channel->why = LINK_TURNED_AWAY;
            break;
        case ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL:
            if (!channel->why) channel->why = LINK_HANDSHAKE;
            // If CURVE was done, libzmq may only stop reading, and never report DISCONNECTED.
            channel->ended |= channel->secured;
            break;
        case ZMQ_EVENT_CLOSED:  // the attempt to connect
            if (channel->connected) break;
            channel->ended = true;
            channel->why =
                has_lasted(l, channel, l->options.dial_timeout_ms) ? LINK_TIMED_OUT : LINK_REFUSED_CONNECTION;
            break;
        case ZMQ_EVENT_DISCONNECTED:
            channel->ended = true;
            if (channel->why) break;
            if (channel->state != CHANNEL_OPEN && has_lasted(l, channel, l->options.hello_timeout_ms))
                channel->why = LINK_NO_HELLO;
            else
                channel->why = channel->secured ? LINK_CLOSED : LINK_HANDSHAKE;
            break;
        default: break;
        }
    }
}

// A relayed connection is accepted by this peer's own thread: only CURVE shows that the member lives.
static void follow_connection(struct links *l, struct link *link, struct channel *channel)
{
    const struct channel before = *channel;
    channel_read_monitor(l, channel);
    if (channel->connected && !before.connected) note_peer_host(link, channel);
    if (channel->secured && !before.secured && link->state == LINK_STATE_DIALLING)
        link->deadline_ms = l->now_ms + (uint64_t)l->options.hello_timeout_ms;
}

// First message of a channel: HELLO, or REFUSED with a reason.
static void receive_greeting(struct links *l, struct link *link, uint32_t index, struct socket_message *raw)
{
    struct message m;
    const struct slice head = raw->count == 1 ? socket_part(raw, 0) : (struct slice){0};
    const enum core_err err = wire_decode(&head, 1, &l->options.charter->id, &m);
    if (!err && m.type == MESSAGE_REFUSED) {
        char text[REFUSAL_TEXT];
        enum link_reason reason = links_refusal_read(&m, text);
        channel_ended(l, link, reason, text);
        return;
    }
    enum link_reason reason = links_reason_of_greeting(err, head);
    struct certificate certificate;
    if (!err && m.type != MESSAGE_HELLO) reason = LINK_NOT_ALLOWED;
    if (!reason) reason = hello_verify(&l->self, &m, link->curve, l->options.revoked, links_clock_s(), &certificate);
    if (!reason && (!id_equal(&certificate.key, &link->id) || m.hello.channel != index)) reason = LINK_WRONG_KEY;
    if (!reason && certificate.roles & ROLE_GUEST) reason = LINK_NOT_ALLOWED;  // nobody dials a guest
    if (reason) {
        struct message no;  // for the peer, the link is up, and would close without a reason
        links_refusal(reason, &no);
        (void)!channel_say(l, link, index, &no);
        links_refuse(l, reason, link->curve, link->address);
        channel_ended(l, link, reason, "");
        return;
    }
    link->channels[index].state = CHANNEL_OPEN;
    if (index == CHANNEL_BULK) {
        links_bulk_opened(l, link);
        return;
    }
    gate_know(l->gate, link->curve, NULL);
    if (link->parked != NO_CONN) {  // the crossing connection: ours stays
        conn_shun(l, &l->conns[link->parked], 0);
        link->parked = NO_CONN;
    }
    links_up(l, link, &m, &certificate);
}

static void process_channel(struct links *l, struct link *link, uint32_t index, uint8_t news)
{
    struct channel *channel = &link->channels[index];
    void *dealer = channel->dealer;
    if (news & NEWS_CONNECTION) follow_connection(l, link, channel);
    struct socket_message raw;
    for (uint32_t i = 0; i < MESSAGES_A_CALL; i++) {
        if (!socket_receive(dealer, &raw)) {
            if (channel->ended) channel_ended(l, link, channel->why, "");
            return;
        }
        if (channel->state == CHANNEL_OPEN)
            links_receive(l, link, index, &raw, 0);
        else
            receive_greeting(l, link, index, &raw);
        socket_message_close(&raw);
        if (channel->dealer != dealer) return;  // the channel ended, and perhaps another began
    }
    link->news |= NEWS_MESSAGE;
}

void dial_process(struct links *l, struct link *link)
{
    const uint8_t news = watch_has_news(link) ? link->news : 0;
    link->news = 0;
    if (probe_ms(link) && l->now_ms >= probe_ms(link)) {
        link->probed = true;
        (void)race_start(link, true);
    }
    if (race_runs(link)) {
        follow_race(l, link, news);
        return;
    }
    if (link->state == LINK_STATE_DIALLING && link->relays.waits && !relay_dial(l, link))
        dial_next(l, link, LINK_REFUSED_CONNECTION, "");
    for (uint32_t i = 0; i < CHANNEL_COUNT; i++) {
        if (link->state == LINK_STATE_FREE) return;
        if (link->channels[i].dealer && news)
            process_channel(l, link, i, news);
        else if (!link->channels[i].dealer && link->channels[i].ended)
            channel_ended(l, link, LINK_LIMIT, "");
    }
}

void dial_timers(struct links *l, struct link *link)
{
    if (link->state == LINK_STATE_FREE || link->deadline_ms == 0 || l->now_ms < link->deadline_ms) return;
    const struct channel *channel = &link->channels[link->state == LINK_STATE_UP ? CHANNEL_BULK : CHANNEL_CONTROL];
    channel_ended(l, link, channel->secured ? LINK_NO_HELLO : LINK_TIMED_OUT, "");
}
