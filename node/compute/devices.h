// A peer's devices, each with its own thread; the CPU is always one of them. The caller submits work once. This module
// chooses the device, moves the work of a lost device to another one, and tries lost devices again (with sched/lanes,
// sched/fair and sched/placement). On the loop's thread.
//
//   devices_submit --> the device where it would end first --> its queue, one for each class --> its thread: run -->
//   loop: finished
//                           ^                                                              |
//                           +-- the device failed: LOST, undo, repeat all its work ---------+
//
// Invariants: device 0 is the CPU and never lost; a device's thread has at most one job; work begun on a device that
// failed is undone (`undo`), so a result's bits don't depend on the device; `finished` is called exactly once.
#ifndef NODE_COMPUTE_DEVICES_H
#define NODE_COMPUTE_DEVICES_H

#include "node/compute/compute.h"
#include "node/compute/device_kernels.h"
#include "node/compute/gpu_bookings.h"
#include "node/compute/gpu_health.h"
#include "node/compute/host_peers.h"
#include "node/compute/worker.h"
#include "sched/allocation.h"
#include "sched/claims.h"
#include "sched/fair.h"
#include "sched/lanes.h"
#include "sched/limits.h"
#include "sched/rest.h"
#include "sched/spare.h"

enum { DEVICE_CPU = 0 };

struct device_job {
    struct worker_job job;  // `run` and `done` are set by this module; `cancelled`, `err` and `name` as usual
    enum sched_class kind;
    struct core_hash subject;  // the run that it belongs to; zero: none
    double gflop;              // approximate amount of computation
    uint64_t memory_bytes;     // device memory that it needs
    bool for_others;           // not requested by the owner: it has the lowest priority, and may be suspended
    bool aside;                // on the CPU it runs beside other work, at low priority
    bool stay;                 // if submitted again, it goes to the same device, unless that is lost
    // it uses a mapped model file (llm/node/models/base_models.h), so it must run on the CPU
    bool mapped;
    bool infers;                // it needs the kernels of answers, besides those of training
    const struct device *near;  // device with its data; NULL: none
    // On the device's thread.
    void (*run)(struct device_job *j, struct compute *c);
    // Loop: reverts the effects of a run on a failed device, so that the job can run again. NULL: there are none.
    void (*undo)(struct device_job *j);
    // Loop: the job has ended; frees it. Like job.done.
    void (*finished)(struct worker_job *job);
    // ---- for this module ----
    struct device *device;
    uint32_t not_on;
    bool device_failed;
    bool called_off;  // devices_call_off: the job is still wanted
    uint64_t took_us;
};

struct device {
    struct devices *all;     // the devices that it belongs to
    char name[16];           // "cpu", "nvidia:0"
    struct hip_facts facts;  // of a GPU, as detected
    uint32_t wrong;          // from its check log: the uses that it gets no work of ..
    bool tested;             // .. and whether `hw --test` has passed
    struct gpu_health health;
    bool is_integrated;    // It is a processor's graphics.
    bool was_missing;      // and this process hasn't measured it since. Its driver may remember the first failure.
    bool is_late;          // It counts as foreign only since its driver came after the peer's start.
    uint64_t linked;       // as in struct sched_gpu
    struct worker worker;  // started with its first job
    struct compute compute;
    bool lowest;      // its thread runs only when no other thread needs the processor
    uint32_t number;  // index in placement and load; SCHED_NO_LANE: it belongs to another peer's part
    struct sched_fair fair;
    struct device_job *first[SCHED_CLASSES], *last[SCHED_CLASSES];
    struct device_job *current;
    uint64_t current_since_us;
    uint64_t release_ms;  // a GPU is closed if it is still idle then; 0: it isn't open
    bool trying, tried;   // it is being measured or probed; it has been
    char why[HIP_WHY_SIZE];
    uint64_t losses;
    uint64_t answering_bytes;  // GPU memory used by a served model
    struct rates rates;        // zero: not measured yet
    uint64_t busy_us;          // total time of finished jobs
    uint64_t answers_us;       // the same of answers (llm/node/inference/memory.h)
    uint64_t seen_busy_us, seen_answers_us, seen_us;
    double busy;   // its recent load, 0 to 1
    bool answers;  // in the last second models answered on it
    // Its load by tasks, kernels, steps and calls, whose processes node/task runs.
    struct {
        double busy;
        const char *doing;  // the kind of one of them; NULL: none runs
        struct core_hash subject;
    } programs;
};

