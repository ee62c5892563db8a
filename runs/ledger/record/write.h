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

// Begins a file, or adds to the last one begun. Errors of the sink; NO_MEMORY.
CORE_MUST_USE enum core_err record_write_begin(struct record_writer *w, const char *name);
CORE_MUST_USE enum core_err record_write_bytes(struct record_writer *w, const void *bytes, size_t size);
CORE_MUST_USE enum core_err record_write_file(struct record_writer *w, const char *name, const void *bytes,
                                              size_t size);
// Writes the log, signed by `key`, the certificates, the charter and the members. TOO_LARGE: an entry exceeds a log's
// limit; errors of the sink.
CORE_MUST_USE enum core_err record_write_log(struct record_writer *w, const struct record *r,
                                             const struct core_key *key);
// Writes an object whose parts are in memory. VERIFY_FAILED: the parts don't match it.
CORE_MUST_USE enum core_err record_write_object(struct record_writer *w, const struct core_hash *root,
                                                const struct slice *parts, uint32_t count);
// The same as the file RECORD_LATEST or RECORD_OUTER.
CORE_MUST_USE enum core_err record_write_latest(struct record_writer *w, const char *name, const struct core_hash *root,
                                                const struct slice *parts, uint32_t count);
// The root of an object that has these bytes as its only part. NO_MEMORY.
CORE_MUST_USE enum core_err record_object_root(struct slice bytes, struct core_hash *root);
// Writes SHA256SUMS, which completes the record. Frees the writer's memory, also if `err` reports a failure.
CORE_MUST_USE enum core_err record_write_end(struct record_writer *w, enum core_err err);

// ---- appending to a public run's record: the work of a change doesn't grow with the log ----

// Zeroed, it stands for an empty folder. After an error it can only be freed.
struct record_appender {
    struct tlog_edge edge;
    // Lines of SHA256SUMS that the next change keeps: those of sums/N, and of lasting files that none of them has yet.
    struct record_lines {
        char *text;
        size_t size;
        uint32_t count;
    } archives, lasting;
    uint32_t archived;  // lines in sums/N
};

// Goes on from an open folder. NO_MEMORY.
CORE_MUST_USE enum core_err record_append_resume(struct record_appender *a, const struct record_folder *f);
// Writes the tiles that the new entries of `r` change, and the files about its mesh. The caller writes a checkpoint for
// the root of `edge`. Errors as record_write_log.
CORE_MUST_USE enum core_err record_append_log(struct record_appender *a, struct record_writer *w,
                                              const struct record *r);
CORE_MUST_USE enum core_err record_write_checkpoint(struct record_writer *w, const struct record *r, struct slice note,
                                                    const struct core_id *signer);
// As record_write_end; SHA256SUMS also lists the lasting files of earlier changes. LIMIT: they are too many to read.
CORE_MUST_USE enum core_err record_append_end(struct record_appender *a, struct record_writer *w, enum core_err err);
void record_append_free(struct record_appender *a);

#endif
