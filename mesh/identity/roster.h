// The roster of a public mesh: its present stewards. They are the charter's founders, changed by the replacements that
// a quorum of stewards has signed since. A *history* is the bytes of all replacements in order, each a slice: the body
// of MESSAGE_ROSTER and of HOME/roster. Byte table: docs/specs/wire-format.md. Pure; any thread.
#ifndef MESH_IDENTITY_ROSTER_H
#define MESH_IDENTITY_ROSTER_H

#include "mesh/identity/card.h"

enum {
    REPLACEMENT_VERSION = 1,
    ROSTER_QUORUM_MAX = 1 + 2 * CHARTER_FOUNDERS_MAX / 3,
    // bytes in a history, with its size
    REPLACEMENT_MAX = 4 + 1 + 4 + CORE_ID_SIZE + 4 + CARD_MAX + 2 + ROSTER_QUORUM_MAX * CORE_SIG_SIZE,
    ROSTER_REPLACEMENTS_MAX = 96,  // so that a history fits into one message
    ROSTER_HISTORY_MAX = ROSTER_REPLACEMENTS_MAX * REPLACEMENT_MAX,
};

struct roster_steward {
    struct core_id id;
    char name[CHARTER_NAME_MAX + 1];  // from its card, ..
    struct address_list addresses;    // .. as are these
};

struct roster {
    uint32_t serial;                                       // number of replacements so far
    uint32_t count;                                        // 0: the mesh isn't public
    struct roster_steward stewards[CHARTER_FOUNDERS_MAX];  // ascending by id
};

// The roster after a history, which may be empty. It has no stewards if the charter isn't public. Errors of
// roster_apply.
CORE_MUST_USE enum core_err roster_build(struct roster *out, const struct charter *charter, struct slice history);
// Verifies and applies the replacements of a history that follow the roster's own. It only skips the earlier ones, so
// former stewards can't offer another past. After an error the roster is unchanged. MALFORMED, UNKNOWN_VERSION, LIMIT;
// BAD_SIGNATURE: no quorum has signed one for this mesh and place; WRONG_MESH: its card is for another mesh; REFUSED:
// it doesn't replace a steward by a key that is none.
CORE_MUST_USE enum core_err roster_apply(struct roster *roster, const struct charter *charter, struct slice history);
// The first `count` replacements of a history, or as many as it has.
struct slice roster_history_prefix(struct slice history, uint32_t count);

const struct roster_steward *roster_find(const struct roster *roster, const struct core_id *id);  // NULL: it is none
bool roster_has(const struct roster *roster, const struct core_id *id);
uint32_t roster_quorum(const struct roster *roster);  // more than two thirds

// ---- making a replacement ----

struct replacement {
    uint32_t serial;  // counts from 1
    struct core_id leaves;
    struct slice card;  // the newcomer's, encoded: at most CARD_MAX bytes
};

struct core_sig replacement_sign(const struct replacement *r, const struct core_hash *mesh, const struct core_key *key);
// Appends the replacement to a history, with the first quorum of valid signatures. Bit i of `signers` says that
// signatures[i] is from steward i of `roster`, the one before it. False: too few are valid, and nothing is written.
bool replacement_write(struct writer *w, const struct replacement *r, const struct core_hash *mesh,
                       const struct roster *roster, uint32_t signers, const struct core_sig *signatures);

#endif
