// The link of a public mesh: one line of text (token_text.h) with the mesh id and the present stewards' ids and
// addresses, and its mirrors. It has no secret, and every steward prints the same. Byte table:
// docs/specs/wire-format.md. Pure; any thread.
#ifndef MESH_IDENTITY_PUBLIC_LINK_H
#define MESH_IDENTITY_PUBLIC_LINK_H

#include "mesh/identity/card.h"
#include "core/mirrors.h"
#include "mesh/identity/roster.h"

enum {
    PUBLIC_LINK_MAX =
        CORE_HASH_SIZE + 4 + 1 + CHARTER_FOUNDERS_MAX * (CORE_ID_SIZE + 1 + CARD_ADDRESS_BYTES) + MIRRORS_TEXT_SIZE,
    PUBLIC_LINK_TEXT_MAX = TOKEN_TEXT_SIZE(PUBLIC_LINK_MAX),  // with NUL
};

// Only the mesh id is trusted. The stewards are hints for the first contact, and the roster's serial keeps one of them
// from answering with an older roster.
struct public_link {
    struct core_hash mesh;
    struct roster roster;
    char mirrors[MIRRORS_TEXT_SIZE];  // valid; a guest uses those that `join` has named, while the stewards list them
};

// Writes the text with NUL, and returns its length.
size_t public_link_encode(const struct core_hash *mesh, const struct roster *roster, struct slice mirrors,
                          char out[PUBLIC_LINK_TEXT_MAX]);
// Does a pasted text hold the beginning of a link, of any version?
bool public_link_is_in(const char *text);
// Errors as for token_text_decode.
CORE_MUST_USE enum core_err public_link_decode(const char *text, struct public_link *out, char why[TOKEN_WHY_MAX]);

#endif
