// Keys of bulk data: the shards of members' contributions to a round, and their sums. The state machines only use keys;
// `node/` or the simulator, which performs their effects, stores the bytes.
#ifndef GOSSIP_REDUCE_BLOB_H
#define GOSSIP_REDUCE_BLOB_H

#include <stdbool.h>
#include <stdint.h>

#include "core/error.h"
#include "core/hash.h"
#include "core/message.h"
#include "gossip/reduce/tree.h"

// A blob's kind: message.data.kind, data_pull.kind, data_ack.kind.
enum blob_kind {
    BLOB_CONTRIBUTION =
        1,  // shard `shard` of slot `slot`'s vector; `attempt` is the one it was made for; level and group are 0
    BLOB_PARTIAL =
        2,  // the sum (level, group, shard) for an attempt's set; that of the last level is the result; slot is 0
    // Of groups only (runs/group/group_job.h):
    BLOB_BEGIN,   // the beginning of an operation at slot `slot`
    BLOB_GRID,    // the joined beginnings of all
    BLOB_PART,    // piece `shard` of slot `slot`'s bytes; training runs request a closed round's update so
    BLOB_RESULT,  // piece `shard` of an operation's result; training runs request a closed round's result so
};

enum { BLOB_ATTEMPT_MAX = 1 << 16, REDUCE_SLOTS = 64 };  // a set of slots is a uint64_t

struct blob_key {
    struct core_hash run;
    uint64_t round;
    uint32_t attempt;
    uint32_t kind;  // enum blob_kind
    uint32_t level, group, shard, slot;
};

// The key in a DATA, DATA_PULL or DATA_ACK message; sets the numbers that its kind doesn't have to 0. MALFORMED when a
// number is out of any plan's range.
CORE_MUST_USE enum core_err blob_key_of_data(struct blob_key *key, const struct message_data *m);
CORE_MUST_USE enum core_err blob_key_of_pull(struct blob_key *key, const struct message_data_pull *m);
CORE_MUST_USE enum core_err blob_key_of_ack(struct blob_key *key, const struct message_data_ack *m);
bool blob_key_equal(const struct blob_key *a, const struct blob_key *b);

// Whether to accept offered bulk data, and what it must be.
enum blob_wanted {
    BLOB_WANTED,    // check and store it
    BLOB_UNWANTED,  // not needed now: drop it, without blaming the sender
    BLOB_REFUSED,   // invalid: drop it, and count it against the sender
};
struct blob_expected {
    struct blob_key key;
    struct core_hash hash;  // hash_bytes of the bulk; zero: unknown (a sum)
    uint64_t size;          // bytes of the bulk
    uint32_t bits;          // bits of an element
};
// EFFECT_WORK with kind_of WORK_REDUCE: out = sum of weight * input over the inputs, under `key` at `bits`
// (gossip/reduce/sum.h). An input: `weight` 1 and its own bits for a partial sum, the contribution's weight and bits
// otherwise. The same work can be requested again, and gives the same bits.
enum { WORK_REDUCE = 2, WORK_INPUTS_MAX = 64 };

struct work_input {
    struct blob_key key;
    uint32_t bits;
    uint32_t weight;
};

struct work_reduce {
    struct blob_key key;
    uint64_t first;     // offset of this shard in the vector
    uint64_t elements;  // elements of this shard, with its prefix (reduce.h)
    uint64_t exact;     // .. and its exact ones, if the inputs have SPARSE_BITS (sparse.h)
    uint32_t bits;
    uint32_t count;
    struct work_input inputs[WORK_INPUTS_MAX];
};

struct sum_input;
uint64_t work_input_bytes(const struct work_reduce *work, uint32_t input);
// Computes the work from its inputs' data. Errors as sum_reduce's.
CORE_MUST_USE enum core_err work_reduce_compute(const struct work_reduce *work, const struct sum_input *inputs,
                                                size_t count, uint8_t *out);

#endif