// Its recent load by this peer's own jobs and by programs, 0 to 1.
static inline double device_busy(const struct device *d)
{
    return d->busy + d->programs.busy < 1 ? d->busy + d->programs.busy : 1;
}

// Waits until no device is being measured: called once, then removed.
struct devices_watch {
    struct devices_watch *next;
    void (*idle)(struct devices_watch *w);
};

struct devices {
    struct runtime *rt;
    const struct device_kernels *kernels;  // NULL: none, so no device is measured
    struct base_models *bases;             // open models that jobs share; set by the driver that owns them
    const struct node_options *options;    // limits set by the owner
    struct sched_topology *topology;
    uint64_t memory_bytes;  // memory of this peer's part of the machine
    struct spare spare;     // memory that no program needs
    uint64_t spare_ms;      // time of the next reading
    uint64_t texts_bytes;   // maximum memory that keys and values for answers already use
    struct devices_watch *watches;
    struct device device[SCHED_MAX_LANES];  // the CPU first, then the working GPUs as detected, then the missing ones
    uint32_t count;
    uint32_t foreign_count;   // foreign cards (hip/foreign_cards.h) follow those, with only a name and facts
    struct device aside;      // the CPU again, for low-priority work beside its main work ..
    struct device lent;       // .. and for others' tasks at the lowest priority
    struct hip_found *found;  // all devices that the drivers reported, usable or not
    uint32_t found_count;
    enum { DEVICES_NOT_LOOKED, DEVICES_LOOKING, DEVICES_LOOKED } looked;
    uint64_t looking_since_ms;
    struct gpu_readings *readings;
    uint32_t health_changes;             // rises when a GPU is withdrawn, is back, or is new
    uint64_t library_stamps[2];          // of NVIDIA's and AMD's driver, at the last look
    uint32_t render_node_count;          // AMD's GPUs that Linux lists, also those that variables hide from this peer
    struct sched_allocation allocation;  // of an ephemeral peer; with one, it doesn't divide the machine with others
    struct sched_limits limits;
    struct sched_placement placement;
    struct sched_claims claims;
    uint64_t claims_ms;  // time of the last placement
    struct gpu_bookings bookings;
    struct host_demands demands;
    struct sched_lanes load;
    uint32_t peers, index;  // number of peers on this host, and this peer's index
    bool is_dormant;        // the host's other peers use its part, too (node/host_share.h), so it claims no cores
    bool closing;
    _Atomic uint64_t answered_us;  // when a model last wrote text for the owner: trainers pause for it
    _Atomic uint64_t trained_us;   // until then the processor trains: answers for others pause for it
    char rests[REST_WHY_SIZE];    // why the peer computes only for its owner (node/rest_control.h); "": it doesn't rest
    char starved[REST_WHY_SIZE];  // why computing gets little processor time (node/rest_control.h); "": it gets enough
    bool crowded_out;             // the cause is the kernel's scheduler, not a throttle
    struct throttles throttles;
    // A person sees pictures from that GPU: it does no work for others. `up --rest never` denies it, unless `strictly`.
    bool (*drawn_with)(void *context, const struct device *d, bool strictly);
    void *drawn_context;
};

// Checks the owner's limits, opens the CPU and begins to look for GPUs in the background; if the limits name or count
// GPUs, it looks for them at once. USAGE, NO_MEMORY and system errors, with a sentence in `why` (SCHED_WHY_SIZE bytes).
CORE_MUST_USE enum core_err devices_open(struct devices *all, char *why);
// Ends all threads, and closes the devices. Waiting jobs get `finished` with INTERRUPTED at the next inbox_take,
// or here.
void devices_stop(struct devices *all);
void devices_close(struct devices *all);

