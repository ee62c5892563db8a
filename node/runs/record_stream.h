// A record's files on their way to a client, which writes them with its own rights (node/control/file_stream.h). Any
// thread that may block.
#ifndef NODE_RUNS_RECORD_STREAM_H
#define NODE_RUNS_RECORD_STREAM_H

#include "runs/ledger/record/write.h"
#include "node/control/file_stream.h"

struct record_stream {
    struct file_stream to;
    uint64_t written;  // bytes of all files
};

struct record_sink record_stream_sink(struct record_stream *stream);
// As record_write_end; then tells the client that all files are complete.
CORE_MUST_USE enum core_err record_stream_end(struct record_stream *stream, struct record_writer *w, enum core_err err);

#endif
