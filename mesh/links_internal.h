// Internals of links (links.h), for links*.c only: their states.
//
//   an accepted connection (struct conn)          a link (struct link)
//   FREE -accepted-> STRANGER                     FREE -links_dial-> DIALLING -their HELLO-> UP
//   STRANGER -HELLO, verified-> CHANNEL or PARKED FREE -a stranger's HELLO-> UP
//   STRANGER -ADMIT while open-> JOINER           DIALLING -address failed-> next address, or FREE (DIAL_FAILED)
//   PARKED -our dial failed-> CHANNEL             DIALLING -HELLO of a lower id-> UP (our dial is given up)
//   any -refused, dropped-> SHUNNED               UP -a channel closed, hangup, replaced-> FREE (DOWN)
//   any -TCP closed-> FREE
//
// Invariants
//   1. a routing id is libzmq's own and belongs to one conn, whose key never changes;
//   2. a conn in state CHANNEL belongs to exactly one channel of one link that is UP, and its key is that link's;
//   3. a link that is UP has an open control channel; its bulk channel opens after it, over a connection that the same
//      side dialled, and the link ends when either closes;
//   4. when two peers dial each other, the one with the lower id parks the other's HELLO while its own dial is in
//      progress, and the other one cancels its dial. One connection stays: the one that the lower id dialled, if that
//      has finished CURVE within `dial_timeout_ms`;
//   5. callbacks only set flags, fill queues and take free links: no link or conn is freed under a caller;
//   6. links and conns take the lowest free place, and no place from link_count or conn_count on is in use, so the
//      work of a turn follows their number, and not the tables' capacity.
#ifndef MESH_LINKS_INTERNAL_H
#define MESH_LINKS_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "mesh/buffer.h"
#include "mesh/bulk/bulk.h"
#include "mesh/discovery/seed.h"
#include "mesh/gate.h"
#include "mesh/hello.h"
#include "mesh/link_rules.h"
#include "mesh/links.h"
#include "mesh/socket.h"
#include "mesh/wire.h"

enum {
    NO_CONN = UINT32_MAX,
    ROUTING_ID_SIZE = 5,  // of the ids that libzmq makes: a zero byte and a number
    QUEUE_FRAMES_LEAST = 16,
    QUEUE_FRAMES_MAX = 8192,
    MESSAGES_A_CALL = 64,  // from one socket in one links_process
    CLOSE_DELAY_MS = 200,  // time to send a REFUSED before its connection is shut down
    JOINER_MS = 5000,
    RETRY_MS = 5,  // while libzmq's own queue is full
    // Limit for a connection that has sent neither HELLO nor ADMIT: CURVE's handshake and either message fit in a fifth
    // of this. Such connections are polled, since they cause no wake-up: less often while none receives anything.
    STRANGER_BYTES_MAX = 65536,
    STRANGER_LOOK_MS = 20,
    STRANGER_LOOK_MOST_MS = 80,
    STAGGER_MS = 250,      // between the addresses of a dial
    TOKEN_BYTES = 4096,    // a message costs one token, and one more for so many bytes
    WINDOW_TOKENS = 2048,  // unread on a control channel
};

// ---- queues (links_queue.c) ----

struct frame {
    zmq_msg_t head;
    struct buffer *bulk;      // NULL: none
    struct slice bulk_bytes;  // in `bulk`
    size_t bytes;
    bool first;   // the receiver is waiting for it: sent before other bulk
    bool behind;  // sent after other bulk
};

struct queue {
    struct frame *frames;  // a ring
    uint32_t capacity, first, count;
    uint32_t firsts;  // number of frames with `first`
    uint64_t bytes;
    uint64_t since_ms;  // since when it is non-empty and no frame was taken
};

// ---- connections and links ----

enum conn_state { CONN_FREE, CONN_STRANGER, CONN_PARKED, CONN_CHANNEL, CONN_JOINER, CONN_SHUNNED };

