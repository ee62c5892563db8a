// Bulk channels outside libzmq: shared memory between peers of one host, and TCP sealed by an AEAD between hosts.
// libzmq's CURVE cipher is several times slower than plain TCP; AES-GCM in hardware isn't. Two threads do the work
// outside the owner's loop: one connects, accepts, receives and opens records, one seals and sends.
//
// Setup of a channel (mesh/links_bulk.c sends LANE_* over the CURVE control link, whose two ends are authenticated)
//
//   dialler of the link                          listener of the link
//     | LANE_WANT (only if the listener has bulk to send)
//     |<------------------------------------------|
//     | LANE_OPEN ticket, 32 random bytes, ways    |  bulk_expect: keys from both sides' bytes, EXPECTED
//     |------------------------------------------->|
//     | LANE_READY ticket, 32 random bytes, way,   |
//     |            port or socket name             |
//     |<------------------------------------------|
//   bulk_connect: the same keys, CONNECTING        |
//     | connection: ticket, dialler's proof        |  the ticket names an expected channel, the proof is its own:
//     |------------------------------------------->|  anything else is closed unread, nothing allocated
//     |                listener's proof            |  OPEN
//     |<------------------------------------------|
//   OPEN; both grant the first window (CREDIT on the control link), then messages go both ways
//
// States of a channel
//   EXPECTED -proved connection-> OPEN        CONNECTING -> PROVING -their proof-> OPEN
//   CONNECTING, PROVING -refused, late, wrong proof-> OVER (FAILED)        OPEN -closed, broken-> OVER (CLOSED)
//   any -bulk_drop-> OVER (silent)
//
// Invariants
//   1. a channel belongs to one link: its keys are bound to the mesh, both ids, who dialled, and a ticket that is
//      used once;
//   2. memory for a message is allocated only after its sealed first record opened (or, in shared memory, came over an
//      authenticated socket of the same user), its sizes are within its type's limits and the receiver has granted the
//      bytes;
//   3. queues are bounded: the send queue by the other side's credit, the receive queue by ours;
//   4. messages of a channel arrive in order and once, or the channel is CLOSED; CLOSED comes after the last message;
//   5. one mutex guards channels' lists, queues and events; a record is sealed, opened, sent and received outside
//      of it, except a small one that the owner sends while the sending thread sleeps;
//   6. a channel counts its holders (owner, receiving thread, sending thread, events); the last one closes its
//      descriptor.
//
// Shared memory: a SOCK_SEQPACKET Unix socket in the abstract namespace, whose random name is sent over the control
// link; each side checks that the other runs as the same user. Bulk up to BULK_INLINE_MAX is part of the packet. Larger
// bulk is sent as a memfd: sealed against writing and resizing (checked, with its size, before it is mapped), mapped
// read-only and passed to the owner without a copy. Processes that also share their namespaces lend each other slabs of
// a pool instead (bulk_slabs.c).
#ifndef MESH_BULK_BULK_H
#define MESH_BULK_BULK_H

#include "mesh/address.h"
#include "mesh/buffer.h"
#include "mesh/bulk/seal.h"
#include "mesh/links.h"

enum { BULK_INLINE_MAX = 32768, BULK_NAME_MAX = 64, BULK_ITEMS_MAX = 4096 };

struct bulk;
struct bulk_channel;

struct bulk_options {
    const struct core_hash *mesh;
    struct address listen;  // for sealed channels; port 0, or one in use: any free one
    bool no_listener;
    bool has_strangers;         // as a public mesh has: their messages have a lower limit
    uint32_t ways;              // bit 1 << LINK_WAY_*
    size_t pool_bytes;          // free memory kept for later messages
    int connect_ms;             // timeout of a connection and its proof
    uint64_t records_a_key;     // 0: SEAL_RECORDS_MAX
    uint64_t upload, download;  // bytes a second to and from outside of the LAN; 0: no limit
    uint64_t longest_idle_ms;   // free memory is returned to the system after this idle time
    // Called for a connection to our port that doesn't belong to a channel. True: another module has taken it, and it
    // stays open. Any thread.
    bool (*other)(void *context, const uint8_t preface[2 * CORE_HASH_SIZE], int fd);
    void *other_context;
};

