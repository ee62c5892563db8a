// Links to other peers over libzmq: one listening port (ROUTER), a DEALER for each channel that we dialled, CURVE on
// all. A link has two channels, control and bulk, each a connection of its own, so that a large state never delays a
// heartbeat. The bulk channel opens with the first bulk message: through shared memory between peers of one host,
// sealed by an AEAD over a TCP connection of its own (mesh/bulk/bulk.h) otherwise, and over CURVE where neither can be
// made.
//
//   who      CURVE pins the key we dial; ZAP (mesh/gate.h) gives the key of a peer that dials us; the first message
//            must be a HELLO whose certificate verifies and is for that key. Routing ids are libzmq's own, bound to
//            that key.
//   dials    a dial waits for its turn (links_turns.c), races its addresses (links_race.c), and then asks relays.
//   table    it grows with the need; beyond `usual_links`, unused links end without a loss (links_part.c).
//   crossing if two peers dial each other, the connection that the lower id dialled stays.
//   relays   a link may go through a third member, which forwards its connections without reading them (links_relay.c)
//   guests   a public mesh's steward also accepts guests (links_guests.c). link_rules.h says what may pass each link.
//   bulk     the receiver grants bytes (CREDIT); the sender keeps the rest in a bounded queue and says WOULD_BLOCK.
//   window   control and casts have a credit, too, which the receiver renews as it reads (links_window.c).
//   classes  control, casts and bulk have queues of their own, so that control never waits behind casts; all are
//            bounded. A token bucket limits what a peer sends in each class: a flood is dropped and counted, and the
//            link closes if it continues. The link to a peer that reads nothing of our queue closes, too: LINK_SLOW.
//   down     a closed TCP connection is LINK_DOWN at once (socket monitors); gossip's monitor detects a silent peer;
//            TCP's keepalive is only the last resort.
//
// One thread owns it (the node's loop); libzmq's I/O thread and the gate's thread do the rest. No call blocks.
#ifndef MESH_LINKS_H
#define MESH_LINKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/connection.h"
#include "core/error.h"
#include "core/message.h"
#include "core/sign.h"
#include "mesh/address.h"
#include "mesh/address_block.h"
#include "mesh/bulk/neighbour.h"
#include "mesh/identity/certificate.h"
#include "mesh/identity/charter.h"
#include "mesh/relay/relay.h"
#include "mesh/resolver.h"

struct buffer;  // mesh/buffer.h
struct links;
struct zmq_pollitem_t;  // <zmq.h>

// Why a link went down, a dial failed or bytes were refused. X(name, text for a person)
#define LINK_REASONS(X)                                                                           \
    X(NONE, "no reason")                                                                          \
    X(CLOSED, "the connection closed")                                                            \
    X(SILENT, "no heartbeat")                                                                     \
    X(HANGUP, "closed by this peer")                                                              \
    X(GOODBYE, "closed by the other peer")                                                        \
    X(REPLACED, "replaced by a newer connection")                                                 \
    X(REFUSED_CONNECTION, "connection refused or no route")                                       \
    X(TIMED_OUT, "timed out")                                                                     \
    X(HANDSHAKE, "the handshake failed: another key answers there, or it isn't a mycel peer")     \
    X(TURNED_AWAY, "it rejected this peer's key (banned)")                                        \
    X(NO_HELLO, "the handshake timed out")                                                        \
    X(MALFORMED, "malformed bytes")                                                               \
    X(UNKNOWN_VERSION, "it runs an older release of mycel")                                       \
    X(UNKNOWN_TYPE, "an unknown type of message")                                                 \
    X(TOO_LARGE, "more bytes than allowed")                                                       \
    X(WRONG_MESH, "another mesh")                                                                 \
    X(WRONG_KEY, "its certificate is for another key")                                            \
    X(BAD_SIGNATURE, "invalid signature")                                                         \
    X(EXPIRED, "its certificate expired")                                                         \
    X(REVOKED, "its certificate was revoked")                                                     \
    X(NOT_ALLOWED, "not allowed")                                                                 \
    X(NO_INVITATION, "no invitation is open here: the token was used up, expired or was revoked") \
    X(BANNED, "banned")                                                                           \
    X(TOO_FAST, "too many tries")                                                                 \
    X(LIMIT, "limit reached")                                                                     \
    X(SLOW, "send timed out: it stopped reading")                                                 \
    X(FLOOD, "it kept exceeding its rate limit")                                                  \
    X(NO_CREDIT, "it exceeded its credit")                                                        \
    X(LANE, "its bulk channel failed")                                                            \
    X(UNKNOWN_NAME, "unknown host name")                                                          \
    X(NO_RESOLVER, "DNS lookup failed: no resolver answers")                                      \
    X(OURSELVES, "that is this peer's own address")                                               \
    X(NEWER_VERSION, "it runs a newer release of mycel")                                          \
    X(BUSY, "it is busy: too many connections or tries")                                          \
    X(UNUSED, "closed as unused")

