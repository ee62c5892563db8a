#include "node/look/map.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "core/check.h"
#include "node/clock.h"
#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/look/map_answer.h"
#include "node/look/map_draw.h"
#include "node/look/map_hardware.h"
#include "node/look/map_total.h"
#include "node/look/polls.h"
#include "node/net/network.h"
#include "node/node.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { MAP_ANSWER_MS = 1000, MAP_MS = 6000, TARGETS_KEPT_MS = 333, RATE_LEAST_MS = 1000 };
enum { LINKS_SIZE = MAP_LINKS_MAX * MAP_LINK_SIZE };
enum { DEVICES_SIZE = ATLAS_DEVICES_MAX * sizeof(struct atlas_device) + MAP_EXCHANGES_SIZE };

struct map_state {
    struct map_state *next;  // next running map
    struct maps *all;
    struct session *session;
    uint64_t nonce, began_ms;
    struct map_runs runs;     // runs whose sums are drawn
    struct atlas_snapshot s;  // until it is settled, the peers are sorted by id
    struct map_answers answers;
    uint32_t *asked;  // the indices in the snapshot of the poll's targets
    uint32_t count;
    struct poll *poll;              // until it ends
    struct map_hardware *hardware;  // while that is asked for
    struct map_total *total;        // the same
    bool needs_total;               // the request names one, and it isn't in the snapshot yet
    bool drawing;                   // a worker has the snapshot: no more answers are accepted
};

// ---- this peer's answer ----

// Mean rate since the last query, over at least a second; the first time, since the link came up.
static uint64_t rate(struct maps *all, struct node_link *link, const struct link_stats *stats)
{
    const uint64_t total = stats->tx_bytes[0] + stats->tx_bytes[1] + stats->rx_bytes[0] + stats->rx_bytes[1];
    const uint64_t since_ms = link->rate_ms ? link->rate_ms : stats->up_since_ms;
    if (all->rt->now_ms < since_ms + RATE_LEAST_MS) return link->rate;
    link->rate = (total - link->rate_bytes) * 1000 / (all->rt->now_ms - since_ms);
    link->rate_bytes = total;
    link->rate_ms = all->rt->now_ms;
    return link->rate;
}

// The members whose links are told. Returns their number.
static uint32_t list_linked(struct maps *all, struct core_id out[MAP_LINKS_MAX])
{
    struct link_stats stats;
    uint32_t count = 0;
    for (uint32_t i = 0; count < MAP_LINKS_MAX && links_stats_at(all->network->links, i, &stats); i++)
        if (stats.up && node_link_find(all->network, &stats.id)) out[count++] = stats.id;
    return count;
}

// 1 + the index of the relay's link: this peer is linked to the relay, too.
static uint64_t relay_place(const struct core_id *linked, uint32_t count, const struct link_stats *carried)
{
    for (uint32_t i = 0; carried->relayed && i < count; i++)
        if (id_equal(&linked[i], &carried->by)) return i + 1;
    return 0;
}

static void write_links(struct maps *all, struct writer *w)
{
    struct core_id linked[MAP_LINKS_MAX];
    const uint32_t count = list_linked(all, linked);
    for (uint32_t i = 0; i < count; i++) {
        struct node_link *link = node_link_find(all->network, &linked[i]);
        struct link_stats stats;
        check(links_stats_of(all->network->links, &linked[i], &stats));
        struct gossip_member m;
        const bool timed =
            gossip_member_find(peer_gossip(all->protocol->peer), &stats.id, &m) && m.rtt_us <= UINT32_MAX;
        write_bytes(w, stats.id.bytes, CORE_ID_SIZE);
        write_u32(w, timed ? (uint32_t)m.rtt_us : 0);
        write_u64(w, rate(all, link, &stats) | relay_place(linked, count, &stats) << MAP_RATE_BITS);
    }
}

