#include "runs/ledger/record/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "runs/ledger/vote.h"

enum { PATH_SIZE = 4096, SUMS_MAX = 160 << 20, ENTRIES_MAX = 1 << 28, MAPPED_LEAST = 1 << 22 };

__attribute__((format(printf, 2, 3))) static enum core_err wrong(struct record_folder *f, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(f->why, sizeof f->why, format, args);
    va_end(args);
    return CORE_ERR_VERIFY_FAILED;
}

void record_object_name(const struct core_hash *root, bool index, char out[RECORD_FILE_NAME])
{
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, root->bytes, sizeof root->bytes);
    snprintf(out, RECORD_FILE_NAME, "objects/%s%s", hex, index ? ".index" : "");
}

void record_certificates_name(const struct tlog_tile *bundle, char out[RECORD_FILE_NAME])
{
    char entries[TLOG_PATH_SIZE];
    tlog_tile_path(bundle, entries);
    snprintf(out, RECORD_FILE_NAME, "tile/" RECORD_CERTIFICATES "%s", entries + strlen("tile/entries"));
}

// ---- files ----

// A follower replaces these with each round, so they are opened under the folder's lock.
static const char *const replaced_files[] = {RECORD_LATEST,      RECORD_LATEST_INDEX, RECORD_OUTER,
                                             RECORD_OUTER_INDEX, RECORD_MODEL,        RECORD_PAGE};
enum { REPLACED_FILES = sizeof replaced_files / sizeof *replaced_files };

void record_file_free(struct slice file)
{
    if (file.size >= MAPPED_LEAST)
        munmap((void *)(uintptr_t)file.data, file.size);
    else
        free((void *)(uintptr_t)file.data);
}

static enum core_err read_whole(int fd, size_t size, struct slice *out)
{
    if (size >= MAPPED_LEAST) {
        void *at = mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0);
        if (at == MAP_FAILED) return core_error_from_errno(errno);
        *out = (struct slice){at, size};
        return CORE_ERR_OK;
    }
    uint8_t *bytes = malloc(size + 1);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    const enum core_err err = file_read_at(fd, bytes, size, 0);
    if (err)
        free(bytes);
    else
        *out = (struct slice){bytes, size};
    return err;
}

enum core_err record_file_read(int fd, uint64_t limit, struct slice *bytes)
{
    struct stat st;
    *bytes = (struct slice){0};
    if (fstat(fd, &st) || !S_ISREG(st.st_mode)) return CORE_ERR_IO;
    return (uint64_t)st.st_size > limit ? CORE_ERR_TOO_LARGE : read_whole(fd, (size_t)st.st_size, bytes);
}

// Loads a whole file; the folder owns it from then on.
static enum core_err load(struct record_folder *f, const char *path, uint64_t limit, struct slice *out)
{
    *out = (struct slice){0};
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return core_error_from_errno(errno);
    struct slice *files = realloc(f->files, (f->file_count + 1) * sizeof *files);
    if (files) f->files = files;
    const enum core_err err = files ? record_file_read(fd, limit, out) : CORE_ERR_NO_MEMORY;
    close(fd);
    if (!err) f->files[f->file_count++] = *out;
    return err;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);  // a record_sum begins with its name
}

static struct record_sum *find_sum(const struct record_folder *f, const char *name)
{
    return f->sum_count ? bsearch(name, f->sums, f->sum_count, sizeof *f->sums, by_name) : NULL;
}

bool record_folder_lists(const struct record_folder *f, const char *name)
{
    return find_sum(f, name);
}

bool record_folder_is_public(const struct record_folder *f)
{
    return record_folder_lists(f, RECORD_REPLACEMENTS);
}

static enum core_err load_named(struct record_folder *f, const char *name, uint64_t limit, struct slice *out)
{
    char path[PATH_SIZE];
    if (snprintf(path, sizeof path, "%s/%s", f->path, name) >= PATH_SIZE) return CORE_ERR_USAGE;
    const enum core_err err = load(f, path, limit, out);
    if (!err || err == CORE_ERR_NO_MEMORY) return err;
    return wrong(f, "%s: %s", name, err == CORE_ERR_NOT_FOUND ? "it is missing" : core_error_text(err));
}

