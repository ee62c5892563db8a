// Fences and epochs. A rank passes a *fence* before it tells another rank anything, and all hosts then see its closed
// files. A host's *epoch* is the number of collectives of the whole job that all its ranks have entered.
//
// Epochs order the hosts' writes: a writer knows of every change of an earlier epoch. Other messages between ranks have
// no common count. After one, a host is *informed* until its next epoch: its writers may know of any earlier change.
// Pure.
#ifndef NODE_JOB_MOUNT_FENCE_H
#define NODE_JOB_MOUNT_FENCE_H

#include <stdbool.h>
#include <stdint.h>

enum { FOLDER_RANKS_MAX = 16 };

// A packet on the socket for fences has one of these and the local rank, and gets one byte back.
enum folder_fence {
    FENCE_ALL_RANKS = 'A',   // before a collective of the whole job
    FENCE_SOME_RANKS = 'S',  // before any other exchange
    FENCE_PACKETS = 'P',     // the same before packets of a job's network, which may be mere heartbeats
    FENCE_LAUNCH = 'L',      // on all hosts, before and after a launch; it has their number of ranks in place of a rank
    FENCE_FAILURE = 'F',     // A rank has failed, so its host's closed drafts may be torn.
    FENCE_STOP = 'T',        // The ranks are about to get a signal, which may cut the saves that are open.
    FENCE_END = 'E',         // All ranks of the host have ended, ..
    FENCE_SUCCESS = '0',     // .. or all with status 0, which makes the files of their killed children count, too.
};

struct folder_epoch {
    uint64_t number;
    bool is_informed;
    uint32_t ranks;                      // of the host
    uint64_t entered[FOLDER_RANKS_MAX];  // collectives, by local rank
};

// True: a new epoch has begun.
bool folder_epoch_count(struct folder_epoch *e, enum folder_fence fence, uint32_t local_rank);

#endif
