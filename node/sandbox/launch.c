#include "node/sandbox/launch.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

int launch_make_file(const char *folder, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
}

uint64_t launch_now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

// Bubblewrap's end of its report pipe can read, too. Otherwise its first report would kill it if the peer has died, and
// its child would wait for it forever.
bool launch_open_report(int ends[2])
{
    char path[32];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK)) return false;
    snprintf(path, sizeof path, "/proc/self/fd/%d", ends[1]);
    const int both = open(path, O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (both < 0) return true;
    close(ends[1]);
    ends[1] = both;
    return true;
}

bool launch_read_report(struct launch *t, const char *key, uint32_t *number)
{
    for (ssize_t n; t->used + 1 < sizeof t->text;) {
        n = read(t->fd, t->text + t->used, sizeof t->text - 1 - t->used);
        if (n < 0 && errno == EINTR) continue;
        if (n <= 0) break;
        t->used += (size_t)n;
    }
    t->text[t->used] = 0;
    const char *found = strstr(t->text, key);
    if (!found || !(found = strchr(found, ':'))) return false;
    *number = (uint32_t)strtoul(found + 1, NULL, 10);
    return true;
}