// Reads a file of the record and checks it against SHA256SUMS.
static enum core_err read_file(struct record_folder *f, const char *name, uint64_t limit, struct slice *out)
{
    uint8_t sum[RECORD_SUM_SIZE];
    struct record_sum *listed = find_sum(f, name);
    if (!listed) return wrong(f, "%s: " RECORD_SUMS " doesn't name it", name);
    *out = listed->held;
    if (out->data && listed->used) return CORE_ERR_OK;
    const enum core_err err = out->data ? CORE_ERR_OK : load_named(f, name, limit, out);
    if (err) return err;
    crypto_hash_sha256(sum, out->data, out->size);
    if (memcmp(sum, listed->sum, sizeof sum) != 0) return wrong(f, "%s: it isn't what " RECORD_SUMS " says", name);
    listed->used = true;
    return CORE_ERR_OK;
}

enum core_err record_folder_file(struct record_folder *f, const char *name, struct slice *bytes)
{
    return read_file(f, name, SIZE_MAX, bytes);
}

// A missing one is an error only for a reader that needs it.
static void hold_replaced_files(struct record_folder *f)
{
    for (size_t i = 0; i < REPLACED_FILES; i++) {
        struct record_sum *listed = find_sum(f, replaced_files[i]);
        if (listed && load_named(f, listed->name, SIZE_MAX, &listed->held)) f->why[0] = '\0';
    }
}

// "HASH  NAME\n", as sha256sum writes it.
static bool read_sum(struct reader *r, struct record_sum *sum)
{
    char hex[2 * RECORD_SUM_SIZE + 1] = {0}, again[sizeof hex];
    const uint8_t *line = r->data + r->at, *end = memchr(line, '\n', r->size - r->at);
    const size_t size = end ? (size_t)(end - line) : 0, before = sizeof hex + 1;
    if (size <= before || size - before >= RECORD_FILE_NAME || memcmp(line + before - 2, "  ", 2) != 0) return false;
    memcpy(hex, line, sizeof hex - 1);
    memcpy(sum->name, line + before, size - before);
    r->at += size + 1;
    if (!hex_decode(sum->sum, sizeof sum->sum, hex)) return false;
    hex_encode(again, sum->sum, sizeof sum->sum);
    return strcmp(hex, again) == 0 && strlen(sum->name) == size - before;
}

// Lines that are being read. The first `sum_count` of the folder's are sorted meanwhile.
struct sum_lines {
    uint32_t count, room;
};

static enum core_err read_lines(struct record_folder *f, const char *name, struct slice text, struct sum_lines *lines)
{
    struct reader r = reader_over(text.data, text.size);
    for (uint32_t line = 1; r.at < r.size; line++, lines->count++) {
        if (lines->count == lines->room) {
            lines->room = lines->room ? 2 * lines->room : 64;
            struct record_sum *grown = realloc(f->sums, lines->room * sizeof *grown);
            if (!grown) return CORE_ERR_NO_MEMORY;
            f->sums = grown;
        }
        f->sums[lines->count] = (struct record_sum){.is_archived = f->sum_count > 0};
        if (lines->count == RECORD_FILES_MAX || !read_sum(&r, &f->sums[lines->count]))
            return wrong(f, "%s: line %u is malformed", name, line);
    }
    return CORE_ERR_OK;
}

static void sort_sums(struct record_folder *f, const struct sum_lines *lines)
{
    f->sum_count = lines->count;
    if (f->sum_count) qsort(f->sums, f->sum_count, sizeof *f->sums, by_name);
}

static enum core_err read_sums(struct record_folder *f)
{
    char path[PATH_SIZE], name[RECORD_FILE_NAME];
    struct sum_lines lines = {0};
    struct slice text;
    struct stat st;
    if (snprintf(path, sizeof path, "%s/" RECORD_SUMS, f->path) >= PATH_SIZE) return CORE_ERR_USAGE;
    if (stat(f->path, &st) || !S_ISDIR(st.st_mode)) return CORE_ERR_NOT_FOUND;
    enum core_err err = load(f, path, SUMS_MAX, &text);
    if (err == CORE_ERR_NOT_FOUND)
        return wrong(f, RECORD_SUMS ": it is missing: this isn't a record, or its export didn't finish");
    if (!err) err = read_lines(f, RECORD_SUMS, text, &lines);
    if (err) return err;
    sort_sums(f, &lines);
    if (!record_folder_is_public(f)) return CORE_ERR_OK;
    for (uint32_t i = 0; !err; i++) {
        snprintf(name, sizeof name, RECORD_MORE_SUMS "%u", i);
        if (!find_sum(f, name)) break;
        err = read_file(f, name, SUMS_MAX, &text);
        if (!err) err = read_lines(f, name, text, &lines);
        if (!err) record_file_free(f->files[--f->file_count]);
    }
    sort_sums(f, &lines);
    return err;
}

