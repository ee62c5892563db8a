// The verbs status and peers: this peer's view of the mesh.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/json_values.h"
#include "mesh/identity/mesh_title.h"
#include "node/build_info.h"
#include "node/clock.h"
#include "node/closed_lab.h"
#include "node/compute/hw.h"
#include "node/control/control_server.h"
#include "node/control/counts_json.h"
#include "node/control/names.h"
#include "node/control/verbs.h"
#include "node/job_limits.h"
#include "node/parts.h"
#include "node/look/http.h"
#include "node/look/work_list.h"
#include "node/net/discovery.h"
#include "node/driver.h"
#include "node/blobs.h"
#include "node/compute/devices.h"
#include "node/home/members_file.h"
#include "node/net/network.h"
#include "node/net/steward_links.h"
#include "node/protocol.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "node/store/keeper.h"
#include "node/net/reachability.h"
#include "node/rest_control.h"
#include "node/doctor/checks_daemon.h"
#include "node/doctor/doctor_home.h"
#include "node/doctor/checks_release.h"

// Summary of the members; `dead_ms`: time since the latest unreachable one was lost.
struct seen_members {
    uint32_t up, presumed, known, suspect, slow, unreachable, stopped, left;
    uint64_t dead_ms;
};

// A restarted peer takes the members in its home for alive, until it has had the time to miss them.
static bool is_presumed(const struct work_parts *p, const struct gossip_member *m)
{
    enum { MISSED_MS = 10000 };
    return m->state == GOSSIP_ALIVE && !m->heard_ms && m->since_ms == p->self->started_ms &&
           p->rt->now_ms < p->self->started_ms + MISSED_MS;
}

static struct seen_members see_members(const struct work_parts *p)
{
    const struct gossip *g = peer_gossip(p->protocol->peer);
    struct seen_members seen = {0};
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (m.self || (m.ephemeral && m.state == GOSSIP_DEAD)) continue;  // nobody expects it back
        seen.known++;
        if (m.other_release) continue;
        seen.up += m.state == GOSSIP_ALIVE;
        seen.presumed += is_presumed(p, &m);
        seen.suspect += m.state == GOSSIP_SUSPECT;
        seen.slow += m.slow;
        seen.left += m.state == GOSSIP_LEFT;
        seen.unreachable += m.state == GOSSIP_DEAD;
        seen.stopped += m.state == GOSSIP_DEAD && m.stopped;
        if (m.state != GOSSIP_DEAD) continue;
        const uint64_t dead_ms = members_file_dead_ms(p->members, &m);
        if (seen.unreachable == 1 || dead_ms < seen.dead_ms) seen.dead_ms = dead_ms;
    }
    return seen;
}

// Problems that doctor finds without asking other members. `healthy`: no check fails.
static json_t *problems_json(const struct work_parts *p, bool *healthy)
{
    json_t *list = json_array();
    struct checks *c = calloc(1, sizeof *c);
    *healthy = true;
    if (!c) return list;
    checks_of_node(p, c);
    doctor_disk(c, p->rt->home.path);
    *healthy = checks_worst(c) != CHECKS_FAIL;
    for (uint32_t i = 0; i < c->count; i++)
        if (c->lines[i].trouble) json_array_append_new(list, checks_line_json(&c->lines[i]));
    free(c);
    return list;
}

// Names of the devices that work for this peer, the fastest type first: "nvidia:0, cpu".
static json_t *device_names(const struct work_parts *p)
{
    char text[1024] = "";
    size_t used = 0;
    for (uint32_t i = 1; i <= p->devices->count; i++) {
        const struct device *l = &p->devices->device[i % p->devices->count];
        if (device_state(p->devices, l) != DEVICE_UP || used + sizeof l->name + 2 > sizeof text) continue;
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%s", used ? ", " : "", l->name);
    }
    return json_string(text);
}

// Converts `then_ms` of this peer's clock to a time of day.
static json_t *time_ago_json(const struct work_parts *p, uint64_t then_ms)
{
    return json_time(node_wall_s() - (p->rt->now_ms - then_ms) / 1000);
}

static json_t *addresses_json(struct slice encoded)
{
    json_t *list = json_array();
    struct address_list addresses;
    if (encoded.size == 0 || address_list_decode(encoded, &addresses)) return list;
    for (uint32_t i = 0; i < addresses.count; i++) {
        char text[ADDRESS_TEXT_MAX];
        address_format(&addresses.items[i], text);
        json_array_append_new(list, json_string(text));
    }
    return list;
}

static const char *role_text(const struct work_parts *p, const struct certificate *c)
{
    const uint32_t roles = certificate_roles(c, &p->self->revoked);
    if (roles & (ROLE_STEWARD | ROLE_GUEST)) return roles & ROLE_GUEST ? "guest" : "steward";
    return roles & ROLE_FOUNDER ? "founder" : roles & ROLE_SPONSOR ? "sponsor" : "member";
}

