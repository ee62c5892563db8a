// Placement of a peer on its machine: the devices, cpus and memory that it uses, and for which work. A pure function of
// the machine, its devices, the owner's limits, the peer's number on the host and all peers' demands for GPUs: all
// peers compute the same division and take their own part.
//
// A lane is one device with the thread that drives it: each GPU of this peer, and the CPU (always the last lane).
//
// 1. Division among the host's peers.
//      GPUs    They are ordered by memory node, then by PCI address. Of n GPUs, peer p of P gets those from n*p/P,
//              rounded up, to before n*(p+1)/P. That is its *nominal* part, by which the cores are divided. The GPUs
//              themselves go by demand. A named GPU goes to the peers that name it. Each other GPU is divided by the
//              same formula, but only among the peers that can use it, and a peer that wants fewer leaves the rest.
//      Cores   Of c cores, peer p gets c*(p+1)/P - c*p/P, both rounded down: so the numbers differ by at most one. A
//              core goes to one peer with all its threads. If a machine has several kinds of cores, each peer gets its
//              part of every kind.
//    Of all divisions with these numbers, the cheapest is taken. Its cost is the sum over peers of
//        SCHED_COST_FAR * distance between each GPU and its core (GPUs beyond the number of cores don't count)
//        + distance between each other core and the peer's home
//    Distance is the firmware's value between memory nodes (10 to itself; 0 to a GPU of unknown location). A peer's
//    home is the node nearest to its first GPU. Without one it is the node of the core in the middle between c*p/P and
//    c*(p+1)/P.
// 2. Lanes. Each GPU's thread gets one of the peer's cores, and may use all threads of that core. Of all choices, the
//    cheapest is taken. Its cost is
//        sum over GPUs of (SCHED_COST_FAR * distance from core to GPU)
//        + SCHED_COST_SHARED for each GPU that is not the first on its core
//        + sum over cores taken of (SCHED_COST_SPEED * its speed in percent)
//    So GPUs share a core only if there are more GPUs than cores, and efficiency cores drive GPUs if they are equally
//    near.
// 3. The CPU lane computes with one thread a core, since threads of one core share its vector units. Work is cut into
//    equal parts, so n cores compute n*s, where s is the speed of the slowest: of the remaining cores, the lane uses
//    those with the highest n*s. If no core is left (as many GPUs as cores), it uses all of them, as a fallback for
//    failing GPUs.
// 4. The services (loop, sums, disk) get the cpus on which no lane computes: second threads of cores, and efficiency
//    cores that the CPU lane doesn't use. If there are none and the CPU lane has at least SCHED_SERVICE_CORES cores, it
//    gives up one in SCHED_SERVICE_CORES, and shares further ones until the services have SCHED_SERVICE_CPUS, those
//    near the network card first. Otherwise the services use all cpus of the part. If so many of their cpus are near
//    the network card, their threads run only there.
// 5. Memory: a GPU's thread uses the nodes nearest to the GPU, the CPU lane those of its cores.
// 6. The owner's limits on cores apply after step 1, because the other peers compute step 1 and don't know them.
//    share_percent keeps that part of the cores, rounded up; cpus keeps that many cpus, one of each core first. Cores
//    of GPUs' threads are kept first, cores that peers of other meshes have claimed (sched/claims.h) last. If it would
//    keep one of these, the peer isn't bound.
// 7. Integrated GPUs compute in the host's memory. They get half of the host memory that this peer may use, in equal
//    parts, and the CPU lane gets the rest, so that no memory is counted twice.
//
// tests/unit/sched/placement_best.c compares 1 to 3 with the best of all by exhaustive search.
#ifndef SCHED_PLACEMENT_H
#define SCHED_PLACEMENT_H

#include "sched/topology.h"

#define SCHED_MAX_DEVICES 64
#define SCHED_MAX_LANES   (SCHED_MAX_DEVICES + 1)
#define SCHED_MAX_THREADS 256  // for the CPU lane
#define SCHED_ALL         UINT32_MAX

enum {
    SCHED_COST_FAR = 100,         // for each unit of distance between a GPU and its thread
    SCHED_COST_SHARED = 1000000,  // two GPUs driven from one core: more than any distance
    SCHED_COST_SPEED = 1,
    SCHED_SERVICE_CORES = 16,
    SCHED_SERVICE_CPUS = 8,  // for adding and encrypting on a fast connection
};

// A working GPU, as hip found it. Broken ones aren't listed.
struct sched_device {
    char name[16];  // "nvidia:0"
    char pci[16];   // "0000:3b:00.0", "" where not known
    uint64_t memory_bytes;
    bool shares_memory;    // its memory is the host's
    uint64_t taken_bytes;  // part of it used by models that answer, which lanes can't use
    double rate;           // measured, GFLOP/s; 0: not yet
};