// ---- the log ----

static enum core_err read_entries(struct record_folder *f)
{
    struct record *r = &f->record;
    struct tlog_tile tile;
    for (uint64_t t = 0; tlog_tile_at(TLOG_BUNDLES, f->checkpoint.size, t, &tile); t++) {
        char name[TLOG_PATH_SIZE];
        struct slice bundle;
        tlog_tile_path(&tile, name);
        const enum core_err err = read_file(f, name, TLOG_TILE_WIDTH * (TLOG_ENTRY_MAX + 2), &bundle);
        if (err) return err;
        struct slice *grown = realloc(r->values, (r->count + tile.width) * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        r->values = grown;
        struct reader in = reader_over(bundle.data, bundle.size);
        for (uint32_t i = 0; i < tile.width; i++) {
            r->values[r->count++] = tlog_entry_read(&in);
            if (in.failed) return wrong(f, "%s: entry %u is truncated", name, r->count - 1);
        }
        if (!reader_finished(&in)) return wrong(f, "%s: trailing data after entry %u", name, r->count - 1);
    }
    return CORE_ERR_OK;
}

static enum core_err check_tile(void *context, const struct tlog_tile *tile, const struct tlog_hash *hashes)
{
    struct record_folder *f = context;
    char name[TLOG_PATH_SIZE];
    struct slice held;
    tlog_tile_path(tile, name);
    const enum core_err err = read_file(f, name, TLOG_TILE_WIDTH * TLOG_HASH_SIZE, &held);
    if (err) return err;
    for (uint32_t i = 0; i < tile->width; i++) {
        if (held.size >= (i + 1) * sizeof *hashes &&
            memcmp(held.data + i * sizeof *hashes, &hashes[i], sizeof *hashes) == 0)
            continue;
        const unsigned long long number = tile->index * TLOG_TILE_WIDTH + i;
        return tile->level ? wrong(f, "%s: hash %llu isn't that of the tile below", name, number)
                           : wrong(f, "%s: entry %llu (height %llu) has another hash", name, number, number);
    }
    return held.size == tile->width * sizeof *hashes ? CORE_ERR_OK : wrong(f, "%s: it is too long", name);
}

struct tlog_hash *record_leaves(const struct record *r)
{
    struct tlog_hash *leaves = malloc((r->count + 1) * sizeof *leaves);
    for (uint32_t i = 0; leaves && i < r->count; i++) leaves[i] = tlog_leaf(r->values[i]);
    return leaves;
}

static enum core_err check_log(struct record_folder *f)
{
    enum core_err err = read_file(f, RECORD_CHECKPOINT, CHECKPOINT_MAX, &f->note);
    if (err) return err;
    if (checkpoint_read(f->note, &f->checkpoint) || f->checkpoint.size > ENTRIES_MAX)
        return wrong(f, RECORD_CHECKPOINT ": it is malformed");
    err = read_entries(f);
    if (err) return err;
    struct tlog_hash *leaves = record_leaves(&f->record);
    if (!leaves) return CORE_ERR_NO_MEMORY;
    const struct tlog_hash root = tlog_root(leaves, f->record.count);
    err = tlog_tiles(leaves, f->record.count, check_tile, f);
    free(leaves);
    if (!err && !tlog_hash_equal(&root, &f->checkpoint.root))
        return wrong(f, RECORD_CHECKPOINT ": the entries give another root");
    return err;
}

static enum core_err check_name(struct record_folder *f)
{
    char name[RECORD_LOG_NAME];
    if (!f->record.count) return wrong(f, "entry 0: it is missing");
    if (f->record.values[0].size <= CORE_SIG_SIZE) return wrong(f, "entry 0: it is truncated");
    const struct core_hash job = record_job(&f->record);
    record_log_name(&job, name);
    return strcmp(name, f->checkpoint.name) ? wrong(f, RECORD_CHECKPOINT ": it is of another run") : CORE_ERR_OK;
}

// ---- signers ----

// Reads the file with the certificates of the heights from `first` to below `end`.
static enum core_err read_certificate_file(struct record_folder *f, const char *name, uint32_t first, uint32_t end)
{
    struct slice bytes;
    const enum core_err err = read_file(f, name, SIZE_MAX, &bytes);
    if (err) return err;
    struct reader in = reader_over(bytes.data, bytes.size);
    for (uint32_t height = first; height < end; height++) {
        f->record.certificates[height] = read_slice(&in, height ? LEDGER_CERTIFICATE_LIMIT : 0);
        if (in.failed) return wrong(f, "%s: that of height %u is truncated", name, height);
    }
    return reader_finished(&in) ? CORE_ERR_OK : wrong(f, "%s: trailing data after the last one", name);
}

static enum core_err read_certificates(struct record_folder *f)
{
    struct record *r = &f->record;
    struct tlog_tile tile;
    char name[RECORD_FILE_NAME];
    r->certificates = calloc(r->count + 1, sizeof *r->certificates);
    if (!r->certificates) return CORE_ERR_NO_MEMORY;
    if (!record_folder_is_public(f)) return read_certificate_file(f, RECORD_CERTIFICATES, 1, r->count);
    enum core_err err = CORE_ERR_OK;
    for (uint32_t t = 0; !err && tlog_tile_at(TLOG_BUNDLES, r->count, t, &tile); t++) {
        record_certificates_name(&tile, name);
        err = read_certificate_file(f, name, t * TLOG_TILE_WIDTH, t * TLOG_TILE_WIDTH + tile.width);
    }
    return err;
}

// The certificate was valid when it was made; whether it was revoked later is known to the mesh only. A steward signs
// its own, and the reader of the entries checks that it has been one.
static enum core_err check_member(struct slice bytes, const struct charter *charter, struct certificate *c)
{
    enum core_err err = certificate_decode(bytes, c);
    if (err || !charter_is_public(charter)) return err ? err : certificate_verify(bytes, charter, NULL, c->issued_s, c);
    struct revocations *known = calloc(1, sizeof *known);
    if (!known) return CORE_ERR_NO_MEMORY;
    known->roster.count = 1;
    known->roster.stewards[0].id = c->key;
    err = certificate_verify(bytes, charter, known, c->issued_s, c);
    free(known);
    return err;
}

static enum core_err read_members(struct record_folder *f)
{
    struct record *r = &f->record;
    struct slice charter, bytes;
    enum core_err err = read_file(f, RECORD_CHARTER, CHARTER_MAX, &charter);
    if (!err && charter_decode(charter, &r->charter)) err = wrong(f, RECORD_CHARTER ": its founders didn't sign it");
    if (!err) err = read_file(f, RECORD_MEMBERS, SIZE_MAX, &bytes);
    if (err) return err;
    struct reader in = reader_over(bytes.data, bytes.size);
    while (in.at < in.size) {
        struct record_member *grown = realloc(r->members, (r->member_count + 1) * sizeof *grown), *m;
        struct certificate c;
        if (!grown) return CORE_ERR_NO_MEMORY;
        r->members = grown;
        m = &grown[r->member_count];
        m->certificate = read_slice(&in, CERTIFICATE_MAX);
        if (in.failed || check_member(m->certificate, &r->charter, &c))
            return wrong(f, RECORD_MEMBERS ": certificate %u isn't one of this mesh", r->member_count + 1);
        m->id = c.key;
        if (r->member_count && id_compare(&m[-1].id, &m->id) >= 0)
            return wrong(f, RECORD_MEMBERS ": certificate %u is out of order", r->member_count + 1);
        r->member_count++;
    }
    return CORE_ERR_OK;
}

static enum core_err read_council(struct record_folder *f)
{
    if (record_folder_is_public(f) != charter_is_public(&f->record.charter))
        return wrong(f, RECORD_REPLACEMENTS ": a public mesh's record has this file, and no other record");
    if (record_folder_is_public(f)) return read_file(f, RECORD_REPLACEMENTS, SIZE_MAX, &f->record.replacements);
    return find_sum(f, RECORD_COUNCIL) ? read_file(f, RECORD_COUNCIL, SIZE_MAX, &f->record.council) : CORE_ERR_OK;
}

static enum core_err find_signer(struct record_folder *f, const char *name, struct slice note, struct core_id *signer)
{
    const struct record *r = &f->record;
    for (uint32_t i = 0; i < r->member_count; i++) {
        const enum core_err err = checkpoint_signed_by(note, &r->members[i].id);
        if (err == CORE_ERR_NOT_FOUND) continue;
        *signer = r->members[i].id;
        return err ? wrong(f, "%s: invalid signature", name) : CORE_ERR_OK;
    }
    return wrong(f, "%s: none of this record's certificates belongs to its signature", name);
}

static enum core_err check_signer(struct record_folder *f)
{
    char key[CHECKPOINT_KEY_SIZE];
    struct slice held;
    enum core_err err = find_signer(f, RECORD_CHECKPOINT, f->note, &f->record.signer);
    if (!err) err = read_file(f, RECORD_KEY, CHECKPOINT_KEY_SIZE, &held);
    if (err) return err;
    checkpoint_key_text(f->checkpoint.name, &f->record.signer, key);
    const size_t size = strlen(key);
    const bool same = held.size == size + 1 && memcmp(held.data, key, size) == 0 && held.data[size] == '\n';
    return same ? CORE_ERR_OK : wrong(f, RECORD_KEY ": it isn't the key that signed the checkpoint");
}

enum core_err record_folder_since(struct record_folder *f, const char *path)
{
    struct slice note;
    struct checkpoint old;
    struct core_id signer;
    enum core_err err = load(f, path, CHECKPOINT_MAX, &note);
    if (err) return err;
    if (checkpoint_read(note, &old)) return wrong(f, "%s: invalid checkpoint", path);
    if (strcmp(old.name, f->checkpoint.name) != 0) return wrong(f, "%s: it is of another record", path);
    // All stewards publish the same log, and a folder has only its own exporter's certificate.
    if (!record_folder_is_public(f)) err = find_signer(f, path, note, &signer);
    if (err) return err;
    if (old.size > f->record.count)
        return wrong(f, "the record is truncated: it ends at height %u, and had reached %llu by that checkpoint",
                     f->record.count - 1, (unsigned long long)old.size - 1);
    struct tlog_hash *leaves = record_leaves(&f->record);
    if (!leaves) return CORE_ERR_NO_MEMORY;
    const struct tlog_hash root = tlog_root(leaves, old.size);
    free(leaves);
    if (tlog_hash_equal(&root, &old.root)) return CORE_ERR_OK;
    return wrong(f, "the record was rewritten: its first %llu entries aren't those of that checkpoint",
                 (unsigned long long)old.size);
}

enum core_err record_folder_witnessed(struct record_folder *f, const struct checkpoint_witness *witness,
                                      uint64_t *time_s)
{
    struct slice line;
    const enum core_err err = checkpoint_cosigned_by(f->note, witness, time_s, &line);
    if (err == CORE_ERR_NOT_FOUND)
        return wrong(f, RECORD_CHECKPOINT ": the witness %s hasn't cosigned it", witness->name);
    return err ? wrong(f, RECORD_CHECKPOINT ": the cosignature of %s is invalid for it", witness->name) : CORE_ERR_OK;
}

// ---- objects ----

static enum core_err check_object(struct record_folder *f, const char *file, const struct core_hash *root,
                                  struct object_index *index, struct slice *bytes)
{
    char name[RECORD_FILE_NAME + 8];
    struct slice encoded;
    *index = (struct object_index){0};
    snprintf(name, sizeof name, "%s.index", file);
    enum core_err err = read_file(f, name, OBJECT_INDEX_LIMIT, &encoded);
    if (err) return err;
    err = object_index_decode(encoded, UINT64_MAX, index);
    if (err == CORE_ERR_NO_MEMORY) return err;
    if (err || !hash_equal(&index->root, root)) return wrong(f, "%s: it is the index of another object", name);
    err = read_file(f, file, SIZE_MAX, bytes);
    if (err) return err;
    size_t at = 0;
    for (uint32_t i = 0; i < index->chunk_count; i++) {
        const size_t size = object_chunk_size(index, i);
        const struct core_hash hash =
            bytes->size - at >= size ? hash_leaf(bytes->data + at, size) : (struct core_hash){0};
        if (!hash_equal(&hash, &index->chunks[i])) return wrong(f, "%s: it differs from byte %zu on", file, at);
        at += size;
    }
    return at == bytes->size ? CORE_ERR_OK : wrong(f, "%s: it is too long", file);
}

enum core_err record_folder_object(struct record_folder *f, const struct core_hash *root, struct object_index *index,
                                   struct slice *bytes)
{
    char name[RECORD_FILE_NAME];
    record_object_name(root, false, name);
    const enum core_err err = check_object(f, name, root, index, bytes);
    if (err) object_index_free(index);
    return err;
}

enum core_err record_folder_take_object(struct record_folder *f, const struct core_hash *root, struct slice *bytes)
{
    struct object_index index;
    const uint32_t before = f->file_count;
    const enum core_err err = record_folder_object(f, root, &index, bytes);
    if (err) *bytes = (struct slice){0};
    if (!err) object_index_free(&index);
    if (!err) f->file_count--;  // its bytes were loaded last
    while (f->file_count > before) record_file_free(f->files[--f->file_count]);
    return err;
}

enum core_err record_folder_latest(struct record_folder *f, const char *name, const struct core_hash *root,
                                   struct slice *bytes)
{
    struct object_index index;
    const enum core_err err = check_object(f, name, root, &index, bytes);
    object_index_free(&index);
    return err;
}

// Checks every listed object, one at a time since they may be large.
enum core_err record_folder_check_objects(struct record_folder *f)
{
    struct record *r = &f->record;
    for (size_t i = 0; i < REPLACED_FILES && record_folder_is_public(f); i++) {
        struct slice bytes;
        if (!find_sum(f, replaced_files[i])) continue;
        const enum core_err err = record_folder_file(f, replaced_files[i], &bytes);
        if (err) return err;
    }
    for (uint32_t i = 0; i < f->sum_count; i++) {
        struct core_hash root;
        struct slice bytes;
        const char *name = f->sums[i].name;
        if (f->sums[i].used || strncmp(name, "objects/", 8) != 0 ||
            !hex_decode(root.bytes, sizeof root.bytes, name + 8))
            continue;
        struct core_hash *grown = realloc(r->objects, (r->object_count + 1) * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        r->objects = grown;
        const enum core_err err = record_folder_take_object(f, &root, &bytes);
        if (err) return err;
        record_file_free(bytes);
        r->objects[r->object_count++] = root;
    }
    for (uint32_t i = 0; i < f->sum_count; i++)
        if (!f->sums[i].used) return wrong(f, RECORD_SUMS ": unexpected file '%s'", f->sums[i].name);
    record_sort(r);
    return CORE_ERR_OK;
}

enum core_err record_folder_open_log(struct record_folder *f, const char *path)
{
    *f = (struct record_folder){.path = path};
    const int lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock >= 0) (void)flock(lock, LOCK_SH);  // some file systems have no locks
    enum core_err err = read_sums(f);
    if (!err) err = check_log(f);
    if (!err) err = read_certificates(f);
    if (!err) err = read_members(f);
    if (!err) err = read_council(f);
    if (!err) err = check_signer(f);
    if (!err) err = check_name(f);
    if (!err) hold_replaced_files(f);
    if (lock >= 0) close(lock);
    return err;
}

enum core_err record_folder_open(struct record_folder *f, const char *path)
{
    const enum core_err err = record_folder_open_log(f, path);
    return err ? err : record_folder_check_objects(f);
}

void record_folder_close(struct record_folder *f)
{
    for (uint32_t i = 0; i < f->file_count; i++) record_file_free(f->files[i]);
    free(f->files);
    free(f->sums);
    free(f->record.values);
    free(f->record.certificates);
    free(f->record.members);
    free(f->record.objects);
    *f = (struct record_folder){0};
}
