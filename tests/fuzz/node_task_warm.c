// Both ends of a warm worker's channel in one peer, which sends to itself. The input says what the program and the
// worker write, and which false OPEN, DATA and STATE arrive between the true ones. Whatever comes, both read only whole
// frames, and only the program reads notices. The worker may be a holder: then it alone reads rosters and ROUTED
// frames, and the input also says how the link to another rank behaves, and what arrives over it. Or it is
// the carrier of a job's network, with lossy routes.
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "node/control/control_server.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/runtime.h"
#include "node/task/tasks.h"
#include "node/task/workers/warm_routes.h"

enum { NUMBER = 7, EVENTS = 64 };

// The program's end of its socket, or the worker's of its pipes.
struct outside {
    int fd;
    bool gets_notices;
    uint8_t head[WARM_HEAD];
    uint32_t head_size, left;  // left: bytes of the present frame
    uint32_t lasts;
};

static struct tasks all;
static struct runtime runtime;
static struct self self;
static uint8_t room[WARM_READ_MAX];
static const struct core_id far = {{9}};
static const struct warm_role *role;
static enum core_err line;  // the answer of the link to `far`

static enum core_err carry(struct tasks *tasks, const struct core_id *to, const struct message *m, bool may_dial,
                           uint64_t waited_ms)
{
    struct warm_frames found;
    (void)tasks, (void)to, (void)may_dial, (void)waited_ms;
    check(warm_frames_find_also(m->bulk, WARM_ROUTED, &found) && found.bytes.size == m->bulk.size && !found.lasts);
    check(m->bulk.size <= WARM_READ_MAX);
    return line;
}

static struct warm_channel *find(bool asks)
{
    struct warm_channel *c = all.warm.first;
    while (c && c->asks != asks) c = c->next;
    return c;
}

static struct warm_channel *add(bool asks, struct outside *outside)
{
    int ends[2];
    struct warm_channel *c = warm_channel_add(&all, &self.key.id, NUMBER, asks, role);
    if (!c || socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) ||
        !warm_stream_attach(&c->stream, ends[0], ends[0]))
        abort();
    *outside = (struct outside){.fd = ends[1], .gets_notices = asks};
    c->phase = CHANNEL_WAITING;
    return c;
}

// Its worker runs, and never loses its turn.
static void add_lender(struct outside *worker)
{
    static struct task task = {.all = &all};
    static struct task_part part = {.task = &task, .stage = PART_RUNNING, .began_ms = UINT64_MAX / 2};
    struct warm_channel *c = add(false, worker);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, c->steer)) abort();
    const struct core_id hosts[] = {self.key.id, far};
    if (role->is_lossy) check(!warm_routes_open_lossy(c, 0, 0, (struct slice){hosts[0].bytes, sizeof hosts}));
    c->task = &task;
    c->part = &part;
    c->phase = CHANNEL_RUNNING;
    c->seconds = c->idle_s = 60;
    snprintf(c->idle_capacity, sizeof c->idle_capacity, "%d", 1 << 30);
    warm_channel_say(c, WARM_WAITS, 1);
    warm_channel_say(c, WARM_STARTED, 0);
}

static void drain(struct outside *o)
{
    for (ssize_t n; (n = read(o->fd, room, sizeof room)) > 0;) {
        for (size_t at = 0, step; at < (size_t)n; at += step) {
            step = !o->left ? 1 : o->left < (size_t)n - at ? o->left : (size_t)n - at;
            if (o->left)
                o->left -= (uint32_t)step;
            else
                o->head[o->head_size++] = room[at];
            if (o->head_size < WARM_HEAD) continue;
            struct reader r = reader_over(o->head, WARM_HEAD);
            o->left = read_u32(&r);
            o->head_size = 0;
            o->lasts += o->head[4] == WARM_LAST;
            const bool has_routes = !o->gets_notices && role != &warm_program_role;
            check(o->left <= WARM_FRAME_MAX - WARM_HEAD);
            check(o->head[4] <= (o->gets_notices ? WARM_NOTICE : WARM_NOTE) ||
                  (has_routes && (o->head[4] == WARM_ROUTED || o->head[4] == WARM_ROSTER)));
        }
    }
}

