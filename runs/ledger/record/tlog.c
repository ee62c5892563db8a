#include "runs/ledger/record/tlog.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "core/check.h"

bool tlog_hash_equal(const struct tlog_hash *a, const struct tlog_hash *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

static struct tlog_hash hash_of(uint8_t kind, struct slice first, struct slice second)
{
    struct tlog_hash out;
    crypto_hash_sha256_state s;
    crypto_hash_sha256_init(&s);
    crypto_hash_sha256_update(&s, &kind, 1);
    if (first.size) crypto_hash_sha256_update(&s, first.data, first.size);
    if (second.size) crypto_hash_sha256_update(&s, second.data, second.size);
    crypto_hash_sha256_final(&s, out.bytes);
    return out;
}

struct tlog_hash tlog_leaf(struct slice entry)
{
    return hash_of(0, entry, (struct slice){0});
}

// The largest power of two below `count`, which is at least 2.
static uint64_t left_size(uint64_t count)
{
    uint64_t left = 1;
    while (2 * left < count) left *= 2;
    return left;
}

struct tlog_hash tlog_root(const struct tlog_hash *leaves, uint64_t count)
{
    struct tlog_hash empty;
    if (count == 0) {
        crypto_hash_sha256(empty.bytes, NULL, 0);
        return empty;
    }
    if (count == 1) return leaves[0];
    const uint64_t left = left_size(count);
    const struct tlog_hash a = tlog_root(leaves, left), b = tlog_root(leaves + left, count - left);
    return hash_of(1, (struct slice){a.bytes, sizeof a.bytes}, (struct slice){b.bytes, sizeof b.bytes});
}

// `is_old_tree`: these first `old` leaves are all of the old tree, whose root the verifier has.
static uint32_t prove(const struct tlog_hash *leaves, uint64_t old, uint64_t count, bool is_old_tree,
                      struct tlog_hash *proof)
{
    if (old == count && is_old_tree) return 0;
    if (old == count) {
        proof[0] = tlog_root(leaves, count);
        return 1;
    }
    const uint64_t left = left_size(count);
    const bool ends_left = old <= left;
    const uint32_t size = ends_left ? prove(leaves, old, left, is_old_tree, proof)
                                    : prove(leaves + left, old - left, count - left, false, proof);
    proof[size] = ends_left ? tlog_root(leaves + left, count - left) : tlog_root(leaves, left);
    return size + 1;
}

uint32_t tlog_consistency(const struct tlog_hash *leaves, uint64_t old, uint64_t count,
                          struct tlog_hash proof[TLOG_PROOF_MAX])
{
    check(old <= count);
    return old ? prove(leaves, old, count, true, proof) : 0;
}

void tlog_tile_path(const struct tlog_tile *tile, char out[TLOG_PATH_SIZE])
{
    check(tile->level <= TLOG_BUNDLES && tile->width >= 1 && tile->width <= TLOG_TILE_WIDTH);
    int at = tile->level == TLOG_BUNDLES ? snprintf(out, TLOG_PATH_SIZE, "tile/entries")
                                         : snprintf(out, TLOG_PATH_SIZE, "tile/%u", tile->level);
    uint64_t scale = 1;
    while (tile->index / scale >= 1000) scale *= 1000;
    for (; scale > 0; scale /= 1000)
        at += snprintf(out + at, (size_t)(TLOG_PATH_SIZE - at), "/%s%03u", scale > 1 ? "x" : "",
                       (unsigned)(tile->index / scale % 1000));
    if (tile->width < TLOG_TILE_WIDTH) snprintf(out + at, (size_t)(TLOG_PATH_SIZE - at), ".p/%u", tile->width);
}

// Parses "x001/x234/067"; false: too many digits, or other characters.
static bool read_index(const char **at, uint64_t *index)
{
    enum { GROUPS = 6 };
    *index = 0;
    for (int i = 0; i < GROUPS; i++) {
        const bool more = **at == 'x';
        const char *digits = *at + more;
        for (int k = 0; k < 3; k++) {
            if (digits[k] < '0' || digits[k] > '9') return false;
            *index = 10 * *index + (uint64_t)(digits[k] - '0');
        }
        *at = digits + 3;
        if (!more) return true;
        if (*(*at)++ != '/') return false;
    }
    return false;
}

bool tlog_tile_named(const char *path, struct tlog_tile *out)
{
    static const char entries[] = "tile/entries/", tile[] = "tile/";
    char again[TLOG_PATH_SIZE];
    const char *at = path;
    *out = (struct tlog_tile){.level = TLOG_BUNDLES, .width = TLOG_TILE_WIDTH};
    if (strncmp(at, entries, sizeof entries - 1) == 0) {
        at += sizeof entries - 1;
    } else {
        if (strncmp(at, tile, sizeof tile - 1) != 0 || at[5] < '0' || at[5] > '7' || at[6] != '/') return false;
        out->level = (uint32_t)(at[5] - '0');
        at += 7;
    }
    if (!read_index(&at, &out->index)) return false;
    if (strncmp(at, ".p/", 3) == 0) {
        out->width = 0;
        for (at += 3; *at >= '0' && *at <= '9' && out->width < TLOG_TILE_WIDTH; at++)
            out->width = 10 * out->width + (uint32_t)(*at - '0');
        if (out->width == 0 || out->width >= TLOG_TILE_WIDTH) return false;
    }
    tlog_tile_path(out, again);  // only the canonical path is valid
    return strcmp(path, again) == 0;
}

bool tlog_tile_at(uint32_t level, uint64_t count, uint64_t index, struct tlog_tile *out)
{
    if (index >= count / TLOG_TILE_WIDTH + (count % TLOG_TILE_WIDTH != 0)) return false;
    const uint64_t left = count - index * TLOG_TILE_WIDTH;
    *out = (struct tlog_tile){level, index, left < TLOG_TILE_WIDTH ? (uint32_t)left : TLOG_TILE_WIDTH};
    return true;
}

enum core_err tlog_tiles(struct tlog_hash *hashes, uint64_t count,
                         enum core_err (*each)(void *context, const struct tlog_tile *tile,
                                               const struct tlog_hash *hashes),
                         void *context)
{
    for (uint32_t level = 0; count > 0; level++) {
        struct tlog_tile tile;
        for (uint64_t i = 0; tlog_tile_at(level, count, i, &tile); i++) {
            const enum core_err err = each(context, &tile, hashes + i * TLOG_TILE_WIDTH);
            if (err) return err;
        }
        count /= TLOG_TILE_WIDTH;  // only full tiles are hashed into the level above
        for (uint64_t i = 0; i < count; i++) hashes[i] = tlog_root(hashes + i * TLOG_TILE_WIDTH, TLOG_TILE_WIDTH);
    }
    return CORE_ERR_OK;
}

// The tile that the level's next hash goes into; its width may be 0.
static struct tlog_tile edge_tile(uint32_t count, uint32_t level)
{
    const uint32_t hashes = count >> (8 * level);
    return (struct tlog_tile){level, hashes / TLOG_TILE_WIDTH, hashes % TLOG_TILE_WIDTH};
}

enum core_err tlog_edge_add(struct tlog_edge *edge, struct slice entry, tlog_visitor *each, void *context)
{
    check(edge->count < UINT32_MAX);
    const uint32_t before = edge->count++;
    struct tlog_hash hash = tlog_leaf(entry);
    for (uint32_t level = 0;; level++) {
        struct tlog_tile tile = edge_tile(before, level);
        edge->hashes[level][tile.width++] = hash;
        if (tile.width < TLOG_TILE_WIDTH) return CORE_ERR_OK;
        const enum core_err err = each ? each(context, &tile, edge->hashes[level]) : CORE_ERR_OK;
        if (err) return err;
        hash = tlog_root(edge->hashes[level], TLOG_TILE_WIDTH);
    }
}

enum core_err tlog_edge_tiles(const struct tlog_edge *edge, tlog_visitor *each, void *context)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t level = 0; level < TLOG_LEVELS && !err; level++) {
        const struct tlog_tile tile = edge_tile(edge->count, level);
        if (tile.width) err = each(context, &tile, edge->hashes[level]);
    }
    return err;
}

// The root of the levels below is the rightmost subtree, so it counts as one more hash of a level.
struct tlog_hash tlog_edge_root(const struct tlog_edge *edge)
{
    struct tlog_hash row[TLOG_TILE_WIDTH], root = tlog_root(NULL, 0);
    bool has_root = false;
    for (uint32_t level = 0; level < TLOG_LEVELS; level++) {
        const uint32_t width = edge_tile(edge->count, level).width;
        if (!width) continue;
        memcpy(row, edge->hashes[level], width * sizeof *row);
        row[width] = root;
        root = tlog_root(row, width + has_root);
        has_root = true;
    }
    return root;
}

void tlog_entry_write(struct writer *w, struct slice entry)
{
    check(entry.size <= TLOG_ENTRY_MAX);
    write_u8(w, (uint8_t)(entry.size >> 8));
    write_u8(w, (uint8_t)entry.size);
    write_bytes(w, entry.data, entry.size);
}

struct slice tlog_entry_read(struct reader *r)
{
    const size_t high = read_u8(r), size = high << 8 | read_u8(r);
    if (r->failed || r->size - r->at < size) {
        r->failed = true;
        return (struct slice){0};
    }
    r->at += size;
    return (struct slice){r->data + r->at - size, size};
}
