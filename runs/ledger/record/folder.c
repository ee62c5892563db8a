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

// ---- files ----

static void let_go(struct slice file)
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

// Loads a whole file; the folder owns it from then on.
static enum core_err load(struct record_folder *f, const char *path, uint64_t limit, struct slice *out)
{
    struct stat st;
    *out = (struct slice){0};
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return core_error_from_errno(errno);
    enum core_err err = fstat(fd, &st) || !S_ISREG(st.st_mode) ? CORE_ERR_IO : CORE_ERR_OK;
    if (!err && (uint64_t)st.st_size > limit) err = CORE_ERR_TOO_LARGE;
    struct slice *files = err ? NULL : realloc(f->files, (f->file_count + 1) * sizeof *files);
    if (files) f->files = files;
    if (!err) err = files ? read_whole(fd, (size_t)st.st_size, out) : CORE_ERR_NO_MEMORY;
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

// Reads a file of the record and checks it against SHA256SUMS.
static enum core_err read_file(struct record_folder *f, const char *name, uint64_t limit, struct slice *out)
{
    char path[PATH_SIZE];
    uint8_t sum[RECORD_SUM_SIZE];
    struct record_sum *listed = find_sum(f, name);
    if (!listed) return wrong(f, "%s: " RECORD_SUMS " doesn't name it", name);
    if (snprintf(path, sizeof path, "%s/%s", f->path, name) >= PATH_SIZE) return CORE_ERR_USAGE;
    const enum core_err err = load(f, path, limit, out);
    if (err == CORE_ERR_NO_MEMORY) return err;
    if (err) return wrong(f, "%s: %s", name, err == CORE_ERR_NOT_FOUND ? "it is missing" : core_error_text(err));
    crypto_hash_sha256(sum, out->data, out->size);
    if (memcmp(sum, listed->sum, sizeof sum) != 0) return wrong(f, "%s: it isn't what " RECORD_SUMS " says", name);
    listed->used = true;
    return CORE_ERR_OK;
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

static enum core_err read_sums(struct record_folder *f)
{
    char path[PATH_SIZE];
    struct slice text;
    struct stat st;
    if (snprintf(path, sizeof path, "%s/" RECORD_SUMS, f->path) >= PATH_SIZE) return CORE_ERR_USAGE;
    if (stat(f->path, &st) || !S_ISDIR(st.st_mode)) return CORE_ERR_NOT_FOUND;
    const enum core_err err = load(f, path, SUMS_MAX, &text);
    if (err == CORE_ERR_NOT_FOUND)
        return wrong(f, RECORD_SUMS ": it is missing: this isn't a record, or its export didn't finish");
    if (err) return err;
    struct reader r = reader_over(text.data, text.size);
    for (uint32_t room = 0; r.at < r.size; f->sum_count++) {
        if (f->sum_count == room) {
            room = room ? 2 * room : 64;
            struct record_sum *grown = realloc(f->sums, room * sizeof *grown);
            if (!grown) return CORE_ERR_NO_MEMORY;
            f->sums = grown;
        }
        f->sums[f->sum_count] = (struct record_sum){0};
        if (f->sum_count == RECORD_FILES_MAX || !read_sum(&r, &f->sums[f->sum_count]))
            return wrong(f, RECORD_SUMS ": line %u is malformed", f->sum_count + 1);
    }
    if (f->sum_count) qsort(f->sums, f->sum_count, sizeof *f->sums, by_name);
    return CORE_ERR_OK;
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

static enum core_err read_certificates(struct record_folder *f)
{
    struct record *r = &f->record;
    struct slice bytes;
    const enum core_err err = read_file(f, RECORD_CERTIFICATES, SIZE_MAX, &bytes);
    if (err) return err;
    r->certificates = calloc(r->count + 1, sizeof *r->certificates);
    if (!r->certificates) return CORE_ERR_NO_MEMORY;
    struct reader in = reader_over(bytes.data, bytes.size);
    for (uint32_t height = 1; height < r->count; height++) {
        r->certificates[height] = read_slice(&in, LEDGER_CERTIFICATE_LIMIT);
        if (in.failed) return wrong(f, RECORD_CERTIFICATES ": that of height %u is truncated", height);
    }
    return reader_finished(&in) ? CORE_ERR_OK : wrong(f, RECORD_CERTIFICATES ": trailing data after the last one");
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
        // The certificate was valid when it was made; whether it was revoked later is known to the mesh only.
        if (in.failed || certificate_decode(m->certificate, &c) ||
            certificate_verify(m->certificate, &r->charter, NULL, c.issued_s, &c))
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
    err = find_signer(f, path, note, &signer);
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

static enum core_err check_object(struct record_folder *f, const struct core_hash *root, struct object_index *index,
                                  struct slice *bytes)
{
    char name[RECORD_FILE_NAME];
    struct slice encoded;
    *index = (struct object_index){0};
    record_object_name(root, true, name);
    enum core_err err = read_file(f, name, OBJECT_INDEX_LIMIT, &encoded);
    if (err) return err;
    err = object_index_decode(encoded, UINT64_MAX, index);
    if (err == CORE_ERR_NO_MEMORY) return err;
    if (err || !hash_equal(&index->root, root)) return wrong(f, "%s: it is the index of another object", name);
    record_object_name(root, false, name);
    err = read_file(f, name, SIZE_MAX, bytes);
    if (err) return err;
    size_t at = 0;
    for (uint32_t i = 0; i < index->chunk_count; i++) {
        const size_t size = object_chunk_size(index, i);
        const struct core_hash hash =
            bytes->size - at >= size ? hash_leaf(bytes->data + at, size) : (struct core_hash){0};
        if (!hash_equal(&hash, &index->chunks[i])) return wrong(f, "%s: it differs from byte %zu on", name, at);
        at += size;
    }
    return at == bytes->size ? CORE_ERR_OK : wrong(f, "%s: it is too long", name);
}

enum core_err record_folder_object(struct record_folder *f, const struct core_hash *root, struct object_index *index,
                                   struct slice *bytes)
{
    const enum core_err err = check_object(f, root, index, bytes);
    if (err) object_index_free(index);
    return err;
}

// Checks every listed object, one at a time since they may be large.
static enum core_err check_objects(struct record_folder *f)
{
    struct record *r = &f->record;
    for (uint32_t i = 0; i < f->sum_count; i++) {
        struct core_hash root;
        struct object_index index;
        struct slice bytes;
        const char *name = f->sums[i].name;
        if (f->sums[i].used || strncmp(name, "objects/", 8) != 0 ||
            !hex_decode(root.bytes, sizeof root.bytes, name + 8))
            continue;
        const uint32_t before = f->file_count;
        struct core_hash *grown = realloc(r->objects, (r->object_count + 1) * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        r->objects = grown;
        const enum core_err err = record_folder_object(f, &root, &index, &bytes);
        while (f->file_count > before) let_go(f->files[--f->file_count]);
        if (err) return err;
        object_index_free(&index);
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
    if (lock >= 0) close(lock);
    return err;
}

enum core_err record_folder_open(struct record_folder *f, const char *path)
{
    const enum core_err err = record_folder_open_log(f, path);
    return err ? err : check_objects(f);
}

void record_folder_close(struct record_folder *f)
{
    for (uint32_t i = 0; i < f->file_count; i++) let_go(f->files[i]);
    free(f->files);
    free(f->sums);
    free(f->record.values);
    free(f->record.certificates);
    free(f->record.members);
    free(f->record.objects);
    *f = (struct record_folder){0};
}