enum link_reason {
#define LINK_REASON_ENUM(name, text) LINK_##name,
    LINK_REASONS(LINK_REASON_ENUM)
#undef LINK_REASON_ENUM
        LINK_REASON_COUNT
};

const char *link_reason_text(enum link_reason reason);
const char *link_reason_name(enum link_reason reason);  // "WRONG_KEY"
enum core_err link_reason_error(enum link_reason reason);
bool link_reason_is_release(enum link_reason reason);  // UNKNOWN_VERSION or NEWER_VERSION
// True if a dial that ends so is no sign of a death: the member's machine accepted the connection and the handshake
// timed out (NO_HELLO), or one side had no room for it (LIMIT, BUSY).
bool link_reason_is_overload(enum link_reason reason);

// How messages are queued, limited and counted.
enum link_class { LINK_CLASS_CONTROL, LINK_CLASS_CAST, LINK_CLASS_BULK, LINK_CLASS_COUNT };
const char *link_class_name(enum link_class c);  // "control", "cast", "bulk"

// Transport of a bulk channel.
enum link_way { LINK_WAY_NONE, LINK_WAY_CURVE, LINK_WAY_SEALED, LINK_WAY_SHARED, LINK_WAY_COUNT };
const char *link_way_name(enum link_way way);  // "none", "curve", "sealed", "shared"

// A token bucket: a message costs one token, and one more for each 4 KiB.
struct link_rate {
    uint32_t per_s;
    uint32_t burst;
};