// Others' loops tell of load, and are as private.
static void write_exchanges(struct maps *all, const struct core_id *only, struct writer *w)
{
    uint8_t bytes[MAP_EXCHANGES_SIZE];
    struct writer list = writer_over(bytes, sizeof bytes);
    DRIVERS_EACH(all->drivers, exchanges, row->exchanges(own, only, &list));
    if (!list.size) return;
    write_u8(w, MAP_ENTRY_EXCHANGES);
    write_u8(w, 0);
    write_slice(w, (struct slice){bytes, list.size});
}

// Writes its devices, the CPU as "4 cpus" and GPUs by their model, and what else it lends.
static void write_devices(struct maps *all, bool shows_load, struct writer *w)
{
    uint32_t mask = 0;
    DRIVERS_EACH(all->drivers, targets, mask |= row->targets(own));
    if (mask) {
        write_u8(w, MAP_ENTRY_TARGETS);
        write_u8(w, 0);
        write_u32(w, sizeof mask);
        write_u32(w, mask);
    }
    for (uint32_t i = 0; i < all->devices->count; i++) {
        const struct device *l = &all->devices->device[i];
        if (l->number == SCHED_NO_LANE) continue;
        char name[32];
        const uint32_t threads = all->devices->placement.lanes[l->number].threads;
        if (i == DEVICE_CPU)
            snprintf(name, sizeof name, "%u cpu%s", threads, threads == 1 ? "" : "s");
        else
            snprintf(name, sizeof name, "%.31s", l->facts.name);
        write_u8(w, i != DEVICE_CPU);
        write_u8(w, !shows_load ? UINT8_MAX : (uint8_t)(device_busy(l) * 100));
        write_slice(w, (struct slice){(const uint8_t *)name, strlen(name)});
    }
    DRIVERS_EACH(all->drivers, lends, row->lends(own, w));
}

void map_write_own(struct maps *all, const struct core_id *asker, struct writer *w)
{
    uint8_t links[LINKS_SIZE], devices[DEVICES_SIZE];
    const bool shows_load = !asker || self_shows_load(all->self);
    struct writer l = writer_over(links, sizeof links), d = writer_over(devices, sizeof devices);
    write_links(all, &l);
    write_exchanges(all, shows_load ? NULL : asker, &d);
    write_devices(all, shows_load, &d);
    write_slice(w, (struct slice){links, l.size});
    if (!d.overflowed) write_bytes(w, devices, d.size);
}

// ---- the verb ----

static void closed(struct session *s)
{
    struct map_state *m = s->state;
    for (struct map_state **at = &m->all->first; *at; at = &(*at)->next) {
        if (*at != m) continue;
        *at = m->next;
        break;
    }
    polls_cancel(m->all->polls, m->poll);
    map_hardware_close(m->hardware);
    map_total_close(m->total);
    atlas_snapshot_free(&m->s);
    free(m->asked);
    free(m);
}

static void drawn(void *context, uint64_t nonce, const char *json)
{
    struct maps *all = context;
    struct map_state *m = all->first;
    while (m && m->nonce != nonce) m = m->next;
    if (!m) return;  // the request has ended
    if (json)
        session_end_text(m->session, 0, json);
    else
        session_fail(m->session, CORE_ERR_NO_MEMORY, "give the daemon more memory", "out of memory for the map");
}

static void tell_targets(const struct maps *all, struct session *s, int silent)
{
    session_end(s, 0, json_pack("{s:I, s:i}", "targets", (json_int_t)all->targets, "silent", silent));
}

static void finish_targets(struct map_state *m)
{
    int silent = 0;
    for (uint32_t i = 0; i < m->count; i++) silent += !m->s.peers[m->asked[i]].answered;
    m->all->targets = m->answers.targets;
    m->all->targets_ms = silent ? 0 : m->began_ms + TARGETS_KEPT_MS;
    tell_targets(m->all, m->session, silent);
}

