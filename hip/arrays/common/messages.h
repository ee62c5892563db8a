// Messages between a leader, its holders and its keepers (messages.def), in the frames of warm workers
// (core/warm_frames.h). A message begins a frame. Between two ranks it is one ROUTED frame. From or to the leader it is
// any number of PIECEs, but a MARK is a LAST frame: only then may the lender give the holder's slots to other work.
//
//   message   u8 type | a number for each field | number of bytes | those
//   number   7 bits in each byte, the lowest first; the high bit says that another byte follows
//   run      u8 kind | u32 flags | then of a launch: u32 code | u64 launch | 3 x u64 over | u8 count | each operand
//                                  of a fill: u64 size | u8 byte | operand; of a copy: u64 size | u8 0 | two operands
//   operand  u8 kind | u64 number | of an array: u32 its number, or 0; of bytes: those
//
// Pure; any thread.
#ifndef HIP_ARRAYS_COMMON_MESSAGES_H
#define HIP_ARRAYS_COMMON_MESSAGES_H

#include "hip/arrays/common/operation.h"
#include "hip/arrays/common/spans.h"
#include "core/warm_frames.h"

enum {
    ARRAY_MESSAGE_MAX = 256 << 20,
    ARRAY_BLOCK = 60 << 10,   // the most bytes of a message between ranks
    ARRAY_BACKLOG = 1 << 20,  // bytes in a stream from which no more of an array is added
    ARRAY_FIELDS_MAX = 9,
    ARRAY_NUMBER_MAX = 10,  // bytes
    ARRAY_LEADER = WARM_RANKS_MAX,
};

#define HOLDING_REPORT_NS    UINT64_C(16000000)  // between the DONEs of a holder that has work
#define HOLDING_HEARTBEAT_NS UINT64_C(2000000000)

enum array_message_type {
    MESSAGE_NONE,
#define MESSAGE(type, ...) MESSAGE_##type,
#include "hip/arrays/common/messages.def"
#undef MESSAGE
    MESSAGE_TYPES,
};

enum array_message_way { WAY_AT_ONCE, WAY_INSTRUCTION, WAY_REPORT, WAY_PLANNED, WAY_ASIDE, WAY_PEER };

struct array_message {
    enum array_message_type type;
    union {
        uint64_t fields[ARRAY_FIELDS_MAX];
#define MESSAGE(type, member, way, ...) \
    struct {                            \
        __VA_ARGS__;                    \
    } member;
#include "hip/arrays/common/messages.def"
#undef MESSAGE
    };
    struct slice bytes;
    // ---- of one that was read ----
    uint32_t from;        // a rank; ARRAY_LEADER: it came through the channel itself
    uint64_t from_epoch;  // of a rank
};

enum array_message_way array_message_way(enum array_message_type type);
void array_number_write(struct writer *w, uint64_t number);
uint64_t array_number_read(struct reader *r);
struct slice array_unless_zeros(const uint8_t *bytes, size_t size);  // empty if all are
void array_make_printable(char *text);                               // for a member's words
// Makes room in a writer that starts zeroed, and whose owner frees `w->data`. False: no memory.
bool array_writer_grow(struct writer *w, size_t more);

// Bytes on their way. It starts zeroed.
struct array_stream {
    struct writer frames;
    size_t taken;           // of `frames`
    struct writer message;  // of a stream that is read: the one that is being joined
    uint64_t epoch;         // of the messages that are put for ranks
    bool is_unmarked;       // its last message is no MARK
    bool has_failed;        // no memory, or invalid bytes
};

// `to`: a rank, or ARRAY_LEADER for the other end of the channel.
void array_stream_put(struct array_stream *s, uint32_t to, const struct array_message *message);
void array_stream_frame(struct array_stream *s, enum warm_frame_kind kind, struct slice bytes);  // one frame
struct slice array_stream_pending(const struct array_stream *s);
void array_stream_take(struct array_stream *s, size_t size);
bool array_stream_is_full(const struct array_stream *s);  // it has ARRAY_BACKLOG bytes

// Room for more untrusted bytes; add what you have written to `frames.size`. NULL: no memory.
uint8_t *array_stream_room(struct array_stream *s, size_t size);
// The message is valid until the next call. False: none is whole, or the stream has failed. Invalid bytes of a rank
// don't make it fail; they are a BROKEN.
bool array_stream_next(struct array_stream *s, struct array_message *message);
void array_stream_free(struct array_stream *s);

// Messages that wait, with copies of their bytes. It starts zeroed.
struct array_messages {
    struct array_waiting_message {
        struct array_waiting_message *next;
        struct array_message message;
        uint8_t bytes[];
    } * first, *last;
    uint32_t count;
};

bool array_messages_add(struct array_messages *all, const struct array_message *message);  // false: no memory
void array_messages_drop_first(struct array_messages *all);
void array_messages_clear(struct array_messages *all);

// Grows `w`, as array_writer_grow. False: no memory.
bool array_run_write(struct writer *w, const struct array_operation *op);
struct array_names {
    struct mycel_array *(*array)(void *context, uint32_t number);  // NULL: unknown
    struct mycel_code *(*code)(void *context, uint32_t number);
    void *context;
};
// NULL: the untrusted bytes are invalid, or there is no memory.
struct array_operation *array_run_read(struct slice bytes, struct array_names names);

#endif
