// Entry points of the two processes behind a mounted folder. Each owns its process, and prints its errors to stderr.
#ifndef NODE_JOB_MOUNT_PROGRAMS_H
#define NODE_JOB_MOUNT_PROGRAMS_H

#include <stdbool.h>
#include <stdint.h>

enum { FOLDER_MOUNTS_MAX = 96 };

struct folder_mount_options {
    int devices[FOLDER_MOUNTS_MAX];  // mounted descriptors of /dev/fuse, in the order of the job's mounts; -1: left out
    uint32_t device_count;
    uint32_t user, group;  // the files' owner, as the user namespace of the mounts knows it
    int in, out;           // the stream of frames from and to the server (core/warm_frames.h); may be one socket
    int listener;          // a listening SOCK_SEQPACKET, for the ranks' fences
    int probes;            // a SOCK_SEQPACKET with the overlay's probes (node/job/mount_probes.h); 0: none
    const char *cache;     // a folder that outlasts the job; it is created if it is missing
    uint64_t cache_bytes;
    bool is_quiet;  // It doesn't report the end of its stream.
    // In shared memory; may be NULL. While it is false, a fence would do nothing. It is set before a call returns.
    _Atomic bool *needs_fence;
};

// Does this machine have libfuse3? It then stays loaded, so that it can be copied along with the program. Any thread.
bool folder_has_library(void);
// The client, in a lender's sandbox or on the starter. It returns only after a failure, with an exit status.
int folder_mount_run(const struct folder_mount_options *options);
// The server, a child of the job's command. Its settings are a line of JSON on stdin, whose end ends it.
int folder_serve_run(void);

#endif