struct links_options {
    const struct core_key *key;  // outlives the links, as do the next two
    const struct charter *charter;
    const struct revocations *revoked;  // may be NULL
    struct slice certificate;           // this peer's own; copied
    struct address listen;              // port 0: any free one
    bool no_listener;                   // dial only
    struct slice addresses;             // encoded address list for HELLO; copied
    struct core_hash host;              // equal for all peers of one machine
    uint64_t incarnation;               // sent in HELLO
    uint32_t max_links;                 // their memory is touched only when they exist; 0: 64
    uint32_t max_guests;                // guests' links on a steward, besides those
    uint32_t usual_links;               // beyond this, unused links are closed; 0: half of max_links, at most 128
    uint32_t max_handshakes;            // of this peer's dials at once; 0: 16
    uint32_t max_strangers;             // connections that haven't authenticated yet; 0: 512
    uint64_t control_queue_bytes;       // for each link, besides libzmq's queue; 0: 4 MiB
    uint64_t bulk_queue_bytes;          // for each link; 0: 128 MiB
    uint64_t bulk_window_bytes;         // credit that a peer gets; 0: 32 MiB
    int dial_timeout_ms;                // for the TCP connection to each address; 0: 3000
    int hello_timeout_ms;               // for CURVE and HELLO, once TCP is connected; 0: 20000
    int penalty_ms;                     // how long a key that sent hostile bytes is refused; 0: 30000
    uint64_t cast_queue_bytes;          // for each link; 0: 8 MiB
    int slow_ms;  // LINK_SLOW after this time with a queue from which the peer takes nothing; 0: 20000
    struct link_rate rates[LINK_CLASS_COUNT];  // limits for one peer's messages; {0}: defaults (links_limits.c)
    uint32_t bulk_ways;                        // allowed transports, bit 1 << LINK_WAY_*; 0: all
    uint16_t bulk_port;                        // port for sealed bulk channels; 0, or in use: any free one
    // Bandwidth limits for bulk to and from peers outside the LAN, in bytes a second for all of them together; 0: no
    // limit.
    uint64_t upload, download;
    bool no_relay;        // doesn't relay for others
    uint64_t relay_rate;  // limit for relayed bulk in bytes a second; 0: no limit
    // May be NULL. Whether the owner knows the id as a member's. An Ed25519 id and its twin (the sign bit flipped) have
    // one X25519 key: a HELLO whose id's twin is known is refused (LINK_WRONG_KEY).
    bool (*knows)(void *context, const struct core_id *id);
    // Whether the owner needs a link over which nothing passes. `is_pressed`: the table of one end is filling up. NULL:
    // it needs all. The context is that of `knows`.
    bool (*needs)(void *context, const struct core_id *id, bool is_pressed);
    void *knows_context;
    // May be NULL. Makes the links a closed set: an id that it excludes gets none, and nobody is admitted.
    bool (*excludes)(const struct core_id *id);
    resolver_lookup *lookup;  // looks up host names, in threads of its own (mesh/resolver.h); NULL: the system's
    void *lookup_context;
};

enum link_event_kind {
    LINK_EVENT_UP,              // id, certificate, addresses, host_id, incarnation, address, dialled_by_us, host, where
    LINK_EVENT_DOWN,            // id, reason
    LINK_EVENT_MESSAGE,         // id, message (views live during the call)
    LINK_EVENT_ADMIT,           // ticket, curve, message, address: answer with links_answer, now or within 5 s
    LINK_EVENT_ADDRESS_FAILED,  // id, address, reason: one address of a dial
    LINK_EVENT_DIAL_FAILED,     // id, reason: an overload at any address, else that of the last address
    LINK_EVENT_REFUSED,         // address and, if known, curve; reason: a peer's bytes were refused
    LINK_EVENT_CALLED,          // id: the member can't reach us, so we should dial it
};

struct link_event {
    enum link_event_kind kind;
    struct core_id id;
    enum link_reason reason;
    const char *text;     // details of the reason from the peer's REFUSED; "" for none
    const char *address;  // "127.0.0.1" of a peer that dialled us, "host:port" of one that we dialled; "" if unknown
    bool dialled_by_us;
    bool with_guest;           // UP, DOWN, MESSAGE: one end of the link is a guest, this peer or the other
    const char *host;          // UP: numeric address of the other end; "" if unknown or relayed
    int fd;                    // UP: the socket of the connection; -1 if unknown
    enum neighbour where;      // UP: distance of that address
    const struct core_id *by;  // UP: the relay that carries the link, or that introduced its ends (`met`); NULL: none
    bool met;
    const struct address *far;  // DOWN: where the other end was, if the ends had met; else NULL
    uint16_t far_from;          // .. and our port to it, for links_knock
    const struct certificate *certificate;
    struct slice certificate_bytes;
    struct slice addresses;    // from HELLO
    struct core_hash host_id;  // the machine's
    uint64_t incarnation;
    const struct message *message;
    // MESSAGE with bulk: the buffer that holds the bulk bytes. To use message->bulk after the call without a copy, keep
    // it (buffer_keep) and drop it later, from any thread. NULL without bulk.
    struct buffer *bulk;
    uint64_t ticket;
    const uint8_t *curve;  // 32 bytes, or NULL
};

