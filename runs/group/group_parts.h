// Internals of a group, for this folder's files only: group_job.c (decisions and events), epoch.c (who is in the next
// epoch), here.c (peers' statements), operation.c (an operation's steps), heard.c (its messages, and what is asked for
// again), sums.c (vectors), gather.c (parts), compare.c (checked sums) and mask_keys.c (private sums).
#ifndef RUNS_GROUP_GROUP_PARTS_H
#define RUNS_GROUP_GROUP_PARTS_H

#include "runs/group/value.h"

enum {
    GROUP_OPEN = 4,     // operations whose beginnings a decider keeps, and results that it keeps for late members
    GROUP_MISSES = 3,   // operations in a row without a member, after which it loses its ranks
    GROUP_HERES = 128,  // peers whose statements are kept
    GROUP_TIMES = 16,
    GROUP_EPOCHS = 8,
    GROUP_PART = 1 << 20,  // bytes that come at a time from another host (node/net/bulk_parts.h)
    GROUP_NOBODY = UINT32_MAX,
};

#define GROUP_SLOT(n) (UINT64_C(1) << (n))

enum group_says { GROUP_SAYS_HERE = 1, GROUP_SAYS_LATE, GROUP_SAYS_KEY };

// data_pull.slot where a result's bytes aren't asked for: its HELD, or what a member compares.
enum { PULL_HELD = 1, PULL_COMPARED };

// What has come for an operation of this epoch: members' beginnings, and deciders' HELD.
struct group_heard {
    uint64_t operation;
    uint64_t begun, held;  // slots ..
    uint64_t done;         // .. and those that have the result: they have said HELD, or asked for it
    struct group_call calls[REDUCE_SLOTS];
    uint64_t have[REDUCE_SLOTS];  // of HELD: 1, the beginning of the hash, or the slots that differ
    uint8_t error[REDUCE_SLOTS];
    // Of a checked sum: members' results out of the tree, and of their own additions (compare.c).
    uint64_t compared[2], sums[2][REDUCE_SLOTS];
};

enum group_step { STEP_OPEN, STEP_BUSY, STEP_DONE };

// The operation that this peer works on. Nothing else tells how far it is: each event does what these facts allow.
struct group_work_state {
    uint64_t operation;      // all before it are done here
    struct group_call call;  // this peer's
    enum group_step begun;   // its beginning ..
    uint64_t size;           // .. and the size of its blob
    enum group_step joined;  // `head` is known
    enum group_step encoded, decoded;
    bool compares;  // its result is here, but perhaps not the others' (compare.c)
    bool result;    // here, with `head`, but perhaps not yet what counts
    struct group_head head;
    uint64_t grid;      // size of the GRID; 0: not here
    uint64_t since_ms;  // the first beginning came; 0: none yet
    uint64_t moved_ms;  // something of it came or was computed; 0: not yet
    uint8_t lacks;      // what it lacks now (heard.c) ..
    uint32_t tries;     // .. how often it has asked for that ..
    uint64_t ask_ms;    // .. and when it asks again
    uint64_t ahead;     // a later operation that some member has begun
    // a result that is fetched from a member
    uint16_t pieces;  // that are here
    struct group_head fetched;
    enum group_step checked;  // its hash, if it has one
};

struct group_result {
    uint64_t operation, round;
    struct group_head head;
};

struct group_sum {
    uint8_t state;  // enum group_step; DONE: it is here
    uint8_t bits;
    uint32_t size;  // as group_told.sizes
};

// Vectors on their way through the tree, or parts on their way to all.
struct group_sums {
    struct tree_plan plan;
    bool opened;
    bool alone;                      // members' sums differed: this peer adds up everybody's vectors itself
    uint64_t round, count;           // the plan's, and its elements
    uint64_t all;                    // slots that take part
    struct group_sum *sums;          // [group's place in the plan * TREE_SHARD_MAX + shard]
    uint16_t here[REDUCE_SLOTS];     // by slot: shards of its contribution, or pieces of its part
    uint8_t bits[REDUCE_SLOTS];      // .. and the bits of an element in them
    uint64_t bytes[REDUCE_SLOTS];    // a part's size
    uint32_t sizes[TREE_SHARD_MAX];  // of this peer's contribution: group_told.sizes
};

