// Pinned links (mesh/links.h), by which a job sits out a network drop. Its warm channels, its groups and its ranks'
// requests wait for a member as long as the link to it is pinned.
//
// A lender pins its links to the leader and to the other hosts while the job uses its place. The leader pins its own
// only while it is patient (sched/gang_patience.h), so it alone decides when a host is lost.
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/job/ranks.h"

_Static_assert((int)GANG_PATIENCE_MS == (int)LINKS_PATIENCE_MS, "a job waits as long as its links");

bool ranks_place_can_wait(const struct ranks_place *p)
{
    return p->is_used && !p->refusal[0];
}

// It dials before the ranks need the link, since no dial succeeds during a drop.
static void pin_host(const struct ranks *all, const struct core_id *host)
{
    struct network *net = all->parts->network;
    if (id_equal(host, &all->parts->self->key.id)) return;
    if (send_queue_may_link(net, host) && send_queue_reach(net, host)) links_pin(net->links, host);
}

void ranks_pins_renew(const struct ranks *all)
{
    links_unpin_all(all->parts->network->links);
    ranks_jobs_pin(all);
    for (const struct ranks_place *p = all->places; p; p = p->next) {
        if (id_equal(&p->leader, &all->parts->self->key.id) || !ranks_place_can_wait(p)) continue;
        pin_host(all, &p->leader);
        for (uint32_t i = 0; i < p->request.scope.host_count; i++) pin_host(all, &p->request.scope.hosts[i]);
    }
}
