#include "hip/user/formats/dependencies.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/blake2b.h"

enum { STAMP_BYTES = 16, STAMP_DIGITS = 2 * STAMP_BYTES };

static void hash_contents(struct blake2b *state, const char *path)
{
    uint8_t piece[8192];
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return;
    for (ssize_t size; (size = read(fd, piece, sizeof piece)) > 0;) blake2b_add(state, piece, (size_t)size);
    close(fd);
}

static void stamp_file(enum kernel_dependency kind, const char *path, char stamp[STAMP_DIGITS + 1])
{
    struct blake2b state = blake2b_begin();
    struct stat f = {0};
    uint8_t hash[32];
    (void)stat(path, &f);
    const int64_t facts[] = {f.st_mode & S_IFMT, (int64_t)f.st_ino, f.st_size, f.st_ctim.tv_sec, f.st_ctim.tv_nsec};
    blake2b_add(&state, facts, kind == KERNEL_DEPENDS_ON_PROGRAM ? sizeof facts : sizeof *facts);
    if (kind == KERNEL_DEPENDS_ON_HEADER && S_ISREG(f.st_mode)) hash_contents(&state, path);
    blake2b_end(&state, hash);
    hex_encode(stamp, hash, STAMP_BYTES);
}

void kernel_dependency_write(FILE *to, enum kernel_dependency kind, const char *path)
{
    char stamp[STAMP_DIGITS + 1];
    stamp_file(kind, path, stamp);
    fprintf(to, "%c%s%s%c", (char)kind, stamp, path, 0);
}

size_t kernel_dependencies_check(struct slice bytes)
{
    for (size_t at = 0, size; at < bytes.size; at += size + 1) {
        const char *text = (const char *)bytes.data + at;
        char stamp[STAMP_DIGITS + 1];
        size = strnlen(text, bytes.size - at);
        if (!size) return at + 1;
        if (size <= STAMP_DIGITS || size == bytes.size - at) return 0;
        stamp_file((enum kernel_dependency)text[0], text + 1 + STAMP_DIGITS, stamp);
        if (memcmp(stamp, text + 1, STAMP_DIGITS) != 0) return 0;
    }
    return 0;
}
