// Internals of a reduced task, for this folder's files only. Its parts' values are folded where they arise, and added
// up a tree: within a host, within a site, between sites. A folded maximum can't be undone, so the rule is: decide
// first, fold afterwards.
//
//   a part    open --> heard --decision--> held --CUT--> closed --TOTAL--> in the total
//               ^___________________________|______________|_VOID___________|_LOST
//
//   held      A result names its value by hash. The worker keeps the value until the part is decided; it folds it if
//             its own result counted, and else drops it (fold.c). So the chain says what each holder has (holders.c).
//   CUT       names a root, and the holders that take part. Each closes its fold, adds those of its children in the
//             plan of gossip/reduce/tree.h, and offers the sum to its parent, with the set of holders in it
//             (gather.c). A parent leaves out a child that is silent.
//   TOTAL     The root adds the previous total, and names the set. A small total stands in the decision; a large one is
//             on the disks of the root and of one more peer, its keepers (total.c). Only now do these holders drop
//             their closed folds. The others keep theirs for the next cut, which has another tree.
//   VOID      A holder has lost its values, or is gone: its parts outside the total reopen, and it drops all values.
//   LOST      No keeper hands out the total: all parts reopen, and all holders are void.
//
// The voters propose these steps (steps.c). Each is safe at any time, so a voter accepts whatever follows the chain.
//
// Invariants
//   1. A holder's folds have exactly the parts that the chain gives it, or it resigns and contributes nothing.
//   2. A result counts only if its worker signed it after the part last reopened, and after the worker's last VOID. So
//      its value wasn't dropped, except by a restart.
//   3. A sum has the whole closed folds of its set, and only sums of disjoint sets are added.
//   4. A TOTAL is valid only for the open cut, and no holder of that cut is void before it closes.
//   By these, each part with a counted result is in the total once when nothing is held.
#ifndef RUNS_TASK_REDUCTION_H
#define RUNS_TASK_REDUCTION_H

#include "gossip/reduce/aggregate.h"
#include "gossip/reduce/subtotal.h"
#include "runs/task/task_parts.h"

enum {
    TASK_VALUES_BYTES = 64 << 20,  // of undecided values, at which a worker takes no more parts
    TASK_PIECE = 256 << 10,        // bytes that travel at a time
    TASK_GONE_MS = 20000,          // a holder or root that is away or silent for so long is replaced
    TASK_SAY_MS = 2000,            // interval for repeating a statement
};

// Stages of aggregate_offer.
enum task_offer { OFFER_WAITS, OFFER_SUM, OFFER_KEEP, OFFER_KEPT };

struct task_holder {
    struct core_id id;
    struct task_place place;  // from its latest report
    uint32_t open, closed;    // its parts outside the total that counted after, and up to, the latest cut
    uint32_t void_height;     // of its last VOID
    uint32_t summed_height;   // its parts that counted up to this height are in the total
    uint32_t missed;          // totals in a row that lack it
    bool resigned;            // at voters: it has said that it lacks values
    uint64_t gone_ms;         // at voters: since when it is away; 0: it isn't
    struct core_id parent;    // in its latest cut that gave a total; zero: none
    uint32_t level;           // at which they met
};

struct task_part_holder {
    uint32_t height;  // at which it counted, or last reopened
    uint16_t holder;  // TASK_NOBODY: its value is in no fold
    bool counted;
    bool waits;  // this peer has a value for it
};

// Bytes that are named by their hash, and perhaps still arrive.
struct task_blob {
    struct core_hash hash;
    uint8_t *bytes;             // malloc'd; NULL: none yet
    uint64_t size, have, most;  // most: the most that it has had
    uint64_t ask_ms, wait_ms;   // time of the next request, and the interval
    uint64_t moved_ms;          // when it was first wanted, or the last piece came
};

struct task_value_kept {
    uint32_t part;
    struct core_hash hash;
    struct slice bytes;  // malloc'd
};

