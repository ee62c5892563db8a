// Bandwidth control for bulk beyond the LAN. Sending (mesh/bulk/pace.h): while a connection has data in flight, its
// round trip is read every few milliseconds, and the kernel gets a rate limit. Most lines never show a delay, and their
// connections have no limit. Receiving: only as much is read as the owner allows, and TCP's flow control slows the
// sender.
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>

#include "mesh/bulk/bulk_internal.h"
#include "mesh/bulk/neighbour.h"
#include "mesh/socket.h"

enum {
    LINES_MAX = 256,
    NEAR_US = 500,  // no path over a home's internet connection has so short a round trip, but a routed LAN does
    UNSENT_LEAST = 16384,
    UNSENT_PART = 8,
    LOWER_EFFORT = 0x04,
    PRIORITY_BULK = 2,
    GUEST_US = 2000000,  // a connection of libzmq's is looked at for so long after bulk was given to it
    SECOND_US = 1000000,
    READ_US = 20000,  // as much is read at once as may come in this time
    READ_LEAST = 4096,
};

static uint64_t clock_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * SECOND_US + (uint64_t)t.tv_nsec / 1000;
}

// ---- sending ----

// BBR paces each connection at its own recent rate, so connections that share a line in changing parts leave it idle: a
// gather of four hosts used 84 % of it, and 96 % with a window. CUBIC ends its slow start at the first delay, which the
// other connections cause, so a sum after a pause took 3 % longer than with Reno. Every user may choose Reno.
static void use_window_control(int fd)
{
    char name[16] = "";
    socklen_t size = sizeof name;
    if (getsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, name, &size) != 0) return;
    if (memcmp(name, "bbr", 3) == 0 || strcmp(name, "cubic") == 0)
        (void)!setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "reno", strlen("reno"));
}

static struct bulk_line line_of(int fd)
{
    const enum neighbour who = neighbour_of(fd);
    const struct bulk_line line = {.outside = who == NEIGHBOUR_AFAR, .kernel_rate = PACE_FREE};
    if (who == NEIGHBOUR_LAN) use_window_control(fd);
    if (!line.outside) return line;
    // Routers that look at it send everything else first (RFC 8622), as does the queue of our own card.
    const int service = LOWER_EFFORT, priority = PRIORITY_BULK;
    (void)!setsockopt(fd, IPPROTO_IP, IP_TOS, &service, sizeof service);
    (void)!setsockopt(fd, IPPROTO_IPV6, IPV6_TCLASS, &service, sizeof service);
    (void)!setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof priority);
    return line;
}

void bulk_line_begin(struct bulk_channel *channel)
{
    channel->line = line_of(channel->fd);
}

bool bulk_line_is_free(const struct bulk_channel *channel)
{
    return !channel->line.outside || (channel->line.is_near && !channel->bulk->options.upload);
}

static struct bulk_guest *guest_of(struct bulk *b, int fd, const char *host, uint16_t port)
{
    struct bulk_guest *oldest = &b->guests[0];
    for (int i = 0; i < GUESTS_MAX; i++) {
        struct bulk_guest *g = &b->guests[i];
        if (g->fd == fd && g->port == port && strcmp(g->host, host) == 0) return g;
        if (g->used_us < oldest->used_us) oldest = g;
    }
    *oldest = (struct bulk_guest){.fd = fd, .port = port, .line = line_of(fd)};
    snprintf(oldest->host, sizeof oldest->host, "%s", host);
    return oldest;
}

void bulk_line_used(struct bulk *b, int fd, const char *host, uint16_t port)
{
    pthread_mutex_lock(&b->mutex);
    struct bulk_guest *g = guest_of(b, fd, host, port);
    g->used_us = clock_us();
    const bool wake = b->tx_sleeps && g->line.outside;
    pthread_mutex_unlock(&b->mutex);
    if (wake) bulk_wake(b->tx_wake);
}

static void set_kernel_rate(int fd, struct bulk_line *line, uint64_t rate)
{
    if (rate == line->kernel_rate) return;
    line->kernel_rate = rate;
    (void)!setsockopt(fd, SOL_SOCKET, SO_MAX_PACING_RATE, &rate, sizeof rate);
    // Data in the system's buffer can't be overtaken, and a slow line takes long to empty it.
    const uint64_t part = rate / UNSENT_PART;
    const int unsent = part < UNSENT_LEAST ? UNSENT_LEAST : part < SEALED_BULK_MAX ? (int)part : SEALED_BULK_MAX;
    (void)!setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent, sizeof unsent);
}

// The rate that the delay allows, 0 where nothing is on its way.
static uint64_t measure_rate(int fd, struct bulk_line *line, bool waits, uint32_t connections, uint64_t now_us)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return 0;
    if (info.tcpi_min_rtt < NEAR_US && !line->is_near) use_window_control(fd);
    line->is_near = info.tcpi_min_rtt < NEAR_US;
    waits = waits || info.tcpi_notsent_bytes;
    const bool was_idle = line->is_idle;
    line->is_idle = !waits && !info.tcpi_unacked;
    if (line->is_idle) return 0;
    if (!info.tcpi_rtt || line->is_near) return PACE_FREE;
    const struct pace_sample s = {.now_us = now_us,
                                  .acked = info.tcpi_bytes_acked,
                                  .rtt_us = info.tcpi_rtt,
                                  .least_us = info.tcpi_min_rtt,
                                  .waits = waits,
                                  .was_idle = was_idle,
                                  .connections = connections};
    return pace_step(&line->pace, &s);
}

