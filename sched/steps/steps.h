// Steps over resident shards: one kernel or function over all shards of a collection, and one total. This pure machine
// is one peer's part: the leader of its own callers' connections, and a holder for any leader, itself included. It
// knows numbers and sizes of shards; their bytes, workers and clients are the driver's (node/steps).
//
//   leader                                     holder
//   LEASE  the shards to keep          ---->   drops the others. Without a lease for STEPS_LEASE_MS it drops all
//                                      <----   TERMS   slots and memory that it lends, and the shards that it lacks
//   ORDER  a tree, and a set for each  ---->   fetches shared arrays from its parent, orders its children, runs its set
//                                      <----   ANSWER  a set, with its sum or a failure; an empty one is a heartbeat
//   CANCEL                             ---->
//
// A shard of a step:   WAITING -> ORDERED -> COUNTED
//                         ^----------'  a failure, or the order only prepared an input: it fetched the input from the
//                                       caller or a holder, or repeated the step that wrote it
// Invariants
//   1. A shard of a step is in at most one open order. An answer counts only if its whole set is open at its sender,
//      and then closes it. So each shard counts once, and since sums are exact, any cover gives the same bytes.
//   2. A shard counts as held only after its holder has reported the digest that it had the first time.
//   3. A collection's recipe lasts while the collection or a descendant is open, or until two members hold it.
//   4. Only members that lend to the leader get orders, shards or others' values. A holder obeys a relayed order only
//      with the leader's tag, made with a secret from its lease.
//   5. No timer lies on the path of a step without faults.
//   6. A shard of a pinned step is ordered from its own member alone, without a tree, and its outputs never move.
//
// After any call, take effects with steps_next until there are none; you may call the machine between two effects.
// One thread.
#ifndef SCHED_STEPS_STEPS_H
#define SCHED_STEPS_STEPS_H

#include "core/error.h"
#include "core/message.h"
#include "gossip/reduce/tree.h"

enum {
    STEPS_SHARDS_MAX = 1 << 20,  // of a collection or step
    STEPS_COLLECTIONS_MAX = 64,  // inputs of one step; as many outputs
    STEPS_BYTES_MAX = 1 << 30,   // of a step's work, and of a value
    STEPS_DETAIL_MAX = 1 << 20,  // bytes that describe a failure; more are cut off
    STEPS_WHY_SIZE = 256,
    STEPS_LEASE_MS = 30000,
};

struct steps;

struct steps_range {
    uint32_t first, count;
};

// A caller's connection, as all members name it.
struct steps_caller {
    struct core_id leader;
    uint64_t connection;  // random
};

// A member's loan to one connection.
struct steps_terms {
    uint32_t slots;            // shards that it runs at a time; 0: it lends nothing to this leader
    uint64_t memory;           // bytes for the connection's shards, including those that it holds
    char why[STEPS_WHY_SIZE];  // the detail of STEPS_REFUSED. With slots: it runs only pinned steps; empty: any
};

struct steps_options {
    struct core_id self;
    struct core_hash secret;  // random
    // Neither function may call the machine. `send` gets MESSAGE_STEP, never for this peer itself. False: the link is
    // not up yet, or full; the machine tries again at its next tick.
    bool (*send)(void *context, const struct core_id *to, const struct message *m);
    struct steps_terms (*terms)(void *context, const struct steps_caller *caller);
    void *context;
    // A member has computed so many shards of a step that this peer leads, in `us`. May be NULL.
    void (*timed)(void *context, uint64_t connection, const struct core_id *member, uint32_t shards, uint64_t us);
    // This peer has added the value of so many of its shards to a step's sum, or has sent bytes of values to a member.
    // Both may be NULL.
    void (*summed)(void *context, const struct steps_caller *caller, uint64_t step, uint32_t shards,
                   struct slice value);
    void (*sent)(void *context, const struct steps_caller *caller, uint64_t step, const struct core_id *to,
                 uint64_t bytes);
};

struct steps *steps_open(const struct steps_options *options);  // NULL: no memory
void steps_close(struct steps *s);

// ---- the mesh and the clock ----

struct steps_member {
    struct core_id id;
    struct core_hash host;  // these four as in struct tree_member
    uint64_t site;
    int32_t at[TREE_AXES];
    bool reachable;
};

