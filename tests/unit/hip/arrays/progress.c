// The line of progress, on a pseudo-terminal. Its thread draws while the test notes more, which TSan watches.
#include "hip/arrays/queue/progress.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "kernel.h"
#include "unit_test.h"

enum { POLL_MS = 10, POLLS_MOST = 6000 };

static void a_long_launch_shows_one_line_of_plain_text_and_erases_it(void **state)
{
    char screen[4096] = "";
    size_t size = 0;
    const int terminal = posix_openpt(O_RDWR | O_NOCTTY), kept = dup(STDERR_FILENO);
    assert_true(terminal >= 0 && !grantpt(terminal) && !unlockpt(terminal));
    const int side = open(ptsname(terminal), O_RDWR | O_NOCTTY);
    const struct array_operation op = {.serial = 1, .blocks = 4, .code = make_code(PROVEN)};
    setenv("TERM", "xterm", 1);
    dup2(side, STDERR_FILENO);
    struct progress *p = progress_open(NULL);
    for (int k = 0; k < POLLS_MOST && !strstr(screen, "gpu\r"); k++) {
        progress_note(p, &op, "an\033[2Jna gpu", 0.25, 9e10);
        if (poll(&(struct pollfd){.fd = terminal, .events = POLLIN}, 1, POLL_MS) > 0)
            size += (size_t)read(terminal, screen + size, sizeof screen - 1 - size);
    }
    progress_end(p);
    progress_close(p);
    dup2(kept, STDERR_FILENO);
    close(side);
    for (ssize_t n; (n = read(terminal, screen + size, sizeof screen - 1 - size)) > 0;) size += (size_t)n;
    assert_non_null(strstr(screen, "mycel: k 25 %, 90 s left, on an?[2Jna gpu\r"));
    assert_null(strchr(screen, '\n'));
    assert_string_equal(screen + size - strlen("\r\033[K"), "\r\033[K");
    array_code_release(op.code);
    close(terminal);
    close(kept);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_long_launch_shows_one_line_of_plain_text_and_erases_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
