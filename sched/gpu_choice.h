// The choice of GPUs on one host, for every kind of work. It goes by bookings and memory, never by utilisation, which
// flickers. Sets of GPUs are bitmaps of their indexes. Pure; any thread.
//
// Work gets GPUs in this order:
//   1. free ones
//   2. those with work that shares, the fewest of this peer's workers first
//   3. those that other programs fill, the most free memory first
//   4. those that another peer has booked alone, likewise
//   5. those that this peer has booked alone
// Among equals it gets GPUs near each other: linked by NVLink or XGMI, else behind one PCI switch, else on one memory
// node, else on near nodes. Among equally near sets it gets the one farthest from the GPUs that are left, so that
// larger work finds those together. In each class a spare GPU comes last.
#ifndef SCHED_GPU_CHOICE_H
#define SCHED_GPU_CHOICE_H

#include "sched/placement.h"

// Jobs, scripts and tasks book a GPU alone, and other work shares it.
enum sched_booking { SCHED_UNBOOKED, SCHED_BOOKED_SHARED, SCHED_BOOKED_ALONE };

// A GPU as one peer sees it. Memory whose use is unknown counts as free.
struct sched_gpu {
    const struct sched_pci *place;  // NULL: unknown
    uint64_t linked;                // the GPUs that its driver says NVLink or XGMI joins it to, beside its place's
    bool is_spare;                  // It is a processor's graphics beside a discrete GPU.
    enum sched_booking own_booking;
    enum sched_booking other_booking;  // the strongest of the host's other peers
    uint64_t other_turn_ms;            // of the first job that waits for it at another peer; 0: there is none
    bool keeps_model;                  // This peer serves or trains one there.
    uint32_t workers;                  // of this peer, that use it or wait for it
    uint64_t total_bytes;
    uint64_t used_bytes;         // at most total_bytes
    uint64_t outside_bytes;      // the part of used_bytes that programs other than mycel have
    uint64_t reclaimable_bytes;  // the part of used_bytes that is freed when this peer's work ends
};

struct sched_gpus {
    const struct sched_topology *topology;  // may be NULL if no place is known
    struct sched_gpu gpu[SCHED_MAX_DEVICES];
};

struct sched_gpu_need {
    uint64_t usable;
    // SCHED_ALL is for work that spreads by itself. It gets all GPUs of the first two classes, or else all that suit.
    uint32_t count;
    // Unless it is 0, a GPU suits only with so much free memory, and without another peer's booking.
    uint64_t memory_bytes;
    bool counts_reclaimable;  // as free
};

// 0: too few GPUs suit the work.
uint64_t sched_gpus_choose(const struct sched_gpus *host, struct sched_gpu_need need);
uint64_t sched_gpus_suitable(const struct sched_gpus *host, struct sched_gpu_need need);
// Would too few suit even after this peer's own work has ended? That may last for days, so no other work waits behind.
bool sched_gpus_wait_for_outsiders(const struct sched_gpus *host, struct sched_gpu_need need);
// The GPUs of the set that other programs fill or another peer has booked.
uint64_t sched_gpus_contended(const struct sched_gpus *host, uint64_t set);
// The GPUs of the set that have so much memory in all.
uint64_t sched_gpus_large_enough(const struct sched_gpus *host, uint64_t set, uint64_t memory_bytes);
// Do other programs use more than a desktop does, which is up to 2 GiB and a quarter of the memory?
bool sched_gpu_is_filled(uint64_t outside_bytes, uint64_t total_bytes);

static inline uint32_t sched_gpus_count(uint64_t set)
{
    return (uint32_t)__builtin_popcountll(set);
}

#endif
