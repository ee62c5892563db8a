// Internals of the all-reduce, for the files of this folder only. reduce.h explains the whole.
#ifndef GOSSIP_REDUCE_REDUCE_PARTS_H
#define GOSSIP_REDUCE_REDUCE_PARTS_H

#include "gossip/reduce/reduce.h"
#include "gossip/reduce/sparse.h"

enum {
    REDUCE_BACKOFF = 8,             // longest interval of repetitions, in multiples of the first
    REDUCE_LOST_MS = 30000,         // time after which a contribution that no member sends counts as lost
    REDUCE_GONE_MS = 2000,          // the same if all members that may have it seem dead: some may return
    REDUCE_RATE_BYTES = 256 << 10,  // smallest upload from which the bandwidth is measured
    REDUCE_RATE_MS = 5,
    REDUCE_SLOW_MS = 10000,  // ignore slower measurements: the receiver may have been absent
};

// ---- reduce.c ----
void reduce_wake(struct reduce *r, uint64_t when_ms);
// Asks the job which members are absent. Call it first in every public function that depends on it.
void reduce_look(struct reduce *r);
bool reduce_slot_gone(const struct reduce *r, uint32_t slot);  // true for an unused slot
uint32_t reduce_own_bits(const struct reduce *r);              // of a contribution's element
uint64_t reduce_own_bytes(const struct reduce *r);             // of a whole contribution
uint32_t reduce_sum_bits(const struct reduce *r, uint64_t weight);
bool reduce_each_alone(const struct reduce *r);
uint64_t reduce_shard_exact(const struct reduce *r, uint32_t shard);
uint64_t reduce_shard_bytes(const struct reduce *r, uint32_t shard, uint32_t bits);
// Transfer time of `bytes` in ms, while this peer's line carries `all` bytes in total.
uint64_t reduce_way_ms(const struct reduce *r, uint64_t bytes, uint64_t all);
// Wait in ms before repetition number `tries` of a push or pull with the transfer time `way_ms`.
uint64_t reduce_backoff(const struct reduce *r, uint32_t tries, uint64_t way_ms);
// Chooses one of `slots`, a different one for each turn. Some members may have no link to this peer: those that have
// answered come first, and silent ones last.
uint32_t reduce_choose(const struct reduce *r, const uint8_t *slots, uint32_t count, uint32_t turn);
void reduce_heard(struct reduce *r, uint32_t slot);
struct blob_key reduce_contribution_key(const struct reduce *r, uint32_t slot, uint32_t shard);
uint32_t reduce_acting(const struct reduce *r, const struct partial_sum *sum);  // slot, or UINT32_MAX
bool partial_candidate(const struct partial_sum *sum, uint32_t slot);

// ---- sums.c ----
void reduce_sum_here(struct reduce *r, uint32_t level, uint32_t group, uint32_t shard, bool computed,
                     struct outbox *out);

// ---- pull.c ----
void reduce_pull_contribution(struct reduce *r, uint32_t slot, uint32_t shard, uint64_t now_ms, struct outbox *out);
void reduce_pull_sum(struct reduce *r, uint32_t level, uint32_t group, uint32_t shard, uint64_t now_ms,
                     struct outbox *out);

// ---- data.c ----
void reduce_send_data(struct reduce *r, const struct blob_key *key, const struct core_id *to, struct outbox *out);
void reduce_send_pull(struct reduce *r, const struct blob_key *key, const struct core_id *to, struct outbox *out);

#endif
