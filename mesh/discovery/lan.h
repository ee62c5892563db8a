// LAN discovery for peers of one mesh: multicast announcements, encrypted for members and signed by their author. An
// announcement only gives addresses to dial: the link still authenticates the peer. Byte table and threats:
// docs/specs/announcements.md. Pure: time, nonce and randomness are arguments; one owner. Sockets:
// mesh/discovery/lan_socket.h.
//
// The secret is the charter's nonce. Only admitted members get the charter (ADMITTED), and no tool prints it, while
// every token, log and status contains the mesh id. The key is a hash over both. Without it, an announcement is 233
// bytes of noise: a stranger on the LAN learns that a peer of some mesh is at that address (as the open port shows
// anyway), but neither its mesh nor its id, nor whether two peers belong to one mesh. A former member keeps the key: it
// can still recognise the mesh's peers on its LAN, but can't forge their signed announcements.
//
// Replays: a time within LAN_WINDOW_S, a window of 64 sequence numbers an author (as RFC 4303 3.4.3 does), and `node`
// ignores lower incarnations than the known one. A replay that passes these checks costs one dial of a former address
// of its author.
//
// Timers: a peer announces itself when it starts, when its addresses change and when it loses its last link. It repeats
// that after 1, 2, 4 .. 32 s while it has no link, and else once a minute, each time a random quarter sooner or later.
// A receiver with links waits for a random part of 50 ms per member, 10 s at most, and dials only if the author is
// still missing: one link is enough. It decrypts 64 datagrams a second, 128 in a burst, and after more it reads none
// for a second.
#ifndef MESH_DISCOVERY_LAN_H
#define MESH_DISCOVERY_LAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"
#include "mesh/address.h"
#include "mesh/identity/charter.h"

enum {
    LAN_VERSION = 1,
    LAN_NONCE_SIZE = 24,
    LAN_BODY = 192,
    LAN_SIZE =
        1 + LAN_NONCE_SIZE + LAN_BODY + 16,  // the same for every announcement, so that its length reveals nothing
    LAN_ADDRESSES_MAX = 4,
    LAN_WINDOW_S = 600,     // largest difference between its time and ours
    LAN_SEEN_MAX = 256,     // authors; a new one replaces the one that was silent for longest
    LAN_PER_S = 64,         // datagrams decrypted a second
    LAN_BURST = 128,        // and in one burst
    LAN_FRESH_MS = 120000,  // time for which a heard address is dialled before others
    LAN_HERD_MS = 50,       // time for each member over which linked peers spread their dials of one peer
    LAN_HERD_MOST_MS = 10000,
    LAN_UNKNOWN_MS = 10000,    // between two dials of unknown ids ..
    LAN_UNKNOWN_CLUSTER = 32,  // .. or for so many in a cluster, whose machines all begin as strangers
};

struct lan_announcement {
    struct core_id id;  // the author
    uint64_t incarnation;
    uint32_t sequence;                            // grows by one with each that this incarnation sends
    uint64_t time_s;                              // since 1970
    struct address addresses[LAN_ADDRESSES_MAX];  // literals
    uint32_t count;
};

// Results of receiving a datagram. X(name, its key in JSON)
#define LAN_VERDICTS(X)                                                             \
    X(HEARD, "heard")                                                               \
    X(OWN, "own")             /* this peer's own, looped back by multicast */       \
    X(LIMITED, "limited")     /* over LAN_PER_S: not decrypted */                   \
    X(MALFORMED, "malformed") /* invalid length, version or content */              \
    X(FOREIGN, "foreign")     /* doesn't decrypt: another mesh, or no member */     \
    X(FORGED, "forged")       /* decrypts, but its author's signature is invalid */ \
    X(STALE, "stale")         /* timestamp too far off: old, or a wrong clock */    \
    X(REPLAYED, "replayed")   /* received before, or from an earlier incarnation than a received one */

