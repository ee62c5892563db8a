// Merge of the changes that a kernel's parts have made to its arrays (hip/user/formats/changes.h has their format and
// rules). It lies here since libmycel merges, too. Pure; any thread.
#ifndef GOSSIP_REDUCE_TILES_H
#define GOSSIP_REDUCE_TILES_H

#include "core/bytes.h"
#include "core/error.h"

enum { TILE_GRANULES = 64, TILE_HEAD = 1 + 4 + 8 };

struct tile {
    uint64_t changed;      // a bit for each granule
    uint32_t first, last;  // the blocks that changed them lie in this range
};

struct tiled_array {
    uint8_t *bytes;  // NULL: the argument is no array
    uint64_t length;
    uint32_t granule;
    struct tile *tiles;  // tiles_count of them, zeroed at first
};

struct tiles_conflict {
    uint32_t argument;
    uint64_t offset;
    char blocks[96];  // "block 3 and one of blocks 40 to 49"
};

uint64_t tiles_count(uint64_t length, uint32_t granule);
// Adds the untrusted changes of `blocks` blocks from `first` on. MALFORMED; VERIFY_FAILED, with `conflict`.
enum core_err tiles_merge(const struct tiled_array *arrays, uint32_t count, struct slice changes, uint32_t first,
                          uint32_t blocks, struct tiles_conflict *conflict);

// Without a call for the usual sizes.
static inline void tile_copy_granule(uint8_t *to, const uint8_t *from, uint32_t granule)
{
    if (granule == 4)
        __builtin_memcpy(to, from, 4);
    else if (granule == 8)
        __builtin_memcpy(to, from, 8);
    else
        for (uint32_t k = 0; k < granule; k++) to[k] = from[k];
}

#endif
