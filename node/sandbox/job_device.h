// The TUN device of a job's private network, in a sandbox. The sandbox's own program reads and writes its packets, so
// it leads to nothing on this machine. Worker threads.
//
//   the program waits -> a child of this process enters its namespace, and makes the device
//                     -> the program gets its mounts (fuse_mounts.h), and then the device's only descriptor
#ifndef NODE_SANDBOX_JOB_DEVICE_H
#define NODE_SANDBOX_JOB_DEVICE_H

#include <stdint.h>
#include <sys/types.h>

#include "node/sandbox/reach.h"

#define JOB_DEVICE_NAME "job0"
// 198.19.253.0/24, beside the range of a lent network (network.c). The host with the number 0 has 198.19.253.1.
#define JOB_DEVICE_RANGE UINT32_C(0xc613fd00)

enum { JOB_DEVICE_HOSTS_MAX = 64 };

// Addresses are in the host's byte order.
static inline uint32_t job_device_address(uint32_t host)
{
    return JOB_DEVICE_RANGE + 1 + host;
}

// False: no host of any job has that address.
static inline bool job_device_find_host(uint32_t address, uint32_t *host)
{
    *host = address - job_device_address(0);
    return *host < JOB_DEVICE_HOSTS_MAX;
}

// ---- `why` continues a sentence that begins with this machine's name ----
bool job_device_is_available(char why[SANDBOX_WHY_SIZE]);  // May this process open /dev/net/tun?
// As fuse_mounts_make, and with a device unless the address is 0. With a lent network (network.h), which must be
// up, that address also becomes the source of all other connections. `why` gets a text only after a failure.
void job_device_make_with_mounts(uint32_t address, bool has_lent_network, pid_t process, const char *mounts,
                                 uint64_t shared_bytes, int socket, char why[SANDBOX_WHY_SIZE]);

#endif
