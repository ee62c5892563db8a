// Names for open files: at their path, or in the job's folder of unpublished files.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "core/file.h"
#include "core/path.h"
#include "folder/server/state.h"

bool folder_files_are_equal(struct folder_server *s, int a, int b)
{
    const size_t half = sizeof s->data / 2;
    struct stat of_a, of_b;
    if (fstat(a, &of_a) || fstat(b, &of_b) || of_a.st_size != of_b.st_size) return false;
    for (uint64_t at = 0; at < (uint64_t)of_a.st_size; at += half) {
        const size_t size = MIN(half, (uint64_t)of_a.st_size - at);
        if (file_read_at(a, s->data, size, at) || file_read_at(b, s->data + half, size, at)) return false;
        if (memcmp(s->data, s->data + half, size) != 0) return false;
    }
    return true;
}

int folder_file_copy(int from, int to)
{
    struct stat st;
    if (fstat(from, &st) || ftruncate(to, 0)) return errno;
    for (off_t at = 0; at < st.st_size;) {
        const ssize_t n = sendfile(to, from, &at, (size_t)(st.st_size - at));
        if (n <= 0) return n ? errno : EIO;
    }
    // Another user's file keeps its own.
    (void)fchmod(to, st.st_mode & ACCESSPERMS);
    (void)futimens(to, (struct timespec[]){st.st_atim, st.st_mtim});
    return 0;
}

static int copy_to_name(int from, int folder, const char *name)
{
    const int to = openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (to < 0) return errno;
    const int error = folder_file_copy(from, to);
    return close(to) ? errno : error;
}

int folder_file_place(int fd, int folder, const char *name)
{
    char source[32], passing[64];
    snprintf(source, sizeof source, "/proc/self/fd/%d", fd);
    if (linkat(AT_FDCWD, source, folder, name, AT_SYMLINK_FOLLOW) == 0) return 0;
    snprintf(passing, sizeof passing, PASSING_PREFIX "%ld-%lld", (long)getpid(), (long long)folder_disk_time_ns());
    int error = 0;
    if (linkat(AT_FDCWD, source, folder, passing, AT_SYMLINK_FOLLOW)) error = copy_to_name(fd, folder, passing);
    if (!error && renameat(folder, passing, folder, name)) error = errno;
    (void)unlinkat(folder, passing, 0);
    return error;
}

// Hosts may write there, too, so it follows no link.
static int place_below(const struct folder_server_options *o, const char *path, int fd)
{
    char name[NAME_MAX + 1];
    int folder = open(o->base, O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (const char *slash; folder >= 0 && (slash = strchr(path, '/')); path = slash + 1) {
        snprintf(name, sizeof name, "%.*s", (int)(slash - path), path);
        const bool is_there = mkdirat(folder, name, ACCESSPERMS & ~o->kept_umask) == 0 || errno == EEXIST;
        const int inner = is_there ? openat(folder, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
        close(folder);
        folder = inner;
    }
    if (folder < 0) return errno;
    const int error = folder_file_place(fd, folder, path);
    close(folder);
    return error;
}

void folder_file_keep(struct folder_server *s, const struct folder_host *host, enum folder_notice why, const char *path,
                      int fd)
{
    char kept[2 * PATH_MAX];
    const struct folder_server_options *o = &s->options;
    struct folder_entry own;
    const bool is_below_base = o->base[1] && path_is_within(path, o->base);
    snprintf(kept, sizeof kept, "%s/%s%s", o->kept, host->name, is_below_base ? path + strlen(o->base) : path);
    int error = folder_entry_stat(fd, "", &own);
    if (s->kept_files == FOLDER_KEPT_FILES || own.size > FOLDER_KEPT_BYTES - s->kept_bytes) error = EFBIG;
    if (!error) error = place_below(o, kept, fd);
    if (!error) {
        s->kept_files++;
        s->kept_bytes += own.size;
    }
    o->notify(o->context, why, (uint32_t)host->number, path, error ? NULL : kept, error);
}
