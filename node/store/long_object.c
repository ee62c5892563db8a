#include "node/store/long_object.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "node/store/long_name.h"
#include "node/store/shared_files.h"
#include "node/sandbox/pack.h"

uint64_t long_object_more(const char *name)
{
    uint8_t head[PACK_ONE_SIZE];
    return long_name_is(name) ? pack_one(name, 0, head) : 0;
}

static enum core_err copy(int from, int to, uint64_t at, struct file_progress *progress)
{
    enum { BLOCK = 1 << 20 };
    uint8_t *buffer = malloc(BLOCK);
    enum core_err err = buffer ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (uint64_t done = 0; !err;) {
        if (file_cancelled(progress)) err = CORE_ERR_INTERRUPTED;
        const ssize_t n = err ? 0 : pread(from, buffer, BLOCK, (off_t)done);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0) err = core_error_from_errno(errno);
        if (n <= 0) break;
        err = file_write_at(to, (struct slice){buffer, (size_t)n}, at + done);
        done += (uint64_t)n;
        if (progress) atomic_store(&progress->done, done);
    }
    free(buffer);
    return err;
}

enum core_err long_object_wrap(struct shared_store *s, const char *name, int file, struct file_progress *progress,
                               int *wrapped)
{
    struct stat before, after;
    uint8_t head[PACK_ONE_SIZE];
    if (fstat(file, &before)) return core_error_from_errno(errno);
    if (!S_ISREG(before.st_mode)) return CORE_ERR_UNSUPPORTED;
    enum core_err err = shared_store_new_file(s, wrapped);
    if (err) return err;
    const size_t size = pack_one(name, (uint64_t)before.st_size, head);
    err = file_write_at(*wrapped, (struct slice){head, size}, 0);
    if (!err) err = copy(file, *wrapped, size, progress);
    if (!err && (fstat(file, &after) || after.st_size != before.st_size ||
                 after.st_mtim.tv_sec != before.st_mtim.tv_sec || after.st_mtim.tv_nsec != before.st_mtim.tv_nsec))
        err = CORE_ERR_VERIFY_FAILED;
    if (err) close(*wrapped);
    return err;
}