// A layout has the flows of runs, too, so the loops get the numbers behind theirs.
static void place_loops(struct map_state *m)
{
    for (uint32_t i = 0; i < m->s.flow_count; i++) m->s.flows[i].run += m->runs.count;
    memcpy(m->runs.loops, m->s.loops, sizeof m->runs.loops);
    m->runs.loop_count = m->s.loop_count;
    m->s.loop_count = 0;
}

// False: its contributors are still being asked.
static bool add_total(struct map_state *m)
{
    enum core_err err = CORE_ERR_OK;
    if (!m->total) {
        m->total = map_total_open(m->session->server, m->all->protocol->peer);
        DRIVERS_EACH(m->all->drivers, total, if (m->total && !err) err = row->total(own, &m->runs, m->total));
    }
    if (m->total && !err && !map_total_tick(m->total)) return false;
    if (m->total && !err) m->s.total = map_total_json(m->total);
    map_total_close(m->total);
    m->total = NULL;
    m->needs_total = false;
    return true;
}

static void finish(struct map_state *m)
{
    const bool hw = session_flag(m->session, "hw");
    if (m->needs_total && !add_total(m)) return;
    if (session_flag(m->session, "only_total")) {
        m->drawing = true;
        session_end(m->session, 0, json_pack("{s:O?}", "total", m->s.total));
        return;
    }
    if (hw && !m->hardware) m->hardware = map_hardware_open(m->session->server, &m->s);
    if (m->hardware && !map_hardware_tick(m->hardware)) return;
    map_hardware_close(m->hardware);
    m->hardware = NULL;
    m->drawing = true;
    if (session_flag(m->session, "targets")) {
        finish_targets(m);
        return;
    }
    const bool layout = session_flag(m->session, "layout");
    if (layout && !hw && !m->runs.count && !m->runs.step)
        DRIVERS_EACH(m->all->drivers, find_flows, row->find_flows(own, NULL, &m->runs));
    if (layout) place_loops(m);
    enum core_err err = CORE_ERR_OK;
    DRIVERS_EACH(m->all->drivers, flows, if (!err) err = row->flows(own, &m->runs, &m->s));
    if (err)
        drawn(m->all, m->nonce, NULL);
    else
        map_draw(&m->all->rt->io, &m->s, layout ? &m->runs : NULL, hw, m->nonce, drawn, m->all);
}

static void tick(struct session *s, uint64_t now_ms)
{
    (void)now_ms;
    struct map_state *m = s->state;
    if (!m->poll && !m->drawing) finish(m);
}

static enum core_err take_answer(void *context, uint32_t index, struct poll_content content)
{
    struct map_state *m = context;
    return content.err ? CORE_ERR_OK : map_answer_take(&m->answers, &m->s, m->asked[index], content.bytes);
}

static void poll_ended(void *context)
{
    struct map_state *m = context;
    m->poll = NULL;
    finish(m);
}

static void copy_text(char *out, size_t size, struct slice from)
{
    snprintf(out, size, "%.*s", (int)(from.size < size ? from.size : size - 1), (const char *)from.data);
}

static void note_member(struct maps *all, const struct gossip_member *from, struct atlas_peer *p)
{
    char name[64];
    *p = (struct atlas_peer){.id = from->id, .self = from->self, .located = from->located};
    snprintf(p->name, sizeof p->name, "%s", member_name(all->protocol->peer, &from->id, name));
    copy_text(p->site, sizeof p->site, from->site);
    memcpy(&p->host, from->host.bytes, sizeof p->host);
    p->state = from->state == GOSSIP_ALIVE     ? ATLAS_ALIVE
               : from->state == GOSSIP_SUSPECT ? ATLAS_SUSPECT
               : from->state == GOSSIP_LEFT    ? ATLAS_LEFT
                                               : ATLAS_DEAD;
    p->slow = from->slow;
    for (int d = 0; d < 3 && from->located; d++) p->at[d] = from->coordinates.at_us[d];
    p->above = from->located ? from->coordinates.height_us : 0;
}