struct conn {
    enum conn_state state;
    int fd;       // libzmq's, as its monitor and ZMQ_SRCFD name it
    int own_fd;   // SHUNNED: our duplicate, for the answer that we are busy; -1: none
    bool closed;  // TCP closed; freed once its last messages are read
    bool named;   // routing id and key are known, from its first message
    uint8_t routing_id[ROUTING_ID_SIZE];
    uint8_t curve[IDENTITY_CURVE_SIZE];
    char host[GATE_ADDRESS_MAX];
    uint16_t port;
    char display_host[GATE_ADDRESS_MAX];  // `host`, or the relay that it came through: the name for the gate's limits
                                          // and for people
    bool relayed;
    struct relay_origin way;
    uint32_t link;  // CHANNEL, PARKED: index of its link
    uint32_t channel;
    uint32_t ignored;             // JOINER, SHUNNED: messages that were dropped unread
    uint64_t ticket;              // JOINER
    uint64_t deadline_ms;         // STRANGER, JOINER, SHUNNED: time of its shutdown; 0: none
    struct socket_message hello;  // PARKED: used if our own dial fails
};

enum channel_state { CHANNEL_CLOSED, CHANNEL_GREETING, CHANNEL_OPEN };

struct channel {
    enum channel_state state;
    void *dealer, *monitor;           // for channels that we dialled
    int fd;                           // file descriptor of that connection, from its monitor
    uint32_t conn;                    // for channels that the peer dialled
    uint64_t dialled_ms, watched_tx;  // `tx_messages` when libzmq was last asked for news
    bool connecting;                  // the system has been asked for the connection
    bool connected, secured;          // TCP, CURVE: of a channel that we dialled
    bool ended;                       // its connection closed
    enum link_reason why;
    bool blocked;  // libzmq's queue is full
    uint64_t tx_bytes, rx_bytes, tx_messages, rx_messages, would_block;
};

// What a peer may still send in a class (links_limits.c), in thousandths of a token.
struct limit {
    uint64_t milli;
    uint64_t over;  // excess since the bucket was last full
    uint64_t at_ms;
};

// Progress of opening a link's bulk channel (links_bulk.c).
enum bulk_step {
    BULK_NONE,      // not requested
    BULK_WANTED,    // we asked the dialler to open it
    BULK_OFFERED,   // dialler: LANE_OPEN was sent
    BULK_EXPECTED,  // listener: LANE_READY was sent; waits for a connection, or HELLO over CURVE
    BULK_RELAYED,   // dialler of a relayed link: the relay was asked for a connection
    BULK_DIALLED,   // dialler: connecting
    BULK_CURVE,     // over libzmq, as a channel like the control channel
    BULK_OPEN,
};
struct bulk_attempt {
    enum bulk_step step;
    struct bulk_channel *channel;
    uint32_t ways;  // dialler: transports that weren't tried yet, bit 1 << LINK_WAY_*
    struct core_hash ticket, our_bytes, their_bytes;
    enum seal_cipher cipher;   // the last two are from LANE_READY
    bool told_port;            // listener: the dialler knows the port for bulk data
    bool meets;                // the ends were introduced, but may still fail to connect
    bool carried;              // dialler: uses the relay
    uint32_t knocks;           // failed knocks
    uint64_t taken, since_ms;  // bytes that the system took, and since when it has taken none
};

// Relays that a dial tries (links_relay.c).
struct relay_try {
    struct links_relay steps[LINKS_RELAYS_MAX];
    uint32_t count, next;
    bool before;  // before the addresses
    bool waits;   // waiting for the link to the next relay
    bool missed;  // the two ends failed to dial each other
    bool asks;    // waiting for the last relay's answer, or for the other side
    struct core_hash ticket;
};

// The steps of BYE (links_part.c).
enum bye_step { BYE_END, BYE_OFFER, BYE_LAST, BYE_READ };

struct parting {
    uint64_t offered_ms;  // 0: never
    uint64_t until_ms;    // 0: the link isn't parting
    bool said_last, said_read, has_last, is_read;
    uint64_t their_bulk;  // messages before their LAST
};

// The arguments of links_dial_by.
struct dial_order {
    struct address_list addresses;
    struct relay_try relays;
};

// What a link's sockets have to read (links_watch.c).
enum link_news { NEWS_MESSAGE = 1, NEWS_CONNECTION = 2 };

enum link_state { LINK_STATE_FREE, LINK_STATE_DIALLING, LINK_STATE_UP };

