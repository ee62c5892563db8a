// The runner: process 1 of a reused sandbox, which starts one program after the other (node/sandbox/runner.h). It is a
// small program of its own, built into mycel (build/runner.zig), since a sandbox shows neither mycel nor its libraries.
//
// The programs run as the same user, but can't take its place. Process 1 gets no signal from inside its namespace, the
// filter has no ptrace, and a process that isn't dumpable keeps its memory and descriptors closed in /proc.
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sem.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/sandbox/runner.h"

enum { SHELL_WORDS = 4, COULD_NOT = 126, TEXT_BYTES = 16384 };

// All that a program can change or leave behind, other than files and processes.
struct state {
    struct rlimit limits[RLIM_NLIMITS];  // these three pass on to the next program
    int nice, policy;
    int segments, semaphores;
    long sockets, closing;  // -1: unknown
};

static long number_after(const char *text, const char *word)
{
    const char *at = strstr(text, word);
    long number = 0;
    if (!at) return -1;
    for (at += strlen(word); *at >= '0' && *at <= '9'; at++) number = 10 * number + (*at - '0');
    return number;
}

// The text is valid until the next call. It is empty if the file can't be read.
static const char *read_text(const char *path)
{
    static char text[TEXT_BYTES];
    size_t size = 0;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    for (ssize_t n; fd >= 0 && (n = read(fd, text + size, sizeof text - 1 - size)) > 0;) size += (size_t)n;
    if (fd >= 0) close(fd);
    text[size] = 0;
    return text;
}

// The third column counts each protocol's sockets. The total in "sockstat" won't do: it counts closed ones until the
// kernel has freed them, such as the one with which bubblewrap has just set up the loopback device.
static long count_sockets(void)
{
    const char *line = strchr(read_text("/proc/net/protocols"), '\n');
    long count = line ? 0 : -1;
    for (; line && line[1]; line = strchr(line, '\n')) {
        line++;
        for (int column = 0; column < 2; column++) {
            line += strcspn(line, " ");
            line += strspn(line, " ");
        }
        count += number_after(line, "");
    }
    return count;
}

static void read_state(struct state *s)
{
    struct shm_info memory = {0};
    struct seminfo semaphores = {0};
    memset(s, 0, sizeof *s);
    for (int i = 0; i < RLIM_NLIMITS; i++) (void)getrlimit(i, &s->limits[i]);
    s->nice = getpriority(PRIO_PROCESS, 0);
    s->policy = sched_getscheduler(0);
    // A kernel without System V's calls leaves both zero.
    (void)shmctl(0, SHM_INFO, (struct shmid_ds *)(void *)&memory);
    (void)semctl(0, 0, SEM_INFO, &semaphores);
    s->segments = memory.used_ids;
    s->semaphores = semaphores.semusz;
    s->sockets = count_sockets();
    s->closing =
        number_after(read_text("/proc/net/sockstat"), " tw ");  // such a connection keeps its port for a minute
}

// False: the peer has closed the socket.
static bool receive(char *bytes, const char **words, int output[2])
{
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(2 * sizeof(int))];
    } control;
    uint32_t size = 0, count = 0;
    struct iovec piece = {&size, sizeof size};
    struct msghdr m = {.msg_iov = &piece, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    if (recvmsg(RUNNER_FD, &m, MSG_WAITALL | MSG_CMSG_CLOEXEC) != sizeof size) return false;
    const struct cmsghdr *head = CMSG_FIRSTHDR(&m);
    if (!head || head->cmsg_len != CMSG_LEN(2 * sizeof(int)) || !size || size > RUNNER_WORDS_BYTES) return false;
    memcpy(output, CMSG_DATA(head), 2 * sizeof(int));
    if (recv(RUNNER_FD, bytes, size, MSG_WAITALL) != (ssize_t)size || bytes[size - 1]) return false;
    for (uint32_t at = 0; at < size && count < RUNNER_WORDS_MAX; at += (uint32_t)strlen(bytes + at) + 1)
        words[count++] = bytes + at;
    words[count] = NULL;
    return true;
}

// `shell`: the words of a shell, and then the program's.
static pid_t start(const char **shell, const int output[2])
{
    char *const *words = (char *const *)(uintptr_t)shell;
    const pid_t pid = vfork();  // NOLINT(clang-analyzer-security.insecureAPI.vfork): fork takes twice as long
    if (pid) return pid;
    // NOLINTBEGIN(clang-analyzer-unix.Vfork): it changes only its own descriptors
    if (dup2(output[0], STDOUT_FILENO) < 0 || dup2(output[1], STDERR_FILENO) < 0) _exit(COULD_NOT);
    // NOLINTEND(clang-analyzer-unix.Vfork)
    execvp(words[SHELL_WORDS], words + SHELL_WORDS);
    execv(words[0], words);  // it says why, as in any other sandbox
    _exit(COULD_NOT);
}

// Waits for the program, and then kills and waits for all that it has left.
static struct runner_end finish(pid_t program)
{
    struct runner_end end = {.code = COULD_NOT};
    for (;;) {
        struct rusage usage;
        int status;
        const pid_t pid = wait4(-1, &status, __WALL, &usage);
        if (pid < 0 && errno != EINTR) return end;
        if (pid < 0) continue;
        if (usage.ru_maxrss > end.memory_kib) end.memory_kib = (uint32_t)usage.ru_maxrss;
        if (pid != program) continue;
        end.code = (uint32_t)(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
        program = 0;
        kill(-1, SIGKILL);
    }
}

int main(int count, char **arguments)
{
    if (count && strcmp(arguments[0], RUNNER_PATH) != 0) return watchdog_run(arguments);
    static char bytes[RUNNER_WORDS_BYTES];
    static const char *words[SHELL_WORDS + RUNNER_WORDS_MAX + 1] = {"/bin/sh", "-c", "exec \"$@\"", "mycel"};
    struct runner_end end = {.is_clean = 1};
    struct state first, now;
    int output[2];
    // Anywhere else, kill(-1) would reach the user's own processes.
    if (getpid() != 1 || prctl(PR_SET_DUMPABLE, 0) || fcntl(RUNNER_FD, F_SETFD, FD_CLOEXEC)) return COULD_NOT;
    read_state(&first);
    while (send(RUNNER_FD, &end, sizeof end, MSG_NOSIGNAL) == sizeof end &&
           receive(bytes, words + SHELL_WORDS, output)) {
        const pid_t program = start(words, output);
        close(output[0]);
        close(output[1]);
        end = finish(program);
        read_state(&now);
        end.is_clean = now.sockets >= 0 && memcmp(&first, &now, sizeof now) == 0;
    }
    return 0;
}
