// The watchdog (node/sandbox/lease.h): the parent of bubblewrap, or of an unconfined program. It shares the runner's
// small program, since a mere fork of the peer would keep a copy of the peer's memory.
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/sandbox/runner.h"

enum { COULD_NOT = 125 };

// The program leads a process group, so that one signal reaches most of an unconfined one's processes.
static pid_t start(char *const *words, const sigset_t *blocked)
{
    const pid_t watchdog = getpid(), pid = fork();
    if (pid) return pid;
    close(WATCHDOG_TIMER_FD);
    sigprocmask(SIG_UNBLOCK, blocked, NULL);
    if (!setpgid(0, 0) && !prctl(PR_SET_PDEATHSIG, SIGKILL) && getppid() == watchdog) execv(words[0], words);
    _exit(COULD_NOT);
}

// Reaps orphans. The program stays a zombie, so that no other process gets its number.
static bool has_ended(pid_t program)
{
    for (;;) {
        siginfo_t child = {0};
        if (waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) || child.si_pid == program) return true;
        if (!child.si_pid) return false;
        waitpid(child.si_pid, NULL, 0);
    }
}

// False: there are none, or the kernel doesn't list them.
static bool kill_children(void)
{
    FILE *list = fopen("/proc/thread-self/children", "re");
    bool any = false;
    for (int child; list && fscanf(list, "%d", &child) == 1;) any |= kill(child, SIGKILL) == 0;
    if (list) fclose(list);
    return any;
}

// Returns the program's exit status. The children of each killed process become this one's, and are next.
static int kill_all(pid_t program)
{
    int status = 0;
    kill(program, SIGKILL);
    kill(-program, SIGKILL);
    waitpid(program, &status, 0);
    while (kill_children()) wait(NULL);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static int report_expiry(void)
{
    sigset_t others;
    sigfillset(&others);
    sigdelset(&others, WATCHDOG_EXPIRED);
    signal(WATCHDOG_EXPIRED, SIG_DFL);
    sigprocmask(SIG_SETMASK, &others, NULL);
    raise(WATCHDOG_EXPIRED);
    return COULD_NOT;
}

int watchdog_run(char *const *words)
{
    const pid_t peer = getppid();
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    (void)setpgid(0, 0);  // a signal to the peer's group mustn't stop it; a session's leader has its own already
    (void)prctl(PR_SET_NAME, WATCHDOG_NAME);
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) || prctl(PR_SET_PDEATHSIG, SIGHUP)) return COULD_NOT;
    struct pollfd events[] = {{.fd = WATCHDOG_TIMER_FD, .events = POLLIN}, {.events = POLLIN}};
    struct pollfd *timer = &events[0], *signals = &events[1];
    if (poll(timer, 1, 0)) return report_expiry();
    const pid_t program = start(words, &all);
    if (program < 0) return COULD_NOT;
    for (int fd = 0; fd < WATCHDOG_TIMER_FD; fd++) close(fd);
    signals->fd = signalfd(-1, &all, SFD_NONBLOCK);
    while (signals->fd >= 0 && !timer->revents && getppid() == peer && !has_ended(program)) {
        struct signalfd_siginfo taken;
        if (poll(events, 2, -1) < 0 && errno != EINTR) break;
        (void)!read(signals->fd, &taken, sizeof taken);
    }
    const int code = kill_all(program);
    return timer->revents ? report_expiry() : code;
}
