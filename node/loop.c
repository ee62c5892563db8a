// The event loop: waits for links, clients, finished work, signals and timers, passes each event to its part, and
// performs the protocol's effects. One thread; nothing in it blocks except the fsync of a vote. There is no regular
// tick: an idle peer wakes up for messages, for the protocol's timers, and once a second.
#include "node/loop.h"

#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>
#include <zmq.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/daemon.h"
#include "node/control/verbs.h"
#include "node/net/relays.h"
#include "node/net/steward_links.h"
#include "node/home/standings_file.h"

enum {
    BUSY_MS = 100,
    SECOND_MS = 1000,
    LEAVE_LIMIT_MS = 15000,
    TRIM_MS = 60000,
    BEHIND_JOBS = 256,  // limit for waiting sums and writes, above which no bulk data is received
    FEW_MEMBERS = 32,
    PAGE = 4096,
    OUTBOX_SMALL = 256 << 10,
};

// ---- once a second ----

static uint32_t jobs_waiting(struct node *n)
{
    return devices_load(&n->devices) + worker_load(&n->rt.sums) + worker_load(&n->rt.io);
}

// Returns free heap memory, and the pages of an outbox that was once full, to the system: so a peer that has joined or
// trained needs little memory while idle.
static void trim_memory(struct node *n)
{
    if (n->rt.now_ms < n->trim_ms || jobs_waiting(n) > 0) return;
    n->trim_ms = n->rt.now_ms + TRIM_MS;
    malloc_trim(0);
    catalog_trim(&n->catalog);
    n->drivers.runs->trim(n->drivers.own_runs);
    uintptr_t from = ((uintptr_t)n->protocol.out.arena.base + PAGE) & ~(uintptr_t)(PAGE - 1);
    size_t used = n->protocol.out.arena.peak & ~(size_t)(PAGE - 1);
    if (n->protocol.out.arena.used == 0 && used > OUTBOX_SMALL && !madvise((void *)from, used - PAGE, MADV_DONTNEED))
        n->protocol.out.arena.peak = 0;
}

// A new share takes effect at once where that is cheap, since a worker keeps the processors that it begins with.
static void share_host_early(struct node *n)
{
    if (n->members.changed && gossip_member_count(peer_gossip(n->protocol.peer)) <= FEW_MEMBERS)
        host_share_review(&n->host_share, &n->work);
}

static void each_second(struct node *n)
{
    if (n->rt.now_ms < n->second_ms) return;
    n->second_ms = n->rt.now_ms + SECOND_MS;
    trim_memory(n);
    runtime_disk_look(&n->rt);
    control_sockets_mend(&n->control.sockets);
    devices_tick(&n->devices);
    bulk_parts_tick(&n->bulk_inbox.parts, n->rt.now_ms);
    rest_control_second(&n->rest_control);
    if (n->members.changed) host_share_review(&n->host_share, &n->work);
    host_share_second(&n->host_share, &n->work);
    members_file_tick(&n->members);
    standings_file_save(&n->rt);
    self_line_keep(&n->self, &n->rt, peer_line(n->protocol.peer));
    keeper_second(&n->keeper);
    peer_runs_bequeath(n->protocol.peer, n->rt.now_ms, &n->protocol.out);
    borrowers_second(&n->borrowers);
    own_machines_second(&n->own_machines);
    disk_space_second(&n->rt, &n->drivers, &n->keeper);
    DRIVERS_EACH(&n->drivers, second, row->second(own));
    node_links_tick(&n->network);
    if (charter_is_public(&n->self.charter)) {
        steward_links_second(&n->network);
    } else {
        reachability_second(&n->reachability);
        relays_second(&n->network);
    }
    discovery_tick(&n->discovery, outside_is_lost(&n->outside));
}

// ---- leaving ----

static void begin_stop(struct node *n, bool at_once)
{
    if (n->rt.state >= (at_once ? NODE_STOPPING : NODE_GOING)) return;
    n->rt.state = at_once ? NODE_STOPPING : NODE_GOING;
    event_emit(&n->rt.events, "node.stopping", EV_TEXT("home", n->rt.home.path));
}

