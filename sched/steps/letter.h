// Letters between the leader of a step and its holders, and their codec. MESSAGE_STEP carries a letter in pieces.
//
//   letter   u8 kind | u32 size, head | tail
//   ranges   u32 size, then u32 first and u32 count of each range of shards, in any order
//
//   1 LEASE   u64 serial | 32 secret | for each collection: u32 number | u8 keep all of it | ranges held
//   2 TERMS   u64 the lease's serial; 0 asks for a lease | u32 slots | u64 memory | u32 size, why there are no slots |
//             for each collection: u32 number | u8 0 | ranges lacking
//   3 ORDER   u32 size, brief | nodes: the receiver, then its subtree in preorder. Tail: the work
//     brief   u64 serial | u64 step | u32 shards | u8 flags | u32 silence_ms | id source | u64 pass |
//             u8 count, (u32 input, u8 shared).. | u8 count, u32 output..
//     node    id | u64 tag | u64 pass for its parent | u32 patience_ms | ranges | u32 bytes of the nodes below it
//   4 ANSWER  u64 serial | u8 outcome | u32 collection | ranges | u32 size, rows | u32 size, times. Tail: the sum, the
//             values one after the other, or a failure's detail. No ranges: a heartbeat, or all shards have failed
//     row     for each shard of a success: u64 size and u64 digest of each output | with EACH: u32 size of its value
//     time    u32 one of a member's shards | u32 their number | u64 microseconds
//   5 CANCEL  u64 serial
//   6 END     the connection has ended
//   7 ALIVE   pieces of a long letter are arriving
//
// Decoders take hostile bytes, and return views. Pure; one thread.
#ifndef SCHED_STEPS_LETTER_H
#define SCHED_STEPS_LETTER_H

#include "sched/steps/steps.h"

enum letter_kind {
    LETTER_LEASE = 1,
    LETTER_TERMS,
    LETTER_ORDER,
    LETTER_ANSWER,
    LETTER_CANCEL,
    LETTER_END,
    LETTER_ALIVE
};

enum {
    LETTER_PREFIX = 5,  // bytes before the head
    LETTER_BYTES_MAX = STEPS_BYTES_MAX + (64 << 20),
    LETTER_MADE_SIZE = 16,
    LETTER_TIME_SIZE = 16,
};

enum letter_flag {
    LETTER_FETCH = 1,  // get the only output from `source`, instead of running work
    LETTER_EACH = 2,
    LETTER_DEALT = 4,  // more orders of the step may follow: keep the work, and answer as soon as a slot is free
    LETTER_BARE = 8,   // the work isn't sent again
};

// ---- memory ----

// Bytes with several owners. Without `refs` they are borrowed for the call.
struct letter_bytes {
    struct slice view;
    struct letter_refs *refs;
};

// Takes over malloc'd `memory`, also when it fails. False: no memory.
bool letter_bytes_adopt(struct letter_bytes *to, void *memory, size_t size);
bool letter_bytes_keep(struct letter_bytes *to, struct letter_bytes from);  // copies borrowed bytes; false: no memory
void letter_bytes_drop(struct letter_bytes *b);

// A growing buffer. Zeroed, it is empty; after a failed allocation it stays `failed`.
struct letter_draft {
    uint8_t *data;
    size_t size, room;
    bool failed;
};

void letter_put(struct letter_draft *d, const void *data, size_t size);
void letter_put_number(struct letter_draft *d, uint64_t number, size_t size);
void letter_put_slice(struct letter_draft *d, struct slice s);
// Bytes between these two calls get their u32 size before them.
size_t letter_open_slice(struct letter_draft *d);
void letter_close_slice(struct letter_draft *d, size_t start);
// Adds a shard to the ranges that begin at `start`; it extends the last one if it can.
void letter_put_shard(struct letter_draft *d, size_t start, uint32_t shard);
struct letter_draft letter_begin(enum letter_kind kind);
void letter_draft_free(struct letter_draft *d);

static inline struct slice letter_view(const struct letter_draft *d)
{
    return (struct slice){d->data, d->size};
}

// ---- ranges ----

// Iterates over the shards of checked ranges.
struct letter_shards {
    struct reader in;
    uint32_t next, left;
};
struct letter_shards letter_shards_of(struct slice ranges);
bool letter_next_shard(struct letter_shards *it, uint32_t *shard);
// Checks that all ranges lie below `shards`, and have no more than that together. Returns their sum, or UINT32_MAX.
uint32_t letter_count_shards(struct slice ranges, uint32_t shards);
// Changes `states` of all shards of checked ranges from `from` to `to`. False, and nothing has changed: one has another
// state, or is named twice.
bool letter_claim(uint32_t *states, struct slice ranges, uint32_t from, uint32_t to);

// ---- letters ----

struct letter {
    enum letter_kind kind;
    struct slice head;
    struct letter_bytes tail;
};

struct letter_brief {
    uint64_t serial, step;
    uint32_t shards, flags, silence_ms;
    struct core_id source;
    uint64_t pass;
    uint32_t input_count, output_count;
    uint32_t inputs[STEPS_COLLECTIONS_MAX], outputs[STEPS_COLLECTIONS_MAX];
    bool shared[STEPS_COLLECTIONS_MAX];
};

struct letter_node {
    struct core_id id;
    uint64_t tag, pass;
    uint32_t patience_ms;  // after this time it passes on answers without waiting for the others
    struct slice ranges;
    uint32_t below;
};

struct letter_answer {
    uint64_t serial;
    enum steps_outcome outcome;
    uint32_t collection;  // with STEPS_MISSING; 0: the work
    struct slice ranges, rows, times;
    struct letter_bytes tail;
};

// An entry of a lease or of terms.
struct letter_holding {
    uint32_t collection;
    bool all;
    struct slice ranges;
};

bool letter_read(struct letter_bytes bytes, struct letter *l);
void letter_put_brief(struct letter_draft *d, const struct letter_brief *b);
bool letter_read_brief(struct slice bytes, struct letter_brief *b);
// Writes all but `below`: open a slice for the nodes below.
void letter_put_node(struct letter_draft *d, const struct letter_node *n);
bool letter_read_node(struct reader *r, struct letter_node *n);  // the reader then stands before the nodes below
struct letter_draft letter_of_answer(const struct letter_answer *a);
bool letter_read_answer(const struct letter *l, struct letter_answer *a);
bool letter_read_holding(struct reader *r, struct letter_holding *h);  // false: the end, or `r` has failed

// Authenticators under the secret of a member's lease. They can only be guessed by asking that member.
// `order`: letter_order_hash. The tag allows `parent` to pass on the order for `ranges`.
uint64_t letter_tag(const struct core_hash *secret, const struct core_hash *order, const struct core_id *parent,
                    struct slice ranges);
struct core_hash letter_order_hash(struct slice brief, struct slice work);
uint64_t letter_pass(const struct core_hash *secret, const struct core_id *asker);  // allows `asker` to fetch shards

#endif
