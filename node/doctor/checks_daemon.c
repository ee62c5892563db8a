#include "node/compute/hw.h"
#include "node/doctor/checks_daemon.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/borrowers.h"
#include "node/control/names.h"
#include "node/parts.h"
#include "node/net/discovery.h"
#include "node/driver.h"
#include "node/compute/devices.h"
#include "node/compute/gpu_readings.h"
#include "node/compute/gpu_refusal.h"
#include "node/home/members_file.h"
#include "node/net/network.h"
#include "node/net/steward_links.h"
#include "node/net/outside.h"
#include "node/net/reachability.h"
#include "node/protocol.h"
#include "node/home/self.h"
#include "node/runtime.h"
#include "node/doctor/checks_alone.h"
#include "node/doctor/checks_release.h"
#include "node/doctor/checks_text.h"
#include "node/clock.h"
#include "node/open_files.h"

enum { MEET_MS = 5000, DIAL_TOLD_MS = 120000 };

// ---- members ----

static void member_fact(const struct work_parts *p, const struct gossip_member *m, struct checks_member *out)
{
    const bool dead = m->state == GOSSIP_DEAD;
    *out = (struct checks_member){.for_ms = dead ? members_file_dead_ms(p->members, m) : p->rt->now_ms - m->since_ms,
                                  .same_host = hash_equal(&m->host, &p->self->host),
                                  .outside = outside_has(p->reachability->outside, m)};
    snprintf(out->place, sizeof out->place, "%s", outside_network(p->reachability->outside, &m->id));
    out->state = dead ? MEMBER_IS_DEAD : MEMBER_IS_SUSPECT;
    if (m->slow) out->state = MEMBER_IS_SLOW;
    out->before = dead && m->heard_ms == 0 && m->since_ms < p->self->started_ms + MEET_MS;
    member_name(p->protocol->peer, &m->id, out->name);
    snprintf(out->site, sizeof out->site, "%.*s", (int)m->site.size, m->site.size ? (const char *)m->site.data : "");
    // The site comes from the member and is printed on terminals; names were checked before.
    for (char *at = out->site; *at; at++)
        if (*at <= ' ' || *at > '~') *at = '?';
}

// Counts answers since the last member was lost. A DHT that has never answered may be blocked by a firewall.
static enum checks_internet internet(const struct work_parts *p, const struct checks_member *list, uint32_t count)
{
    const struct notices *n = &p->discovery->notices;
    uint64_t newest_ms = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++)
        if (list[i].outside && list[i].for_ms < newest_ms) newest_ms = list[i].for_ms;
    if (!outside_line() || (n->heard_ms && n->mute)) return INTERNET_SILENT;
    return n->heard_ms && p->rt->now_ms - n->heard_ms < newest_ms ? INTERNET_ANSWERS : INTERNET_NOT_ASKED;
}

static void stewards_of_guest(const struct work_parts *p, struct checks *c)
{
    if (checks_has(c, CHECK_MESH)) return;
    checks_pass(c, CHECK_MESH, "%u of %u stewards are linked", steward_links_up(p->network),
                p->self->revoked.roster.count);
}

static void members(const struct work_parts *p, struct checks *c)
{
    const struct gossip *g = peer_gossip(p->protocol->peer);
    uint32_t total = gossip_member_count(g);
    struct checks_member *list = calloc(total + 1, sizeof *list);
    struct checks_members_facts facts = {
        .members = list, .sponsor_unmet = !id_is_zero(&p->self->sponsor), .up_ms = p->rt->now_ms - p->self->started_ms};
    if (!list) return;
    for (uint32_t i = 0; i < total; i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (m.self) continue;
        facts.sponsor_unmet = false;
        if (m.ephemeral && m.state != GOSSIP_ALIVE) continue;  // nobody expects it back
        m.stopped |= member_is_optional(p->self, &m);
        facts.known += m.state != GOSSIP_LEFT;
        facts.up += m.state == GOSSIP_ALIVE;
        const bool lost = !m.other_release && (m.state == GOSSIP_SUSPECT || m.state == GOSSIP_DEAD);
        facts.stopped += lost && m.stopped;
        if (lost && !m.stopped) member_fact(p, &m, &list[facts.count++]);
    }
    facts.outside_lost = facts.count && outside_is_lost(p->reachability->outside);
    if (facts.outside_lost) facts.internet = internet(p, list, facts.count);
    checks_members(c, &facts);
    free(list);
}

