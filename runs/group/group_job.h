// The kind of job that lets programs on several peers sum vectors and exchange bytes (mycel_all_reduce,
// mycel_all_gather), one operation after another. Every program of an operation gets the same result.
//
// A peer with programs in the group is a member. Up to seven peers are deciders: they know who is a member
// (runs/ledger/chain), and a result counts once more than n - q of the n deciders hold it, q being their quorum. An
// epoch is the time between two decisions. A round is one attempt at an operation in one epoch.
//
// An operation without faults needs no decision and no disk write:
//
//   BEGIN   once all programs of a member have called, it sends every decider their call (type, count, ..) and the
//           magnitudes of their vectors; vectors of up to 4 KiB go along whole
//   GRID    deciders compare the calls and join the magnitudes. Above seven members they pass the result on to the
//           others. For whole vectors they compute the result here, and the next two steps fall away
//   sums    each member encodes its vectors, and sends each shard to its owner (gossip/reduce/tree.h). The
//           owners add, level by level, and the sums come down to all. A gather's bytes go to all, once to each site
//   COMPARE only with GROUP_CHECKED: members tell each other the hashes of their results. Where these differ, a sum was
//           false: each fetches all contributions, adds them up alone, and compares once more
//   HELD    each decider with the whole result says so to all. A member gives the result to its programs once more than
//           n - q deciders have said HELD for this round with the same error and hash
//
// When somebody is missing or new, the deciders agree on the next epoch: its members, `last` (the last operation that
// counts as done), and whose vectors the operation after it waits for. What was open begins again in a new round.
// A decider whose vector it doesn't wait for stands by: its HELD may be needed, so it fetches the result from a member
// that has it.
//
//   state of an operation at a member
//     CALLING --all programs called--> BEGUN --calls compared--> SUMMING --result here--> HERE --n - q + 1 HELD--> DONE
//                ^                       |_______________________|________________________|
//                |____________________________ next epoch ________________________________|
//
// No operation has two results
//   1. A result counts once more than n - q deciders of its epoch hold it: every quorum has one of them.
//   2. A decider votes for a `last` only if it has said HELD for no later operation, and has all results up to it.
//   3. Once it has voted, it says HELD no more in this epoch.
//   4. An epoch names each decider with a number that it draws at each start. A restarted decider isn't the one that is
//      named, so it neither votes first nor says HELD until the next epoch. It accepts what a quorum of the others
//      voted for. Where no quorum remembers, open operations end with GROUP_RESTARTED for those without a result, and
//      operations are numbered anew, from epoch << 32.
//   5. A round's result depends only on the contributions of its epoch's `waited` members: deciders compute the same.
//   By 1 to 3, `last` is at least every operation that any program got a result of; by 5 the others get the same.
//
// A group without a timeout leaves no living program out: a member begins an operation only with all its programs, and
// all wait for it. With a timeout, an operation goes on without late programs if `least` remain. A late program ends a
// group with `ranks` instead, and the last epoch marks that member as absent.
//
// Floats are summed exactly (GROUP_EXACT) if the BEGINs of all waited members offer it, and else on a grid. Exact
// contributions of several programs and sums below the top are partial sums of varying size, which their DATA names in
// its proof, as a u64.
//
// Sums with GROUP_PRIVATE are for groups with `ranks` and at least GROUP_PRIVATE_LEAST members, who all give a vector.
// Each member's vector has masks (mask.h), which cancel out only in the sum of all. Every round waits for all, and
// where one is missing the group ends without a result: so no two sums differ by a member or a program, whose numbers
// they would tell.
//
// The driver (node/group, or the simulator) has all bytes: vectors, blobs by key, results. It performs the effects
// below, and reports through peer_work_done with a struct group_told. Everything else is runs/job.h's.
//
//   EFFECT_SEND of DATA    attach the blob with the message's key (blob_key_of_data), as for other jobs
//   EFFECT_WORK            enum group_work_kind; each says what to compute and how to answer
//
// After each event the driver compares group_look().epoch: it changes with members and ranks.
#ifndef RUNS_GROUP_GROUP_JOB_H
#define RUNS_GROUP_GROUP_JOB_H

