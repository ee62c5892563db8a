#include "llm/node/inference/prompt_cache.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "core/file.h"
#include "mesh/bulk/seal.h"
#include "mesh/identity/identity.h"
#include "node/home/disk_space.h"
#include "node/home/home.h"

enum {
    PIECE = 1 << 20,
    NAME = 32,
    HEAD_SIZE = 3 * CORE_HASH_SIZE + 1 + 8 + 4 + 4 * HIP_CHUNK,  // maximum size
    AROUND = 8 + CORE_HASH_SIZE,
};

// Increase the last digit when the bits or the layout of keys and values change.
static const uint8_t mark[8] = {'m', 'y', 'c', 'e', 'l', 'K', 'V', '1'};

struct place {
    char name[NAME + 1];
    struct core_hash before, after;  // hash of the adapter and all tokens before the chunk, and up to its end
    uint32_t tokens[HIP_CHUNK], count;
    uint64_t bytes;  // disk space of the file
    uint64_t size;   // size of the keys and values
    uint64_t used_us;
};

struct prompt_cache {
    struct prompt_cache_options o;
    struct batch_cache batch;
    char folder[HOME_PATH_SIZE + 256];
    struct place **places;
    uint32_t count, room;
    uint32_t block;  // of the disk
    _Atomic uint64_t bytes;
    uint8_t *piece;        // PIECE + SEAL_OVERHEAD
    struct place *found;   // result of find_prefix
    struct place *wanted;  // result of wants; not added to the places yet
};

// ---- names and keys ----

static void folder_of(const struct home *home, const struct core_hash *model, char out[HOME_PATH_SIZE + 256])
{
    char name[64] = "read/";
    hex_encode(name + 5, model->bytes, 16);
    home_file(home, name, out);
}

static bool path_of(const struct prompt_cache *s, const char *name, char out[HOME_PATH_SIZE + 512])
{
    return snprintf(out, HOME_PATH_SIZE + 512, "%s/%s", s->folder, name) < HOME_PATH_SIZE + 512;
}

static bool is_name(const char *name)
{
    return strlen(name) == NAME && strspn(name, "0123456789abcdef") == NAME;
}

static struct seal *seal_for(const struct prompt_cache *s, const uint8_t salt[CORE_HASH_SIZE], bool opens)
{
    static const char domain[] = "mycel texts that were read v1";
    struct hash_state h;
    hash_begin(&h);
    hash_add(&h, domain, sizeof domain);
    hash_add(&h, s->o.key->secret, sizeof s->o.key->secret);
    hash_add(&h, salt, CORE_HASH_SIZE);
    struct core_hash key = hash_end(&h);
    // Always this cipher, though it is slower without hardware AES, since a home may move to another machine.
    struct seal *seal = seal_new(SEAL_AES_256_GCM, &key, SEAL_RECORDS_MAX, opens);
    identity_forget(&key, sizeof key);
    identity_forget(&h, sizeof h);
    return seal;
}

static struct core_hash before_of(const struct core_hash *adapter, const uint32_t *text, uint32_t before)
{
    struct hash_state h;
    hash_begin(&h);
    hash_add(&h, adapter->bytes, CORE_HASH_SIZE);
    hash_add(&h, text, before * sizeof *text);
    return hash_end(&h);
}

// ---- places ----

static void drop(struct prompt_cache *s, struct place *p)
{
    char path[HOME_PATH_SIZE + 512];
    uint32_t i = 0;
    while (i < s->count && s->places[i] != p) i++;
    if (i < s->count) s->places[i] = s->places[--s->count];
    atomic_fetch_sub(&s->bytes, p->bytes);
    if (path_of(s, p->name, path)) (void)unlink(path);
    free(p);
}

static bool add(struct prompt_cache *s, struct place *p)
{
    if (s->count == s->room) {
        const uint32_t room = s->room ? 2 * s->room : 64;
        struct place **places = realloc(s->places, room * sizeof(struct place *));
        if (!places) return false;
        s->places = places;
        s->room = room;
    }
    s->places[s->count++] = p;
    atomic_fetch_add(&s->bytes, p->bytes);
    return true;
}