enum lan_verdict {
#define LAN_VERDICT_ENUM(name, key) LAN_##name,
    LAN_VERDICTS(LAN_VERDICT_ENUM)
#undef LAN_VERDICT_ENUM
        LAN_VERDICT_COUNT
};
const char *lan_verdict_key(enum lan_verdict v);

// The encryption key of a mesh's announcements.
struct core_hash lan_key(const struct charter *charter);

// Encrypts an announcement of `author` (`a->id` is its id; at most LAN_ADDRESSES_MAX literals, a check). `nonce` is
// random and never reused.
void lan_encode(const struct core_hash *key, const struct core_hash *mesh, const struct core_key *author,
                const struct lan_announcement *a, const uint8_t nonce[LAN_NONCE_SIZE], uint8_t out[LAN_SIZE]);
// CORE_ERR_MALFORMED, CORE_ERR_UNKNOWN_VERSION, CORE_ERR_WRONG_MESH (does not open), CORE_ERR_BAD_SIGNATURE.
CORE_MUST_USE enum core_err lan_decode(const struct core_hash *key, const struct core_hash *mesh, struct slice bytes,
                                       struct lan_announcement *out);

// ---- who was heard, and when to speak ----

struct lan_seen {
    struct core_id id;
    uint64_t incarnation, heard_ms;  // heard_ms 0: a free place
    uint64_t window;                 // bit k: sequence `top - k` was received
    uint32_t top;
    uint32_t count;
    struct address addresses[LAN_ADDRESSES_MAX];
    uint64_t wanted_ms;  // the owner's: when to dial it; 0: not at all
};

struct lan {
    struct core_hash key, mesh;
    struct core_id self;
    struct lan_seen seen[LAN_SEEN_MAX];
    uint64_t verdicts[LAN_VERDICT_COUNT];
    uint64_t bucket_ms;  // of the token bucket, in milliseconds' worth of datagrams
    uint64_t filled_ms;
    uint64_t next_ms;     // time of the next announcement
    uint32_t step;        // announcements sent without a link, since the last change
    uint64_t unknown_ms;  // start of the time in which `unknown_count` unknown ids were allowed; 0: none was
    uint32_t unknown_count, unknown_most;
};

void lan_open(struct lan *l, const struct charter *charter, const struct core_id *self, uint64_t now_ms);
// Checks and counts one datagram. For LAN_HEARD it fills `out` and stores the addresses for their author.
enum lan_verdict lan_receive(struct lan *l, struct slice bytes, uint64_t now_ms, uint64_t now_s,
                             struct lan_announcement *out);
// The addresses that were heard from a peer in the last LAN_FRESH_MS; false for none.
bool lan_heard(const struct lan *l, const struct core_id *id, uint64_t now_ms, struct address_list *out);
// The entry of a peer, or NULL.
struct lan_seen *lan_seen_find(struct lan *l, const struct core_id *id);
// True when an announcement is due. It then sets the next time: after 1, 2, 4 .. 32 s while `alone` (no link is up),
// else after a minute, each varied randomly by up to a quarter, so that peers that started together don't announce
// together.
bool lan_due(struct lan *l, bool alone, uint64_t now_ms, uint64_t random);
// Something changed (own addresses, the last link closed): announces at once, and often again.
void lan_hurry(struct lan *l, uint64_t now_ms);

// When to dial a missing member that was heard. On a large LAN, all peers hear a member that came back, and one link is
// enough. So a peer with links waits for a random part of an interval that grows with `members`, up to
// LAN_HERD_MOST_MS, and dials only if no other peer was faster. A peer without links dials at once.
uint64_t lan_dial_at(bool linked, uint32_t members, uint64_t now_ms, uint64_t random);
// Whether an unknown id may be dialled: few may, since a former member could invent any number of ids. If true, it is
// counted.
bool lan_unknown_due(struct lan *l, uint64_t now_ms);

#endif
