// Objects: ordered parts of bytes, cut into chunks. Part root = hash_merkle_root(chunk hashes), object root =
// hash_merkle_root(part roots); the index (part sizes and chunk hashes) is what is sent and stored; a received one is
// accepted only if its root is the requested one. docs/specs/record-format.md has the byte table.
//
// A restricted object has readers: the keys of the only members that may get it. They stand in its index, and its root
// covers them, so every holder knows them, also after a restart, and nobody can change them. The root doesn't reveal
// the chunks' hashes, by which chunks are requested. Only the index has these, so they go to readers alone:
//   1. a holder gives the index only to a reader (store_serve);
//   2. a fetch names chunks only to readers (fetch.c);
//   3. work that a peer does for a member opens the object only if that member is a reader (object_open_for).
#ifndef MESH_STORE_OBJECT_H
#define MESH_STORE_OBJECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/sign.h"
#include "mesh/store/chunks.h"

enum {
    OBJECT_PARTS_MAX = 4096,
    OBJECT_READERS_MAX = 255,
    OBJECT_INDEX_LIMIT = STORE_CHUNK_SIZE,  // so an object holds at most some 32 GiB
};

struct object_part {
    uint64_t size;   // bytes
    uint32_t first;  // its first chunk's place in `chunks`
    uint32_t count;  // chunks: ceil(size / STORE_CHUNK_SIZE), 0 for an empty part
};

struct object_index {
    struct core_hash root;
    struct object_part *parts;
    uint32_t part_count;
    struct core_hash *chunks;
    uint32_t chunk_count;
    uint64_t size;  // bytes in all
    struct core_id *readers;
    uint32_t reader_count;  // 0: all members may read it
};

// In these functions, `readers` are ids, one after the other. An object without any is open to all members.
#define OBJECT_FOR_ALL ((struct slice){0})

// Decodes and computes the root. `index` owns memory until object_index_free. MALFORMED, UNKNOWN_VERSION, TOO_LARGE
// (more than size_limit bytes in all), NO_MEMORY.
CORE_MUST_USE enum core_err object_index_decode(struct slice bytes, uint64_t size_limit, struct object_index *index);
void object_index_free(struct object_index *index);
// Computes `root` and `size` from the parts and chunks. NO_MEMORY.
CORE_MUST_USE enum core_err object_index_finish(struct object_index *index);
// Gives a finished index its readers, which changes its root. NO_MEMORY.
CORE_MUST_USE enum core_err object_index_restrict(struct object_index *index, struct slice readers);
bool object_index_allows(const struct object_index *index, const struct core_id *member);  // NULL: any member
size_t object_index_size(const struct object_index *index);                                // bytes when encoded
void object_index_encode(struct writer *w, const struct object_index *index);
// Bytes of chunk `i`: STORE_CHUNK_SIZE, except for the last of its part.
uint32_t object_chunk_size(const struct object_index *index, uint32_t i);

// Stores parts that lie in memory; not durable until store_sync.
CORE_MUST_USE enum core_err object_put(struct store *s, const struct slice *parts, uint32_t count,
                                       struct core_hash *root);
CORE_MUST_USE enum core_err object_put_for(struct store *s, const struct slice *parts, uint32_t count,
                                           struct slice readers, struct core_hash *root);

// The same as a stream, for objects larger than memory: begin, then for each part object_writer_part and any number of
// object_writer_add, then object_writer_end. After an error only object_writer_end (which returns it) or _cancel.
struct object_writer;
CORE_MUST_USE enum core_err object_writer_begin(struct object_writer **out, struct store *s);
CORE_MUST_USE enum core_err object_writer_part(struct object_writer *w);
CORE_MUST_USE enum core_err object_writer_add(struct object_writer *w, const void *data, size_t size);
CORE_MUST_USE enum core_err object_writer_end(struct object_writer *w, struct core_hash *root);  // frees
void object_writer_cancel(struct object_writer *w);                                              // frees

// Stores a fetched index, which must have this root. VERIFY_FAILED, MALFORMED, NO_SPACE, IO.
CORE_MUST_USE enum core_err object_put_index(struct store *s, const struct core_hash *root, struct slice bytes);

// Reads the index; free it. NOT_FOUND, also for a restricted object; VERIFY_FAILED (it is then removed), IO, NO_MEMORY.
CORE_MUST_USE enum core_err object_open(struct store *s, const struct core_hash *root, struct object_index *index);
// The same, but it also finds a restricted object that `member` may read.
CORE_MUST_USE enum core_err object_open_for(struct store *s, const struct core_hash *root, const struct core_id *member,
                                            struct object_index *index);
// The same for any object. It is for the store's upkeep, which hands out no bytes.
CORE_MUST_USE enum core_err object_open_any(struct store *s, const struct core_hash *root, struct object_index *index);
// Number of missing chunks; doesn't read the others.
uint32_t object_missing(struct store *s, const struct object_index *index);
// Reads bytes [offset, offset + size) of a part into `out`, verified chunk by chunk. TOO_SHORT beyond the part's end;
// other errors as store_get.
CORE_MUST_USE enum core_err object_read(struct store *s, const struct object_index *index, uint32_t part,
                                        uint64_t offset, void *out, size_t size);

// Pins an object: it stays, and so do chunks that it shares with a removed one. You can pin a root before the fetch, so
// that chunks that have arrived are kept.
CORE_MUST_USE enum core_err object_pin(struct store *s, const struct core_hash *root);
// Whether the object is pinned, or kept for the mesh.
bool object_pinned(struct store *s, const struct core_hash *root);
// Keeps an object for the mesh, independently of its pin. object_let_go undoes that, and removes the object unless it
// is pinned. IN_USE: it is held (mesh/store/holds.h), and nothing changes.
CORE_MUST_USE enum core_err object_keep(struct store *s, const struct core_hash *root);
CORE_MUST_USE enum core_err object_let_go(struct store *s, const struct core_hash *root);
// Reads up to `count` indices that this process hasn't read yet; false once there are none. Removing an object is then
// fast, because chunk references are counted.
bool store_learn(struct store *s, uint32_t count);
// Unpins an object. Unless it is kept for the mesh, removes its index and the chunks that no other object uses. OK also
// if it doesn't exist.
CORE_MUST_USE enum core_err object_remove(struct store *s, const struct core_hash *root);

#endif