struct group_job {
    struct job *job;  // first
    struct group_spec spec;
    struct group_epoch now;  // height 0: no program has a rank
    struct {
        uint64_t height, last;
    } epochs[GROUP_EPOCHS];  // the latest ones, newest first; of several with one `last` only the newest
    uint64_t life;           // of this peer: drawn at this start
    uint64_t wake_ms;

    // ---- here.c ----
    struct group_here *heres;  // of other peers, at deciders; NULL: none yet
    uint32_t here_count;
    uint64_t say_ms;
    bool asked;                                                                   // the driver, for programs
    struct group_program programs[GROUP_PROGRAMS_MAX], lost[GROUP_PROGRAMS_MAX];  // that want a rank; that lost theirs
    uint32_t program_count, lost_count;
    uint64_t late;  // slots of members that have reported a late program, in a group with `ranks`
    bool attached;  // the driver has programs in the group, with or without a rank

    // ---- this peer's programs ----
    uint64_t given;  // the last operation whose result they have
    bool called;
    struct group_call call;
    uint64_t serial;
    struct group_work answer;  // to their last call ..
    bool answers_again;        // .. which may be lost
    uint64_t alone_ms;         // since when the deciders have lacked a quorum during a call; 0: they don't
    enum group_error owed;     // ends their open call, or else the next one, after the results up to `owed_from`
    uint64_t owed_from;

    // ---- operation.c ----
    struct group_work_state at;
    struct group_heard heard[GROUP_OPEN];    // by operation
    struct core_id former[RUN_MEMBERS_MAX];  // recent members: they may have a result that this peer lacks
    uint32_t former_count;
    struct group_result results[GROUP_OPEN];  // by operation
    struct group_sums sums;
    uint64_t held;                            // the last operation that this peer has said HELD for in this epoch
    bool frozen;                              // it has voted for the next epoch: no HELD any more
    uint64_t paused_ms;                       // no HELD until then, so that a proposal isn't overtaken
    uint64_t wanted;                          // a proposal needs the results up to this operation
    uint32_t times[GROUP_TIMES], time_count;  // durations of operations

    // ---- mask_keys.c ----
    struct {
        struct core_id own, of[REDUCE_SLOTS];  // public keys
        uint64_t known;                        // slots
        bool asked;                            // a member lacks this peer's
        uint64_t say_ms;
    } keys;

    // ---- epoch.c ----
    uint64_t decided_ms;
    uint64_t awaited, awaited_ms;       // slots that hadn't begun the open operation in earlier epochs, and since when
    uint32_t again;                     // epochs in a row that began the same operation again
    uint64_t suspect_ms[REDUCE_SLOTS];  // since when a member has seemed to be missing; 0: it doesn't
    uint64_t forgot_ms;                 // since when no quorum of deciders has remembered the epoch; 0: one does
    uint64_t newcomers_ms;              // since when some program has waited for a rank; 0: none does
    bool yields;
};

static inline void group_wake(struct group_job *g, uint64_t when_ms)
{
    if (when_ms < g->wake_ms) g->wake_ms = when_ms;
}

static inline const struct core_id *group_self(const struct group_job *g)
{
    return &g->job->options->key->id;
}

// ---- group_job.c ----
const struct group_member *group_own(const struct group_job *g);  // NULL: not in this epoch
uint32_t group_slot(const struct group_job *g);                   // with programs; GROUP_NOBODY: it has none
const struct group_member *group_at_slot(const struct group_job *g, uint32_t slot);
bool group_ended(const struct group_job *g);

