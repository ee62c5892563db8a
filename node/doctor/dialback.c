#include "node/doctor/dialback.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "core/bytes.h"
#include "core/check.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { TICK_MS = 25, GREETING_SIZE = 10, TELL_BYTES = 1536, ASKS_A_SECOND = 4 };

const char *dialback_result_text(enum dialback_result r)
{
    switch (r) {
    case DIALBACK_NOT_TRIED: return "not tried";
    case DIALBACK_ANSWERS: return "a peer answers";
    case DIALBACK_REFUSED: return "connection refused or no route";
    case DIALBACK_SILENT: return "timed out";
    case DIALBACK_OTHER: return "something else answers there";
    case DIALBACK_RESULTS: break;
    }
    return "unknown";
}

// ---- one dial, for this peer's owner ----

struct dialback_try {
    struct address address;
    int fd;  // -1: done
    bool connected;
    enum dialback_result result;
};

// Names aren't looked up, since that would block.
static void try_start(struct dialback_try *t)
{
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, *found = NULL;
    char port[8];
    t->fd = -1;
    t->result = DIALBACK_NOT_TRIED;
    snprintf(port, sizeof port, "%u", t->address.port);
    if (getaddrinfo(t->address.host, port, &hints, &found)) return;
    t->fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    t->result = DIALBACK_SILENT;
    bool failed = t->fd < 0 || (connect(t->fd, found->ai_addr, found->ai_addrlen) && errno != EINPROGRESS);
    freeaddrinfo(found);
    if (!failed) return;
    t->result = DIALBACK_REFUSED;
    if (t->fd >= 0) close(t->fd);
    t->fd = -1;
}

static void try_end(struct dialback_try *t, enum dialback_result result)
{
    if (t->fd >= 0) close(t->fd);
    t->fd = -1;
    t->result = result;
}

// The first bytes that a ZMTP peer sends without being asked: ff, eight bytes, 7f (RFC 23).
static void try_read(struct dialback_try *t)
{
    uint8_t greeting[GREETING_SIZE];
    ssize_t got = recv(t->fd, greeting, sizeof greeting, MSG_PEEK | MSG_DONTWAIT);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (got > 0 && got < GREETING_SIZE && greeting[0] == 0xff) return;  // the rest will arrive
    bool peer = got == GREETING_SIZE && greeting[0] == 0xff && greeting[GREETING_SIZE - 1] == 0x7f;
    try_end(t, peer ? DIALBACK_ANSWERS : DIALBACK_OTHER);
}

static void try_step(struct dialback_try *t)
{
    struct pollfd p = {.fd = t->fd, .events = t->connected ? POLLIN : POLLOUT};
    if (t->fd < 0 || poll(&p, 1, 0) <= 0) return;
    if (!t->connected) {
        int failed = 0;
        socklen_t size = sizeof failed;
        if (getsockopt(t->fd, SOL_SOCKET, SO_ERROR, &failed, &size) || failed) {
            try_end(t, failed == ETIMEDOUT ? DIALBACK_SILENT : DIALBACK_REFUSED);
            return;
        }
        t->connected = true;
    }
    try_read(t);
}

// A connection without data belongs to another program, or to a peer whose loop is blocked: it counts as silent.
enum dialback_result dialback_try_now(const struct address *a, int timeout_ms)
{
    struct dialback_try t = {.address = *a};
    uint64_t end_ms = node_clock_ms() + (uint64_t)timeout_ms;
    try_start(&t);
    while (t.fd >= 0 && node_clock_ms() < end_ms) {
        struct pollfd p = {.fd = t.fd, .events = t.connected ? POLLIN : POLLOUT};
        if (poll(&p, 1, TICK_MS) > 0) try_step(&t);
    }
    if (t.fd >= 0) try_end(&t, DIALBACK_SILENT);
    return t.result;
}

// ---- answering requests ----

static uint64_t wall_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static void send_check_result(struct dialback *d, const struct core_id *to, uint64_t nonce, bool last,
                              struct slice reached)
{
    struct message m = {.type = MESSAGE_CHECK_TELL};
    m.check_tell = (struct message_check_tell){.nonce = nonce, .clock_ms = wall_ms(), .last = last, .reached = reached};
    send_queue_send(d->network, to, &m);
}

static void tell_results(struct dialback *d, struct dialback_ask *ask)
{
    uint8_t bytes[TELL_BYTES];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i < ask->addresses.count; i++) {
        char text[ADDRESS_TEXT_MAX];
        const enum key_probe_state state = ask->probes[i].state;
        key_probe_end(&ask->probes[i]);
        address_format(&ask->addresses.items[i], text);
        write_u8(&w, state == KEY_PROBE_NOT_TRIED ? DIALBACK_NOT_TRIED
                     : state == KEY_PROBE_PROVEN  ? DIALBACK_ANSWERS
                                                  : DIALBACK_SILENT);
        write_slice(&w, (struct slice){(const uint8_t *)text, strlen(text)});
    }
    send_check_result(d, &ask->from, ask->nonce, true, (struct slice){bytes, w.overflowed ? 0 : w.size});
    ask->used = false;
    check(d->open > 0);
    d->open--;
}

static struct dialback_ask *free_ask(struct dialback *d)
{
    for (int i = 0; i < DIALBACK_ASKS; i++)
        if (!d->asks[i].used) return &d->asks[i];
    return NULL;
}

void dialback_asked(struct dialback *d, const struct core_id *from, uint64_t nonce)
{
    struct node_link *link = node_link_find(d->network, from);
    if (!link || !node_answer_due(&link->check, d->rt->now_ms, ASKS_A_SECOND)) return;
    send_check_result(d, from, nonce, false, (struct slice){0});
    struct gossip_member m;
    struct address_list addresses;
    struct dialback_ask *ask = free_ask(d);
    if (!ask || !gossip_member_find(peer_gossip(d->protocol->peer), from, &m)) return;
    if (m.addresses.size == 0 || address_list_decode(m.addresses, &addresses)) return;
    *ask = (struct dialback_ask){
        .from = *from, .nonce = nonce, .began_ms = d->rt->now_ms, .addresses = addresses, .used = true};
    d->open++;
    bool here = hash_equal(&m.host, &d->self->host);
    for (uint32_t i = 0; i < addresses.count; i++)
        if (here || !address_is_loopback(&addresses.items[i]))
            key_probe_start(&ask->probes[i], &addresses.items[i], from);
}

void dialback_tick(struct dialback *d)
{
    for (int i = 0; d->open && i < DIALBACK_ASKS; i++) {
        struct dialback_ask *ask = &d->asks[i];
        if (!ask->used) continue;
        bool all_answer = true;
        for (struct key_probe *p = ask->probes; p < ask->probes + ask->addresses.count; p++) {
            key_probe_step(p);
            all_answer &= p->state == KEY_PROBE_PROVEN || p->state == KEY_PROBE_NOT_TRIED;
        }
        if (all_answer || d->rt->now_ms >= ask->began_ms + DIALBACK_MS) tell_results(d, ask);
    }
}

int dialback_wait_ms(const struct dialback *d, int otherwise_ms)
{
    return d->open && otherwise_ms > TICK_MS ? TICK_MS : otherwise_ms;
}

void dialback_close(struct dialback *d)
{
    for (int i = 0; i < DIALBACK_ASKS; i++)
        for (uint32_t k = 0; d->asks[i].used && k < d->asks[i].addresses.count; k++)
            key_probe_end(&d->asks[i].probes[k]);
}
