// Finds the faults of the network between this peer and members that it talks to.
//
// A member is probed (tcp_probe.h) only after a sign of trouble: it was suspected, a connection is stuck or a dial
// timed out, though this peer has heard from it before. Without a finding it is probed TRIES times, ever more rarely.
// With one it is probed until that is gone. A slow line shows in the connections that there are.
#include <stdlib.h>
#include <string.h>

#include "node/home/self.h"
#include "node/inspect/inspect.h"
#include "node/inspect/tcp_sockets.h"
#include "node/net/network.h"
#include "node/node.h"
#include "node/runtime.h"

enum {
    TRIES = 3,
    AGAIN_MS = 8000,
    FOUND_AGAIN_MS = 20000,
    REST_MS = 30000,          // after the last try
    UNCONFIRMED_MS = 600000,  // a hung program's backlog fills up, and then connections time out
    HEARD_MS = 120000,
    PROBES_MAX = 8,
    SAMPLE_MS = 4000,
    SLOW_LEAST = 5000,    // bytes a second: below that the line isn't in use
    SLOW_BELOW = 100000,  // 800 kbit/s
};

// ---- the prober's jobs ----

struct probe_job {
    struct worker_job job;
    struct inspect *all;
    struct core_id member;
    uint64_t mark;
    struct address_list addresses;
    uint16_t port;
    enum probe_reader reader;
    char host[ADDRESS_HOST_MAX + 1];
    struct probe probe;
    void (*done)(struct inspect *all, const struct core_id *member, uint64_t mark, const struct probe *p);
};

static void probe_run(struct worker_job *job, struct worker *worker)
{
    struct probe_job *j = (struct probe_job *)job;
    (void)worker;
    if (j->reader == PROBE_FOR_MEMBER)
        j->probe = tcp_probe_for(&j->member, &j->addresses, &job->cancelled);
    else
        j->probe = tcp_probe(&j->addresses, j->port, j->reader == PROBE_FOR_ALL ? j->host : NULL, &job->cancelled);
}

static void probe_done(struct worker_job *job)
{
    struct probe_job *j = (struct probe_job *)job;
    if (!job->err && !job->cancelled) j->done(j->all, &j->member, j->mark, &j->probe);
    free(j);
}

// Only addresses of the member's own signed record, and none that would lead to this machine in its place.
static void addresses_of(const struct inspect *all, const struct gossip_member *m, struct address_list *out)
{
    struct address_list list;
    const bool here = hash_equal(&m->host, &all->parts->self->host);
    out->count = 0;
    if (!m->addresses.size || address_list_decode(m->addresses, &list)) return;
    for (const struct address *a = list.items; a < list.items + list.count; a++)
        if (here || (!address_is_loopback(a) && !address_is_local(a))) out->items[out->count++] = *a;
}

bool paths_prober_starts(struct inspect *all)
{
    return all->prober.started || !worker_start(&all->prober, "probe", &all->parts->rt->inbox, NULL, NULL, NULL);
}

bool paths_probe(struct inspect *all, const struct core_id *member, enum probe_reader reader, uint64_t mark,
                 void (*done)(struct inspect *all, const struct core_id *member, uint64_t mark, const struct probe *p))
{
    struct gossip_member m;
    if (!gossip_member_find(inspect_gossip(all), member, &m) || all->parts->rt->state != NODE_UP) return false;
    if (!paths_prober_starts(all)) return false;
    struct probe_job *j = worker_load(&all->prober) < PROBES_MAX ? malloc(sizeof *j) : NULL;
    if (!j) return false;
    *j = (struct probe_job){.job = {.name = "probe", .priority = JOB_NORMAL, .run = probe_run, .done = probe_done},
                            .all = all,
                            .member = *member,
                            .mark = mark,
                            .port = all->parts->self->port,
                            .reader = reader,
                            .done = done};
    // A hung program proves no key. So a silent port counts only on the machine that the member's link came from.
    if (reader == PROBE_FOR_ALL) memcpy(j->host, all->paths.watched[mark].host, sizeof j->host);
    addresses_of(all, &m, &j->addresses);
    worker_submit(&all->prober, &j->job);
    return true;
}

