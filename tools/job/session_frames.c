#include "tools/job/session_frames.h"

#include <sys/param.h>

#include "core/check.h"

void session_frame_write(struct writer *w, enum session_frame_kind kind, struct slice bytes)
{
    check(bytes.size <= SESSION_FRAME_MAX);
    write_u8(w, (uint8_t)kind);
    write_u16(w, (uint16_t)bytes.size);
    if (bytes.size) write_bytes(w, bytes.data, bytes.size);
}

static struct slice take(struct slice *input, size_t size)
{
    const struct slice taken = {input->data, size};
    *input = (struct slice){input->data + size, input->size - size};
    return taken;
}

static bool read_head(struct session_decoder *d)
{
    struct reader head = reader_over(d->head, sizeof d->head);
    const uint8_t kind = read_u8(&head);
    d->left = read_u16(&head);
    if (kind == SESSION_STATUS) return d->left == 1;
    return (kind == SESSION_OUTPUT || kind == SESSION_ERRORS) && d->left;
}

enum core_err session_decode(struct session_decoder *d, struct slice *input, struct session_piece *out)
{
    if (input->size && d->has_ended) return CORE_ERR_MALFORMED;
    while (input->size && d->head_size < SESSION_HEAD) {
        d->head[d->head_size++] = take(input, 1).data[0];
        if (d->head_size < SESSION_HEAD || read_head(d)) continue;
        d->has_ended = true;
        return CORE_ERR_MALFORMED;
    }
    if (!input->size) return CORE_ERR_TRUNCATED;
    *out = (struct session_piece){.kind = d->head[0], .bytes = take(input, MIN(input->size, d->left))};
    d->left -= (uint16_t)out->bytes.size;
    if (!d->left) d->head_size = 0;
    d->has_ended = out->kind == SESSION_STATUS;
    return CORE_ERR_OK;
}
