// Key probe: finds out whether a certain member listens at an address, by the first half of a CURVE handshake (RFC 26).
// Only the owner of the member's key can answer its HELLO.
//
// Members choose the addresses that they advertise. So a peer that dials for a member tells it only what this probe
// has proven, and all failures alike and at one time: else it would scan the ports of its own network for that member.
//
// Nothing blocks; one thread for each probe.
#ifndef NODE_NET_KEY_PROBE_H
#define NODE_NET_KEY_PROBE_H

#include "mesh/address.h"
#include "mesh/identity/identity.h"

enum { KEY_PROBE_ANSWER = 64 + 2 + 168 };  // bytes of ZMTP's greeting, and the frame with WELCOME

enum key_probe_state {
    KEY_PROBE_NOT_TRIED,  // the address is a name, whose lookup would block
    KEY_PROBE_CONNECTING,
    KEY_PROBE_READING,
    KEY_PROBE_PROVEN,
    KEY_PROBE_FAILED,
};

// A zeroed one is NOT_TRIED.
struct key_probe {
    enum key_probe_state state;
    int fd;  // while it is CONNECTING or READING
    uint8_t member_key[IDENTITY_CURVE_SIZE];
    struct identity_curve own;  // for this probe only
    uint8_t answer[KEY_PROBE_ANSWER];
    uint32_t size;
};

void key_probe_start(struct key_probe *p, const struct address *a, const struct core_id *member);
void key_probe_step(struct key_probe *p);  // call it every few milliseconds
void key_probe_end(struct key_probe *p);   // one that is under way has FAILED

#endif