struct link {
    enum link_state state;
    struct core_id id;
    uint8_t curve[IDENTITY_CURVE_SIZE];
    bool is_guest;  // the other end is a guest
    bool ours;      // we dialled
    bool waiting;   // links_dial was called, but the dial hasn't had its turn yet
    bool probed;    // .. and its probe has begun
    uint8_t news;   // bits of enum link_news
    bool closing;   // close at the end of this links_process, or of the next one
    enum link_reason closing_reason;
    struct channel channels[CHANNEL_COUNT];
    struct queue queues[LINK_CLASS_COUNT];
    struct queue behind;  // bulk that lets the other bulk go first
    uint64_t dropped[LINK_CLASS_COUNT], flooded[LINK_CLASS_COUNT];
    struct limit limits[LINK_CLASS_COUNT];
    struct bulk_attempt bulk;
    bool same_host;
    bool outside_lan;          // beyond a router
    bool relayed;              // its connections go through the relay's thread
    struct relay_origin way;   // origin of its connections
    struct address far;        // where the other end of a link whose ends met is, ..
    uint16_t far_from;         // .. and our port to it
    struct core_hash moves;    // ticket of the current attempt to connect directly
    enum relay_how moves_how;  // and its method
    struct relay_try relays;
    struct address open4, open6;       // public addresses that it announces; port 0: none
    uint16_t join_port;                // port at which it accepts newcomers that we invited; 0: unknown
    uint32_t meets;                    // introductions by this peer that led to dials
    uint64_t meets_ms;                 // .. since
    char peer_host[GATE_ADDRESS_MAX];  // numeric address of a connection that we dialled
    int64_t credit;                    // bulk bytes that we may send; may end below zero by one message
    int64_t most_credit;               // largest credit ever
    int64_t allowance;                 // the other side's credit, over CURVE (mesh/bulk/bulk.h does its own accounting)
    uint64_t ungranted;                // bulk bytes read that we haven't granted again yet
    uint64_t their_read, told_read;    // tokens of the control channel that each side has reported as read
    uint64_t nonce;                    // of our HELLO, the same on both channels
    uint64_t their_incarnation, their_nonce;
    struct race *race;  // addresses being dialled; NULL: none
    uint64_t number;    // of the dial, for its place in line
    uint64_t asked_ms, paused_until_ms;
    struct address at;               // literal
    char address[ADDRESS_TEXT_MAX];  // as it was given
    enum link_reason overload;       // of an earlier address of this dial
    uint64_t dialled_ms, deadline_ms;
    uint32_t parked;  // conn of the peer's dial, while ours is in progress
    uint64_t up_since_ms;
    uint64_t used_ms;  // last message of either owner
    struct parting parting;
    struct dial_order *redial;  // asked for while it was parting
    bool is_pinned;
    uint64_t stalled_ms;                // since when only its pin keeps it up; 0: it isn't stalled
    uint8_t block[ADDRESS_BLOCK_SIZE];  // of a guest
    uint64_t heard_ms, pinged_ms;       // links_guests.c
};

struct dial_memory {
    struct lesson *lessons;
    uint32_t count;
    struct address winner;  // the last one, of any member
    uint64_t winner_until_ms;
};

struct links {
    void *context;
    struct gate *gate;
    struct identity_curve curve;
    struct links_options options;
    struct hello_self self;
    uint8_t addresses[ADDRESS_LIST_BYTES];
    uint8_t certificate[CERTIFICATE_MAX];
    struct socket_options sockets;
    void *router, *monitor;
    uint16_t port;
    uint16_t bulk_outer;  // links_set_bulk_outer
    struct link *links;
    uint32_t *hints;  // of a steward: for the first two bytes of an id, where its link was last found
    bool *quiet;      // of a steward: for each place, whether a turn may skip its link (links_table.c)
    bool is_guest;    // this peer is one
    struct conn *conns;
    uint32_t link_count, conn_count, conn_capacity;  // invariant 6
    int epoll;
    struct dial_memory memory;
    struct neighbour_cache networks;
    uint64_t turn_ms;     // when a waiting dial may get its turn; 0: none waits for a time
    uint64_t offered_ms;  // last search for unused links
    struct {
        uint64_t at_ms, every_ms;
        uint64_t bytes;  // of all, at the last time
    } strangers_look;
    uint8_t *scratch;  // WIRE_BODY_MAX, for encoding
    bool admit_open, hold;
    bool more;                         // links_process left work
    struct socket_event before;        // the listener's last event
    uint32_t turned_away;              // handshakes refused by the gate whose connections aren't closed yet
    uint32_t shaken;                   // successful handshakes without a first message yet
    struct bulk *bulk;                 // opened for the first bulk channel
    struct resolver *resolver;         // opened for the first name
    struct relay *relay;               // opened for the first relayed connection
    struct relay *_Atomic relay_open;  // the same for bulk's thread, once it is needed
    struct bulk *_Atomic line;         // the same as `bulk`, for the relay's thread
    struct {
        pthread_mutex_t mutex;
        bool on;
        uint8_t pass[SEED_PASS_SIZE], answer[SEED_ANSWER_SIZE];
    } seed;  // links_serve_seed; bulk's thread reads it
    uint64_t now_ms, next_nonce, next_ticket, next_name, next_number;
    uint64_t looked_ms;  // last check for mute connections
    links_handle *handle;
    void *handle_context;
    struct links_stats totals;
};

