// Internals of bulk channels (bulk.h), for bulk*.c only.
#ifndef MESH_BULK_BULK_INTERNAL_H
#define MESH_BULK_BULK_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "mesh/bulk/bulk.h"
#include "mesh/bulk/pace.h"
#include "mesh/bulk/sealed_stream.h"

enum {
    STRANGERS_MAX = 32,  // connections that haven't authenticated for a channel
    PREFACE_SIZE = 2 * CORE_HASH_SIZE,
    TURN = 16,  // records or packets of one channel before the next channel's turn
    PACKET_SIZES = 9,
    PACKET_MAX = PACKET_SIZES + WIRE_BULK_HEAD_MAX + BULK_INLINE_MAX,
    LENT_MAX = 256,  // slabs that one channel lends at once
    GUESTS_MAX = 128,
    GIVEN_MAX = 16,  // connections in the queue of the receiving thread
    GUEST_HOST_MAX = 64,
};
#define LENT_BYTES ((uint64_t)1 << 29)

// What epoll points to.
enum source_kind { SOURCE_WAKE, SOURCE_TCP, SOURCE_UNIX, SOURCE_STRANGER, SOURCE_CHANNEL };
struct source {
    enum source_kind kind;
};

enum channel_step { STEP_EXPECTED, STEP_CONNECTING, STEP_PROVING, STEP_OPEN, STEP_OVER };

struct item {
    struct item *next;
    struct buffer *buffer;
    struct slice bulk;
    bool first;   // sent before items without this flag
    bool behind;  // counted in `behind` of its channel
    size_t head_size;
    uint8_t head[];
};

// Slabs that the other side may be reading, by packet number. Guarded by the mutex.
struct lent_slabs {
    uint64_t next, bytes;
    uint32_t count;
    struct {
        uint64_t number;
        struct buffer *buffer;
    } items[LENT_MAX];
};

struct returned_slabs;  // bulk_slabs.c
struct slab_map;

// Network path to the other side (bulk_line.c). Guarded by the mutex once the channel is open.
struct bulk_line {
    bool outside;  // the path leaves the LAN
    bool is_near;  // .. but its round trip shows that it stays in the building
    bool is_idle;  // nothing was on its way at the last look
    struct pace pace;
    uint64_t kernel_rate;  // rate set in the kernel, bytes a second
    bool paused;           // the receiving thread's: reading is paused
};

// A libzmq connection with bulk; the entry is free while `fd` is -1.
struct bulk_guest {
    int fd;
    char host[GUEST_HOST_MAX];
    uint16_t port;
    uint64_t used_us;
    struct bulk_line line;
};

struct bulk_channel {
    struct source source;
    struct bulk *bulk;
    atomic_uint holders;
    uint64_t tag;
    enum link_way way;
    enum seal_cipher cipher;
    struct core_hash ticket;
    struct seal_keys keys;
    bool dialled;
    char host[64];  // address to dial
    uint16_t port;
    char name[BULK_NAME_MAX];
    int fd;

    // Guarded by the mutex.
    struct bulk_channel *next;
    enum channel_step step;
    bool dropped;         // by the owner
    bool ended;           // FAILED or CLOSED was reported
    bool rx_has, tx_has;  // the threads use the channel
    bool tx_wants;        // OPEN, but the sending thread hasn't taken it yet
    bool writable;
    struct item *first, *last;
    uint32_t items;
    uint64_t behind;   // bytes of messages of bulk_send_behind that aren't sent yet
    bool owner_waits;  // for fewer of them
    struct lent_slabs lent;

    // Shared memory: the other side's slabs that we read; NULL if we may not. The sending thread reports returned
    // slabs.
    struct returned_slabs *returns;
    bool welcomed;              // the sending thread's: the other side knows that slabs are welcome
    atomic_bool slabs_welcome;  // the other side accepts slabs

    // The receiving thread's.
    uint64_t borrowed;  // slabs so far
    uint64_t deadline_ms;
    struct sealed_reader reader;
    int least;  // fewest bytes worth a wake-up
    uint8_t *packet;

    // The sending thread's.
    struct sealed_writer writer;
    struct item *item;  // being sent; changed under the mutex

    struct bulk_line line;

    atomic_int_fast64_t allowance;
    atomic_uint_fast64_t taken;
};

struct stranger {
    struct source source;
    int fd;  // -1: free
    enum link_way way;
    size_t have;
    uint8_t preface[PREFACE_SIZE];
    uint64_t deadline_ms;
};

struct event_node {
    struct event_node *next;
    struct bulk_event event;
    uint8_t head[];
};

struct bulk {
    struct bulk_options options;
    struct core_hash mesh;
    struct buffer_pool *pool;
    struct source rx_wake_source, tx_wake_source, tcp_source, unix_source;
    int rx_epoll, tx_epoll, rx_wake, tx_wake, ready, tcp, local;
    uint16_t port;
    char name[BULK_NAME_MAX];
    pthread_t rx, tx;
    struct cipher_crew rx_crew, tx_crew;
    bool rx_runs, tx_runs;
    atomic_uint_fast64_t refused;
    uint64_t line_us;  // the sending thread's: time of the next check of all lines

    // The receiving thread's.
    struct stranger strangers[STRANGERS_MAX];
    struct slab_map *maps;
    uint32_t task_count;
    uint64_t used_ms;
    bool pool_used;
    uint64_t read_us;     // last refill of `may_read`; 0: never
    int64_t may_read;     // bytes of `download` that may be read now
    uint64_t resumes_us;  // when reading of paused channels resumes; 0: none is paused

