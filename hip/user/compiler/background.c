#include "hip/user/compiler/background.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/file.h"
#include "hip/user/compiler/toolchain.h"
#include "hip/user/formats/cache.h"

enum { RETRY_MS = 200 };

// ---- places and marks ----

// -1: another process has it.
static int take_place(const struct kernel_request *r)
{
    cpu_set_t cores;
    const uint32_t count = sched_getaffinity(0, sizeof cores, &cores) ? 1 : (uint32_t)CPU_COUNT(&cores);
    const struct core_hash source = hash_bytes(r->source.data, r->source.size);
    struct reader number = reader_over(source.bytes, sizeof source.bytes);
    const uint32_t place = read_u32(&number) % count;
    return kernel_cache_take_turn((struct slice){(const uint8_t *)&place, sizeof place}, false);
}

static bool put_mark(const uint8_t key[CORE_HASH_SIZE], uint8_t has_begun)
{
    const struct core_hash mark = hash_bytes(key, CORE_HASH_SIZE);
    return kernel_cache_put(&mark, (struct slice){&has_begun, sizeof has_begun});
}

static bool is_marked_as_begun(const uint8_t key[CORE_HASH_SIZE])
{
    const struct core_hash mark = hash_bytes(key, CORE_HASH_SIZE);
    struct slice bytes = {0};
    const bool has_begun = kernel_cache_get(&mark, &bytes) && bytes.data[0];
    free((void *)(uintptr_t)bytes.data);
    return has_begun;
}

bool kernel_background_may_deliver(const struct kernel_request *r, const struct core_hash *key)
{
    if (!is_marked_as_begun(key->bytes)) return put_mark(key->bytes, false);
    const int place = take_place(r);
    if (place >= 0) close(place);
    return place < 0;  // invariant 2
}

// ---- the process ----

static void cancel_compiling(int number)
{
    (void)number;
    toolchain_cancel();
}

// Nobody who reads the caller's output, or waits for its locks, may have to wait for this process.
static bool leave_caller(void)
{
    const int none = open("/dev/null", O_RDWR);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (dup2(none, fd) < 0) return false;
    file_close_range(STDERR_FILENO + 1, ~0u);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
    return setsid() >= 0;
}

static bool compile_final_images(struct kernel_request r, pid_t program)
{
    const struct sigaction cancel = {.sa_handler = cancel_compiling, .sa_flags = SA_RESTART};
    kernel_cache_create_no_folder();
    while (take_place(&r) < 0) {
        if (kill(program, 0)) return false;  // invariant 1
        (void)poll(NULL, 0, RETRY_MS);
    }
    for (size_t at = 0; at < r.interim_note_size; at += KERNEL_INTERIM_ENTRY)
        (void)put_mark(r.interim_note + at + 1, true);
    r.targets &= kernel_targets_of(KERNEL_CPU);
    r.takes_interim = r.traced_too = false;
    r.dependencies = NULL;
    return !sigaction(SIGTERM, &cancel, NULL) && !sigaction(SIGHUP, &cancel, NULL) && !kernel_compile(&r);
}

void kernel_background_begin(const struct kernel_request *r, pid_t program)
{
    if (!r->interim_note_size) return;
    const pid_t child = fork();
    if (!child) _exit(leave_caller() && fork() == 0 && !compile_final_images(*r, program));
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR) continue;
}
