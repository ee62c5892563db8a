// First launches on a terminal, with a compiler that fails: the threads that compile, and those that write notes.
#include "unit_test.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hip/user/device/host_calls.h"
#include "hip/user/passes/unit.h"

enum { KERNELS = 3, PATIENCE_MS = 60000 };

static const char *const names[KERNELS] = {"first", "second", "third"};

static void write_text(struct writer *w, const char *text)
{
    write_slice(w, (struct slice){(const uint8_t *)text, strlen(text) + 1});
}

// The kernels have no arguments, and their names are their handles.
static void register_kernels(void)
{
    static uint8_t bytes[512];
    struct writer w = writer_over(bytes + 8, sizeof bytes - 8), head = writer_over(bytes, 8);
    write_text(&w, "");
    write_text(&w, "");
    write_u64(&w, 0);  // arrays and variables
    write_u32(&w, KERNELS);
    for (int k = 0; k < KERNELS; k++) {
        for (int text = 0; text < 3; text++) write_text(&w, names[k]);
        write_bytes(&w, (uint8_t[13]){0}, 13);
    }
    write_u32(&head, UNIT_MAGIC);
    write_u32(&head, (uint32_t)w.size);
    void *unit = mycel_host_register(bytes);
    for (int k = 0; k < KERNELS; k++) mycel_host_register_kernel(unit, names[k], names[k]);
}

// It checks no error, and leaves the launches to the exit.
static void run_program(const char *terminal, const char *compiler)
{
    const struct mycel_host_shape shape = {.grid = {1, 1, 1}, .block = {32, 1, 1}};
    if (dup2(open(terminal, O_WRONLY | O_NOCTTY), STDERR_FILENO) < 0) _exit(2);
    if (setenv("MYCEL_PROGRAM", compiler, 1) || setenv("MYCEL_ON", "cpu", 1)) _exit(2);
    register_kernels();
    for (int k = 0; k < KERNELS; k++) (void)mycel_host_launch(names[k], &shape, NULL);
    exit(0);
}

static void read_until(int terminal, char *said, size_t room, const char *words)
{
    for (size_t used = strlen(said); !strstr(said, words);) {
        const bool has_more = poll(&(struct pollfd){terminal, POLLIN, 0}, 1, PATIENCE_MS) == 1;
        const ssize_t size = has_more ? read(terminal, said + used, room - used - 1) : 0;
        if (size <= 0) fail_msg("the terminal lacks '%s' in: %s", words, said);
        used += (size_t)size;
    }
}

static void a_slow_compiler_is_named_and_its_failure_counts(void **state)
{
    char compiler[] = "/tmp/mycel-held-XXXXXX", said[1 << 14] = "";
    const int terminal = posix_openpt(O_RDWR | O_NOCTTY), script = mkstemp(compiler);
    int status;
    (void)state;
    assert_true(terminal >= 0 && !grantpt(terminal) && !unlockpt(terminal) && script >= 0);
    dprintf(script, "#!/bin/sh\nwhile [ -e \"$0\" ]; do sleep 0.02; done\n");
    assert_true(!fchmod(script, 0700) && !close(script));
    fflush(NULL);
    const pid_t program = fork();
    if (!program) run_program(ptsname(terminal), compiler);
    read_until(terminal, said, sizeof said, "mycel: compiling kernel ");
    unlink(compiler);
    read_until(terminal, said, sizeof said, "kernel first can't be compiled");
    assert_int_equal(waitpid(program, &status, 0), program);
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 1);
    assert_null(strstr(said, "Sanitizer"));
    close(terminal);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_slow_compiler_is_named_and_its_failure_counts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
