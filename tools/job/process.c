#include "tools/job/process.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/job/machine.h"

static const int ending_signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGXCPU, SIGPWR};
static const int other_signals[] = {SIGURG, SIGTSTP, SIGCONT, SIGCHLD, SIGWINCH};

static sigset_t callers_mask;
static struct rlimit callers_files;
static int signals = -1, front = -1;  // A byte to the front ends it.

static bool catch_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof ending_signals / sizeof *ending_signals; i++) sigaddset(&set, ending_signals[i]);
    for (size_t i = 0; i < sizeof other_signals / sizeof *other_signals; i++) sigaddset(&set, other_signals[i]);
    signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
    sigaddset(&set, SIGPIPE);
    sigaddset(&set, SIGXFSZ);
    signal(SIGCHLD, SIG_DFL);
    return signals >= 0 && sigprocmask(SIG_BLOCK, &set, &callers_mask) == 0;
}

int job_process_next_signal(void)
{
    struct signalfd_siginfo info;
    return read(signals, &info, sizeof info) == sizeof info ? (int)info.ssi_signo : 0;
}

bool job_process_is_ended_by(int number)
{
    struct sigaction action;
    if (sigaction(number, NULL, &action) || action.sa_handler == SIG_IGN) return false;
    for (size_t i = 0; i < sizeof ending_signals / sizeof *ending_signals; i++)
        if (ending_signals[i] == number) return true;
    return false;
}

pid_t job_process_fork(void)
{
    const pid_t parent = getpid(), pid = fork();
    if (pid) return pid;
    check(setsid() > 0);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent) _exit(1);
    return 0;
}

void job_process_restore(void)
{
    (void)setfsuid(geteuid());  // after job_records_act_as_owner
    (void)setfsgid(getegid());
    (void)setrlimit(RLIMIT_NOFILE, &callers_files);
    sigprocmask(SIG_SETMASK, &callers_mask, NULL);
}

_Noreturn void job_process_end_alike(int ending)
{
    sigset_t set;
    if (WIFEXITED(ending)) _exit(WEXITSTATUS(ending));
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    signal(WTERMSIG(ending), SIG_DFL);
    sigemptyset(&set);
    sigaddset(&set, WTERMSIG(ending));
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    (void)raise(WTERMSIG(ending));
    _exit(JOB_SIGNALLED + WTERMSIG(ending));
}

static _Noreturn void be_front(pid_t supervisor, int line)
{
    struct pollfd waits[] = {{.fd = line, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
    int ending = 0;
    char byte;
    while (poll(waits, 2, -1) < 0 || !waits[0].revents) {
        const int number = job_process_next_signal();
        if (number && number != SIGCHLD) (void)kill(supervisor, number);
        if (number == SIGTSTP) (void)raise(SIGSTOP);
    }
    if (read(line, &byte, 1) == 1) _exit(0);
    check(waitpid(supervisor, &ending, 0) == supervisor);
    job_process_end_alike(ending);
}

// Each running job of a sweep takes a dozen descriptors.
static void raise_file_limit(void)
{
    check(getrlimit(RLIMIT_NOFILE, &callers_files) == 0);
    (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){callers_files.rlim_max, callers_files.rlim_max});
}

int job_process_begin(bool has_front)
{
    int ends[2];
    raise_file_limit();
    if (!catch_signals()) return -1;
    if (!has_front) return signals;
    const pid_t pid = pipe2(ends, O_CLOEXEC) ? -1 : job_process_fork();
    if (pid < 0) return -1;
    close(ends[pid ? 1 : 0]);
    if (pid) be_front(pid, ends[0]);
    front = ends[1];
    return signals;
}

bool job_process_leave_front(void)
{
    if (front < 0) return false;
    (void)prctl(PR_SET_PDEATHSIG, 0);
    (void)!write(front, "", 1);
    close(front);
    front = -1;
    return true;
}
