// Port mapping by UPnP, for routers without PCP and NAT-PMP. miniupnpc speaks the protocol. Its calls block, and read
// answers of any length, so each request runs in a worker process with limits on its time and memory. Loop's thread;
// only `upnp_release` blocks, for half a second at most.
//
//   idle --upnp_begin--> busy --the worker's report, or its end--> idle, with or without a mapping
//
// The worker searches the LAN, reads the gateway's description, and asks for the external address and the port. A
// renewal begins at the address.
//
// Invariant: requests go only to the gateway's own address. Any machine of the LAN may answer the search, and could
// otherwise make this peer send requests elsewhere.
#ifndef NODE_NET_UPNP_H
#define NODE_NET_UPNP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum { UPNP_TEXT_SIZE = 256 };

struct upnp_mapping {
    uint8_t gateway[4], own[4];
    uint16_t port;  // ours
    bool is_open;
    char control_url[UPNP_TEXT_SIZE], service[UPNP_TEXT_SIZE];
    uint8_t external[4];
    uint16_t external_port;
    uint32_t lease_s;  // 0: permanent, for gateways that support nothing else
    char why[96];      // it isn't open; empty: the gateway has no UPnP
};

struct upnp {
    struct upnp_mapping mapping;
    pid_t worker;  // 0: idle
    int report;    // while busy: it can be read once the worker has ended
};

// While idle: asks for the port, or renews its mapping. It stays idle, with `why`, if no worker starts.
void upnp_begin(struct upnp *u, uint16_t port, const uint8_t own[4], const uint8_t gateway[4]);
// True: it is idle, and `mapping` has the outcome.
bool upnp_finish(struct upnp *u);
void upnp_cancel(struct upnp *u);
// Cancels, and closes the gateway's port.
void upnp_release(struct upnp *u);

#endif