// Called from links_process. All data that the event points to is valid during the call. It may call links_send,
// links_dial, links_hangup, links_ban and links_answer, not links_process or links_close.
typedef void links_handle(void *context, const struct link_event *event);

// Opens the context, the gate (before the listener) and the listener. CORE_ERR_IN_USE where the port is taken,
// CORE_ERR_UNREACHABLE where the address isn't ours, CORE_ERR_NO_MEMORY, CORE_ERR_IO.
CORE_MUST_USE enum core_err links_open(struct links **out, const struct links_options *options);
// Says goodbye and closes all links, without events.
void links_close(struct links *links);
uint16_t links_port(const struct links *links);  // the listener's port; 0 without a listener
// The port for sealed bulk channels; 0 before the first bulk message.
uint16_t links_bulk_port(const struct links *links);

// Fills in the items to wait for with zmq_poll, anew for each wait. Returns their count (at most `capacity`; needs
// links_pollitems_max()). Then call links_process, whether or not an item is ready: it is cheap.
size_t links_pollitems(struct links *links, struct zmq_pollitem_t *items, size_t capacity);
size_t links_pollitems_max(const struct links *links);
// How long a poll may wait before links_process must run again; -1: no limit. Call it before each wait.
int links_timeout_ms(struct links *links);
// Handles pending events. Each call does a bounded amount of work: if more is waiting, links_timeout_ms is 0.
void links_process(struct links *links, links_handle *handle, void *context);

// Dials the addresses side by side, including all addresses of a host name, until one answers as `id`; the outcome is
// LINK_EVENT_UP or DIAL_FAILED. After an overload, the next dial of that member pauses for up to 16 s, but a refused or
// unanswered connection is still reported at once. CORE_ERR_EXISTS where a link is up or being dialled (harmless),
// CORE_ERR_LIMIT, CORE_ERR_NO_MEMORY, CORE_ERR_MALFORMED (id or list), CORE_ERR_REFUSED (revoked or ourselves).
CORE_MUST_USE enum core_err links_dial(struct links *links, const struct core_id *id, struct slice addresses);
// A route to a member through a relay that both may have a link to.
struct links_relay {
    struct core_id by;
    enum relay_how how;
};
enum { LINKS_RELAYS_MAX = 7 };
// As links_dial, and through these relays in their order, before or after the addresses. The address list may be empty.
CORE_MUST_USE enum core_err links_dial_by(struct links *links, const struct core_id *id, struct slice addresses,
                                          const struct links_relay *relays, uint32_t count, bool before);
// For a relayed link that this peer dialled: both ends dial each other directly (MEET, MEET6). If their routers allow
// it, the link moves to the direct connection without an event. CORE_ERR_NOT_FOUND: there is no such link, or no part
// of it is relayed; CORE_ERR_UNREACHABLE: there is no link to the relay.
CORE_MUST_USE enum core_err links_meet(struct links *links, const struct core_id *id, enum relay_how how);
// Both ends know the address and port from which the other one connects, and dial it for a minute from our port `from`;
// the link comes up as any other. Harmless if there is a link or a dial already (CORE_ERR_EXISTS).
CORE_MUST_USE enum core_err links_knock(struct links *links, const struct core_id *id, const struct address *at,
                                        uint16_t from);
// Asks a reachable member to forward newcomers with this ticket to us (mesh/identity/invitation.h: invitation_pass),
// from now on and for as long as we have a link to it. NULL: only asks for the address where they would connect, for
// links_door.
CORE_MUST_USE enum core_err links_let_in(struct links *links, const struct core_id *relay,
                                         const struct core_hash *ticket);
