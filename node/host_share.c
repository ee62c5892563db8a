#include "node/host_share.h"

#include "node/blobs.h"
#include "node/compute/devices.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/lending.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { AWAKE_MS = 30000 };  // longer than a pause between two rounds or answers, since each change is a broadcast

// Lists the host's live peers.
static void list_peers(const struct work_parts *p, bool with_dormant, struct host_peers *out)
{
    const struct gossip *g = peer_gossip(p->protocol->peer);
    out->index = out->count = 0;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        const bool is_live = m.self || m.state == GOSSIP_ALIVE || m.state == GOSSIP_SUSPECT;
        if (!is_live || !hash_equal(&m.host, &p->self->host) || (m.dormant && !with_dormant)) continue;
        if (m.self) out->index = out->count;
        if (out->count < HOST_PEERS_MAX) out->ids[out->count] = m.id;
        out->count++;
    }
}

static bool is_announced_dormant(const struct work_parts *p)
{
    struct gossip_member self;
    return gossip_member_find(peer_gossip(p->protocol->peer), &p->self->key.id, &self) && self.dormant;
}

static bool has_work_to_lose(const struct drivers *drivers)
{
    bool has_work = false;
    DRIVERS_EACH(drivers, needs_share, has_work |= row->needs_share(own));
    return has_work;
}

void host_share_review(struct host_share *share, const struct work_parts *p)
{
    struct devices *devices = p->devices;
    struct host_peers peers;
    list_peers(p, false, &peers);
    // The others use a dormant peer's part, too, unless they are all dormant.
    const bool is_dormant = is_announced_dormant(p);
    const bool yields_part = is_dormant && peers.count > 0;
    if (is_dormant) list_peers(p, true, &peers);

    share->is_outdated =
        peers.count > 1 && host_peers_differ(&devices->demands, &peers) && has_work_to_lose(p->drivers);
    if (yields_part != devices->is_dormant) {
        devices->is_dormant = yields_part;
        devices_place(devices);
    }
    if (peers.count && !share->is_outdated) devices_share(devices, &peers);

    if (p->blobs->limit == devices->memory_bytes / 2) return;  // `lend` also changes the limit
    p->blobs->limit = devices->memory_bytes / 2;
    peer_memory_limit_set(p->protocol->peer, p->blobs->limit);
}

// Measuring a device, as a peer does at its start, is no work for a run, and doesn't count.
static bool is_computing(const struct work_parts *p)
{
    for (const struct device *d = p->devices->device; d < p->devices->device + p->devices->count; d++) {
        const bool works_for_run = d->current && !hash_is_zero(&d->current->subject);
        if (works_for_run || d->answers || d->programs.doing) return true;
    }
    return false;
}

void host_share_second(struct host_share *share, const struct work_parts *p)
{
    const uint64_t now_ms = p->rt->now_ms;
    const bool lends_nothing = p->self->helper || p->lending->nothing;
    if (lends_nothing && is_computing(p)) share->awake_until_ms = now_ms + AWAKE_MS;
    const bool is_dormant = lends_nothing && now_ms >= share->awake_until_ms;

    struct gossip_member self;
    if (p->rt->state != NODE_UP || !gossip_member_find(peer_gossip(p->protocol->peer), &p->self->key.id, &self)) return;
    const bool is_news = self.dormant != is_dormant;
    if (is_news) peer_dormant_set(p->protocol->peer, is_dormant, now_ms, &p->protocol->out);
    if (is_news || share->is_outdated || host_demands_have_changed(&p->devices->demands)) host_share_review(share, p);
}
