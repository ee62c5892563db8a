#include "node/task/workers/warm_stream.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

struct warm_stream warm_stream_new(int ready, void *owner)
{
    return (struct warm_stream){.in = -1, .out = -1, .ready = ready, .owner = owner, .credit = WARM_WINDOW};
}

bool warm_stream_attach(struct warm_stream *s, int in, int out)
{
    struct epoll_event none = {.data.ptr = s->owner};
    s->in = in;
    s->out = out;
    return epoll_ctl(s->ready, EPOLL_CTL_ADD, in, &none) == 0 &&
           (out == in || epoll_ctl(s->ready, EPOLL_CTL_ADD, out, &none) == 0);
}

// Closing isn't enough: a child between fork and exec has the descriptor, too.
static void detach(const struct warm_stream *s, int fd)
{
    (void)epoll_ctl(s->ready, EPOLL_CTL_DEL, fd, NULL);
    close(fd);
}

void warm_stream_close(struct warm_stream *s)
{
    if (s->in >= 0) detach(s, s->in);
    if (s->out >= 0 && s->out != s->in) detach(s, s->out);
    free(s->begun);
    free(s->pending);
    *s = warm_stream_new(s->ready, s->owner);
}

enum core_err warm_stream_read(struct warm_stream *s, struct warm_frames *out)
{
    static uint8_t bytes[WARM_READ_MAX];
    *out = (struct warm_frames){0};
    if (s->credit < WARM_FRAME_MAX) return CORE_ERR_OK;
    const size_t room = (s->credit < sizeof bytes ? s->credit : sizeof bytes) - s->begun_size;
    const ssize_t n = read(s->in, bytes + s->begun_size, room);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return CORE_ERR_WOULD_BLOCK;
    if (n <= 0) return CORE_ERR_TRUNCATED;
    if (s->begun_size) memcpy(bytes, s->begun, s->begun_size);
    const size_t size = s->begun_size + (size_t)n;
    if (!warm_frames_find((struct slice){bytes, size}, out)) return CORE_ERR_MALFORMED;
    if (size > out->bytes.size && !s->begun && !(s->begun = malloc(WARM_FRAME_MAX))) return CORE_ERR_NO_MEMORY;
    s->begun_size = (uint32_t)(size - out->bytes.size);
    if (s->begun_size) memcpy(s->begun, bytes + out->bytes.size, s->begun_size);
    s->credit -= (uint32_t)out->bytes.size;
    return CORE_ERR_OK;
}

// Returns the number of bytes that the descriptor took; -1: an error.
static ssize_t write_some(struct warm_stream *s, const uint8_t *data, size_t size)
{
    const ssize_t n = size ? write(s->out, data, size) : 0;
    if (n < 0) return errno == EAGAIN || errno == EINTR ? 0 : -1;
    s->owed += (uint32_t)n;
    return n;
}

enum core_err warm_stream_write(struct warm_stream *s, struct slice bytes)
{
    ssize_t n = write_some(s, s->pending, s->pending_size);
    if (n < 0) return CORE_ERR_IO;
    s->pending_size -= (size_t)n;
    if (n) memmove(s->pending, s->pending + n, s->pending_size);
    n = s->pending_size ? 0 : write_some(s, bytes.data, bytes.size);
    if (n < 0) return CORE_ERR_IO;
    const size_t left = bytes.size - (size_t)n;
    if (!left && !s->pending_size) {
        free(s->pending);
        s->pending = NULL;
    }
    if (!left) return CORE_ERR_OK;
    uint8_t *grown = realloc(s->pending, s->pending_size + left);
    if (!grown) return CORE_ERR_NO_MEMORY;
    memcpy(grown + s->pending_size, bytes.data + n, left);
    s->pending = grown;
    s->pending_size += left;
    return CORE_ERR_OK;
}

static void watch(struct warm_stream *s, int which, uint32_t events)
{
    struct epoll_event wanted = {.events = events, .data.ptr = s->owner};
    if (s->watched[which] != events && epoll_ctl(s->ready, EPOLL_CTL_MOD, which ? s->out : s->in, &wanted) == 0)
        s->watched[which] = events;
}

void warm_stream_watch(struct warm_stream *s, bool reads)
{
    if (s->in < 0) return;
    const uint32_t in = reads && s->credit >= WARM_FRAME_MAX ? EPOLLIN : 0, out = s->pending_size ? EPOLLOUT : 0;
    watch(s, 0, s->in == s->out ? in | out : in);
    if (s->in != s->out) watch(s, 1, out);
}