// ---- here.c ----
void group_here_heard(struct group_job *g, const struct statement *word);
const struct group_here *group_here_of(const struct group_job *g, const struct core_id *id);
void group_here_tell(struct group_job *g, uint64_t now_ms, struct outbox *out);
void group_say(const struct group_job *g, enum group_says what, struct slice body, struct outbox *out);
void group_late_heard(struct group_job *g, const struct core_id *member);
// May this peer give its programs' vectors? With `ranks`, only if none of them has left or was late.
bool group_has_all(const struct group_job *g);
void group_programs_told(struct group_job *g, const struct group_told *told);
// Programs of `before` that have no rank any more, or all of this peer's. True: some of them haven't left.
bool group_programs_lose(struct group_job *g, const struct group_member *before);
void group_programs_lose_all(struct group_job *g);
// This peer has programs with a rank, but none of `before`, as after a restart.
bool group_programs_replaced(const struct group_job *g, const struct group_member *before);
void group_heres_follow(struct group_job *g, const struct group_epoch *before);  // g->now has just been decided

// ---- epoch.c ----
// Does this peer vote for the next epoch? From then on it says HELD no more.
enum consensus_validity group_epoch_judge(struct group_job *g, const struct group_epoch *next);
// Can `next` come after the present epoch? The same answer on all peers.
bool group_epoch_follows(const struct group_job *g, const struct group_epoch *next);
void group_epoch_propose(struct group_job *g, uint64_t now_ms, struct outbox *out);
uint32_t group_timeout_ms(const struct group_job *g);
// The longest time between two parts of the operation's data, since a member sends to the others in turn. Lines that
// haven't been measured carry `unknown` bytes a millisecond.
uint64_t group_part_ms(const struct group_job *g, uint64_t unknown);

// ---- operation.c ----
void group_operation_begin(struct group_job *g, uint64_t operation);  // forgets all that was done for another round
void group_operation_advance(struct group_job *g, uint64_t now_ms, struct outbox *out);
void group_operation_told(struct group_job *g, const struct group_told *told, struct outbox *out);
void group_operation_epoch(struct group_job *g, const struct group_epoch *before);  // g->now has just been decided
uint64_t group_round(const struct group_job *g, uint64_t operation);  // 0: it is from before the known epochs
uint64_t group_waited(const struct group_job *g, uint64_t operation);
// May these slots make a private sum? Only the sum of all members tells nothing of one.
bool group_may_be_private(const struct group_job *g, uint64_t set);
bool group_holds(const struct group_job *g);  // this peer is a decider that may say HELD
// .. but the open operation doesn't wait for its vector, so it computes no sum: it is new, or was too slow.
bool group_stands_by(const struct group_job *g);
bool group_confirmed(const struct group_job *g, uint8_t *error, uint64_t *have);
uint64_t group_have(const struct group_head *h);
struct group_heard *group_heard_of(struct group_job *g, uint64_t operation);  // NULL: too far away
const struct group_result *group_result_of(const struct group_job *g, uint64_t round);
void group_result_here(struct group_job *g, const struct group_head *head);
// This peer's result is in the making or here, so a member's has no place.
bool group_has_own(const struct group_job *g);
// Has the driver drop the current operation's result.
void group_forget_result(const struct group_job *g, struct outbox *out);
struct group_work group_work_of(const struct group_job *g, uint64_t operation);

// ---- heard.c ----
void group_send(const struct group_job *g, const struct core_id *to, const struct blob_key *key, uint32_t bits,
                struct slice proof, struct outbox *out);
void group_pull(const struct group_job *g, const struct core_id *to, const struct blob_key *key, struct outbox *out);
struct blob_key group_key(const struct group_job *g, enum blob_kind kind, uint32_t slot, uint32_t shard);
void group_send_begin(struct group_job *g, const struct core_id *to, struct outbox *out);
void group_send_head(struct group_job *g, const struct core_id *to, struct outbox *out);  // GRID, or a whole RESULT
void group_send_held(struct group_job *g, uint64_t round, const struct core_id *to, struct outbox *out);
enum blob_wanted group_data(struct group_job *g, const struct core_id *from, const struct message_data *m,
                            struct blob_expected *expected, struct outbox *out);
