// GPUs for parts: their choice (sched/gpu_choice.h), and their bookings (node/compute/gpu_bookings.h). Loop's thread.
//
// Nobody assigns a task's parts: a member takes them while it has room. So a member whose GPUs are contended, by other
// programs or by another peer of its host, gives the others a head start.
//
//   a task here   without contended GPUs --a part has waited for the head start--> with them --no part waits--> without
//
// Invariants
//   1. A GPU has at most one running part of this peer.
//   2. A part with --gpu-memory starts only on GPUs that have so much free, and that no other peer has booked.
//   3. Outsiders delay any other part only by the head start.
#ifndef NODE_TASK_PART_GPUS_H
#define NODE_TASK_PART_GPUS_H

#include "node/compute/gpu_bookings.h"
#include "node/task/tasks.h"

// Sets of GPUs are as task_part.gpus.
// The GPUs that jobs of ranks and running parts hold, apart from the parts of `ignored`, which may be NULL.
uint64_t part_gpus_held(const struct tasks *all, const struct task *ignored);
// The number of GPUs that the task's parts hold, or could get now. `memory_bytes` is its --gpu-memory.
uint32_t part_gpus_count_now(const struct task *t, uint64_t memory_bytes);
// The number of GPUs that have the task's --gpu-memory in all. If a part needs more, it is 0 and `why` says so.
uint32_t part_gpus_count_large(const struct tasks *all, const struct task_spec *spec, char why[TASK_WHY_SIZE]);

// The GPUs that no later part may take while this one waits: all, but for those that lack its --gpu-memory.
uint64_t part_gpus_awaited(const struct task_part *p);
bool part_gpus_are_lacking(const struct task_part *p, uint64_t reserved);          // now, without the reserved ones
bool part_gpus_are_withdrawn(const struct task_part *p, char why[TASK_WHY_SIZE]);  // so that too few are left
// Would they be lacking even after this peer's other parts have ended, apart from scripts and ranks?
bool part_gpus_wait_for_outsiders(const struct task_part *p);
// Would its --gpu-memory be lacking even without these? Then it mustn't end them.
bool part_gpus_are_out_of_reach(const struct task_part *p);
// Chooses and books the GPUs of a part that is about to start. False: another peer of the host was faster.
bool part_gpus_book(struct task_part *p, uint64_t reserved);
struct gpu_holder part_gpus_holder(const struct task_part *p);
void part_gpus_add_holder(struct gpu_holder holders[SCHED_MAX_DEVICES], uint64_t gpus, struct gpu_holder holder);
// Call it when a part or a job of ranks has taken or left GPUs.
void part_gpus_note_holders(struct tasks *all);
void part_gpus_second(struct tasks *all);

#endif
