#include "node/open_files.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/resource.h>

uint64_t open_files_limit(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) || limit.rlim_cur > INT_MAX ? INT_MAX : limit.rlim_cur;
}

// A new descriptor gets the lowest free number, so free ones are found soonest from the top.
bool open_files_are_short(void)
{
    int spare = 0;
    for (int fd = (int)open_files_limit(); fd-- > 0 && spare < OPEN_FILES_SPARE;) spare += fcntl(fd, F_GETFD) < 0;
    return spare < OPEN_FILES_SPARE;
}
