// Sockets of the two programs: a stream's bytes, and the ranks' fences. Nothing blocks. One thread.
#ifndef NODE_JOB_MOUNT_SOCKETS_H
#define NODE_JOB_MOUNT_SOCKETS_H

#include "node/job/mount/fence.h"
#include "node/job/mount/wire.h"

uint64_t folder_now_us(void);
uint64_t folder_now_ms(void);
void folder_set_nonblocking(int fd);
// Both move what they can. False: the other end has closed.
bool folder_stream_read(struct folder_stream *s, int fd);
bool folder_stream_write(struct folder_stream *s, int fd);

// A listener and its connections. Each has one fence at a time, and stays open until that has passed.
struct folder_fences {
    int listener;
    int ready;  // epoll: call folder_fences_next when it can be read
};

struct folder_fence_request {
    int connection;
    enum folder_fence fence;
    uint32_t local_rank;
};

bool folder_fences_open(struct folder_fences *f, int listener);                            // false and errno
bool folder_fences_next(const struct folder_fences *f, struct folder_fence_request *out);  // false: none has come
void folder_fences_pass(const struct folder_fences *f, int connection);

#endif
