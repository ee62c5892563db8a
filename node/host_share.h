// This peer's share of its host. The live peers of a host divide it (sched/placement.h), and its GPUs go by
// their demands (node/compute/host_peers.h). There are two exceptions:
//
//   1. A *dormant* peer lends nothing and computes nothing. It says so in its record, and the others then divide the
//      host without it. It plans as if all peers had a share, so that its owner's work can begin at any time.
//   2. A peer keeps its share while it runs work that a smaller one would end. Until then, shares may overlap.
//
// Loop's thread.
#ifndef NODE_HOST_SHARE_H
#define NODE_HOST_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#include "node/parts.h"

// It starts zeroed.
struct host_share {
    uint64_t awake_until_ms;  // its owner's recent work keeps the peer from being dormant
    bool is_outdated;         // a new share waits for the end of running work
};

// Call it when members have changed.
void host_share_review(struct host_share *share, const struct work_parts *p);
// The caller performs the protocol's effects.
void host_share_second(struct host_share *share, const struct work_parts *p);

#endif
