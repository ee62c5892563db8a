// TCP connections as the kernel sees them. Hosts are numeric addresses. Any thread.
#ifndef NODE_INSPECT_TCP_SOCKETS_H
#define NODE_INSPECT_TCP_SOCKETS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

// All connections of this process with one host.
struct tcp_host {
    struct in6_addr address;             // IPv4 is mapped
    uint64_t sent, repeated, delivered;  // segments; the last only those with data
    bool queued;                         // packets wait in a queue on the way
    bool stuck;                          // a segment was sent several times in vain
    bool congested;                      // data waits for the network, not for its reader
};

// Returns their number, at most `max`.
uint32_t tcp_hosts(struct tcp_host *hosts, uint32_t max);
// NULL: it isn't among them.
const struct tcp_host *tcp_host_find(const struct tcp_host *hosts, uint32_t count, const char *host);
// Has this machine answered the host's attempt to connect to `port` several times, in vain?
bool tcp_half_open(const char *host, uint16_t port);

#endif
