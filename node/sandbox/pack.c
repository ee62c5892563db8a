#include "node/sandbox/pack.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/bytes.h"
#include "core/file.h"
#include "node/sandbox/folder.h"

enum { KIND_FILE, KIND_PROGRAM, KIND_FOLDER, MAGIC_SIZE = 16, TROUBLE_SIZE = 256, PATH_MOST = 4096, DEPTH_MOST = 64 };
enum { HEAD_MOST = 1 << 30, ENTRY_LEAST = 13, COPY_SIZE = 1 << 20 };
static const char magic[MAGIC_SIZE + 1] = "mycel folder v1\n";

static enum core_err troubled(char *trouble, const char *path, enum core_err err)
{
    snprintf(trouble, TROUBLE_SIZE, "%.200s", path);
    return err;
}

// Error for an unreadable file: REFUSED if another user owns it.
static enum core_err read_error(int number)
{
    return number == EACCES || number == EPERM ? CORE_ERR_REFUSED : core_error_from_errno(number);
}

void pack_free(struct pack *p)
{
    for (size_t i = 0; i < p->count; i++) free(p->entries[i].path);
    free(p->entries);
    free(p->head);
    *p = (struct pack){0};
}

static bool add(struct pack *p, const char *path, const struct stat *st, bool is_linked)
{
    if (p->count == p->room) {
        const size_t room = p->room ? 2 * p->room : 256;
        struct pack_entry *entries = realloc(p->entries, room * sizeof *entries);
        if (!entries) return false;
        p->entries = entries;
        p->room = room;
    }
    struct pack_entry *e = &p->entries[p->count];
    *e = (struct pack_entry){.path = strdup(path),
                             .kind = S_ISDIR(st->st_mode)    ? KIND_FOLDER
                                     : st->st_mode & S_IXUSR ? KIND_PROGRAM
                                                             : KIND_FILE,
                             .changed_s = st->st_mtim.tv_sec,
                             .changed_ns = st->st_mtim.tv_nsec,
                             .is_linked = is_linked,
                             .identity = {st->st_dev, st->st_ino}};
    if (!e->path) return false;
    if (e->kind != KIND_FOLDER) e->size = (uint64_t)st->st_size;
    p->count++;
    return true;
}

struct filter {
    pack_filter_fn *choose;  // NULL: everything but links is listed
    void *context;
};

// An entry that a listing has come to.
struct step {
    int above;           // the open folder that has it
    const char *name;    // in that folder
    const char *inside;  // its path in the listed folder; "": that folder itself
    unsigned depth;
    bool is_link;    // it is a link that is followed
    bool is_linked;  // it or a folder above it is
};

static enum core_err list(struct pack *p, const struct step *folder, const struct filter *filter, char *trouble);

static enum core_err list_entry(struct pack *p, struct step *s, const struct filter *filter, char *trouble)
{
    struct stat st;
    if (fstatat(s->above, s->name, &st, AT_SYMLINK_NOFOLLOW)) return troubled(trouble, s->inside, read_error(errno));
    const enum pack_choice choice = filter->choose ? filter->choose(filter->context, s->inside) : PACK_TAKE;
    if (choice != PACK_TAKE) return choice == PACK_STOP ? CORE_ERR_INTERRUPTED : CORE_ERR_OK;
    s->is_link = filter->choose && S_ISLNK(st.st_mode);
    s->is_linked |= s->is_link;
    if (s->is_link && fstatat(s->above, s->name, &st, 0)) return troubled(trouble, s->inside, read_error(errno));
    if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode)) {
        if (p->left_out++ == 0 || strcmp(s->inside, p->first_left) < 0)
            snprintf(p->first_left, sizeof p->first_left, "%.200s", s->inside);
        return CORE_ERR_OK;
    }
    if (S_ISREG(st.st_mode) && faccessat(s->above, s->name, R_OK, AT_EACCESS))
        return troubled(trouble, s->inside, read_error(errno));
    if (!add(p, s->inside, &st, s->is_linked)) return CORE_ERR_NO_MEMORY;
    return S_ISDIR(st.st_mode) ? list(p, s, filter, trouble) : CORE_ERR_OK;
}