// ---- members in trouble ----

static uint16_t code_of(const struct probe *p, enum gossip_state state)
{
    if (p->result == PROBE_LOSES) return PROBLEM_PACKETS;
    if (p->result == PROBE_SILENT && state == GOSSIP_DEAD) return PROBLEM_HUNG;
    return p->result == PROBE_TIMED_OUT && p->half_open ? PROBLEM_ONE_WAY : 0;
}

static void probed(struct inspect *all, const struct core_id *member, uint64_t mark, const struct probe *p)
{
    struct path_watch *w = &all->paths.watched[mark];
    const uint64_t now_ms = all->parts->rt->now_ms;
    const uint16_t code = code_of(p, gossip_state_of(inspect_gossip(all), member));
    const bool unclear = p->result == PROBE_TIMED_OUT || p->result == PROBE_SILENT;
    w->probing = false;
    if (code) {
        w->found = (struct problem){.code = code, .other = *member, .a = p->largest};
        w->found_ms = now_ms;
    } else if (!unclear || now_ms >= w->found_ms + UNCONFIRMED_MS) {
        w->found.code = 0;
    }
    w->tries = w->found.code ? 0 : unclear ? w->tries + 1 : TRIES;
    w->due_ms = now_ms + (w->found.code ? FOUND_AGAIN_MS : w->tries < TRIES ? (uint64_t)AGAIN_MS * w->tries : REST_MS);
}

// The address of a link that came in has no port.
void paths_link_host(const struct link_stats *link, struct address *out)
{
    if (address_parse(link->address, out))
        snprintf(out->host, sizeof out->host, "%.*s", ADDRESS_HOST_MAX, link->address);
}

static void watch(struct inspect *all, const struct gossip_member *m)
{
    const uint64_t now_ms = all->parts->rt->now_ms;
    struct path_watch *free_one = NULL;
    if (m->other_release) return;
    if (m->self || m->stopped || m->state == GOSSIP_LEFT || !m->heard_ms || now_ms > m->heard_ms + HEARD_MS) return;
    for (struct path_watch *w = all->paths.watched; w < all->paths.watched + PATHS_WATCHED; w++) {
        if (id_equal(&w->member, &m->id)) return;
        if (id_is_zero(&w->member)) free_one = w;
    }
    if (!free_one) return;
    struct link_stats link;
    struct address at = {0};
    if (links_stats_of(all->parts->network->links, &m->id, &link) && !link.relayed) paths_link_host(&link, &at);
    *free_one = (struct path_watch){.member = m->id, .due_ms = now_ms};
    memcpy(free_one->host, at.host, sizeof free_one->host);
}

// A suspicion may be refuted before the next look: then the member's state is younger than its link.
static bool is_in_doubt(const struct inspect *all, const struct gossip_member *m)
{
    struct link_stats link;
    if (m->since_ms < all->paths.looked_ms) return false;
    return m->state != GOSSIP_ALIVE || (links_stats_of(all->parts->network->links, &m->id, &link) && link.up &&
                                        !link.relayed && m->since_ms > link.up_since_ms + SAMPLE_MS);
}

static void look_for_trouble(struct inspect *all)
{
    const struct gossip *g = inspect_gossip(all);
    const struct dial_note *notes = all->parts->network->dials.notes;
    struct gossip_member m;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        gossip_member_at(g, i, &m);
        if (is_in_doubt(all, &m)) watch(all, &m);
    }
    for (const struct dial_note *n = notes; n < notes + DIAL_HISTORY_MAX; n++) {
        const bool timed_out = n->reason == LINK_TIMED_OUT || n->reason == LINK_NO_HELLO;
        // A member behind a router can never be dialled.
        if (timed_out && n->at_ms >= all->paths.looked_ms && gossip_member_find(g, &n->id, &m) && m.dialable)
            watch(all, &m);
    }
    all->paths.looked_ms = all->parts->rt->now_ms;
}

