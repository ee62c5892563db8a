// Finds out what gets through to a peer's port, by plain TCP and without its help. The other machine's kernel answers a
// connection and acknowledges data; only a running program sends ZMTP's greeting. So these cases look different:
//
//   no connection               nothing gets through, in one direction at least
//   a connection, no greeting   its program hangs
//   data isn't acknowledged     packets of that size are lost
//
// A lost packet blocks its connection, so each size has one of its own: 12 at most. The data is the beginning of a
// handshake, which is never completed. Blocks for some seconds; any thread.
#ifndef NODE_INSPECT_TCP_PROBE_H
#define NODE_INSPECT_TCP_PROBE_H

#include <stdatomic.h>

#include "core/sign.h"
#include "mesh/address.h"

// These numbers are sent to other peers and never change. Of several addresses, the highest result counts.
enum probe_result {
    PROBE_NOT_TRIED = 0,  // it has no numeric address
    PROBE_TIMED_OUT = 1,
    PROBE_REFUSED = 2,  // or another program answers
    PROBE_SILENT = 3,
    PROBE_ANSWERS = 4,  // the largest packet that the connection may send, up to 9,000 bytes, arrives
    PROBE_LOSES = 5,    // only smaller ones do
    PROBE_RESULTS
};

struct probe {
    enum probe_result result;
    uint32_t largest;  // bytes of the largest IP packet that has arrived; 0: unknown
    bool half_open;    // after TIMED_OUT: its attempts to connect arrive here, but not this machine's answers there
};

// `port`: where this peer listens. `host`: the only one at which a port counts as SILENT; NULL: any. Ends soon after
// `stop` is set.
struct probe tcp_probe(const struct address_list *addresses, uint16_t port, const char *host, const atomic_bool *stop);
// REFUSED: the address accepts connections, but the port after it doesn't.
enum probe_result tcp_probe_next_port(const struct address *address, const atomic_bool *stop);
// A probe whose result the member may learn: only of an address at which it proves its key (node/net/key_probe.h).
// Without one, the result is TIMED_OUT, and always takes the same time.
struct probe tcp_probe_for(const struct core_id *member, const struct address_list *addresses, const atomic_bool *stop);

#endif
