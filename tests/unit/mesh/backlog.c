// A peer that is behind with reading: libzmq survives a reset of its connection, and the window bounds what waits.
#include "unit/mesh/peers.h"

#include <netinet/tcp.h>
#include <poll.h>

#include "mesh/links_internal.h"

// ---- resets ----

// With their framing, these messages are more than libzmq's default queue takes.
enum { UNREAD = 1100, FRAMED_BYTES = 2 + 33 + 1, HELD_MAX = 1 << 20 };

static void set_option(void *socket, int option, int value)
{
    assert_int_equal(zmq_setsockopt(socket, option, &value, sizeof value), 0);
}

// A plain libzmq socket that sends ZMTP's PINGs. It is the client of `server`, or without one a server.
static void *open_pinger(void *context, const struct identity_curve *own, const uint8_t *server)
{
    void *s = zmq_socket(context, ZMQ_DEALER);
    set_option(s, ZMQ_LINGER, 0);
    set_option(s, ZMQ_SNDHWM, 0);
    set_option(s, ZMQ_RECONNECT_IVL, -1);
    set_option(s, ZMQ_HEARTBEAT_IVL, 1);
    set_option(s, ZMQ_HEARTBEAT_TIMEOUT, GUARD_MS);
    assert_int_equal(zmq_setsockopt(s, ZMQ_CURVE_SECRETKEY, own->secret_key, IDENTITY_CURVE_SIZE), 0);
    if (server) {
        assert_int_equal(zmq_setsockopt(s, ZMQ_CURVE_PUBLICKEY, own->public_key, IDENTITY_CURVE_SIZE), 0);
        assert_int_equal(zmq_setsockopt(s, ZMQ_CURVE_SERVERKEY, server, IDENTITY_CURVE_SIZE), 0);
    } else {
        set_option(s, ZMQ_CURVE_SERVER, 1);
    }
    return s;
}

