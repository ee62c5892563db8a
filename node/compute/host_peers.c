#include "node/compute/host_peers.h"

#include <string.h>
#include <sys/param.h>

#include "core/check.h"

static uint32_t count_listed(const struct host_peers *peers)
{
    return MIN(peers->count, HOST_PEERS_MAX);
}

// Without GPUs there is nothing to divide, so a lab of hundreds of peers reads no locks.
static bool uses_demands(const struct host_demands *h)
{
    return h->locks.gpus > 0 && h->peers.count <= HOST_PEERS_MAX;
}

void host_demands_show(struct host_demands *h, const char *folder, const char *const *addresses, uint32_t gpus,
                       struct sched_gpu_demand own)
{
    sched_demand_show(&h->locks, folder, &h->self, addresses, gpus, own);
    if (h->peers.index < HOST_PEERS_MAX) h->of_peer[h->peers.index] = own;
}

static struct sched_gpu_demand find_last_demand(const struct host_demands *h, const struct core_id *id)
{
    for (uint32_t i = 0; i < count_listed(&h->peers); i++)
        if (memcmp(&h->peers.ids[i], id, sizeof *id) == 0) return h->of_peer[i];
    return SCHED_DEMAND_ALL;
}

void host_demands_take(struct host_demands *h, const struct host_peers *peers)
{
    check(peers->index < peers->count);
    struct sched_gpu_demand last[HOST_PEERS_MAX];
    for (uint32_t i = 0; i < count_listed(peers); i++) last[i] = find_last_demand(h, &peers->ids[i]);
    memcpy(h->of_peer, last, count_listed(peers) * sizeof *last);
    h->peers = *peers;
    host_demands_renew(h);
}

void host_demands_renew(struct host_demands *h)
{
    if (!uses_demands(h)) return;
    for (uint32_t i = 0; i < h->peers.count; i++)
        if (i != h->peers.index) (void)sched_demand_read(&h->locks, &h->peers.ids[i], &h->of_peer[i]);
}

bool host_demands_have_changed(const struct host_demands *h)
{
    if (!uses_demands(h)) return false;
    for (uint32_t i = 0; i < h->peers.count; i++) {
        const struct sched_gpu_demand *taken = &h->of_peer[i];
        struct sched_gpu_demand shown;
        if (i == h->peers.index || !sched_demand_read(&h->locks, &h->peers.ids[i], &shown)) continue;
        if (shown.usable != taken->usable || shown.named != taken->named || shown.most != taken->most) return true;
    }
    return false;
}

bool host_peers_differ(const struct host_demands *h, const struct host_peers *peers)
{
    if (peers->index != h->peers.index || peers->count != h->peers.count) return true;
    if (peers->count == 1) return false;
    const size_t size = count_listed(peers) * sizeof *peers->ids;
    return memcmp(peers->ids, h->peers.ids, size) != 0 || host_demands_have_changed(h);
}

const struct sched_gpu_demand *host_demands_list(const struct host_demands *h)
{
    return uses_demands(h) ? h->of_peer : NULL;
}
