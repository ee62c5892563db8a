#include "sched/division.h"

#include <string.h>

#include "core/check.h"
#include "sched/transport.h"

_Static_assert(TRANSPORT_MAX >= SCHED_MAX_DEVICES + SCHED_MAX_NODES, "a source a GPU and a source a home");

uint32_t division_distance(const struct sched_topology *t, uint32_t node, uint64_t nodes)
{
    uint32_t least = nodes ? UINT32_MAX : 0;
    for (uint32_t i = 0; i < t->nodes_count; i++)
        if (nodes >> i & 1 && t->distance[node][i] < least) least = t->distance[node][i];
    return least;
}

// ---- GPUs ----

static uint32_t first_node(uint64_t nodes)
{
    return nodes ? (uint32_t)__builtin_ctzll(nodes) : SCHED_NO_NODE;
}

static bool before(const struct sched_request *r, const struct division *d, uint32_t a, uint32_t b)
{
    uint32_t x = first_node(d->nodes[a]), y = first_node(d->nodes[b]);
    if (x != y) return x < y;
    int order = strcmp(r->devices[a].pci, r->devices[b].pci);
    return order ? order < 0 : a < b;
}

// Nodes near a device, 0: unknown. If the machine names all of several nodes, that tells nothing.
static uint64_t nodes_of(const struct sched_topology *t, const struct sched_device *device)
{
    const struct sched_pci *pci = sched_topology_pci(t, device->pci);
    bool all = pci && t->nodes_count > 1 && (uint32_t)__builtin_popcountll(pci->nodes) == t->nodes_count;
    return pci && !all ? pci->nodes : 0;
}

void division_gpus(const struct sched_request *r, struct division *out)
{
    out->gpus = r->devices_count;
    for (uint32_t i = 0; i < out->gpus; i++) {
        out->nodes[i] = nodes_of(r->topology, &r->devices[i]);
        uint32_t at = i;
        for (; at > 0 && before(r, out, i, out->order[at - 1]); at--) out->order[at] = out->order[at - 1];
        out->order[at] = i;
    }
}

// A pool is a set of GPUs that the same peers can use. Each of these peers sees all of it, so they divide it alike even
// if they see different GPUs beside it.
struct pool {
    uint64_t gpus;
    const struct sched_gpu_demand *demands;
    uint32_t peers;
    uint32_t users;        // peers that can use it
    uint32_t served_most;  // The users that want at most so many get all that they want.
    uint32_t spare_gpus;   // left by those
    uint32_t unserved;     // the other users; each wants at least an equal part of the spare GPUs
};

static bool is_in_pool(const struct pool *pool, uint32_t peer)
{
    return pool->demands[peer].most > 0 && (pool->demands[peer].usable & pool->gpus) != 0;
}

// Max-min fairness: serves the smallest demands first, as long as they fit into an equal part of the rest.
static void serve_small_demands(struct pool *pool)
{
    pool->spare_gpus = (uint32_t)__builtin_popcountll(pool->gpus);
    for (uint32_t p = 0; p < pool->peers; p++) pool->users += is_in_pool(pool, p);
    pool->unserved = pool->users;
    while (pool->unserved && (pool->served_most + 1) * pool->unserved <= pool->spare_gpus) {
        pool->served_most++;
        for (uint32_t p = 0; p < pool->peers; p++) {
            if (!is_in_pool(pool, p) || pool->demands[p].most != pool->served_most) continue;
            pool->unserved--;
            pool->spare_gpus -= pool->served_most;
        }
    }
}

// A peer's GPUs, as positions in the order of a set.
struct span {
    uint32_t first, count;
};

