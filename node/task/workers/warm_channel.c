// Channels of warm workers at both ends: their messages, frames and ends (warm.h).
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "gossip/gossip.h"
#include "node/control/control_server.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/task/tasks.h"
#include "node/task/workers/warm_calls.h"
#include "node/task/workers/warm_keeper.h"
#include "node/task/workers/warm_routes.h"
#include "node/task/workers/warm_worker.h"

enum {
    EVENTS = 64,
    NOTICE_HEAD = WARM_HEAD + 5,
    ENDING_MS = 600000,  // for a program to read the last frames
};

static bool is_self(const struct tasks *all, const struct core_id *id)
{
    return id_equal(id, &all->self->key.id);
}

bool warm_is_alive(const struct tasks *all, const struct core_id *member)
{
    struct gossip_member m;
    return is_self(all, member) ||
           (gossip_member_find(peer_gossip(all->protocol->peer), member, &m) && m.state == GOSSIP_ALIVE);
}

// ---- sending ----

struct warm_letter *warm_letter_new(const struct message *m)
{
    const struct slice folders = m->type == MESSAGE_WORKER_OPEN ? m->worker_open.folders : (struct slice){0};
    struct warm_letter *l = malloc(sizeof *l + m->bulk.size + folders.size);
    if (!l) return NULL;
    *l = (struct warm_letter){.message = *m};
    if (m->bulk.size) l->message.bulk.data = memcpy(l->bytes, m->bulk.data, m->bulk.size);
    if (folders.size) l->message.worker_open.folders.data = memcpy(l->bytes + m->bulk.size, folders.data, folders.size);
    return l;
}

bool warm_send(struct tasks *all, const struct core_id *to, const struct message *m)
{
    struct warm *w = &all->warm;
    if (!is_self(all, to)) return links_send(all->network->links, to, m) == CORE_ERR_OK;
    struct warm_letter *l = warm_letter_new(m);
    if (!l) return false;
    *(w->own ? &w->latest->next : &w->own) = l;
    w->latest = l;
    return true;
}

static bool send_state(const struct warm_channel *c, enum warm_state state, uint32_t value, const char *text)
{
    struct message m = {.type = MESSAGE_WORKER_STATE, .bulk = {(const uint8_t *)text, strlen(text)}};
    m.worker_state = (struct message_worker_state){c->number, c->asks, state, value};
    return warm_send(c->all, &c->peer, &m);
}

static void lose(struct warm_channel *c, const char *why)
{
    warm_channel_end(c, WARM_LOST, 0, why);
    if (!c->asks) warm_stream_close(&c->stream);  // no frame may follow a gap
}

void warm_channel_say(struct warm_channel *c, enum warm_state state, uint32_t value)
{
    const char *text = c->role->say ? c->role->say(c, state == WARM_STARTED) : "";
    if (!send_state(c, state, value, text)) lose(c, "the link's queue is full");
}

static void send_data(struct warm_channel *c, struct slice frames)
{
    struct message m = {.type = MESSAGE_WORKER_DATA, .bulk = frames};
    const uint32_t granted = c->stream.owed - MIN(c->stream.owed, c->pace.ungranted);
    m.worker_data = (struct message_worker_data){c->number, c->asks, ++c->sent, granted};
    c->stream.owed -= granted;
    if (!warm_send(c->all, &c->peer, &m)) lose(c, "the link's queue is full");
}

// ---- a channel's life ----

struct warm_channel *warm_channel_add(struct tasks *all, const struct core_id *peer, uint64_t number, bool asks,
                                      const struct warm_role *role)
{
    struct warm *w = &all->warm;
    const uint32_t usual =
        (asks ? WARM_ASKED_MAX : WARM_CHANNELS_MAX) * all->control->pools[SESSION_PROGRAMS].most / CONTROL_PROGRAMS_MAX;
    const uint32_t by_slots = WARM_CHANNELS_PER_SLOT * tasks_slots(all), most = usual > by_slots ? usual : by_slots;
    uint32_t count = 0;
    for (const struct warm_channel *c = w->first; c; c = c->next) count += c->asks == asks;
    if (count >= most) {
        runtime_refused(all->rt, most, asks ? "warm workers of this machine's programs" : "requests for warm workers",
                        "run fewer Python programs at a time");
        return NULL;
    }
    if (w->ready <= 0) w->ready = epoll_create1(EPOLL_CLOEXEC);
    struct warm_channel *c = w->ready > 0 ? calloc(1, sizeof *c + role->size) : NULL;
    if (!c) return NULL;
    *c = (struct warm_channel){.next = w->first,
                               .all = all,
                               .peer = *peer,
                               .number = number,
                               .asks = asks,
                               .role = role,
                               .phase = asks ? CHANNEL_DIALLING : CHANNEL_WAITING,
                               .stream = warm_stream_new(w->ready, c),
                               .since_ms = all->rt->now_ms,
                               .steer = {-1, -1},
                               .listener = -1,
                               .memory = -1};
    if (role->window) c->stream.window = c->stream.credit = role->window;
    if (role->is_of_loop) c->stream.also = asks ? WARM_ROSTER : WARM_ROUTED;
    if (role->is_lossy) c->stream.also = WARM_ROUTED;
    w->first = c;
    return c;
}