// While the peer leaves the mesh: checks whether that is done.
static void leave_tick(struct node *n)
{
    if (n->rt.state != NODE_LEAVING) return;
    bool late = n->rt.now_ms >= n->rt.leave_since_ms + LEAVE_LIMIT_MS;
    uint32_t coming = 0;
    peer_runs_bequeath(n->protocol.peer, n->rt.now_ms, &n->protocol.out);
    if (n->self.settings.ephemeral) (void)keeper_at_risk(&n->keeper, &coming);
    if ((coming || n->rt.owes_chunks || !peer_left(n->protocol.peer)) && !late) return;
    peer_goodbye(n->protocol.peer, n->rt.now_ms, &n->protocol.out);
    node_perform(n);
    // Closing a link drops what libzmq's thread hasn't sent yet, and the others would take this peer for dead.
    enum { GOODBYE_MS = 200 };
    (void)poll(NULL, 0, GOODBYE_MS);
    struct session *s = control_session_find(&n->control, n->rt.leave_session);
    if (s) session_end(s, late ? 7 : 0, json_pack("{s:b}", "left", 1));
    begin_stop(n, true);
}

// ---- waiting ----

static int until(uint64_t now_ms, uint64_t then_ms, int most_ms)
{
    if (then_ms <= now_ms) return 0;
    uint64_t left = then_ms - now_ms;
    return left < (uint64_t)most_ms ? (int)left : most_ms;
}

static int wait_ms(struct node *n)
{
    int wait = SECOND_MS;
    wait = until(n->rt.now_ms, peer_next_ms(n->protocol.peer), wait);
    wait = until(n->rt.now_ms, transfers_next_ms(&n->transfers), wait);
    wait = until(n->rt.now_ms, keeper_next_ms(&n->keeper), wait);
    wait = until(n->rt.now_ms, drivers_next_ms(&n->drivers), wait);
    wait = until(n->rt.now_ms, n->second_ms, wait);
    wait = dialback_wait_ms(&n->dialback, wait);
    wait = until(n->rt.now_ms, discovery_next_ms(&n->discovery), wait);
    wait = until(n->rt.now_ms, n->rt.now_ms + http_wait_ms(n->http), wait);
    int links = links_timeout_ms(n->network.links);
    if (links >= 0 && links < wait) wait = links;
    if (wait > BUSY_MS &&
        (control_server_busy(&n->control) || n->rt.state != NODE_UP || vote_handover_waits(&n->vote_handover)))
        wait = BUSY_MS;
    return wait;
}

// zmq_poll checks every socket twice, with a system call each time. Checking once, right before the wait, is enough:
// libzmq's descriptors signal only changes, so events that have already arrived show only in ZMQ_EVENTS. Later ones end
// the poll, and links_process reads them without knowing which socket they came from.
static int wait_for(const zmq_pollitem_t *items, size_t count, struct pollfd *fds, int timeout_ms)
{
    for (size_t i = 0; i < count; i++) {
        fds[i] = (struct pollfd){.fd = items[i].fd, .events = POLLIN};
        if (!items[i].socket) {
            fds[i].events =
                (short)((items[i].events & ZMQ_POLLIN ? POLLIN : 0) | (items[i].events & ZMQ_POLLOUT ? POLLOUT : 0));
            continue;
        }
        int events = 0;
        size_t size = sizeof events, fd_size = sizeof fds[i].fd;
        if (zmq_getsockopt(items[i].socket, ZMQ_FD, &fds[i].fd, &fd_size) ||
            zmq_getsockopt(items[i].socket, ZMQ_EVENTS, &events, &size))
            return -1;
        if (events & items[i].events) timeout_ms = 0;
    }
    return poll(fds, count, timeout_ms);
}

static bool any_ready(const struct pollfd *fds, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (fds[i].revents) return true;
    return false;
}

static size_t drivers_pollitems(const struct drivers *d, zmq_pollitem_t *items)
{
    size_t count = 0;
    DRIVERS_EACH(d, descriptor, items[count++] = ((zmq_pollitem_t){.fd = row->descriptor(own), .events = ZMQ_POLLIN}));
    return count;
}

// `fds` are those of drivers_pollitems.
static void drivers_tick(const struct drivers *d, const struct pollfd *fds)
{
    DRIVERS_EACH(d, descriptor, if (fds++->revents) row->ready(own));
    DRIVERS_EACH(d, tick, row->tick(own));
}

