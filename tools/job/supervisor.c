#include "tools/job/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/cli/client.h"
#include "tools/job/logout.h"
#include "tools/job/recorder.h"

#define VARIABLE_PREFIX "MYCEL_JOB_"

enum {
    STREAMS = 2,
    READ_BYTES = 1 << 16,
    LAST_READS = 256,  // after the command's end. A rank's daemon may keep a stream open, and go on writing.
    SIGNALLED = 128,
};

struct stream {
    int from;  // -1: it has ended, or shares the other stream
    int to;    // the user's; -1: nobody reads it any more
    bool is_terminal;
};

struct supervisor {
    struct recorder *recorder;
    struct stream streams[STREAMS];
    struct control_client notes;
    int front;        // A byte here ends the front. -1: there is none.
    int write_error;  // of the user's file
    bool has_signalled;
};

// ---- signals ----

static volatile sig_atomic_t child;  // 0: it has ended
static volatile sig_atomic_t is_resized;

// This is a handler, since the process may be waiting for a reader of its output.
static void pass_signal(int number)
{
    const int saved = errno;
    if (child) (void)kill(child, number == SIGTSTP ? SIGSTOP : number);
    if (number == SIGTSTP) (void)raise(SIGSTOP);
    errno = saved;
}

static void wake_up(int number)
{
    if (number == SIGWINCH) is_resized = true;
}

static void catch_signals(void)
{
    static const int passed[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2,
                                 SIGALRM, SIGXCPU, SIGURG,  SIGPWR,  SIGTSTP, SIGCONT};
    const struct sigaction pass = {.sa_handler = pass_signal, .sa_flags = SA_RESTART};
    const struct sigaction wake = {.sa_handler = wake_up, .sa_flags = SA_RESTART};
    for (size_t i = 0; i < sizeof passed / sizeof *passed; i++) sigaction(passed[i], &pass, NULL);
    sigaction(SIGCHLD, &wake, NULL);
    sigaction(SIGWINCH, &wake, NULL);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
}

// As fork. The child ignores the signals that this process has ignored so far, as under nohup.
static pid_t fork_child(void)
{
    sigset_t all, before;
    const pid_t parent = getpid();
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    signal(SIGCHLD, SIG_DFL);
    const pid_t pid = fork();
    if (pid > 0) {
        child = pid;
        catch_signals();
    } else if (pid == 0) {
        check(setsid() > 0);
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent) _exit(1);
    }
    sigprocmask(SIG_SETMASK, &before, NULL);
    return pid;
}

// `ending` is the status that waitpid has given for the child.
static _Noreturn void end_alike(int ending)
{
    if (WIFEXITED(ending)) _exit(WEXITSTATUS(ending));
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    signal(WTERMSIG(ending), SIG_DFL);
    (void)raise(WTERMSIG(ending));
    _exit(SIGNALLED + WTERMSIG(ending));
}

// ---- output ----

static void copy_window_size(const struct stream *s)
{
    struct winsize size;
    if (s->is_terminal && ioctl(s->to, TIOCGWINSZ, &size) == 0) (void)ioctl(s->from, TIOCSWINSZ, &size);
}

// Returns the command's end, or -1. The user's terminal translates newlines, so this one doesn't.
static int open_terminal(struct stream *s)
{
    struct termios modes;
    if (tcgetattr(s->to, &modes) || (s->from = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC)) < 0) return -1;
    const char *path = unlockpt(s->from) ? NULL : ptsname(s->from);
    const int end = path ? open(path, O_RDWR | O_NOCTTY | O_CLOEXEC) : -1;
    if (end < 0) {
        close(s->from);
        return -1;
    }
    modes.c_oflag &= ~(tcflag_t)OPOST;
    (void)tcsetattr(end, TCSANOW, &modes);
    s->is_terminal = true;
    copy_window_size(s);
    return end;
}

// Returns the command's end, or -1.
static int open_stream(struct stream *s, int to, bool may_be_terminal)
{
    s->to = to;
    int ends[2] = {-1, may_be_terminal ? open_terminal(s) : -1};
    if (ends[1] < 0) {
        if (pipe2(ends, O_CLOEXEC)) return -1;
        s->from = ends[0];
    }
    (void)fcntl(s->from, F_SETFL, O_NONBLOCK);
    return ends[1];
}