static void probe_due(struct inspect *all)
{
    for (uint32_t i = 0; i < PATHS_WATCHED; i++) {
        struct path_watch *w = &all->paths.watched[i];
        struct gossip_member m;
        if (id_is_zero(&w->member) || w->probing) continue;
        const bool there = gossip_member_find(inspect_gossip(all), &w->member, &m) && !m.stopped && !m.other_release &&
                           m.state != GOSSIP_LEFT;
        if (there && w->found.code == PROBLEM_HUNG && m.state == GOSSIP_ALIVE) w->found.code = 0;
        if (there && all->parts->rt->now_ms < w->due_ms) continue;
        if (!there || w->tries == TRIES)
            *w = (struct path_watch){0};
        else if (!all->prober.started || !worker_load(&all->prober))
            w->probing = paths_probe(all, &w->member, PROBE_FOR_ALL, i, probed);
    }
}

// ---- the line ----

// Watches members whose connection is stuck. Returns the number of congested ones.
static uint32_t look_at_connections(struct inspect *all, struct problem slow[PATHS_SLOW])
{
    const struct work_parts *p = all->parts;
    const bool limited = p->self->options->upload_bits > 0;  // then data waits here by the owner's will
    struct tcp_host hosts[NODE_LINKS_MAX];
    const uint32_t host_count = tcp_hosts(hosts, NODE_LINKS_MAX);
    struct link_stats link;
    uint32_t count = 0;
    for (uint32_t i = 0; links_stats_at(p->network->links, i, &link); i++) {
        struct address at = {0};
        struct gossip_member m;
        const char *host = address_parse(link.address, &at) ? link.address : at.host;
        const struct tcp_host *tcp = tcp_host_find(hosts, host_count, host);
        if (!link.up || link.relayed || !tcp || address_is_loopback(&at)) continue;
        if (tcp->stuck && gossip_member_find(inspect_gossip(all), &link.id, &m)) watch(all, &m);
        if (tcp->congested && !limited && count < PATHS_SLOW)
            slow[count++] = (struct problem){.code = PROBLEM_SLOW, .other = link.id};
    }
    return count;
}

// The line is slow if little leaves, and that is congested in all but one of the samples.
static void sample_line(struct inspect *all)
{
    enum { LAST = PATHS_SAMPLES - 1 };
    struct paths *paths = &all->paths;
    const uint64_t now_ms = all->parts->rt->now_ms;
    struct problem slow[PATHS_SLOW];
    struct links_stats stats;
    if (now_ms < paths->samples[LAST].at_ms + SAMPLE_MS) return;
    links_stats(all->parts->network->links, &stats);
    memmove(paths->samples, paths->samples + 1, LAST * sizeof *paths->samples);
    paths->samples[LAST].at_ms = now_ms;
    paths->samples[LAST].tx_bytes = stats.tx_bytes[CHANNEL_CONTROL] + stats.tx_bytes[CHANNEL_BULK];
    const uint64_t rate =
        1000 * (paths->samples[LAST].tx_bytes - paths->samples[0].tx_bytes) / (now_ms - paths->samples[0].at_ms);
    const uint32_t count = rate >= SLOW_LEAST ? look_at_connections(all, slow) : 0;
    paths->congested = (paths->congested << 1 | (count > 0)) & ((1u << LAST) - 1);
    const int needed = paths->slow_count ? 1 : LAST - 1;
    if (rate >= SLOW_BELOW || __builtin_popcount(paths->congested) < needed) {
        paths->slow_count = 0;
    } else if (!paths->slow_count) {
        memcpy(paths->slow, slow, count * sizeof *slow);
        paths->slow_count = count;
    }
    for (uint32_t i = 0; i < paths->slow_count; i++) paths->slow[i].a = 8 * rate;
}

void paths_second(struct inspect *all)
{
    look_for_trouble(all);
    probe_due(all);
    sample_line(all);
}

void paths_report(const struct paths *paths, struct report *r)
{
    for (const struct path_watch *w = paths->watched; w < paths->watched + PATHS_WATCHED; w++)
        if (w->found.code) report_add(r, w->found);
    for (uint32_t i = 0; i < paths->slow_count; i++) report_add(r, paths->slow[i]);
}