// Has it a process, which takes turns?
static bool takes_turns(const struct warm_channel *c)
{
    return c->phase == CHANNEL_RUNNING && !c->asks && c->role->takes_calls;
}

// A notice takes nothing of the window. False: the program has ended.
static bool notify(struct warm_channel *c, enum warm_state state, uint32_t value, const char *text)
{
    uint8_t bytes[NOTICE_HEAD + WARM_TEXT];
    const size_t size = strlen(text);
    struct writer w = writer_over(bytes, NOTICE_HEAD);
    write_u32(&w, (uint32_t)(NOTICE_HEAD - WARM_HEAD + size));
    write_u8(&w, WARM_NOTICE);
    write_u8(&w, (uint8_t)state);
    write_u32(&w, value);
    memcpy(bytes + NOTICE_HEAD, text, size + 1);
    const bool written = !warm_stream_write(&c->stream, (struct slice){bytes, NOTICE_HEAD + size});
    c->stream.owed = 0;
    return written;
}

void warm_channel_end(struct warm_channel *c, enum warm_state end, uint32_t value, const char *text)
{
    if (c->phase == CHANNEL_ENDING) return;
    c->tells = c->phase != CHANNEL_DIALLING && !c->is_local;
    c->phase = CHANNEL_ENDING;
    c->since_ms = c->all->rt->now_ms;
    c->end = end;
    c->value = value;
    snprintf(c->text, sizeof c->text, "%s", text);
    if (!c->asks) {
        c->role->kill(c);
        return;
    }
    if (c->role->asker_ended) c->role->asker_ended(c);
    if (end == WARM_CLOSED || !notify(c, end, value, c->text)) warm_stream_close(&c->stream);
}

// The other end knows it, or can't be told.
static void end_silently(struct warm_channel *c, enum warm_state end, uint32_t value, const char *text)
{
    warm_channel_end(c, end, value, text);
    c->tells = false;
    if (!c->asks) warm_stream_close(&c->stream);
}

static void stream_failed(struct warm_channel *c, enum core_err err)
{
    if (c->asks)
        warm_channel_end(c, WARM_CLOSED, 0, "");
    else
        warm_worker_reject(c, err == CORE_ERR_MALFORMED ? "it wrote invalid frames" : core_error_text(err));
    warm_stream_close(&c->stream);
}

// ---- frames ----

static bool reads(const struct warm_channel *c)
{
    return c->phase == CHANNEL_RUNNING && c->all->rt->now_ms >= c->hold_ms && !warm_routes_are_full(c);
}

// Takes the rosters and notes among a program's frames.
static enum core_err hear_program(struct warm_channel *c, struct slice frames)
{
    enum core_err err = CORE_ERR_OK;
    while (c->role->is_of_loop && frames.size && !err) {
        enum warm_frame_kind kind;
        const struct slice bytes = warm_frames_next(&frames, &kind);
        if (kind == WARM_ROSTER && !c->asks) err = warm_routes_roster(c, bytes);
        if (kind == WARM_NOTE) warm_calls_noted(c, bytes);
        if (kind == WARM_NOTE) warm_holder_audited(c, bytes);
    }
    return err;
}

static void send_frames(struct warm_channel *c, const struct warm_frames *frames)
{
    if (c->is_local)
        warm_worker_received(c, frames->bytes);
    else
        send_data(c, frames->bytes);
    if (c->stream.in < 0) return;  // that has failed, and the frames may be gone
    if (c->asks && (frames->lasts || frames->in_call)) c->open += frames->lasts, c->in_call = frames->in_call;
    if (c->asks) (void)hear_program(c, frames->bytes);
    if (c->role->holds_arrays && !c->asks) warm_holder_heard(c, frames->bytes);
    if (takes_turns(c) && !c->is_local) warm_lender_answered(c, frames);
}

