// Division of a machine's GPUs and cores among its peers: all peers compute the same one. placement.h has the rules
// and the cost function.
#ifndef SCHED_DIVISION_H
#define SCHED_DIVISION_H

#include "sched/placement.h"

struct division {
    uint32_t gpus;                      // in `order`
    uint32_t order[SCHED_MAX_DEVICES];  // device indices by memory node, then PCI address
    uint64_t nodes[SCHED_MAX_DEVICES];  // by device index: the memory nodes nearest to it, 0: not known
    uint16_t owner[SCHED_MAX_CPUS];     // by core: the peer that it belongs to
};

// Cores are indices into topology->cpus, whose first facts.cores_usable entries are one thread of each core. There must
// be at least as many cores as peers.
void division_make(const struct sched_request *r, struct division *out);
// Only the GPUs: order and nodes.
void division_gpus(const struct sched_request *r, struct division *out);
// The set of GPUs that the division gives to `peer`, without those that it names. It may have more than the peer
// wants, if nobody else wants them. `order` lists `gpus` device indices, and `demands` is as in struct sched_request.
uint64_t division_gpus_of_peer(const struct sched_gpu_demand *demands, uint32_t peer, uint32_t peers,
                               const uint32_t *order, uint32_t gpus);
// Distance between a core of memory node `node` and the nearest of `nodes`; 0 if they aren't known.
uint32_t division_distance(const struct sched_topology *t, uint32_t node, uint64_t nodes);

// Begin of a peer's run of cores or of GPUs. Cores are rounded down, GPUs up, so that few GPUs go to the first peers.
static inline uint32_t division_gpus_from(uint32_t whole, uint32_t peer, uint32_t peers)
{
    return (uint32_t)(((uint64_t)whole * peer + peers - 1) / peers);
}

static inline uint32_t division_from(uint32_t whole, uint32_t peer, uint32_t peers)
{
    return (uint32_t)((uint64_t)whole * peer / peers);
}

#endif
