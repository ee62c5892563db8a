// A mesh's charter: name, founders, admission policy, fault model, protocol version, signed by every founder. The hash
// of its body is the mesh id. A public mesh's charter is a function of its first stewards' cards (card.h), whose
// signatures are its own. Byte table: docs/specs/wire-format.md. Pure; any thread.
#ifndef MESH_IDENTITY_CHARTER_H
#define MESH_IDENTITY_CHARTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"

struct card;

enum {
    CHARTER_VERSION = 1,
    CHARTER_CLUSTER_VERSION = 2,  // with POLICY_ENROLMENT
    CHARTER_PUBLIC_VERSION = 3,   // with POLICY_PUBLIC
    CHARTER_PROTOCOL = 1,
    CHARTER_NAME_MAX = 63,
    CHARTER_FOUNDERS_MAX = 16,
    CHARTER_STEWARDS_LEAST = 4,
    CHARTER_NONCE_SIZE = 16,
    CHARTER_CARDS_BYTES = CHARTER_FOUNDERS_MAX * (1 + CHARTER_NAME_MAX + 256),
    CHARTER_MAX = 7168,  // bytes of the encoded object
};

enum charter_fault_model { FAULT_TRUSTED = 1, FAULT_BYZANTINE = 2 };
// Founders and sponsors invite new members. In a cluster, an enrolment key also certifies them (cluster_file.h).
// A public mesh has only its stewards as members (roster.h), and anybody may be its guest.
enum charter_policy { POLICY_INVITATION = 1, POLICY_ENROLMENT = 2, POLICY_PUBLIC = 3 };

struct charter {
    struct core_hash id;  // the mesh id: hash of the body
    char name[CHARTER_NAME_MAX + 1];
    enum charter_fault_model fault_model;
    enum charter_policy policy;
    uint16_t protocol;
    uint64_t created_s;  // seconds since 1970
    uint8_t nonce[CHARTER_NONCE_SIZE];
    struct core_id founders[CHARTER_FOUNDERS_MAX];
    struct core_sig signatures[CHARTER_FOUNDERS_MAX];
    uint32_t founder_count;
    uint32_t cards_size;
    uint8_t cards[CHARTER_CARDS_BYTES];  // of a public mesh: each founder's name and addresses; see charter_card
};

// Names of meshes and peers: 1 to 63 letters, digits and "._-", the first a letter or digit.
bool charter_name_valid(const char *name);
// A name with a u8 length before it. Reading fails unless it is valid.
void charter_name_write(struct writer *w, const char *name);
CORE_MUST_USE bool charter_name_read(struct reader *r, char out[CHARTER_NAME_MAX + 1]);

// A new mesh with one founder, signed. CORE_ERR_USAGE where the name isn't valid.
CORE_MUST_USE enum core_err charter_create(const struct core_key *founder, const char *name,
                                           enum charter_fault_model model, uint64_t created_s,
                                           const uint8_t nonce[CHARTER_NONCE_SIZE], struct charter *out);
// The same for a cluster, whose members are trusted.
CORE_MUST_USE enum core_err charter_create_cluster(const struct core_key *founder, const char *name, uint64_t created_s,
                                                   const uint8_t nonce[CHARTER_NONCE_SIZE], struct charter *out);
// The charter of a public mesh, from verified cards, which it sorts. USAGE: there aren't 4 to 16; WRONG_MESH: their
// mesh names differ; EXISTS: two have one key.
CORE_MUST_USE enum core_err charter_create_public(struct card *cards, uint32_t count, struct charter *out);
// The card of a public charter's founder `index`.
void charter_card(const struct charter *charter, uint32_t index, struct card *out);

// Returns the size of the encoded charter.
size_t charter_encode(const struct charter *charter, uint8_t out[CHARTER_MAX]);
// Decodes a charter and verifies every signature. CORE_ERR_MALFORMED, CORE_ERR_UNKNOWN_VERSION, CORE_ERR_BAD_SIGNATURE.
CORE_MUST_USE enum core_err charter_decode(struct slice bytes, struct charter *out);

bool charter_is_cluster(const struct charter *charter);
bool charter_is_public(const struct charter *charter);
// Does the key have a founder's powers? Nobody has them in a public mesh, whose `founders` are only its first stewards.
bool charter_is_founder(const struct charter *charter, const struct core_id *id);
const char *charter_fault_model_name(enum charter_fault_model model);  // "trusted", "byzantine"

#endif
