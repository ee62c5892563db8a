#include "node/job/mount/sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

uint64_t folder_now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

uint64_t folder_now_ms(void)
{
    return folder_now_us() / 1000;
}

void folder_set_nonblocking(int fd)
{
    (void)fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
}

bool folder_stream_read(struct folder_stream *s, int fd)
{
    static uint8_t bytes[256 << 10];
    const ssize_t size = read(fd, bytes, sizeof bytes);
    if (size < 0) return errno == EAGAIN || errno == EINTR;
    folder_stream_receive(s, (struct slice){bytes, (size_t)size});
    return size > 0;
}

bool folder_stream_write(struct folder_stream *s, int fd)
{
    const struct slice unsent = folder_stream_unsent(s);
    const ssize_t size = unsent.size ? write(fd, unsent.data, unsent.size) : 0;
    if (size < 0) return errno == EAGAIN || errno == EINTR;
    folder_stream_sent(s, (size_t)size);
    return true;
}

// ---- fences ----

static bool watch(const struct folder_fences *f, int how, int fd, uint32_t events)
{
    return epoll_ctl(f->ready, how, fd, &(struct epoll_event){.events = events, .data.fd = fd}) == 0;
}

bool folder_fences_open(struct folder_fences *f, int listener)
{
    *f = (struct folder_fences){.listener = listener, .ready = epoll_create1(EPOLL_CLOEXEC)};
    folder_set_nonblocking(listener);
    return f->ready >= 0 && watch(f, EPOLL_CTL_ADD, listener, EPOLLIN);
}

bool folder_fences_next(const struct folder_fences *f, struct folder_fence_request *out)
{
    struct epoll_event event;
    uint8_t packet[2];
    if (epoll_wait(f->ready, &event, 1, 0) != 1) return false;
    if (event.data.fd == f->listener) {
        const int fd = accept4(f->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd >= 0 && !watch(f, EPOLL_CTL_ADD, fd, EPOLLIN | EPOLLONESHOT)) close(fd);
        return false;
    }
    if (recv(event.data.fd, packet, sizeof packet, 0) != sizeof packet) {
        close(event.data.fd);
        return false;
    }
    *out = (struct folder_fence_request){event.data.fd, (enum folder_fence)packet[0], packet[1]};
    return true;
}

void folder_fences_pass(const struct folder_fences *f, int connection)
{
    const bool is_watched = watch(f, EPOLL_CTL_MOD, connection, EPOLLIN | EPOLLONESHOT);
    if (send(connection, "", 1, MSG_NOSIGNAL) != 1 || !is_watched) close(connection);
}