// Up to four frames, of which the last is a LAST one.
static struct slice make_frames(struct reader *in)
{
    struct writer w = writer_over(room, sizeof room);
    for (int left = read_u8(in) % 4; left >= 0; left--) {
        const uint32_t size = (uint32_t)(input_number(in, 3) % (WARM_FRAME_MAX - WARM_HEAD + 1));
        write_u32(&w, size);
        write_u8(&w, left ? read_u8(in) % WARM_NOTICE : WARM_LAST);
        memset(room + w.size, 0xff, size);
        w.size += size;
    }
    return (struct slice){room, input_spoil(in, room, w.size, sizeof room)};
}

// A roster whose ranks are this peer, `far` or empty; or up to four ROUTED frames.
static struct slice make_routed(struct reader *in, enum warm_frame_kind kind, uint64_t epoch, uint64_t rank)
{
    const struct core_id ids[] = {self.key.id, far, {{0}}};
    struct writer w = writer_over(room, sizeof room);
    for (int left = kind == WARM_ROUTED ? read_u8(in) % 4 : 0; left >= 0; left--) {
        const uint32_t count = (uint32_t)(input_number(in, 3) % (kind == WARM_ROUTED ? 65000 : WARM_RANKS_MAX + 2));
        write_u32(&w, WARM_ROUTE_HEAD + count * (kind == WARM_ROUTED ? 1 : CORE_ID_SIZE));
        write_u8(&w, (uint8_t)kind);
        write_u64(&w, epoch);
        write_u16(&w, (uint16_t)input_number(in, rank));
        const uint32_t turn = read_u8(in);
        for (uint32_t i = 0; kind == WARM_ROSTER && i < count; i++) write_bytes(&w, &ids[(i + turn) % 3], CORE_ID_SIZE);
        if (kind == WARM_ROUTED) memset(room + w.size, 0xff, count), w.size += count;
    }
    return (struct slice){room, input_spoil(in, room, w.size, sizeof room)};
}

static void route(struct reader *in, const struct outside ends[2])
{
    static const enum core_err answers[] = {CORE_ERR_OK, CORE_ERR_WOULD_BLOCK, CORE_ERR_UNREACHABLE};
    const uint8_t how = read_u8(in), what = how % 8;
    const uint64_t epoch = how / 128;
    const struct slice frames = make_routed(in, what ? WARM_ROUTED : WARM_ROSTER, epoch, what > 0);
    if (what < 3) (void)!write(ends[what > 0].fd, frames.data, frames.size);
    if (what == 3) line = answers[how / 8 % 3];
    if (what == 4) warm_routes_gone(&all, &far);
    if (what == 5) warm_routes_second(&all);
    if (what < 6) return;
    struct message m = {.type = MESSAGE_WORKER_ROUTED, .worker_routed = {self.key.id, epoch, .serial = how / 8 % 8}};
    if (role->is_lossy && how / 8 % 8) m.worker_routed.serial += WARM_SERIAL_LOSSY;
    m.worker_routed.from = input_number(in, 1);
    m.worker_routed.to = input_number(in, 0);
    void *bulk = memcpy(malloc(frames.size), room, frames.size);  // nothing lies behind it
    m.bulk = (struct slice){bulk, frames.size};
    (void)!warm_message(&all, &far, &m);
    free(bulk);
}

