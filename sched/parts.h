// Room for one part of a task: how many of this peer's slots it takes, and which processors it gets. A slot is the
// smallest part of what a peer lends to tasks: all slots have as many processors and as much memory. Pure.
#ifndef SCHED_PARTS_H
#define SCHED_PARTS_H

#include "sched/topology.h"

// Zero: whatever one slot has, and no GPU.
struct sched_part_need {
    uint32_t cpus;
    uint64_t memory_bytes;
    uint32_t gpus;
};

struct sched_part_room {
    uint32_t slots;  // at least 1
    uint32_t cpus, gpus;
    uint64_t memory_bytes;
};

// Number of slots for the part. 0: the peer lends too little for it, and `why` (SCHED_WHY_SIZE bytes) says what, such
// as "lends 2 processors, and a part needs 4".
uint32_t sched_part_slots(const struct sched_part_need *need, const struct sched_part_room *room, char *why);

// Chooses `count` of the `allowed` processors (an empty set: of all), without those `taken` by other parts while there
// are enough. They lie on one memory node if any has so many: of several such nodes on the one with the fewest left.
// `gpu` (NULL: none) is the part's GPU: the nodes nearest to it go before all others.
void sched_part_cpus(const struct sched_topology *t, const struct sched_cpus *allowed, const struct sched_cpus *taken,
                     const struct sched_pci *gpu, uint32_t count, struct sched_cpus *out);

// Chooses the `allowed` processors (an empty set: of all) of one memory node for a kernel's slot. Slots below
// `gpu_count` drive these GPUs (NULL: its place is unknown), and get a node near theirs. Each slot gets the node that
// has the most cores for each of the slots before it.
void sched_slot_cpus(const struct sched_topology *t, const struct sched_cpus *allowed,
                     const struct sched_pci *const *gpus, uint32_t gpu_count, uint32_t slot, struct sched_cpus *out);

#endif
