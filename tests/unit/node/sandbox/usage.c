// What real processes hold, those below them and those whose parent has ended among them.
#include "node/sandbox/usage.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "unit_test.h"

enum { MIB = 1 << 20, HELD = 48 * MIB };

// Says so once it holds them, and stays until it is killed.
static void hold(int says)
{
    void *bytes = mmap(NULL, HELD, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (bytes == MAP_FAILED) _exit(1);
    memset(bytes, 1, HELD);
    const pid_t self = getpid();
    if (write(says, &self, sizeof self) != sizeof self) _exit(1);
    for (;;) pause();
}

// One that holds memory, with two below it: a child, and one whose own parent has ended.
static pid_t family(pid_t members[3])
{
    int says[2];
    assert_int_equal(pipe(says), 0);
    const pid_t root = fork();
    assert_true(root >= 0);
    if (!root) {
        if (prctl(PR_SET_CHILD_SUBREAPER, 1)) _exit(1);  // as a namespace's first process is
        if (!fork()) hold(says[1]);
        const pid_t between = fork();
        if (!between) {
            if (!fork()) hold(says[1]);
            _exit(0);
        }
        if (waitpid(between, NULL, 0) != between) _exit(1);
        hold(says[1]);
    }
    for (int i = 0; i < 3; i++) assert_int_equal(read(says[0], &members[i], sizeof *members), sizeof *members);
    close(says[0]);
    close(says[1]);
    return root;
}

static void all_below_count(void **state)
{
    pid_t members[3];
    const pid_t root = family(members);
    const uint64_t all = usage_memory(root);
    uint64_t below = 0;
    for (int i = 0; i < 3; i++) {
        if (members[i] == root) continue;
        below += usage_memory(members[i]);
        kill(members[i], SIGKILL);
    }
    // A sanitizer's memory counts, too, in each of them about as much.
    assert_true(below >= 2 * (uint64_t)HELD && all >= below + HELD && all < below + below / 2 + HELD / 2);
    kill(root, SIGKILL);
    waitpid(root, NULL, 0);
    assert_int_equal(usage_memory(root), 0);
}

// Each of a long line of processes is the parent of the next, and ends at once by the signal.
static void a_signal_reaches_the_children_of_who_ends_by_it(void **state)
{
    enum { LINE = 100, GUARD_MS = 240000 };
    int says[2];
    char byte = 0;
    assert_int_equal(pipe(says), 0);
    const pid_t root = fork();
    assert_true(root >= 0);
    if (!root) {
        if (setpgid(0, 0)) _exit(1);
        int depth = 0;
        while (depth < LINE && !fork()) depth++;
        if (depth == LINE && write(says[1], &byte, 1) != 1) _exit(1);
        for (;;) pause();
    }
    close(says[1]);
    assert_int_equal(read(says[0], &byte, 1), 1);
    (void)usage_signal_below(root, true, SIGTERM);
    const int all_ended = poll(&(struct pollfd){.fd = says[0]}, 1, GUARD_MS);
    kill(-root, SIGKILL);
    waitpid(root, NULL, 0);
    close(says[0]);
    assert_int_equal(all_ended, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_below_count),
                                       cmocka_unit_test(a_signal_reaches_the_children_of_who_ends_by_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
