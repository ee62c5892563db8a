// The leader of a queue on a mesh: a state machine in the caller's process. It turns operations into instructions for
// its holders, which exchange the bytes among themselves, and sends these ahead of their work. Messages and times come
// in, and messages go out (each rank's `out`). docs/specs/array-protocol.md specifies them.
//
// A *rank* is a holder or a keeper. An *epoch* is a plan with a roster of the ranks that may send each other messages.
// It ends when one of them is lost, or the plan changes. The next one loads the last checkpoint, and the log runs again
// from there. leader.c decides what happens next, and ends epochs. Each part has its own header and invariants, and a
// state that no other part can name.
//
// Invariant: only a fault, a failure within the log or within a program's launch, or the queue's end makes an array
// invalid.
#ifndef HIP_ARRAYS_LEADER_LEADER_H
#define HIP_ARRAYS_LEADER_LEADER_H

#include "hip/arrays/leader/roster.h"

enum { AUDIT_SECRET_SIZE = 32 };

struct leader_calls {
    void (*finished)(void *context, uint64_t serial);
    // It takes over the operations, as queue_fail does.
    void (*failed)(void *context, struct array_operation *ops, enum queue_loss loss, int err, const char *why);
    void *context;
    // By a holder's engine, or of a kernel; may be NULL.
    void (*warned)(void *context, enum array_warning kind, const char *text);
    void (*reported)(void *context, const char *text);  // an audit's finding, after which the loop goes on; may be NULL
    // For the profiler; each may be NULL. A holder has spent time on the operation, and the caller is about to get it.
    void (*worked)(void *context, const struct array_operation *op, uint32_t rank, bool on_gpu);
    void (*ran)(void *context, const struct array_operation *op);
};

enum leader_lack {
    LACKS_NOTHING,
    LACKS_MEMORY,        // the holders that are ready have less than `needed`
    LACKS_PIECES,        // of the checkpoint; `absent` names their keepers
    LACKS_STORAGE,       // neither the caller nor a keeper has room for a checkpoint
    LACKS_AUDITORS,      // holders on other members, to repeat an interval
    LACKS_THIRD_MEMBER,  // to decide a dispute
};

struct leader_counts {
    uint64_t launches, overlaps;  // the latter were sent while the one before still ran
    uint64_t exchanged;           // bytes between holders
    uint64_t checkpoints, rollbacks, changes;
    uint64_t audits, verdicts;  // the former have passed
};

// Zero it, set the first fields, and call leader_open.
struct leader {
    struct leader_calls calls;
    uint64_t room;                      // bytes of arrays up to which the caller keeps a checkpoint
    uint64_t site;                      // the caller's
    uint64_t patience_ns;               // for which a call waits for members
    uint64_t epoch;                     // begins at a random number
    uint32_t audit_rate;                // of AUDIT_UNIT; 0: the loop has no audits
    uint8_t secret[AUDIT_SECRET_SIZE];  // chooses the intervals that are audited
    // ---- the parts ----
    struct leader_schedule *schedule;
    struct leader_log *log;
    struct leader_plan *plan;
    struct leader_steps *steps;
    struct leader_launches *launches;
    struct leader_ranges *ranges;
    struct leader_directory *directory;
    struct leader_checkpoints *checkpoints;
    struct leader_pieces *pieces;
    struct leader_audit *audit;
    // ---- shared by all of them ----
    struct leader_rank ranks[WARM_RANKS_MAX];
    uint32_t rank_count;  // no later rank is in use
    uint32_t unsynced;    // listed ranks that owe a PONG
    bool has_unlisted_keeper;
    bool has_failed;  // no memory
    uint64_t now_ns;
    struct writer scratch;  // for the bytes of the message that is being made
    // ---- for the recruiter and the crew ----
    enum leader_lack lack;
    uint64_t needed;
    char absent[3 * LEADER_NAME_SIZE];
    uint32_t setbacks;  // holders that have crashed since the last progress
    struct leader_counts counts;
};

bool leader_open(struct leader *l);  // false: no memory
// Hands all operations that the caller hasn't got to `failed`. It also takes a leader that isn't open.
void leader_free(struct leader *l);

// These two, and the events of roster.h, only note what has happened. Call leader_advance after them.
void leader_add(struct leader *l, struct array_operation *ops);
// Gives back all operations that the caller hasn't got, if there are any.
void leader_fail(struct leader *l, enum queue_loss loss, int err, const char *why);

// Returns when it is to be called again at the latest; UINT64_MAX: only after an event, or when messages were taken.
uint64_t leader_advance(struct leader *l, uint64_t now_ns);
bool leader_is_busy(const struct leader *l);  // it depends on members at present

static inline bool leader_lacks_auditors(const struct leader *l)
{
    return l->lack == LACKS_AUDITORS || l->lack == LACKS_THIRD_MEMBER;
}

// ---- for its parts ----
bool leader_begin_epoch(struct leader *l);     // with the coming plan. False: one of its holders has gone
void leader_roll_back(struct leader *l);       // ends the epoch; the log runs again from the checkpoint
void leader_return_to_base(struct leader *l);  // the same, and gives up the checkpoints on top of the base
// Fails the running operation, and those behind it. If the caller has got that one, it fails the whole log.
void leader_fault(struct leader *l, enum queue_loss loss, int err, const char *why);
void leader_fail_log(struct leader *l, bool fails_all_arrays, const char *why);
bool leader_has_been_idle(const struct leader *l);
void leader_count_time(struct leader *l, uint64_t now_ns);

#endif
