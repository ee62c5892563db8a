// Sequential output of files through a callback, so that the writing code needs no paths. Pure; one thread.
#ifndef LLM_MODEL_FILES_STREAM_WRITER_H
#define LLM_MODEL_FILES_STREAM_WRITER_H

#include <stdbool.h>
#include <stddef.h>

#include "core/bytes.h"
#include "core/error.h"

// Takes the file's next `size` bytes. An error stops the writing, and is returned to the caller.
typedef enum core_err stream_writer_write(void *context, const void *bytes, size_t size);

// Makes room for `more` bytes in `w`, whose memory grows with realloc. Without memory, `w` is marked as overflowed.
void stream_writer_room(struct writer *w, size_t more);

// Writes zeros from `size` to the next multiple of `alignment`, a power of two up to 64.
enum core_err stream_writer_pad(stream_writer_write *write, void *context, uint64_t size, uint32_t alignment);
// A stream_writer_write that appends to a zeroed struct writer, whose data the caller frees.
CORE_MUST_USE enum core_err stream_writer_keep(void *context, const void *bytes, size_t size);

#endif