// The least recently used one, of all or of those that continue a given chunk; NULL: there is none.
static struct place *oldest(const struct prompt_cache *s, const struct core_hash *before)
{
    struct place *best = NULL;
    for (uint32_t i = 0; i < s->count; i++) {
        struct place *p = s->places[i];
        if (before && !hash_equal(&p->before, before)) continue;
        if (!best || p->used_us < best->used_us) best = p;
    }
    return best;
}

static void make_room(struct prompt_cache *s, uint64_t bytes)
{
    while (s->count && atomic_load(&s->bytes) + bytes > s->o.most) {
        struct place *p = oldest(s, NULL);
        for (struct place *next = p; next; next = oldest(s, &p->after)) p = next;
        drop(s, p);
    }
}

// The file's time stores the last use for the time after a restart.
static void use(struct place *p, int fd)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    p->used_us = (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
    (void)futimens(fd, (struct timespec[2]){now, now});
}

static uint32_t common(const struct place *p, const uint32_t *tokens, uint32_t count)
{
    uint32_t i = 0;
    while (i < p->count && i < count && p->tokens[i] == tokens[i]) i++;
    return i;
}

// ---- files ----

static size_t write_head(const struct prompt_cache *s, const struct place *p, uint8_t out[HEAD_SIZE])
{
    struct writer w = writer_over(out, HEAD_SIZE);
    write_bytes(&w, s->o.model.bytes, CORE_HASH_SIZE);
    write_bytes(&w, p->before.bytes, CORE_HASH_SIZE);
    write_bytes(&w, p->after.bytes, CORE_HASH_SIZE);
    write_u8(&w, (uint8_t)s->o.kept);
    write_u64(&w, p->size);
    write_u32(&w, p->count);
    for (uint32_t i = 0; i < p->count; i++) write_u32(&w, p->tokens[i]);
    return w.size;
}

static bool read_head(const struct prompt_cache *s, struct place *p, const uint8_t *head, size_t size)
{
    struct reader r = reader_over(head, size);
    struct core_hash model;
    read_bytes(&r, model.bytes, CORE_HASH_SIZE);
    read_bytes(&r, p->before.bytes, CORE_HASH_SIZE);
    read_bytes(&r, p->after.bytes, CORE_HASH_SIZE);
    const uint8_t kept = read_u8(&r);
    p->size = read_u64(&r);
    p->count = read_u32(&r);
    if (r.failed || p->count > HIP_CHUNK) return false;
    for (uint32_t i = 0; i < p->count; i++) p->tokens[i] = read_u32(&r);
    return reader_finished(&r) && hash_equal(&model, &s->o.model) && kept == s->o.kept;
}

// Reads the record at `*at` and moves `*at` behind it. Returns its size; 0: it can't be decrypted.
static size_t open_record(const struct prompt_cache *s, struct seal *seal, int fd, uint64_t *at, uint8_t *out,
                          size_t most)
{
    uint8_t *p = s->piece;
    if (file_read_at(fd, p, SEAL_SIZE_SIZE, *at)) return 0;
    const size_t size = seal_size(p);
    if (size > most || size > PIECE || file_read_at(fd, p + SEAL_SIZE_SIZE, size + SEAL_TAG_SIZE, *at + SEAL_SIZE_SIZE))
        return 0;
    *at += size + SEAL_OVERHEAD;
    return seal_open_parts(seal, p, p + SEAL_SIZE_SIZE, p + SEAL_SIZE_SIZE + size, out) ? 0 : size;
}

// Opens its file, with the key for the records behind the head, at `*at`. -1: it isn't a valid file.
static int open_file(const struct prompt_cache *s, struct place *p, struct seal **seal, uint64_t *at)
{
    char path[HOME_PATH_SIZE + 512];
    uint8_t first[AROUND], head[HEAD_SIZE];
    const int fd = path_of(s, p->name, path) ? open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
    *seal = NULL;
    *at = AROUND;
    if (fd < 0) return -1;
    bool good = !file_read_at(fd, first, sizeof first, 0) && !memcmp(first, mark, sizeof mark);
    if (good) good = (*seal = seal_for(s, first + sizeof mark, true));
    const size_t size = good ? open_record(s, *seal, fd, at, head, sizeof head) : 0;
    if (size && read_head(s, p, head, size)) return fd;
    seal_free(*seal);
    close(fd);
    return -1;
}