bool links_door(const struct links *links, const struct core_id *relay, struct address *out);
// Closes a link or gives up a dial; LINK_EVENT_DOWN with LINK_HANGUP comes from the next links_process where it was up.
void links_hangup(struct links *links, const struct core_id *id);
// Ends a link that isn't needed, after all messages of both sides have arrived: LINK_EVENT_DOWN with LINK_UNUSED at
// both ends, which is no sign of a death. Meanwhile it isn't up, and a dial of the member begins when it has ended.
void links_part(struct links *links, const struct core_id *id);
// Queues a message (copies it). CORE_ERR_UNREACHABLE where no link is up, CORE_ERR_WOULD_BLOCK when the channel's queue
// is full (counted), CORE_ERR_TOO_LARGE, CORE_ERR_REFUSED where link_rules.h forbids it.
// Messages of one class arrive in order, once, or the link goes down.
CORE_MUST_USE enum core_err links_send(struct links *links, const struct core_id *id, const struct message *m);
// As links_send, for a message whose bulk lies in `bulk`: keeps the buffer in place of a copy until it is sent. A
// sealed slab is not copied on its way to a peer of the same host.
CORE_MUST_USE enum core_err links_send_buffer(struct links *links, const struct core_id *id, const struct message *m,
                                              struct buffer *bulk);
// The same for bulk that a waiting peer may request again, for example over a slow line: does nothing if the same
// message is still in the queue. Chunks are always sent this way.
CORE_MUST_USE enum core_err links_send_once(struct links *links, const struct core_id *id, const struct message *m,
                                            struct buffer *bulk);
// The same for bulk that lets all other bulk go first: it finds LINKS_BEHIND_BYTES of this, or one larger message, on
// its way at most.
enum { LINKS_BEHIND_BYTES = 4 << 20 };
CORE_MUST_USE enum core_err links_send_behind(struct links *links, const struct core_id *id, const struct message *m,
                                              struct buffer *bulk);
// Answers a LINK_EVENT_ADMIT and then closes the connection. CORE_ERR_NOT_FOUND if it is closed already.
CORE_MUST_USE enum core_err links_answer(struct links *links, uint64_t ticket, const struct message *m);
// The same with several messages.
CORE_MUST_USE enum core_err links_answer_all(struct links *links, uint64_t ticket, const struct message *m,
                                             uint32_t count);
// ADMIT is passed on only while this is true (default false); otherwise it is refused: LINK_NO_INVITATION.
void links_admit_open(struct links *links, bool open);
// For a cluster's peer: opens the bulk port, and answers there as a seed (mesh/discovery/seed.h), with this rotation
// from now on.
void links_serve_seed(struct links *links, struct slice rotation);
// While held, no peer gets new bulk credit: for a node whose disk or workers are behind.
void links_bulk_hold(struct links *links, bool hold);
// Refuses a key for `ms` (0: until this process ends) and closes its link.
void links_ban(struct links *links, const struct core_id *id, uint64_t ms);
// Set the fields of our HELLO for new connections.
void links_set_addresses(struct links *links, struct slice addresses);
// The external port that leads to our bulk port from outside the LAN; 0: the same port.
void links_set_bulk_outer(struct links *links, uint16_t port);
void links_set_certificate(struct links *links, struct slice certificate);
void links_set_incarnation(struct links *links, uint64_t incarnation);

bool links_is_up(const struct links *links, const struct core_id *id);
// A steward holds so many links of guests from one address block, at most.
enum { LINKS_BLOCK_GUESTS = 16 };
// The address block of a linked guest; false for any other id. On a steward that listens on loopback alone, each guest
// is a block of its own.
bool links_guest_block(const struct links *links, const struct core_id *id, uint8_t out[ADDRESS_BLOCK_SIZE]);
// Gets the next linked guest; `*at` is 0 at first. False: there is no further one.
bool links_guest_next(const struct links *links, uint32_t *at, struct core_id *id);
struct connection links_connection(const struct links *links, const struct core_id *id);

