// The peers that divide this host, and their demands for its GPUs: the input of sched/placement.h. Each peer shows its
// own demand by locks (sched/gpu_demands.h). In sets of GPUs, index 0 is device 1. Loop's thread.
//
// A peer whose demand was never seen, such as one with its own /dev, counts as wanting every GPU. A peer whose locks
// have ended keeps its last demand for as long as it counts as live, so its end or restart moves no GPU to it.
#ifndef NODE_COMPUTE_HOST_PEERS_H
#define NODE_COMPUTE_HOST_PEERS_H

#include "sched/gpu_demands.h"

enum { HOST_PEERS_MAX = 256 };  // Among more peers, all count as wanting every GPU.

struct host_peers {
    uint32_t index, count;               // index < count: this peer's place among them
    struct core_id ids[HOST_PEERS_MAX];  // in the same order on all of them
};

// It starts zeroed, but for `self` and a count of 1 peer.
struct host_demands {
    struct core_id self;
    struct sched_demand_locks locks;
    struct host_peers peers;                          // of the last division
    struct sched_gpu_demand of_peer[HOST_PEERS_MAX];  // likewise, in their order
};

// Shows this peer's demand, as sched_demand_show does. Call it before each division.
void host_demands_show(struct host_demands *h, const char *folder, const char *const *addresses, uint32_t gpus,
                       struct sched_gpu_demand own);
// Takes these peers and their present demands for the next division.
void host_demands_take(struct host_demands *h, const struct host_peers *peers);
// Reads the demands of the same peers again, after this peer has shown new GPUs.
void host_demands_renew(struct host_demands *h);
// Does another peer show a demand other than the one that was taken?
bool host_demands_have_changed(const struct host_demands *h);
// Would host_demands_take change anything?
bool host_peers_differ(const struct host_demands *h, const struct host_peers *peers);
// The demands for struct sched_request.
const struct sched_gpu_demand *host_demands_list(const struct host_demands *h);

#endif
