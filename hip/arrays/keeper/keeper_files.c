// A blob is a file whose name is its number, in 16 hex digits. Each block has a fixed place in it:
//
//   block   u32 size | u32 its bytes in the file, which are 0 for zeros | u64 digest | room for ARRAY_BLOCK bytes
#include "hip/arrays/keeper/keeper_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "hip/arrays/keeper/keeper.h"

enum { HEAD = 16, PLACE = HEAD + ARRAY_BLOCK, NAME_SIZE = 17, READ_SIZE = 256 << 10, FILE_LEAST = 4096 };
enum { BUFFERED_MOST = 8 << 20 };  // bytes of one message, and of answers that the leader doesn't read

struct files {
    const struct array_keeper_order *order;
    int folder, file;  // the latter is the last one that was used; -1: none
    uint64_t blob;
};

static void close_file(struct files *f)
{
    if (f->file >= 0) close(f->file);
    f->file = -1;
}

static bool open_file(struct files *f, uint64_t blob, int flags)
{
    char name[NAME_SIZE];
    if (f->file >= 0 && f->blob == blob) return true;
    close_file(f);
    snprintf(name, sizeof name, "%016" PRIx64, blob);
    f->blob = blob;
    f->file = openat(f->folder, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW | flags, 0600);
    return f->file >= 0;
}

// A file has at least a block of the disk, so that the claim also limits their number.
static bool create_file(struct files *f, uint64_t blob)
{
    if (!f->order->claim(f->order->context, FILE_LEAST)) return false;
    if (open_file(f, blob, O_CREAT) && !ftruncate(f->file, FILE_LEAST)) return true;
    (void)f->order->claim(f->order->context, -FILE_LEAST);
    return false;
}

// The file's size is what counts against the claim, also where it has holes.
static bool write_block(void *context, const struct array_message *b)
{
    struct files *f = context;
    struct stat before;
    uint8_t head[HEAD];
    struct writer w = writer_over(head, sizeof head);
    if (b->block.index > ARRAY_BYTES_MAX / PLACE) return false;
    if ((!open_file(f, b->block.blob, 0) && !create_file(f, b->block.blob)) || fstat(f->file, &before)) return false;
    const off_t at = (off_t)(b->block.index * PLACE), end = at + HEAD + (off_t)b->bytes.size;
    const int64_t growth = MAX(end - before.st_size, 0);
    if (growth && !f->order->claim(f->order->context, growth)) return false;
    write_u32(&w, (uint32_t)b->block.size);
    write_u32(&w, (uint32_t)b->bytes.size);
    write_u64(&w, b->block.digest);
    const struct iovec pieces[] = {{head, HEAD}, {(void *)(uintptr_t)b->bytes.data, b->bytes.size}};
    if (pwritev(f->file, pieces, 2, at) == end - at) return true;
    if (growth && !ftruncate(f->file, before.st_size)) (void)f->order->claim(f->order->context, -growth);
    return false;
}

static bool read_block(void *context, struct array_message *b, uint8_t room[ARRAY_BLOCK])
{
    struct files *f = context;
    uint8_t head[HEAD];
    struct reader r = reader_over(head, sizeof head);
    const struct iovec pieces[] = {{head, HEAD}, {room, ARRAY_BLOCK}};
    if (b->block.index > ARRAY_BYTES_MAX / PLACE || !open_file(f, b->block.blob, 0)) return false;
    const ssize_t size = preadv(f->file, pieces, 2, (off_t)(b->block.index * PLACE));
    if (size < HEAD) return false;
    b->block.size = read_u32(&r);
    b->bytes = (struct slice){room, read_u32(&r)};
    b->block.digest = read_u64(&r);
    return b->bytes.size <= (size_t)size - HEAD;
}

static bool has_blob(void *context, uint64_t blob)
{
    return open_file(context, blob, 0);
}

static void retain_blobs(void *context, struct slice blobs)
{
    struct files *f = context;
    DIR *list = opendir(f->order->folder);
    close_file(f);
    for (const struct dirent *e; list && (e = readdir(list));) {
        struct stat st;
        char *end;
        const uint64_t blob = strtoull(e->d_name, &end, 16);
        if (*end || end - e->d_name != NAME_SIZE - 1 || array_blobs_include(blobs, blob)) continue;
        if (!fstatat(f->folder, e->d_name, &st, AT_SYMLINK_NOFOLLOW) && !unlinkat(f->folder, e->d_name, 0))
            (void)f->order->claim(f->order->context, -st.st_size);
    }
    if (list) closedir(list);
}

// False: the socket has closed.
static bool exchange_messages(struct array_keeper *k, struct array_stream *in, int socket)
{
    struct array_message message;
    const struct slice pending = array_stream_pending(&k->out);
    struct pollfd wait = {socket, pending.size ? POLLIN | POLLOUT : POLLIN, 0};
    if (poll(&wait, 1, -1) < 0) return errno == EINTR;
    const ssize_t sent = wait.revents & POLLOUT ? send(socket, pending.data, pending.size, MSG_NOSIGNAL) : 0;
    if (sent > 0) array_stream_take(&k->out, (size_t)sent);
    if (!(wait.revents & ~POLLOUT)) return true;
    uint8_t *room = array_stream_room(in, READ_SIZE);
    const ssize_t got = room ? read(socket, room, READ_SIZE) : 0;
    if (got <= 0) return got < 0 && (errno == EAGAIN || errno == EINTR);
    in->frames.size += (size_t)got;
    while (!k->has_failed && array_stream_next(in, &message)) array_keeper_take(k, &message);
    return !in->has_failed && in->message.size < BUFFERED_MOST;
}

void array_keeper_serve(const struct array_keeper_order *order)
{
    struct files f = {order, open(order->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC), -1, 0};
    struct array_keeper k = {.storage = {write_block, read_block, has_blob, retain_blobs, &f}};
    struct array_stream in = {0};
    while (!k.has_failed && array_stream_pending(&k.out).size < BUFFERED_MOST &&
           exchange_messages(&k, &in, order->socket))
        array_keeper_advance(&k);
    array_keeper_free(&k);
    array_stream_free(&in);
    close_file(&f);
    if (f.folder >= 0) close(f.folder);
}