void group_stored(struct group_job *g, const struct core_id *from, const struct message_data *m, struct outbox *out);
enum core_err group_message(struct group_job *g, const struct core_id *from, const struct message *m,
                            struct outbox *out);
bool group_has_fetched(const struct group_job *g);  // all pieces of a member's result are here
bool group_is_lost(const struct group_job *g);      // the current operation's result, although it counts
void group_note_members(struct group_job *g);       // of g->now, before it changes
void group_ask(struct group_job *g, uint64_t now_ms, struct outbox *out);

// ---- sums.c ----
// Makes the current operation's plan for vectors of `count` elements, once. False: no memory.
bool group_sums_make(struct group_job *g, uint64_t count);
void group_sums_close(struct group_sums *s);
void group_sums_joined(struct group_job *g);                         // the head is known: data of other widths is void
void group_sums_hand_over(struct group_job *g, struct outbox *out);  // this peer's own data is here
void group_sums_advance(struct group_job *g, struct outbox *out);
void group_sums_added(struct group_job *g, const struct group_told *told, struct outbox *out);
bool group_sums_complete(const struct group_job *g);
enum blob_wanted group_sums_data(struct group_job *g, uint32_t from, const struct message_data *m,
                                 struct blob_expected *expected);
void group_sums_stored(struct group_job *g, uint32_t from, const struct message_data *m, struct outbox *out);
void group_sums_pulled(struct group_job *g, const struct core_id *from, const struct blob_key *key, struct outbox *out);
void group_sums_ask(struct group_job *g, struct outbox *out);
void group_sums_ask_again(struct group_job *g);                  // work requests may be lost
bool group_sums_fit(struct group_job *g);                        // every shard fits a message
bool group_sums_fit_exactly(const struct group_job *g);          // .. also as a partial sum of this peer's call
void group_sums_alone(struct group_job *g, struct outbox *out);  // from now on this peer adds up all vectors itself

// ---- gather.c: for sums.c, which has made the plan ----
void group_gather_hand_over(struct group_job *g, struct outbox *out);
enum blob_wanted group_gather_data(const struct group_job *g, uint32_t from, const struct message_data *m,
                                   struct blob_expected *expected);
void group_gather_stored(struct group_job *g, const struct message_data *m, struct outbox *out);
// Sends a piece, if it is here.
void group_gather_send(const struct group_job *g, const struct core_id *to, const struct blob_key *key,
                       struct outbox *out);
bool group_gather_complete(const struct group_job *g);
void group_gather_ask(const struct group_job *g, struct outbox *out);
// Bytes that may have to cross a line before a member sees the operation move.
uint64_t group_gather_unseen_bytes(const struct group_job *g, const struct group_call *call);

// ---- mask_keys.c ----
uint64_t group_keys_lacked(const struct group_job *g);  // .. and of those whose keys the open call still needs
void group_keys_heard(struct group_job *g, const struct statement *word);
void group_keys_tell(struct group_job *g, uint64_t now_ms, struct outbox *out);

// ---- compare.c ----
bool group_is_compared(const struct group_job *g);                  // the current operation's result
void group_compare_begin(struct group_job *g, struct outbox *out);  // this peer's result is here: g->at.head
void group_compare_failed(struct group_job *g, enum group_error error, struct outbox *out);  // a sum can't be made
void group_compare(struct group_job *g, struct outbox *out);
void group_compare_heard(struct group_job *g, const struct group_member *from, const struct message_data_ack *m);
void group_compare_ask(struct group_job *g, struct outbox *out);
void group_compare_answer(struct group_job *g, const struct core_id *from, const struct message_data_pull *m,
                          struct outbox *out);
// This peer adds up alone, and has no sum of the tree any more for a member that still asks for one: it does so, too.
void group_compare_refuse(const struct group_job *g, const struct core_id *to, uint64_t round, struct outbox *out);

#endif
