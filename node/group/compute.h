// Computation on the vectors and bytes of a group's programs, one struct for each piece of work (enum group_work_kind).
// It needs nothing but that struct, so it runs on any thread. Bytes from other members and from programs are checked
// here: a false size makes no result.
#ifndef NODE_GROUP_COMPUTE_H
#define NODE_GROUP_COMPUTE_H

#include "gossip/reduce/exchange.h"
#include "runs/group/group_job.h"
#include "node/blobs.h"
#include "node/compute/worker.h"

enum { GROUP_PART_HEAD = 12 };  // of a program's bytes in a part: u32 rank, u64 size

// Bytes in pieces of GROUP_PIECE, as they travel.
struct group_pieces {
    struct blob *piece[TREE_SHARD_MAX];
    uint64_t bytes;
};

// Memory for so many bytes. False: there is none. `slabs`: as blob_new.
bool group_pieces_new(struct group_pieces *p, uint64_t bytes, struct buffer_pool *slabs);
void group_pieces_release(struct group_pieces *p);
// The place of byte `at`, and how many bytes lie there in one piece, at most `most`.
uint8_t *group_pieces_at(const struct group_pieces *p, uint64_t at, uint64_t most, uint64_t *there);

// A program's vector, or what it gives to a gather.
struct group_vector {
    const uint8_t *in;  // NULL: it gives nothing
    uint8_t *out;       // where the result goes
    struct blob *part;  // its bytes, behind GROUP_PART_HEAD ..
    uint32_t rank;      // .. which gets its rank in this round: ranks change when programs leave
};

struct group_partner {
    struct core_id id, mask_key;
};

struct group_output {
    struct blob_key key;
    struct blob *blob;
};

struct group_compute {
    struct worker_job job;
    struct groups *all;
    uint32_t what;  // enum group_work_kind
    struct group_work work;
    struct group_add add;  // for ADD
    struct group_vector vectors[GROUP_PROGRAMS_MAX];
    uint32_t vector_count;
    // ---- for GROUP_PRIVATE ----
    const struct core_key *key;                   // this peer's
    struct core_key mask_key;                     // .. and its key for this group (runs/group/mask_keys.c)
    struct group_partner partners[REDUCE_SLOTS];  // the other members
    uint32_t partner_count;
    uint64_t *masked;        // takes the vectors' place
    struct core_hash given;  // of the vectors' sum
    bool direct;             // DECODE: into the programs' memory, and no BLOB_RESULT
    bool deferred;           // .. but only once the result counts: until then an exact sum is only checked
    struct app_memory *holds[2 * GROUP_PROGRAMS_MAX];  // of the vectors
    uint32_t hold_count;
    struct blob *grid;
    // JOIN: beginnings by slot; ADD: in the order of `add`; DECODE: sums by shard, or parts, slot * TREE_SHARD_MAX +
    // piece
    struct blob **inputs;
    uint32_t input_count;
    struct group_pieces result;  // GIVE
    struct buffer_pool *slabs;   // memory that peers of this host can read; NULL: not needed
    // ---- results ----
    struct group_output outputs[TREE_SHARD_MAX];
    uint32_t output_count;
    struct group_told told;
    uint64_t cpu_us;  // that this took
};

// Fills in outputs and `told`. MALFORMED: bytes of a program or a member aren't what they should be; NO_MEMORY.
CORE_MUST_USE enum core_err group_compute(struct group_compute *c);
void group_compute_release(struct group_compute *c);  // everything but `holds` and `c`

// The vectors' form, for gossip/reduce/exchange.h. False: there is no such vector.
bool group_form(const struct group_call *call, uint32_t counted, struct all_reduce *x);

#endif
