#include "llm/node/record/http_log.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/home/self.h"
#include "llm/node/models/finished_runs.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "runs/ledger/record/folder.h"

enum { SAVE_TILES = 16, TILES_LIMIT = 1 << 30 };

struct log {
    struct http_log *kept;
    const struct runs *runs;
    struct slice description;
};

// Entry 0 is the description, entry `index` the value decided at that height. False: this peer doesn't have it (yet).
static bool entry_at(const struct log *l, uint64_t index, struct slice *entry)
{
    struct slice certificate;
    *entry = l->description;
    return index == 0 || peer_run_decision(l->runs->protocol->peer, &l->kept->run, index, entry, &certificate);
}

// ---- hashes ----

static uint64_t full_tiles(const struct http_log *k)
{
    return k->count / TLOG_TILE_WIDTH;
}

static bool room_for_tiles(struct http_log *k, uint64_t tiles)
{
    if (tiles < k->room) return true;
    const uint64_t room = 2 * tiles + 16;
    struct tlog_hash *grown = realloc(k->tiles, room * sizeof *grown);
    if (!grown) return false;
    k->tiles = grown;
    k->room = room;
    return true;
}

static void load(struct http_log *k, const struct home *home)
{
    char name[RUN_FILE_NAME];
    uint8_t *bytes;
    size_t size;
    k->count = k->saved = 0;
    run_file_name(name, &k->run, "tiles");
    if (home_read(home, name, TILES_LIMIT, &bytes, &size)) return;
    if (size % TLOG_HASH_SIZE == 0 && room_for_tiles(k, size / TLOG_HASH_SIZE)) {
        memcpy(k->tiles, bytes, size);
        k->saved = size / TLOG_HASH_SIZE;
        k->count = k->saved * TLOG_TILE_WIDTH;
    }
    free(bytes);
}

static void save(struct http_log *k, const struct home *home)
{
    char name[RUN_FILE_NAME];
    const uint64_t tiles = full_tiles(k);
    if (tiles < k->saved + SAVE_TILES) return;
    run_file_name(name, &k->run, "tiles");
    // Without the file they are computed again.
    if (home_write(home, name, (struct slice){k->tiles->bytes, tiles * TLOG_HASH_SIZE})) return;
    k->saved = tiles;
}

// Hashes the decisions since the last request.
static enum core_err catch_up(const struct log *l)
{
    struct http_log *k = l->kept;
    struct slice entry;
    for (uint64_t until = k->count + LOG_STEP; k->count < until && entry_at(l, k->count, &entry);) {
        if (entry.size > TLOG_ENTRY_MAX) return CORE_ERR_TOO_LARGE;
        if (!room_for_tiles(k, full_tiles(k) + 1)) return CORE_ERR_NO_MEMORY;
        k->last[k->count++ % TLOG_TILE_WIDTH] = tlog_leaf(entry);
        if (k->count % TLOG_TILE_WIDTH == 0) k->tiles[full_tiles(k) - 1] = tlog_root(k->last, TLOG_TILE_WIDTH);
    }
    save(k, &l->runs->rt->home);
    return CORE_ERR_OK;
}

// The root of the tree can be computed from the tiles' roots, since a tile has a power of two of entries.
static struct tlog_hash root_of(struct http_log *k)
{
    const uint64_t tiles = full_tiles(k), left = k->count % TLOG_TILE_WIDTH;
    if (left) k->tiles[tiles] = tlog_root(k->last, left);
    return tlog_root(k->tiles, tiles + (left > 0));
}

static enum core_err find_log(struct http_log *k, struct runs *runs, const struct core_hash *run, struct log *l)
{
    enum core_err err;
    if (!finished_runs_wake(runs, run, &err)) return err ? err : CORE_ERR_NOT_FOUND;
    const struct job *job = peer_job_find(runs->protocol->peer, run, &train_kind);
    if (!job) return CORE_ERR_NOT_FOUND;
    const bool other = !hash_equal(&k->run, run);
    k->run = *run;
    if (other) load(k, &runs->rt->home);
    *l = (struct log){k, runs, job->description};
    return catch_up(l);
}

