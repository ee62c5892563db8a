#include "hip/user/formats/cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/blake2b.h"

enum {
    TRIMMED_BYTES = KERNEL_CACHE_BYTES_MAX / 8 * 7,
    DISK_BLOCK = 4096,  // a file counts with whole ones
    KEY_TEXT = 2 * CORE_HASH_SIZE + 1,
};

bool kernel_cache_is_shared(void)
{
    return getenv(KERNEL_CACHE_SHARED);
}

static _Atomic bool creates_no_folder;

void kernel_cache_create_no_folder(void)
{
    creates_no_folder = true;
}

// -1: there is no folder, or others could put code into it.
static int open_cache(bool creates)
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    const bool own = cache && *cache == '/';
    char path[PATH_MAX];
    struct stat facts;
    if (!own && !(home && *home == '/')) return -1;
    if (snprintf(path, sizeof path, "%s%s/mycel/kernels/", own ? cache : home, own ? "" : "/.cache") >= PATH_MAX)
        return -1;
    for (char *slash = path; creates && !creates_no_folder && (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = 0;
        (void)mkdir(path, 0700);
    }
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || kernel_cache_is_shared()) return fd;
    if (!fstat(fd, &facts) && facts.st_uid == geteuid() && !(facts.st_mode & 022)) return fd;
    close(fd);
    return -1;
}

static int open_entry(int folder, const struct core_hash *key, int flags)
{
    char name[KEY_TEXT];
    hex_encode(name, key->bytes, sizeof key->bytes);
    return openat(folder, name, flags | O_CLOEXEC, 0600);
}

// A file that is still being written has another hash.
static bool read_entry(int fd, struct slice *bytes)
{
    struct stat facts;
    uint8_t stored[CORE_HASH_SIZE], found[CORE_HASH_SIZE];
    if (fstat(fd, &facts) || facts.st_size < CORE_HASH_SIZE || facts.st_size > KERNEL_CACHE_BYTES_MAX) return false;
    const size_t size = (size_t)facts.st_size - CORE_HASH_SIZE;
    uint8_t *data = malloc(size + 1);
    const bool is_read = data && readv(fd, (struct iovec[]){{stored, sizeof stored}, {data, size}}, 2) == facts.st_size;
    if (is_read) blake2b_256(found, data, size);
    if (!is_read || memcmp(stored, found, sizeof found) != 0) {
        free(data);
        return false;
    }
    data[size] = 0;
    *bytes = (struct slice){data, size};
    return true;
}

bool kernel_cache_get(const struct core_hash *key, struct slice *bytes)
{
    const int folder = open_cache(false);
    if (folder < 0) return false;
    const int fd = open_entry(folder, key, O_RDONLY);
    close(folder);
    if (fd < 0) return false;
    const bool is_whole = read_entry(fd, bytes);
    (void)futimens(fd, NULL);
    close(fd);
    return is_whole;
}

// Each work locks a byte of one empty file.
int kernel_cache_take_turn(struct slice work, bool waits)
{
    uint8_t hash[CORE_HASH_SIZE];
    const int folder = open_cache(true);
    if (folder < 0) return -1;
    const int fd = openat(folder, "turns", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    close(folder);
    blake2b_256(hash, work.data, work.size);
    struct reader r = reader_over(hash, sizeof hash);
    const struct flock byte = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = read_u32(&r), .l_len = 1};
    // Where files have no locks, two processes do the same work.
    if (fd < 0 || !fcntl(fd, waits ? F_OFD_SETLKW : F_OFD_SETLK, &byte) || errno != EAGAIN) return fd;
    close(fd);
    return -1;
}

// ---- the limit ----

struct cached_file {
    char name[KEY_TEXT];
    int64_t used;
    uint64_t size;
};

static int newest_first(const void *a, const void *b)
{
    const int64_t x = ((const struct cached_file *)a)->used, y = ((const struct cached_file *)b)->used;
    return (x < y) - (x > y);
}

static size_t list_cached_files(int folder, struct cached_file **files)
{
    const int fd = openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *listing = fd < 0 ? NULL : fdopendir(fd);
    size_t count = 0, room = 0;
    for (const struct dirent *entry; listing && (entry = readdir(listing));) {
        struct stat facts;
        if (strlen(entry->d_name) != KEY_TEXT - 1 || fstatat(folder, entry->d_name, &facts, 0)) continue;
        if (count == room) {
            room = 2 * room + 256;
            struct cached_file *grown = realloc(*files, room * sizeof *grown);
            if (!grown) break;
            *files = grown;
        }
        struct cached_file *file = &(*files)[count++];
        *file = (struct cached_file){.used = facts.st_mtime, .size = roundup((uint64_t)facts.st_size, DISK_BLOCK)};
        memcpy(file->name, entry->d_name, KEY_TEXT);
    }
    if (listing)
        closedir(listing);
    else if (fd >= 0)
        close(fd);
    return count;
}

// Returns the bytes that stay.
static uint64_t trim_cache(int folder)
{
    struct cached_file *files = NULL;
    size_t count = list_cached_files(folder, &files), kept = 0;
    uint64_t bytes = 0;
    if (count) qsort(files, count, sizeof *files, newest_first);
    while (kept < count && bytes + files[kept].size <= TRIMMED_BYTES) bytes += files[kept++].size;
    while (count > kept) unlinkat(folder, files[--count].name, 0);
    free(files);
    return bytes;
}

static void count_cached_bytes(int folder, uint64_t more)
{
    uint64_t bytes = 0;
    const int fd = openat(folder, "size", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return;
    (void)flock(fd, LOCK_EX);
    const bool is_known = read(fd, &bytes, sizeof bytes) == sizeof bytes && bytes <= KERNEL_CACHE_BYTES_MAX;
    bytes = is_known && bytes + more <= KERNEL_CACHE_BYTES_MAX ? bytes + more : trim_cache(folder);
    (void)!pwrite(fd, &bytes, sizeof bytes, 0);
    (void)flock(fd, LOCK_UN);  // a forked child may have the descriptor, too
    close(fd);
}

bool kernel_cache_put(const struct core_hash *key, struct slice bytes)
{
    uint8_t hash[CORE_HASH_SIZE];
    const struct iovec parts[] = {{hash, sizeof hash}, {(void *)(uintptr_t)bytes.data, bytes.size}};
    const int folder = open_cache(true);
    if (folder < 0) return false;
    blake2b_256(hash, bytes.data, bytes.size);
    const int fd = open_entry(folder, key, O_WRONLY | O_CREAT | O_TRUNC);
    const bool is_stored = fd >= 0 && writev(fd, parts, 2) == (ssize_t)(sizeof hash + bytes.size);
    if (fd >= 0) {
        close(fd);
        count_cached_bytes(folder, roundup(sizeof hash + bytes.size, DISK_BLOCK));
    }
    close(folder);
    return is_stored;
}
