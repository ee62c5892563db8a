// Placement of a queue's threads and pages on a machine with several memory nodes, as hwloc reports them.
//
// The threads are divided among the nodes by their usable CPUs, in rows of neighbouring numbers. A thread's share of
// a launch is the same fraction of its blocks each time (cores.h), so a node gets that fraction of a large array.
// A thread is bound to all usable CPUs of its node, and not to one of them. So the system still spreads programs that
// share a machine, and no thread leaves the CPUs that a batch job has got.
//
// libmycel needs only libc, so it opens hwloc's library when the machine has several nodes. Without that library,
// the system places everything.
#ifndef HIP_ARRAYS_CORES_PLACEMENT_H
#define HIP_ARRAYS_CORES_PLACEMENT_H

#include <sched.h>
#include <stdint.h>

enum { PLACEMENT_NODES_MAX = 64 };

// It never changes, so any thread may use it.
struct array_placement {
    uint32_t count;  // of nodes that have threads; 0: nothing is placed
    struct placed_node {
        uint32_t number;  // the system's
        uint32_t end;     // of its threads, which follow those of the node before
        cpu_set_t cpus;
    } nodes[PLACEMENT_NODES_MAX];
};

// Thread 0 gets the node of the CPU `home`.
void array_placement_plan(struct array_placement *p, uint32_t threads, const cpu_set_t *usable, int home);
// The offset at which the pages of nodes[index] end, in memory of `size` bytes at `begin`. Huge pages stay whole.
uint64_t array_placement_halo(const struct array_placement *p, uint32_t index, uintptr_t begin, uint64_t size);

// If the system refuses one of these, launches are only slower.
void array_placement_bind(const struct array_placement *p, uint32_t thread);  // the calling one
// For whole pages. It leaves small memory to the first touch, and all memory to a policy that the user has set.
void array_placement_spread(const struct array_placement *p, uint8_t *begin, uint64_t size);

#endif
