// The private network of a job (`mycel job run --per`). Each host's sandbox has a TUN device with an address of its own
// (node/sandbox/job_device.h), and a *carrier* beside it moves its packets over the mesh's links.
//
//   program --> device --> carrier --ROUTED--> its peer --WORKER_ROUTED--> other peer --ROUTED--> carrier --> device
//                             |
//                             '--fence--> the client of the mounted folders (node/job/mount/fence.h)
//
// A host's *number* is its index among the hosts of its place (node/control/job_scope.h). It is the rank in ROUTED
// frames (core/warm_frames.h), and it gives the address. A frame has one packet (packet.h), and the epoch 0.
//
//   the command                          each host, also the starter's own
//   worker_open NETWORKED_RANKS_WORD --> a worker with mounts (node/job/mounts.h), and its *network channel*
//                                        the sandbox gets its device, and its supervisor starts the carrier
//   "join_network"                   --> the agent writes /etc/hosts (python/mycel/_ranks/_network)
//   the first processes start, once all hosts have answered
//
// A packet on its way out is
//
//   READ      --the mounts have nothing unfenced, or it is a bare ACK--> READY
//   READ      --otherwise-->  HELD  --a fence that began later has passed--> READY
//   READY     --> in the pipe --> KEPT by its route while the link is full or down --> on the link
//   any       --its queue is full--> dropped, as on any network
//
// Invariants
//   1. Peers read no packet. They name each frame's sender, and deliver it only to the same attempt of the same job
//      (node/task/workers/warm_routes.h). So the programs of a job can't forge a sender, even without their carrier.
//   2. A carrier gives its device only packets from their sender's address to its own.
//   3. No packet with a program's bytes leaves a host before all hosts see the files that were closed there earlier.
//   4. Each queue has a bound, and each route has its own. No reader stops for the sake of one receiver.
//   5. A worker and its network channel end together.
//
// Loop's thread, unless a comment names another.
#ifndef NODE_JOB_NETWORK_JOB_NETWORK_H
#define NODE_JOB_NETWORK_JOB_NETWORK_H

#include "node/control/job_scope.h"
#include "node/task/workers/warm.h"

// As MOUNTED_RANKS_WORD.
#define NETWORKED_RANKS_WORD "mycel-networked-ranks"

#define NETWORK_PIPE_IN  "tmp/network-in"  // to the carrier
#define NETWORK_PIPE_OUT "tmp/network-out"

// ---- channel.c ----
extern const struct warm_role network_channel_role;
// Makes the worker's network channel, and sets its `address`. The worker's folder exists. False: it can't start.
bool network_channel_open(struct warm_channel *worker, const struct job_scope *scope);

// ---- carrier.c ----
struct carrier_options {
    int device;
    int in, out;  // the pipes from and to the peer
    int fences;   // connected to the client of the mounted folders
    uint32_t address;
    const _Atomic bool *needs_fence;  // as in struct folder_mount_options
};

// The carrier's process. It exits only after a failure.
__attribute__((noreturn)) void carrier_run(const struct carrier_options *options);

#endif
