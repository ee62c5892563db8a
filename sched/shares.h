// Shares of a step's shards: how many each member gets, so that all finish at the same time, within their memory. Pure.
#ifndef SCHED_SHARES_H
#define SCHED_SHARES_H

#include <stdbool.h>
#include <stdint.h>

struct sched_share {
    uint32_t slots;    // shards that the member runs at a time; 0: it gets none
    uint64_t slot_ns;  // measured time of a shard on one slot; 0: unknown
    uint32_t has;      // shards that it has already
    uint32_t room;     // further shards that fit its memory
    uint64_t cost_ns;  // from sched_shares_price: the time that a shard adds to the member's step
    uint32_t gets;     // from sched_shares_fill
};

// Sets `cost_ns`. A member without a measurement counts as average. Members within 30% of the fastest count as equal
// to it, so that noise moves no data. False: no member has a measurement, and costs are only ratios.
bool sched_shares_price(struct sched_share *members, uint32_t count);
// Sets `gets` for `shards` further shards, and returns the time at which the last member finishes. If the room is too
// small, each member gets its room. Ties go to the first members.
uint64_t sched_shares_fill(struct sched_share *members, uint32_t count, uint32_t shards);
// True if moving shards for `move_ns` pays within ten steps, and makes a step a tenth and a millisecond shorter.
bool sched_shares_move_pays(uint64_t before_ns, uint64_t after_ns, uint64_t move_ns);

#endif