static struct span find_span(const struct pool *pool, uint32_t peer)
{
    // If all are served, all divide the spare GPUs. So each peer's first GPUs stay near its cores.
    const uint32_t takers = pool->unserved ? pool->unserved : pool->users;
    struct span span = {0};
    uint32_t taker = 0;
    for (uint32_t p = 0; p <= peer; p++) {
        if (!is_in_pool(pool, p)) continue;
        span.first += span.count;
        const bool is_served = pool->demands[p].most <= pool->served_most;
        span.count = is_served ? pool->demands[p].most : 0;
        if (is_served && pool->unserved) continue;
        span.count += division_gpus_from(pool->spare_gpus, taker + 1, takers) -
                      division_gpus_from(pool->spare_gpus, taker, takers);
        taker++;
    }
    return span;
}

static uint64_t take_span(uint64_t set, struct span span, const uint32_t *order, uint32_t gpus)
{
    uint64_t taken = 0;
    uint32_t position = 0;
    for (uint32_t i = 0; i < gpus; i++) {
        if (!(set >> order[i] & 1)) continue;
        if (position >= span.first && position < span.first + span.count) taken |= UINT64_C(1) << order[i];
        position++;
    }
    return taken;
}

uint64_t division_gpus_of_peer(const struct sched_gpu_demand *demands, uint32_t peer, uint32_t peers,
                               const uint32_t *order, uint32_t gpus)
{
    check(peer < peers && gpus <= SCHED_MAX_DEVICES);
    uint64_t left = 0;
    for (uint32_t i = 0; i < gpus; i++) left |= UINT64_C(1) << order[i];
    if (!demands) {
        const uint32_t first = division_gpus_from(gpus, peer, peers);
        return take_span(left, (struct span){first, division_gpus_from(gpus, peer + 1, peers) - first}, order, gpus);
    }

    if (demands[peer].most == 0) return 0;
    left &= demands[peer].usable;
    for (uint32_t p = 0; p < peers; p++) left &= ~demands[p].named;
    uint64_t part = 0;
    while (left) {
        // The next pool has the GPUs with the same users as the first one that is left.
        const int gpu = __builtin_ctzll(left);
        struct pool pool = {.gpus = left, .demands = demands, .peers = peers};
        for (uint32_t p = 0; p < peers; p++)
            pool.gpus &= demands[p].usable >> gpu & 1 ? demands[p].usable : ~demands[p].usable;
        serve_small_demands(&pool);
        part |= take_span(pool.gpus, find_span(&pool, peer), order, gpus);
        left &= ~pool.gpus;
    }
    return part;
}

// ---- cores ----

struct cores {
    uint32_t count[SCHED_MAX_NODES];  // cores of each memory node
    uint32_t next[SCHED_MAX_NODES];   // position in `order` of the node's next core to hand out
    uint16_t order[SCHED_MAX_CPUS];   // cores grouped by node
};

// Groups the cores by node, each in the machine's order. If the machine has several kinds of cores, takes every
// peers-th core in turn, the fast ones first, so that all peers get equal numbers of each kind.
static void order_cores(const struct sched_request *r, struct cores *c)
{
    const struct sched_topology *t = r->topology;
    uint32_t used = 0;
    memset(c, 0, sizeof *c);
    for (uint32_t n = 0; n < t->nodes_count; n++) {
        uint16_t here[SCHED_MAX_CPUS];
        uint32_t stride = t->kinds_count > 1 ? r->peers : 1;
        for (uint32_t kind = 0; kind < t->kinds_count; kind++)
            for (uint32_t i = 0; i < t->facts.cores_usable; i++)
                if (t->cpus[i].node == n && t->cpus[i].kind == kind) here[c->count[n]++] = (uint16_t)i;
        c->next[n] = used;
        for (uint32_t start = 0; start < stride; start++)
            for (uint32_t i = start; i < c->count[n]; i += stride) c->order[used++] = here[i];
    }
}

static uint32_t nearest_with_cores(const struct sched_topology *t, const struct cores *c, uint64_t nodes)
{
    uint32_t best = SCHED_NO_NODE;
    for (uint32_t n = 0; n < t->nodes_count; n++) {
        if (!c->count[n]) continue;
        if (best == SCHED_NO_NODE || division_distance(t, n, nodes) < division_distance(t, best, nodes)) best = n;
    }
    return best;
}

