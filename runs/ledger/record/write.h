// Writes a record's files (see folder.h) completely, one after the other, into a pipe or into memory. Any thread; it
// takes long.
#ifndef RUNS_LEDGER_RECORD_WRITE_H
#define RUNS_LEDGER_RECORD_WRITE_H

#include <sodium.h>

#include "runs/ledger/record/folder.h"

struct record_sink {
    enum core_err (*begin)(void *context, const char *name);
    enum core_err (*write)(void *context, const void *bytes, size_t size);  // for the last file begun
    void *context;
};

struct record_writer {
    const struct record_sink *sink;
    char name[RECORD_FILE_NAME];  // name of the present file; "": none
    crypto_hash_sha256_state sum;
    char *sums;  // the text of SHA256SUMS
    size_t sums_size;
};

// Writes the log, signed by `key`, the certificates, the charter and the members. TOO_LARGE: an entry exceeds a log's
// limit; errors of the sink.
CORE_MUST_USE enum core_err record_write_log(struct record_writer *w, const struct record *r,
                                             const struct core_key *key);
// Writes an object whose parts are in memory. VERIFY_FAILED: the parts don't match it.
CORE_MUST_USE enum core_err record_write_object(struct record_writer *w, const struct core_hash *root,
                                                const struct slice *parts, uint32_t count);
// The root of an object that has these bytes as its only part. NO_MEMORY.
CORE_MUST_USE enum core_err record_object_root(struct slice bytes, struct core_hash *root);
// Writes SHA256SUMS, which completes the record. Frees the writer's memory, also if `err` reports a failure.
CORE_MUST_USE enum core_err record_write_end(struct record_writer *w, enum core_err err);

#endif
