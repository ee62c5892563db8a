#include "node/compute/host_peers.h"

#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "node/compute/devices.h"

static uint32_t count_gpus(const struct devices *all)
{
    return all->count + all->foreign_count - 1;
}

// Without GPUs there is nothing to divide, so a lab of hundreds of peers reads no locks.
static bool uses_demands(const struct devices *all)
{
    return count_gpus(all) > 0 && all->peers <= HOST_PEERS_MAX;
}

void host_demands_show(struct devices *all)
{
    struct host_demands *h = &all->demands;
    const char *addresses[SCHED_MAX_DEVICES];
    for (uint32_t i = 0; i < count_gpus(all); i++) addresses[i] = gpu_bookings_address(&all->device[i + 1]);
    const struct sched_gpu_demand own = sched_limits_demand(&all->limits, count_gpus(all));
    sched_demand_show(&h->locks, gpu_bookings_folder(), &h->self, addresses, count_gpus(all), own);
    if (all->index < HOST_PEERS_MAX) h->of_peer[all->index] = own;
}

static struct sched_gpu_demand find_last_demand(const struct devices *all, const struct core_id *id)
{
    for (uint32_t i = 0; i < MIN(all->peers, HOST_PEERS_MAX); i++)
        if (memcmp(&all->demands.ids[i], id, sizeof *id) == 0) return all->demands.of_peer[i];
    return SCHED_DEMAND_ALL;
}

void host_demands_take(struct devices *all, const struct host_peers *peers)
{
    check(peers->index < peers->count);
    const uint32_t count = MIN(peers->count, HOST_PEERS_MAX);
    struct sched_gpu_demand last[HOST_PEERS_MAX];
    for (uint32_t i = 0; i < count; i++) last[i] = find_last_demand(all, &peers->ids[i]);

    all->index = peers->index;
    all->peers = peers->count;
    memcpy(all->demands.ids, peers->ids, count * sizeof *peers->ids);
    memcpy(all->demands.of_peer, last, count * sizeof *last);
    host_demands_renew(all);
}

void host_demands_renew(struct devices *all)
{
    struct host_demands *h = &all->demands;
    host_demands_show(all);
    if (!uses_demands(all)) return;
    for (uint32_t i = 0; i < all->peers; i++)
        if (i != all->index) (void)sched_demand_read(&h->locks, &h->ids[i], &h->of_peer[i]);
}

bool host_demands_have_changed(const struct devices *all)
{
    const struct host_demands *h = &all->demands;
    if (!uses_demands(all)) return false;
    for (uint32_t i = 0; i < all->peers; i++) {
        const struct sched_gpu_demand *taken = &h->of_peer[i];
        struct sched_gpu_demand shown;
        if (i == all->index || !sched_demand_read(&h->locks, &h->ids[i], &shown)) continue;
        if (shown.usable != taken->usable || shown.named != taken->named || shown.most != taken->most) return true;
    }
    return false;
}

bool host_peers_differ(const struct devices *all, const struct host_peers *peers)
{
    if (peers->index != all->index || peers->count != all->peers) return true;
    if (peers->count == 1) return false;
    const size_t size = MIN(peers->count, HOST_PEERS_MAX) * sizeof *peers->ids;
    return memcmp(peers->ids, all->demands.ids, size) != 0 || host_demands_have_changed(all);
}

const struct sched_gpu_demand *host_demands_list(const struct devices *all)
{
    return uses_demands(all) ? all->demands.of_peer : NULL;
}
