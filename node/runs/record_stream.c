#include "node/runs/record_stream.h"

#include <string.h>

static enum core_err begin_file(void *context, const char *name)
{
    const struct record_stream *stream = context;
    return file_stream_send(&stream->to, FILE_STREAM_BEGINS, name, strlen(name));
}

static enum core_err write_file(void *context, const void *bytes, size_t size)
{
    struct record_stream *stream = context;
    stream->written += size;
    return file_stream_send(&stream->to, FILE_STREAM_GOES_ON, bytes, size);
}

struct record_sink record_stream_sink(struct record_stream *stream)
{
    return (struct record_sink){begin_file, write_file, stream};
}

enum core_err record_stream_end(struct record_stream *stream, struct record_writer *w, enum core_err err)
{
    err = record_write_end(w, err);
    return err ? err : file_stream_send(&stream->to, FILE_STREAM_ENDS, NULL, 0);
}
