// Address notices: a member publishes its current addresses for the other members in BitTorrent's DHT
// (mesh/discovery/dht.h). A notice only gives addresses to dial: the link still authenticates the peer. Byte table and
// threats: docs/specs/announcements.md. Pure: day, nonce and randomness are arguments.
//
// Keys: each member has a new key each day, derived from its own key (its id) by a factor that only owners of the
// charter's nonce can compute, as Tor blinds the keys of onion services (rend-spec-v3, appendix A):
//
//   factor      = SHA-512(domain, secret, id, day) mod L        secret = BLAKE2b-256(domain, charter's nonce, mesh id)
//   public key  = factor * id, which every member computes      private = factor * the member's scalar, which only
//                                                                 the member knows
//
// So members can find and read each other's notices, but can't write them for one another, nor block a member's key
// with an unsurpassable sequence number. To everyone else, a notice is 114 bytes of noise under a random key that
// changes each day, and reveals neither a peer's id nor a mesh.
//
// An unreachable member can add the address and port from which its own connections come: another member dials these
// while it dials back (mesh/relay/relay.h: KNOCK).
//
// A former member keeps the nonce: it can still read the notices of members that it knew, but can't write any for them.
// Nobody looks for its own.
#ifndef MESH_DISCOVERY_NOTICE_H
#define MESH_DISCOVERY_NOTICE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"
#include "core/sign.h"
#include "mesh/address.h"
#include "mesh/discovery/dht_item.h"
#include "mesh/identity/charter.h"

enum {
    NOTICE_VERSION = 1,
    NOTICE_NONCE_SIZE = 24,
    NOTICE_ADDRESSES_MAX = 4,
    NOTICE_BODY = 1 + NOTICE_ADDRESSES_MAX * 18,
    NOTICE_SIZE =
        1 + NOTICE_NONCE_SIZE + NOTICE_BODY + 16,  // the same for every notice, so that its length reveals nothing
    NOTICE_DAY_S = 86400,
};

struct core_hash notice_secret(const struct charter *charter);

// The public key of a member's notice for a day (NOTICE_DAY_S seconds each, since 1970). False if its id isn't a key
// that could sign.
CORE_MUST_USE bool notice_key(const struct core_hash *secret, const struct core_id *member, uint64_t day,
                              uint8_t out[DHT_KEY_SIZE]);
// The same with the private key, for this peer's own notices.
void notice_own_key(const struct core_hash *secret, const struct core_key *own, uint64_t day, struct dht_key *out);

struct notice {
    struct address_list addresses;  // written: only the first public literals are used
    struct address meets;           // IPv4 literal; port 0: none
};
// False if there is no address of either kind. `nonce` is random and never reused.
CORE_MUST_USE bool notice_write(const struct core_hash *secret, const struct dht_key *key, const struct notice *notice,
                                const uint8_t nonce[NOTICE_NONCE_SIZE], int64_t sequence, struct dht_item *out);
// Reads an item that was found under its key. CORE_ERR_MALFORMED, CORE_ERR_UNKNOWN_VERSION, CORE_ERR_WRONG_MESH (does
// not open).
CORE_MUST_USE enum core_err notice_read(const struct core_hash *secret, const struct dht_item *item,
                                        struct notice *out);

#endif