#include "gossip/reduce/blob.h"
#include "gossip/reduce/exchange.h"
#include "runs/group/group.h"
#include "runs/job.h"

extern const struct job_kind group_kind;

// Errors of an operation, the same for all its programs, and of a rank. Numbers of enum mycel_error.
enum group_error {
    GROUP_OK = 0,
    GROUP_USAGE = 1,         // nobody gave a vector, or a private sum lacks what it needs
    GROUP_REFUSED = 3,       // the group has given its name to an older one, or has just ended: open it again
    GROUP_UNREACHABLE = 5,   // the deciders lack a quorum: the rank is gone
    GROUP_TIMED_OUT = 6,     // this peer was too slow three times in a row: the rank is gone
    GROUP_LIMIT = 8,         // no rank is free
    GROUP_MEMBER_LOST = 32,  // a group with `ranks` has lost a program, and is over
    GROUP_MISMATCH,          // the calls differ
    GROUP_OVERFLOW,
    GROUP_NOT_FINITE,
    GROUP_RESTARTED,
    GROUP_DISAGREE,  // members' sums of the same vectors differ; programs get MYCEL_MISMATCH
};

enum group_what { GROUP_REDUCE = 1, GROUP_GATHER = 2 };
enum { GROUP_CHECKED = 8, GROUP_PRIVATE = EXCHANGE_MODULAR };  // of group_call.flags; the others are exchange.h's
enum { GROUP_EXACT = EXCHANGE_EXACT };  // set by members, never by programs; calls may differ in it
enum { GROUP_PRIVATE_LEAST = 3 };       // of two members each could subtract its own numbers
enum {
    GROUP_WHOLE_LIMIT = 128 << 10,  // bytes of a BEGIN or a GRID
    GROUP_BYTES_MAX = 1 << 30,      // elements or bytes of a vector, a part or a result
    GROUP_PIECE = 64 << 20,         // results and parts travel in pieces of this size, at most TREE_SHARD_MAX
};

// What a member's programs ask of an operation. `what`, `type`, `op`, `flags`, `count` and, among those who give a
// vector, `label` must be the same for all; otherwise all get GROUP_MISMATCH.
struct group_call {
    uint8_t what, type, op, flags;
    uint8_t programs;  // programs that give a vector (GROUP_REDUCE) or take part (GROUP_GATHER); 0: they only take
    bool whole;        // the BEGIN has the vectors or bytes whole: for GROUP_REDUCE a function of type and count
    bool differs;      // the calls of this peer's own programs differ
    uint64_t count;    // elements; 0 for GROUP_GATHER
    uint64_t label;
    uint64_t bytes;  // GROUP_GATHER: of this peer's part, which holds its programs' bytes in any form
};
bool group_calls_alike(const struct group_call *a, const struct group_call *b);

// ---- blobs ----
// Their keys are gossip/reduce/blob.h's: `round` is a struct group_work's, `attempt` 0.
//
//   BLOB_BEGIN         slot                 magnitudes, or whole vectors, of one member
//   BLOB_GRID                               joined magnitudes; for a gather, whatever JOIN wrote (never empty)
//   BLOB_CONTRIBUTION  slot, shard          integers on the grid, `bits_one` each: the sum of a member's programs
//   BLOB_PARTIAL       level, group, shard  sums, `bits_all` each
//   BLOB_PART          slot, shard          a piece of a member's bytes: GROUP_PIECE but for the last
//   BLOB_RESULT        shard                a piece of the result. It may be made from other blobs when it is asked for
//
// With GROUP_EXACT both have the vector's own type, or are larger partial sums (exchange_exact_add).
// Elements of a shard: tree_shard_range(count, shards, shard, &first).
uint32_t group_pieces_count(uint64_t bytes);
uint64_t group_piece_bytes(uint64_t bytes, uint32_t piece);

