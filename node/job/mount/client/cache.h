// Block cache on a lender's disk, which outlasts its job. Blocks are appended to a few large *segments*, and the oldest
// segment goes when the room is full. So 100,000 small files cost no more than one large one. A deleted file's blocks
// become holes. One thread.
//
//   FOLDER/N         the blocks of segment N
//   FOLDER/N.index   for each: u64 id, version, index, offset, checksum | u32 size; all zero for a dropped one
//   FOLDER/parents   for each file, and each folder above one: u64 id, its folder's id; a later pair overrides
//
// Nothing is synced. A block of an earlier job counts only if its checksum is right, and any failure is a miss.
#ifndef NODE_JOB_MOUNT_CLIENT_CACHE_H
#define NODE_JOB_MOUNT_CLIENT_CACHE_H

#include "core/bytes.h"

enum { FOLDER_BLOCK = 128 << 10 };

struct folder_block_key {
    uint64_t id, version, index;
};

// An open file's hold on its blocks.
struct folder_pin {
    uint64_t id;  // 0: it holds none
    uint64_t bytes;
};

struct folder_cache;

int folder_block_compare(const void *a, const void *b);  // for items that begin with a key

struct folder_cache *folder_cache_open(const char *folder, uint64_t room_bytes);
void folder_cache_close(struct folder_cache *c);
// Without the pinned files. It is less than at first, once the disk has been full.
uint64_t folder_cache_room(const struct folder_cache *c);
bool folder_cache_has(const struct folder_cache *c, const struct folder_block_key *key);
// Reads a part of a block. False: a miss.
bool folder_cache_read(struct folder_cache *c, const struct folder_block_key *key, size_t offset, size_t size,
                       uint8_t *out);
void folder_cache_add(struct folder_cache *c, const struct folder_block_key *key, struct slice bytes);

// Keeps the file's blocks from being evicted or dropped. False: the pinned files would fill more than half the room.
bool folder_cache_pin(struct folder_cache *c, struct folder_pin *pin);
void folder_cache_unpin(struct folder_cache *c, struct folder_pin *pin);  // if it holds any

// ---- deleted files ----
void folder_cache_drop(struct folder_cache *c, uint64_t id);  // a file, or all files below a folder
// Notes the folder of a cached file, or of a folder above one. False: there is no such news.
bool folder_cache_set_parent(struct folder_cache *c, uint64_t id, uint64_t parent_id);
// The files and folders in that folder of which the cache has anything, up to `most`.
uint32_t folder_cache_count_children(const struct folder_cache *c, uint64_t folder_id, uint32_t most);
// A sweep drops all in a folder that isn't confirmed between its beginning and its end. False: nothing is cached there.
bool folder_cache_begin_sweep(struct folder_cache *c, uint64_t folder_id);
void folder_cache_confirm(struct folder_cache *c, uint64_t id, uint64_t version);
void folder_cache_end_sweep(struct folder_cache *c, uint64_t folder_id);

#endif
