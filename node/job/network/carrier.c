// The carrier: the process in a sandbox that moves packets between the job's device and the peer (job_network.h).
#include <err.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/sockets.h"
#include "node/job/network/job_network.h"
#include "node/job/network/packet.h"
#include "node/sandbox/job_device.h"

enum { POLL_DEVICE, POLL_FROM_PEER, POLL_TO_PEER, POLL_FENCES, POLL_COUNT };
enum {
    ROUTED_HEAD = WARM_HEAD + WARM_ROUTE_HEAD,
    BATCH_PACKETS = 256,  // Then the other direction has its turn.
    READY_MAX = 1 << 20,  // Beyond it the peer is behind, and packets wait in the device.
    HELD_MAX = 16 << 20,  // four TCP connections' largest windows
};

struct carrier {
    struct carrier_options options;
    struct warm_queue ready, held;  // frames
    bool is_fencing;
    size_t fenced_size;  // the first bytes of `held`, which were read before the present fence began
    uint8_t batch[WARM_READ_MAX];
    uint8_t arrived[WARM_READ_MAX];
    size_t arrived_size;  // of a frame that was read in part
};

__attribute__((noreturn)) static void fail(const char *cause)
{
    errx(EXIT_FAILURE, "the job's network has failed: %s", cause);
}

static bool would_block(void)
{
    return errno == EAGAIN || errno == EINTR;
}

static void add_frames(struct warm_queue *q, struct slice frames)
{
    if (!warm_queue_add(q, frames)) fail("no memory");
}

// ---- to the peer ----

static size_t write_some(const struct carrier *c, struct slice bytes)
{
    const ssize_t size = bytes.size ? write(c->options.out, bytes.data, bytes.size) : 0;
    if (size < 0 && !would_block()) fail("the peer has closed its pipe");
    return size < 0 ? 0 : (size_t)size;
}

static void send_frames(struct carrier *c, struct slice frames)
{
    const size_t written = c->ready.size ? 0 : write_some(c, frames);
    add_frames(&c->ready, (struct slice){frames.data + written, frames.size - written});
}

static void send_ready(struct carrier *c)
{
    if (c->ready.size) warm_queue_take(&c->ready, write_some(c, warm_queue_bytes(&c->ready)));
}

// ---- fences ----

static void begin_fence(struct carrier *c)
{
    static const uint8_t request[] = {FENCE_PACKETS, 0};
    check(!c->is_fencing);
    if (send(c->options.fences, request, sizeof request, MSG_NOSIGNAL) != sizeof request) fail("the mounts have ended");
    c->is_fencing = true;
    c->fenced_size = c->held.size;
}

static void release_held(struct carrier *c, size_t size)
{
    check(size <= c->held.size);
    if (!size) return;
    send_frames(c, (struct slice){warm_queue_bytes(&c->held).data, size});
    warm_queue_take(&c->held, size);
}

static void finish_fence(struct carrier *c)
{
    uint8_t byte;
    if (!c->is_fencing || recv(c->options.fences, &byte, 1, 0) != 1) fail("the mounts have ended");
    c->is_fencing = false;
    release_held(c, atomic_load(c->options.needs_fence) ? c->fenced_size : c->held.size);
    if (c->held.size) begin_fence(c);
}

// Bare ACKs go ahead, or a host that keeps writing a log would receive only one window for each fence.
static void hold_frames(struct carrier *c, struct slice frames)
{
    while (frames.size) {
        enum warm_frame_kind kind;
        struct packet packet;
        const uint8_t *start = frames.data;
        const struct slice body = warm_frames_next(&frames, &kind), frame = {start, WARM_HEAD + body.size};
        check(packet_read(&packet, (struct slice){start + ROUTED_HEAD, frame.size - ROUTED_HEAD}));
        if (packet.is_bare_ack)
            add_frames(&c->ready, frame);
        else if (c->held.size + frame.size <= HELD_MAX)
            add_frames(&c->held, frame);
    }
    if (c->held.size && !c->is_fencing) begin_fence(c);
}

// ---- from the device ----

