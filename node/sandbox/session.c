#include "node/sandbox/session.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { PATH_ROOM = 256, NAME_SIZE = 64 };

// Reads the first word of "/autogroup-N nice M". It is empty for processes that the system started without a session,
// such as a peer in some containers.
static bool read_name(const char *proc, const char *process, char out[NAME_SIZE])
{
    char path[PATH_ROOM];
    snprintf(path, sizeof path, "%s/%s/autogroup", proc, process);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t n = fd >= 0 ? read(fd, out, NAME_SIZE - 1) : -1;
    if (fd >= 0) close(fd);
    out[n > 0 ? n : 0] = 0;
    out[strcspn(out, " ")] = 0;
    return n >= 0;
}

bool session_is_shared(const char *proc)
{
    char name[NAME_SIZE];
    return read_name(proc, "self", name);
}

// False: the system limits the rate of changes.
static bool write_nice(const char *proc, const char *process, int nice)
{
    char path[PATH_ROOM], text[16];
    snprintf(path, sizeof path, "%s/%s/autogroup", proc, process);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    const int size = snprintf(text, sizeof text, "%d", nice);
    const bool again = fd >= 0 && write(fd, text, (size_t)size) < 0 && errno == EAGAIN;
    if (fd >= 0) close(fd);
    return !again;
}

bool session_gives_way(const char *proc, uint32_t process, int nice)
{
    char number[16], own[NAME_SIZE], its[NAME_SIZE];
    snprintf(number, sizeof number, "%u", process);
    if (!read_name(proc, "self", own) || !read_name(proc, number, its)) return true;
    if (strcmp(own, its) == 0) return false;
    return write_nice(proc, number, nice);
}
