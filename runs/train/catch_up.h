// Catch-up of a peer that lacks the head's parameters: a newcomer, or a member that restarted or fell behind. It
// fetches one state, and then applies the sums of the rounds that have closed since. Pure; the run owns it.
//
//   NONE --catch_up_begin--> STATE --catch_up_fetched--> SUMS --catch_up_advance: a member, at the head--> NONE
//     |                        '--the fetch fails--> NONE  ^ '--no holder has the sums, or they are false--> NONE
//     '--catch_up_begin: it has the last round's state-----'
//
// Messages, in this order. The holders are the head's other members (closed_rounds.h).
//   1. RUN_RETAIN goes to all holders before the download, and is repeated until the peer has caught up.
//   2. DATA_PULL requests each shard of the next CATCH_UP_AHEAD rounds from one holder, and from the next after a
//      refusal or a timeout. So the line stays busy while a round is applied. For a sparse round it asks the holders
//      for the updates, checks them by the cut's hashes, and sums them. A member receives the same bytes.
//   3. ENTER follows when the peer is at most one round behind.
//
// Nobody waits for a peer that is further behind: a newcomer stays outside the run, and a member announces that it
// gives nothing, as a resting one does. It lets the others wait in four cases only:
//   - Its download takes less than CATCH_UP_QUICK_MS.
//   - It is a member, and the run needs its vote or has no deadline.
//   - No member is a holder, so it needs the head's own state.
//   - The run outruns it, and has one trainer or no deadline. Such a run waits long enough.
//
// Invariants
//   1. In SUMS, this peer has a durable state of `round` with the hashes of that round's manifest.
//   2. `round` is never after the head.
//   3. One outer step runs at a time, and only in SUMS.
#ifndef RUNS_TRAIN_CATCH_UP_H
#define RUNS_TRAIN_CATCH_UP_H

#include "core/effect.h"
#include "runs/train/work.h"

enum { CATCH_UP_AHEAD = 2, CATCH_UP_QUICK_MS = 2000 };

enum catch_up_stage { CATCH_UP_NONE, CATCH_UP_STATE, CATCH_UP_SUMS };

// The request for one shard of a round's sums.
struct catch_up_pull {
    uint64_t next_ms;  // when the next holder is asked
    uint64_t asked;    // set of the slots that were asked
    uint32_t tries;
    uint32_t slot;    // the slot that was asked last
    bool open;        // it hasn't answered
    bool is_summing;  // all updates are here, and their WORK_REDUCE runs
    bool has_failed;  // that work did
};

struct catch_up {
    enum catch_up_stage stage;
    uint64_t round;                  // of the state that this peer fetches or has
    struct core_hash params, outer;  // the hashes of that state
    uint64_t began_ms;               // of the download
    uint64_t download_ms;            // its duration; 0: there was none
    uint64_t renew_ms;               // when RUN_RETAIN is repeated
    uint64_t apply_ms;               // a failed outer step isn't repeated before this time
    bool applying;
    bool far;             // it is so far behind that nobody should wait for it
    bool outrun;          // the run has moved on faster than this peer could follow
    bool aside;           // the last result of catch_up_aside, to announce a change at once
    uint32_t mismatches;  // number of outer steps that didn't give the manifest's hashes
    uint32_t no_memory;   // number of outer steps in a row that lacked memory
    uint64_t silent;      // set of the slots that let a request time out
    struct catch_up_pull pulls[CATCH_UP_AHEAD][TREE_SHARD_MAX];  // by round % CATCH_UP_AHEAD
};

struct run;

// Does this peer, which isn't a member, catch up in order to enter?
bool catch_up_from_outside(const struct run *r);
// Should the others go on without this peer?
bool catch_up_aside(const struct run *r);

// Chooses the state to start from. True: the caller fetches that of `round`.
bool catch_up_begin(struct run *r, struct outbox *out);
void catch_up_advance(struct run *r, struct outbox *out);
void catch_up_stop(struct run *r);

void catch_up_fetched(struct run *r, const struct work_result *result);
void catch_up_summed(struct run *r, const struct work_result *result);
// Forgets the work in progress, which may have been dropped.
void catch_up_ask_again(struct run *r);
// False: it didn't request this outer step.
bool catch_up_applied(struct run *r, const struct work_result *result, struct outbox *out);
// Has it requested the blob `expected->key` from this member? Then it fills in the rest of `expected`.
bool catch_up_wants(struct run *r, const struct core_id *from, struct blob_expected *expected);
// False: it didn't request this blob.
bool catch_up_stored(struct run *r, const struct core_id *from, const struct blob_key *key);
// The member doesn't have what was requested for this shard.
void catch_up_refused(struct run *r, const struct core_id *from, const struct blob_key *key);

#endif
