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

enum core_err record_write_begin(struct record_writer *w, const char *name)
{
    const enum core_err err = end_file(w);
    if (err) return err;
    snprintf(w->name, sizeof w->name, "%s", name);
    crypto_hash_sha256_init(&w->sum);
    return w->sink->begin(w->sink->context, name);
}

enum core_err record_write_bytes(struct record_writer *w, const void *bytes, size_t size)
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
    const enum core_err err = record_write_bytes(w, size, sizeof size);
    return err ? err : record_write_bytes(w, s.data, s.size);
}

enum core_err record_write_file(struct record_writer *w, const char *name, const void *bytes, size_t size)
{
    const enum core_err err = record_write_begin(w, name);
    return err ? err : record_write_bytes(w, bytes, size);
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

static enum core_err write_bundles(struct record_writer *w, const struct record *r, uint64_t first)
{
    struct tlog_tile tile;
    char name[TLOG_PATH_SIZE];
    uint8_t *entry = malloc(TLOG_ENTRY_MAX + 2);
    enum core_err err = entry ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint64_t t = first; !err && tlog_tile_at(TLOG_BUNDLES, r->count, t, &tile); t++) {
        tlog_tile_path(&tile, name);
        err = record_write_begin(w, name);
        for (uint64_t i = t * TLOG_TILE_WIDTH; !err && i < t * TLOG_TILE_WIDTH + tile.width; i++) {
            if (r->values[i].size > TLOG_ENTRY_MAX) {
                err = CORE_ERR_TOO_LARGE;
                break;
            }
            struct writer out = writer_over(entry, TLOG_ENTRY_MAX + 2);
            tlog_entry_write(&out, r->values[i]);
            err = record_write_bytes(w, entry, out.size);
        }
    }
    free(entry);
    return err;
}

static enum core_err write_tile(void *context, const struct tlog_tile *tile, const struct tlog_hash *hashes)
{
    char name[TLOG_PATH_SIZE];
    tlog_tile_path(tile, name);
    return record_write_file(context, name, hashes, tile->width * sizeof *hashes);
}

enum core_err record_write_checkpoint(struct record_writer *w, const struct record *r, struct slice note,
                                      const struct core_id *signer)
{
    char name[RECORD_LOG_NAME], text[CHECKPOINT_KEY_SIZE + 1];
    const struct core_hash run = record_job(r);
    const enum core_err err = record_write_file(w, RECORD_CHECKPOINT, note.data, note.size);
    if (err) return err;
    record_log_name(&run, name);
    checkpoint_key_text(name, signer, text);
    const size_t size = strlen(text);
    text[size] = '\n';
    return record_write_file(w, RECORD_KEY, text, size + 1);
}

static enum core_err write_checkpoint(struct record_writer *w, const struct record *r, const struct tlog_hash *root,
                                      const struct core_key *key)
{
    uint8_t note[1024];
    const struct core_hash run = record_job(r);
    struct checkpoint c = {.size = r->count, .root = *root};
    record_log_name(&run, c.name);
    struct writer out = writer_over(note, sizeof note);
    checkpoint_write(&out, &c, key);
    check(!out.overflowed);
    return record_write_checkpoint(w, r, (struct slice){note, out.size}, &key->id);
}

static enum core_err write_mesh(struct record_writer *w, const struct record *r)
{
    uint8_t charter[CHARTER_MAX];
    enum core_err err = record_write_file(w, RECORD_CHARTER, charter, charter_encode(&r->charter, charter));
    if (!err) err = record_write_begin(w, RECORD_MEMBERS);
    for (uint32_t i = 0; i < r->member_count && !err; i++) err = put_slice(w, r->members[i].certificate);
    return err;
}

