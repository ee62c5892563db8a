// Vectors and bytes of the simulator's groups: functions of a node and an operation, so that every program can tell
// what the others have. Elements are sums of 32 bits, modulo 2^32. Pure.
#ifndef BENCH_SIM_PEERS_GROUP_VECTORS_H
#define BENCH_SIM_PEERS_GROUP_VECTORS_H

#include "gossip/reduce/sum.h"
#include "runs/group/group_job.h"

enum {
    GROUP_VECTOR_LEAST = 16,  // elements of a vector that goes along whole ..
    GROUP_VECTOR_MOST = 700,  // .. and of one that goes through the tree
    GROUP_TERMS_MOST = 8,     // bytes by which the sizes of partial sums vary
    GROUP_PART_BYTES = 100,   // that a program gives to a gather
};

// What a node with so many programs asks of an operation. `private`: its sums are private.
struct group_call group_call_for(uint64_t operation, uint32_t programs, bool private);

// An element of each of the node's programs.
int32_t group_element(uint32_t node, uint64_t operation, uint64_t i);
// The sum of the node's vectors; in a private sum with the masks of all pairs that the node is in. `nodes` and `keys`
// are by slot; a key is what the node makes of the pair's mask keys, or 0.
void group_vector(uint32_t node, const struct group_work *work, const uint8_t nodes[REDUCE_SLOTS],
                  const uint64_t keys[REDUCE_SLOTS], uint8_t *out);
// The size of a partial sum that the node makes, whose first bytes are its elements; 0: the sum isn't exact.
uint32_t group_partial_size(const struct group_call *call, uint32_t node, uint64_t elements);
// What the node gives to a gather.
void group_part(uint32_t node, const struct group_work *work, uint8_t *out, uint64_t bytes);
CORE_MUST_USE enum core_err group_add_up(uint8_t *out, const struct group_add *add, const struct sum_input *inputs);

// Do programs get this error in place of a result, the same for all?
bool group_is_result(enum group_error error);
// Which blobs GROUP_WORK_DROP (a struct group_work) and GROUP_WORK_FORGET (a struct group_forget) drop.
bool group_is_dropped(const struct blob_key *key, const void *work);
bool group_is_forgotten(const struct blob_key *key, const void *forget);

#endif
