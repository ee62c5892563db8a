// Messages of arrays (hip/arrays/common/messages.h) that a fuzzer's input chooses, and then may spoil.
#ifndef TESTS_FUZZ_ARRAY_MESSAGES_H
#define TESTS_FUZZ_ARRAY_MESSAGES_H

#include "hip/arrays/common/messages.h"
#include "fuzz/input.h"

// Adds a message to a stream that is read. Each field is near one of the `usual` numbers.
static inline void input_message(struct reader *in, struct array_stream *to, uint32_t rank, const uint64_t usual[4])
{
    struct array_message l = {.type = (enum array_message_type)(1 + read_u8(in) % (MESSAGE_TYPES - 1))};
    struct array_stream s = {.epoch = to->epoch};
    uint8_t bytes[512];
    for (uint32_t k = read_u8(in) % (ARRAY_FIELDS_MAX + 1); k-- > 0;) {
        const uint64_t near = usual[read_u8(in) % 4];
        l.fields[k] = input_number(in, near);
    }
    l.bytes = input_bytes(in, 255);
    array_stream_put(&s, rank, &l);
    memcpy(bytes, s.frames.data, s.frames.size);
    const size_t size = read_u8(in) < 240 ? s.frames.size : input_spoil(in, bytes, s.frames.size, sizeof bytes);
    uint8_t *room = array_stream_room(to, size);
    if (room) {
        memcpy(room, bytes, size);
        to->frames.size += size;
    }
    array_stream_free(&s);
}

static inline void drop_messages(struct array_stream *s)
{
    array_stream_take(s, array_stream_pending(s).size);
}

#endif
