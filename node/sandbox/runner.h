// Protocol between a peer (reused.c) and the runner, the first process of a reused sandbox (runner/main.c). Both run on
// one machine, so numbers have its byte order. The socket is a stream.
//
//   runner   a runner_end, all zero but `is_clean`: it is ready
//   peer     u32 size, with the descriptors for stdout and stderr | the program's words, each ended by a zero byte
//   runner   a runner_end, once no other process of the sandbox is left; then the peer again
#ifndef NODE_SANDBOX_RUNNER_H
#define NODE_SANDBOX_RUNNER_H

#include <signal.h>
#include <stdint.h>

#define RUNNER_PATH "/mycel-runner"  // inside the sandbox

enum { RUNNER_FD = 5, RUNNER_WORDS_BYTES = 128 * 1024, RUNNER_WORDS_MAX = 1024 };

struct runner_end {
    uint32_t code;  // exit status; from 128 on: the signal that ended it
    uint32_t memory_kib;
    uint32_t is_clean;  // 1: the program has left nothing in the kernel that the next one could notice
};

extern const uint8_t runner_image[];  // build/runner.zig
extern const uint64_t runner_image_size;

// Started under any other name than RUNNER_PATH, the same program is a watchdog (lease.h), and its words are a command
// to run. That gets the descriptors below the timer's. The watchdog exits with its status, or by WATCHDOG_EXPIRED.
#define WATCHDOG_NAME "lease-watchdog"
enum { WATCHDOG_TIMER_FD = 12, WATCHDOG_EXPIRED = SIGALRM };
int watchdog_run(char *const *words);

#endif
