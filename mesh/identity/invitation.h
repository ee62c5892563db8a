// Invitations. The token is one line of text (token_text.h) with the mesh id, the sponsor's id and
// addresses, a secret, its expiry and its uses. The sponsor records its tokens in a ledger of fixed
// size, which `node` persists. Pure; one owner a ledger.
#ifndef MESH_IDENTITY_INVITATION_H
#define MESH_IDENTITY_INVITATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "core/sign.h"
#include "mesh/address.h"

enum {
    INVITATION_SECRET_SIZE = 16,
    INVITATION_TEXT_MAX = 2560,  // with NUL
    INVITATION_USES_MAX = 16,
    INVITATIONS_MAX = 64,
    INVITATION_TTL_S = 24 * 3600,
    INVITATIONS_BYTES = 8 + INVITATIONS_MAX * (128 + INVITATION_USES_MAX * 32),
};

struct invitation {
    struct core_hash mesh;
    struct core_id sponsor;
    struct address_long_list addresses;
    uint8_t secret[INVITATION_SECRET_SIZE];  // never logged
    uint64_t expires_s;
    uint32_t uses;
    bool ephemeral;  // it makes ephemeral homes
};

// Public name of a token: a hash of its secret.
struct core_hash invitation_id(const uint8_t secret[INVITATION_SECRET_SIZE]);

// Pass that the token's holder shows to a member that forwards newcomers to the sponsor.
struct core_hash invitation_pass(const uint8_t secret[INVITATION_SECRET_SIZE]);

// The token's text, NUL at its end; returns its length.
size_t invitation_encode(const struct invitation *in, char out[INVITATION_TEXT_MAX]);

// Why a token is invalid, for a person: "cut short: 190 of 214 characters". Never contains the token's text.
enum { INVITATION_WHY_MAX = 160 };
// Decodes a token. The text may contain more, as pasted from a mail or an answer: line breaks in the token, quotes, a
// full stop, the command before it. CORE_ERR_MALFORMED (not a token, an invalid character, checksum),
// CORE_ERR_TRUNCATED (cut short), CORE_ERR_UNKNOWN_VERSION; on an error, `why` gets a sentence.
CORE_MUST_USE enum core_err invitation_decode(const char *text, struct invitation *out, char why[INVITATION_WHY_MAX]);
// CORE_ERR_EXPIRED; CORE_ERR_WRONG_MESH if `mesh` (the mesh of this home, or NULL) is another one.
CORE_MUST_USE enum core_err invitation_check(const struct invitation *in, uint64_t now_s, const struct core_hash *mesh,
                                             char why[INVITATION_WHY_MAX]);

// ---- the sponsor's ledger ----
struct invitation_entry {
    struct core_hash id;
    uint8_t secret[INVITATION_SECRET_SIZE];
    uint64_t created_s;
    uint64_t expires_s;
    uint32_t uses;   // allowed number of joiners
    uint32_t used;   // number that joined
    uint32_t roles;  // roles in the certificates that it grants
    bool revoked;
    struct core_id joined[INVITATION_USES_MAX];
};

struct invitations {
    struct invitation_entry entries[INVITATIONS_MAX];
    uint32_t count;
};

// Adds an open invitation. CORE_ERR_LIMIT when full of open ones (a new one replaces a closed one), CORE_ERR_USAGE for
// an invalid `uses`.
CORE_MUST_USE enum core_err invitations_add(struct invitations *ledger, const uint8_t secret[INVITATION_SECRET_SIZE],
                                            uint64_t now_s, uint64_t ttl_s, uint32_t uses, uint32_t roles);
// True while any invitation is open at `now_s`: only then is ADMIT answered.
bool invitations_open(const struct invitations *ledger, uint64_t now_s);
bool invitation_is_open(const struct invitation_entry *e, uint64_t now_s);
// Spends a use for `joiner`: CORE_ERR_NOT_FOUND, CORE_ERR_REVOKED, CORE_ERR_EXPIRED, CORE_ERR_USED_UP. A joiner that
// was admitted with the same invitation before gets OK without spending another use, since its answer may have been
// lost.
CORE_MUST_USE enum core_err invitations_use(struct invitations *ledger, const struct core_hash *id,
                                            const struct core_id *joiner, uint64_t now_s);
// The entry, or NULL.
struct invitation_entry *invitations_find(struct invitations *ledger, const struct core_hash *id);
size_t invitations_encode(const struct invitations *ledger, uint8_t out[INVITATIONS_BYTES]);
CORE_MUST_USE enum core_err invitations_decode(struct slice bytes, struct invitations *out);

#endif
