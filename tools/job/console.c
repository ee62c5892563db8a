#include "tools/job/console.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

// ---- the user's files ----

// Descriptors of our own must not get the number of a standard stream that the user has closed.
static void fill_standard_streams(void)
{
    int fd = STDIN_FILENO;
    while (fd >= 0 && fd <= STDERR_FILENO) fd = open("/dev/null", O_RDWR);
    if (fd >= 0) close(fd);
}

void console_open(struct console *c, bool may_be_terminal)
{
    struct stat out, err;
    fill_standard_streams();
    *c =
        (struct console){.outlets = {{.fd = STDERR_FILENO}, {.fd = STDOUT_FILENO}}, .may_be_terminal = may_be_terminal};
    for (int side = 0; side < CONSOLE_SIDES; side++) c->outlets[side].is_terminal = isatty(c->outlets[side].fd);
    if (fstat(STDOUT_FILENO, &out) || fstat(STDERR_FILENO, &err)) return;
    c->is_shared = out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

static void drop_pending(struct console_outlet *o)
{
    o->pending.size = o->sent = 0;
}

// A pipe that can be written takes PIPE_BUF bytes without blocking.
static void flush_outlet(struct console *c, struct console_outlet *o, int patience_ms)
{
    while (o->sent < o->pending.size) {
        if (poll(&(struct pollfd){.fd = o->fd, .events = POLLOUT}, 1, patience_ms) == 0) return;
        const ssize_t written = write(o->fd, o->pending.data + o->sent, MIN(o->pending.size - o->sent, PIPE_BUF));
        if (written >= 0) o->sent += (size_t)written;
        if (written >= 0 || errno == EAGAIN || errno == EINTR) continue;
        const int error = errno;
        const bool is_hung_up = error == EIO && o->is_terminal;
        o->is_broken = error == EPIPE;
        if (!o->is_broken && !is_hung_up && error != EBADF) c->write_error = error;
        break;
    }
    drop_pending(o);
}

// A session's terminal is raw (access.h), and would draw stairs.
static void add_with_returns(struct text_buffer *pending, struct slice data)
{
    for (size_t i = 0; i < data.size; i++)
        text_buffer_add(pending, data.data[i] == '\n' ? text_slice("\r\n") : (struct slice){data.data + i, 1});
}

void console_write(struct console *c, enum console_side side, struct slice data)
{
    struct console_outlet *o = &c->outlets[side];
    if (o->fd < 0 || o->is_broken) return;
    if (o->pending.size > CONSOLE_PENDING_BYTES)
        c->write_error = ENOBUFS;
    else if (c->may_be_raw && o->is_terminal)
        add_with_returns(&o->pending, data);
    else
        text_buffer_add(&o->pending, data);
    flush_outlet(c, o, 0);
}

bool console_has_room(const struct console *c, enum console_side side)
{
    return !c->outlets[side].pending.size;
}

struct pollfd console_poll(const struct console *c, enum console_side side)
{
    return (struct pollfd){.fd = console_has_room(c, side) ? -1 : c->outlets[side].fd, .events = POLLOUT};
}

bool console_is_flushed(const struct console *c)
{
    return console_has_room(c, CONSOLE_ERR) && console_has_room(c, CONSOLE_OUT);
}

void console_flush(struct console *c, int patience_ms)
{
    for (int side = 0; side < CONSOLE_SIDES; side++) flush_outlet(c, &c->outlets[side], patience_ms);
}

void console_leave(struct console *c)
{
    const int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) (void)dup2(nothing, fd);
    close(nothing);
    for (int side = 0; side < CONSOLE_SIDES; side++) {
        c->outlets[side].fd = -1;
        drop_pending(&c->outlets[side]);
    }
}

// ---- a job's streams ----

void console_stream_resize(const struct console *c, enum console_side side, const struct console_stream *s)
{
    struct winsize size;
    if (s->is_terminal && ioctl(c->outlets[side].fd, TIOCGWINSZ, &size) == 0) (void)ioctl(s->from, TIOCSWINSZ, &size);
}

// The user's terminal translates newlines, so this one doesn't.
static bool open_terminal(int users, struct console_stream *s)
{
    struct termios modes;
    if (tcgetattr(users, &modes) || (s->from = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC)) < 0) return false;
    const char *path = unlockpt(s->from) ? NULL : ptsname(s->from);
    s->command_end = path ? open(path, O_RDWR | O_NOCTTY | O_CLOEXEC) : -1;
    if (s->command_end < 0) {
        console_stream_close(s);
        return false;
    }
    modes.c_oflag &= ~(tcflag_t)OPOST;
    (void)tcsetattr(s->command_end, TCSANOW, &modes);
    return true;
}

bool console_stream_open(const struct console *c, enum console_side side, struct console_stream *s)
{
    int ends[2];
    *s = (struct console_stream){.from = -1, .command_end = -1};
    s->is_terminal = c->may_be_terminal && open_terminal(c->outlets[side].fd, s);
    if (!s->is_terminal) {
        if (pipe2(ends, O_CLOEXEC)) return false;
        s->from = ends[0];
        s->command_end = ends[1];
    }
    console_stream_resize(c, side, s);
    return fcntl(s->from, F_SETFL, O_NONBLOCK) == 0;
}

void console_stream_close(struct console_stream *s)
{
    if (s->from >= 0) close(s->from);
    if (s->command_end >= 0) close(s->command_end);
    s->from = s->command_end = -1;
}