static bool load(void *context, uint8_t *out, size_t size)
{
    struct prompt_cache *s = context;
    struct place *p = s->found, is = *p;
    struct seal *seal;
    uint64_t at;
    const int fd = open_file(s, &is, &seal, &at);
    const bool same = hash_equal(&is.after, &p->after) && is.count == p->count && is.size == size;
    size_t there = 0;
    while (fd >= 0 && same && there < size) {
        const size_t got = open_record(s, seal, fd, &at, out + there, size - there);
        if (!got) break;
        there += got;
    }
    if (fd >= 0 && there == size) use(p, fd);
    if (fd >= 0) seal_free(seal);
    if (fd >= 0) close(fd);
    if (there < size) drop(s, p);
    s->found = NULL;
    return there == size;
}

static enum core_err put_record(const struct prompt_cache *s, struct seal *seal, int fd, struct slice data)
{
    seal_record(seal, &data, 1, s->piece);
    return file_write(fd, (struct slice){s->piece, data.size + SEAL_OVERHEAD});
}

// The file isn't made durable: after a crash, an incomplete one can't be decrypted.
static enum core_err write_file(const struct prompt_cache *s, const struct place *p, int fd, const uint8_t *bytes)
{
    uint8_t first[AROUND], head[HEAD_SIZE];
    memcpy(first, mark, sizeof mark);
    random_bytes(first + sizeof mark, CORE_HASH_SIZE);
    struct seal *seal = seal_for(s, first + sizeof mark, false);
    enum core_err err = seal ? file_write(fd, (struct slice){first, sizeof first}) : CORE_ERR_NO_MEMORY;
    if (!err) err = put_record(s, seal, fd, (struct slice){head, write_head(s, p, head)});
    for (uint64_t at = 0; at < p->size && !err; at += PIECE)
        err = put_record(s, seal, fd, (struct slice){bytes + at, p->size - at < PIECE ? p->size - at : PIECE});
    seal_free(seal);
    return err;
}

// ---- for the batch ----

static uint32_t find_prefix(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before,
                            uint32_t count, uint32_t *tokens)
{
    struct prompt_cache *s = context;
    const struct core_hash wanted = before_of(adapter, text, before);
    uint32_t most = 0;
    s->found = NULL;
    for (uint32_t i = 0; i < s->count; i++) {
        struct place *p = s->places[i];
        const uint32_t same = hash_equal(&p->before, &wanted) ? common(p, text + before, count - before) : 0;
        if (same <= most) continue;
        most = same;
        s->found = p;
        *tokens = p->count;
    }
    return most;
}

static uint64_t disk_bytes(const struct prompt_cache *s, const struct place *p)
{
    const uint64_t size = AROUND + HEAD_SIZE + SEAL_OVERHEAD + p->size + (p->size / PIECE + 1) * SEAL_OVERHEAD;
    return (size + s->block - 1) / s->block * s->block;
}

static bool wants(void *context, const struct core_hash *adapter, const uint32_t *text, uint32_t before, uint32_t count,
                  size_t size)
{
    struct prompt_cache *s = context;
    uint32_t tokens;
    if (find_prefix(s, adapter, text, before, count, &tokens) == count - before) return false;
    if (!s->wanted && !(s->wanted = malloc(sizeof *s->wanted))) return false;
    *s->wanted = (struct place){.before = before_of(adapter, text, before),
                                .after = before_of(adapter, text, count),
                                .count = count - before,
                                .size = size};
    memcpy(s->wanted->tokens, text + before, s->wanted->count * sizeof *text);
    s->wanted->bytes = disk_bytes(s, s->wanted);
    return s->wanted->bytes <= s->o.most && !disk_space_short(s->o.home, s->wanted->bytes);
}

// Removes chunks that have only the beginning of this one.
static void drop_shorter(struct prompt_cache *s, const struct place *p)
{
    for (uint32_t i = s->count; i-- > 0;) {
        struct place *other = s->places[i];
        if (hash_equal(&other->before, &p->before) && common(other, p->tokens, p->count) == other->count)
            drop(s, other);
    }
}

static void save(void *context, const uint8_t *bytes, size_t size)
{
    struct prompt_cache *s = context;
    struct place *p = s->wanted;
    char path[HOME_PATH_SIZE + 512];
    uint8_t name[NAME / 2];
    (void)size;
    s->wanted = NULL;
    random_bytes(name, sizeof name);
    hex_encode(p->name, name, sizeof name);
    drop_shorter(s, p);
    make_room(s, p->bytes);
    const int fd = path_of(s, p->name, path) ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    const bool good = fd >= 0 && write_file(s, p, fd, bytes) == CORE_ERR_OK;
    if (good) use(p, fd);
    if (fd >= 0) close(fd);
    if (good && add(s, p)) return;
    if (fd >= 0) (void)unlink(path);
    free(p);
}

