// A steward's card: its signed offer to be a steward of the public mesh with some name, with the addresses at which
// strangers reach it. A public charter consists of cards (charter.h), and a replacement names one (roster.h). Byte
// table: docs/specs/wire-format.md. Pure; any thread.
#ifndef MESH_IDENTITY_CARD_H
#define MESH_IDENTITY_CARD_H

#include "mesh/address.h"
#include "mesh/identity/charter.h"
#include "mesh/identity/token_text.h"

enum {
    CARD_VERSION = 1,
    CARD_ADDRESSES_MAX = 4,
    CARD_ADDRESS_BYTES = 255,  // of its encoded address list, at most
    CARD_MAX = 1 + CORE_ID_SIZE + 2 * (1 + CHARTER_NAME_MAX) + 1 + CARD_ADDRESS_BYTES + CORE_SIG_SIZE,
    CARD_TEXT_MAX = TOKEN_TEXT_SIZE(CARD_MAX),  // with NUL
};

struct card {
    struct core_id key;
    char mesh_name[CHARTER_NAME_MAX + 1];
    char name[CHARTER_NAME_MAX + 1];
    struct address_list addresses;  // at least one
    struct core_sig signature;
};

// Signs a card with the first of `addresses` that fit. USAGE: a name is invalid, or no address can be dialled.
CORE_MUST_USE enum core_err card_make(const struct core_key *key, const char *mesh_name, const char *name,
                                      const struct address_list *addresses, struct card *out);
size_t card_encode(const struct card *card, uint8_t out[CARD_MAX]);  // returns its size
// Decodes a card and verifies its signature. MALFORMED, UNKNOWN_VERSION, BAD_SIGNATURE.
CORE_MUST_USE enum core_err card_decode(struct slice bytes, struct card *out);
// The same as one line of text (token_text.h). On an error, `why` gets a sentence.
size_t card_text_encode(const struct card *card, char out[CARD_TEXT_MAX]);
CORE_MUST_USE enum core_err card_text_decode(const char *text, struct card *out, char why[TOKEN_WHY_MAX]);

// A card's addresses, with a u8 size before them. Reading fails unless they are exactly what a card may hold.
void card_addresses_write(struct writer *w, const struct address_list *addresses);
CORE_MUST_USE bool card_addresses_read(struct reader *r, struct address_list *out);

#endif
