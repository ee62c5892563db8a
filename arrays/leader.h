// The leader of a queue on a mesh: a state machine in the caller's process. It sends operations to holders, logs them,
// and fetches a checkpoint of the changed arrays from time to time. After a loss all go back to that, and the log runs
// again. Letters and times come in, and letters go out (`directory.out`); crew.h has the sockets and the clock.
//
//   a holder   FREE -> JOINED -HELLO-> PINGED -PING-> MEASURED -PING-> READY <-> RESETTING; any -> DISMISSED -> FREE
//
//   the list   oldest .. running .. next ..
//              log       in flight   waiting
//
// Invariants
//   1. The checkpoint and the log give the state in front of `running`.
//   2. With one holder, many operations may be in flight, but a READ is alone. Several meet after each one. If they
//      have sent BORDERS, the meeting and the next launch are on their way while they still compute. So two are in
//      flight at most, and the letters about the second wait until the first has ended.
//   3. Nothing is in flight during a checkpoint or a change of the plan, and a plan changes only at a checkpoint.
//   4. The caller gets each result once. When the log runs again, its totals and elements must come out the same.
#ifndef ARRAYS_LEADER_H
#define ARRAYS_LEADER_H

#include "arrays/directory.h"

struct leader_holder {
    enum {
        HOLDER_FREE,
        HOLDER_JOINED,
        HOLDER_PINGED,
        HOLDER_MEASURED,
        HOLDER_READY,
        HOLDER_RESETTING,
        HOLDER_DISMISSED,  // close its channel, and call leader_lose
    } state;
    char name[64];
    uint32_t page_shift, probes;
    uint64_t pinged_ns;  // or reset
    bool is_garbled;
};

struct leader_calls {
    void (*finished)(void *context, uint64_t serial);
    // It takes over the operations, as queue_fail does.
    void (*failed)(void *context, struct array_operation *ops, int err, const char *why);
    void *context;
};

// It starts zeroed, but for `calls` and `spread.forced`.
struct leader {
    struct leader_calls calls;
    struct leader_holder holders[ARRAY_HOLDERS_MAX];
    struct spread spread;
    struct directory directory;
    struct leader_code *codes;  // by number
    uint32_t code_room;
    uint64_t now_ns;
    // ---- operations ----
    struct array_operation *oldest, *running, *next, *last;
    struct array_operation *pending;  // the first one that the caller hasn't got
    uint64_t delivered;               // the last serial that the caller has got
    uint64_t waiting, log_weight;
    uint32_t in_flight;
    struct writer run, totals;
    uint8_t *read;           // the bytes of a READ that runs again
    uint64_t counted_ns;     // up to which the time of what is in flight was counted
    uint64_t began_ns;       // of the running operation, or the checkpoint
    uint64_t earlier_ns;     // .. and of the operation before it
    bool has_just_finished;  // an operation, since leader_advance
    double run_ns;           // mean time of a run on one holder
    // ---- checkpoints and plans ----
    bool is_checkpointing, is_changing, is_redealing;
    bool awaits_more;  // a forced plan waits for its holders, until leader_settle
    struct spread_plan coming;
    uint64_t unsaved_ns, idle_since_ns, marked_ns;
    uint32_t losses, setbacks;  // since the checkpoint; since the last progress
    char loss[KERNEL_WHY_SIZE];
    // ---- for the crew ----
    bool is_starved;  // the holders that are ready have less memory than ..
    uint64_t needed;
    uint64_t checkpoints, rollbacks, changes, overlaps;
};

// Each of these only notes its event. Call leader_advance after them.
void leader_add(struct leader *l, struct array_operation *ops);
int leader_join(struct leader *l, const char *name);           // returns its number; -1: there are too many
bool leader_listens(const struct leader *l, uint32_t holder);  // false: its letters must wait
void leader_take(struct leader *l, uint32_t holder, const struct array_letter *letter, uint64_t now_ns);
void leader_lose(struct leader *l, uint32_t holder, const char *why);
void leader_settle(struct leader *l);  // no more members will join soon
// Fails all operations that the caller hasn't got, if there are any.
void leader_fail(struct leader *l, int err, const char *why);

// Returns when it is to be called again at the latest; UINT64_MAX: only after an event, or when letters were taken.
uint64_t leader_advance(struct leader *l, uint64_t now_ns);
uint64_t leader_first_pending(const struct leader *l);  // serial; UINT64_MAX: none
double leader_reach_ns(const struct leader *l);         // the longest round trip of a member that it would take; or 0
// Hands all operations that the caller hasn't got to `failed`.
void leader_free(struct leader *l);

#endif
