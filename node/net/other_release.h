// Link events that show a member of another release, for gossip (gossip/gossip_release.c). CURVE has proved the key of
// the other end by then, whichever end has dialled. Both directions are needed: a member behind a router can only dial,
// and a peer of 1.8 turns this peer's key away for 30 s after each contact. Loop's thread.
#ifndef NODE_NET_OTHER_RELEASE_H
#define NODE_NET_OTHER_RELEASE_H

#include "node/net/network.h"

// Call it for every event, and perform the protocol's effects afterwards.
void other_release_event(struct network *net, const struct link_event *e);

#endif
