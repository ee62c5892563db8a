// The keeper: a state machine that stores blobs for a leader. A blob is one holder's bytes of an array at a checkpoint,
// in blocks of ARRAY_BLOCK bytes. The keeper knows nothing of arrays. Messages come in, and messages go out;
// keeper_files.h has the socket and the disk. It runs in a peer, outside the sandbox, so all messages are hostile.
//
//   leader          keeper              a holder, or another keeper
//   FETCH  ------>  GET  ------------>
//                        <------------  BLOCK ..
//          <------  KEPT
//
// Invariants
//   1. Blobs of one rank are fetched in the order of their FETCHes, and each one's blocks in their order. A holder
//      waits until its blob was fetched, so the keeper goes on fetching one that it can't store.
//   2. A block's digest is made by the holder that saves it, and checked by each rank that gets it. So a damaged file
//      counts as missing, and nothing needs to be synchronised with the disk.
#ifndef HIP_ARRAYS_KEEPER_KEEPER_H
#define HIP_ARRAYS_KEEPER_KEEPER_H

#include "hip/arrays/common/blobs.h"

struct keeper_storage {
    // Each takes the fields and bytes of a BLOCK. False: there is no room, or no such block.
    bool (*write)(void *context, const struct array_message *block);
    bool (*read)(void *context, struct array_message *block, uint8_t room[ARRAY_BLOCK]);
    bool (*has)(void *context, uint64_t blob);
    void (*retain)(void *context, struct slice blobs);  // removes all others
    void *context;
};

// It starts zeroed, but for the storage.
struct array_keeper {
    struct keeper_storage storage;
    struct array_stream out;
    struct keeper_fetch *fetches;
    uint32_t orders;  // FETCHes that aren't done
    struct array_messages gets;
    bool has_failed;  // no memory, or an invalid message of the leader
};

void array_keeper_take(struct array_keeper *k, const struct array_message *message);
void array_keeper_advance(struct array_keeper *k);  // after messages have come, or left
void array_keeper_free(struct array_keeper *k);

#endif
