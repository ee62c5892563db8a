#include "client/gpu_note.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { EXIT_PATIENCE_MS = 1000 };

static _Atomic pid_t owner;
static _Atomic int own_end = -1;

__attribute__((destructor)) static void await_note(void)
{
    if (own_end >= 0 && owner == getpid()) (void)poll(&(struct pollfd){own_end, POLLIN, 0}, 1, EXIT_PATIENCE_MS);
}

void gpu_note_start(const char *program)
{
    char noun[] = "kernel", verb[] = "note";
    char *const words[] = {(char *)(uintptr_t)program, noun, verb, NULL};
    posix_spawn_file_actions_t actions;
    int ends[2];
    pid_t pid = 0;
    if (!atomic_compare_exchange_strong(&owner, &pid, getpid())) return;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends)) return;
    if (!posix_spawn_file_actions_init(&actions)) {
        const int failed = posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO) ||
                           posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, GPU_NOTE_FD) ||
                           posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0) ||
                           posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO) ||
                           posix_spawnp(&pid, program, &actions, NULL, words, environ);
        while (!failed && waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;  // it forks, and ends at once
        posix_spawn_file_actions_destroy(&actions);
    }
    close(ends[1]);
    own_end = ends[0];
}
