#include "llm/node/public/leases.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "mesh/store/object.h"

enum { HEX = 2 * CORE_HASH_SIZE, NAME_SIZE = 192, PATH_SIZE = HOME_PATH_SIZE + 256 };

// ---- marks ----

// With `lease` NULL, the run's folder.
static void mark_name(const struct leases *l, const struct lease *lease, char out[NAME_SIZE])
{
    char run[HEX + 1], root[HEX + 1];
    hex_encode(run, l->run.bytes, CORE_HASH_SIZE);
    if (lease) {
        hex_encode(root, lease->root.bytes, CORE_HASH_SIZE);
        snprintf(out, NAME_SIZE, "public/%s/%s-%" PRIu64, run, root, lease->until);
    } else {
        snprintf(out, NAME_SIZE, "public/%s", run);
    }
}

static void mark_path(const struct leases *l, const struct lease *lease, char out[PATH_SIZE])
{
    char name[NAME_SIZE];
    mark_name(l, lease, name);
    home_file(l->book->home, name, out);
}

static enum core_err make_mark(const struct leases *l, const struct lease *lease)
{
    char name[NAME_SIZE], path[PATH_SIZE];
    mark_name(l, lease, name);
    mark_path(l, lease, path);
    const enum core_err err = l->count ? CORE_ERR_OK : home_make_folders(l->book->home, name);
    if (err) return err;
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return core_error_from_errno(errno);
    close(fd);
    return CORE_ERR_OK;
}

// ---- the table, under the store's mutex ----

static struct lease *find(const struct leases *l, const struct core_hash *root)
{
    const int64_t at = table_find(&l->by_root, l->items, sizeof *l->items, root);
    return at == TABLE_NONE ? NULL : &l->items[at];
}

static bool is_leased(const struct lease_book *book, const struct leases *except, const struct core_hash *root)
{
    for (const struct leases *l = book->first; l; l = l->next)
        if (l != except && find(l, root)) return true;
    return false;
}

static enum core_err add(struct leases *l, const struct lease *lease)
{
    if (l->count == l->room) {
        struct lease *grown = realloc(l->items, (2 * (size_t)l->room + 64) * sizeof *grown);
        if (!grown) return CORE_ERR_NO_MEMORY;
        l->items = grown;
        l->room = 2 * l->room + 64;
    }
    l->items[l->count] = *lease;
    if (!table_enter(&l->by_root, l->items, sizeof *l->items, l->count)) return CORE_ERR_NO_MEMORY;
    l->count++;
    return CORE_ERR_OK;
}

// The last lease takes its place.
static void end(struct leases *l, uint32_t at)
{
    char path[PATH_SIZE];
    mark_path(l, &l->items[at], path);
    (void)unlink(path);
    const uint32_t last = --l->count;
    table_remove(&l->by_root, l->items, sizeof *l->items, at);
    if (at == last) return;
    l->items[at] = l->items[last];
    table_moved(&l->by_root, l->items, sizeof *l->items, last, at);
}

static void change(const struct leases *l, struct lease *lease, uint64_t until)
{
    char from[PATH_SIZE], to[PATH_SIZE];
    mark_path(l, lease, from);
    lease->until = until;
    mark_path(l, lease, to);
    (void)rename(from, to);
}

static enum core_err take(struct leases *l, const struct core_hash *root, uint64_t until)
{
    struct store *store = l->book->store->store;
    struct lease *known = find(l, root);
    const struct lease lease = {*root, until};
    enum core_err err = CORE_ERR_OK;
    if (known && known->until < until) change(l, known, until);
    if (!known && until < LEASE_FOR_GOOD && object_pinned(store, root) && !is_leased(l->book, l, root)) return err;
    if (!known) err = make_mark(l, &lease);
    if (!known && !err) err = add(l, &lease);
    return err ? err : object_pin(store, root);
}

// A mark that couldn't be renamed, as on a full disk, may stand beside a later one.
static enum core_err read_mark(struct leases *l, DIR *dir, const char *name)
{
    char hex[HEX + 1];
    struct lease lease;
    if (strlen(name) < HEX + 2 || name[HEX] != '-') return CORE_ERR_OK;
    snprintf(hex, sizeof hex, "%.*s", HEX, name);
    if (!hex_decode(lease.root.bytes, CORE_HASH_SIZE, hex)) return CORE_ERR_OK;
    lease.until = MIN(strtoull(name + HEX + 1, NULL, 10), LEASE_OF_INPUT);
    struct lease *known = find(l, &lease.root);
    if (!known) return add(l, &lease);
    if (known->until < lease.until) change(l, known, lease.until);
    if (known->until > lease.until) (void)unlinkat(dirfd(dir), name, 0);
    return CORE_ERR_OK;
}

// ---- the interface ----

void lease_book_each_run(const struct lease_book *book, void (*found)(void *context, const struct core_hash *run),
                         void *context)
{
    char path[PATH_SIZE];
    struct core_hash run;
    home_file(book->home, "public", path);
    DIR *dir = opendir(path);
    if (!dir) return;
    for (const struct dirent *e; (e = readdir(dir));)
        if (hex_decode(run.bytes, CORE_HASH_SIZE, e->d_name)) found(context, &run);
    closedir(dir);
}

bool lease_book_has(struct lease_book *book, const struct core_hash *root)
{
    pthread_mutex_lock(&book->store->mutex);
    const bool has = is_leased(book, NULL, root);
    pthread_mutex_unlock(&book->store->mutex);
    return has;
}

