// Route from one member of a pipeline to another: messages arrive in order and once, also if links close in between
// (go-back-N). Each message confirms those of the other direction, so a busy route sends nothing for that. Pure.
//
//   QUEUED --chunk_route_flush--> SENT --confirmed--> freed
//      ^______________________________|  the link has closed, or REWIND: the receiver has seen a gap
//
// A route that falls silent with unconfirmed messages sends a PROBE, which gets an ACK or a REWIND.
//
// Invariants
//   1. confirmed <= sent <= queued.
//   2. A REWIND names the pass in which its gap arose, and each rewinding begins a new pass. So a gap is filled once.
#ifndef GOSSIP_REDUCE_PIPELINE_CHUNK_ROUTE_H
#define GOSSIP_REDUCE_PIPELINE_CHUNK_ROUTE_H

#include "core/message.h"

// Services of a pipeline's owner. A *holder* is a counted reference to memory, and may be NULL. Tasks call the
// first three on their threads.
struct pipeline_owner {
    void *context;
    void *(*allocate)(void *context, size_t bytes, uint8_t **data);  // returns a holder; NULL: no memory
    void (*keep)(void *holder);
    void (*drop)(void *holder);
    // Sets the message's `run`, and sends it. False: there is no link, or it is full.
    bool (*send)(void *context, uint32_t member, struct message *m, void *holder);
};

// `what` of MESSAGE_GROUP_CHUNK. ROUTE_END and those with a call have serial numbers.
enum chunk_what {
    ROUTE_CALL,
    ROUTE_ADDEND,  // a plain vector, or a partial sum
    ROUTE_PACKED,  // a partial sum in the form of gossip/reduce/packed_sum.h
    ROUTE_RESULT,  // bytes on their way down
    ROUTE_END,     // `chunk`: the first one that the sender doesn't finish; `segment`: 256 cause + culprit
    ROUTE_PROBE,
    ROUTE_ACK,
    ROUTE_REWIND,
    ROUTE_UNKNOWN,  // the answer to a PROBE for a pipeline that isn't open; the owner reads it
    // As ROUTE_ADDEND and ROUTE_RESULT, in the form of gossip/reduce/float_pack.h.
    ROUTE_PACKED_ADDEND,
    ROUTE_PACKED_RESULT,
};

enum { ROUTE_CALL_BYTES = 56 };  // a struct chunk_call, and the version of its layout

struct chunk_message {
    struct chunk_message *next;
    enum chunk_what what;
    uint64_t chunk;
    uint32_t segment;
    uint8_t call[ROUTE_CALL_BYTES];
    struct slice data;
    void *holder;
};

struct chunk_route {
    const struct pipeline_owner *owner;
    uint32_t member;
    struct chunk_message *first, *unsent, *last;  // from the oldest unconfirmed one on
    uint64_t confirmed, sent, queued, received;   // numbers of messages
    uint64_t pass;
    uint64_t gap_pass;  // of the other end, for the REWIND that is due
    bool owes_ack, owes_rewind;
    bool has_greeted;  // its first PROBE is sent, by which it learns of messages from before its opening
    bool is_closed;
    uint64_t sent_ms;
    uint32_t probes;  // since the last confirmation
};

// Queues a copy of `m`, and keeps its holder. False: no memory.
bool chunk_route_queue(struct chunk_route *r, const struct chunk_message *m);
// Takes a message of the other end. True: it is the next one in order.
bool chunk_route_receive(struct chunk_route *r, const struct message_group_chunk *m);
// Sends what is due, and returns the time of the next call. `watches`: it probes also without unconfirmed messages.
uint64_t chunk_route_flush(struct chunk_route *r, bool watches, uint64_t now_ms);
void chunk_route_rewind(struct chunk_route *r);
void chunk_route_close(struct chunk_route *r);  // drops all messages, now and later

#endif