// The owner's limits for the line, in bits a second; null: no limit.
static json_t *line_json(const struct node_options *o)
{
    json_t *line = json_object();
    json_object_set_new(line, "upload", o->upload_bits ? json_integer((json_int_t)o->upload_bits) : json_null());
    json_object_set_new(line, "download", o->download_bits ? json_integer((json_int_t)o->download_bits) : json_null());
    return line;
}

static void set_mesh(json_t *o, const struct charter *charter)
{
    char title[MESH_TITLE_SIZE];
    mesh_title_decode(charter->name, title);
    json_object_set_new(o, "mesh", json_hash(&charter->id));
    json_object_set_new(o, "mesh_name", json_string(charter->name));
    json_object_set_new(o, "mesh_title", json_string(title));
    json_object_set_new(o, "fault_model", json_string(charter_fault_model_name(charter->fault_model)));
}

static size_t count_living_hosts(const struct gossip *g)
{
    json_t *seen = json_object();
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        char host[HOST_ID_SIZE];
        gossip_member_at(g, i, &m);
        if (m.self || m.state == GOSSIP_ALIVE) json_object_set_new(seen, host_id_text(&m.host, host), json_true());
    }
    const size_t count = json_object_size(seen);
    json_decref(seen);
    return count;
}

static void set_peers(json_t *o, const struct work_parts *p)
{
    const struct seen_members seen = see_members(p);
    json_object_set_new(o, "hosts_up", json_integer((json_int_t)count_living_hosts(peer_gossip(p->protocol->peer))));
    json_object_set_new(o, "peers_up", json_integer(seen.up));
    json_object_set_new(o, "peers_presumed", json_integer(seen.presumed));
    json_object_set_new(o, "peers_known", json_integer(seen.known));
    json_object_set_new(o, "peers_suspect", json_integer(seen.suspect));
    json_object_set_new(o, "peers_slow", json_integer(seen.slow));
    json_object_set_new(o, "peers_unreachable", json_integer(seen.unreachable));
    json_object_set_new(o, "peers_stopped", json_integer(seen.stopped));
    json_object_set_new(o, "unreachable_since",
                        seen.unreachable ? time_ago_json(p, p->rt->now_ms - seen.dead_ms) : json_null());
    json_object_set_new(o, "peers_left", json_integer(seen.left));
    json_object_set_new(o, "other_releases", checks_releases_json(p->protocol->peer));
}

static void set_site(json_t *o, const struct gossip_member *m)
{
    json_object_set_new(o, "site", json_stringn(m->site.size ? (const char *)m->site.data : "", m->site.size));
    json_object_set_new(o, "site_found", json_boolean(m->site_found));
}

static void set_ephemeral(json_t *o, const struct work_parts *p)
{
    const bool ephemeral = p->self->settings.ephemeral;
    uint32_t coming = 0;
    const uint32_t at_risk = ephemeral ? keeper_at_risk(p->keeper, &coming) : 0;
    json_object_set_new(o, "ephemeral", json_boolean(ephemeral));
    json_object_set_new(o, "objects_at_risk", json_integer(at_risk));
    json_object_set_new(o, "objects_to_copy", json_integer(coming));
}

// Null in a private mesh.
static json_t *public_links_json(const struct work_parts *p, const struct links_stats *stats)
{
    if (!charter_is_public(&p->self->charter)) return json_null();
    return json_pack("{s:i, s:i, s:i}", "stewards", (int)p->self->revoked.roster.count, "stewards_linked",
                     (int)steward_links_up(p->network), "guests_linked", (int)stats->guests);
}

