// Definitions that the program has only under the sanitizers. A kernel's launcher is the program,
// too, and must start in the sandbox.
#include <dlfcn.h>
#include <stddef.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tsan_start.h"

const char version_commit[] = "";

// The sandbox clears the environment, and forbids the ptrace that LeakSanitizer needs. tests/sanitized_peers.py turns
// it on for all other processes.
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_leaks=0";
}

// Without control groups the sandbox limits memory by RLIMIT_DATA, which counts a sanitizer's terabytes of shadow.
// ThreadSanitizer calls it before it has started.
__attribute__((disable_sanitizer_instrumentation)) int setrlimit(__rlimit_resource_t resource,
                                                                 const struct rlimit *limit)
{
    return resource == RLIMIT_DATA ? 0 : prlimit(0, resource, limit, NULL);
}

#if __has_feature(thread_sanitizer)
// At its start, ThreadSanitizer makes a file in /tmp. In a job's sandbox that would wait for ever, since only the
// started supervisor answers lookups there (node/job/mount_supervisor.c). So that starts again, with another folder.
// The supervisor also forks beside that one thread, and its child starts threads, which needs an option.
__attribute__((disable_sanitizer_instrumentation)) void tsan_prepare(char **words, char **variables)
{
    enum { SANDBOX_PROGRAM_PID = 2, VARIABLES_MAX = 1024 };
    static char folder[] = "TEST_TMPDIR=/dev/null", options[] = "TSAN_OPTIONS=die_after_fork=0", *all[VARIABLES_MAX];
    size_t same = 0;
    while (variables[0] && folder[same] && variables[0][same] == folder[same]) same++;
    if (!folder[same] || syscall(SYS_getpid) != SANDBOX_PROGRAM_PID) return;
    all[0] = folder;
    all[1] = options;
    for (size_t i = 0; variables[i] && i + 3 < VARIABLES_MAX; i++) all[i + 2] = variables[i];
    syscall(SYS_execve, words[0], words, all);
}

typedef int box_opener(unsigned char *plain, const unsigned char *box, unsigned long long size,
                       const unsigned char *nonce, const unsigned char *key);
box_opener crypto_box_open_easy_afternm;

// libzmq decrypts CURVE's messages by this function. Neither library is instrumented, so the stack of a false race in
// it ends in libsodium. This instrumented wrapper adds its caller to that stack. The suppression of libzmq then
// applies without a symbolizer, and races in our own calls of libsodium are still reported.
int crypto_box_open_easy_afternm(unsigned char *plain, const unsigned char *box, unsigned long long size,
                                 const unsigned char *nonce, const unsigned char *key)
{
    static _Thread_local box_opener *open_box;
    if (!open_box) open_box = (box_opener *)dlsym(RTLD_NEXT, __func__);
    return open_box(plain, box, size, nonce, key);
}
#endif