struct peer_part {
    uint32_t cores, first_gpu, gpus;  // GPUs that get a core: at most as many as there are cores
    uint32_t home;
};

static struct peer_part part_of(const struct sched_request *r, const struct division *d, const struct cores *c,
                                uint32_t peer)
{
    const struct sched_topology *t = r->topology;
    uint32_t from = division_from(t->facts.cores_usable, peer, r->peers);
    uint32_t to = division_from(t->facts.cores_usable, peer + 1, r->peers);
    struct peer_part p = {.cores = to - from, .first_gpu = division_gpus_from(d->gpus, peer, r->peers)};
    p.gpus = division_gpus_from(d->gpus, peer + 1, r->peers) - p.first_gpu;
    uint64_t near = p.gpus ? d->nodes[d->order[p.first_gpu]] : 0;
    p.home = near ? nearest_with_cores(t, c, near) : t->cpus[(from + to) / 2].node;
    if (p.gpus > p.cores) p.gpus = p.cores;
    return p;
}

// Sources: the GPUs in order (0 units for one without a core), then one home for each memory node. Sinks: memory nodes.
static void fill_costs(const struct sched_request *r, const struct division *d, const struct cores *c,
                       struct transport *t)
{
    const struct sched_topology *m = r->topology;
    t->sources = d->gpus + m->nodes_count;
    t->sinks = m->nodes_count;
    memset(t->supply, 0, sizeof t->supply);
    for (uint32_t p = 0; p < r->peers; p++) {
        struct peer_part part = part_of(r, d, c, p);
        for (uint32_t g = 0; g < part.gpus; g++) t->supply[part.first_gpu + g] = 1;
        t->supply[d->gpus + part.home] += part.cores - part.gpus;
    }
    for (uint32_t n = 0; n < m->nodes_count; n++) {
        t->capacity[n] = c->count[n];
        for (uint32_t g = 0; g < d->gpus; g++)
            t->cost[g][n] = (int32_t)(SCHED_COST_FAR * division_distance(m, n, d->nodes[d->order[g]]));
        for (uint32_t home = 0; home < m->nodes_count; home++) t->cost[d->gpus + home][n] = m->distance[n][home];
    }
}

static void hand_out(struct cores *c, struct division *d, uint32_t peer, uint32_t node, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) d->owner[c->order[c->next[node]++]] = (uint16_t)peer;
}

void division_make(const struct sched_request *r, struct division *out)
{
    const struct sched_topology *m = r->topology;
    check(m->facts.cores_usable >= r->peers);
    struct cores c;
    struct transport t;
    division_gpus(r, out);
    order_cores(r, &c);
    fill_costs(r, out, &c, &t);
    transport_solve(&t);
    for (uint32_t p = 0; p < r->peers; p++) {
        struct peer_part part = part_of(r, out, &c, p);
        for (uint32_t n = 0; n < m->nodes_count; n++)
            for (uint32_t g = 0; g < part.gpus; g++) hand_out(&c, out, p, n, t.flow[part.first_gpu + g][n]);
        uint16_t *of_home = t.flow[out->gpus + part.home];
        uint32_t left = part.cores - part.gpus;
        while (left) {  // from this home's cores, the nearest first
            uint32_t best = SCHED_NO_NODE;
            for (uint32_t n = 0; n < m->nodes_count; n++)
                if (of_home[n] && (best == SCHED_NO_NODE || m->distance[n][part.home] < m->distance[best][part.home]))
                    best = n;
            check(best != SCHED_NO_NODE);
            uint32_t take = left < of_home[best] ? left : of_home[best];
            hand_out(&c, out, p, best, take);
            of_home[best] = (uint16_t)(of_home[best] - take);
            left -= take;
        }
    }
}
