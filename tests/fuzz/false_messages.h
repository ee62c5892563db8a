// False messages for fuzzers: the input changes one field of a true one.
#ifndef TESTS_FUZZ_FALSE_MESSAGES_H
#define TESTS_FUZZ_FALSE_MESSAGES_H

#include <stdlib.h>

#include "core/check.h"
#include "core/message.h"
#include "fuzz/input.h"

enum { LIE_ROOM = 1 << 20 };

// The copy has no room behind it, so that AddressSanitizer sees a read beyond its end. The caller frees it.
static struct slice mesh_spoilt(struct reader *in, struct slice bytes, size_t limit)
{
    static uint8_t room[LIE_ROOM];
    check(bytes.size <= limit && limit <= sizeof room);
    if (bytes.size) memcpy(room, bytes.data, bytes.size);
    const size_t size = input_spoil(in, room, bytes.size, limit);
    return (struct slice){memcpy(malloc(size), room, size), size};
}

// Changes one field within the wire's limits. Returns memory to free after the delivery.
static const void *mesh_lie(struct reader *in, struct message *m)
{
    const struct message_info *info = message_info(m->type);
    const uint32_t which = read_u8(in) % (info->count + !!info->bulk_limit);
    if (which == info->count) return (m->bulk = mesh_spoilt(in, m->bulk, 256 << 10)).data;
    void *field = (uint8_t *)m + info->fields[which].offset;
    switch (info->fields[which].kind) {
    case MESSAGE_U64: *(uint64_t *)field = input_number(in, *(uint64_t *)field); return NULL;
    case MESSAGE_BYTES:
        return (*(struct slice *)field = mesh_spoilt(in, *(struct slice *)field, info->body_limit)).data;
    default: *(uint8_t *)field ^= which ? read_u8(in) : 0; return NULL;  // the first is the run, which finds the job
    }
}

#endif