uint64_t links_clock_ms(void);  // monotonic
uint64_t links_clock_s(void);   // seconds since 1970
// Keeps the earlier of two times, where 0 is none.
void links_sooner(uint64_t *at, uint64_t deadline_ms);
bool link_is_usable(const struct link *link);  // UP, and neither closing nor parting
void links_emit(struct links *l, const struct link_event *event);
struct link *links_find(const struct links *l, const struct core_id *id);
struct link *links_take(struct links *l, const struct core_id *id);  // a free one, or NULL
// Quiet links (links_table.c). links_find and links_take wake the link that they return.
bool links_is_quiet(const struct links *l, uint32_t index);
void links_wake(const struct links *l, const struct link *link);
void links_note_quiet(struct links *l, const struct link *link);  // after a turn has handled the link
// Counts refused bytes and reports them to the owner; penalises key and address if the reason is hostile.
void links_refuse(struct links *l, enum link_reason reason, const uint8_t *curve, const char *address);
enum link_reason links_reason_of(enum core_err err);
enum link_reason links_reason_of_greeting(enum core_err err, struct slice head);  // for a connection's first message
enum { REFUSAL_TEXT = 128 };
// Write a REFUSED for that reason, and read one, with its text made safe for a terminal.
void links_refusal(enum link_reason reason, struct message *out);
enum link_reason links_refusal_read(const struct message *m, char text[REFUSAL_TEXT]);
// Ends a link: frees it, then reports DOWN or DIAL_FAILED to the owner. Don't use `link` afterwards.
void links_down(struct links *l, struct link *link, enum link_reason reason, const char *text);
// Their HELLO verified on the control channel (and `conn` accepted, or our own dialled channel): the link is UP.
void links_up(struct links *l, struct link *link, const struct message *hello, const struct certificate *certificate);
// Both sides grant the first window.
void links_bulk_opened(struct links *l, struct link *link);
// One message of an open channel over libzmq, whose first parts are its routing id.
void links_receive(struct links *l, struct link *link, uint32_t channel, struct socket_message *m, size_t first_part);
// One message of an open channel; `bulk` holds frames[1].
void links_message(struct links *l, struct link *link, uint32_t channel, const struct slice *frames, size_t count,
                   struct buffer *bulk);
void links_drop_channels(struct links *l, struct link *link);

// ---- queues ----
enum link_class links_class_of(enum message_type type);
void frames_close(struct queue *q);
// `bulk` holds m->bulk, and is kept; NULL: the bulk is copied.
CORE_MUST_USE enum core_err frame_make(struct links *l, const struct message *m, struct buffer *bulk,
                                       struct frame *out);
void frame_close(struct frame *f);
// Takes the frame.
enum core_err channel_send(struct links *l, struct link *link, enum link_class class, struct frame *f);
// Send a message, or our HELLO, on a channel that we dialled, bypassing the queue and the credit.
bool channel_say(struct links *l, struct link *link, uint32_t channel, const struct message *m);
CORE_MUST_USE bool channel_greet(struct links *l, struct link *link, uint32_t channel);
void channel_flush(struct links *l, struct link *link, enum link_class class);
// Time at which a stuck queue of `link` makes the peer a slow reader; 0: no queue is waiting.
uint64_t channel_slow_at(const struct links *l, const struct link *link);
// Sends directly to an accepted connection in any state; the message is lost if libzmq's queue is full.
void conn_send(struct links *l, struct conn *c, const struct message *m);

