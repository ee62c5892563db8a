// A guest's download of objects from a mirror: a static web server with a followed record. The mirror is trusted with
// nothing. Each index and each chunk is checked, and it may lag or stall only until a given time. Chunks that have
// arrived stay in the store, so the stewards deliver only the rest. On a worker.
#ifndef LLM_NODE_PUBLIC_MIRROR_FETCH_H
#define LLM_NODE_PUBLIC_MIRROR_FETCH_H

#include <stdatomic.h>

#include "core/mirrors.h"
#include "node/store/shared_store.h"

enum { MIRROR_FETCH_OBJECTS = 2 };

struct mirror_fetch {
    struct shared_store *store;
    struct mirrors mirrors;  // at least one
    uint32_t turn;           // chooses the first mirror
    bool allows_loopback;    // otherwise it connects only to public addresses
    // Leased objects. They are read side by side, since a follower replaces a model's two files in each round.
    uint32_t count;
    struct core_hash roots[MIRROR_FETCH_OBJECTS];
    const char *names[MIRROR_FETCH_OBJECTS];  // of their files; NULL: as an object of the record
    uint64_t size_limit;                      // of each; 0: any
    uint64_t until_ms;                        // by node_clock_ms
    uint32_t chunk_ms;                        // each chunk that arrives prolongs that by so much
    const _Atomic bool *cancelled;
};

// TIMED_OUT, UNREACHABLE, VERIFY_FAILED, UNSUPPORTED without libcurl, INTERRUPTED; errors of the store.
CORE_MUST_USE enum core_err mirror_fetch(const struct mirror_fetch *f);

#endif
