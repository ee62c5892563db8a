// A transparency log as files that anybody can check: RFC 6962's Merkle tree with SHA-256 over entries numbered from 0,
// cut into tiles of 256 hashes, and the entries in bundles of 256 (https://c2sp.org/tlog-tiles). Pure functions, any
// thread.
#ifndef RUNS_LEDGER_RECORD_TLOG_H
#define RUNS_LEDGER_RECORD_TLOG_H

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"

enum {
    TLOG_HASH_SIZE = 32,
    TLOG_TILE_WIDTH = 256,
    TLOG_ENTRY_MAX = 65535,  // bytes: a bundle stores sizes in 16 bits
    TLOG_PATH_SIZE = 64,
    TLOG_BUNDLES = 64,  // stands for entry bundles in place of a tile's level
};

// A SHA-256 hash; its own type, so that it isn't confused with a core_hash.
struct tlog_hash {
    uint8_t bytes[TLOG_HASH_SIZE];
};

bool tlog_hash_equal(const struct tlog_hash *a, const struct tlog_hash *b);
struct tlog_hash tlog_leaf(struct slice entry);
// The tree's root over the first `count` entries; for none, the hash of an empty input.
struct tlog_hash tlog_root(const struct tlog_hash *leaves, uint64_t count);

// The proof that the first `old` entries are the beginning of the first `count` (RFC 6962, section 2.1.2). Returns its
// number of hashes, which is 0 if `old` is 0 or `count`.
enum { TLOG_PROOF_MAX = 65 };
uint32_t tlog_consistency(const struct tlog_hash *leaves, uint64_t old, uint64_t count,
                          struct tlog_hash proof[TLOG_PROOF_MAX]);

// A file of the log: `width` hashes of a level, or entries, starting with number 256 * index.
struct tlog_tile {
    uint32_t level;  // TLOG_BUNDLES: entries instead of hashes
    uint64_t index;
    uint32_t width;  // 1 to 256
};
// Path of a tile: "tile/0/x001/234.p/5".
void tlog_tile_path(const struct tlog_tile *tile, char out[TLOG_PATH_SIZE]);
// Parses a tile's path; false: it isn't one. The log needn't have this tile.
bool tlog_tile_named(const char *path, struct tlog_tile *out);
// The index-th bundle, or tile of a level, for `count` entries or hashes. False: there are fewer.
bool tlog_tile_at(uint32_t level, uint64_t count, uint64_t index, struct tlog_tile *out);
// Passes every tile of the tree to `each`, until that returns an error. `hashes` are the leaves; they are overwritten.
CORE_MUST_USE enum core_err tlog_tiles(struct tlog_hash *hashes, uint64_t count,
                                       enum core_err (*each)(void *context, const struct tlog_tile *tile,
                                                             const struct tlog_hash *hashes),
                                       void *context);

// The right edge of a growing tree: the last, partial tile of each level. Zeroed, it has no entries.
enum { TLOG_LEVELS = 4 };  // for fewer than 2^32 entries
struct tlog_edge {
    uint32_t count;
    struct tlog_hash hashes[TLOG_LEVELS][TLOG_TILE_WIDTH];
};
typedef enum core_err tlog_visitor(void *context, const struct tlog_tile *tile, const struct tlog_hash *hashes);
// Adds an entry, and passes the tiles that it fills to `each`, which may be NULL.
CORE_MUST_USE enum core_err tlog_edge_add(struct tlog_edge *edge, struct slice entry, tlog_visitor *each,
                                          void *context);
CORE_MUST_USE enum core_err tlog_edge_tiles(const struct tlog_edge *edge, tlog_visitor *each, void *context);
struct tlog_hash tlog_edge_root(const struct tlog_edge *edge);

// Writes one entry of a bundle: its size in two big-endian bytes, then at most TLOG_ENTRY_MAX bytes.
void tlog_entry_write(struct writer *w, struct slice entry);
struct slice tlog_entry_read(struct reader *r);  // a view; the reader fails if the entry is cut short

#endif