static enum core_err list(struct pack *p, const struct step *folder, const struct filter *filter, char *trouble)
{
    const char *inside = folder->inside;
    int fd =
        openat(folder->above, folder->name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | (folder->is_link ? 0 : O_NOFOLLOW));
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    if (!d || folder->depth > DEPTH_MOST) {
        const enum core_err err = folder->depth > DEPTH_MOST ? CORE_ERR_TOO_LARGE : read_error(errno);
        if (d)
            closedir(d);
        else if (fd >= 0)
            close(fd);
        return troubled(trouble, inside, err);
    }
    enum core_err err = CORE_ERR_OK;
    for (const char *name; !err && (name = folder_next(d));) {
        char path[PATH_MOST];
        struct step step = {fd, name, path, folder->depth + 1, .is_linked = folder->is_linked};
        const int n = snprintf(path, sizeof path, "%s%s%s", inside, *inside ? "/" : "", name);
        err = n < (int)sizeof path ? list_entry(p, &step, filter, trouble)
                                   : troubled(trouble, inside, CORE_ERR_TOO_LARGE);
    }
    closedir(d);
    return err;
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct pack_entry *)a)->path, ((const struct pack_entry *)b)->path);
}

static void write_entry_head(struct writer *w, uint8_t kind, uint64_t size, const char *top, const char *path)
{
    const char *slash = *top && *path ? "/" : "";
    write_u8(w, kind);
    write_u64(w, size);
    write_u32(w, (uint32_t)(strlen(top) + strlen(slash) + strlen(path)));
    write_bytes(w, top, strlen(top));
    write_bytes(w, slash, strlen(slash));
    write_bytes(w, path, strlen(path));
}

// Encodes the list of all entries; they are in the folder `top` if that isn't "".
static enum core_err make_head(struct pack *p, const char *top)
{
    size_t size = MAGIC_SIZE + 4 + (*top ? ENTRY_LEAST + strlen(top) : 0);
    uint64_t bytes = 0;
    for (size_t i = 0; i < p->count; i++) {
        const size_t path = strlen(top) + 1 + strlen(p->entries[i].path);
        if (path > PATH_MOST) return CORE_ERR_TOO_LARGE;
        size += ENTRY_LEAST + path;
        bytes += p->entries[i].size;
    }
    if (size > HEAD_MOST) return CORE_ERR_TOO_LARGE;
    uint8_t *head = malloc(size);
    if (!head) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(head, size);
    write_bytes(&w, magic, MAGIC_SIZE);
    write_u32(&w, (uint32_t)p->count + (*top != 0));
    if (*top) write_entry_head(&w, KIND_FOLDER, 0, top, "");
    for (size_t i = 0; i < p->count; i++)
        write_entry_head(&w, p->entries[i].kind, p->entries[i].size, top, p->entries[i].path);
    free(p->head);
    p->head = head;
    p->head_size = w.size;
    p->size = bytes + w.size;
    return CORE_ERR_OK;
}

enum core_err pack_list(struct pack *p, const char *folder, char *trouble)
{
    return pack_list_filtered(p, folder, NULL, NULL, trouble);
}

enum core_err pack_list_filtered(struct pack *p, const char *folder, pack_filter_fn *choose, void *context,
                                 char *trouble)
{
    *p = (struct pack){0};
    trouble[0] = 0;
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return troubled(trouble, folder, read_error(errno));
    enum core_err err =
        list(p, &(struct step){.above = fd, .name = ".", .inside = ""}, &(struct filter){choose, context}, trouble);
    close(fd);
    if (!err && p->count) qsort(p->entries, p->count, sizeof *p->entries, by_path);
    return err ? err : make_head(p, "");
}