// Sets the living members that know steps, this peer included. Call it before steps_connect, and at changes or each
// second. Members beyond TREE_MEMBERS_MAX are ignored.
void steps_members(struct steps *s, const struct steps_member *members, uint32_t count);
void steps_gone(struct steps *s, const struct core_id *member);  // its link is down, or a dial failed
// MALFORMED counts against the sender.
CORE_MUST_USE enum core_err steps_message(struct steps *s, const struct core_id *from, const struct message *m);
// Sets the time of the calls that follow, and does what is due; cheap. Call it in each turn of the loop, before others.
void steps_tick(struct steps *s, uint64_t now_us);
uint64_t steps_next_us(const struct steps *s);  // latest time of the next tick; UINT64_MAX: none

// ---- the leader: a caller's requests ----
// The caller numbers its collections and its steps, from 1 on, and uses no number twice in a connection.

struct steps_collection {
    uint32_t number;
    uint32_t shards;  // cut by the caller (client/frame.h); an output has as many as its step; a shared array has 1
    uint64_t bytes;   // of all shards; an estimate for an output, or 0
    const uint64_t *sizes;  // of each shard; NULL: they are about equal
    bool shared;            // each holder gets it whole, as shard 0, from its parent in the tree
    bool immobile;          // an output that lives in its worker, as a loader's: it is made again, never fetched
};

struct steps_step {
    uint64_t number;
    // The program and its arguments, for the holders' drivers. Empty: the step only places its inputs.
    struct slice work;
    uint64_t program;  // equal for steps of about equal cost on the same members: the key of speeds and of refusals
    uint32_t shards;   // as many as each input that isn't shared; without such inputs, the number of parts
    const uint32_t *inputs;
    uint32_t input_count;
    const struct steps_collection *outputs;  // new collections that stay; close them even if the step fails
    uint32_t output_count;
    const struct core_id *only;  // the members that may run it; NULL: all
    uint32_t only_count;
    bool each;  // values are any bytes, and come as STEPS_ANSWER. Else they are aggregates (gossip/reduce/aggregate.h)
    bool flat;  // orders and values pass only between leader and holder; `each` implies it
    // Shard i runs on `only[i]` or nowhere; an unknown member counts as lost. The step is flat, and its outputs are
    // immobile. Inputs that aren't shared must be outputs of such steps, and no other step may read those.
    bool pinned;
    bool partial;  // of a pinned step: a member that is lost or refuses gives STEPS_SKIPPED, and doesn't fail the step
    // Shards that nobody holds yet are dealt out as members become free, for items of unequal cost; parts always are.
    bool dealt;
};

// All copy their arguments. NO_MEMORY; NOT_FOUND: no such connection or open collection; EXISTS: the number is in use;
// USAGE: the numbers of shards differ, or an input's step hasn't succeeded; LIMIT: see the enum above.
CORE_MUST_USE enum core_err steps_connect(struct steps *s, uint64_t connection);
// Declares a collection whose bytes the caller has. Nothing is sent until a step reads it.
CORE_MUST_USE enum core_err steps_declare(struct steps *s, uint64_t connection, const struct steps_collection *c);
// Starts a step; several may run at a time. After OK exactly one STEPS_DONE follows, unless the connection ends.
CORE_MUST_USE enum core_err steps_start(struct steps *s, uint64_t connection, const struct steps_step *step);
void steps_cancel(struct steps *s, uint64_t connection, uint64_t step);
void steps_forget(struct steps *s, uint64_t connection, uint32_t collection);  // the caller has closed it
void steps_disconnect(struct steps *s, uint64_t connection);

// A member's share of a step that has succeeded.
struct steps_share {
    struct core_id member;
    struct core_id parent;  // in the step's tree; the leader is its own
    uint32_t level;         // of the group in which they meet (gossip/reduce/tree.h)
    uint32_t shards;        // that counted
};

// A member that a connection has asked to lend.
struct steps_lender {
    struct core_id id;
    uint32_t open;    // shards of running steps that it has yet to answer
    uint32_t slots;   // that it lends
    const char *why;  // its reason for lending none, or ""
};

// Iterates over a connection's lenders; `*at` starts as 0. False: there are no more.
bool steps_next_lender(const struct steps *s, uint64_t connection, uint32_t *at, struct steps_lender *lender);

// ---- effects ----

// The detail of a REFUSED from a member whose slots all run other work. The leader takes others if they can run the
// step. If not, it orders the step again, and the member waits for a slot.
#define STEPS_BUSY "is busy with other work"

