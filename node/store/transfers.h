// Transfers of objects from other members, each driven by a mesh/store/fetch machine: datasets, parameters and inner
// states go into the store, and objects that a person requested go into their file. Loop's thread.
//
//   a chunk     arrives -> waits a moment for more, since hashing several together takes little more time than one ->
//               hashed by the worker `sums` -> written by `files`, while the next ones are hashed -> checked by the
//               fetch
//   a small one arrives -> hashed and written by `files` -> checked by the fetch
//
// Checked chunks are in the store, or in the file. Other members can get them from there (node/store/catalog.h) while
// the rest still arrives.
#ifndef NODE_STORE_TRANSFERS_H
#define NODE_STORE_TRANSFERS_H

#include <stdbool.h>
#include <stdint.h>

#include "mesh/store/fetch.h"

struct buffer;

enum { TRANSFERS_MAX = 64, CHUNK_SET_MAX = OBJECT_INDEX_LIMIT / CORE_HASH_SIZE };

// A set of an object's chunks, by index.
struct chunk_set {
    uint64_t bits[CHUNK_SET_MAX / 64];
};

static inline void chunk_set_add(struct chunk_set *s, uint32_t place)
{
    if (place < CHUNK_SET_MAX) s->bits[place / 64] |= 1ull << place % 64;
}

static inline bool chunk_set_has(const struct chunk_set *s, uint32_t place)
{
    return place < CHUNK_SET_MAX && s->bits[place / 64] >> place % 64 & 1;
}

// A file that an object is fetched into instead of the store; from transfers_start_file on it belongs to the transfer.
struct transfer_file {
    int fd;                    // closed at the end of the transfer
    struct core_hash *blocks;  // hashes of the data that the file has already, by MiB
    uint32_t block_count;
    struct core_id member;  // for whom it is fetched; it must be a reader of the object, or the error is REFUSED
    bool *is_restricted;    // is set when the index arrives, if the object has readers; may be NULL
    struct object_index index;
    uint32_t users;  // number of users: the transfer, and jobs that write
};

// Takes over `fd`, even without memory (NULL).
struct transfer_file *transfer_file_new(int fd, const struct core_id *member);
void transfer_file_drop(struct transfer_file *f);

struct transfer {
    uint64_t serial;  // 0: free
    // serial of another transfer that already fetches the same object into the store, and ends this one with it; 0:
    // none
    uint64_t behind;
    struct fetch *fetch;           // NULL: another transfer does the work
    struct transfer_file *file;    // NULL: it goes into the store
    const struct chunk_set *only;  // chunks to fetch; NULL: all
    uint64_t size_limit;           // of the object, in bytes; 0: any
    const struct core_id *alone;   // the only peers that it asks; NULL: any member
    uint32_t alone_count;
    struct transfers *all;
    struct core_hash root;
    // OK: everything is in the store; else it failed. The transfer is free afterwards.
    void (*done)(void *context, enum core_err err);
    void *context;
};

struct transfers {
    struct runtime *rt;
    struct protocol *protocol;
    struct network *network;
    struct shared_store *store;
    struct worker *files;
    struct check_job *gathered;  // chunks to be hashed together, and since when they wait; NULL: none
    uint64_t gathered_ms;
    uint64_t serial;
    struct transfer items[TRANSFERS_MAX];
};

// Fetches `root` from alive members, preferring `first` (may be NULL). CORE_ERR_LIMIT, NO_MEMORY. `done` isn't called
// before this returns.
CORE_MUST_USE enum core_err transfers_start_from(struct transfers *all, const struct core_hash *root,
                                                 const struct core_id *first, uint32_t count,
                                                 void (*done)(void *context, enum core_err err), void *context);
// The same for an object of at most `size_limit` bytes (0: any); a larger one ends with CORE_ERR_TOO_LARGE.
CORE_MUST_USE enum core_err transfers_start_within(struct transfers *all, const struct core_hash *root,
                                                   const struct core_id *first, uint32_t count, uint64_t size_limit,
                                                   void (*done)(void *context, enum core_err err), void *context);
// The same with one preferred member, or none.
CORE_MUST_USE enum core_err transfers_start(struct transfers *all, const struct core_hash *root,
                                            const struct core_id *first, void (*done)(void *context, enum core_err err),
                                            void *context);
// The same for some chunks only; the set stays the caller's until the end. The other chunks count as present.
CORE_MUST_USE enum core_err transfers_start_some(struct transfers *all, const struct core_hash *root,
                                                 const struct core_id *first, const struct chunk_set *only,
                                                 void (*done)(void *context, enum core_err err), void *context);
// The same from `sources` alone, which needn't be members, and are told nothing else. They and `only` (NULL: all
// chunks) stay the caller's until the end. It gives up within a second if none of them has the object.
CORE_MUST_USE enum core_err transfers_start_alone(struct transfers *all, const struct core_hash *root,
                                                  const struct core_id *sources, uint32_t count, uint64_t size_limit,
                                                  const struct chunk_set *only,
                                                  void (*done)(void *context, enum core_err err), void *context);
// The same into a file, which the transfer takes over, even on an error.
CORE_MUST_USE enum core_err transfers_start_file(struct transfers *all, const struct core_hash *root,
                                                 const struct core_id *first, uint32_t count,
                                                 struct transfer_file *file,
                                                 void (*done)(void *context, enum core_err err), void *context);
// Progress of the transfer with this context; false: there is none.
bool transfers_progress(const struct transfers *all, const void *context, struct fetch_progress *out);
// Cancels all transfers with this context; their `done` isn't called.
void transfers_cancel(struct transfers *all, void *context);
// `bulk` (may be NULL) has the message's data.
void transfers_chunk(struct transfers *all, const struct core_id *from, const struct message *m, struct buffer *bulk);
// A chunk that has been received into a file while the rest still arrives. The caller closes `fd`, and must check the
// hash.
struct transfers_piece {
    int fd;
    uint64_t offset;
    uint32_t size;
};
bool transfers_piece(const struct transfers *all, const struct core_hash *hash, struct transfers_piece *out);
// Handles MESSAGE_PIECES: the chunks that another member has of an object that both fetch. MALFORMED.
CORE_MUST_USE enum core_err transfers_told(struct transfers *all, const struct core_id *from, const struct message *m);
void transfers_gone(struct transfers *all, const struct core_id *peer);
void transfers_back(struct transfers *all, const struct core_id *peer);  // a member is alive and linked (again)
void transfers_tick(struct transfers *all);
uint64_t transfers_next_ms(const struct transfers *all);
void transfers_close(struct transfers *all);

#endif