enum core_err pack_add(struct pack *p, const char *path, struct slice bytes)
{
    size_t place = 0;
    while (place < p->count && strcmp(p->entries[place].path, path) < 0) place++;
    if (place < p->count && strcmp(p->entries[place].path, path) == 0) return CORE_ERR_EXISTS;
    if (!add(p, path, &(struct stat){.st_mode = S_IFREG, .st_size = (off_t)bytes.size}, false))
        return CORE_ERR_NO_MEMORY;
    struct pack_entry added = p->entries[p->count - 1];
    added.bytes = bytes.data;
    memmove(p->entries + place + 1, p->entries + place, (p->count - 1 - place) * sizeof added);
    p->entries[place] = added;
    return make_head(p, "");
}

void pack_hash_listing(const struct pack *p, struct hash_state *state)
{
    hash_add(state, p->head, p->head_size);
    for (size_t i = 0; i < p->count; i++) {
        const struct pack_entry *e = &p->entries[i];
        if (e->kind == KIND_FOLDER) continue;
        hash_add(state, &e->changed_s, sizeof e->changed_s);
        hash_add(state, &e->changed_ns, sizeof e->changed_ns);
    }
}

enum core_err pack_under(struct pack *p, const char *name)
{
    return make_head(p, name);
}

size_t pack_one(const char *name, uint64_t size, uint8_t out[PACK_ONE_SIZE])
{
    struct writer w = writer_over(out, PACK_ONE_SIZE);
    write_bytes(&w, magic, MAGIC_SIZE);
    write_u32(&w, 1);
    write_entry_head(&w, KIND_FILE, size, "", name);
    return w.size;
}

// Copies `size` bytes from one file to another, or returns TRUNCATED.
static enum core_err copy(int from, int to, uint64_t size, uint8_t *buffer)
{
    while (size > 0) {
        const ssize_t n = read(from, buffer, size < COPY_SIZE ? size : COPY_SIZE);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return core_error_from_errno(errno);
        if (n == 0) return CORE_ERR_TRUNCATED;
        enum core_err err = file_write(to, (struct slice){buffer, (size_t)n});
        if (err) return err;
        size -= (uint64_t)n;
    }
    return CORE_ERR_OK;
}

// Opens a listed file, or returns -1: another user may have replaced it, or a folder above it, by a link or a pipe.
static int open_listed(const struct pack_entry *e, int top)
{
    const char *name;
    struct stat st;
    const int at = folder_holding(top, e->path, &name);
    const int fd = at >= 0 ? openat(at, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC) : -1;
    if (at >= 0) close(at);
    if (fd < 0 || (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))) return fd;
    close(fd);
    errno = ELOOP;
    return -1;
}

// The last byte is written only after checking that the file hasn't changed: a stream that ends early isn't an object.
static enum core_err write_entry(const struct pack_entry *e, int top, int to, uint8_t *buffer)
{
    struct stat st;
    if (e->bytes) return file_write(to, (struct slice){e->bytes, e->size});
    const int fd = e->is_linked ? folder_open_same(top, e->path, e->identity) : open_listed(e, top);
    if (fd < 0) return errno == ELOOP || errno == ENOTDIR ? CORE_ERR_VERIFY_FAILED : core_error_from_errno(errno);
    uint8_t last;
    enum core_err err = e->size ? copy(fd, to, e->size - 1, buffer) : CORE_ERR_OK;
    if (!err && e->size && read(fd, &last, 1) != 1) err = CORE_ERR_TRUNCATED;
    if (!err && fstat(fd, &st)) err = core_error_from_errno(errno);
    if (err == CORE_ERR_TRUNCATED || (!err && ((uint64_t)st.st_size != e->size || st.st_mtim.tv_sec != e->changed_s ||
                                               st.st_mtim.tv_nsec != e->changed_ns)))
        err = CORE_ERR_VERIFY_FAILED;
    if (!err && e->size) err = file_write(to, (struct slice){&last, 1});
    close(fd);
    return err;
}

