// Reachability of members with older programs (gossip/level.h), which can't report it themselves. Loop's thread.
#ifndef NODE_NET_OUTDATED_MEMBERS_H
#define NODE_NET_OUTDATED_MEMBERS_H

#include "runs/peer.h"
#include "node/net/reachability.h"

// As far as this peer knows. The member is reachable if this peer has dialled it beyond a router, or if all members are
// in one network. It is reachable only at home if it advertises only private addresses and isn't in this peer's
// network.
enum peer_reach outdated_members_reach(const struct reachability *r, const struct gossip_member *member);

#endif