// Lines whose rates the owner's limit is shared out to.
struct shared_lines {
    uint32_t count;
    int fds[LINES_MAX];
    struct bulk_line *lines[LINES_MAX];
    uint64_t rates[LINES_MAX];
};

static void pace_line(struct shared_lines *all, uint64_t budget, int fd, struct bulk_line *line, uint64_t rate)
{
    if (!budget || all->count == LINES_MAX) {
        if (rate) set_kernel_rate(fd, line, rate);
        return;
    }
    all->fds[all->count] = fd;
    all->lines[all->count] = line;
    all->rates[all->count++] = rate;
}

// With the mutex.
static uint32_t count_paced_channels(const struct bulk *b, uint64_t now_us)
{
    uint32_t count = 0;
    for (const struct bulk_channel *channel = b->channels; channel; channel = channel->next)
        count += channel->tx_has && now_us < channel->line.pace.stepped_us + PACE_LATELY_US;
    return count;
}

int bulk_line_step(struct bulk *b)
{
    const uint64_t now_us = clock_us(), budget = b->options.upload;
    if (now_us < b->line_us) return (int)((b->line_us - now_us + 999) / 1000);
    struct shared_lines all = {0};
    bool busy = false;
    pthread_mutex_lock(&b->mutex);
    const uint32_t connections = count_paced_channels(b, now_us);
    for (struct bulk_channel *channel = b->channels; channel; channel = channel->next) {
        if (!channel->tx_has || !channel->line.outside) continue;
        const uint64_t rate =
            measure_rate(channel->fd, &channel->line, channel->item || channel->first, connections, now_us);
        busy = busy || rate;
        pace_line(&all, budget, channel->fd, &channel->line, rate);
    }
    for (int i = 0; i < GUESTS_MAX; i++) {
        struct bulk_guest *g = &b->guests[i];
        if (g->fd < 0 || !g->line.outside || now_us > g->used_us + GUEST_US) continue;
        if (!socket_is(g->fd, g->host, g->port)) {
            g->fd = -1;
            continue;
        }
        const uint64_t rate = measure_rate(g->fd, &g->line, false, 1, now_us);
        busy = true;
        if (rate) g->used_us = now_us;
        pace_line(&all, budget, g->fd, &g->line, rate);
    }
    pace_share(budget, all.rates, all.count);
    for (uint32_t i = 0; i < all.count; i++) set_kernel_rate(all.fds[i], all.lines[i], all.rates[i]);
    pthread_mutex_unlock(&b->mutex);
    b->line_us = now_us + PACE_STEP_US;
    return busy ? PACE_STEP_US / 1000 : -1;
}

// ---- receiving ----

size_t bulk_line_may_read(struct bulk_channel *channel)
{
    struct bulk *b = channel->bulk;
    const uint64_t rate = b->options.download, now_us = clock_us();
    if (!rate || !channel->line.outside) return SIZE_MAX;
    const int64_t part = (int64_t)(rate * READ_US / SECOND_US), most = part > READ_LEAST ? part : READ_LEAST;
    const uint64_t passed_us = now_us - b->read_us < SECOND_US ? now_us - b->read_us : SECOND_US;
    const int64_t more = (int64_t)(rate * passed_us / SECOND_US);
    if (more) {
        b->may_read = b->may_read + more < most ? b->may_read + more : most;
        b->read_us = now_us;
    }
    if (b->may_read > 0) return (size_t)b->may_read;
    if (!channel->line.paused) {
        struct epoll_event e = {.events = 0, .data.ptr = channel};
        channel->line.paused = epoll_ctl(b->rx_epoll, EPOLL_CTL_MOD, channel->fd, &e) == 0;
    }
    if (!b->resumes_us) b->resumes_us = now_us + (uint64_t)(most / 2 - b->may_read) * SECOND_US / rate;
    return 0;
}

void bulk_line_read(struct bulk_channel *channel, size_t size)
{
    if (channel->bulk->options.download && channel->line.outside) channel->bulk->may_read -= (int64_t)size;
}

int bulk_line_resume(struct bulk *b)
{
    const uint64_t now_us = clock_us();
    if (!b->resumes_us) return -1;
    if (now_us < b->resumes_us) return (int)((b->resumes_us - now_us + 999) / 1000);
    b->resumes_us = 0;
    pthread_mutex_lock(&b->mutex);
    for (struct bulk_channel *channel = b->channels; channel; channel = channel->next) {
        if (!channel->rx_has || !channel->line.paused) continue;
        struct epoll_event e = {.events = EPOLLIN, .data.ptr = channel};
        channel->line.paused = epoll_ctl(b->rx_epoll, EPOLL_CTL_MOD, channel->fd, &e) != 0;
    }
    pthread_mutex_unlock(&b->mutex);
    return -1;
}