static int connect_to(uint16_t port)
{
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

static bool has_event(void *monitor, uint16_t event)
{
    struct socket_event e;
    while (socket_monitor_next(monitor, &e))
        if (e.event == event) return true;
    return false;
}

// Forwards bytes between two connections until our socket has a message.
static void forward_until_message(int a, int b, void *ours)
{
    struct socket_message m;
    for (const uint64_t end_ms = mono_ms() + GUARD_MS; !socket_receive(ours, &m);) {
        struct pollfd ends[2] = {{.fd = a, .events = POLLIN}, {.fd = b, .events = POLLIN}};
        assert_true(mono_ms() < end_ms && poll(ends, 2, 1) >= 0);
        for (int i = 0; i < 2; i++) {
            uint8_t bytes[4096];
            if (!ends[i].revents) continue;
            const ssize_t size = read(ends[i].fd, bytes, sizeof bytes);
            assert_true(size > 0 && write(ends[!i].fd, bytes, (size_t)size) == size);
        }
    }
    socket_message_close(&m);
}

// The test sits between the pinger and our socket. It hands over many messages with PINGs among them, and resets the
// connection before our socket's owner reads any.
static void reset_behind_messages(void *pinger, int from, int to, void *ours, void *monitor)
{
    assert_int_equal(zmq_send(pinger, "x", 1, 0), 1);
    forward_until_message(from, to, ours);
    uint8_t *held = malloc(HELD_MAX);
    size_t size = 0;
    for (int i = 1; i <= UNREAD; i++) {
        assert_int_equal(zmq_send(pinger, "x", 1, 0), 1);
        // After each tenth, more bytes come than the messages have: those of a PING.
        for (const size_t before = size; i % 10 == 0 && size <= before + 10 * FRAMED_BYTES;) {
            const ssize_t got = read(from, held + size, HELD_MAX - size);
            assert_true(got > 0);
            size += (size_t)got;
        }
    }
    assert_int_equal(write(to, held, size), size);
    free(held);
    const struct linger at_once = {.l_onoff = 1};
    assert_int_equal(setsockopt(to, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once), 0);
    close(to);
    // A libzmq that has stopped reading reports nothing, and aborts during the reads below.
    for (int tries = 0; tries < 1000 && !has_event(monitor, ZMQ_EVENT_DISCONNECTED); tries++)
        zmq_poll(&(zmq_pollitem_t){.socket = monitor, .events = ZMQ_POLLIN}, 1, 5);
    for (int i = 0; i < UNREAD / 2; i++) {
        struct socket_message m;
        assert_int_equal(zmq_poll(&(zmq_pollitem_t){.socket = ours, .events = ZMQ_POLLIN}, 1, GUARD_MS), 1);
        assert_true(socket_receive(ours, &m));
        socket_message_close(&m);
    }
    close(from);
}

static void survive_reset(bool listens)
{
    struct identity_curve own, other;
    assert_int_equal(identity_curve_pair(&peers[0].key, &own) | identity_curve_pair(&peers[1].key, &other), 0);
    const struct socket_options options = {.curve = &own, .handshake_ms = GUARD_MS, .connect_ms = GUARD_MS};
    void *context = zmq_ctx_new(), *theirs = zmq_ctx_new(), *ours, *monitor;
    struct gate *gate;
    assert_int_equal(gate_open(context, &gate), CORE_ERR_OK);
    struct address at = {.host = "127.0.0.1"};
    uint16_t port;
    const int between = closed_port(&port);
    assert_int_equal(listen(between, 1), 0);
    void *pinger = open_pinger(theirs, &other, listens ? own.public_key : NULL);
    char endpoint[64];
    snprintf(endpoint, sizeof endpoint, "tcp://127.0.0.1:%u", port);
    assert_int_equal(zmq_connect(pinger, endpoint), 0);
    const int from = accept(between, NULL, NULL);
    at.port = listens ? 0 : port;
    if (listens)
        assert_int_equal(socket_listen(context, &options, &at, "m", &ours, &monitor, &port), CORE_ERR_OK);
    else
        assert_int_equal(socket_dial(context, &options, &at, other.public_key, "m", &ours, &monitor), CORE_ERR_OK);
    reset_behind_messages(pinger, from, listens ? connect_to(port) : accept(between, NULL, NULL), ours, monitor);
    close(between);
    zmq_close(pinger);
    zmq_ctx_term(theirs);
    socket_close(ours, monitor);
    zmq_ctx_shutdown(context);
    gate_close(gate);
    zmq_ctx_term(context);
}

static void a_listener_survives_a_reset_behind_unread_messages(void **state)
{
    survive_reset(true);
}

static void a_dialler_survives_a_reset_behind_unread_messages(void **state)
{
    survive_reset(false);
}

// ---- links ----

static struct link *open_link(void)
{
    open_peer(0);
    open_peer(1);
    dial(0, 1);
    until(joined(0, 1));
    return links_find(peers[0].links, &peers[1].key.id);
}

static int option_of(int fd, int level, int option)
{
    int value;
    socklen_t size = sizeof value;
    assert_int_equal(getsockopt(fd, level, option, &value, &size), 0);
    return value;
}

static void both_ends_have_a_keepalive_that_outlasts_a_pin(void **state)
{
    const int dialled = open_link()->channels[CHANNEL_CONTROL].fd;
    const struct link *accepted = links_find(peers[1].links, &peers[0].key.id);
    const int fds[] = {dialled, peers[1].links->conns[accepted->channels[CHANNEL_CONTROL].conn].fd};
    for (int i = 0; i < 2; i++) {
        assert_true(option_of(fds[i], SOL_SOCKET, SO_KEEPALIVE));
        assert_in_range(option_of(fds[i], IPPROTO_TCP, TCP_KEEPIDLE), 60, 239);
        const int probing_s =
            option_of(fds[i], IPPROTO_TCP, TCP_KEEPINTVL) * option_of(fds[i], IPPROTO_TCP, TCP_KEEPCNT);
        assert_true(probing_s * 1000 > LINKS_PATIENCE_MS);
    }
}

// Both ends fill their windows before either reads, so each one's report has to pass its own queue.
static void senders_wait_for_their_readers(void **state)
{
    enum { COUNT = 3 * WINDOW_TOKENS };
    open_link();
    for (int from = 0; from < 2; from++) {
        struct links *reader = peers[!from].links;
        const struct link *link = links_find(peers[from].links, &peers[!from].key.id);
        for (uint64_t i = 0; i < COUNT; i++) assert_int_equal(send_ping(from, !from, i), CORE_ERR_OK);
        peers[!from].links = NULL;  // not pumped
        until(!window_is_open(link));
        pump();
        assert_true(link->queues[LINK_CLASS_CONTROL].count >= COUNT - WINDOW_TOKENS);
        peers[!from].links = reader;
    }
    until(peers[0].next_nonce == COUNT && peers[1].next_nonce == COUNT);
    assert_false(peers[0].out_of_order || peers[1].out_of_order);
}

// libzmq delivers no part of a message before its last one.
static void a_member_that_ignores_the_window_is_let_go(void **state)
{
    enum { PART = 1 << 20, PARTS = 56 + WIRE_FRAME_MAX / PART };
    static uint8_t part[PART];
    void *dealer = open_link()->channels[CHANNEL_CONTROL].dealer;
    for (int i = 0; i <= PARTS; i++)
        assert_int_equal(zmq_send_const(dealer, part, PART, i < PARTS ? ZMQ_SNDMORE : 0), PART);
    const struct link *link = links_find(peers[1].links, &peers[0].key.id);
    const struct conn *c = &peers[1].links->conns[link->channels[CHANNEL_CONTROL].conn];
    for (const uint64_t end_ms = mono_ms() + GUARD_MS; socket_received(c->fd, c->host, c->port) < PARTS * PART;)
        assert_true(mono_ms() < end_ms && poll(NULL, 0, 5) == 0);
    stall_review(peers[1].links, links_find(peers[1].links, &peers[0].key.id), true);
    assert_true(link->closing);
    assert_int_equal(link->closing_reason, LINK_NO_CREDIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_listener_survives_a_reset_behind_unread_messages, setup, teardown),
        cmocka_unit_test_setup_teardown(a_dialler_survives_a_reset_behind_unread_messages, setup, teardown),
        cmocka_unit_test_setup_teardown(both_ends_have_a_keepalive_that_outlasts_a_pin, setup, teardown),
        cmocka_unit_test_setup_teardown(senders_wait_for_their_readers, setup, teardown),
        cmocka_unit_test_setup_teardown(a_member_that_ignores_the_window_is_let_go, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
