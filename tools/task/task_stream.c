#include "tools/task/task_stream.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "node/task/inputs.h"

bool task_stream_head(int to, uint8_t what, uint64_t size, const char *name)
{
    uint8_t head[TASK_STREAM_HEAD];
    struct writer w = writer_over(head, sizeof head);
    write_u8(&w, what);
    write_u64(&w, size);
    write_u32(&w, (uint32_t)strlen(name));
    return !file_write(to, (struct slice){head, w.size}) &&
           !file_write(to, (struct slice){(const uint8_t *)name, strlen(name)});
}

bool task_stream_file(int to, uint8_t what, const char *path, const char *name, uint8_t *buffer)
{
    struct stat st, after;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st)) return false;
    bool good = task_stream_head(to, (uint8_t)(what | (st.st_mode & S_IXUSR ? TASK_STREAM_PROGRAM : 0)),
                                 (uint64_t)st.st_size, name);
    for (uint64_t left = (uint64_t)st.st_size; good && left > 0;) {
        const ssize_t n = read(fd, buffer, left < TASK_STREAM_COPY ? left : TASK_STREAM_COPY);
        good = n > 0 && !file_write(to, (struct slice){buffer, (size_t)n});
        left -= n > 0 ? (uint64_t)n : 0;
    }
    // Where it has changed the stream ends early, and nothing comes of it.
    good = good && !fstat(fd, &after) && after.st_size == st.st_size && after.st_mtim.tv_sec == st.st_mtim.tv_sec &&
           after.st_mtim.tv_nsec == st.st_mtim.tv_nsec;
    close(fd);
    return good;
}

bool task_stream_packed(int to, int fd, const char *name, uint8_t *buffer)
{
    char from[32];
    snprintf(from, sizeof from, "/proc/self/fd/%d", fd);
    return task_stream_file(to, TASK_STREAM_SENT | TASK_STREAM_FOLDER, from, name, buffer);
}
