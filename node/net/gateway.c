#include "node/net/gateway.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "node/runtime.h"

enum {
    DATAGRAMS_A_CALL = 32,
    ROUTES_MAX = 16384,
    UPNP_FOREVER_S = 86400,  // a permanent mapping, which is renewed all the same
};

void gateway_port_open(struct gateway_port *g, struct runtime *rt, const struct core_key *key, uint16_t port)
{
    *g = (struct gateway_port){.rt = rt, .key = key, .port = port, .fd = -1};
}

static void say(struct gateway_port *g)
{
    const struct portmap *p = &g->portmap;
    if (p->state == g->reported_state) return;
    g->reported_state = p->state;
    char gateway[INET_ADDRSTRLEN] = "", external[INET_ADDRSTRLEN] = "";
    inet_ntop(AF_INET, g->gateway, gateway, sizeof gateway);
    inet_ntop(AF_INET, p->external, external, sizeof external);
    if (p->state == PORTMAP_MAPPED)
        event_emit(&g->rt->events, "port_map.mapped", EV_TEXT("gateway", gateway),
                   EV_TEXT("by", portmap_way_name(p->way)), EV_TEXT("external", external),
                   EV_U64("port", p->external_port), EV_U64("reachable", portmap_reachable(p)));
    if (p->state == PORTMAP_FAILED)
        event_emit(&g->rt->events, "port_map.failed", EV_TEXT("gateway", gateway), EV_TEXT("why", p->why));
}

bool gateway_port_changed(struct gateway_port *g)
{
    const struct portmap *p = &g->portmap;
    const uint16_t port = portmap_reachable(p) ? p->external_port : 0;
    if (port == g->external_port && (!port || memcmp(p->external, g->external, sizeof g->external) == 0)) return false;
    g->external_port = port;
    memcpy(g->external, p->external, sizeof g->external);
    return true;
}

static bool read_gateway(uint8_t gateway[4])
{
    char routes[ROUTES_MAX], device[16];
    int fd = open("/proc/net/route", O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 ? read(fd, routes, sizeof routes - 1) : -1;
    if (fd >= 0) close(fd);
    routes[got > 0 ? got : 0] = '\0';
    return portmap_gateway(routes, gateway, device);
}

// Opens a socket that communicates only with the gateway, and gets this peer's address as the gateway sees it.
static int gateway_socket(const uint8_t gateway[4], uint8_t own[4])
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(PORTMAP_PORT)}, from;
    socklen_t size = sizeof from;
    memcpy(&to.sin_addr, gateway, 4);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return -1;
    if (connect(fd, (const struct sockaddr *)&to, sizeof to) || getsockname(fd, (struct sockaddr *)&from, &size)) {
        close(fd);
        return -1;
    }
    memcpy(own, &from.sin_addr, 4);
    return fd;
}

void gateway_port_begin(struct gateway_port *g)
{
    uint8_t nonce[PORTMAP_NONCE_SIZE], gateway[4], own[4];
    const int fd = read_gateway(gateway) ? gateway_socket(gateway, own) : -1;
    const bool was = g->fd >= 0;
    if (was) close(g->fd);
    g->fd = fd;
    if (was && fd >= 0 && memcmp(gateway, g->gateway, 4) == 0 && memcmp(own, g->own, 4) == 0) {
        portmap_hurry(&g->portmap, g->rt->now_ms);
        return;
    }
    upnp_cancel(&g->upnp);
    if (fd < 0) {
        memset(g->gateway, 0, sizeof g->gateway);
        g->portmap = (struct portmap){.state = PORTMAP_FAILED, .due_ms = g->rt->now_ms + PORTMAP_AGAIN_MS};
        snprintf(g->portmap.why, sizeof g->portmap.why, "no gateway: this machine has no default route (IPv4)");
    } else {
        memcpy(g->gateway, gateway, sizeof g->gateway);
        memcpy(g->own, own, sizeof g->own);
        portmap_nonce(g->key, gateway, g->port, nonce);
        if (was)
            portmap_move(&g->portmap, own, nonce, g->rt->now_ms);
        else
            portmap_start(&g->portmap, g->port, own, nonce, g->rt->now_ms);
    }
    say(g);
}

static void hear(struct gateway_port *g)
{
    uint8_t bytes[1104];
    for (int i = 0; i < DATAGRAMS_A_CALL && g->fd >= 0; i++) {
        ssize_t got = recv(g->fd, bytes, sizeof bytes, MSG_DONTWAIT);
        if (got < 0 && errno == ECONNREFUSED) portmap_unreachable(&g->portmap, g->rt->now_ms);
        if (got < 0) break;
        if (portmap_receive(&g->portmap, (struct slice){bytes, (size_t)got}, g->rt->now_ms))
            event_emit(&g->rt->events, "port_map.refused", EV_U64("bytes", (uint64_t)got));
    }
    say(g);
}

// The steps for UPnP.
static void upnp_work(struct gateway_port *g)
{
    const struct upnp_mapping *u = &g->upnp.mapping;
    if (!g->upnp.worker && !portmap_wants_upnp(&g->portmap)) return;
    if (!g->upnp.worker) upnp_begin(&g->upnp, g->port, g->own, g->gateway);
    if (!upnp_finish(&g->upnp)) return;
    if (u->is_open)
        portmap_given(&g->portmap, u->external, u->external_port, u->lease_s ? u->lease_s : UPNP_FOREVER_S,
                      g->rt->now_ms);
    else
        portmap_not_given(&g->portmap, u->why, g->rt->now_ms);
    say(g);
}

void gateway_port_process(struct gateway_port *g)
{
    uint8_t bytes[PORTMAP_REQUEST_MAX];
    if (!g->port) return;
    if (g->fd >= 0) hear(g);
    upnp_work(g);
    if (g->rt->now_ms < portmap_next_ms(&g->portmap)) return;
    if (g->fd < 0) {
        gateway_port_begin(g);
        return;
    }
    size_t size = portmap_tick(&g->portmap, g->rt->now_ms, bytes);
    if (size && send(g->fd, bytes, size, MSG_NOSIGNAL) < 0 && errno == ECONNREFUSED)
        portmap_unreachable(&g->portmap, g->rt->now_ms);
    say(g);
    upnp_work(g);
}

void gateway_port_close(struct gateway_port *g)
{
    uint8_t bytes[PORTMAP_REQUEST_MAX];
    const bool by_upnp = g->portmap.state == PORTMAP_MAPPED && g->portmap.way == PORTMAP_UPNP;
    const size_t size = portmap_release(&g->portmap, bytes);
    if (g->fd >= 0 && size) (void)!send(g->fd, bytes, size, MSG_NOSIGNAL);
    if (g->fd >= 0) close(g->fd);
    g->fd = -1;
    if (by_upnp) upnp_release(&g->upnp);
    upnp_cancel(&g->upnp);
}

size_t gateway_port_pollitems(const struct gateway_port *g, zmq_pollitem_t *items)
{
    size_t count = 0;
    if (g->fd >= 0) items[count++] = (zmq_pollitem_t){.fd = g->fd, .events = ZMQ_POLLIN};
    if (g->upnp.worker) items[count++] = (zmq_pollitem_t){.fd = g->upnp.report, .events = ZMQ_POLLIN};
    check(count <= GATEWAY_POLLITEMS);
    return count;
}

uint64_t gateway_port_next_ms(const struct gateway_port *g)
{
    return g->port ? portmap_next_ms(&g->portmap) : UINT64_MAX;
}
