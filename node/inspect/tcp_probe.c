#include "node/inspect/tcp_probe.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/clock.h"
#include "node/inspect/tcp_sockets.h"
#include "node/net/key_probe.h"

enum {
    CONNECT_MS = 3500,  // three SYNs
    GREETING_MS = 3000,
    PROOF_MS = CONNECT_MS + 1000,
    ACK_MS = 800,  // beyond four round trips: TCP has sent it three times
    STEP_MS = 20,
    PACKET_LEAST = 576,
    PACKET_MOST = 9000,
    GREETING_SIZE = 64,
};

struct connection {
    int fd;
    uint32_t headers, most;  // bytes of a packet that aren't data; the largest packet
    uint64_t rtt_ms;
};

static bool await(int fd, short events, uint64_t wait_ms, const atomic_bool *stop)
{
    for (const uint64_t end_ms = node_clock_ms() + wait_ms; !atomic_load(stop);) {
        const bool late = node_clock_ms() >= end_ms;
        if (poll(&(struct pollfd){.fd = fd, .events = events}, 1, late ? 0 : 5 * STEP_MS) > 0) return true;
        if (late) break;
    }
    return false;
}

// SILENT: there is a connection. Whatever the result, the caller closes `c->fd` unless that is -1.
static enum probe_result connect_to(struct connection *c, const struct address *a, const atomic_bool *stop)
{
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, *found = NULL;
    struct tcp_info info;
    char port[8];
    int failed = 0;
    *c = (struct connection){.fd = -1};
    snprintf(port, sizeof port, "%u", a->port);
    if (getaddrinfo(a->host, port, &hints, &found)) return PROBE_NOT_TRIED;
    c->fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    failed = c->fd < 0 || (connect(c->fd, found->ai_addr, found->ai_addrlen) && errno != EINPROGRESS);
    freeaddrinfo(found);
    if (failed) return PROBE_REFUSED;
    if (!await(c->fd, POLLOUT, CONNECT_MS, stop)) return PROBE_TIMED_OUT;
    if (getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &failed, &(socklen_t){sizeof failed}) || failed ||
        getsockopt(c->fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}))
        return failed == ECONNREFUSED ? PROBE_REFUSED : PROBE_TIMED_OUT;
    c->rtt_ms = info.tcpi_rtt / 1000;
    c->headers = (a->v6 ? 60u : 40u) + (info.tcpi_options & TCPI_OPT_TIMESTAMPS ? 12u : 0u);
    c->most = info.tcpi_snd_mss + c->headers < PACKET_MOST ? info.tcpi_snd_mss + c->headers : PACKET_MOST;
    return PROBE_SILENT;
}

// As connect_to, and waits for the program's first byte.
static enum probe_result greet(struct connection *c, const struct address *a, const atomic_bool *stop)
{
    const enum probe_result result = connect_to(c, a, stop);
    uint8_t first;
    if (result != PROBE_SILENT) return result;
    if (!await(c->fd, POLLIN, GREETING_MS + 4 * c->rtt_ms, stop)) return PROBE_SILENT;
    return recv(c->fd, &first, 1, 0) == 1 && first == 0xff ? PROBE_ANSWERS : PROBE_REFUSED;
}

// A greeting of ZMTP 3.1 with CURVE (RFC 37), and the beginning of a command of 16 KiB.
static bool arrives(struct connection *c, uint32_t packet, const atomic_bool *stop)
{
    const uint8_t data[PACKET_MOST] = {
        0xff, [9] = 0x7f, 3, 1, 'C', 'U', 'R', 'V', 'E', [GREETING_SIZE] = 0x06, [GREETING_SIZE + 7] = 0x40};
    struct tcp_info info;
    int waiting = 1;
    if (send(c->fd, data, packet - c->headers, MSG_NOSIGNAL) < 0) return true;  // that says nothing about the size
    for (const uint64_t end_ms = node_clock_ms() + ACK_MS + 4 * c->rtt_ms; !atomic_load(stop);) {
        const bool late = node_clock_ms() >= end_ms;
        const bool closed = poll(&(struct pollfd){.fd = c->fd, .events = POLLRDHUP}, 1, STEP_MS) > 0;
        if (closed || ioctl(c->fd, SIOCOUTQ, &waiting) || !waiting) break;
        if (late) return false;
    }
    // A router may have told the kernel to send smaller packets.
    if (!getsockopt(c->fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) &&
        info.tcpi_snd_mss + c->headers < c->most)
        c->most = info.tcpi_snd_mss + c->headers;
    return true;
}