// ---- start and end ----

// Reads an entry of the folder, which may be incomplete.
static void take_in(struct prompt_cache *s, const char *name)
{
    struct place *p = calloc(1, sizeof *p);
    struct seal *seal;
    struct stat is;
    uint64_t at;
    if (!p) return;
    memcpy(p->name, name, NAME);
    const int fd = open_file(s, p, &seal, &at);
    if (fd >= 0) {
        seal_free(seal);
        const bool whole = fstat(fd, &is) == 0;
        close(fd);
        p->bytes = disk_bytes(s, p);
        p->used_us = (uint64_t)is.st_mtim.tv_sec * 1000000 + (uint64_t)is.st_mtim.tv_nsec / 1000;
        if (whole && add(s, p)) return;
    }
    p->bytes = 0;
    drop(s, p);
}

enum core_err prompt_cache_open(struct prompt_cache **out, const struct prompt_cache_options *options)
{
    char model[2 * CORE_HASH_SIZE + 1], name[80];
    struct prompt_cache *s = *out = calloc(1, sizeof *s);
    if (s) s->piece = malloc(PIECE + SEAL_OVERHEAD);
    if (!s || !s->piece) {
        free(s);
        *out = NULL;
        return CORE_ERR_NO_MEMORY;
    }
    s->o = *options;
    s->block = disk_space_block(options->home);
    s->batch = (struct batch_cache){.find = find_prefix, .load = load, .wants = wants, .save = save, .context = s};
    folder_of(options->home, &options->model, s->folder);
    hex_encode(model, options->model.bytes, 16);
    snprintf(name, sizeof name, "read/%s/a", model);  // the path is only used to create the folders
    const enum core_err err = home_make_folders(options->home, name);
    DIR *folder = err ? NULL : opendir(s->folder);
    for (const struct dirent *e; folder && (e = readdir(folder));)
        if (is_name(e->d_name)) take_in(s, e->d_name);
    if (folder) closedir(folder);
    make_room(s, 0);
    if (!err) return CORE_ERR_OK;
    prompt_cache_close(s);
    *out = NULL;
    return err;
}

void prompt_cache_close(struct prompt_cache *s)
{
    if (!s) return;
    for (uint32_t i = 0; i < s->count; i++) free(s->places[i]);
    free(s->places);
    free(s->wanted);
    free(s->piece);
    free(s);
}

const struct batch_cache *prompt_cache_for_batch(const struct prompt_cache *s)
{
    return s ? &s->batch : NULL;
}

uint64_t prompt_cache_bytes(const struct prompt_cache *s)
{
    return s ? atomic_load(&s->bytes) : 0;
}

// Returns the number of deleted files. A runner that has the cache open notices when it looks for one.
static uint32_t clear_folder(const char *folder)
{
    char path[HOME_PATH_SIZE + 512];
    uint32_t count = 0;
    DIR *files = opendir(folder);
    if (!files) return 0;
    for (const struct dirent *e; (e = readdir(files));)
        if (is_name(e->d_name) && snprintf(path, sizeof path, "%s/%s", folder, e->d_name) < (int)sizeof path)
            count += unlink(path) == 0;
    closedir(files);
    return count;
}

void prompt_cache_remove(const struct home *home, const struct core_hash *model)
{
    char folder[HOME_PATH_SIZE + 256];
    folder_of(home, model, folder);
    (void)clear_folder(folder);
    (void)rmdir(folder);
}

bool prompt_cache_clear(const struct home *home)
{
    char top[HOME_PATH_SIZE + 256], folder[HOME_PATH_SIZE + 320];
    uint32_t count = 0;
    home_file(home, "read", top);
    DIR *models = opendir(top);
    if (!models) return false;
    for (const struct dirent *e; (e = readdir(models));)
        if (is_name(e->d_name) && snprintf(folder, sizeof folder, "%s/%s", top, e->d_name) < (int)sizeof folder)
            count += clear_folder(folder);
    closedir(models);
    return count > 0;
}