// A pinned link outlasts a network drop. Where another link closes as silent or slow, it is *stalled*, for
// LINKS_PATIENCE_MS at most: it keeps its messages, and TCP delivers them later. Both ends must pin it. Only a link
// that is up can be pinned, and the pin ends with it.
// After a drop of a minute, TCP may try again only after 110 and 230 s, and one of these may get lost.
enum { LINKS_PATIENCE_MS = 240000 };
void links_pin(struct links *links, const struct core_id *id);
void links_unpin_all(struct links *links);
bool links_is_pinned(const struct links *links, const struct core_id *id);
bool links_is_stalled(const struct links *links, const struct core_id *id);

struct link_stats {
    struct core_id id;
    bool up;
    bool dialled_by_us;
    bool relayed;  // relayed by `by`
    bool met;      // direct, but `by` introduced its ends
    struct core_id by;
    bool bulk_open;
    char address[ADDRESS_TEXT_MAX];
    uint64_t up_since_ms;  // CLOCK_MONOTONIC
    uint64_t tx_bytes[CHANNEL_COUNT];
    uint64_t rx_bytes[CHANNEL_COUNT];
    uint64_t tx_messages[CHANNEL_COUNT];
    uint64_t rx_messages[CHANNEL_COUNT];
    uint64_t queued_bytes[CHANNEL_COUNT];
    uint64_t would_block[CHANNEL_COUNT];  // messages that found the queue full
    enum link_way way;                    // transport of the bulk channel
    uint64_t waiting[LINK_CLASS_COUNT];   // messages in our queue
    uint64_t dropped[LINK_CLASS_COUNT];   // our messages that found the queue full
    uint64_t flooded[LINK_CLASS_COUNT];   // the peer's messages over the limit
    int64_t bulk_credit;                  // bytes that we may still send
};

// Do connections from beyond this peer's router get to its port for bulk data? The last one tells.
enum links_bulk_seen { LINKS_BULK_UNKNOWN, LINKS_BULK_REACHED, LINKS_BULK_MISSED };

struct links_stats {
    uint64_t refused[LINK_REASON_COUNT];  // bytes and connections of others that were refused, by reason
    uint64_t refused_total;
    uint32_t up;      // without guests
    uint32_t guests;  // linked to this steward
    uint32_t dialling;
    uint32_t capacity;                 // max_links
    uint32_t strangers;                // connections that haven't authenticated yet
    uint32_t parked;                   // incoming connections on hold until our own dial to the same peer ends
    uint64_t tx_bytes[CHANNEL_COUNT];  // since open, over all links ever
    uint64_t rx_bytes[CHANNEL_COUNT];
    uint64_t dropped[LINK_CLASS_COUNT];  // since open, over all links, like the next field
    uint64_t flooded[LINK_CLASS_COUNT];
    uint64_t handshakes_refused;    // CURVE handshakes that the gate turned away: banned or too many
    uint64_t slow;                  // links closed because the peer read nothing
    uint64_t floods;                // links closed because the peer kept flooding
    uint64_t overfed;               // unauthenticated connections closed because they sent too many bytes
    uint32_t ways[LINK_WAY_COUNT];  // open bulk channels, by transport
    uint64_t fallbacks;             // bulk channels that fell back to CURVE
    enum links_bulk_seen bulk_seen;
    uint32_t relayed;        // relayed links, currently
    uint32_t carried;        // connections that this peer relays, currently
    uint64_t carried_bytes;  // bytes relayed since open
};

void links_stats(const struct links *links, struct links_stats *out);
// Opens the bulk channel of a link that came from beyond the router, although nothing is to be sent:
// links_stats.bulk_seen then tells whether the port for bulk data is open there.
void links_try_bulk(struct links *links, const struct core_id *id);
// The `index`-th link (up or dialling) of which neither end is a guest; false past the last.
bool links_stats_at(const struct links *links, uint32_t index, struct link_stats *out);
bool links_stats_of(const struct links *links, const struct core_id *id, struct link_stats *out);

#endif