// ---- dials ----

// Does an entry between `first` and `note` report the same failure of the same peer at another address?
static bool about_same(const struct dial_note *note, const struct dial_note *first)
{
    for (; first < note; first++)
        if (first->reason == note->reason && first->told_by_peer == note->told_by_peer &&
            id_equal(&first->id, &note->id) && (note->reason == LINK_EXPIRED || note->reason == LINK_REVOKED))
            return true;
    return false;
}

// Is another member, or this peer, known to be at the address? That happens when a member has lost its home and joined
// again: it answers where the others look for its old identity.
static bool another_lives_there(const struct work_parts *p, const struct dial_note *note)
{
    const struct gossip *g = peer_gossip(p->protocol->peer);
    struct address dialled;
    if ((note->reason != LINK_HANDSHAKE && note->reason != LINK_WRONG_KEY) || address_parse(note->address, &dialled))
        return false;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        struct address_list list;
        gossip_member_at(g, i, &m);
        if (m.state != GOSSIP_ALIVE || id_equal(&m.id, &note->id) || address_list_decode(m.addresses, &list)) continue;
        if (address_is_loopback(&dialled) && !hash_equal(&m.host, &p->self->host)) continue;
        for (uint32_t k = 0; k < list.count; k++)
            if (address_equal(&list.items[k], &dialled)) return true;
    }
    return false;
}

// A member that has stopped or left, or an ephemeral one that is dead, isn't expected at its address, which may be
// anybody's by now.
static bool said_goodbye(const struct work_parts *p, const struct dial_note *note)
{
    struct gossip_member m;
    const struct gossip *g = peer_gossip(p->protocol->peer);
    if (note->told_by_peer) return false;
    if (!gossip_member_find(g, &note->id, &m)) return gossip_is_ephemeral(g, &note->id);
    return m.stopped || m.state == GOSSIP_LEFT || (m.ephemeral && m.state != GOSSIP_ALIVE);
}

// checks_releases names such a member. A sponsor or a seed that this peer has never met is known only by its dial.
static bool is_known_by_release(const struct work_parts *p, const struct dial_note *note)
{
    struct gossip_member m;
    return link_reason_is_release(note->reason) && gossip_member_find(peer_gossip(p->protocol->peer), &note->id, &m);
}

static void dials(const struct work_parts *p, struct checks *c)
{
    for (int i = 0; i < DIAL_HISTORY_MAX; i++) {
        const struct dial_note *note = &p->network->dials.notes[i];
        char name[64];
        if (!note->reason || p->rt->now_ms > note->at_ms + DIAL_TOLD_MS || links_is_up(p->network->links, &note->id))
            continue;
        if (!dial_note_certain(note) || about_same(note, &p->network->dials.notes[0]) || another_lives_there(p, note))
            continue;
        if (said_goodbye(p, note) || is_known_by_release(p, note)) continue;
        checks_dial(c, &(struct checks_dial_facts){.name = member_name(p->protocol->peer, &note->id, name),
                                                   .address = note->address,
                                                   .reason = note->reason,
                                                   .told_by_peer = note->told_by_peer,
                                                   .cluster = charter_is_cluster(&p->self->charter),
                                                   .steward = self_is_steward(p->self)});
    }
}

// ---- devices ----

static void hanging_drivers(const struct devices *all, struct checks *c)
{
    enum { DETECTION_MS = 20000 };  // It is only a warning, since a driver may be compiling our kernels.
    char time[CHECKS_SHORT];
    const uint64_t looking_ms = node_clock_ms() - all->looking_since_ms;
    if (all->looked == DEVICES_LOOKING && looking_ms >= DETECTION_MS)
        checks_add(c, TROUBLE_DRIVER_HANGS, NULL, "driver", "the GPU driver", "time",
                   checks_span(time, looking_ms / 1000), "effect", "the peer has no GPUs yet", NULL);
    for (int amd = 0; amd < 2; amd++) {
        const uint64_t hang_ms = gpu_readings_hang_ms(all->readings, amd);
        if (!hang_ms) continue;
        checks_add(c, TROUBLE_DRIVER_HANGS, NULL, "driver", amd ? "AMD's driver" : "NVIDIA's driver", "time",
                   checks_span(time, hang_ms / 1000), "effect", "the free memory of its GPUs is unknown", NULL);
    }
}

