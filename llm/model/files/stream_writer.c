#include "llm/model/files/stream_writer.h"

#include <stdlib.h>

void stream_writer_room(struct writer *w, size_t more)
{
    if (w->overflowed || more <= w->capacity - w->size) return;
    size_t capacity = w->capacity ? w->capacity : 1024;
    while (capacity - w->size < more && capacity <= SIZE_MAX / 4) capacity *= 2;
    uint8_t *data = capacity - w->size < more ? NULL : realloc(w->data, capacity);
    if (!data) {
        w->overflowed = true;
        return;
    }
    w->data = data;
    w->capacity = capacity;
}

enum core_err stream_writer_pad(stream_writer_write *write, void *context, uint64_t size, uint32_t alignment)
{
    static const uint8_t zeros[64];
    const size_t more = (size_t)(-size & (alignment - 1));
    return more ? write(context, zeros, more) : CORE_ERR_OK;
}

enum core_err stream_writer_keep(void *context, const void *bytes, size_t size)
{
    struct writer *file = context;
    stream_writer_room(file, size);
    write_bytes(file, bytes, size);
    return file->overflowed ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}