enum core_err leases_open(struct leases *l, struct lease_book *book, const struct core_hash *run)
{
    char path[PATH_SIZE];
    enum core_err err = CORE_ERR_OK;
    *l = (struct leases){.book = book, .run = *run};
    mark_path(l, NULL, path);
    DIR *dir = opendir(path);
    for (const struct dirent *e; dir && !err && (e = readdir(dir));) err = read_mark(l, dir, e->d_name);
    if (dir) closedir(dir);
    pthread_mutex_lock(&book->store->mutex);
    l->next = book->first;
    book->first = l;
    pthread_mutex_unlock(&book->store->mutex);
    return err;
}

void leases_close(struct leases *l)
{
    char path[PATH_SIZE];
    pthread_mutex_lock(&l->book->store->mutex);
    struct leases **at = &l->book->first;
    while (*at != l) at = &(*at)->next;
    *at = l->next;
    pthread_mutex_unlock(&l->book->store->mutex);
    mark_path(l, NULL, path);
    (void)rmdir(path);
    table_close(&l->by_root);
    free(l->items);
}

enum core_err leases_take(struct leases *l, const struct core_hash *root, uint64_t until)
{
    pthread_mutex_lock(&l->book->store->mutex);
    const enum core_err err = take(l, root, until);
    pthread_mutex_unlock(&l->book->store->mutex);
    return err;
}

void leases_extend(struct leases *l, const struct core_hash *root, uint64_t until)
{
    pthread_mutex_lock(&l->book->store->mutex);
    struct lease *lease = find(l, root);
    if (lease && lease->until < until) change(l, lease, until);
    pthread_mutex_unlock(&l->book->store->mutex);
}

void leases_shorten(struct leases *l, const struct core_hash *root, uint64_t until)
{
    pthread_mutex_lock(&l->book->store->mutex);
    struct lease *lease = find(l, root);
    if (lease && lease->until > until && lease->until < LEASE_FOR_GOOD) change(l, lease, until);
    pthread_mutex_unlock(&l->book->store->mutex);
}

void leases_hand_over(struct leases *l, bool (*is_used)(void *context, const struct core_hash *root), void *context)
{
    pthread_mutex_lock(&l->book->store->mutex);
    for (uint32_t i = l->count; i-- > 0;)
        if (l->items[i].until == LEASE_OF_INPUT && is_used(context, &l->items[i].root)) end(l, i);
    pthread_mutex_unlock(&l->book->store->mutex);
}

enum core_err leases_sweep(struct leases *l, uint64_t round, const _Atomic bool *cancelled)
{
    struct shared_store *s = l->book->store;
    enum core_err first = CORE_ERR_OK;
    pthread_mutex_lock(&s->mutex);
    uint32_t at = l->count;
    pthread_mutex_unlock(&s->mutex);
    while (at-- > 0 && !atomic_load(cancelled)) {
        pthread_mutex_lock(&s->mutex);
        if (at < l->count && l->items[at].until < round) {
            const struct core_hash *root = &l->items[at].root;
            const enum core_err err = is_leased(l->book, l, root) ? CORE_ERR_OK : object_remove(s->store, root);
            if (!err) end(l, at);
            if (!first) first = err;
        }
        pthread_mutex_unlock(&s->mutex);
    }
    return first;
}

// ---- writing ----

static struct slice chunk_of(struct slice part, uint32_t chunk)
{
    const size_t at = (size_t)chunk * STORE_CHUNK_SIZE;
    return (struct slice){part.data + at, MIN(part.size - at, STORE_CHUNK_SIZE)};
}

static enum core_err make_index(const struct slice *parts, uint32_t count, struct object_index *index)
{
    *index = (struct object_index){.parts = calloc(count, sizeof *index->parts), .part_count = count};
    if (!index->parts) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        index->parts[i] =
            (struct object_part){parts[i].size, index->chunk_count, (uint32_t)howmany(parts[i].size, STORE_CHUNK_SIZE)};
        index->chunk_count += index->parts[i].count;
    }
    if (object_index_size(index) > OBJECT_INDEX_LIMIT) return CORE_ERR_TOO_LARGE;
    index->chunks = calloc(index->chunk_count + 1, sizeof *index->chunks);
    if (!index->chunks) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < index->parts[i].count; k++) {
            const struct slice chunk = chunk_of(parts[i], k);
            index->chunks[index->parts[i].first + k] = hash_leaf(chunk.data, chunk.size);
        }
    }
    return object_index_finish(index);
}

static enum core_err put_index(struct leases *l, const struct object_index *index, uint64_t until)
{
    struct shared_store *s = l->book->store;
    const size_t size = object_index_size(index);
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, size);
    object_index_encode(&w, index);
    pthread_mutex_lock(&s->mutex);
    enum core_err err = take(l, &index->root, until);
    if (!err) err = object_put_index(s->store, &index->root, (struct slice){bytes, size});
    pthread_mutex_unlock(&s->mutex);
    free(bytes);
    return err;
}

enum core_err leases_put(struct leases *l, const struct slice *parts, uint32_t count, uint64_t until,
                         struct core_hash *root)
{
    struct object_index index;
    enum core_err err = make_index(parts, count, &index);
    if (!err) err = put_index(l, &index, until);
    for (uint32_t i = 0; i < count && !err; i++)
        for (uint32_t k = 0; k < index.parts[i].count && !err; k++)
            err = shared_store_take(l->book->store, &index.chunks[index.parts[i].first + k], chunk_of(parts[i], k));
    *root = index.root;
    object_index_free(&index);
    return err;
}
