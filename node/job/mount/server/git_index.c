// Git's index, as a lender replaces it. Git trusts the paths in there: `git checkout .` would write an entry
// ".git/hooks/pre-commit". So the server checks a new index, and installs a copy of it, to which no host has a handle.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/file.h"
#include "node/job/mount/server/state.h"

enum { INDEX_BYTES_MAX = 1 << 28, CONFIG_BYTES_MAX = 1 << 24, SHA1_BYTES = 20, SHA256_BYTES = 32 };

// ---- the check ---- gitformat-index(5) has the format

enum {
    HEADER_BYTES = 12,
    STAT_BYTES = 40,  // of an entry, before its hash and its flags
    FLAG_EXTENDED = 0x4000,
    LENGTH_MASK = 0xfff,
    END_EXTENSION_BYTES = 32,
    COMPRESSED_VERSION = 4,
};

struct index_reader {
    struct slice bytes;
    size_t at, hash_size;
    uint32_t version;
    char path[PATH_MAX];  // of the latest entry
};

static uint32_t decode_number(const uint8_t *bytes, size_t size)
{
    uint32_t number = 0;
    for (size_t i = 0; i < size; i++) number = number << 8 | bytes[i];
    return number;
}

// A sparse index names a folder with a slash at its end.
static bool is_safe_path(const char *path)
{
    do {
        const size_t size = strcspn(path, "/");
        const bool is_dots = size <= 2 && strspn(path, ".") == size;
        if (is_dots || (size == strlen(GIT_FOLDER) && strncasecmp(path, GIT_FOLDER, size) == 0)) return false;
        path += size + (path[size] == '/');
    } while (*path);
    return true;
}

// Takes the number of bytes that an entry cuts off the path before it. SIZE_MAX: it is invalid.
static size_t take_cut(struct index_reader *r)
{
    for (size_t cut = 0; r->at < r->bytes.size && cut < PATH_MAX; cut++) {
        const uint8_t byte = r->bytes.data[r->at++];
        cut = cut << 7 | (byte & 0x7f);
        if (!(byte & 0x80)) return cut;
    }
    return SIZE_MAX;
}

static bool take_entry(struct index_reader *r)
{
    const size_t begin = r->at, former_length = strlen(r->path);
    r->at += STAT_BYTES + r->hash_size + 2;
    if (r->at > r->bytes.size) return false;
    const uint32_t flags = decode_number(r->bytes.data + r->at - 2, 2);
    if (flags & FLAG_EXTENDED) r->at += 2;
    const size_t cut = r->version == COMPRESSED_VERSION ? take_cut(r) : former_length;
    if (cut > former_length || r->at >= r->bytes.size) return false;
    const char *added = (const char *)r->bytes.data + r->at;
    const size_t kept = former_length - cut, size = strnlen(added, r->bytes.size - r->at);
    // Git goes by the length in the flags.
    if (size == r->bytes.size - r->at || kept + size >= PATH_MAX) return false;
    if (MIN(kept + size, LENGTH_MASK) != (flags & LENGTH_MASK)) return false;
    memcpy(r->path + kept, added, size + 1);
    r->at += size + 1;
    if (r->version != COMPRESSED_VERSION) r->at = begin + roundup(r->at - begin, 8);
    return is_safe_path(r->path);
}

// With the extension EOIE, Git's threads would read entries at other offsets.
bool folder_git_index_is_safe(struct slice bytes, size_t hash_size)
{
    struct index_reader r = {.bytes = bytes, .at = HEADER_BYTES, .hash_size = hash_size};
    if (bytes.size < HEADER_BYTES + hash_size || memcmp(bytes.data, "DIRC", 4) != 0) return false;
    r.bytes.size -= hash_size;
    r.version = decode_number(bytes.data + 4, 4);
    if (r.version < 2 || r.version > COMPRESSED_VERSION) return false;
    const bool may_have_end = r.bytes.size >= END_EXTENSION_BYTES;
    if (may_have_end && memcmp(bytes.data + r.bytes.size - END_EXTENSION_BYTES, "EOIE\0", 5) == 0) return false;
    for (uint32_t left = decode_number(bytes.data + 8, 4); left; left--)
        if (!take_entry(&r)) return false;
    return true;
}

// ---- the replacement ----

// A linked worktree's folder lies two levels below the configuration.
static size_t find_hash_size(int git_folder)
{
    static const char setting[] = "\tobjectformat = sha256";
    struct writer text = {0};
    const char *name = folder_id_of(git_folder, "commondir", 0) ? "../../config" : "config";
    const int fd = openat(git_folder, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return SHA1_BYTES;
    const int error = folder_snapshot_read(fd, 0, CONFIG_BYTES_MAX, &text);
    close(fd);
    const bool is_sha256 = !error && text.size && memmem(text.data, text.size, setting, strlen(setting));
    free(text.data);
    return is_sha256 ? SHA256_BYTES : SHA1_BYTES;
}

// The copy has the file's time, since Git compares that with its entries'.
static int install(const struct folder_spot *to, struct slice bytes, const struct stat *st)
{
    char name[NAME_MAX + 1];
    snprintf(name, sizeof name, STAGING_PREFIX "index-%ld", (long)getpid());
    const int fd =
        openat(to->folder, name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, st->st_mode & DEFFILEMODE);
    if (fd < 0) return errno;
    const enum core_err err = file_write_at(fd, bytes, 0);
    int error = err == CORE_ERR_NO_SPACE ? ENOSPC : EIO;
    if (!err) error = futimens(fd, (struct timespec[]){st->st_atim, st->st_mtim}) || fsync(fd) ? errno : 0;
    close(fd);
    if (!error && renameat(to->folder, name, to->folder, to->name)) error = errno;
    if (error) (void)unlinkat(to->folder, name, 0);
    return error;
}

int folder_git_index_replace(struct folder_server *s, struct folder_request *r, const struct folder_spot *to)
{
    struct stat st;
    struct writer bytes = {0};
    if (r->handle || r->message->flags) return EINVAL;
    const int fd = folder_open_regular(&r->spot, O_RDONLY, 0);
    if (fd < 0) return errno;
    int error = fstat(fd, &st) ? errno : folder_snapshot_read(fd, 0, INDEX_BYTES_MAX, &bytes);
    close(fd);
    const struct slice index = {bytes.data, bytes.size};
    if (!error && !folder_git_index_is_safe(index, find_hash_size(to->folder))) {
        folder_server_note(s, r->host, NOTICE_REFUSED, to->path, REFUSED_GIT);
        error = EPERM;
    }
    if (!error) error = install(to, index, &st);
    free(bytes.data);
    if (error) return error;
    r->events = IN_MOVE | IN_DELETE;
    return unlinkat(r->spot.folder, r->spot.name, 0) ? errno : 0;
}