struct task_child {
    struct core_id id;
    bool over;  // its sum is added, or it is left out
    uint64_t heard_ms, head_ms;
    struct task_set set;
    struct task_blob sum;
};

// This peer's part in the open cut.
struct task_gather {
    enum {
        GATHER_NONE,
        GATHER_CHILDREN,
        GATHER_OFFERS,     // the sum to its parent; the following are the root's
        GATHER_SAVES,      // the total
        GATHER_COPIES,     // .. to another keeper
        GATHER_ANNOUNCES,  // .. to the voters
    } stage;
    uint32_t cut;  // that this state belongs to
    struct core_id parent;
    struct task_child *children;
    uint32_t child_count;
    struct aggregate sum;
    struct task_set set;  // holders in it
    struct task_blob out;
    uint64_t say_ms, gap_ms;
    uint64_t alive_ms;      // time of the root's next sign of life
    struct core_id keeper;  // zero: none
    uint32_t keeper_tries;
    uint64_t keeper_ms;  // when it last asked for a piece
};

struct task_reduction {
    // ---- holders.c: a function of the decided values ----
    struct task_holder *holders;
    uint32_t holder_count, holder_room;
    struct key_map holder_places;
    struct task_part_holder *parts;
    uint32_t held;               // parts of all holders outside the total
    uint32_t summed;             // parts in the total
    struct task_step cut;        // `height` 0: no cut is open
    struct task_step total;      // `size` 0: there is none; `bytes` point into the decided value
    uint32_t cuts, failed_cuts;  // all; those in a row without a new total
    uint64_t shape;              // of the last value that was folded (aggregate_shape)
    uint64_t cut_ms;             // time of the last CUT or TOTAL

    // ---- fold.c ----
    struct task_value_kept *values;
    uint32_t value_count, value_room;
    uint64_t value_bytes;
    struct aggregate fold;     // parts that counted after the latest cut
    struct slice closed_fold;  // malloc'd
    uint32_t closed_parts;
    uint64_t say_ms;

    // ---- contributions.c: this peer's parts in the total, and in the one before ----
    struct subtotal subtotal, earlier_subtotal;

    // ---- gather.c, total.c ----
    struct task_gather gather;
    struct task_blob here;  // the decided total, at peers that need it
    struct task_blob copy;  // the root's next total, at its other keeper
    enum { TOTAL_UNSOUGHT, TOTAL_LOADS, TOTAL_FETCHES } seeking;
    enum { COPY_FETCHES, COPY_SAVES, COPY_KEPT } copying;
    uint32_t source;  // index of the keeper that is asked
    uint64_t lost_ms;

    // ---- steps.c: at voters ----
    uint8_t *announced;  // malloc'd step of the open cut's root
    size_t announced_size;
    uint64_t root_ms;  // when the root was last heard
    uint64_t look_ms;
    uint32_t present;  // parts of the holders that can take part in a cut
    bool lost, hurried, wants_void;
};

static inline const struct core_id *task_self_id(const struct task_job *m)
{
    return &m->job->options->key->id;
}

// ---- holders.c ----
CORE_MUST_USE enum core_err task_reduction_open(struct task_job *m, uint64_t now_ms);  // NO_MEMORY
void task_reduction_close(struct task_job *m);
struct task_holder *task_holder_find(const struct task_job *m, const struct core_id *id);  // NULL: it is none
uint32_t task_parts_of(const struct task_job *m, const struct task_set *set);              // closed ones
// Can the chain continue with the step, after the value's reports?
bool task_step_follows(const struct task_job *m, const struct task_step *step);
// Gives the parts that the value has just counted to their holders.
void task_holders_count(struct task_job *m, const struct task_value *v);
// `known`: the number of holders before the value.
void task_step_decided(struct task_job *m, const struct task_value *v, uint32_t known, uint64_t now_ms);
// Reopens the parts that a convicted worker has folded (verdict_parts.h); all parts, if the total has one of them.
void task_holder_expel(struct task_job *m, const struct core_id *worker, uint32_t height, uint64_t now_ms);

