// The structs of every message, made from core/message.def. A message's BYTES fields and its bulk are views: the caller
// keeps the bytes valid until the message is sent or copied (`outbox_send` copies).
#ifndef CORE_MESSAGE_H
#define CORE_MESSAGE_H

#include <stdint.h>

#include "core/bytes.h"
#include "core/hash.h"
#include "core/message.def"
#include "core/sign.h"

// The wire version, in each message's head. Peers link only if theirs are equal, so a release raises it for any change
// of a message or of its rules. Releases 0.1 to 1.8 have version 2, and 2.0 has version 3.
enum { MESSAGE_VERSION = 4 };

// Control and bulk messages have separate channels, so that a large state never delays a heartbeat.
enum message_channel { CHANNEL_CONTROL, CHANNEL_BULK, CHANNEL_COUNT };

enum message_type {
#define MESSAGE_ENUM(number, NAME, name, channel, body_limit, bulk_limit) MESSAGE_##NAME = number,
    MESSAGES(MESSAGE_ENUM)
#undef MESSAGE_ENUM
};

#define MESSAGE_C_U64                     uint64_t
#define MESSAGE_C_ID                      struct core_id
#define MESSAGE_C_HASH                    struct core_hash
#define MESSAGE_C_SIG                     struct core_sig
#define MESSAGE_C_BYTES                   struct slice
#define MESSAGE_MEMBER(owner, kind, name) MESSAGE_C_##kind name;
#define MESSAGE_STRUCT(number, NAME, name, channel, body_limit, bulk_limit) \
    struct message_##name {                                                 \
        FIELDS_##name(MESSAGE_MEMBER)                                       \
    };
MESSAGES(MESSAGE_STRUCT)
#undef MESSAGE_STRUCT

struct message {
    enum message_type type;
    uint64_t trace;     // trace number, copied to every message that this one causes; 0: none
    struct slice bulk;  // the bulk frame; empty for types without one
    union {
#define MESSAGE_UNION(number, NAME, name, channel, body_limit, bulk_limit) struct message_##name name;
        MESSAGES(MESSAGE_UNION)
#undef MESSAGE_UNION
    };
};

// A field's kind and offset, for codecs and copies.
enum message_field_kind { MESSAGE_U64, MESSAGE_ID, MESSAGE_HASH, MESSAGE_SIG, MESSAGE_BYTES };

struct message_field {
    const char *name;
    enum message_field_kind kind;
    uint32_t offset;  // bytes into struct message
};

struct message_info {
    enum message_type type;
    const char *name;  // "view_join"
    enum message_channel channel;
    uint32_t body_limit;  // bytes of the msgpack body
    uint32_t bulk_limit;  // bytes of the bulk frame; 0: none allowed
    const struct message_field *fields;
    uint32_t count;
};

// The table's row for a type; NULL for an unknown number.
const struct message_info *message_info(uint32_t type);
// The `index`-th type in the table's order; NULL past the last.
const struct message_info *message_info_at(uint32_t index);
// Bytes that copies of the message's views take in an arena, at most.
size_t message_views_size(const struct message *m);

#endif
