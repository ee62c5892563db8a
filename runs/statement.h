// Signed statement of a member to a job, broadcast to all (TOPIC_STATEMENT). Members that don't know the job pass it
// on.
//
//   u8 1 | hash run | id author | u64 place | u16 what | u32 size, bytes | signature
//
// `place` is the height or round that the statement is about, `what` its type. The job's kind defines both, and the
// body. Pure.
#ifndef RUNS_STATEMENT_H
#define RUNS_STATEMENT_H

#include "core/signed.h"

enum {
    STATEMENT_LIMIT = 4096,  // bytes, signature included
    STATEMENT_BODY = STATEMENT_LIMIT - (1 + CORE_HASH_SIZE + CORE_ID_SIZE + 8 + 2 + 4 + CORE_SIG_SIZE),
};

struct statement {
    struct core_hash run;
    struct core_id author;
    uint64_t place;
    uint16_t what;
    struct slice body;   // after reading: a view into ..
    struct slice bytes;  // .. the statement's bytes
};

// Sets `author` to the key's id.
void statement_encode(struct writer *w, struct statement *statement, const struct core_key *author);
// Checks form and signature. UNKNOWN_VERSION, TRUNCATED, MALFORMED, TOO_LARGE, BAD_SIGNATURE.
CORE_MUST_USE enum core_err statement_decode(struct slice bytes, struct statement *statement);
// The same without checking the signature, for bytes that were checked before.
CORE_MUST_USE enum core_err statement_read(struct slice bytes, struct statement *statement);

#endif
