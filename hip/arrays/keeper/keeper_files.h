// A keeper (keeper.h) whose blobs are files. It runs as a thread of a member's peer, so that checkpoints outlive
// holders, and a restart of the peer.
#ifndef HIP_ARRAYS_KEEPER_KEEPER_FILES_H
#define HIP_ARRAYS_KEEPER_KEEPER_FILES_H

#include <stdbool.h>
#include <stdint.h>

struct array_keeper_order {
    int socket;          // a stream of frames (core/warm_frames.h) that doesn't block; it stays the caller's
    const char *folder;  // it exists, and is this loop's alone. It may have the files of an earlier keeper
    // Called before the files grow by `bytes`, and with a negative number after they have shrunk. The files that the
    // folder had at first count as granted. False: they mustn't grow.
    bool (*claim)(void *context, int64_t bytes);
    void *context;
};

// Serves until the other end of the socket closes, or sends invalid bytes. The files stay.
void array_keeper_serve(const struct array_keeper_order *order);

#endif
