// Definitions that the program has only under the sanitizers. A kernel's launcher is the program,
// too, and must start in the sandbox.
#include <stddef.h>
#include <sys/resource.h>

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