// Divides the host among these peers, by their present demands for GPUs.
void devices_share(struct devices *all, const struct host_peers *peers);
// Changes the owner's limits. USAGE, with a sentence in `why` (SCHED_WHY_SIZE bytes): nothing changed.
CORE_MUST_USE enum core_err devices_limit(struct devices *all, const struct node_options *o, char *why);
// Do the owner's limits and the host's other peers leave this foreign card to this peer?
bool devices_own_foreign(const struct devices *all, uint32_t device);
void devices_submit(struct devices *all, struct device_job *j);
// Is a device working for others, or for a machine shared by several peers?
bool devices_lent(const struct devices *all);
// Frees memory that devices keep for later work; false: some work is in progress, try again.
bool devices_shut(struct devices *all);
// Closes a GPU after its queued work, so that another process gets the memory of its context. A trainer's weights stay
// for the next round, unless the GPU is in exclusive mode.
void device_release(struct devices *all, struct device *d);
bool device_is_shutting(const struct device *d);  // Its thread is closing it.
// Ends the work for others after its present step: it gets `finished` with INTERRUPTED.
void devices_call_off(struct devices *all);
// Does the requester still want to know how the job ended?
static inline bool device_job_counts(const struct device_job *j)
{
    return j->job.err != CORE_ERR_INTERRUPTED || j->called_off;
}
// Call it once a second: probes lost devices, and measures the load of each.
void devices_tick(struct devices *all);
// Number of waiting and running jobs.
uint32_t devices_load(struct devices *all);

enum device_state { DEVICE_UP, DEVICE_LOST, DEVICE_PROBING, DEVICE_ELSEWHERE };
// A GPU is also LOST while probes can't open it (gpu_health.h).
enum device_state device_state(const struct devices *all, const struct device *d);
const char *device_state_name(enum device_state s);
uint32_t device_waiting(const struct device *d);  // number of jobs in its queue
// Has this process's own work failed on it, so that jobs and scripts would probably fail, too?
bool device_has_failed(const struct device *d);
const char *device_loss(const struct device *d);  // the cause, while it is LOST or PROBING
// Seconds until a lost device is tried again.
uint64_t device_retry_s(const struct devices *all, const struct device *d);

// The processor's graphics that jobs and scripts do without: the host has a discrete GPU, and --gpus doesn't name them.
uint64_t devices_spare_gpus(const struct devices *all);
// A probe has opened a missing GPU.
void devices_adopt_missing(struct devices *all, struct device *d, const struct hip_found *found);
bool devices_has_vendor(const struct devices *all, bool amd);  // any GPU, also a missing or a foreign one
// A probe has found the first GPUs of a vendor. `opens_here`: this process's driver shows them, too.
void devices_adopt_late(struct devices *all, const struct hip_found *found, uint32_t count, bool opens_here);

// ---- devices_measure.c ----
// Measures a device of this peer, or probes a lost one; `d->trying` is set until that is done.
void device_measure(struct devices *all, struct device *d);
// If there is a choice of devices, their rates decide it: measures devices without a rate, one after the other, so that
// none slows another down.
void devices_measure_unknown(struct devices *all);
const struct device *devices_measured(const struct devices *all);  // a device that is being measured, or NULL
void devices_watch(struct devices *all, struct devices_watch *w);  // may call back at once
void devices_unwatch(struct devices *all, struct devices_watch *w);

// ---- devices_answer.c: GPUs for models that answer, called from other threads ----
// The best GPU for it: a working one that reads its memory faster than the processor and has `bytes` free. NULL: use
// the processor.
struct device *devices_answer_on(struct devices *all, uint64_t bytes);
struct device *devices_called(struct devices *all, const char *name);       // the GPU with that name, or NULL
uint64_t device_memory(const struct devices *all, const struct device *d);  // free memory of a device of this peer
// Reserves so much of the device's memory for served models; other work gets the rest.
void devices_answer_with(struct devices *all, struct device *d, uint64_t bytes);

// `gpus` is a set that isn't empty.
static inline struct device *devices_first_gpu(struct devices *all, uint64_t gpus)
{
    return &all->device[1 + __builtin_ctzll(gpus)];
}

// The processor's part of this peer, for threads that answer.
static inline struct sched_lane devices_cpu_lane(const struct devices *all)
{
    return all->placement.lanes[all->device[DEVICE_CPU].number];
}

// Host memory for models that answer, this peer's and others': the owner's --memory, or else the memory that has been
// free for the last hour.
uint64_t devices_lend(const struct devices *all);
void devices_look_at_memory(struct devices *all);  // call it once a second

// ---- shared by these files ----
// assigns resources again, by the present state
void devices_place(struct devices *all);
CORE_MUST_USE enum core_err device_start(struct devices *all, struct device *d);  // starts its thread
void device_submit_to(struct devices *all, struct device *d, struct device_job *j);
void device_read_checks(struct device *d);  // of a GPU; `mycel hw --test` writes them, too
void device_lose(struct devices *all, struct device *d, const char *why);
void device_evacuate(struct devices *all, struct device *d);  // moves its waiting jobs to other devices

#endif