static void send_false(struct reader *in, uint8_t how)
{
    const bool asks = how & 8;  // the sender
    const struct warm_channel *to = find(!asks);
    struct message m = {.type = how & 16 ? MESSAGE_WORKER_STATE : how & 32 ? MESSAGE_WORKER_OPEN : MESSAGE_WORKER_DATA};
    uint64_t n[5];
    for (size_t i = 0; i < sizeof n / sizeof *n; i++) n[i] = input_number(in, 0);
    if (m.type == MESSAGE_WORKER_STATE) {
        m.worker_state = (struct message_worker_state){NUMBER + n[0], asks, WARM_WAITS + n[1], n[2]};
        m.bulk = input_bytes(in, WARM_TEXT);
    } else if (m.type == MESSAGE_WORKER_DATA) {
        m.worker_data = (struct message_worker_data){NUMBER + n[0], asks, (to ? to->received : 0) + 1 + n[1], n[2]};
        m.bulk = make_frames(in);
    } else {
        m.worker_open = (struct message_worker_open){.number = n[0],
                                                     .cpus = n[1],
                                                     .memory = n[2],
                                                     .seconds = 1 + n[3],
                                                     .idle_s = n[4],
                                                     .folders = input_bytes(in, 255)};
        memcpy(room, TASK_KERNEL_WORD, sizeof TASK_KERNEL_WORD);
        m.bulk = (struct slice){room, input_spoil(in, room, sizeof TASK_KERNEL_WORD, TASK_PROGRAM_MAX)};
    }
    void *bulk = memcpy(malloc(m.bulk.size), m.bulk.size ? m.bulk.data : room, m.bulk.size);  // nothing lies behind it
    m.bulk.data = bulk;
    (void)!warm_message(&all, &self.key.id, &m);
    free(bulk);
}

static void turn(void)
{
    struct warm_channel *lender = find(false);
    if (lender && lender->phase == CHANNEL_ENDING) lender->part = NULL;  // its process has ended
    warm_tick(&all);
    warm_ready(&all);
    warm_tick(&all);
    for (const struct warm_channel *c = all.warm.first; c; c = c->next) {
        check(c->stream.credit <= WARM_WINDOW && c->stream.routed <= c->stream.pending.size &&
              c->stream.pending.size - c->stream.routed <= WARM_WINDOW + 3 * (size_t)WARM_FRAME_MAX &&
              c->stream.unsent.size < 2 * (size_t)WARM_READ_MAX);
        check(warm_routes_kept(c) <= (role->is_lossy ? WARM_LOSSY_BYTES : WARM_KEPT_MAX + 2 * WARM_READ_MAX));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct control_server control = {.pools[SESSION_PROGRAMS].most = CONTROL_PROGRAMS_MAX};
    static struct node_options options;
    static struct network network;
    static const struct warm_role lossy = {.is_lossy = true, .kill = warm_lender_kill};  // as a job's network
    static const struct warm_role *const roles[] = {&warm_program_role, &warm_holder_role, &lossy, &warm_holder_role};
    struct reader in = reader_over(data, size);
    struct outside ends[2];  // the program and the worker
    signal(SIGPIPE, SIG_IGN);
    self.options = &options;
    self.key.id.bytes[0] = 1;
    role = roles[read_u8(&in) % 4];
    line = CORE_ERR_OK;
    runtime.now_ms = 1000;
    // A peer that stops refuses every valid OPEN, so no sandbox starts.
    all = (struct tasks){
        .stopping = true, .rt = &runtime, .self = &self, .control = &control, .network = &network, .warm.carry = carry};
    (void)add(true, &ends[0]);
    add_lender(&ends[1]);
    for (uint32_t i = 0; i < EVENTS && (i < 2 || in.at < in.size); i++) {
        const uint8_t how = read_u8(&in);
        const struct slice frames = how % 8 < 3 ? make_frames(&in) : (struct slice){0};
        if (frames.size) (void)!write(ends[(i + how / 8) % 2].fd, frames.data, frames.size);
        if (how % 8 == 3) runtime.now_ms += (uint64_t)read_u8(&in) << how / 8 % 16;
        if (how % 8 == 4 && how > 200) (void)shutdown(ends[how / 8 % 2].fd, SHUT_RDWR);
        if (how % 8 > 4 && role != &warm_program_role && how < 192)
            route(&in, ends);
        else if (how % 8 > 4)
            send_false(&in, how);
        turn();
        for (int k = 0; k < 2 && !(how & 64); k++) drain(&ends[k]);
    }
    check(size > 0 || (ends[0].lasts == 1 && ends[1].lasts == 1));  // without a change a call gets its answer
    warm_close(&all);
    for (int k = 0; k < 2; k++) close(ends[k].fd);
    return 0;
}