enum steps_outcome {
    STEPS_OK,
    // A holder's driver reports these, and a step may end with them.
    STEPS_ERROR,    // the program's own error, or the caller can't supply a shard: the step fails at once
    STEPS_FAULT,    // the worker crashed or exceeded a limit: the second one of a shard fails the step
    STEPS_LOST,     // the worker, the source or an input was taken away: the third one of a shard fails the step
    STEPS_REFUSED,  // this member can't run the program. As a step's end: no member can, or none lends
    STEPS_FULL,     // this member lacks the memory. As a step's end: all do; see `needed` and `available`
    // Only ends of steps.
    STEPS_CHANGED,  // a shard's bytes came out differently the second time
    STEPS_CANCELLED,
    // Only between machines.
    STEPS_MISSING,  // the holder lacks an input, or the work
    STEPS_SILENT,   // a member on the way didn't answer
};

enum steps_effect_kind {
    // ---- for a holder. Report each shard of `ranges` once, by steps_ran or steps_failed, in any order ----
    STEPS_RUN = 1,  // run `bytes`, the step's work, over `ranges`. All inputs are here
    STEPS_FETCH,    // get `ranges` of `collection` from `member`, showing `pass`. The leader's peer asks its caller
    STEPS_STOP,     // abandon `ticket`
    STEPS_DROP,     // free `ranges` of `collection`
    STEPS_END,      // free the shards and workers of `caller`; its tickets were stopped before
    // ---- for the leader ----
    STEPS_ANSWER,   // `bytes` is the value of `shard` of `step`, from `member`; once for each shard
    STEPS_SKIPPED,  // `shard` of a partial `step` doesn't count: `member`, `outcome` and `bytes` say why
    STEPS_DONE,  // `step` has ended with `outcome`. `bytes`: the total (empty without values), or the failure's detail
    STEPS_RELEASE,  // `collection` is closed and no recipe needs it: nobody will ask the caller for its bytes
};

#define STEPS_NO_SHARD UINT32_MAX

// Views are valid until the next steps_next.
struct steps_effect {
    enum steps_effect_kind kind;
    struct steps_caller caller;
    uint64_t ticket;
    uint64_t step;  // RUN: equal numbers of one caller have equal work
    struct slice bytes;
    const struct steps_range *ranges;  // ascending
    uint32_t range_count;
    const uint32_t *inputs, *outputs;  // RUN: collections, in the step's order
    uint32_t input_count, output_count;
    uint32_t shards;             // RUN, FETCH: of the whole step, or collection
    bool each;                   // RUN
    uint32_t collection, shard;  // DONE: those that the failure concerns, or 0 and STEPS_NO_SHARD
    struct core_id member;       // DONE: the member that failed last, or zeros
    uint64_t pass;
    enum steps_outcome outcome;
    uint64_t needed, available;        // bytes, with STEPS_FULL
    uint32_t members;                  // DONE: the number of members whose shards counted
    const struct steps_share *shares;  // DONE: of the members that have answered for shards
    uint32_t share_count;
};

bool steps_next(struct steps *s, struct steps_effect *e);  // false: there is none

// ---- the holder: results of effects ----

struct steps_made {
    uint64_t size;
    uint64_t digest;  // 8 bytes of a hash of the shard; 0: it has no bytes to compare
};

// Reports finished shards, in any order. `value`: one aggregate for them all, or empty; with `each`, `count` is 1. An
// invalid aggregate counts as STEPS_FAULT. `made`: for each of the shards, a row for each output; a fetch has one
// output. False: the shards weren't taken, as after STEPS_STOP, so free those that are new.
bool steps_ran(struct steps *s, uint64_t ticket, const uint32_t *shards, uint32_t count, struct slice value,
               const struct steps_made *made);
// Shards of `range` that were reported already are ignored, so {0, STEPS_SHARDS_MAX} is the rest of the ticket. Blame
// only the shard at fault with STEPS_FAULT; the others stay yours to run.
void steps_failed(struct steps *s, uint64_t ticket, struct steps_range range, enum steps_outcome outcome,
                  struct slice detail);
// The driver has lost or given up shards, as it may at any time. Collection 0: those of all collections.
void steps_dropped(struct steps *s, const struct steps_caller *caller, uint32_t collection, struct steps_range range);
// True if the leader has sent `asker` here for the caller's shards.
bool steps_may_fetch(const struct steps *s, const struct steps_caller *caller, const struct core_id *asker,
                     uint64_t pass);

#endif
