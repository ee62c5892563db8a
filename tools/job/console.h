// The supervisor's stdout and stderr, and the streams through which a job's output reaches them. A slow reader holds up
// the job's output, but not the supervisor. One thread.
//
// A stream is a pseudo-terminal if the user's is a terminal, and else a pipe. It outlasts the job's attempts.
#ifndef TOOLS_JOB_CONSOLE_H
#define TOOLS_JOB_CONSOLE_H

#include <poll.h>

#include "tools/text/text_buffer.h"

enum { CONSOLE_PENDING_BYTES = 64 << 20 };
enum { CONSOLE_STOP_PATIENCE_MS = 2000 };  // with a reader, after a cancellation or a signal
enum console_side { CONSOLE_ERR, CONSOLE_OUT, CONSOLE_SIDES };

struct console {
    struct console_outlet {
        int fd;  // -1: it takes nothing more
        bool is_terminal;
        bool is_broken;  // It is a pipe without a reader, as behind `head`.
        struct text_buffer pending;
        size_t sent;  // of `pending`
    } outlets[CONSOLE_SIDES];
    bool is_shared;  // Both are one file. One stream then carries both, which keeps their order.
    bool may_be_terminal;
    bool may_be_raw;  // A terminal then gets a carriage return with each newline.
    int write_error;
};

struct console_stream {
    int from, command_end;  // -1: it is closed
    bool is_terminal;
};

void console_open(struct console *c, bool may_be_terminal);
// Beyond CONSOLE_PENDING_BYTES that wait for the reader, further ones are dropped, and count as a `write_error`.
void console_write(struct console *c, enum console_side side, struct slice data);
bool console_has_room(const struct console *c, enum console_side side);
struct pollfd console_poll(const struct console *c, enum console_side side);
bool console_is_flushed(const struct console *c);
// Writes the pending bytes, as long as the reader takes some every `patience_ms`. -1: however long it takes.
void console_flush(struct console *c, int patience_ms);
void console_leave(struct console *c);  // The standard streams become /dev/null.

bool console_stream_open(const struct console *c, enum console_side side,
                         struct console_stream *s);  // false with errno
void console_stream_resize(const struct console *c, enum console_side side, const struct console_stream *s);
void console_stream_close(struct console_stream *s);

#endif
