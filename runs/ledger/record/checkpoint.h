// Checkpoint of a transparency log: its number of entries and the root of its tree, as a signed note that tools for
// transparency logs can read (https://c2sp.org/tlog-checkpoint, https://c2sp.org/signed-note). The log and its key have
// the same name. The Ed25519 signature covers the text itself, which can't be confused with any other signed object of
// the mesh. Pure; any thread.
#ifndef RUNS_LEDGER_RECORD_CHECKPOINT_H
#define RUNS_LEDGER_RECORD_CHECKPOINT_H

#include "core/sign.h"
#include "runs/ledger/record/tlog.h"

enum {
    CHECKPOINT_NAME_SIZE = 128,  // including the final NUL
    CHECKPOINT_MAX = 16 * 1024,  // bytes; witnesses may have added their lines
    CHECKPOINT_KEY_SIZE = CHECKPOINT_NAME_SIZE + 64,
};

struct checkpoint {
    char name[CHECKPOINT_NAME_SIZE];  // without spaces and '+'
    uint64_t size;
    struct tlog_hash root;
};

void checkpoint_write(struct writer *w, const struct checkpoint *c, const struct core_key *key);
// Checks the form only. MALFORMED, TOO_LARGE.
CORE_MUST_USE enum core_err checkpoint_read(struct slice note, struct checkpoint *c);
// Did `id` sign it? BAD_SIGNATURE: a line claims so, but is false; NOT_FOUND: no line names that key.
CORE_MUST_USE enum core_err checkpoint_signed_by(struct slice note, const struct core_id *id);
// The key in the form that verifiers expect: "name+key id+key".
void checkpoint_key_text(const char *name, const struct core_id *id, char out[CHECKPOINT_KEY_SIZE]);

// ---- witnesses (https://c2sp.org/tlog-cosignature, https://c2sp.org/tlog-witness) ----
//
// A witness keeps the last checkpoint that it has cosigned for each log, and cosigns only one that continues it.

struct checkpoint_witness {
    char name[CHECKPOINT_NAME_SIZE];
    struct core_id key;
};

// Reads the witness's verifier key, "name+key id+key", at the beginning of `text`; `rest` receives what follows it.
// MALFORMED. UNSUPPORTED: it is no key for Ed25519 cosignatures.
CORE_MUST_USE enum core_err checkpoint_witness_read(const char *text, struct checkpoint_witness *witness,
                                                    const char **rest);
// Did the witness cosign it? Gets the Unix time of that, and the signature's line with its newline. MALFORMED;
// BAD_SIGNATURE: a line claims so, but is false; NOT_FOUND: no line names that key.
CORE_MUST_USE enum core_err checkpoint_cosigned_by(struct slice note, const struct checkpoint_witness *witness,
                                                   uint64_t *time_s, struct slice *line);

enum { CHECKPOINT_REQUEST_MAX = 32 + TLOG_PROOF_MAX * 48 + CHECKPOINT_MAX };
// Writes the body of an add-checkpoint request to a witness that knows `old` of the `count` entries.
void checkpoint_request_write(struct writer *w, struct slice note, const struct tlog_hash *leaves, uint64_t old,
                              uint64_t count);
// Reads the body of a witness's answer 409: the number of entries that it knows. False: it is no such number.
bool checkpoint_conflict_read(struct slice body, uint64_t *size);

#endif
