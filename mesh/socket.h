// Wrapper of libzmq for links and admission, which handles libzmq's pitfalls in one place: every socket speaks CURVE,
// closes without lingering, bounds a frame's size and a handshake's time, and has a monitor that reports its TCP
// connections. One thread a socket.
//
// libzmq 4.3.4 and 4.3.5 abort the process (`Assertion failed: !_io_error`) when they write to a connection that was
// reset while its receive queue was full. Two writes lack the check: a PING of the heartbeat's timer, and the PONG for
// a PING that was read together with the message that didn't fit. Any peer can send such a PING. So no receive queue
// has a limit, and the owner of a socket bounds what waits there (links_window.c). TCP's keepalive finds a vanished
// peer, and keeps the connection in the tables of NAT routers.
#ifndef MESH_SOCKET_H
#define MESH_SOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <zmq.h>

#include "core/bytes.h"
#include "core/error.h"
#include "mesh/address.h"
#include "mesh/identity/identity.h"

enum { SOCKET_PARTS_MAX = 4, SOCKET_USER_ID_HEX = 64 };

struct socket_options {
    const struct identity_curve *curve;
    int handshake_ms;
    int connect_ms;
    int linger_ms;
    bool is_private;  // it is a private mesh's link, which carries the shards of large models
};

// A bound ROUTER; `port` gets its port. CORE_ERR_REFUSED if no gate (mesh/gate.h) is open in the context, since the
// listener would then accept everyone. CORE_ERR_IN_USE, CORE_ERR_UNREACHABLE (not our address), CORE_ERR_MALFORMED,
// CORE_ERR_IO. `monitor` gets its monitor.
CORE_MUST_USE enum core_err socket_listen(void *context, const struct socket_options *options, const struct address *at,
                                          const char *monitor_name, void **socket, void **monitor, uint16_t *port);
// A DEALER that connects to `at`, where only the owner of the key `server` can answer. It never reconnects: a closed
// connection is a closed channel.
CORE_MUST_USE enum core_err socket_dial(void *context, const struct socket_options *options, const struct address *at,
                                        const uint8_t server[IDENTITY_CURVE_SIZE], const char *monitor_name,
                                        void **socket, void **monitor);
// Closes both; NULLs are fine.
void socket_close(void *socket, void *monitor);

// The largest frame that the socket takes.
uint32_t socket_frame_max(const struct socket_options *options);

// ---- monitor ----

struct socket_event {
    uint16_t event;  // ZMQ_EVENT_*
    uint32_t value;  // a file descriptor, an errno or a protocol error
};
// The next event; false when there is none.
bool socket_monitor_next(void *monitor, struct socket_event *out);

// ---- messages ----

// All parts of one message. Parts past SOCKET_PARTS_MAX are dropped, but counted.
struct socket_message {
    zmq_msg_t parts[SOCKET_PARTS_MAX];
    size_t count;
};
// False when there is none. Close what was received with `socket_message_close`.
bool socket_receive(void *socket, struct socket_message *out);
void socket_message_close(struct socket_message *m);
struct slice socket_part(struct socket_message *m, size_t index);

// ---- TCP connections ----
// `host` and `port` are from socket_peer when the connection began. If the descriptor was closed and reused since,
// these functions do nothing.

// The peer's address ("10.0.0.2") and port; false if the connection is closed.
bool socket_peer(int fd, char *host, size_t size, uint16_t *port);
// Whether it is still that connection.
bool socket_is(int fd, const char *host, uint16_t port);
// Whether the connection is mute: nothing that we send is acknowledged, and nothing arrives. Redial in that case. TCP
// retries at growing intervals, so after an outage the connection stays mute for as long again, and for a quarter of an
// hour if this machine lost its address. A slow reader still answers TCP's probes: LINK_SLOW handles it.
// TCP_USER_TIMEOUT (ZMQ_TCP_MAXRT) would end that one too, because it counts the time with a closed window.
bool socket_is_mute(int fd, const char *host, uint16_t port);
// Limits those intervals, from Linux 6.15 on. A retry that falls into a second drop then costs 30 s, and not 120.
void socket_limit_backoff(int fd);
bool socket_stalls(int fd);  // the same for a socket outside libzmq
// Bytes that an accepted connection has received so far; 0 if it is closed.
uint64_t socket_received(int fd, const char *host, uint16_t port);
// Shuts an accepted connection down, since libzmq's ROUTER can't drop one peer.
void socket_shutdown(int fd, const char *host, uint16_t port);

#endif