static void take_signal(struct node *n, int fd)
{
    struct signalfd_siginfo info;
    if (read(fd, &info, sizeof info) != (ssize_t)sizeof info) return;
    // A scheduler and a job's script may both send SIGTERM, so a second one doesn't hurry an ephemeral peer.
    if (info.ssi_signo != SIGTERM || !n->self.settings.ephemeral)
        begin_stop(n, n->rt.state == NODE_GOING);
    else if (n->rt.state == NODE_UP)
        leave_begin(&n->work);
}

enum core_err node_loop(struct node *n, int signals)
{
    size_t links_max = links_pollitems_max(n->network.links);
    size_t capacity = links_max + CONTROL_SESSIONS_MAX + 1 + 4 + DISCOVERY_POLLITEMS + DRIVERS_MAX;
    zmq_pollitem_t *items = calloc(capacity, sizeof *items);
    struct pollfd *fds = calloc(capacity, sizeof *fds);
    enum core_err err = items && fds ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    uint64_t busy_ms = 0;
    while (!err && n->rt.state != NODE_STOPPING) {
        size_t count = 0;
        items[count++] = (zmq_pollitem_t){.fd = n->rt.inbox.fd, .events = ZMQ_POLLIN};
        items[count++] = (zmq_pollitem_t){.fd = signals, .events = ZMQ_POLLIN};
        const int sleeps = sleep_bus_fd(n->vote_handover.bus);
        const bool writes = sleeps >= 0 && sleep_bus_writes(n->vote_handover.bus);
        if (sleeps >= 0)
            items[count++] = (zmq_pollitem_t){.fd = sleeps, .events = (short)(ZMQ_POLLIN | (writes ? ZMQ_POLLOUT : 0))};
        links_bulk_hold(n->network.links, worker_load(&n->rt.sums) + worker_load(&n->rt.io) > BEHIND_JOBS);
        count += links_pollitems(n->network.links, items + count, links_max);
        const size_t driven = count;
        count += drivers_pollitems(&n->drivers, items + count);
        size_t found = count;
        count += discovery_pollitems(&n->discovery, items + count);
        size_t page = count;
        count += http_pollitems(n->http, items + count);
        size_t control = count;
        count += control_server_pollitems(&n->control, items + count, capacity - count);
        check(count <= capacity);
        if (wait_for(items, count, fds, wait_ms(n)) < 0 && errno != EINTR) err = CORE_ERR_IO;
        n->rt.now_ms = node_clock_ms();
        if (fds[0].revents) inbox_take(&n->rt.inbox);
        if (fds[1].revents) take_signal(n, signals);
        links_process(n->network.links, node_link_event, n);
        n->rt.now_ms = node_clock_ms();
        if (any_ready(fds + found, page - found) || discovery_next_ms(&n->discovery) <= n->rt.now_ms)
            discovery_process(&n->discovery);
        if (peer_next_ms(n->protocol.peer) <= n->rt.now_ms) peer_tick(n->protocol.peer, n->rt.now_ms, &n->protocol.out);
        node_perform(n);
        transfers_tick(&n->transfers);
        keeper_tick(&n->keeper);
        drivers_tick(&n->drivers, fds + driven);
        dialback_tick(&n->dialback);
        node_perform(n);
        const bool asked = any_ready(fds + control, count - control);
        if (asked || control_server_serving(&n->control)) node_answer(n, asked);
        http_process(n->http, any_ready(fds + page, control - page));
        node_perform(n);
        bool busy = control_server_busy(&n->control) || n->rt.state == NODE_LEAVING;
        if (busy && (n->rt.now_ms >= busy_ms || n->keeper.news || drivers_news(&n->drivers))) {
            busy_ms = n->rt.now_ms + BUSY_MS;
            n->keeper.news = false;
            control_server_tick(&n->control, n->rt.now_ms);
            leave_tick(n);
        }
        if (runtime_disk_retry(&n->rt)) {
            peer_persist_ok(n->protocol.peer, n->rt.now_ms, &n->protocol.out);
            node_perform(n);
        }
        if (n->rt.disk.lost) err = n->rt.disk.err;
        share_host_early(n);
        each_second(n);
        if (n->rt.state == NODE_GOING) drivers_going(&n->drivers);
        vote_handover_tick(&n->vote_handover);
        node_tell_missed(n);
        node_perform(n);
    }
    free(items);
    free(fds);
    return err;
}
