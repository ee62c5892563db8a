// Aggregates of a reduced task: named fields of exact numbers (gossip/reduce/exact.h), each with its own operation. A
// part's value is an aggregate of one part. Merging is associative and commutative, so the same parts give the same
// bytes in any order and any tree.
//
//   aggregate  u8 1 | u8 is too large | n parts | n fields | fields, ascending by their identity
//   field      identity: u8 named | n size, key | u8 form | u8 op | n length
//              u8 came from an array | n parts that have it | n the first of them | numbers
//   numbers    `length` of them; for top and bottom: n count, then number and n part, the best first; `length` is K
//
// n is an unsigned LEB128. Fields merge only if their identities are equal, so values of another shape don't mix with
// the others, and a reader takes the shape of most parts (aggregate_text.h). Each value has one field without a name:
// its number, its list, or a mark that it is an object. The key of such a list holds an array's dimensions: "2,3".
//
// Beyond the limits an aggregate is `too large` and has no fields, and so is each aggregate that it is merged into.
// Pure; one thread for each aggregate.
#ifndef GOSSIP_REDUCE_AGGREGATE_H
#define GOSSIP_REDUCE_AGGREGATE_H

#include "gossip/key_map.h"
#include "gossip/reduce/exact.h"

enum aggregate_op { AGGREGATE_SUM = 1, AGGREGATE_MEAN, AGGREGATE_MIN, AGGREGATE_MAX, AGGREGATE_TOP, AGGREGATE_BOTTOM };
enum aggregate_form { AGGREGATE_NUMBER = 1, AGGREGATE_OBJECT, AGGREGATE_LIST };

enum {
    AGGREGATE_NUMBERS_MAX = 1 << 21,  // in all fields; K counts for top and bottom
    AGGREGATE_KEYS_MAX = 1 << 20,
    AGGREGATE_KEY_MAX = 1024,        // bytes of one key ..
    AGGREGATE_KEY_BYTES = 64 << 20,  // .. and of all
    AGGREGATE_BEST_MAX = 10000,      // K
    AGGREGATE_BYTES_MAX = 1 << 30,   // more than any aggregate within these limits has
    AGGREGATE_HEAD_MAX = 24,         // bytes before the first field, and of a field without its key and numbers
};

// A field's head.
struct aggregate_field {
    bool named;
    struct slice key;
    enum aggregate_form form;
    enum aggregate_op op;
    uint32_t length;
    bool from_array;
    uint32_t parts, first;
    uint32_t count;         // of its numbers
    struct reader numbers;  // after reading
};

static inline bool aggregate_is_ranking(enum aggregate_op op)
{
    return op == AGGREGATE_TOP || op == AGGREGATE_BOTTOM;
}

// "sum", "top:10". False: `text` is none of these.
bool aggregate_op_parse(const char *text, enum aggregate_op *op, uint32_t *best);
void aggregate_op_text(enum aggregate_op op, uint32_t best, char text[24]);

// ---- bytes ----
void aggregate_write_head(struct writer *w, uint32_t parts, uint32_t fields);
void aggregate_write_field(struct writer *w, const struct aggregate_field *f);  // its numbers come next
void aggregate_write_count(struct writer *w, uint32_t number);                  // an n
uint32_t aggregate_read_count(struct reader *r);

struct aggregate_reader {
    struct reader in;
    bool too_large;
    uint32_t parts, fields_left;
};
struct aggregate_reader aggregate_read(struct slice bytes);
// False: there are no more fields, or `in` has failed. Checks the field's numbers, too.
bool aggregate_read_field(struct aggregate_reader *r, struct aggregate_field *f);
// Checks untrusted bytes, whose fields may have any order, and gets their number of parts.
bool aggregate_valid(struct slice bytes, uint32_t *parts);
// A number for the shape that a field without a name stands for; never 0.
uint64_t aggregate_shape(const struct aggregate_field *f);

// ---- merging ----
struct aggregate_sum;

struct aggregate {
    struct aggregate_sum *sums;  // a field each
    uint32_t count, room;
    struct key_map places;
    uint32_t parts;
    uint64_t numbers, key_bytes;
    bool too_large;
};

void aggregate_open(struct aggregate *a, uint64_t salt);
void aggregate_clear(struct aggregate *a);  // frees everything; it is empty then
// Merges valid bytes. After NO_MEMORY the aggregate is empty.
CORE_MUST_USE enum core_err aggregate_add(struct aggregate *a, struct slice bytes);
// Adds a list of doubles to a sum or mean, as aggregate_add would add the field, but without encoding it. It counts no
// part of the whole: add that to `parts`. MALFORMED: no such field. After NON_FINITE and NO_MEMORY it is empty.
CORE_MUST_USE enum core_err aggregate_add_doubles(struct aggregate *a, const struct aggregate_field *f,
                                                  const uint8_t *doubles);
// Writes it to memory that the caller frees, and clears it, also after NO_MEMORY.
CORE_MUST_USE enum core_err aggregate_take(struct aggregate *a, struct slice *bytes);

#endif