enum core_err pack_write(const struct pack *p, const char *folder, int to, char *trouble)
{
    uint8_t *buffer = malloc(COPY_SIZE);
    int at = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum core_err err = !buffer ? CORE_ERR_NO_MEMORY : at < 0 ? core_error_from_errno(errno) : CORE_ERR_OK;
    if (!err) err = file_write(to, (struct slice){p->head, p->head_size});
    for (size_t i = 0; !err && i < p->count; i++) {
        if (p->entries[i].kind == KIND_FOLDER) continue;
        err = write_entry(&p->entries[i], at, to, buffer);
        if (err) (void)troubled(trouble, p->entries[i].path, err);
    }
    if (at >= 0) close(at);
    free(buffer);
    return err;
}

// ---- unpacking ----

bool pack_is(int fd)
{
    char head[MAGIC_SIZE];
    return pread(fd, head, sizeof head, 0) == (ssize_t)sizeof head && memcmp(head, magic, sizeof head) == 0;
}

bool pack_path_stays_inside(const char *path)
{
    if (!*path || *path == '/') return false;
    for (const char *part = path; part; part = strchr(part, '/')) {
        if (*part == '/') part++;
        const size_t size = strcspn(part, "/");
        if (size == 0 || (size == 1 && part[0] == '.') || (size == 2 && part[0] == '.' && part[1] == '.')) return false;
    }
    return true;
}

static enum core_err unfold_entry(int at, int fd, const char *path, uint8_t kind, uint64_t size, uint8_t *buffer)
{
    if (kind == KIND_FOLDER) return mkdirat(at, path, 0777) ? core_error_from_errno(errno) : CORE_ERR_OK;
    // The folder was empty before this command, so no link can lead outside; O_EXCL refuses duplicate paths.
    int to = openat(at, path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, kind == KIND_PROGRAM ? 0777 : 0666);
    if (to < 0) return errno == EEXIST || errno == ENOENT ? CORE_ERR_MALFORMED : core_error_from_errno(errno);
    enum core_err err = copy(fd, to, size, buffer);
    if (close(to) && !err) err = core_error_from_errno(errno);
    return err;
}

// Reads the list at the beginning; its length is known only from its content.
static enum core_err read_head(int fd, uint8_t **bytes, size_t *size)
{
    struct stat st;
    if (fstat(fd, &st)) return core_error_from_errno(errno);
    const uint64_t most = (uint64_t)st.st_size < HEAD_MOST ? (uint64_t)st.st_size : HEAD_MOST;
    for (size_t room = 1 << 20;; room *= 4) {
        if (room > most) room = most;
        uint8_t *head = malloc(room + 1);
        if (!head) return CORE_ERR_NO_MEMORY;
        const ssize_t n = pread(fd, head, room, 0);
        struct reader r = reader_over(head + MAGIC_SIZE, n > MAGIC_SIZE ? (size_t)n - MAGIC_SIZE : 0);
        const uint32_t count = read_u32(&r);
        for (uint32_t i = 0; i < count && !r.failed; i++) {
            (void)read_u8(&r);
            (void)read_u64(&r);
            (void)read_slice(&r, PATH_MOST);
        }
        if (!r.failed) {
            *bytes = head;
            *size = MAGIC_SIZE + r.at;
            return CORE_ERR_OK;
        }
        free(head);
        if (n < 0) return core_error_from_errno(errno);
        if (room == most) return CORE_ERR_MALFORMED;
    }
}

bool pack_only(int fd, char name[PACK_NAME_SIZE], uint64_t *at)
{
    uint8_t *head = NULL;
    size_t size = 0;
    if (!pack_is(fd) || read_head(fd, &head, &size)) return false;
    struct reader r = reader_over(head + MAGIC_SIZE, size - MAGIC_SIZE);
    const uint32_t count = read_u32(&r);
    const uint8_t kind = read_u8(&r);
    (void)read_u64(&r);
    const struct slice path = read_slice(&r, PACK_NAME_SIZE - 1);
    const bool only = !r.failed && count == 1 && kind < KIND_FOLDER && !memchr(path.data, '/', path.size) &&
                      !memchr(path.data, 0, path.size);
    if (only) {
        memcpy(name, path.data, path.size);
        name[path.size] = '\0';
        *at = size;
    }
    free(head);
    return only;
}

