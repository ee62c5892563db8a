// Refused, dropped and lost messages as JSON (docs/reference/json.md): the counters in `status` and `peers`.
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "gossip/gossip.h"
#include "runs/peer.h"
#include "node/control/counts_json.h"
#include "node/net/network.h"

// A counter with its name.
struct count {
    const char *key;
    uint64_t value;
};

static void put(json_t *o, const char *key, uint64_t value)
{
    json_object_set_new(o, key, json_integer((json_int_t)value));
}

static void put_all(json_t *o, const struct count *counts, size_t count)
{
    for (size_t i = 0; i < count; i++) put(o, counts[i].key, counts[i].value);
}

#define PUT_ALL(o, ...) \
    put_all(o, (const struct count[]){__VA_ARGS__}, sizeof((const struct count[]){__VA_ARGS__}) / sizeof(struct count))

static json_t *classes_json(const uint64_t counts[LINK_CLASS_COUNT])
{
    json_t *o = json_object();
    for (int i = 0; i < LINK_CLASS_COUNT; i++) put(o, link_class_name((enum link_class)i), counts[i]);
    return o;
}

uint64_t refused_total(const struct network *net, const struct links_stats *stats)
{
    return stats->refused_total + net->refused;
}

// Omits counters that are 0, so that a healthy peer's object is empty.
json_t *refused_json(const struct network *net, const struct links_stats *stats)
{
    json_t *links = json_object(), *messages = json_object();
    for (int i = 0; i < LINK_REASON_COUNT; i++)
        if (stats->refused[i]) put(links, link_reason_name((enum link_reason)i), stats->refused[i]);
    for (int type = 0; type < NODE_TYPES; type++) {
        for (int err = 0; err < CORE_ERR_COUNT; err++) {
            if (!net->refused_by[type][err]) continue;
            char name[96];
            snprintf(name, sizeof name, "%s %s", message_info((enum message_type)type)->name,
                     core_error_name((enum core_err)err));
            put(messages, name, net->refused_by[type][err]);
        }
    }
    return json_pack("{s:o, s:o}", "links", links, "messages", messages);
}

json_t *dropped_json(const struct network *net, const struct links_stats *stats)
{
    json_t *o = classes_json(stats->dropped);
    PUT_ALL(o, {"outbox", net->dropped.outbox}, {"outbound", net->dropped.outbound}, {"blobs", net->dropped.blobs},
            {"chunks", net->dropped.chunks}, {"waiters", net->dropped.waiters});
    return o;
}

json_t *links_json(const struct links_stats *stats)
{
    json_t *o = json_object(), *ways = json_object();
    PUT_ALL(o, {"up", stats->up}, {"dialling", stats->dialling}, {"strangers", stats->strangers}, {"slow", stats->slow},
            {"floods", stats->floods}, {"overfed", stats->overfed}, {"handshakes_refused", stats->handshakes_refused},
            {"fallbacks", stats->fallbacks}, {"relayed", stats->relayed}, {"carried", stats->carried},
            {"carried_bytes", stats->carried_bytes});
    json_object_set_new(o, "flooded", classes_json(stats->flooded));
    for (int i = LINK_WAY_NONE + 1; i < LINK_WAY_COUNT; i++) put(ways, link_way_name((enum link_way)i), stats->ways[i]);
    json_object_set_new(o, "bulk_lanes", ways);
    return o;
}

json_t *gossip_json(const struct peer *peer)
{
    const struct gossip *g = peer_gossip(peer);
    struct gossip_counts c;
    gossip_counts_get(g, &c);
    struct peer_counts rounds;
    peer_counts_get(peer, &rounds);
    json_t *o = json_object();
    PUT_ALL(o, {"casts_sent", c.casts_sent}, {"casts_received", c.casts_received},
            {"casts_duplicate", c.casts_duplicate}, {"casts_delivered", c.casts_delivered}, {"grafts", c.grafts},
            {"repaired", c.repaired}, {"refused", c.refused});
    json_t *by = json_object();
    for (int i = 0; i < GOSSIP_REFUSED_COUNT; i++)
        if (c.refusals[i]) put(by, gossip_refusal_name((enum gossip_refusal)i), c.refusals[i]);
    json_object_set_new(o, "refused_by", by);
    PUT_ALL(o, {"equivocations", c.equivocations}, {"muted", c.muted}, {"unsampled", c.unsampled}, {"syncs", c.syncs},
            {"limited", c.limited}, {"exchanges", c.exchanges}, {"accusations", c.accusations},
            {"refutations", c.refutations}, {"rounds_refused", rounds.refused}, {"health", gossip_health(g)});
    return o;
}

json_t *coordinates_json(const struct coordinates_point *p)
{
    return json_pack("{s:[i,i,i], s:I, s:f}", "at_us", (int)p->at_us[0], (int)p->at_us[1], (int)p->at_us[2],
                     "height_us", (json_int_t)p->height_us, "error", p->error / 1000.0);
}

json_t *link_json(const struct link_stats *stats)
{
    json_t *o = json_object();
    json_object_set_new(o, "address", json_string(stats->address));
    json_object_set_new(o, "dialled", json_boolean(stats->dialled_by_us));
    json_object_set_new(o, "bulk_lane", json_string(link_way_name(stats->way)));
    json_object_set_new(o, "waiting", classes_json(stats->waiting));
    json_object_set_new(o, "dropped", classes_json(stats->dropped));
    json_object_set_new(o, "flooded", classes_json(stats->flooded));
    json_object_set_new(o, "bulk_credit", json_integer(stats->bulk_credit));
    return o;
}

// Resources used by the process: present and maximum memory, total processor time.
json_t *process_json(void)
{
    struct rusage use;
    unsigned long long total = 0, resident = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    if (f && fscanf(f, "%llu %llu", &total, &resident) != 2) resident = 0;
    if (f) fclose(f);
    json_t *o = json_object();
    put(o, "rss_bytes", resident * (uint64_t)sysconf(_SC_PAGESIZE));
    if (getrusage(RUSAGE_SELF, &use)) return o;
    put(o, "rss_peak_bytes", (uint64_t)use.ru_maxrss * 1024);
    double cpu_s = (double)use.ru_utime.tv_sec + (double)use.ru_stime.tv_sec +
                   (double)(use.ru_utime.tv_usec + use.ru_stime.tv_usec) / 1e6;
    json_object_set_new(o, "cpu_s", json_real(cpu_s));
    return o;
}
