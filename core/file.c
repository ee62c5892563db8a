#include "core/file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

enum { HERE = -1, PIECE = 1 << 20 };

static enum core_err write_all(int fd, struct slice data, off_t at)
{
    while (data.size > 0) {
        const ssize_t n = at == HERE ? write(fd, data.data, data.size) : pwrite(fd, data.data, data.size, at);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return core_error_from_errno(errno);
        if (n == 0) return CORE_ERR_IO;
        data = (struct slice){data.data + n, data.size - (size_t)n};
        if (at != HERE) at += n;
    }
    return CORE_ERR_OK;
}

enum core_err file_write(int fd, struct slice data)
{
    return write_all(fd, data, HERE);
}

enum core_err file_write_at(int fd, struct slice data, uint64_t offset)
{
    return write_all(fd, data, (off_t)offset);
}

enum core_err file_read_at(int fd, uint8_t *data, size_t size, uint64_t offset)
{
    while (size > 0) {
        const ssize_t n = pread(fd, data, size, (off_t)offset);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) return core_error_from_errno(errno);
        if (n == 0) return CORE_ERR_TRUNCATED;
        data += n;
        size -= (size_t)n;
        offset += (uint64_t)n;
    }
    return CORE_ERR_OK;
}

enum core_err file_copy(int from, uint64_t size, int to, const _Atomic bool *cancelled)
{
    struct stat st;
    if (ioctl(to, FICLONE, from) == 0) {
        if (fstat(to, &st)) return core_error_from_errno(errno);
        return (uint64_t)st.st_size < size ? CORE_ERR_TRUNCATED : CORE_ERR_OK;
    }
    uint8_t *piece = malloc(PIECE);
    enum core_err err = piece ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint64_t at = 0; !err && at < size;) {
        const size_t now = size - at < PIECE ? (size_t)(size - at) : PIECE;
        err = cancelled && atomic_load(cancelled) ? CORE_ERR_INTERRUPTED : file_read_at(from, piece, now, at);
        if (!err) err = file_write_at(to, (struct slice){piece, now}, at);
        at += now;
    }
    free(piece);
    return err;
}

void file_write_out(int fd, uint64_t offset, uint64_t size)
{
    // Where the system can't, fsync does all of it.
    if (sync_file_range(fd, (off_t)offset, (off_t)size, SYNC_FILE_RANGE_WRITE)) return;
}

void file_close_range(unsigned first, unsigned last)
{
    enum { CLOSE_RANGE = 436, MOST = 1 << 20 };  // the call's number; descriptors that Linux allows unless told
    struct rlimit most;
    if (syscall(CLOSE_RANGE, first, last, 0) == 0) return;
    const unsigned end = getrlimit(RLIMIT_NOFILE, &most) || most.rlim_max > MOST ? MOST : (unsigned)most.rlim_max;
    for (unsigned fd = first; fd <= last && fd < end; fd++) close((int)fd);
}

bool file_is_mounted(const char *path)
{
    enum { MOUNT_ROOT = 0x2000 };  // STATX_ATTR_MOUNT_ROOT, which older headers lack
    struct statx st;
    return !statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC, 0, &st) && st.stx_attributes & MOUNT_ROOT;
}
