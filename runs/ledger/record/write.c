#include "runs/ledger/record/write.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

// ---- files ----

static enum core_err end_file(struct record_writer *w)
{
    enum { LINE = 2 * RECORD_SUM_SIZE + 2 + RECORD_FILE_NAME + 2 };
    uint8_t sum[RECORD_SUM_SIZE];
    char hex[2 * RECORD_SUM_SIZE + 1];
    if (!w->name[0]) return CORE_ERR_OK;
    char *grown = realloc(w->sums, w->sums_size + LINE);
    if (!grown) return CORE_ERR_NO_MEMORY;
    w->sums = grown;
    crypto_hash_sha256_final(&w->sum, sum);
    hex_encode(hex, sum, sizeof sum);
    w->sums_size += (size_t)snprintf(w->sums + w->sums_size, LINE, "%s  %s\n", hex, w->name);
    w->name[0] = '\0';
    return CORE_ERR_OK;
}

static enum core_err begin_file(struct record_writer *w, const char *name)
{
    const enum core_err err = end_file(w);
    if (err) return err;
    snprintf(w->name, sizeof w->name, "%s", name);
    crypto_hash_sha256_init(&w->sum);
    return w->sink->begin(w->sink->context, name);
}

static enum core_err put(struct record_writer *w, const void *bytes, size_t size)
{
    if (size == 0) return CORE_ERR_OK;
    crypto_hash_sha256_update(&w->sum, bytes, size);
    return w->sink->write(w->sink->context, bytes, size);
}

static enum core_err put_slice(struct record_writer *w, struct slice s)
{
    uint8_t size[4];
    struct writer head = writer_over(size, sizeof size);
    write_u32(&head, (uint32_t)s.size);
    const enum core_err err = put(w, size, sizeof size);
    return err ? err : put(w, s.data, s.size);
}

static enum core_err whole_file(struct record_writer *w, const char *name, const void *bytes, size_t size)
{
    const enum core_err err = begin_file(w, name);
    return err ? err : put(w, bytes, size);
}

enum core_err record_write_end(struct record_writer *w, enum core_err err)
{
    if (!err) err = end_file(w);
    if (!err) err = w->sink->begin(w->sink->context, RECORD_SUMS);
    if (!err) err = w->sink->write(w->sink->context, w->sums, w->sums_size);
    free(w->sums);
    *w = (struct record_writer){0};
    return err;
}

// ---- the log ----

static enum core_err write_bundles(struct record_writer *w, const struct record *r)
{
    struct tlog_tile tile;
    char name[TLOG_PATH_SIZE];
    uint8_t *entry = malloc(TLOG_ENTRY_MAX + 2);
    enum core_err err = entry ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint64_t t = 0; !err && tlog_tile_at(TLOG_BUNDLES, r->count, t, &tile); t++) {
        tlog_tile_path(&tile, name);
        err = begin_file(w, name);
        for (uint64_t i = t * TLOG_TILE_WIDTH; !err && i < t * TLOG_TILE_WIDTH + tile.width; i++) {
            if (r->values[i].size > TLOG_ENTRY_MAX) {
                err = CORE_ERR_TOO_LARGE;
                break;
            }
            struct writer out = writer_over(entry, TLOG_ENTRY_MAX + 2);
            tlog_entry_write(&out, r->values[i]);
            err = put(w, entry, out.size);
        }
    }
    free(entry);
    return err;
}

static enum core_err write_tile(void *context, const struct tlog_tile *tile, const struct tlog_hash *hashes)
{
    char name[TLOG_PATH_SIZE];
    tlog_tile_path(tile, name);
    return whole_file(context, name, hashes, tile->width * sizeof *hashes);
}

