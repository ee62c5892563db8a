// One TCP port that this peer asks the gateway to open, and the result: the sockets for mesh/discovery/portmap.h, and
// UPnP (upnp.h). Loop's thread; nothing blocks except closing, for half a second if UPnP opened the port.
#ifndef NODE_NET_GATEWAY_H
#define NODE_NET_GATEWAY_H

#include <zmq.h>

#include "core/sign.h"
#include "mesh/discovery/portmap.h"
#include "node/net/upnp.h"

enum { GATEWAY_POLLITEMS = 2 };

struct gateway_port {
    struct runtime *rt;
    const struct core_key *key;
    uint16_t port;  // this peer's port; 0: no request
    struct portmap portmap;
    int fd;                      // -1: none
    struct upnp upnp;            // used if the gateway supports neither
    uint8_t gateway[4], own[4];  // the gateway's address, and this peer's as the gateway sees it
    enum portmap_state reported_state;
    uint8_t external[4];     // address at the last call of gateway_port_changed, ..
    uint16_t external_port;  // .. and its port; 0: none
};

// Sends no request yet.
void gateway_port_open(struct gateway_port *g, struct runtime *rt, const struct core_key *key, uint16_t port);
void gateway_port_close(struct gateway_port *g);  // closes the gateway's port
// Asks the present gateway. Nothing changes if it is the same one as before and serves the same machine, since most
// interfaces that come and go belong to containers. Without a gateway the state is FAILED, and the search is repeated.
void gateway_port_begin(struct gateway_port *g);
size_t gateway_port_pollitems(const struct gateway_port *g, zmq_pollitem_t *items);
// Handles received data, and does what is due.
void gateway_port_process(struct gateway_port *g);
uint64_t gateway_port_next_ms(const struct gateway_port *g);
// Has the external port or address changed since the last call?
bool gateway_port_changed(struct gateway_port *g);

#endif
