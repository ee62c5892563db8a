// Compute thread of one device. It owns the open device and what jobs leave on it, and runs on its assigned cpus.
// The loop assigns the cpus and memory (`place`); the thread adopts a change between two jobs, never within one.
#ifndef NODE_COMPUTE_COMPUTE_H
#define NODE_COMPUTE_COMPUTE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "hip/check_log.h"
#include "node/compute/throttle.h"
#include "sched/placement.h"

struct compute {
    // Fixed at open.
    char name[16];  // "cpu", "nvidia:0"
    const struct sched_topology *topology;
    struct base_models *const *bases;     // devices.bases
    const _Atomic uint64_t *answered_us;  // last activity of models that answer the owner on this processor; NULL: none
    _Atomic uint64_t *trained_us;         // written for models that answer others; NULL: none
    // Loop and thread, under the mutex.
    pthread_mutex_t mutex;
    struct sched_lane wanted;
    bool changed;
    char why[HIP_WHY_SIZE];  // details of the last failure to open a device or a model
    // The thread only.
    struct sched_lane place;
    struct sched_lane_binding binding;
    struct hip_device *device;  // opened by the first job that needs it; NULL: closed
    void (*close_device)(struct hip_device *device);
    uint32_t wrong;          // the uses for which the open GPU differs from the CPU
    bool awaits_next_round;  // the state in `left` is needed again soon, so an exclusive GPU stays open
    void *left;              // see compute_leave
    void (*close_left)(void *left);
    bool failed;           // the device has failed since compute_begin
    uint64_t step_end_us;  // for compute_pace
    // `all` is fixed at open. `cancelled` is set before compute_begin, for a job that gives way to the owner's
    // programs; else it is NULL.
    struct throttle throttle;
    bool trickles;  // while work is suspended, the job goes on slowly instead of pausing
};

void compute_open(struct compute *c, const char *name, const struct sched_topology *topology,
                  const struct sched_lane *place);
void compute_close(struct compute *c);  // after the thread has ended
// Loop: assigns the resources that the thread uses from its next job on.
void compute_place_set(struct compute *c, const struct sched_lane *place);
// Loop: closes the device before the next job, as if its place had changed.
void compute_renew(struct compute *c);
void compute_why(struct compute *c, char out[HIP_WHY_SIZE]);
uint32_t compute_threads(struct compute *c);

// ---- the device's thread ----

// Begins a job: adopts a new place and forgets earlier failures.
void compute_begin(struct compute *c);
// Stores a state that a job leaves on the device for later ones, such as an open model. There is room for one, so
// the state before it is closed. NULL: only makes room.
void compute_leave(struct compute *c, void *left, void (*close)(void *left));
// The stored state with this `close`, or NULL.
void *compute_left(const struct compute *c, void (*close)(void *left));
void compute_explain(struct compute *c, const char *why);  // for compute_why
// Call this before each launch on the CPU. While the owner's programs need all processors, a step for others is
// suspended. A cancelled one goes on to its end, since it can't be interrupted.
void compute_give_way(void *compute);
// Call this before the first step.
void compute_steps(struct compute *c);
// Call this after each step. It pauses to keep the owner's share of the device's time, and on a CPU also while models
// answer people. It returns early when cancelled.
void compute_pace(struct compute *c, const _Atomic bool *cancelled);
// Closes the device and the state on it: they now belong to another peer, or the device is lost.
void compute_shut(struct compute *c);
// Forgets them without a call of the driver. The process's exit frees them.
void compute_abandon(struct compute *c);

#endif
