// Fetches an object by its root from several peers at once, as a pure state machine: it requests chunks (EFFECT_SEND of
// MESSAGE_CHUNK_GET), verifies them by their hashes, and tries the next peer after silence, a refusal or wrong bytes.
// The caller writes the files, as each FETCH_KEEP_* tells it. One thread; states at the head of fetch.c.
#ifndef MESH_STORE_FETCH_H
#define MESH_STORE_FETCH_H

#include <stdbool.h>
#include <stdint.h>

#include "core/effect.h"
#include "mesh/store/object.h"

enum { FETCH_PEERS_MAX = 64 };

enum fetch_have { FETCH_LACKS, FETCH_HAS, FETCH_UNWANTED };

struct fetch_options {
    uint64_t size_limit;  // largest object in bytes; 0 for 32 GiB
    uint32_t in_flight;   // open requests to all peers; 0 for 8, at most 64
    uint32_t per_peer;    // open requests to one peer; 0 for 2
    uint32_t quick;       // factor for both while chunks take less than a second each; 0 for 1
    uint32_t timeout_ms;  // longest wait for one answer; 0 for 10 000
    uint32_t first_ms;    // first wait for an answer: for the index, doubled with each further peer; for a chunk, twice
                          // this, or 4 times the average of earlier chunks; 0 for 1 500
    uint32_t retry_ms;    // pause between sweeps over all peers; 0 for 2 000
    uint32_t sweeps;      // sweeps over all peers for one chunk before giving up; 0 for 5
    // Whether the caller has a chunk of this size already (store_has_size). A chunk of another size means that the
    // index is wrong, which fetching it will show. NULL: the caller has none. `place`: the chunk's number in the
    // object; called once for each, in order.
    enum fetch_have (*have)(void *context, uint32_t place, const struct core_hash *hash, uint32_t size);
    // Whether a peer accepts MESSAGE_PIECES now, by which peers that fetch the same object tell each other which chunks
    // they have, and exchange them. NULL: no peer does.
    bool (*speaks)(void *context, const struct core_id *peer);
    void *context;
    struct core_id self;
    bool leaves;            // this peer won't serve the object once it has fetched it
    bool judged_elsewhere;  // the caller hashes chunks, on another thread (FETCH_JUDGE)
};

enum fetch_state {
    FETCH_IDLE,
    FETCH_INDEX,   // asking for the index
    FETCH_CHUNKS,  // asking for chunks
    FETCH_DONE,    // all chunks are here
    FETCH_FAILED,  // fetch_failure says why
};

// What the caller must do with the received bytes.
enum fetch_verdict {
    FETCH_IGNORED,     // unexpected, late, or "I don't have it"
    FETCH_KEEP_INDEX,  // object_put_index(store, root, message.bulk), before the next event
    FETCH_KEEP_CHUNK,  // store_put_known(store, hash, message.bulk), before the next event
    FETCH_WRONG,       // the bytes don't match their hash: counts against the sender, which isn't asked again
    FETCH_JUDGE,       // judged_elsewhere: hash and keep the chunk, then fetch_judged
};

// Statistics of a peer, including the reasons of failed requests.
struct fetch_peer {
    struct core_id id;
    uint64_t bytes;  // valid bytes received
    uint32_t asked, timeouts, refusals, wrong;
    bool gone;  // fetch_peer_gone, or wrong bytes
};

struct fetch;

CORE_MUST_USE enum core_err fetch_open(struct fetch **out, const struct fetch_options *options);
// Resets options.size_limit to its default, for a caller that wants the object at any size.
void fetch_allow_any_size(struct fetch *f);
void fetch_close(struct fetch *f);  // NULL is fine

// Starts a fetch and forgets an earlier one. The candidates are asked in turn, beginning with the first.
void fetch_start(struct fetch *f, const struct core_hash *root, const struct core_id *peers, uint32_t count,
                 uint64_t now_ms, struct outbox *out);
// Adds a candidate, or one that has returned. Ignored beyond FETCH_PEERS_MAX.
void fetch_candidate(struct fetch *f, const struct core_id *peer, uint64_t now_ms, struct outbox *out);
void fetch_peer_gone(struct fetch *f, const struct core_id *peer, uint64_t now_ms, struct outbox *out);
// Handles a MESSAGE_CHUNK from an authenticated peer.
enum fetch_verdict fetch_chunk(struct fetch *f, const struct core_id *from, const struct message *m, uint64_t now_ms,
                               struct outbox *out);
// Handles a MESSAGE_PIECES from an authenticated peer. False if it is malformed.
CORE_MUST_USE bool fetch_told(struct fetch *f, const struct core_id *from, const struct message *m, uint64_t now_ms,
                              struct outbox *out);
// Reports the result of a FETCH_JUDGE: `right` if the bytes match their hash and are stored. False if they count
// against the sender.
bool fetch_judged(struct fetch *f, const struct core_id *from, const struct core_hash *hash, size_t size, bool right,
                  uint64_t now_ms, struct outbox *out);
// The caller couldn't write the bytes (NO_SPACE ..): the fetch fails with that error.
void fetch_abort(struct fetch *f, enum core_err why);
void fetch_tick(struct fetch *f, uint64_t now_ms, struct outbox *out);
uint64_t fetch_next_ms(const struct fetch *f);  // UINT64_MAX for never

// Finds the places of a requested chunk in the object, one after another: `last` begins with UINT32_MAX, which is also
// the result after the last place.
uint32_t fetch_place(const struct fetch *f, const struct core_hash *hash, uint32_t last);

// The place of a fetched chunk in the object; UINT32_MAX if it isn't here yet.
uint32_t fetch_has(const struct fetch *f, const struct core_hash *hash);

struct fetch_progress {
    enum fetch_state state;
    struct core_hash root;
    uint32_t chunks, chunks_done;  // 0 until the index is there
    uint64_t bytes, bytes_done;
    uint32_t in_flight;
};
struct fetch_progress fetch_progress(const struct fetch *f);
// The reason of FETCH_FAILED: NOT_FOUND (all peers answered, none has it), UNREACHABLE (a peer didn't answer),
// VERIFY_FAILED (only wrong bytes came), TOO_LARGE, or fetch_abort's.
enum core_err fetch_failure(const struct fetch *f);

#endif