static void withdrawn_gpus(const struct devices *all, const char *peer, struct checks *c)
{
    for (const struct device *d = all->device + 1; d < all->device + all->count + all->foreign_count; d++) {
        const struct gpu_health *h = &d->health;
        if (d->is_late) checks_add(c, TROUBLE_GPU_LATE, peer, "device", d->name, NULL);
        if (!gpu_health_is_problem(d)) continue;
        checks_add(c, h->is_missing ? TROUBLE_GPU_MISSING : TROUBLE_GPU_WITHDRAWN, peer, "device", d->name, "why",
                   h->why, "remedy", gpu_fault_remedy(h->fault), NULL);
    }
    if (all->options->lend_percent && gpu_refusal_hides_nodes(all)) checks_add(c, TROUBLE_GPU_AMD_NODES, peer, NULL);
}

// Lists devices that this peer has lost, and GPUs that have failed a check.
static void devices(const struct work_parts *p, struct checks *c)
{
    for (uint32_t i = 0; i < p->devices->count; i++) {
        const struct device *l = &p->devices->device[i];
        enum device_state state = device_state(p->devices, l);
        if ((state != DEVICE_LOST && state != DEVICE_PROBING) || gpu_health_is_problem(l)) continue;
        checks_add(c, TROUBLE_DEVICE_LOST, p->self->own.name, "device", l->name, "why", l->why, "when",
                   state == DEVICE_PROBING ? "now" : "by itself", NULL);
    }
    withdrawn_gpus(p->devices, p->self->own.name, c);
    json_t *all = p->devices->count > 1 ? hw_devices_json(p->devices) : NULL;
    checks_gpus(c, p->self->own.name, all);
    json_decref(all);
}

// ---- limits ----

static void limits(const struct work_parts *p, struct checks *c)
{
    struct refusal rows[REFUSALS_MAX];
    const uint64_t now_ms = node_clock_ms();
    const uint32_t count = refusals_recent(&p->rt->refusals, now_ms, rows);
    for (const struct refusal *r = rows; r < rows + count; r++) {
        char most[CHECKS_SHORT], times[CHECKS_SHORT], ago[CHECKS_SHORT];
        checks_span(ago, now_ms > r->last_ms ? (now_ms - r->last_ms) / 1000 : 0);
        checks_add(c, TROUBLE_LIMIT_REACHED, NULL, "most", checks_number(most, r->most), "what", r->what, "count",
                   checks_number(times, r->count), "ago", ago, "remedy", r->remedy, NULL);
    }
}

void checks_of_node(const struct work_parts *p, struct checks *c)
{
    if (gossip_is_doubled(peer_gossip(p->protocol->peer), p->rt->now_ms)) checks_add(c, TROUBLE_KEY_TWICE, NULL, NULL);
    if (member_has_namesake(p->protocol->peer, &p->self->key.id))
        checks_name_twice(c, p->self->own.name, &p->self->key.id);
    dials(p, c);
    checks_releases(c, p->protocol->peer);
    checks_alone(p, c);
    (self_is_guest(p->self) ? stewards_of_guest : members)(p, c);
    json_t *words = borrowers_of_programs(p->borrowers);
    borrowers_check(p->borrowers, words, c);
    json_decref(words);
    DRIVERS_EACH(p->drivers, checks, row->checks(own, c));
    if (runtime_lacks_files(p->rt)) {
        char have[CHECKS_SHORT];
        checks_add(c, TROUBLE_FILES_USED_UP, p->self->own.name, "have", checks_number(have, open_files_limit()), NULL);
    }
    if (runtime_disk_is_at_fault(p->rt))
        checks_add(c, TROUBLE_DISK_REFUSES, p->self->own.name, "why", core_error_text(p->rt->disk.err), NULL);
    devices(p, c);
    hanging_drivers(p->devices, c);
    limits(p, c);
    if (p->devices->crowded_out)
        checks_add(c, TROUBLE_CPU_STARVED, NULL, "why", p->devices->starved, NULL);
    else if (p->devices->starved[0])
        checks_pass(c, CHECK_LIMITS, "it gets little processor time: %s", p->devices->starved);
    if (p->devices->rests[0]) checks_pass(c, CHECK_LIMITS, "it computes only for its owner now: %s", p->devices->rests);
}
