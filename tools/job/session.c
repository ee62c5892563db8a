#include "tools/job/session.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/job/raw_terminal.h"
#include "tools/job/session_frames.h"
#include "tools/job/terminal_bytes.h"

enum {
    READ_BYTES = 60000,
    // A terminal is read while earlier keys wait, so that the escape sequence works when the host doesn't answer.
    UNSENT_BYTES = 4 * SESSION_FRAME_MAX,
    ROOM_BYTES = READ_BYTES + 64,  // for one read of the input and one resize, with their heads
};

struct session_client {
    int socket;
    bool is_raw, reads_input, reads_terminal;
    bool takes_input;  // The attempt still reads the socket.
    enum terminal_keys keys;
    struct session_decoder decoder;
    struct writer unsent;
    struct session_result result;
};

static volatile sig_atomic_t is_resized;

static void note_resize(int number)
{
    (void)number;
    is_resized = true;
}

// ---- to the job ----

static bool has_room(const struct session_client *c)
{
    return c->unsent.capacity - c->unsent.size >= ROOM_BYTES;
}

static void add_size(struct session_client *c)
{
    const struct winsize size = raw_terminal_size();
    const uint16_t numbers[] = {size.ws_row, size.ws_col, size.ws_xpixel, size.ws_ypixel};
    uint8_t bytes[sizeof numbers];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) write_u16(&w, numbers[i]);
    session_frame_write(&c->unsent, SESSION_RESIZE, (struct slice){bytes, w.size});
}

static void read_input(struct session_client *c)
{
    static uint8_t bytes[READ_BYTES], filtered[READ_BYTES + 1];
    const ssize_t size = read(STDIN_FILENO, bytes, sizeof bytes);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    const int error = size < 0 ? errno : 0;
    if (error && error != EBADF && !c->reads_terminal) {  // nohup leaves an input that gives EBADF.
        c->result = (struct session_result){.ending = SESSION_UNREADABLE, .error = error};
        return;
    }
    struct slice input = {bytes, size > 0 ? (size_t)size : 0};
    c->reads_input = size > 0;
    if (c->is_raw) {
        struct writer keys = writer_over(filtered, sizeof filtered);
        terminal_keys_filter(&c->keys, input, &keys);
        input = (struct slice){filtered, keys.size};
        if (c->keys == KEYS_LEFT || !c->reads_input) c->result.ending = SESSION_LEFT;
        if (!input.size) return;
    }
    session_frame_write(&c->unsent, SESSION_INPUT, input);
}

static void send_some(struct session_client *c)
{
    check(!c->unsent.overflowed);
    const ssize_t size = send(c->socket, c->unsent.data, c->unsent.size, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (size < 0 && errno != EAGAIN && errno != EINTR) c->takes_input = false;
    if (size <= 0) return;
    c->unsent.size -= (size_t)size;
    memmove(c->unsent.data, c->unsent.data + size, c->unsent.size);
}

// ---- from the job ----

// False with errno. Another program may have made the user's file non-blocking.
static bool write_all(int to, struct slice bytes)
{
    while (bytes.size) {
        const ssize_t size = write(to, bytes.data, bytes.size);
        if (size < 0 && errno != EAGAIN && errno != EINTR) return false;
        if (size < 0)
            (void)poll(&(struct pollfd){.fd = to, .events = POLLOUT}, 1, -1);
        else
            bytes = (struct slice){bytes.data + size, bytes.size - (size_t)size};
    }
    return true;
}

static void take_piece(struct session_client *c, const struct session_piece *piece)
{
    if (piece->kind == SESSION_STATUS) {
        c->result = (struct session_result){.ending = SESSION_EXITED, .status = piece->bytes.data[0]};
    } else if (piece->kind == SESSION_ERRORS) {
        (void)write_all(STDERR_FILENO, piece->bytes);
    } else {
        if (c->is_raw) raw_terminal_follow(piece->bytes);
        if (!write_all(STDOUT_FILENO, piece->bytes))
            c->result = (struct session_result){.ending = SESSION_BLOCKED, .error = errno};
    }
}

static void receive_some(struct session_client *c)
{
    static uint8_t bytes[UNSENT_BYTES];
    const ssize_t size = recv(c->socket, bytes, sizeof bytes, MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    struct slice input = {bytes, size > 0 ? (size_t)size : 0};
    if (!input.size) c->result.ending = SESSION_LOST;
    while (!c->result.ending) {
        struct session_piece piece;
        const enum core_err err = session_decode(&c->decoder, &input, &piece);
        if (err == CORE_ERR_MALFORMED) c->result.ending = SESSION_LOST;
        if (err) return;
        take_piece(c, &piece);
    }
}

// ---- its course ----

// SIGWINCH is blocked but in ppoll, so that none is missed.
static void copy_until_end(struct session_client *c, const sigset_t *waiting)
{
    while (!c->result.ending) {
        if (is_resized && has_room(c)) {
            is_resized = false;
            add_size(c);
        }
        if (c->unsent.size && c->takes_input) send_some(c);
        const bool has_unsent = c->unsent.size && c->takes_input;
        struct pollfd waits[] = {{.fd = c->socket, .events = has_unsent ? POLLIN | POLLOUT : POLLIN},
                                 {.fd = c->reads_input && has_room(c) ? STDIN_FILENO : -1, .events = POLLIN}};
        if (ppoll(waits, sizeof waits / sizeof *waits, NULL, waiting) < 0) continue;
        if (waits[0].revents & ~POLLOUT) receive_some(c);
        if (waits[1].revents && !c->result.ending) read_input(c);
    }
}

struct session_result session_run(int socket, bool has_terminal)
{
    static uint8_t unsent[UNSENT_BYTES];
    struct session_client c = {.socket = socket,
                               .is_raw = has_terminal && isatty(STDIN_FILENO),
                               .reads_input = true,
                               .reads_terminal = isatty(STDIN_FILENO),
                               .takes_input = true,
                               .unsent = writer_over(unsent, sizeof unsent)};
    sigset_t blocked, waiting;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGWINCH);
    sigprocmask(SIG_BLOCK, &blocked, &waiting);
    sigdelset(&waiting, SIGWINCH);
    signal(SIGPIPE, SIG_IGN);
    if (has_terminal) sigaction(SIGWINCH, &(struct sigaction){.sa_handler = note_resize}, NULL);
    is_resized = has_terminal;  // It may have changed since the request.
    if (c.is_raw) raw_terminal_enter();
    copy_until_end(&c, &waiting);
    if (c.is_raw) raw_terminal_restore();
    return c.result;
}

const char *session_name_fault(struct session_result result)
{
    if (result.ending == SESSION_UNREADABLE) return "the command's input can't be read";
    return result.ending == SESSION_BLOCKED && result.error != EPIPE ? "the command's output can't be written" : NULL;
}