// 1: it arrives, 0: it is lost, -1: there is no answer any more.
static int try_size(const struct address *a, uint32_t packet, const atomic_bool *stop)
{
    struct connection c;
    const int result = greet(&c, a, stop) == PROBE_ANSWERS ? arrives(&c, packet, stop) : -1;
    if (c.fd >= 0) close(c.fd);
    return result;
}

// Bisects to four bytes. A line that loses packets of any size must not look like this, so both limits are tried again.
static struct probe search(const struct address *a, uint32_t most, const atomic_bool *stop)
{
    uint32_t good = PACKET_LEAST / 4, bad = (most + 3) / 4;
    int result = 0;
    while (good + 1 < bad && result >= 0) {
        const uint32_t middle = (good + bad) / 2;
        result = try_size(a, 4 * middle, stop);
        *(result > 0 ? &good : &bad) = middle;
    }
    if (result >= 0 && try_size(a, 4 * good, stop) == 1 && try_size(a, most, stop) == 0)
        return (struct probe){.result = PROBE_LOSES, .largest = 4 * good};
    return (struct probe){.result = PROBE_ANSWERS};
}

static bool is_at_host(const struct address *a, const char *host)
{
    struct address other = {0};
    snprintf(other.host, sizeof other.host, "%s", host);
    return strcmp(a->host, host) == 0 || (address_is_loopback(a) && address_is_loopback(&other));
}

struct probe tcp_probe(const struct address_list *addresses, uint16_t port, const char *host, const atomic_bool *stop)
{
    struct probe best = {0};
    for (const struct address *a = addresses->items; a < addresses->items + addresses->count; a++) {
        struct connection c;
        const enum probe_result result = greet(&c, a, stop);
        const bool whole = result == PROBE_ANSWERS && arrives(&c, c.most, stop);
        if (c.fd >= 0) close(c.fd);
        if (whole) return (struct probe){.result = PROBE_ANSWERS, .largest = c.most};
        if (result == PROBE_ANSWERS) return search(a, c.most, stop);
        if (result == PROBE_SILENT && host && !is_at_host(a, host)) continue;
        if (result > best.result) best.result = result;
        best.half_open |= result == PROBE_TIMED_OUT && tcp_half_open(a->host, port);
    }
    return best;
}

static bool accepts(const struct address *a, const atomic_bool *stop)
{
    struct connection c;
    const bool connected = connect_to(&c, a, stop) == PROBE_SILENT;
    if (c.fd >= 0) close(c.fd);
    return connected;
}

// A line that loses packets must not look like this, so both ports are tried in turn.
enum probe_result tcp_probe_next_port(const struct address *address, const atomic_bool *stop)
{
    struct address next = *address;
    next.port++;
    for (int i = 0; i < 2; i++) {
        if (accepts(&next, stop)) return PROBE_ANSWERS;
        if (!accepts(address, stop)) return PROBE_TIMED_OUT;
    }
    return PROBE_REFUSED;
}

// All addresses are tried at once, so that the time of one's answer says nothing about another.
struct probe tcp_probe_for(const struct core_id *member, const struct address_list *addresses, const atomic_bool *stop)
{
    struct key_probe probes[ADDRESS_LIST_MAX];
    struct address_list proven = {0};
    bool tried = false;
    for (uint32_t i = 0; i < addresses->count; i++) {
        key_probe_start(&probes[i], &addresses->items[i], member);
        tried |= probes[i].state != KEY_PROBE_NOT_TRIED;
    }
    const uint64_t end_ms = node_clock_ms() + PROOF_MS;
    while (tried && !proven.count && node_clock_ms() < end_ms && !atomic_load(stop)) {
        (void)poll(NULL, 0, STEP_MS);
        for (uint32_t i = 0; i < addresses->count && !proven.count; i++) {
            key_probe_step(&probes[i]);
            if (probes[i].state == KEY_PROBE_PROVEN) proven.items[proven.count++] = addresses->items[i];
        }
    }
    for (uint32_t i = 0; i < addresses->count; i++) key_probe_end(&probes[i]);
    if (proven.count) return tcp_probe(&proven, 0, NULL, stop);
    return (struct probe){.result = tried ? PROBE_TIMED_OUT : PROBE_NOT_TRIED};
}
