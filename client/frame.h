// Frames between a program and its peer: the structs that client/frames.def makes, and their codec, which both ends
// use. Views in a frame (TEXT fields, data) are the caller's while it is written, and lie in the received bytes after
// it was read. Bytes from the other end are hostile: reading them checks every size. Any thread.
#ifndef CLIENT_FRAME_H
#define CLIENT_FRAME_H

#include <stdbool.h>
#include <stdint.h>

#include "client/frames.def"
#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"

enum {
    FRAME_VERSION = 2,  // of `connect`
    FRAME_HEAD = 16,
    FRAME_LIMIT = 64 << 10,
    FRAME_TEXT_LIMIT = 1024,
    FRAME_REGIONS_MAX = 4096,  // memory that a program shares at one time
    FRAME_ANY_RANK = 0xffff,   // in GROUP_OPEN
    FRAME_MORE = 0xffff,       // in `error`: further answers follow
};

// A collection's cut into shards.
enum frame_form {
    FRAME_FORM_ROWS = 1,  // rows of one size; each shard but the last has frame_shard_rows of them
    FRAME_FORM_ITEMS,     // each item is a shard, of any size
    FRAME_FORM_WHOLE,     // one shard, which every holder gets
};
// The kinds of steps. PLACE only brings its inputs to their holders; GATHER's values are the shards of its one input.
enum frame_kind {
    FRAME_KIND_PLACE,
    FRAME_KIND_PYTHON,
    FRAME_KIND_KERNEL,
    FRAME_KIND_GATHER,
    FRAME_KIND_COMMAND,
    FRAME_KINDS
};
enum frame_step_flag {
    FRAME_STEP_OR_TASK = 1,  // programs of 1.8 set it; it has no effect
    FRAME_STEP_EACH = 2,     // each shard's value is any bytes, and comes as STEP_VALUE
};
// `what` of STEP_NOTE. MISSING comes from the peer itself: the member's offer doesn't count, and the data says why.
enum frame_note { FRAME_NOTE_OUTPUT = 1, FRAME_NOTE_WARNING, FRAME_NOTE_KIND, FRAME_NOTE_MISSING };
enum frame_offers_flag { FRAME_OFFERS_ALLOW_MISSING = 1 };

enum { FRAME_BLOCK_ROWS = 1024, FRAME_PAGE_ROWS = 4096, FRAME_CUT_SHARDS = 256, FRAME_SHARDS_MAX = 1 << 16 };

// The rows in a shard. They depend on nothing but the collection's rows, so that any mesh computes the same bits. Large
// shards fill whole pages, whatever the size of a row.
static inline uint64_t frame_shard_rows(uint64_t rows)
{
    const uint64_t least = rows ? (rows - 1) / FRAME_CUT_SHARDS + 1 : 1;
    const uint64_t unit = least > FRAME_PAGE_ROWS ? FRAME_PAGE_ROWS : FRAME_BLOCK_ROWS;
    return (least + unit - 1) / unit * unit;
}

// The shards of a collection of so many rows or items, which are 1 or more.
static inline uint64_t frame_shard_count(enum frame_form form, uint64_t count)
{
    if (form == FRAME_FORM_ROWS) return (count - 1) / frame_shard_rows(count) + 1;
    return form == FRAME_FORM_ITEMS ? count : 1;
}

enum frame_type {
#define FRAME_ENUM(number, NAME, name, takes, limit) FRAME_##NAME = number,
    FRAMES(FRAME_ENUM)
#undef FRAME_ENUM
};

#define FRAME_C_U32                     uint32_t
#define FRAME_C_U64                     uint64_t
#define FRAME_C_HASH                    struct core_hash
#define FRAME_C_TEXT                    struct slice
#define FRAME_MEMBER_OF(owner, kind, x) FRAME_C_##kind x;
#define FRAME_STRUCT(number, NAME, name, takes, limit) \
    struct frame_##name {                              \
        FRAME_FIELDS_##name(FRAME_MEMBER_OF)           \
    };
FRAMES(FRAME_STRUCT)
#undef FRAME_STRUCT

struct client_frame {
    uint32_t type;   // enum frame_type, or one that this version doesn't know
    uint32_t error;  // 0, FRAME_MORE or an enum mycel_error
    uint64_t call;
    struct slice data;
    bool with_file;  // an open file goes along
    union {
#define FRAME_UNION(number, NAME, name, takes, limit) struct frame_##name name;
        FRAMES(FRAME_UNION)
#undef FRAME_UNION
    };
};

enum frame_takes { FRAME_TAKES_NOTHING, FRAME_TAKES_DATA, FRAME_TAKES_FILE };

struct frame_info {
    uint32_t type;
    const char *name;
    enum frame_takes takes;
    uint32_t limit;  // bytes of data
};

// The table's row; NULL for an unknown number.
const struct frame_info *frame_info(uint32_t type);

// Writes the frame. TOO_LARGE: it doesn't fit into the writer or FRAME_LIMIT; data then goes as a file
// (frame_data_file).
CORE_MUST_USE enum core_err frame_write(struct writer *w, const struct client_frame *f);
// Size of the first frame in `bytes`; 0: its head hasn't arrived yet. MALFORMED: no frame begins so.
CORE_MUST_USE enum core_err frame_size(struct slice bytes, size_t *size);
// Reads a frame of exactly this size. UNKNOWN_TYPE: only type, error and call are set, so that one can answer it.
// MALFORMED.
CORE_MUST_USE enum core_err frame_read(struct slice bytes, struct client_frame *f);

// Data as an open file that can't shrink, for what doesn't fit into a frame. -1: errno says why.
int frame_data_file(struct slice data);
// Copies such a file's data into malloc'd memory. TOO_LARGE above `limit`; MALFORMED: it isn't such a file; NO_MEMORY,
// IO.
CORE_MUST_USE enum core_err frame_data_load(int file, size_t limit, uint8_t **data, size_t *size);
// Size of a memfd that can't shrink, so that mapped memory stays there. MALFORMED: it is something else.
CORE_MUST_USE enum core_err frame_memory_size(int file, uint64_t *size);

#endif