void verb_status(const struct work_parts *p, struct session *s)
{
    bool healthy;
    json_t *problems = problems_json(p, &healthy);
    struct links_stats stats;
    links_stats(p->network->links, &stats);
    json_t *o = json_object();
    json_object_set_new(o, "healthy", json_boolean(healthy));
    json_object_set_new(o, "problems", problems);
    json_object_set_new(o, "id", json_id(&p->self->key.id));
    json_object_set_new(o, "name", json_string(p->self->own.name));
    set_mesh(o, &p->self->charter);
    json_object_set_new(o, "role", json_string(role_text(p, &p->self->own)));
    struct gossip_member self = {0};
    (void)gossip_member_find(peer_gossip(p->protocol->peer), &p->self->key.id, &self);
    set_site(o, &self);
    struct coordinates_point at;
    bool located = gossip_coordinates(peer_gossip(p->protocol->peer), &at);
    json_object_set_new(o, "coordinates", located ? coordinates_json(&at) : json_null());
    json_object_set_new(o, "version", json_string(NODE_VERSION));
    json_object_set_new(o, "level", json_integer(self.level));
    json_object_set_new(o, "protocol", json_integer(MESSAGE_VERSION));
    json_object_set_new(o, "state", json_string(p->rt->state == NODE_UP ? "up" : "leaving"));
    json_object_set_new(o, "resting", rest_control_json(p->rest_control));
    json_object_set_new(o, "home", json_path(p->rt->home.path));
    json_object_set_new(o, "pid", json_integer(getpid()));
    json_object_set_new(o, "port", json_integer(p->self->port));
    json_object_set_new(o, "port_taken", p->self->port_taken ? json_integer(p->self->port_taken) : json_null());
    const uint16_t bulk = links_bulk_port(p->network->links);
    json_object_set_new(o, "bulk_port", json_integer(bulk ? bulk : p->self->bulk_port));
    json_object_set_new(o, "helper", json_boolean(p->self->helper));
    set_ephemeral(o, p);
    json_object_set_new(o, "reached", json_string(reachability_name(p->reachability->state)));
    json_object_set_new(o, "bulk_reached", json_string(reachability_name(reachability_of_bulk(p->reachability))));
    json_object_set_new(o, "addresses", addresses_json((struct slice){p->self->address_bytes, p->self->address_size}));
    json_object_set_new(o, "lan", discovery_lan_json(p->discovery));
    json_object_set_new(o, "port_map", discovery_portmap_json(p->discovery));
    json_object_set_new(o, "find", notices_json(&p->discovery->notices));
    char lone[ADDRESS_TEXT_MAX];
    const bool alone = discovery_lone_address(p->discovery, lone);
    json_object_set_new(o, "lone_address", alone ? json_string(lone) : json_null());
    json_object_set_new(o, "line", line_json(p->self->options));
    json_object_set_new(o, "uptime_s", json_integer((json_int_t)((p->rt->now_ms - p->self->started_ms) / 1000)));
    json_object_set_new(o, "http", json_integer(http_port(*p->http)));
    set_peers(o, p);
    json_object_set_new(o, "jobs", job_limits_json(p->protocol));
    json_object_set_new(o, "cpus", json_integer(p->devices->placement.cpus));
    json_object_set_new(o, "device", device_names(p));
    json_object_set_new(o, "lanes", hw_peer_devices_json(p->devices));
    json_object_set_new(o, "memory_bytes", json_integer((json_int_t)p->devices->memory_bytes));
    json_object_set_new(o, "answer_memory_bytes", json_integer((json_int_t)devices_lend(p->devices)));
    json_object_set_new(o, "memory_used_bytes", json_integer((json_int_t)p->blobs->bytes));
    DRIVERS_EACH(p->drivers, status, row->status(own, o));
    work_list_report(p, o);
    json_object_set_new(o, "record_height",
                        json_integer((json_int_t)p->drivers->runs->decisions(p->drivers->own_runs)));
    json_object_set_new(o, "tx_bytes", json_integer((json_int_t)(stats.tx_bytes[0] + stats.tx_bytes[1])));
    json_object_set_new(o, "rx_bytes", json_integer((json_int_t)(stats.rx_bytes[0] + stats.rx_bytes[1])));
    json_object_set_new(o, "bulk_tx_bytes", json_integer((json_int_t)stats.tx_bytes[CHANNEL_BULK]));
    json_object_set_new(o, "bulk_rx_bytes", json_integer((json_int_t)stats.rx_bytes[CHANNEL_BULK]));
    json_object_set_new(o, "refused", json_integer((json_int_t)refused_total(p->network, &stats)));
    json_object_set_new(o, "refused_by", refused_json(p->network, &stats));
    json_object_set_new(o, "dropped", dropped_json(p->network, &stats));
    json_object_set_new(o, "links", links_json(&stats));
    json_object_set_new(o, "public_links", public_links_json(p, &stats));
    json_object_set_new(o, "gossip", gossip_json(p->protocol->peer));
    json_object_set_new(o, "process", process_json());
    json_object_set_new(o, "disk", json_string(p->rt->disk.full ? "full" : "ok"));
    session_end(s, healthy ? 0 : 1, o);
}