static enum core_err note_members(struct maps *all, struct map_state *m)
{
    const struct gossip *g = peer_gossip(all->protocol->peer);
    const uint32_t count = gossip_member_count(g);
    m->s.peers = calloc(count + 1, sizeof *m->s.peers);
    if (!m->s.peers) return CORE_ERR_NO_MEMORY;
    snprintf(m->s.mesh, sizeof m->s.mesh, "%s", all->self->charter.name);
    m->s.taken_s = node_wall_s();
    for (uint32_t i = 0; i < count; i++) {
        struct gossip_member member;
        gossip_member_at(g, i, &member);
        note_member(all, &member, &m->s.peers[i]);
    }
    m->s.peer_count = count;
    map_answer_sort_peers(&m->s);
    return CORE_ERR_OK;
}

static enum core_err take_own_answer(struct maps *all, struct map_state *m)
{
    uint8_t bytes[4 + LINKS_SIZE + DEVICES_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    const struct atlas_peer *self = map_answer_find_peer(&m->s, &all->self->key.id);
    if (!self) return CORE_ERR_OK;
    map_write_own(all, NULL, &w);
    return map_answer_take(&m->answers, &m->s, (uint32_t)(self - m->s.peers), (struct slice){bytes, w.size});
}

static enum core_err poll_members(struct maps *all, struct map_state *m)
{
    const double limit_ms = session_number(m->session, "patience_ms", MAP_MS);
    struct poll_target *targets = calloc(m->s.peer_count + 1, sizeof *targets);
    m->asked = calloc(m->s.peer_count + 1, sizeof *m->asked);
    for (uint32_t i = 0; targets && m->asked && i < m->s.peer_count; i++) {
        if (m->s.peers[i].self || m->s.peers[i].state > ATLAS_SUSPECT) continue;
        targets[m->count].id = m->s.peers[i].id;
        m->asked[m->count++] = i;
    }
    const struct poll_request request = {.topic = POLL_LINKS,
                                         .targets = targets,
                                         .count = m->count,
                                         .members = m->count + 1,
                                         .patience_ms = MAP_ANSWER_MS,
                                         .limit_ms = limit_ms >= 0 && limit_ms < MAP_MS ? (uint64_t)limit_ms : MAP_MS,
                                         .answered = take_answer,
                                         .ended = poll_ended,
                                         .context = m};
    if (targets && m->asked) m->poll = polls_ask(all->polls, &request, all->rt->now_ms);
    free(targets);
    return m->poll ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

void verb_map(struct maps *all, struct session *s)
{
    struct map_runs runs = {0};
    if (session_flag(s, "targets") && all->rt->now_ms < all->targets_ms) {
        tell_targets(all, s, 0);
        return;
    }
    DRIVERS_EACH(all->drivers, find_flows, if (!row->find_flows(own, s, &runs)) return );
    struct map_state *m = calloc(1, sizeof *m);
    if (m) {
        *m =
            (struct map_state){.all = all, .session = s, .began_ms = all->rt->now_ms, .runs = runs, .next = all->first};
        m->answers.shows_loops = !runs.count && !runs.step && !session_flag(s, "hw");
        m->needs_total = runs.step || (runs.count == 1 && !runs.served[0][0]);
        random_bytes(&m->nonce, sizeof m->nonce);
        all->first = m;
        s->state = m;
        s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
    }
    if (m && runs.count) snprintf(m->s.path_of, sizeof m->s.path_of, "%s", runs.served[runs.count - 1]);
    if (m && session_flag(s, "only_total"))
        finish(m);
    else if (!m || note_members(all, m) || take_own_answer(all, m) || poll_members(all, m))
        session_fail(s, CORE_ERR_NO_MEMORY, "give the daemon more memory", "out of memory for the map");
}