uint64_t pack_disk_bytes(int fd, uint32_t block)
{
    uint8_t *head = NULL;
    size_t size = 0;
    uint64_t bytes = 0;
    if (read_head(fd, &head, &size)) return 0;
    struct reader r = reader_over(head + MAGIC_SIZE, size - MAGIC_SIZE);
    for (uint32_t left = read_u32(&r); left; left--) {
        (void)read_u8(&r);
        const uint64_t length = read_u64(&r), blocks = length ? (length - 1) / block + 1 : 1;
        (void)read_slice(&r, PATH_MOST);
        bytes = blocks > (UINT64_MAX - bytes) / block ? UINT64_MAX : bytes + blocks * block;
    }
    free(head);
    return bytes;
}

struct pack_walk pack_walk_over(struct slice stream)
{
    if (stream.size < MAGIC_SIZE) return (struct pack_walk){0};
    struct pack_walk walk = {.head = reader_over(stream.data + MAGIC_SIZE, stream.size - MAGIC_SIZE)};
    walk.left = read_u32(&walk.head);
    walk.files = walk.head;
    for (uint32_t i = 0; i < walk.left && !walk.files.failed; i++) {
        (void)read_u8(&walk.files);
        (void)read_u64(&walk.files);
        (void)read_slice(&walk.files, PATH_MOST);
    }
    return walk;
}

bool pack_next_file(struct pack_walk *walk, struct slice *path, struct slice *bytes)
{
    while (walk->left && !walk->files.failed) {
        walk->left--;
        const uint8_t kind = read_u8(&walk->head);
        const uint64_t size = read_u64(&walk->head);
        *path = read_slice(&walk->head, PATH_MOST);
        walk->others += kind != KIND_FILE;
        if (kind == KIND_FOLDER) continue;
        walk->files.failed = size > walk->files.size - walk->files.at;
        if (walk->files.failed) return false;
        *bytes = (struct slice){walk->files.data + walk->files.at, (size_t)size};
        walk->files.at += bytes->size;
        return true;
    }
    return false;
}

enum core_err pack_unfold(int fd, const char *folder, char *trouble)
{
    uint8_t *head = NULL, *buffer = malloc(COPY_SIZE);
    size_t head_size = 0;
    trouble[0] = 0;
    enum core_err err = buffer ? read_head(fd, &head, &head_size) : CORE_ERR_NO_MEMORY;
    if (!err && lseek(fd, (off_t)head_size, SEEK_SET) < 0) err = CORE_ERR_IO;
    if (!err && mkdir(folder, 0777)) err = errno == EEXIST ? CORE_ERR_EXISTS : core_error_from_errno(errno);
    int at = err ? -1 : open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (!err && at < 0) err = core_error_from_errno(errno);
    struct reader r = reader_over(head ? head + MAGIC_SIZE : NULL, head ? head_size - MAGIC_SIZE : 0);
    const uint32_t count = err ? 0 : read_u32(&r);
    for (uint32_t i = 0; i < count && !err; i++) {
        char path[PATH_MOST + 1];
        const uint8_t kind = read_u8(&r);
        const uint64_t size = read_u64(&r);
        const struct slice name = read_slice(&r, PATH_MOST);
        memcpy(path, name.data, name.size);
        path[name.size] = 0;
        const bool good = kind <= KIND_FOLDER && !memchr(path, 0, name.size) && pack_path_stays_inside(path);
        err = good ? unfold_entry(at, fd, path, kind, size, buffer) : CORE_ERR_MALFORMED;
        if (err) (void)troubled(trouble, path, err);
    }
    if (at >= 0) close(at);
    free(head);
    free(buffer);
    return err;
}