// Limits set by the machine's owner; sched/limits.h reads and checks them. All zero: no limits.
struct sched_limits {
    uint32_t cpus;                      // maximum of cpus, 0: all
    uint64_t memory_bytes;              // of the host's memory, 0: see sched_placement.memory_bytes
    bool gpus_limited;                  // false: all of this peer's part
    uint32_t gpus;                      // if limited and not named: so many of its part
    bool gpus_named;                    // exactly those of gpu_named, even if another peer names them, too
    bool gpu_named[SCHED_MAX_DEVICES];  // indexed by device
    uint32_t share_percent;             // 1..100 of what the other limits leave, 0: 100
};

// A peer's demand for its host's GPUs. Sets are bitmaps of device indices.
struct sched_gpu_demand {
    uint64_t usable;  // It takes part in the division of these.
    uint64_t named;   // It takes these in any case, so nobody gets them by division.
    uint32_t most;    // of the usable ones; at most SCHED_MAX_DEVICES
};

#define SCHED_DEMAND_ALL ((struct sched_gpu_demand){.usable = UINT64_MAX, .most = SCHED_MAX_DEVICES})

struct sched_request {
    const struct sched_topology *topology;
    const struct sched_device *devices;  // devices_count <= SCHED_MAX_DEVICES; may be NULL when 0
    uint32_t devices_count;
    struct sched_limits limits;
    uint32_t peer, peers;       // this peer's number among those of the host; peer < peers
    struct sched_cpus claimed;  // CPUs on which other peers compute
    double cpu_rate;            // measured, GFLOP/s of the whole CPU lane; 0: not yet
    // of all `peers`, in their order; NULL: each gets its nominal part
    const struct sched_gpu_demand *demands;
};

struct sched_lane {
    bool gpu;
    uint32_t device;   // index of the devices, where gpu
    double rate;       // as given in the request; 0: not measured
    uint32_t threads;  // compute threads: 1 for a GPU
    // thread i is bound to the i-th of `cpus` (modulo their number); false: each thread is bound to all of them
    bool each_to_one;
    struct sched_cpus cpus;  // empty: not bound
    uint64_t nodes;          // bitmap of the topology's memory nodes to allocate from; 0: any
    uint64_t memory_bytes;   // limit for the work in the device's own memory; for the CPU the peer's memory_bytes
    uint32_t duty_percent;   // of a GPU's time, 1..100; 100 for the CPU, whose share is already in its cpus
};

struct sched_placement {
    uint32_t lanes_count;  // at least 1
    struct sched_lane lanes[SCHED_MAX_LANES];
    struct sched_cpus services;  // for loop, sums and disk; empty: not bound
    uint32_t cpus;               // all cpus that this peer uses, within the limits
    // host memory for this peer's CPU work: the owner's limit; without one, half of the host's memory divided by its
    // peers, but at least SCHED_MEMORY_FLOOR (or that half, if it is smaller). The part of integrated GPUs is
    // subtracted
    uint64_t memory_bytes;
};

#define SCHED_MEMORY_FLOOR ((uint64_t)1 << 30)

// Fills `out` (some 10 KiB). On a machine with fewer cores than peers, or under a cgroup quota of cpu time, the CPU
// lane and the services aren't bound: the kernel's scheduler balances them.
void sched_placement_plan(const struct sched_request *r, struct sched_placement *out);

// The cpus among `services` to which their threads are bound.
struct sched_cpus sched_services_near_network(const struct sched_topology *t, const struct sched_cpus *services);

bool sched_lane_equal(const struct sched_lane *a, const struct sched_lane *b);

// ---- binding, at run time ----

// Binds the calling thread to the lane's cpus (to all of the machine if the lane isn't bound). From then on it
// allocates memory from the lane's nodes: preferred with one node, interleaved with several; pages touched before stay
// where they are. Threads that it starts inherit both. REFUSED: the kernel doesn't allow it, which is slower but not
// wrong.
CORE_MUST_USE enum core_err sched_lane_bind(const struct sched_topology *t, const struct sched_lane *lane,
                                            uint32_t thread);
// The same for a service's thread, given by the kernel's number (gettid); 0: the calling one.
CORE_MUST_USE enum core_err sched_services_bind(const struct sched_topology *t, const struct sched_placement *p,
                                                int thread);
// Moves the process's threads of normal priority that are bound to exactly `before`, the previous cpus of the services.
// Such threads have inherited that binding, as `files` and `clients` do.
void sched_services_follow(const struct sched_topology *t, const struct sched_placement *p,
                           const struct sched_cpus *before);

// The calling thread, and all threads that it starts later, run only when no other thread wants the processor. Without
// privileges this can't be undone: start a new thread for other work.
void sched_run_last(void);

// For hip_options.bind: context is a struct sched_lane_binding. A refusal is ignored.
struct sched_lane_binding {
    const struct sched_topology *topology;
    const struct sched_lane *lane;
};
void sched_lane_bind_callback(void *binding, uint32_t thread);

#endif