// EFFECT_WORK's kind_of. `struct group_work` is the payload; each is answered once by the struct group_told that it
// names. A job may ask for the same work again (after a full disk); work of an older round needs no answer.
enum group_work_kind {
    // PROGRAMS: which programs want a rank here? -> GROUP_TOLD_PROGRAMS, and again whenever that changes
    GROUP_WORK_PROGRAMS = 0x300,
    // MEASURE: make this peer's BLOB_BEGIN (exchange_measure over its programs' vectors, then exchange_join; `whole`:
    // the vectors). With GROUP_PRIVATE, here and in ENCODE, masked with all other members of `set`.
    // -> GROUP_TOLD_MEASURED, with `bytes`
    GROUP_WORK_MEASURE,
    // JOIN: the BLOB_BEGINs of `set` are here. Make the BLOB_GRID (exchange_join, exchange_check), or, if `whole`, the
    // BLOB_RESULT (exchange_small; a gather: all bytes by rank).
    // -> GROUP_TOLD_JOINED, with `bytes`, `error`, `bits_one`, `bits_all`; if `whole`, also `hash`
    GROUP_WORK_JOIN,
    // ENCODE: round this peer's vectors to the BLOB_GRID and add them (exchange_encode, exchange_add): make its
    // BLOB_CONTRIBUTIONs of `shards` shards. A gather: make its BLOB_PARTs. -> GROUP_TOLD_ENCODED
    GROUP_WORK_ENCODE,
    // DECODE: make the BLOB_RESULT out of the sums BLOB_PARTIAL of `level`, group 0, all shards (exchange_decode); a
    // gather: out of the BLOB_PARTs of `set`. With `hashed`, hash it. -> GROUP_TOLD_DECODED, with `bytes`, `error`,
    // `hash`
    GROUP_WORK_DECODE,
    // CHECK: hash the BLOB_RESULT, which came from another member. -> GROUP_TOLD_CHECKED, with `hash`
    GROUP_WORK_CHECK,
    // GIVE: end the call with the number `serial` for all programs of this peer, with `error` or with the BLOB_RESULT
    // of `round`. `counted` and `in_time` are its answers; `differs`: slots whose calls differ from most, for
    // GROUP_MISMATCH. After a full disk it may come twice. No answer
    GROUP_WORK_GIVE,
    // DROP: no blob of a round before `round` is needed any more, but the BLOB_RESULTs from `kept` on. No answer
    GROUP_WORK_DROP,
    // ADD, with a struct group_add: add the inputs by the operation's op (exchange_add; every weight is 1) and store
    // the sum under its key. -> GROUP_TOLD_ADDED, with `key`, and `error` GROUP_OVERFLOW if an input is false
    GROUP_WORK_ADD,
    // FORGET, with a struct group_forget: these blobs are false, or nobody needs them any more. No answer
    GROUP_WORK_FORGET,
};

enum { GROUP_ALL = UINT32_MAX };
struct group_forget {
    struct core_hash run;  // first
    uint64_t round;
    uint32_t kinds;  // a bit for each enum blob_kind
    uint32_t shard;  // GROUP_ALL: any
    uint32_t but;    // the slot whose blobs are kept; GROUP_ALL: none are
};

struct group_add {
    struct work_reduce sum;  // first; its key begins with the run
    struct group_call call;
    uint32_t counted;  // programs in the sum, if it is the top one; else 0
};

struct group_work {
    struct core_hash run;  // first
    uint64_t round, operation;
    uint64_t serial;         // GIVE: the call's
    struct group_call call;  // of all; for MEASURE and ENCODE this peer's
    uint64_t set;            // slots that give something
    uint64_t differs, kept;
    enum group_error error;
    uint32_t slot;  // this peer's
    uint32_t shards, level;
    uint32_t attempt;  // DECODE: of the sums; 1 for those that this peer has made alone
    uint32_t bits_one, bits_all;
    uint32_t counted;  // programs whose vectors the result has
    bool in_time;      // .. and whether this peer's are among them
    bool hashed;
    bool all_exact;                  // MEASURE: every member offers GROUP_EXACT, so the head will have it
    bool fetched;                    // DECODE: a member that takes no part will ask for the result
    uint8_t programs[REDUCE_SLOTS];  // by slot: group_call.programs
    uint64_t bytes[REDUCE_SLOTS];    // by slot: group_call.bytes, for a gather
};

