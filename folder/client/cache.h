// Block cache on a lender's disk, which outlasts its job. Blocks are appended to a few large *segments*, and the oldest
// segment goes when the room is full. So 100,000 small files cost no more than one large one. One thread.
//
//   FOLDER/N         the blocks of segment N
//   FOLDER/N.index   for each: u64 id, version, index, offset, checksum | u32 size
//
// Nothing is synced. A block of an earlier job counts only if its checksum is right, and any failure is a miss.
#ifndef FOLDER_CLIENT_CACHE_H
#define FOLDER_CLIENT_CACHE_H

#include "core/bytes.h"

enum { FOLDER_BLOCK = 128 << 10 };

struct folder_block_key {
    uint64_t id, version, index;
};

struct folder_cache;

int folder_block_compare(const void *a, const void *b);  // for items that begin with a key

struct folder_cache *folder_cache_open(const char *folder, uint64_t room_bytes);
void folder_cache_close(struct folder_cache *c);
uint64_t folder_cache_room(const struct folder_cache *c);  // less than at first, once the disk has been full
bool folder_cache_has(const struct folder_cache *c, const struct folder_block_key *key);
// Reads a part of a block. False: a miss.
bool folder_cache_read(struct folder_cache *c, const struct folder_block_key *key, size_t offset, size_t size,
                       uint8_t *out);
void folder_cache_add(struct folder_cache *c, const struct folder_block_key *key, struct slice bytes);

#endif