// ---- its files ----

static bool room_for(struct writer *out, size_t size)
{
    uint8_t *bytes = malloc(size + 1);
    if (bytes) *out = writer_over(bytes, size);
    return bytes != NULL;
}

static enum core_err write_bundle(const struct log *l, const struct tlog_tile *tile, struct writer *out)
{
    const uint64_t first = tile->index * TLOG_TILE_WIDTH;
    struct slice entry = {0};
    size_t size = 0;
    for (uint32_t i = 0; i < tile->width; i++) {
        if (!entry_at(l, first + i, &entry)) return CORE_ERR_NOT_FOUND;
        size += 2 + entry.size;
    }
    if (!room_for(out, size)) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < tile->width && entry_at(l, first + i, &entry); i++) tlog_entry_write(out, entry);
    return CORE_ERR_OK;
}

static enum core_err write_tile(const struct log *l, const char *name, struct writer *out)
{
    const struct http_log *k = l->kept;
    struct tlog_tile tile;
    if (!tlog_tile_named(name, &tile)) return CORE_ERR_NOT_FOUND;
    const bool bundle = tile.level == TLOG_BUNDLES;
    // span: number of leaves below a hash of this level; count: number of its hashes
    uint64_t span = 1, count = k->count;
    for (uint32_t level = 0; level < tile.level && !bundle; level++) {
        span *= TLOG_TILE_WIDTH;
        count /= TLOG_TILE_WIDTH;
    }
    // An older checkpoint's last tiles can be requested by their width, even after they have grown.
    if (tile.index > count / TLOG_TILE_WIDTH || tile.index * TLOG_TILE_WIDTH + tile.width > count)
        return CORE_ERR_NOT_FOUND;
    if (bundle) return write_bundle(l, &tile, out);
    if (!room_for(out, tile.width * sizeof(struct tlog_hash))) return CORE_ERR_NO_MEMORY;
    for (uint64_t i = tile.index * TLOG_TILE_WIDTH; out->size < out->capacity; i++) {
        struct slice entry;
        if (tile.level == 0 && !entry_at(l, i, &entry)) break;
        const uint64_t each = span / TLOG_TILE_WIDTH;  // number of full tiles of entries
        const struct tlog_hash hash = tile.level == 0 ? tlog_leaf(entry) : tlog_root(k->tiles + i * each, each);
        write_bytes(out, hash.bytes, sizeof hash.bytes);
    }
    if (out->size == out->capacity) return CORE_ERR_OK;
    free(out->data);
    *out = (struct writer){0};
    return CORE_ERR_NOT_FOUND;
}

static enum core_err write_checkpoint(const struct log *l, bool key, struct writer *out)
{
    const struct core_key *own = &l->runs->self->key;
    struct checkpoint c = {.size = l->kept->count, .root = root_of(l->kept)};
    if (!room_for(out, CHECKPOINT_MAX + CHECKPOINT_KEY_SIZE)) return CORE_ERR_NO_MEMORY;
    record_log_name(&l->kept->run, c.name);
    if (key) {
        checkpoint_key_text(c.name, &own->id, (char *)out->data);
        out->size = strlen((const char *)out->data);
        write_bytes(out, "\n", 1);
    } else {
        checkpoint_write(out, &c, own);
    }
    check(!out->overflowed);
    return CORE_ERR_OK;
}

enum core_err http_log_file(struct http_log *k, struct runs *runs, const char *run, const char *name,
                            struct writer *out)
{
    struct core_hash id;
    struct log l;
    *out = (struct writer){0};
    if (!hex_decode(id.bytes, sizeof id.bytes, run)) return CORE_ERR_NOT_FOUND;
    const enum core_err err = find_log(k, runs, &id, &l);
    if (err) return err;
    const bool key = strcmp(name, RECORD_KEY) == 0;
    return key || strcmp(name, RECORD_CHECKPOINT) == 0 ? write_checkpoint(&l, key, out) : write_tile(&l, name, out);
}

void http_log_free(struct http_log *k)
{
    free(k->tiles);
    *k = (struct http_log){0};
}