// Afterwards `unsent` is empty, or the credit is less than a frame.
static void send_unsent(struct warm_channel *c)
{
    struct warm_stream *s = &c->stream;
    while (s->unsent.size) {
        const struct warm_frames frames = warm_queue_frames(&s->unsent, MIN(s->credit, WARM_READ_MAX));
        if (!frames.bytes.size) return;
        s->credit -= (uint32_t)frames.bytes.size;
        send_frames(c, &frames);
        if (s->in >= 0) warm_queue_take(&s->unsent, frames.bytes.size);
    }
}

// The frames of a worker with routes go to other ranks, or wait for credit.
static enum core_err sort_frames(struct warm_channel *c, struct slice frames)
{
    const enum core_err err = warm_routes_forward(c, &frames);
    if (err || c->stream.in < 0) return err;
    if (!warm_queue_add(&c->stream.unsent, frames)) return CORE_ERR_NO_MEMORY;
    send_unsent(c);
    return CORE_ERR_OK;
}

// Sends what can be read at once.
static enum core_err pass_on(struct warm_channel *c)
{
    struct warm_frames frames;
    enum core_err err = warm_stream_read(&c->stream, &frames);
    if (!err && frames.bytes.size && c->stream.also == WARM_ROUTED)
        err = sort_frames(c, frames.bytes);
    else if (!err && frames.bytes.size)
        send_frames(c, &frames);
    if (err && err != CORE_ERR_WOULD_BLOCK) stream_failed(c, err);
    return err;
}

static void deliver(struct warm_channel *c, struct slice frames)
{
    const enum core_err err = warm_stream_write(&c->stream, frames);
    const uint32_t due = c->pace.is_on ? c->pace.ungranted + WARM_FRAME_MAX : WARM_READ_MAX;
    if (err)
        stream_failed(c, err);
    else if (c->phase == CHANNEL_RUNNING && !c->is_local && c->stream.owed >= due)
        send_data(c, (struct slice){0});
}

void warm_channel_route(struct warm_channel *c, struct slice frames)
{
    if (c->phase != CHANNEL_RUNNING) return;
    c->stream.routed += frames.size;
    deliver(c, frames);
    warm_stream_watch(&c->stream, reads(c));
}

void warm_ready(struct tasks *all)
{
    struct epoll_event events[EVENTS];
    const int count = epoll_wait(all->warm.ready, events, EVENTS, 0);
    for (int i = 0; i < count; i++) {
        struct warm_channel *c = events[i].data.ptr;
        if (c->stream.in >= 0 && events[i].events & (EPOLLHUP | EPOLLERR)) stream_failed(c, CORE_ERR_TRUNCATED);
        if (c->stream.in >= 0 && events[i].events & EPOLLOUT) deliver(c, (struct slice){0});
        if (c->stream.in >= 0 && events[i].events & EPOLLIN && reads(c)) (void)pass_on(c);
    }
}

// ---- messages ----

static struct warm_channel *find(struct tasks *all, const struct core_id *peer, uint64_t number, bool asks)
{
    struct warm_channel *c = all->warm.first;
    while (c && (c->is_local || c->number != number || c->asks != asks || !id_equal(&c->peer, peer))) c = c->next;
    return c;
}

// Each direction keeps room for the bytes after which its receiver acknowledges, and for a frame. Else it would stall.
static void pace(struct warm_channel *c, const struct message *m)
{
    struct gossip_member member;
    const bool is_measured =
        gossip_member_find(peer_gossip(c->all->protocol->peer), &c->peer, &member) && member.rtt_us;
    if (is_measured && (!c->pace.round_trip_us || member.rtt_us < c->pace.round_trip_us))
        c->pace.round_trip_us = member.rtt_us;
    const uint64_t round_trip_ms = c->pace.round_trip_us / 1000, now_ms = c->all->rt->now_ms;
    const uint64_t sent = warm_pace_count(&c->pace.sent, m->worker_data.written, round_trip_ms, now_ms);
    const uint64_t received = warm_pace_count(&c->pace.received, m->bulk.size, round_trip_ms, now_ms);
    const uint32_t window = c->stream.window;
    c->stream.unused = window - (uint32_t)MIN(WARM_READ_MAX + WARM_FRAME_MAX + sent, window);
    c->pace.ungranted = window - (uint32_t)MIN(2 * WARM_FRAME_MAX + received, window);
}