// One stream then carries both, which keeps their order.
static bool is_output_shared(void)
{
    struct stat out, err;
    if (fstat(STDOUT_FILENO, &out) || fstat(STDERR_FILENO, &err)) return false;
    return out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

// False with errno. Another program may have made the user's file non-blocking.
static bool write_all(int to, const uint8_t *data, size_t size)
{
    while (size) {
        const ssize_t written = write(to, data, size);
        if (written < 0 && errno != EAGAIN && errno != EINTR) return false;
        if (written < 0) {
            (void)poll(&(struct pollfd){.fd = to, .events = POLLOUT}, 1, -1);
            continue;
        }
        data += written;
        size -= (size_t)written;
    }
    return true;
}

static void close_stream(struct stream *s)
{
    close(s->from);
    s->from = -1;
}

// False: the stream has nothing now. If the user's pipe has no reader, as behind `head`, the ranks' pipe breaks, too.
static bool copy_output(struct supervisor *all, struct stream *s)
{
    uint8_t bytes[READ_BYTES];
    if (s->from < 0) return false;
    const ssize_t size = read(s->from, bytes, sizeof bytes);
    if (size == 0 || (size < 0 && errno != EAGAIN)) close_stream(s);
    if (size <= 0) return false;
    recorder_add_output(all->recorder, (struct slice){bytes, (size_t)size});
    if (s->to < 0 || write_all(s->to, bytes, (size_t)size)) return true;
    if (errno == EPIPE)
        close_stream(s);
    else if (!s->is_terminal && errno != EBADF)
        all->write_error = errno;
    return true;
}

static void drain_output(struct supervisor *all)
{
    for (struct stream *s = all->streams; s < all->streams + STREAMS; s++)
        for (int reads = 0; reads < LAST_READS && copy_output(all, s); reads++) continue;
}

// ---- the command's notes ----

// The command has printed its last words for the user.
static void detach(struct supervisor *all, const json_t *note)
{
    const char *id = field_text(all->recorder->row, "id", "");
    check(id[0]);
    if (all->front < 0) return;
    drain_output(all);
    logout_warn_if_fatal();
    if (field_true(note, "json"))
        output_json(json_pack("{s:s}", "id", id));
    else
        puts(id);
    fflush(stdout);
    const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) (void)dup2(nothing, fd);
    close(nothing);
    all->streams[0].to = all->streams[1].to = -1;
    (void)prctl(PR_SET_PDEATHSIG, 0);
    (void)!write(all->front, "", 1);
    close(all->front);
    all->front = -1;
}

static void answer_command(struct supervisor *all, json_t *answer)
{
    char *text = json_dumps(answer, JSON_COMPACT);
    check(text);
    (void)!control_request(&all->notes, text);
    free(text);
    json_decref(answer);
}

static void take_notes(struct supervisor *all)
{
    while (all->notes.fd >= 0) {
        const char *line;
        const enum core_err err = control_next_line(&all->notes, 0, &line);
        if (err == CORE_ERR_INTERRUPTED) continue;
        if (err && err != CORE_ERR_TIMED_OUT) control_close(&all->notes);
        if (err) return;
        json_t *note = json_loads(line, 0, NULL);
        if (json_object_get(note, "submit")) {
            answer_command(all, recorder_submit(all->recorder, json_object_get(note, "submit")));
        } else if (json_object_get(note, "detach")) {
            detach(all, note);
            answer_command(all, json_object());
        } else {
            recorder_take_note(all->recorder, note);
        }
        json_decref(note);
    }
}

// ---- its course ----

// Returns the command's ending, as waitpid gives it. SIGCHLD is blocked but in ppoll, so that none is missed.
static int follow_command(struct supervisor *all)
{
    sigset_t blocked, waiting;
    int ending = 0;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGCHLD);
    sigprocmask(SIG_BLOCK, &blocked, &waiting);
    sigdelset(&waiting, SIGCHLD);
    while (waitpid(child, &ending, WNOHANG) != child) {
        const int peer = all->recorder->peer.fd;
        struct pollfd waits[] = {{.fd = all->streams[0].from, .events = POLLIN},
                                 {.fd = all->streams[1].from, .events = POLLIN},
                                 {.fd = all->notes.fd, .events = POLLIN},
                                 {.fd = peer, .events = POLLIN}};
        (void)ppoll(waits, sizeof waits / sizeof *waits, peer < 0 ? &(struct timespec){.tv_sec = 1} : NULL, &waiting);
        for (struct stream *s = all->streams; s < all->streams + STREAMS; s++) {
            if (is_resized) copy_window_size(s);
            (void)copy_output(all, s);
        }
        is_resized = false;
        take_notes(all);
        // A second signal would make the command drop its ranks' last files.
        if (recorder_hear_peer(all->recorder) && !all->has_signalled) all->has_signalled = kill(child, SIGTERM) == 0;
    }
    child = 0;
    drain_output(all);
    take_notes(all);
    (void)recorder_hear_peer(all->recorder);
    return ending;
}

