#include "node/sandbox/lease.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "node/sandbox/runner.h"

int lease_timer_open(void)
{
    const int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    if (timer >= 0) lease_timer_set(timer, 0);
    return timer;
}

void lease_timer_set(int timer, uint64_t until_ms)
{
    const uint64_t ms = until_ms + LEASE_GRACE_MS;
    const struct itimerspec expiry = {.it_value = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000}};
    check(ms > until_ms);
    check(timerfd_settime(timer, TFD_TIMER_ABSTIME, &expiry, NULL) == 0);
}

int lease_watchdog_open(void)
{
    enum { EXECUTABLE = 0x10 };  // MFD_EXEC, which Linux knows since 6.3
    int fd = memfd_create(WATCHDOG_NAME, MFD_CLOEXEC | EXECUTABLE);
    if (fd < 0 && errno == EINVAL) fd = memfd_create(WATCHDOG_NAME, MFD_CLOEXEC);
    if (fd < 0 || !file_write(fd, (struct slice){runner_image, runner_image_size})) return fd;
    close(fd);
    return -1;
}