// Opens listeners and threads. A transport whose listener can't be opened isn't offered. CORE_ERR_NO_MEMORY,
// CORE_ERR_IO.
CORE_MUST_USE enum core_err bulk_open(const struct bulk_options *options, struct bulk **out);
// Waits for the threads. The owner must have dropped its channels.
void bulk_close(struct bulk *b);
// Readable while events wait.
int bulk_descriptor(const struct bulk *b);
uint16_t bulk_port(const struct bulk *b);     // 0: no sealed channels are accepted
const char *bulk_name(const struct bulk *b);  // "": no shared ones

// ---- channels; by the owner's thread ----

// Expects a channel that the other side connects. NULL without memory. `tag` is the owner's.
CORE_MUST_USE struct bulk_channel *bulk_expect(struct bulk *b, uint64_t tag, const struct seal_binding *binding,
                                               enum link_way way);
// Connects a channel: SEALED to `host` (numeric) and `port`, SHARED to `name`.
CORE_MUST_USE struct bulk_channel *bulk_connect(struct bulk *b, uint64_t tag, const struct seal_binding *binding,
                                                enum link_way way, const char *host, uint16_t port, const char *name);
// The same, sealed, over an existing connection, which the channel takes over.
CORE_MUST_USE struct bulk_channel *bulk_connect_over(struct bulk *b, uint64_t tag, const struct seal_binding *binding,
                                                     int fd);
// Takes over a connection that didn't come to our port, on which a peer may authenticate for a channel.
void bulk_accept(struct bulk *b, int fd);
// Closes the channel. No further events of it follow.
void bulk_drop(struct bulk_channel *channel);
// Queues a message of an open channel; keeps `bulk`. CORE_ERR_WOULD_BLOCK while BULK_ITEMS_MAX wait,
// CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err bulk_send(struct bulk_channel *channel, struct slice head, struct buffer *buffer,
                                      struct slice bulk);
// The same for a message that a peer is waiting for: it is sent before all others in the queue.
CORE_MUST_USE enum core_err bulk_send_first(struct bulk_channel *channel, struct slice head, struct buffer *buffer,
                                            struct slice bulk);
// The same for a message that waits for others outside of this queue.
CORE_MUST_USE enum core_err bulk_send_behind(struct bulk_channel *channel, struct slice head, struct buffer *buffer,
                                             struct slice bulk);
// Whether such a message fits beside those that are still to be sent (LINKS_BEHIND_BYTES). If not, the end of the next
// one makes the descriptor readable, without an event.
bool bulk_fits_behind(struct bulk_channel *channel, uint64_t bytes);
// Whether a message with this head is still to be sent.
bool bulk_is_waiting(struct bulk_channel *channel, struct slice head);
// Allows the other side to send that many more bytes. Call it before the CREDIT message goes out.
void bulk_allow(struct bulk_channel *channel, uint64_t bytes);
void bulk_disallow(struct bulk_channel *channel, uint64_t bytes);  // undoes it, if the message could not be sent
uint64_t bulk_tag(const struct bulk_channel *channel);
enum link_way bulk_way(const struct bulk_channel *channel);
// Messages in the send queue, and the total number of bytes that the system has taken from us: a slow reader shows in
// both.
uint32_t bulk_waiting(struct bulk_channel *channel, uint64_t *taken_bytes);

// Bulk is sent over this libzmq connection (mesh/socket.h: `host` and `port` tell whether it is still the same one):
// paces it as the channels.
void bulk_line_used(struct bulk *b, int fd, const char *host, uint16_t port);

// ---- events ----

enum bulk_event_kind { BULK_EVENT_OPENED, BULK_EVENT_FAILED, BULK_EVENT_CLOSED, BULK_EVENT_MESSAGE };

struct bulk_event {
    enum bulk_event_kind kind;
    struct bulk_channel *channel;
    enum link_reason reason;  // FAILED, CLOSED
    struct slice head;        // MESSAGE
    struct buffer *bulk;      // MESSAGE; may be NULL; keep it to have it longer than the event
};
// The oldest event; false when there is none. `out` is valid until bulk_event_done, which must follow.
bool bulk_next(struct bulk *b, struct bulk_event *out);
void bulk_event_done(struct bulk *b, struct bulk_event *event);

// Number of connections to our listeners that didn't authenticate for a channel.
uint64_t bulk_refused(const struct bulk *b);

#endif