// ---- seeds (links_seed.c) ----
// Answers and closes a connection to the bulk port that shows the pass. False: it shows something else. Any thread.
bool seed_take(struct links *l, const uint8_t preface[SEED_PASS_SIZE], int fd);

// ---- bulk channels (links_bulk.c) ----
// Called when there is bulk to send: opens the channel, or asks the other side to, unless that has started.
void bulk_begin(struct links *l, struct link *link);
// LANE_WANT, LANE_OPEN, LANE_READY.
void bulk_message(struct links *l, struct link *link, const struct message *m);
void bulk_events(struct links *l);
// Ends an attempt, or a channel outside libzmq.
void bulk_forget(struct link *link);
// The bulk threads and listeners, started by the first call. NULL: only CURVE is available.
struct bulk *bulk_engine(struct links *l);
// The dialler tries the remaining transports.
void bulk_offer(struct links *l, struct link *link);
// Takes the connection that a relayed link's bulk channel was waiting for.
void bulk_carried(struct links *l, struct link *link, int fd);
// Whether the same frame is in the channel's queue.
bool bulk_has(const struct link *link, const struct frame *f);
// Sends one frame to such a channel; after CORE_ERR_WOULD_BLOCK the caller keeps it.
enum core_err bulk_push(struct link *link, struct frame *f);
// Listener: notes whether a member beyond the router got to the port that it was told.
void bulk_seen(struct links *l, struct link *link, enum links_bulk_seen seen);
// Time at which a stuck channel makes its peer a slow reader; 0: nothing is waiting.
uint64_t bulk_slow_at(struct links *l, struct link *link);

// ---- over others (links_relay.c) ----
void relay_message(struct links *l, struct link *link, const struct message *m);
void relay_events(struct links *l);
// Asks the next relay of a dial, or waits for its link; false where none is left.
bool relay_dial(struct links *l, struct link *link);
CORE_MUST_USE bool relay_bulk(struct links *l, struct link *link);
bool relay_other(void *links, const uint8_t preface[RELAY_PASS_SIZE], int fd);
void relay_name(const struct relay_origin *way, char out[GATE_ADDRESS_MAX]);
// Stores where the other end is, if the ends have met.
void relay_note_far(struct links *l, struct link *link);
// Stores the address, from a peer's HELLO, at which it introduces two ends to each other.
void relay_know(struct link *link, struct slice addresses);
void relay_recommend(struct links *l, struct conn *c);
// The listener's side of bulk for a link whose ends dialled each other (KNOCK).
void relay_bulk_expected(struct links *l, struct link *link);

// ---- limits (links_limits.c) ----
void limits_defaults(struct links_options *o);
void limits_begin(const struct links *l, struct link *link);
enum limit_verdict { LIMIT_FITS, LIMIT_OVER, LIMIT_FLOOD };
// Counts one message of the peer. OVER: drop it; FLOOD: close the link.
enum limit_verdict limits_take(struct links *l, struct link *link, enum link_class class, size_t bytes);

// ---- accepted connections (links_accept.c) ----
void accept_process(struct links *l);
void accept_timers(struct links *l);
void conn_shun(struct links *l, struct conn *c, uint64_t delay_ms);
// Accepts the parked HELLO of `link` after our own dial failed. True if the link is UP.
bool accept_parked(struct links *l, struct link *link);

// ---- dialled connections (links_dial.c) ----
void dial_start(struct links *l, struct link *link);
void dial_process(struct links *l, struct link *link);
void dial_timers(struct links *l, struct link *link);
// When dial_process is due without news; 0: never.
uint64_t dial_next_ms(const struct links *l, const struct link *link);
// Whether a crossing HELLO has to wait for this dial (invariant 4).
bool dial_has_begun(const struct link *link);
void dial_report_address(struct links *l, struct link *link, enum link_reason reason, const char *text);
void dial_bulk(struct links *l, struct link *link);
// The relay forwards a port of 127.0.0.1 to the peer; an attempt failed.
void dial_carried(struct links *l, struct link *link, uint16_t port);
void dial_failed(struct links *l, struct link *link, enum link_reason reason);
// Connects a channel, without our HELLO. False: there is no socket for it.
CORE_MUST_USE bool channel_dial(struct links *l, struct link *link, struct channel *channel, const struct address *at);
void channel_read_monitor(struct links *l, struct channel *channel);
void channel_close_dealer(struct links *l, struct channel *channel);