enum group_told_kind {
    // The programs that want a rank here: `programs`, `program_count`. Those that lost their rank get none again. The
    // last call stands only if it is `called`, else one of its programs has left
    GROUP_TOLD_PROGRAMS = 1,
    // All programs of this peer have called their next operation: `call`. A program that is too slow for the others
    // here (group_look.timeout_ms after the first) may be left out: it gets the result, with in_time 0. Tell it again
    // if a program leaves before the result is given: an operation that begins again then has the others' vectors.
    // With `ranks` a call that leaves a program out is `late`, and ends the group
    GROUP_TOLD_CALLED,
    GROUP_TOLD_MEASURED,
    GROUP_TOLD_JOINED,
    GROUP_TOLD_ENCODED,
    GROUP_TOLD_ADDED,
    GROUP_TOLD_DECODED,
    GROUP_TOLD_CHECKED,
    GROUP_TOLD_YIELDS,  // an older group has the name (group_spec_older): this one ends with GROUP_REFUSED
};

struct group_program {
    uint64_t number;  // random and not 0
    uint32_t rank;    // the rank that it wants, for groups with `ranks`; GROUP_ANY_RANK: any
};
enum { GROUP_ANY_RANK = 0xffff };

struct group_told {
    enum group_told_kind what;
    uint64_t round;  // of the answered struct group_work
    enum group_error error;
    uint64_t bytes;  // size of the blob (MEASURED, JOINED) or the result (JOINED with `whole`, DECODED)
    uint32_t bits_one, bits_all;
    struct core_hash hash;
    uint32_t sizes[TREE_SHARD_MAX];  // ENCODED, ADDED: bytes of partial sums, by shard; 0: its bits tell its size
    struct blob_key key;             // ADDED
    struct group_call call;          // CALLED ..
    uint64_t serial;                 // .. and its number, for GIVE: another one for each call
    bool called, late;
    uint32_t program_count;
    struct group_program programs[GROUP_PROGRAMS_MAX];
    struct core_id mask_key;  // PROGRAMS: this peer's public one (mask_keys.c), the same while it has programs
};

// ---- state, between two events ----

struct group_look {
    const struct group_spec *spec;
    enum run_state state;  // RUN_DONE: the group is over, for the reason `error`
    enum group_error error;
    uint64_t epoch;       // 0: no program has a rank yet
    uint64_t operation;   // the next that this peer's programs call, or their open one
    uint32_t size;        // programs with a rank
    bool calls;           // operations can begin: `least` programs are there
    bool member;          // this peer's programs have ranks
    uint32_t timeout_ms;  // the group's, or else its patience with stalls, by recent operations
    uint64_t waits;       // slots whose BEGIN the open operation lacks, as far as this peer knows; 0: none, or no call
    uint32_t deciders, here;  // deciders, and those of them that are present
};
const struct group_spec *group_spec_of(const struct job *job);
void group_look(const struct job *job, struct group_look *look);
// The rank of a program of this peer; GROUP_ANY_RANK: it has none yet, or lost it.
uint32_t group_rank(const struct job *job, uint64_t program);
bool group_rank_is_lost(const struct job *job, uint64_t program);  // it gets none again

struct group_member_look {
    struct core_id id;
    uint32_t slot, programs, absent;  // absent: operations in a row that went on without it; at the end: it was late
    uint32_t ranks[GROUP_PROGRAMS_MAX];
    struct tree_member place;
    bool decides, gone;
    struct core_id mask_key;
};
bool group_member_at(const struct job *job, uint32_t index,
                     struct group_member_look *member);  // false: there are fewer

#endif