// Puts a frame's head before the packet. Returns the frame's size; 0: the packet is for no host of a job.
static size_t frame_packet(uint8_t *frame, size_t packet_size)
{
    struct packet packet;
    uint32_t receiver;
    if (!packet_read(&packet, (struct slice){frame + ROUTED_HEAD, packet_size})) return 0;
    if (!job_device_find_host(packet.destination, &receiver)) return 0;
    struct writer head = writer_over(frame, ROUTED_HEAD);
    write_u32(&head, (uint32_t)(WARM_ROUTE_HEAD + packet_size));
    write_u8(&head, WARM_ROUTED);
    write_u64(&head, 0);
    write_u16(&head, (uint16_t)receiver);
    return ROUTED_HEAD + packet_size;
}

static void read_device(struct carrier *c)
{
    size_t size = 0;
    for (int count = 0; count < BATCH_PACKETS && size + WARM_FRAME_MAX <= sizeof c->batch; count++) {
        // Linux's largest segment leaves room for our heads. A longer packet would be cut, and fail packet_read.
        const ssize_t got = read(c->options.device, c->batch + size + ROUTED_HEAD, WARM_FRAME_MAX - ROUTED_HEAD);
        if (got < 0 && would_block()) break;
        if (got < 0) fail(strerror(errno));
        if (got <= WARM_FRAME_MAX - ROUTED_HEAD) size += frame_packet(c->batch + size, (size_t)got);
    }
    // The flag is read after the packets, so it covers each file that was closed before one of them was sent.
    if (c->held.size || atomic_load(c->options.needs_fence))
        hold_frames(c, (struct slice){c->batch, size});
    else
        send_frames(c, (struct slice){c->batch, size});
}

// ---- to the device ----

static void deliver_packet(const struct carrier *c, struct slice body)
{
    struct reader in = reader_over(body.data, body.size);
    (void)read_u64(&in);
    const uint32_t sender = read_u16(&in);
    if (in.failed || sender >= JOB_DEVICE_HOSTS_MAX) return;
    const struct slice packet = {body.data + in.at, body.size - in.at};
    // The kernel refuses what else is wrong with it, and that is a lost packet, too.
    if (packet_is_acceptable(packet, job_device_address(sender), c->options.address))
        (void)!write(c->options.device, packet.data, packet.size);
}

static void read_peer(struct carrier *c)
{
    struct warm_frames found;
    const ssize_t got = read(c->options.in, c->arrived + c->arrived_size, sizeof c->arrived - c->arrived_size);
    if (got < 0 && would_block()) return;
    if (got <= 0) fail("the peer has closed its pipe");
    const size_t size = c->arrived_size + (size_t)got;
    if (!warm_frames_find_also((struct slice){c->arrived, size}, WARM_ROUTED, &found)) fail("an invalid frame");
    c->arrived_size = size - found.bytes.size;
    check(c->arrived_size < WARM_FRAME_MAX);
    while (found.bytes.size) {
        enum warm_frame_kind kind;
        const struct slice body = warm_frames_next(&found.bytes, &kind);
        if (kind == WARM_ROUTED) deliver_packet(c, body);
    }
    memmove(c->arrived, c->arrived + size - c->arrived_size, c->arrived_size);
}

void carrier_run(const struct carrier_options *options)
{
    static struct carrier c;
    c.options = *options;
    (void)signal(SIGPIPE, SIG_IGN);
    folder_set_nonblocking(options->device);
    folder_set_nonblocking(options->in);
    folder_set_nonblocking(options->out);
    begin_fence(&c);  // From then on, the mounts know that this host may have heard of other hosts' changes.
    for (;;) {
        struct pollfd polled[POLL_COUNT] = {
            [POLL_DEVICE] = {.fd = c.ready.size < READY_MAX ? options->device : -1, .events = POLLIN},
            [POLL_FROM_PEER] = {.fd = options->in, .events = POLLIN},
            [POLL_TO_PEER] = {.fd = c.ready.size ? options->out : -1, .events = POLLOUT},
            [POLL_FENCES] = {.fd = options->fences, .events = POLLIN}};
        if (poll(polled, POLL_COUNT, -1) < 0) continue;
        if (polled[POLL_FROM_PEER].revents) read_peer(&c);
        if (polled[POLL_FENCES].revents) finish_fence(&c);
        if (polled[POLL_DEVICE].revents) read_device(&c);
        send_ready(&c);
        check(c.held.size <= HELD_MAX && c.ready.size <= READY_MAX + HELD_MAX + sizeof c.batch);
        check(!c.held.size || c.is_fencing);
    }
}