// ---- the addresses of a dial (links_race.c) ----
enum race_result { RACE_OPEN, RACE_WON, RACE_LOST };
struct race *race_open(struct links *l, const struct core_id *id, const struct address_list *addresses);
void race_close(struct links *l, struct link *link);
// False: no address is left.
bool race_start(struct link *link, bool probes);
// RACE_WON: the link has the winner as its control channel, unless that was a probe. RACE_LOST sets `reason`.
enum race_result race_step(struct links *l, struct link *link, bool has_news, enum link_reason *reason);
bool race_runs(const struct link *link);
bool race_has_sockets(const struct link *link);
bool race_is_connected(const struct link *link);
uint64_t race_next_ms(const struct links *l, const struct link *link);  // 0: it doesn't run

// ---- links_turns.c ----
// Starts the dials that the budget allows.
void turns_give(struct links *l);

// ---- lessons of earlier dials (links_memory.c) ----
// The index of the address to begin with.
uint32_t memory_best_address(const struct links *l, const struct core_id *id, const struct address_list *addresses);
void memory_note_winner(struct links *l, const struct core_id *id, const struct address *first,
                        const struct address *winner, bool began_first);
// 0: the member's last dial met no overload.
uint64_t memory_paused_until_ms(const struct links *l, const struct core_id *id);
// A dial has ended, or the member's own has made a link.
void memory_note_end(struct links *l, const struct core_id *id, bool is_overload);

// ---- links_watch.c ----
CORE_MUST_USE bool watch_socket(struct links *l, struct link *link, void *socket, enum link_news news);
CORE_MUST_USE bool watch_probe(struct links *l, const struct link *link, int fd);
// Call these before closing: libzmq closes later, and a child process may have the descriptor, too.
void watch_remove(struct links *l, int fd);
void watch_remove_socket(struct links *l, void *socket);
// Sets `news` of all links whose descriptors are ready.
void watch_collect(struct links *l);
// Call it before a wait.
bool watch_has_news(struct link *link);

// ---- links_part.c ----
void part_message(struct links *l, struct link *link, const struct message_bye *m);
void part_process(struct links *l, struct link *link);
void part_offer_unused(struct links *l);

// ---- links_busy.c ----
// Makes libzmq drop an accepted connection, and returns a descriptor for busy_answer; -1: it isn't possible.
int busy_take_over(int fd, const char *host, uint16_t port);
void busy_answer(int own);  // closes it
// Whether a dialler's event is that answer, or the gate's.
bool busy_is_answer(const struct socket_event *e);

// ---- links_window.c ----
bool window_is_open(const struct link *link);
// The CREDIT that reports what this peer has read. False: none is due.
bool window_report(const struct link *link, struct message *out);
void window_take_report(struct link *link, uint64_t read);
// Whether more of a channel's `received` bytes wait in libzmq than an honest peer sends.
bool window_is_exceeded(const struct links *l, const struct channel *channel, uint64_t received);
// Counts a message of a connection that is no channel, and shuts the connection down after a window of them.
void window_ignore(struct links *l, struct conn *c);

// ---- links_guests.c ----
bool guests_is_link(const struct links *l, const struct link *link);  // Is either end a guest?
// May such a message pass the link, in any kind of mesh?
bool guests_allow(const struct links *l, const struct link *link, enum message_type type, bool is_incoming);
// LINK_NONE if there is room for the guest, whose address block is then in `block`.
enum link_reason guests_admit(const struct links *l, const struct conn *c, const struct core_id *id,
                              uint8_t block[ADDRESS_BLOCK_SIZE]);
uint64_t guests_bulk_window(const struct links *l, const struct link *link);  // the credit that any link gets
// Notes a sign of life. True: the message was only that.
bool guests_take_upkeep(struct links *l, struct link *link, const struct message *m);
void guests_review(struct links *l, struct link *link);

// ---- links_stall.c ----
// Closes a link over which nothing passes, unless its pin keeps it. Only a turn that `looks` asks the system.
void stall_review(struct links *l, struct link *link, bool looks);

#endif