static _Noreturn void supervise(struct supervisor *all)
{
    char cause[200] = "", line[sizeof cause + TEXT_SIZE];
    int ending = follow_command(all);
    if (ending && all->recorder->cancelled_by[0]) {
        snprintf(cause, sizeof cause, "%s has cancelled the job", all->recorder->cancelled_by);
        ending = W_EXITCODE(JOB_CANCELLED_STATUS, 0);
    } else if (WIFSIGNALED(ending)) {
        snprintf(cause, sizeof cause, "the job was ended by signal %d (%s)", WTERMSIG(ending),
                 strsignal(WTERMSIG(ending)));
    } else if (!ending && all->write_error) {
        snprintf(cause, sizeof cause, "the job has ended well, but its output couldn't be written: %s",
                 strerror(all->write_error));
        ending = W_EXITCODE(1, 0);
    }
    snprintf(line, sizeof line, "mycel: %s\n", cause);
    if (cause[0]) recorder_add_output(all->recorder, (struct slice){(const uint8_t *)line, strlen(line)});
    recorder_end(all->recorder, WIFEXITED(ending) ? WEXITSTATUS(ending) : SIGNALLED + WTERMSIG(ending),
                 cause[0] ? cause : NULL);
    if (cause[0]) fputs(line, stderr);
    end_alike(ending);
}

// Returns only in the supervisor, with its line to the front. -1 with errno.
static int leave_front(void)
{
    int ends[2], ending = 0;
    char byte;
    const pid_t pid = pipe2(ends, O_CLOEXEC) ? -1 : fork_child();
    if (pid < 0) return -1;
    close(ends[pid ? 1 : 0]);
    if (pid == 0) return ends[1];
    if (read(ends[0], &byte, 1) == 1) _exit(0);
    check(waitpid(pid, &ending, 0) == pid);
    end_alike(ending);
}

// A job that another job starts has inherited the state of that one.
static void forget_outer_job(void)
{
    char **kept = environ;
    for (char **entry = environ; *entry; entry++)
        if (strncmp(*entry, VARIABLE_PREFIX, strlen(VARIABLE_PREFIX)) != 0) *kept++ = *entry;
    *kept = NULL;
}

// Descriptors of our own must not get the number of a standard stream that the user has closed.
static void fill_standard_streams(void)
{
    int fd = STDIN_FILENO;
    while (fd >= 0 && fd <= STDERR_FILENO) fd = open("/dev/null", O_RDWR);
    if (fd >= 0) close(fd);
}

bool supervisor_start(bool may_detach)
{
    struct supervisor all = {.recorder = recorder_new(), .streams = {{.from = -1}, {.from = -1}}, .front = -1};
    char number[TEXT_SIZE];
    int notes[2];
    fill_standard_streams();
    if (may_detach && (all.front = leave_front()) < 0) return false;
    const int err = open_stream(&all.streams[0], STDERR_FILENO, !may_detach);
    const int out = is_output_shared() ? err : open_stream(&all.streams[1], STDOUT_FILENO, !may_detach);
    if (out < 0 || err < 0 || socketpair(AF_UNIX, SOCK_STREAM, 0, notes)) return false;
    const pid_t pid = fork_child();
    if (pid < 0) return false;
    close(notes[pid ? 1 : 0]);
    if (pid == 0) {
        if (getenv(VARIABLE_PREFIX "NOTES")) forget_outer_job();
        snprintf(number, sizeof number, "%d", notes[1]);
        if (dup2(out, STDOUT_FILENO) < 0 || dup2(err, STDERR_FILENO) < 0) return false;
        return setenv(VARIABLE_PREFIX "NOTES", number, 1) == 0;
    }
    close(err);
    if (out != err) close(out);
    all.notes.fd = notes[0];
    supervise(&all);
}
