// Helpers for fuzzers that build a valid object, and let their input change it. An input that has ended gives zeros,
// which change nothing: so even an empty one reaches a parser's last line.
#ifndef TESTS_FUZZ_INPUT_H
#define TESTS_FUZZ_INPUT_H

#include <string.h>

#include "core/bytes.h"

// A number near `usual`, near a power of two, or any.
static inline uint64_t input_number(struct reader *in, uint64_t usual)
{
    const uint8_t how = read_u8(in);
    if (how < 64) return usual + how;
    if (how < 128) return usual - (how - 63u);
    if (how < 192) return (UINT64_C(1) << how % 64) - read_u8(in) % 2;
    return how < 248 ? how - 192u : read_u64(in);
}

// Up to `most` bytes of the input.
static inline struct slice input_bytes(struct reader *in, size_t most)
{
    size_t size = read_u8(in) % (most + 1);
    if (size > in->size - in->at) size = in->size - in->at;
    in->at += size;
    return (struct slice){in->data + in->at - size, size};
}

// Overwrites some of the bytes, cuts them short or appends to them. Returns their new size.
static inline size_t input_spoil(struct reader *in, uint8_t *bytes, size_t size, size_t room)
{
    for (uint8_t how; (how = read_u8(in) % 4);) {
        const size_t at = read_u16(in) % (size + 1);
        if (how == 1 && at < size) bytes[at] ^= read_u8(in);
        if (how == 2) size = at;
        const struct slice more = how == 3 ? input_bytes(in, room - at) : (struct slice){0};
        if (more.size) memcpy(bytes + at, more.data, more.size);
        if (at + more.size > size) size = at + more.size;
    }
    return size;
}

#endif