static enum core_err write_checkpoint(struct record_writer *w, const struct record *r, const struct tlog_hash *root,
                                      const struct core_key *key)
{
    uint8_t note[1024];
    char text[CHECKPOINT_KEY_SIZE + 1];
    const struct core_hash run = record_job(r);
    struct checkpoint c = {.size = r->count, .root = *root};
    record_log_name(&run, c.name);
    struct writer out = writer_over(note, sizeof note);
    checkpoint_write(&out, &c, key);
    check(!out.overflowed);
    const enum core_err err = whole_file(w, RECORD_CHECKPOINT, note, out.size);
    if (err) return err;
    checkpoint_key_text(c.name, &key->id, text);
    const size_t size = strlen(text);
    text[size] = '\n';
    return whole_file(w, RECORD_KEY, text, size + 1);
}

enum core_err record_write_log(struct record_writer *w, const struct record *r, const struct core_key *key)
{
    uint8_t charter[CHARTER_MAX];
    struct tlog_hash *leaves = record_leaves(r);
    if (!leaves) return CORE_ERR_NO_MEMORY;
    const struct tlog_hash root = tlog_root(leaves, r->count);
    enum core_err err = write_checkpoint(w, r, &root, key);
    if (!err) err = write_bundles(w, r);
    if (!err) err = tlog_tiles(leaves, r->count, write_tile, w);
    free(leaves);
    if (!err) err = begin_file(w, RECORD_CERTIFICATES);
    for (uint32_t height = 1; height < r->count && !err; height++) err = put_slice(w, r->certificates[height]);
    if (!err) err = whole_file(w, RECORD_CHARTER, charter, charter_encode(&r->charter, charter));
    if (!err) err = begin_file(w, RECORD_MEMBERS);
    for (uint32_t i = 0; i < r->member_count && !err; i++) err = put_slice(w, r->members[i].certificate);
    if (!err && r->council.size) err = whole_file(w, RECORD_COUNCIL, r->council.data, r->council.size);
    return err;
}

// ---- objects ----

static enum core_err index_parts(struct object_index *x, const struct slice *parts, uint32_t count)
{
    uint64_t chunks = 0;
    for (uint32_t i = 0; i < count; i++) chunks += (parts[i].size + STORE_CHUNK_SIZE - 1) / STORE_CHUNK_SIZE;
    x->parts = calloc(count + 1, sizeof *x->parts);
    x->chunks = calloc(chunks + 1, sizeof *x->chunks);
    if (!x->parts || !x->chunks) return CORE_ERR_NO_MEMORY;
    x->part_count = count;
    for (uint32_t i = 0; i < count; i++) {
        struct object_part *p = &x->parts[i];
        *p = (struct object_part){.size = parts[i].size, .first = x->chunk_count};
        for (size_t at = 0; at < parts[i].size; at += STORE_CHUNK_SIZE, p->count++) {
            const size_t left = parts[i].size - at;
            x->chunks[x->chunk_count++] =
                hash_leaf(parts[i].data + at, left < STORE_CHUNK_SIZE ? left : (size_t)STORE_CHUNK_SIZE);
        }
    }
    return object_index_finish(x);
}

static enum core_err write_index(struct record_writer *w, const struct object_index *x)
{
    char name[RECORD_FILE_NAME];
    const size_t size = object_index_size(x);
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer out = writer_over(bytes, size);
    object_index_encode(&out, x);
    record_object_name(&x->root, true, name);
    const enum core_err err = whole_file(w, name, bytes, out.size);
    free(bytes);
    return err;
}

enum core_err record_object_root(struct slice bytes, struct core_hash *root)
{
    struct object_index x = {0};
    const enum core_err err = index_parts(&x, &bytes, 1);
    *root = x.root;
    object_index_free(&x);
    return err;
}

enum core_err record_write_object(struct record_writer *w, const struct core_hash *root, const struct slice *parts,
                                  uint32_t count)
{
    char name[RECORD_FILE_NAME];
    struct object_index x = {0};
    enum core_err err = index_parts(&x, parts, count);
    if (!err && !hash_equal(&x.root, root)) err = CORE_ERR_VERIFY_FAILED;
    if (!err) err = write_index(w, &x);
    object_index_free(&x);
    record_object_name(root, false, name);
    if (!err) err = begin_file(w, name);
    for (uint32_t i = 0; i < count && !err; i++) err = put(w, parts[i].data, parts[i].size);
    return err;
}