static enum core_err take_data(struct warm_channel *c, const struct message *m)
{
    struct warm_stream *s = &c->stream;
    struct warm_frames frames;
    if (s->in < 0 || (c->asks && c->phase == CHANNEL_ENDING)) return CORE_ERR_OK;
    if (c->phase < CHANNEL_RUNNING || m->worker_data.serial != ++c->received) {
        lose(c, "a message was lost");
        return CORE_ERR_OK;
    }
    if (!warm_frames_find_also(m->bulk, s->also == WARM_ROUTED ? WARM_ROSTER : WARM_NOTE, &frames) ||
        frames.bytes.size != m->bulk.size || m->worker_data.written > s->window - s->credit ||
        s->pending.size - s->routed + s->owed + m->bulk.size > s->window) {
        lose(c, "the member broke the channel's rules");
        return CORE_ERR_MALFORMED;
    }
    s->credit += (uint32_t)m->worker_data.written;
    if (c->pace.is_on) pace(c, m);
    send_unsent(c);
    if (c->phase == CHANNEL_ENDING || !m->bulk.size) return CORE_ERR_OK;
    const enum core_err err = c->asks ? CORE_ERR_OK : hear_program(c, m->bulk);
    if (err) {  // the asker's peer doesn't read rosters, so it isn't to blame
        lose(c, err == CORE_ERR_MALFORMED ? "its program sent an invalid roster" : "has no memory for a roster");
        return CORE_ERR_OK;
    }
    if (c->role->takes_calls && c->asks) warm_calls_answered(c, frames.lasts);
    if (takes_turns(c)) warm_lender_called(c, &frames);
    deliver(c, m->bulk);
    return CORE_ERR_OK;
}

static enum core_err take_state(struct warm_channel *c, const struct message *m)
{
    const uint64_t state = m->worker_state.state;
    uint32_t value = m->worker_state.value < UINT32_MAX ? (uint32_t)m->worker_state.value : UINT32_MAX;
    char text[WARM_TEXT];
    snprintf(text, sizeof text, "%.*s", (int)m->bulk.size, m->bulk.size ? (const char *)m->bulk.data : "");
    if (state > WARM_STARTED) {
        const bool known = c->asks ? state < WARM_CLOSED : state == WARM_CLOSED;
        end_silently(c, known ? (enum warm_state)state : WARM_LOST, value, text);
        return CORE_ERR_OK;
    }
    if (c->phase == CHANNEL_ENDING) return CORE_ERR_OK;
    if (!state || !c->asks || c->phase != CHANNEL_WAITING || (state == WARM_WAITS && c->waits))
        return CORE_ERR_MALFORMED;
    c->waits = true;
    if (state == WARM_STARTED) c->phase = CHANNEL_RUNNING;
    const char *notice = c->role->hear ? c->role->hear(c, text, &value) : "";
    if (!notify(c, (enum warm_state)state, value, notice)) stream_failed(c, CORE_ERR_IO);
    return CORE_ERR_OK;
}

enum core_err warm_message(struct tasks *all, const struct core_id *from, const struct message *m)
{
    if (m->type == MESSAGE_WORKER_ROUTED) return warm_routes_message(all, from, m);
    if (m->type == MESSAGE_WORKER_OPEN)
        return find(all, from, m->worker_open.number, false) ? CORE_ERR_MALFORMED : warm_lender_open(all, from, m);
    const bool data = m->type == MESSAGE_WORKER_DATA;
    struct warm_channel *c = data ? find(all, from, m->worker_data.number, !m->worker_data.asks)
                                  : find(all, from, m->worker_state.number, !m->worker_state.asks);
    const enum core_err err = !c ? CORE_ERR_OK : data ? take_data(c, m) : take_state(c, m);
    if (!data && m->worker_state.asks && m->worker_state.state == WARM_CLOSED) warm_keeper_release(all, from, m->bulk);
    return err;
}

void warm_gone(struct tasks *all, const struct core_id *peer)
{
    for (struct warm_channel *c = all->warm.first; c; c = c->next) {
        if (c->is_local || c->phase == CHANNEL_DIALLING || !id_equal(&c->peer, peer)) continue;
        const bool is_pinned = links_is_pinned(all->network->links, peer);
        if (is_pinned && c->role->sits_out_drops) continue;
        if (links_is_up(all->network->links, peer))
            lose(c, is_pinned ? "the link to it has stalled" : "a message was lost");
        else
            end_silently(c, WARM_LOST, 0, "the link to it ended");
    }
    warm_routes_gone(all, peer);
}

