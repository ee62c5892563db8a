#include "node/task/workers/warm_stream.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/file.h"

static const uint8_t *queue_front(const struct warm_queue *q)
{
    return q->room.data + q->room.size - q->size;
}

// The rest moves to the front only when as many bytes were taken, so that all moves together take linear time.
bool warm_queue_add(struct warm_queue *q, struct slice bytes)
{
    if (!bytes.size) return true;
    if (q->size && q->room.size >= 2 * q->size) {
        memcpy(q->room.data, queue_front(q), q->size);
        q->room.size = q->size;
    }
    if (!warm_bytes_add(&q->room, bytes)) return false;
    q->size += bytes.size;
    return true;
}

void warm_queue_take(struct warm_queue *q, size_t size)
{
    q->size -= size;
    if (q->size) return;
    free(q->room.data);
    q->room = (struct writer){0};
}

struct slice warm_queue_bytes(const struct warm_queue *q)
{
    return (struct slice){queue_front(q), q->size};
}

struct warm_frames warm_queue_frames(const struct warm_queue *q, size_t most)
{
    struct warm_frames found = {0};
    if (q->size) (void)warm_frames_find_also((struct slice){queue_front(q), MIN(q->size, most)}, WARM_ROUTED, &found);
    return found;
}

struct warm_stream warm_stream_new(int ready, void *owner)
{
    return (struct warm_stream){.in = -1,
                                .out = -1,
                                .message.file = -1,
                                .ready = ready,
                                .owner = owner,
                                .window = WARM_WINDOW,
                                .credit = WARM_WINDOW};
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

static void close_message(struct warm_stream *s)
{
    if (s->message.file >= 0) close(s->message.file);
    s->message.file = -1;
}

void warm_stream_close(struct warm_stream *s)
{
    close_message(s);
    if (s->in >= 0) detach(s, s->in);
    if (s->out >= 0 && s->out != s->in) detach(s, s->out);
    free(s->begun);
    free(s->pending.room.data);
    free(s->unsent.room.data);
    *s = warm_stream_new(s->ready, s->owner);
}

static bool may_read(const struct warm_stream *s)
{
    return s->also == WARM_ROUTED ? s->unsent.size < WARM_READ_MAX : s->credit >= s->unused + WARM_FRAME_MAX;
}

enum core_err warm_stream_read(struct warm_stream *s, struct warm_frames *out)
{
    static uint8_t bytes[WARM_READ_MAX];
    *out = (struct warm_frames){0};
    if (!may_read(s)) return CORE_ERR_OK;
    const bool takes_credit = s->also != WARM_ROUTED;
    const size_t room = (takes_credit ? MIN(s->credit - s->unused, sizeof bytes) : sizeof bytes) - s->begun_size;
    const ssize_t n = read(s->in, bytes + s->begun_size, room);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return CORE_ERR_WOULD_BLOCK;
    if (n <= 0) return CORE_ERR_TRUNCATED;
    if (s->begun_size) memcpy(bytes, s->begun, s->begun_size);
    const size_t size = s->begun_size + (size_t)n;
    if (!warm_frames_find_also((struct slice){bytes, size}, s->also, out)) return CORE_ERR_MALFORMED;
    if (size > out->bytes.size && !s->begun && !(s->begun = malloc(WARM_FRAME_MAX))) return CORE_ERR_NO_MEMORY;
    s->begun_size = (uint32_t)(size - out->bytes.size);
    if (s->begun_size) memcpy(s->begun, bytes + out->bytes.size, s->begun_size);
    if (takes_credit) s->credit -= (uint32_t)out->bytes.size;
    return CORE_ERR_OK;
}

// The first `size` bytes of `data` were written. All frames that begin in them are whole in `data`.
static void count_written(struct warm_stream *s, const uint8_t *data, size_t size)
{
    if (s->also != WARM_ROUTED) s->owed += (uint32_t)size;
    for (size_t at = 0; s->also == WARM_ROUTED && at < size;) {
        if (!s->frame_left) {
            struct reader head = reader_over(data + at, WARM_HEAD);
            s->frame_left = WARM_HEAD + read_u32(&head);
            s->frame_is_routed = read_u8(&head) == WARM_ROUTED;
        }
        const uint32_t step = (uint32_t)MIN(s->frame_left, size - at);
        if (s->frame_is_routed)
            s->routed -= step;
        else
            s->owed += step;
        s->frame_left -= step;
        at += step;
    }
}

// Returns the number of bytes that the descriptor took; -1: an error.
static ssize_t write_some(struct warm_stream *s, const uint8_t *data, size_t size)
{
    const ssize_t n = size ? write(s->out, data, size) : 0;
    if (n < 0) return errno == EAGAIN || errno == EINTR ? 0 : -1;
    count_written(s, data, (size_t)n);
    return n;
}

static enum core_err write_pending(struct warm_stream *s)
{
    if (!s->pending.size) return CORE_ERR_OK;
    const ssize_t n = write_some(s, queue_front(&s->pending), s->pending.size);
    if (n < 0) return CORE_ERR_IO;
    warm_queue_take(&s->pending, (size_t)n);
    return CORE_ERR_OK;
}

// Writes the bytes behind the pending ones, and keeps those that the descriptor doesn't take.
static enum core_err write_or_keep(struct warm_stream *s, struct slice bytes)
{
    const ssize_t n = s->pending.size ? 0 : write_some(s, bytes.data, bytes.size);
    if (n < 0) return CORE_ERR_IO;
    const size_t left = bytes.size - (size_t)n;
    return !left || warm_queue_add(&s->pending, (struct slice){bytes.data + n, left}) ? CORE_ERR_OK
                                                                                      : CORE_ERR_NO_MEMORY;
}

static enum core_err write_next_frame(struct warm_stream *s)
{
    static uint8_t frame[WARM_FRAME_MAX];
    const uint64_t left = s->message.size - s->message.at;
    const size_t size = (size_t)MIN(left, WARM_FRAME_MAX - WARM_HEAD);
    if (file_read_at(s->message.file, frame + WARM_HEAD, size, s->message.at)) return CORE_ERR_IO;
    struct writer head = writer_over(frame, WARM_HEAD);
    write_u32(&head, (uint32_t)size);
    write_u8(&head, size < left ? WARM_PIECE : WARM_LAST);
    s->message.at += size;
    if (size == left) close_message(s);
    return write_or_keep(s, (struct slice){frame, WARM_HEAD + size});
}

enum core_err warm_stream_write(struct warm_stream *s, struct slice bytes)
{
    enum core_err err = write_pending(s);
    // A reader that keeps up gets a window's worth in each turn of the loop.
    for (size_t frames = 0; !err && frames < WARM_WINDOW / WARM_FRAME_MAX; frames++)
        if (s->message.file >= 0 && !s->pending.size) err = write_next_frame(s);
    return err ? err : write_or_keep(s, bytes);
}

enum core_err warm_stream_write_file(struct warm_stream *s, int file, uint64_t size)
{
    close_message(s);
    s->message.file = fcntl(file, F_DUPFD_CLOEXEC, 0);
    s->message.at = 0;
    s->message.size = size;
    return s->message.file < 0 ? CORE_ERR_IO : warm_stream_write(s, (struct slice){0});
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
    const uint32_t in = reads && may_read(s) ? EPOLLIN : 0;
    const uint32_t out = s->pending.size || s->message.file >= 0 ? EPOLLOUT : 0;
    watch(s, 0, s->in == s->out ? in | out : in);
    if (s->in != s->out) watch(s, 1, out);
}
