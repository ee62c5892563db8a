// Locks that show a peer's demand for GPUs (sched/placement.h) to the other peers of its host, which divide the GPUs by
// these demands. They are read locks on bytes of one folder, like the bookings of sched/gpu_locks.h, so Linux releases
// them when the process ends. The offsets depend on the peer's id:
//
//   offset of the peer + most            the peer shows a demand, for at most so many GPUs
//   offset of the peer and a GPU + 0     it can use that GPU
//   offset of the peer and a GPU + 1     its owner has named that GPU
//
// A GPU goes by its address, since peers with different CUDA_VISIBLE_DEVICES number it differently. One thread.
#ifndef SCHED_GPU_DEMANDS_H
#define SCHED_GPU_DEMANDS_H

#include "core/sign.h"
#include "sched/placement.h"

// It starts zeroed.
struct sched_demand_locks {
    bool is_open;
    int folder;  // holds this peer's locks
    uint32_t gpus;
    uint64_t gpu_keys[SCHED_MAX_DEVICES];  // hashes of the addresses
};

// Replaces this peer's demand. Bit i of its sets stands for addresses[i], here and in later reads. If the folder can't
// be opened, the peer shows no demand and reads none.
void sched_demand_show(struct sched_demand_locks *l, const char *folder, const struct core_id *self,
                       const char *const *addresses, uint32_t gpus, struct sched_gpu_demand demand);
// Reads another peer's demand for the GPUs that this peer sees. False, and `out` is unchanged: it shows none.
bool sched_demand_read(const struct sched_demand_locks *l, const struct core_id *peer, struct sched_gpu_demand *out);
void sched_demand_withdraw(struct sched_demand_locks *l);

#endif
