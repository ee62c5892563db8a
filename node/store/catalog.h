// Catalog of objects in this peer's run files (parameters, inner states, updates of the last rounds). Other peers can
// fetch them by hash as if they were in the store. A file is indexed, and its chunks hashed, only when a peer requests
// it. Loop's thread; hashing runs on
// workers.
#ifndef NODE_STORE_CATALOG_H
#define NODE_STORE_CATALOG_H

#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"
#include "core/sign.h"
#include "node/home/home.h"
#include "mesh/store/object.h"

// Format of a file: where the parts of its object lie. `shape` is the one given to catalog_add. Any thread.
struct catalog_format {
    size_t shape_size;
    // Number of the object's parts; 0: a file of this size can't hold it.
    uint32_t (*parts)(const void *shape, uint64_t file_size);
    void (*place)(const void *shape, uint32_t part, uint64_t file_size, uint64_t *offset, uint64_t *size);
};

enum { CATALOG_MAX = 1 << 17, CATALOG_WAITERS = 16, CATALOG_QUEUED_MAX = 16 << 20, CATALOG_SERVING_MAX = 128 };

struct catalog_chunk {
    struct core_hash hash;
    uint64_t offset;  // offset in the file
    uint32_t size;
};

struct catalog_object {
    struct core_hash root, run;
    char name[RUN_FILE_NAME];
    const struct catalog_format *format;
    enum { CATALOG_KNOWN, CATALOG_INDEXING, CATALOG_INDEXED, CATALOG_SPOILT } state;
    struct catalog_chunk *chunks;
    uint32_t chunk_count;
    uint8_t *index;
    size_t index_size;
    struct core_id *waiters;  // CATALOG_WAITERS while the file is indexed, else NULL
    uint32_t waiter_count;
    uint64_t serial;
    uint64_t shape[];  // format->shape_size bytes
};

struct transfers;

struct catalog {
    struct runtime *rt;
    const struct transfers *transfers;
    struct shared_store *store;
    struct network *network;
    struct worker *files;      // the worker that reads and hashes for the store
    uint32_t serving;          // answers in progress
    struct buffer_pool *lent;  // chunks being sent; NULL until the first request
    struct catalog_object **objects;
    uint32_t count, capacity;
    uint64_t serial;
};

// Notes that the file `name` contains `root`. Ignores known objects, and those beyond the limit.
void catalog_add(struct catalog *c, const struct core_hash *run, const struct core_hash *root, const char *name,
                 const struct catalog_format *format, const void *shape);
// Finds an object in a run's file, valid until the next change; NULL: there is none.
const struct catalog_object *catalog_find(const struct catalog *c, const struct core_hash *root);
void catalog_forget_file(struct catalog *c, const char *name);
// Frees the indices of a run that is rarely requested now; they can be made again.
void catalog_rest(struct catalog *c, const struct core_hash *run);
void catalog_trim(struct catalog *c);  // frees memory while the peer is idle
void catalog_close(struct catalog *c);

// Answers a CHUNK_GET from the store or the catalog, once the chunk has been read, or with "not found".
void catalog_serve(struct catalog *c, const struct core_id *to, const struct core_hash *hash);

#endif
