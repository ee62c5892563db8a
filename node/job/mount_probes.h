// Probes: the overlay's questions about the starter's paths outside of a job's mounts (node/sandbox/overlay.h).
//
//   a rank's lookup or listing -> this thread -> the mounts' client -> their server -> a notice to the job's command
//
// The rank waits for the answer, so the command has each notice before the job ends. A packet to the client has the
// flags of FOLDER_PROBE and the path. One byte comes back, which is 1 for a folder.
#ifndef NODE_JOB_MOUNT_PROBES_H
#define NODE_JOB_MOUNT_PROBES_H

#include "node/sandbox/lower_layer.h"

// Serves the layer in a thread of the sandbox's supervisor, which as the ranks' ancestor may see their system calls.
// Returns the client's socket; -1 and errno.
int mount_probes_start(struct lower_layer *lower, int device);

#endif
