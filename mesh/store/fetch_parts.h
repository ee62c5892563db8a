// Internals of a fetch, for fetch*.c only. A set of peers is a bit for each, by its place in `peers`.
#ifndef MESH_STORE_FETCH_PARTS_H
#define MESH_STORE_FETCH_PARTS_H

#include "mesh/store/fetch.h"

enum { REQUESTS_MAX = 64, ITEM_INDEX = UINT32_MAX };

enum item_state { ITEM_WANTED, ITEM_ASKED, ITEM_HELD };

struct item {
    uint64_t tried;      // peers asked in this sweep
    uint64_t holders;    // co-fetching peers that have it
    uint64_t coming_ms;  // until then, a co-fetching peer gets it from a source; 0: never
    uint64_t retry_at;   // earliest time of the next request
    uint64_t asked_ms;   // first request
    uint32_t same;       // the next chunk with the same bytes, in a ring
    uint8_t state;
    uint8_t sweeps;
    uint8_t asks;   // requests so far
    bool claimed;   // a co-fetching peer announced it itself
    bool unwanted;  // HELD, but not needed here
};

struct request {
    bool active;
    bool judged;  // its answer is being verified by the caller
    uint32_t item;
    uint32_t peer;
    uint64_t since_ms;
    uint64_t deadline;
};

// Further state of a peer, beside `peers`.
struct found {
    bool empty;                 // a request to it failed
    bool welcomed;              // it has been a co-fetching peer
    uint32_t busy;              // open requests to it
    uint32_t chunks;            // valid chunks received from it
    uint32_t broken;            // chunks that it announced but didn't deliver
    uint64_t heard_ms;          // rate limit of its MESSAGE_PIECES (a leaky bucket)
    uint64_t pace_ms, last_ms;  // moving average of the time between two chunks while more are requested, and the
                                // arrival of the last one
};

struct fetch {
    struct fetch_options options;
    struct core_hash root;
    enum fetch_state state;
    enum core_err failure;
    struct fetch_peer peers[FETCH_PEERS_MAX];
    struct found found[FETCH_PEERS_MAX];
    uint32_t peer_count;
    uint32_t turn;  // start of the search for the next peer, so that equal peers share the load
    struct request requests[REQUESTS_MAX];
    uint32_t in_flight;
    struct object_index index;
    uint32_t index_from;  // the peer that sent it
    struct item index_item;
    struct item *items;  // one a chunk; as many as the (bounded) index has
    uint32_t held;
    uint64_t bytes_held;
    uint32_t first;         // requests start at this chunk and wrap around after the last
    uint32_t first_wanted;  // steps from `first` to the first chunk that is WANTED
    uint64_t chunk_ms;      // moving average of a chunk's transfer time; 0: none yet
    bool some_free;         // a peer could take another request
    uint64_t pace_ms;       // average over all peers
    uint64_t look_ms;       // time of the next choice of peers without an event

    uint64_t fellows;   // other peers that are still fetching the object (fetch_share.c)
    uint64_t through;   // others that have completed it
    uint64_t liars;     // peers whose announcements are ignored
    bool news;          // there are chunks that weren't announced to them yet
    uint64_t told_ms;   // last announcement
    uint64_t near;      // peers that may be fetching it, too
    uint64_t alone_ms;  // until then, others may exist that weren't heard yet
    uint64_t greet_ms;  // next announcement to all peers
    uint64_t to_greet;  // peers that get the current one
};

static inline struct item *fetch_item(struct fetch *f, uint32_t item)
{
    return item == ITEM_INDEX ? &f->index_item : &f->items[item];
}

// The chunk that is `steps` after `first`, with wrap-around.
static inline uint32_t fetch_step(const struct fetch *f, uint32_t steps)
{
    const uint32_t left = f->index.chunk_count - f->first;
    return steps < left ? f->first + steps : steps - left;
}

// ---- fetch.c ----
const struct core_hash *fetch_hash(const struct fetch *f, uint32_t item);
void fetch_fail(struct fetch *f, enum core_err why);
// All peers failed to deliver it.
void fetch_fail_all(struct fetch *f);
// Makes the item of a failed request WANTED again.
void fetch_request_failed(struct fetch *f, struct request *r);
uint32_t fetch_peer_index(const struct fetch *f, const struct core_id *id);  // UINT32_MAX: it isn't one
void fetch_add_peer(struct fetch *f, const struct core_id *id);

// ---- fetch_choose.c ----
void fetch_choose(struct fetch *f, uint64_t now_ms, struct outbox *out);
// Time that a peer has for a new request.
uint64_t fetch_patience_ms(const struct fetch *f, uint32_t item, uint32_t asks);
// Whether another peer than the one being asked probably has the item, too.
bool fetch_has_choice(const struct fetch *f, const struct request *r, uint64_t now_ms);

// ---- fetch_share.c ----
// Before the choice of peers: updates which ones may be fetching the object, too.
void fetch_look_round(struct fetch *f, uint64_t now_ms);
void fetch_share(struct fetch *f, uint64_t now_ms, struct outbox *out);
uint64_t fetch_share_next_ms(const struct fetch *f);
// The peer didn't deliver a requested chunk.
void fetch_disappointed(struct fetch *f, const struct request *r);
// The peer isn't fetching the object any more.
void fetch_unfellow(struct fetch *f, uint32_t peer);

#endif