    pthread_mutex_t mutex;
    struct bulk_channel *channels;
    struct bulk_guest guests[GUESTS_MAX];
    struct event_node *first, *last;
    bool stopping, tx_sleeps;
    int given[GIVEN_MAX];
    uint32_t given_count;
};

uint64_t bulk_clock_ms(void);
void bulk_wake(int descriptor);
void bulk_hold(struct bulk_channel *channel);
void bulk_release(struct bulk_channel *channel);
// A thread is done with a channel; `has` is its flag in it.
void bulk_let_go(struct bulk_channel *channel, bool *has);
// Reports FAILED or CLOSED once, and shuts the connection down. Any thread.
void bulk_end(struct bulk_channel *channel, enum link_reason reason);
// Queues an event: copies the head and keeps `buffer`. False without memory.
bool bulk_post(struct bulk_channel *channel, enum bulk_event_kind kind, enum link_reason reason, struct slice head,
               struct buffer *buffer);
bool bulk_allowed(void *channel, size_t bytes);
enum link_reason bulk_reason(enum core_err err);

// ---- receiving (bulk_receive.c) ----
void *bulk_receive_main(void *bulk);
// Opens the listeners that the options allow.
void bulk_listen(struct bulk *b);

// ---- sending (bulk_send.c) ----
void *bulk_send_main(void *bulk);
// Sends a small message of a sealed channel while the sending thread sleeps; with the mutex. False: the system hasn't
// taken all of it, and it must become the channel's `item`.
bool bulk_send_sealed_now(struct bulk_channel *channel, const struct item *item);

// ---- lines (bulk_line.c) ----

// Inspects the line of a sealed channel, before the channel opens; blocks briefly.
void bulk_line_begin(struct bulk_channel *channel);
// Neither the delay nor the owner limits the channel, so the sending thread needn't watch it. With the mutex.
bool bulk_line_is_free(const struct bulk_channel *channel);
// Updates all lines when due. Returns the ms until the next update; -1 while nothing is being sent.
int bulk_line_step(struct bulk *b);
// Bytes of a channel that may be read now: SIZE_MAX without a limit. 0 pauses the channel.
size_t bulk_line_may_read(struct bulk_channel *channel);
void bulk_line_read(struct bulk_channel *channel, size_t size);
// Resumes paused channels when due. Returns the ms until then; -1 if none is paused.
int bulk_line_resume(struct bulk *b);

// ---- slabs of shared memory (bulk_slabs.c) ----

// Lends a slab to the channel's other side, and keeps it. False if the other side doesn't accept slabs, or too many are
// lent.
bool bulk_lend(struct bulk_channel *channel, struct buffer *buffer);
void bulk_lend_not(struct bulk_channel *channel);  // undoes the last bulk_lend: the packet wasn't sent
void bulk_lend_end(struct bulk_channel *channel);  // slabs that are still lent never come back
// Slabs were returned, by their numbers. CORE_ERR_MALFORMED: one that was not lent.
CORE_MUST_USE enum core_err bulk_came_back(struct bulk_channel *channel, struct slice numbers);

// Whether the process at the other end could write to our memory anyway.
bool bulk_may_borrow(int fd);
// Maps a slab's first `size` bytes, which are returned when the last holder drops them; takes over `fd`.
// CORE_ERR_MALFORMED, CORE_ERR_LIMIT (more than LENT_MAX), CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err bulk_borrow(struct bulk_channel *channel, int fd, size_t size, struct buffer **out);
// Forgets mappings without holders, or all; mappings with holders stay mapped. True if some are left.
bool bulk_maps_trim(struct bulk *b, bool all);
CORE_MUST_USE struct returned_slabs *bulk_returns_new(int wake);
void bulk_returns_end(struct returned_slabs *r);  // no further returns are reported; NULL is fine
bool bulk_returns_wait(const struct returned_slabs *r);
// Numbers of returned slabs to report. Afterwards, bulk_returns_told removes the reported ones, given by their bytes.
size_t bulk_returns_take(struct returned_slabs *r, uint8_t out[LENT_MAX * 8]);
void bulk_returns_told(struct returned_slabs *r, size_t size);

// ---- packets of shared memory (bulk_shared.c) ----

// Kinds of packets: a message with its bulk inside or in a descriptor beside it, or a packet about slabs.
enum packet_kind { PACKET_INLINE, PACKET_SEALED, PACKET_SLAB, PACKET_WELCOME, PACKET_BACK, PACKET_KINDS };
struct packet {
    enum packet_kind kind;
    struct slice head;  // head of a message
    struct slice bulk;  // INLINE: the bulk; BACK: numbers of returned slabs
    size_t bulk_size;
};
// CORE_ERR_MALFORMED, CORE_ERR_TOO_LARGE or another of wire_header_decode.
CORE_MUST_USE enum core_err packet_decode(struct slice bytes, const struct core_hash *mesh, struct packet *out);
// Receives one packet of a readable channel. CORE_ERR_WOULD_BLOCK: nothing there; CORE_ERR_NOT_FOUND: closed.
CORE_MUST_USE enum core_err packet_receive(struct bulk_channel *channel);
// Sends one item: CORE_ERR_WOULD_BLOCK (there is no room), CORE_ERR_LIMIT (try again soon).
CORE_MUST_USE enum core_err packet_send(struct bulk_channel *channel, struct item *item);
// Whether a packet about slabs is due, and sending it: errors as packet_send.
bool packet_tells(const struct bulk_channel *channel);
CORE_MUST_USE enum core_err packet_tell(struct bulk_channel *channel);

#endif