static json_t *peer_json(const struct work_parts *p, const struct gossip_member *m)
{
    json_t *o = json_object();
    char name[64];
    struct certificate c;
    bool known = certificate_decode(m->certificate, &c) == CORE_ERR_OK;
    struct link_stats stats = {0};
    bool linked = links_stats_of(p->network->links, &m->id, &stats) && stats.up;
    json_object_set_new(o, "name", json_string(member_name(p->protocol->peer, &m->id, name)));
    json_object_set_new(o, "id", json_id(&m->id));
    json_object_set_new(o, "role", json_string(known ? role_text(p, &c) : "member"));
    json_object_set_new(o, "ephemeral", json_boolean(m->ephemeral));
    json_object_set_new(o, "trusted", json_boolean(member_is_trusted(p->self, m)));
    json_object_set_new(o, "helper", json_boolean(m->helper));
    json_object_set_new(o, "level", json_integer(m->level));
    json_object_set_new(o, "self", json_boolean(m->self));
    json_object_set_new(o, "state", json_string(gossip_state_name(m->state)));
    json_object_set_new(o, "slow", json_boolean(m->slow));
    json_object_set_new(o, "stopped", json_boolean(m->state == GOSSIP_DEAD && m->stopped));
    json_object_set_new(o, "path",
                        json_string(m->self  ? "self"
                                    : linked ? (stats.relayed ? "relayed" : "direct")
                                             : "indirect"));
    json_object_set_new(
        o, "by", linked && stats.relayed ? json_string(member_name(p->protocol->peer, &stats.by, name)) : json_null());
    bool timed = linked && m->rtt_us;
    json_object_set_new(o, "neighbor", json_boolean(m->neighbor));
    json_object_set_new(o, "rtt_ms", timed ? json_number((double)m->rtt_us / 1000.0) : json_null());
    json_object_set_new(o, "rtt_us", timed ? json_integer((json_int_t)m->rtt_us) : json_null());
    set_site(o, m);
    json_object_set_new(o, "coordinates", m->located ? coordinates_json(&m->coordinates) : json_null());
    json_object_set_new(o, "same_host", json_boolean(hash_equal(&m->host, &p->self->host)));
    char host[HOST_ID_SIZE];
    const bool is_present = m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT;
    json_object_set_new(o, "host_id", is_present ? json_string(host_id_text(&m->host, host)) : json_null());
    json_object_set_new(o, "incarnation", json_integer((json_int_t)m->incarnation));
    const uint64_t since_ms =
        m->state == GOSSIP_DEAD ? p->rt->now_ms - members_file_dead_ms(p->members, m) : m->since_ms;
    json_object_set_new(o, "since", since_ms ? time_ago_json(p, since_ms) : json_null());
    json_object_set_new(o, "link", linked ? link_json(&stats) : json_null());
    json_object_set_new(o, "tx_bytes", json_integer((json_int_t)(stats.tx_bytes[0] + stats.tx_bytes[1])));
    json_object_set_new(o, "rx_bytes", json_integer((json_int_t)(stats.rx_bytes[0] + stats.rx_bytes[1])));
    json_object_set_new(o, "bulk_tx_bytes", json_integer((json_int_t)stats.tx_bytes[CHANNEL_BULK]));
    json_object_set_new(o, "bulk_rx_bytes", json_integer((json_int_t)stats.rx_bytes[CHANNEL_BULK]));
    json_object_set_new(o, "addresses", addresses_json(m->addresses));
    json_object_set_new(o, "devices", m->self ? device_names(p) : json_null());
    json_object_set_new(o, "version", json_string(m->self ? NODE_VERSION : checks_release_of(m)));
    json_object_set_new(o, "other_release", json_boolean(m->other_release));
    json_object_set_new(o, "older", json_boolean(checks_is_older(m)));
    json_object_set_new(o, "seen",
                        m->self       ? json_time(node_wall_s())
                        : m->heard_ms ? time_ago_json(p, m->heard_ms)
                                      : json_null());
    return o;
}

static bool is_absent(const json_t *peer)
{
    const char *state = json_string_value(json_object_get(peer, "state"));
    return strcmp(state, gossip_state_name(GOSSIP_DEAD)) == 0 || strcmp(state, gossip_state_name(GOSSIP_LEFT)) == 0;
}

// This peer first, the absent last; node2 before node10.
static int by_name(const void *a, const void *b)
{
    const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
    int self = json_is_true(json_object_get(y, "self")) - json_is_true(json_object_get(x, "self"));
    if (self || is_absent(x) != is_absent(y)) return self ? self : is_absent(x) - is_absent(y);
    return strverscmp(json_string_value(json_object_get(x, "name")), json_string_value(json_object_get(y, "name")));
}

void verb_peers(const struct work_parts *p, struct session *s)
{
    const struct gossip *g = peer_gossip(p->protocol->peer);
    uint32_t count = gossip_member_count(g);
    json_t **sorted = calloc(count + 1, sizeof *sorted), *list = json_array();
    if (!sorted) return;
    for (uint32_t i = 0; i < count; i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        sorted[i] = peer_json(p, &m);
    }
    qsort(sorted, count, sizeof *sorted, by_name);
    for (uint32_t i = 0; i < count; i++) json_array_append_new(list, sorted[i]);
    free(sorted);
    DRIVERS_EACH(p->drivers, members, row->members(own, list));
    session_end(s, 0, json_pack("{s:o, s:b}", "peers", list, "unconfined", closed_lab_entered()));
}
