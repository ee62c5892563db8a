// Routes that close addresses to a sandbox's network namespace, by rtnetlink(7). IPv4. Any thread.
#ifndef NODE_SANDBOX_ROUTES_H
#define NODE_SANDBOX_ROUTES_H

#include <stdbool.h>
#include <stdint.h>

// A socket that becomes readable when this machine's addresses change; -1: an error.
int routes_watch(void);
void routes_drain(int watch);
// Prohibits all addresses at which this machine receives, link-local ones, multicast, and clouds' metadata services.
// `inside`: a netlink socket that was opened in the sandbox's namespace. May be repeated. False: some may be open.
bool routes_close_host(int inside);
// Replaces the default route by one with this source address. Both addresses are in the host's byte order.
bool routes_set_default(int inside, uint32_t gateway, uint32_t source);

#endif
