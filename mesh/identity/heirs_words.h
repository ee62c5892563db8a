// Signed messages about heirs (mesh/identity/heirs.h), signed by the founder and the holders of shares.
// docs/specs/wire-format.md has the table. Pure; any thread.
#ifndef MESH_IDENTITY_HEIRS_WORDS_H
#define MESH_IDENTITY_HEIRS_WORDS_H

#include "mesh/identity/heirs.h"

enum heirs_statement_kind {
    HEIRS_STATEMENT_WILL = 1,    // the founder's
    HEIRS_STATEMENT_MISSES = 2,  // a holder has been without the founder for 14 days
    HEIRS_STATEMENT_SHARE = 3,   // a holder reveals its share, since enough others miss the founder, too
};

struct heirs_statement {
    enum heirs_statement_kind kind;
    struct core_id author;
    uint64_t edition;
    uint8_t share[HEIRS_SHARE_SIZE];
    struct heirs_will will;
};

void heirs_said_write(struct writer *w, const struct heirs_statement *statement, const struct core_hash *mesh,
                      const struct core_key *author);
// MALFORMED, TRUNCATED, UNKNOWN_VERSION, WRONG_MESH, BAD_SIGNATURE, REFUSED: a will that the founder didn't sign.
CORE_MUST_USE enum core_err heirs_said_read(struct slice bytes, const struct charter *charter,
                                            struct heirs_statement *statement);

#endif
