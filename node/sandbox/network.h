// A sandbox's network: slirp4netns turns the packets of its namespace into ordinary sockets of this machine. The
// namespace stays, so programs see no abstract socket and no loopback of the machine, and nothing can connect to them.
// IPv4 only. Worker threads.
//
//   the program waits -> a child enters its namespace, and makes the device -> routes close this machine's addresses
//   -> slirp4netns is ready -> the program runs, while a thread closes each new address -> network_end
//
// Invariants
//   1. No packet leaves for an address of this machine, or a link-local one (routes.h); programs have no right to
//      change routes. If that can't be kept up, the network ends.
//   2. A socket can pass by the routes, to a neighbour or by multicast. Nobody answers for neighbours, and the device
//      drops frames for others than the gateway and the name server.
#ifndef NODE_SANDBOX_NETWORK_H
#define NODE_SANDBOX_NETWORK_H

#include <stdint.h>
#include <sys/types.h>

#include "node/sandbox/reach.h"

// It passes queries on to the machine's own name server.
#define NETWORK_NAME_SERVER "198.19.254.3"
#define NETWORK_GATEWAY     UINT32_C(0xc613fe02)  // 198.19.254.2

struct sandbox_network;

// The thing that this machine lacks for it, such as "no slirp4netns"; NULL: nothing.
const char *network_lacks(void);
// `first`: a process in the sandbox. NULL: it failed, and `why` has the reason.
struct sandbox_network *network_begin(pid_t first, char why[SANDBOX_WHY_SIZE]);
void network_end(struct sandbox_network *network);  // may be NULL

// ---- also for job_device.h ----
// Runs after fork, so it makes only system calls. Returns a descriptor, or -1 and errno.
typedef int network_opener(const void *context);
// Calls it in a child that has all rights in the network namespace of `first`, and returns its result.
int network_open_inside(pid_t first, network_opener *opener, const void *context);
// A descriptor with one byte, over a Unix socket.
bool network_send_descriptor(int socket, int fd);
int network_receive_descriptor(int socket, bool waits);  // -1: none has come

#endif
