#include "node/job/mount/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/job/mount/wire.h"

#define MAGIC "mycel-snapshot-1"

enum { LOADED_MAX = 256 << 20 };

// ---- decoding ----

const char *folder_snapshot_take_text(struct slice *rest)
{
    const uint8_t *text = rest->data, *end = rest->size ? memchr(text, 0, rest->size) : NULL;
    if (!end) return NULL;
    *rest = (struct slice){end + 1, rest->size - (size_t)(end + 1 - text)};
    return (const char *)text;
}

bool folder_snapshot_path_is_relative(const char *path)
{
    for (;;) {
        const size_t size = strcspn(path, "/");
        const bool is_dots = size <= 2 && strspn(path, ".") == size;
        if (is_dots || size > NAME_MAX) return false;
        if (!path[size]) return true;
        path += size + 1;
    }
}

static bool is_absolute(const char *path)
{
    return path[0] == '/' && folder_snapshot_path_is_relative(path + 1);
}

bool folder_manifest_begin(struct slice manifest, struct folder_manifest *out)
{
    *out = (struct folder_manifest){.rest = manifest};
    const char *magic = folder_snapshot_take_text(&out->rest);
    out->project = folder_snapshot_take_text(&out->rest);
    out->is_damaged = !out->project || strcmp(magic, MAGIC) != 0 || (out->project[0] && !is_absolute(out->project));
    return !out->is_damaged;
}

// Takes the number and the space behind it.
static bool take_number(const char **text, int base, int64_t *out)
{
    char *end;
    errno = 0;
    *out = strtoll(*text, &end, base);
    if (errno || end == *text || *end != ' ') return false;
    *text = end + 1;
    return true;
}

static bool is_valid(const struct folder_manifest *s, const struct folder_manifest_file *file)
{
    if (strlen(s->project) + 1 + strlen(file->path) >= PATH_MAX) return false;
    const bool is_in_project = s->project[0] && folder_snapshot_path_is_relative(file->path);
    if (file->kind == SNAPSHOT_HASHED || file->kind == SNAPSHOT_TIMED) return is_in_project || is_absolute(file->path);
    const bool fits = S_ISREG(file->mode) ? file->size <= SNAPSHOT_FILE_MAX : file->size < PATH_MAX;
    return file->kind == SNAPSHOT_FROZEN && is_in_project && fits;
}

static bool parse_file(const char *text, struct folder_manifest_file *out)
{
    int64_t mode, size;
    if (!text[0] || text[1] != ' ') return false;
    *out = (struct folder_manifest_file){.kind = (enum folder_manifest_kind)text[0]};
    text += 2;
    if (!take_number(&text, 8, &mode) || !take_number(&text, 10, &size)) return false;
    if (!take_number(&text, 10, &out->mtime_ns) || size < 0) return false;
    if (strspn(text, "0123456789abcdef") != SNAPSHOT_HASH_DIGITS || text[SNAPSHOT_HASH_DIGITS] != ' ') return false;
    out->mode = (uint32_t)(mode & (S_IFMT | ACCESSPERMS));
    out->size = (uint64_t)size;
    memcpy(out->hash, text, SNAPSHOT_HASH_DIGITS);
    out->path = text + SNAPSHOT_HASH_DIGITS + 1;
    return S_ISREG(out->mode) || S_ISLNK(out->mode);
}

bool folder_manifest_next(struct folder_manifest *s, struct folder_manifest_file *out)
{
    if (s->is_damaged || !s->rest.size) return false;
    const char *text = folder_snapshot_take_text(&s->rest);
    s->is_damaged = !text || !parse_file(text, out) || !is_valid(s, out);
    return !s->is_damaged;
}

// ---- files ----

int folder_snapshot_read(int fd, uint64_t offset, uint64_t most, struct writer *out)
{
    struct stat st;
    *out = (struct writer){0};
    if (fstat(fd, &st)) return errno;
    if (!S_ISREG(st.st_mode)) return EINVAL;
    if ((uint64_t)st.st_size <= offset) return 0;
    const uint64_t size = (uint64_t)st.st_size - offset;
    if (size > most) return EFBIG;
    out->data = malloc(size);
    if (!out->data) return ENOMEM;
    while (out->size < size) {
        const ssize_t n = pread(fd, out->data + out->size, size - out->size, (off_t)(offset + out->size));
        if (n <= 0) return n ? errno : 0;
        out->size += (size_t)n;
    }
    return 0;
}

int folder_snapshot_load(const char *folder, const char *name, struct writer *out)
{
    char path[PATH_MAX];
    *out = (struct writer){0};
    if (snprintf(path, sizeof path, "%s/%s", folder, name) >= (int)sizeof path) return ENAMETOOLONG;
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return errno;
    const int error = folder_snapshot_read(fd, 0, LOADED_MAX, out);
    close(fd);
    return error;
}

bool folder_snapshot_has_hash(struct slice bytes, const char *hash)
{
    uint8_t found[SNAPSHOT_HASH_BYTES];
    char digits[SNAPSHOT_HASH_DIGITS + 1];
    crypto_generichash(found, sizeof found, bytes.data, bytes.size, NULL, 0);
    return strcmp(sodium_bin2hex(digits, sizeof digits, found, sizeof found), hash) == 0;
}

static bool link_matches(const struct folder_manifest_file *file, int folder, const char *path)
{
    char target[PATH_MAX];
    const ssize_t size = readlinkat(folder, path, target, sizeof target);
    return size >= 0 && folder_snapshot_has_hash((struct slice){(const uint8_t *)target, (size_t)size}, file->hash);
}

bool folder_snapshot_matches(const struct folder_manifest_file *file, int folder, const char *path)
{
    const bool follows = file->kind != SNAPSHOT_FROZEN;
    struct stat st;
    struct writer bytes;
    if (S_ISLNK(file->mode)) return link_matches(file, folder, path);
    if (fstatat(folder, path, &st, follows ? 0 : AT_SYMLINK_NOFOLLOW)) return false;
    if (!S_ISREG(st.st_mode) || (uint64_t)st.st_size != file->size) return false;
    if (file->kind == SNAPSHOT_TIMED) {
        const struct timespec then = folder_time_of(file->mtime_ns);
        return st.st_mtim.tv_sec == then.tv_sec && st.st_mtim.tv_nsec == then.tv_nsec;
    }
    const int fd = openat(folder, path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC | (follows ? 0 : O_NOFOLLOW));
    if (fd < 0) return false;
    const bool is_equal = folder_snapshot_read(fd, 0, SNAPSHOT_FILE_MAX, &bytes) == 0 &&
                          folder_snapshot_has_hash((struct slice){bytes.data, bytes.size}, file->hash);
    free(bytes.data);
    close(fd);
    return is_equal;
}