// ---- fold.c ----
// Keeps the value of a result of this peer. False: no memory.
bool task_fold_keep(struct task_job *m, uint32_t part, const struct core_hash *hash, struct slice value);
void task_fold_decided(struct task_job *m, uint32_t height);  // folds or drops the values of parts that count
void task_fold_close(struct task_job *m);
void task_fold_drop(struct task_job *m, bool all);  // the closed fold, or everything
bool task_fold_is_whole(const struct task_job *m);  // invariant 1
bool task_fold_holds(const struct task_job *m);     // stopping now would lose work
void task_fold_say(struct task_job *m, uint64_t now_ms, struct outbox *out);

// ---- contributions.c ----
void task_subtotal_add(struct task_reduction *r, const struct task_holder *self);  // its closed fold is in the total
void task_contributions_clear(struct task_reduction *r);                           // the total is lost

// ---- gather.c ----
void task_gather_note_routes(struct task_job *m);  // gives the open cut's holders their `parent`
void task_gather_advance(struct task_job *m, uint64_t now_ms, struct outbox *out);
void task_gather_end(struct task_job *m);
void task_gather_offered(struct task_job *m, const struct core_id *from, const struct message_aggregate_offer *offer,
                         uint64_t now_ms);

// ---- total.c ----
void task_total_advance(struct task_job *m, uint64_t now_ms, struct outbox *out);
// The decided total has changed: takes this peer's copy of it, if there is one.
void task_total_changed(struct task_job *m);
// The root's sum is complete, and has the previous total.
void task_total_made(struct task_job *m, uint64_t now_ms, struct outbox *out);
void task_total_replied(struct task_job *m, const struct task_reply *reply, uint64_t now_ms, struct outbox *out);
void task_total_again(struct task_job *m);  // work requests may be lost
// The decided total's bytes. False: they aren't here; without a total they are empty.
bool task_total_bytes(const struct task_job *m, struct slice *bytes);
CORE_MUST_USE enum core_err task_reduction_message(struct task_job *m, const struct core_id *from,
                                                   const struct message *message, uint64_t now_ms, struct outbox *out);

// ---- blobs.c ----
void task_blob_free(struct task_blob *b);
void task_blob_own(struct task_blob *b, struct slice bytes);  // takes over malloc'd bytes
// Expects these bytes from now on, unless it does already.
void task_blob_want(struct task_blob *b, const struct core_hash *hash, uint64_t size, uint64_t now_ms);
bool task_blob_is_here(const struct task_blob *b);
bool task_blob_is_overdue(const struct task_blob *b, uint64_t now_ms);  // no answer came to the last request
// Asks `from` for the next piece when that is due.
void task_blob_pull(struct task_job *m, struct task_blob *b, const struct core_id *from, uint64_t now_ms,
                    struct outbox *out);
// Takes a piece if it is the next one, or all the rest. Complete bytes that aren't a valid aggregate with that hash are
// dropped.
void task_blob_take(struct task_blob *b, const struct core_hash *hash, uint64_t offset, struct slice piece,
                    uint64_t now_ms);
void task_offer_send(const struct task_job *m, const struct core_id *to, enum task_offer stage,
                     const struct task_blob *b, const struct task_set *set, struct outbox *out);

// ---- steps.c ----
void task_steps_heard(struct task_job *m, const struct statement *statement, uint64_t now_ms);
// A voter's next step; kind 0: none. Its views live until the next event.
void task_steps_plan(struct task_job *m, uint32_t counting, uint64_t now_ms, struct task_step *step);
bool task_is_large(const struct task_job *m);  // its totals don't fit a decision
// Broadcasts a statement, and hears it, too.
void task_say(struct task_job *m, enum task_statement what, struct slice body, uint64_t now_ms, struct outbox *out);

#endif
