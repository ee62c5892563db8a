// Bookings of this host's GPUs: the work that holds each in this peer, and the bookings of the host's other peers
// (sched/gpu_locks.h). Together with the readings they are the input of sched/gpu_choice.h. In sets and arrays of GPUs,
// index 0 is device 1. Loop's thread.
//
// This peer's locks are derived from its present work, at each change and once a second. So none outlives its work.
#ifndef NODE_COMPUTE_GPU_BOOKINGS_H
#define NODE_COMPUTE_GPU_BOOKINGS_H

#include "core/hash.h"
#include "core/sign.h"
#include "sched/gpu_locks.h"

struct device;
struct devices;

struct gpu_holder {
    enum sched_booking booking;  // UNBOOKED: there is none, and the rest is zero
    uint32_t kind;               // enum work_item_kind (node/look/work_list.h); 0: a served model
    struct core_hash id;         // of the work; zero: unknown
    struct core_id member;       // whose work it is; zero: unknown, as for a served model or built-in training
};

struct gpu_bookings {
    struct sched_gpu_locks locks;
    struct gpu_holder programs[SCHED_MAX_DEVICES];  // the work of node/task
    uint64_t settled_ms[SCHED_MAX_DEVICES];         // until then a reading may show the memory of an ended program
};

// The folder of the locks, and a GPU's name in them, which is the same for all peers of the host.
const char *gpu_bookings_folder(void);
const char *gpu_bookings_address(const struct device *d);

// The work that holds a GPU in this peer, also a foreign one. Of several, it is the one that has booked it alone.
struct gpu_holder gpu_bookings_holder(const struct device *d);
// The strongest booking of the GPU by another peer of this host, at most a second ago.
enum sched_booking gpu_bookings_of_others(const struct device *d);

void gpu_bookings_set_programs(struct devices *all, const struct gpu_holder programs[SCHED_MAX_DEVICES]);
// Shows this peer's bookings, and reads the others'. Call it once a second, and before a choice that will be booked.
void gpu_bookings_refresh(struct devices *all);
void gpu_bookings_view(const struct devices *all, struct sched_gpus *out);
uint64_t gpu_bookings_choose(const struct devices *all, struct sched_gpu_need need);  // sched_gpus_choose, in that view

#endif