enum core_err record_write_log(struct record_writer *w, const struct record *r, const struct core_key *key)
{
    struct tlog_hash *leaves = record_leaves(r);
    if (!leaves) return CORE_ERR_NO_MEMORY;
    const struct tlog_hash root = tlog_root(leaves, r->count);
    enum core_err err = write_checkpoint(w, r, &root, key);
    if (!err) err = write_bundles(w, r, 0);
    if (!err) err = tlog_tiles(leaves, r->count, write_tile, w);
    free(leaves);
    if (!err) err = record_write_begin(w, RECORD_CERTIFICATES);
    for (uint32_t height = 1; height < r->count && !err; height++) err = put_slice(w, r->certificates[height]);
    if (!err) err = write_mesh(w, r);
    if (!err && r->council.size) err = record_write_file(w, RECORD_COUNCIL, r->council.data, r->council.size);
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

static enum core_err write_index(struct record_writer *w, const char *file, const struct object_index *x)
{
    char name[RECORD_FILE_NAME];
    const size_t size = object_index_size(x);
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer out = writer_over(bytes, size);
    object_index_encode(&out, x);
    snprintf(name, sizeof name, "%.80s.index", file);
    const enum core_err err = record_write_file(w, name, bytes, out.size);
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

static enum core_err write_object(struct record_writer *w, const char *name, const struct core_hash *root,
                                  const struct slice *parts, uint32_t count)
{
    struct object_index x = {0};
    enum core_err err = index_parts(&x, parts, count);
    if (!err && !hash_equal(&x.root, root)) err = CORE_ERR_VERIFY_FAILED;
    if (!err) err = write_index(w, name, &x);
    object_index_free(&x);
    if (!err) err = record_write_begin(w, name);
    for (uint32_t i = 0; i < count && !err; i++) err = record_write_bytes(w, parts[i].data, parts[i].size);
    return err;
}

enum core_err record_write_object(struct record_writer *w, const struct core_hash *root, const struct slice *parts,
                                  uint32_t count)
{
    char name[RECORD_FILE_NAME];
    record_object_name(root, false, name);
    return write_object(w, name, root, parts, count);
}

enum core_err record_write_latest(struct record_writer *w, const char *name, const struct core_hash *root,
                                  const struct slice *parts, uint32_t count)
{
    return write_object(w, name, root, parts, count);
}

// ---- appending ----

enum { ARCHIVE_LINES = 512, NAME_AT = 2 * RECORD_SUM_SIZE + 2 };

static enum core_err add_lines(struct record_lines *lines, const char *text, size_t size, uint32_t count)
{
    char *grown = realloc(lines->text, lines->size + size + 1);
    if (!grown) return CORE_ERR_NO_MEMORY;
    if (size) memcpy(grown + lines->size, text, size);
    *lines = (struct record_lines){grown, lines->size + size, lines->count + count};
    return CORE_ERR_OK;
}

// The lines that a file's line belongs to; NULL: each change writes that file again.
static struct record_lines *lines_of(struct record_appender *a, const char *name)
{
    if (strncmp(name, RECORD_MORE_SUMS, strlen(RECORD_MORE_SUMS)) == 0) return &a->archives;
    const bool is_full_tile = strncmp(name, "tile/", 5) == 0 && !strchr(name, '.');
    return is_full_tile || strncmp(name, "objects/", 8) == 0 ? &a->lasting : NULL;
}

enum core_err record_append_resume(struct record_appender *a, const struct record_folder *f)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < f->record.count && !err; i++)
        err = tlog_edge_add(&a->edge, f->record.values[i], NULL, NULL);
    for (const struct record_sum *s = f->sums; s < f->sums + f->sum_count && !err; s++) {
        char line[NAME_AT + RECORD_FILE_NAME + 1];
        struct record_lines *lines = lines_of(a, s->name);
        a->archived += s->is_archived;
        if (s->is_archived || !lines) continue;
        hex_encode(line, s->sum, sizeof s->sum);
        snprintf(line + NAME_AT - 2, sizeof line - NAME_AT + 2, "  %s\n", s->name);
        err = add_lines(lines, line, strlen(line), 1);
    }
    return err;
}

enum core_err record_append_log(struct record_appender *a, struct record_writer *w, const struct record *r)
{
    const uint32_t first = a->edge.count / TLOG_TILE_WIDTH;
    struct tlog_tile tile;
    char name[RECORD_FILE_NAME];
    enum core_err err = write_bundles(w, r, first);
    for (uint32_t t = first; !err && tlog_tile_at(TLOG_BUNDLES, r->count, t, &tile); t++) {
        record_certificates_name(&tile, name);
        err = record_write_begin(w, name);
        for (uint32_t i = 0; i < tile.width && !err; i++) err = put_slice(w, r->certificates[t * TLOG_TILE_WIDTH + i]);
    }
    while (!err && a->edge.count < r->count) err = tlog_edge_add(&a->edge, r->values[a->edge.count], write_tile, w);
    if (!err) err = tlog_edge_tiles(&a->edge, write_tile, w);
    if (!err) err = write_mesh(w, r);
    return err ? err : record_write_file(w, RECORD_REPLACEMENTS, r->replacements.data, r->replacements.size);
}

// Ends the present file, and moves the writer's lines to the appender's, or else to `changing`.
static enum core_err sort_lines(struct record_appender *a, struct record_writer *w, struct record_lines *changing)
{
    enum core_err err = end_file(w);
    for (size_t at = 0, size; at < w->sums_size && !err; at += size) {
        char name[RECORD_FILE_NAME];
        const char *line = w->sums + at;
        size = (size_t)(strchr(line, '\n') + 1 - line);
        snprintf(name, sizeof name, "%.*s", (int)(size - NAME_AT - 1), line + NAME_AT);
        struct record_lines *lines = lines_of(a, name);
        err = add_lines(lines ? lines : changing, line, size, 1);
    }
    w->sums_size = 0;
    return err;
}

enum core_err record_append_end(struct record_appender *a, struct record_writer *w, enum core_err err)
{
    struct record_lines top = {0};
    char name[RECORD_FILE_NAME];
    if (!err) err = sort_lines(a, w, &top);
    if (!err && a->lasting.count >= ARCHIVE_LINES) {
        snprintf(name, sizeof name, RECORD_MORE_SUMS "%u", a->archives.count);
        err = record_write_file(w, name, a->lasting.text, a->lasting.size);
        a->archived += a->lasting.count;
        a->lasting.size = a->lasting.count = 0;
        if (!err) err = sort_lines(a, w, &top);
    }
    if (!err) err = add_lines(&top, a->archives.text, a->archives.size, a->archives.count);
    if (!err) err = add_lines(&top, a->lasting.text, a->lasting.size, a->lasting.count);
    if (!err && top.count + a->archived > RECORD_FILES_MAX) err = CORE_ERR_LIMIT;
    free(w->sums);
    w->sums = top.text;
    w->sums_size = top.size;
    return record_write_end(w, err);
}

void record_append_free(struct record_appender *a)
{
    free(a->archives.text);
    free(a->lasting.text);
    a->archives = a->lasting = (struct record_lines){0};
}