// ---- timers ----

// Takes the steps that an ending channel can take. True: it is over.
static bool wind_up(struct warm_channel *c)
{
    struct warm_stream *s = &c->stream;
    if (c->runs) return false;
    if (c->role->is_lossy) warm_stream_close(s);  // Nobody waits for its last packets.
    while (!c->asks && s->in >= 0 && s->credit >= WARM_FRAME_MAX)
        if (pass_on(c)) warm_stream_close(s);
    if ((c->asks && !s->pending.size) || c->all->rt->now_ms >= c->since_ms + ENDING_MS) warm_stream_close(s);
    if (c->tells && (c->asks || s->in < 0)) c->tells = !send_state(c, c->end, c->value, c->text);
    const struct warm_user *user = c->user;
    c->user = NULL;
    if (user) user->ended(c);
    return !c->tells && s->in < 0 && !c->part;
}

static void channel_free(struct warm_channel *c)
{
    warm_stream_close(&c->stream);
    warm_routes_free(c);
    if (c->role->release) c->role->release(c);
    const int opened[] = {c->steer[0], c->steer[1], c->listener, c->memory};
    for (size_t i = 0; i < sizeof opened / sizeof *opened; i++)
        if (opened[i] >= 0) close(opened[i]);
    if (c->folder[0] && !c->all->stopping) tasks_clear(c->all, c->folder);
    free(c->program.data);
    free(c->answer.data);
    free(c->order);
    free(c);
}

static void take_own_messages(struct tasks *all)
{
    for (struct warm_letter *l; (l = all->warm.own); free(l)) {
        all->warm.own = l->next;
        (void)!warm_message(all, &all->self->key.id, &l->message);
    }
}

void warm_tick(struct tasks *all)
{
    take_own_messages(all);
    for (struct warm_channel *c = all->warm.first, *next; c; c = next) {
        next = c->next;
        if (c->phase == CHANNEL_DIALLING) warm_asker_dial(c);
        if (takes_turns(c)) warm_lender_tick(c);
        warm_routes_tick(c);
        if (c->phase != CHANNEL_ENDING || !wind_up(c)) {
            warm_stream_watch(&c->stream, reads(c));
            continue;
        }
        struct warm_channel **at = &all->warm.first;  // a callback may have added others in front
        while (*at != c) at = &(*at)->next;
        *at = next;
        channel_free(c);
    }
}

uint64_t warm_next_ms(const struct tasks *all)
{
    uint64_t next_ms = all->warm.own ? 0 : UINT64_MAX;
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        const uint64_t due_ms = takes_turns(c) ? warm_lender_next_ms(c) : UINT64_MAX;
        if (due_ms < next_ms) next_ms = due_ms;
        next_ms = MIN(next_ms, warm_routes_next_ms(c));
        if (c->phase == CHANNEL_ENDING && !c->runs && c->user) return 0;
    }
    return next_ms;
}

void warm_second(struct tasks *all)
{
    for (const struct warm_channel *c = all->warm.first; c; c = c->next) {
        struct node_link *link = c->is_local ? NULL : node_link_find(all->network, &c->peer);
        if (link) link->kept_ms = all->rt->now_ms;  // a link that gossip doesn't need closes when it seems idle
    }
    warm_lender_review(all, false);
    warm_calls_second(all);
    warm_routes_second(all);
    warm_keepers_second(all);
    warm_deposits_second(all);
}

void warm_stop(struct tasks *all)
{
    for (struct warm_channel *c = all->warm.first; c; c = c->next)
        warm_channel_end(c, c->asks ? WARM_LOST : WARM_WITHDRAWN, 0, "the peer stops");
    for (struct warm_channel *c = all->warm.first; c; c = c->next)
        if (c->thread.started) worker_stop(&c->thread);
    warm_keepers_stop(all);
}

void warm_close(struct tasks *all)
{
    struct warm *w = &all->warm;
    for (struct warm_channel *c; (c = w->first); channel_free(c)) w->first = c->next;
    for (struct warm_letter *l; (l = w->own); free(l)) w->own = l->next;
    warm_calls_close(all);
    warm_keepers_close(all);
    warm_deposits_close(all);
    if (w->ready > 0) close(w->ready);
    w->ready = 0;
}
