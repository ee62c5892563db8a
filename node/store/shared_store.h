// The store of chunks and objects (mesh/store/), as the loop and workers use it, and functions that read whole objects.
// Hold the mutex when you call mesh/store/ directly. The functions here lock it themselves, and release it in between,
// so that other threads can use the store. Any thread.
#ifndef NODE_STORE_SHARED_STORE_H
#define NODE_STORE_SHARED_STORE_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"
#include "core/hash.h"
#include "node/home/home.h"
#include "mesh/store/chunks.h"
#include "mesh/store/seen.h"

struct object_index;

struct shared_store {
    pthread_mutex_t mutex;
    struct seen seen;
    struct store *store;
    char path[HOME_PATH_SIZE + 256];  // its folder, absolute
};

// Makes all earlier writes durable; others may use the store meanwhile.
CORE_MUST_USE enum core_err shared_store_sync(struct shared_store *s);

// A chunk to be read, and the result.
struct chunk_read {
    struct core_hash hash;
    uint8_t *out;  // STORE_CHUNK_SIZE bytes
    size_t size;
    enum core_err err;  // error of store_get
};

// Reads several chunks (at most HASH_AT_ONCE) and hashes them together, without holding the lock.
void shared_store_chunks(struct shared_store *s, struct chunk_read *reads, uint32_t count);
// The same for sending chunks to members, which check the hashes themselves: a chunk that was hashed here recently and
// hasn't changed isn't hashed again.
void shared_store_give(struct shared_store *s, struct chunk_read *reads, uint32_t count);
// Stores a received chunk with this hash.
CORE_MUST_USE enum core_err shared_store_take(struct shared_store *s, const struct core_hash *hash, struct slice data);
// Does this peer have the whole object?
bool shared_store_has(struct shared_store *s, const struct core_hash *root);
// Reads one part of an open object into `out`, which has its size.
CORE_MUST_USE enum core_err shared_store_part(struct shared_store *s, const struct object_index *index, uint32_t part,
                                              uint8_t *out);
// Reads all parts of an object, one after the other; the caller frees `bytes`.
CORE_MUST_USE enum core_err shared_store_bytes(struct shared_store *s, const struct core_hash *root, size_t limit,
                                               uint8_t **bytes, size_t *size);

// The functions above treat a restricted object (mesh/store/object.h) as missing. These find it for a reader.
bool shared_store_has_for(struct shared_store *s, const struct core_hash *root, const struct core_id *member);
CORE_MUST_USE enum core_err shared_store_bytes_for(struct shared_store *s, const struct core_hash *root,
                                                   const struct core_id *member, size_t limit, uint8_t **bytes,
                                                   size_t *size);

#endif
