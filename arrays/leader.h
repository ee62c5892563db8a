// The leader of a queue on a mesh: a state machine in the caller's process. It turns operations into instructions for
// its holders (holding.h), which exchange the bytes among themselves, and sends these ahead of their work. It logs the
// operations, and has checkpoints made. Letters and times come in, and letters go out (each post's `out`); crew.h has
// the sockets and the clock.
//
// A *post* is a holder or a keeper (keeper.h), and its index is its rank. An *epoch* is a plan (sched/spread.h) with a
// roster of the posts that may send each other letters. It ends when one of them is lost, or the plan changes. The next
// one loads the last checkpoint, and the log runs again from there.
//
//   a holder   FREE -> JOINED -GREETING-> PINGED -PONG-> MEASURED -PONG-> READY; any -> DISMISSED -> FREE
//   a keeper   FREE -> JOINED -GREETING-> READY <-> AWAY; any -> DISMISSED -> FREE
//
//   the list   oldest .. saved | .. running .. next ..
//              the log           in flight     waiting
//
// There are two checkpoints. The caller's lies in this process's memory, while the arrays take only a part of that; it
// is the usual one with a single holder. The keepers' lies on top of it, in pieces. While the caller has room, the log
// reaches back to its own, so that the loop outlives all members. With audits (audit.h), it reaches back to the last
// audited state, wherever that lies.
//
// Invariants
//   1. The keepers' checkpoint is the state behind `saved`. Without one, or with `has_base`, the caller's is the state
//      in front of `oldest`.
//   2. The keepers' checkpoint replaces the last one only when each piece lies on two hosts, if there are two.
//   3. No rank is named to another before all listed posts have confirmed the roster.
//   4. An array that holders have trapped changes only after all have finished that launch, or have met.
//   5. A holder's own bytes, its copies and its ROOM together fit its memory.
//   6. The caller gets each result once. When the log runs again, its totals and elements must come out the same.
//   7. Only a kernel's fault, or the loss of all copies of a piece, makes an array invalid.
#ifndef ARRAYS_LEADER_H
#define ARRAYS_LEADER_H

#include "arrays/audit.h"
#include "arrays/letters.h"
#include "arrays/queue.h"

enum { LEADER_IN_FLIGHT_MAX = 1024, LEADER_CUTS = 64 };

struct leader_post {
    enum {
        POST_FREE,
        POST_JOINED,
        POST_PINGED,
        POST_MEASURED,
        POST_READY,
        POST_AWAY,
        POST_DISMISSED,  // close its channel, and call leader_lose
    } state;
    struct leader_member member;
    bool keeps, is_listed, is_garbled;
    struct array_stream out;
    const char *offence;  // for which it was dismissed; NULL: it isn't to blame
    uint64_t pings, pongs;
    uint64_t fence;  // its letters are void until this PONG
    uint64_t pinged_ns, heard_ns;
    uint32_t probes, blames;
    uint32_t device;   // of a holder that is ready: its index among the audits' devices
    uint64_t receipt;  // the PONG that follows the last outcome of an audit
    // ---- of a holder in the plan ----
    uint32_t place;
    bool tells_totals;
    uint64_t done, held, received, owned, room, totals_step, probed;
    struct leader_read *reads, *last_read;
    struct writer totals;  // that are being joined
    // ---- of a keeper ----
    uint64_t kept, full_until_ns;
    bool needs_list;  // a RETAIN
};

struct leader_calls {
    void (*finished)(void *context, uint64_t serial);
    // It takes over the operations, as queue_fail does.
    void (*failed)(void *context, struct array_operation *ops, enum queue_loss loss, int err, const char *why);
    void *context;
    void (*warned)(void *context, const char *text);    // by a holder's engine, or of a kernel; may be NULL
    void (*reported)(void *context, const char *text);  // an audit's finding, after which the loop goes on; may be NULL
};

enum leader_lack {
    LACKS_NOTHING,
    LACKS_MEMORY,        // the holders that are ready have less than `needed`
    LACKS_PIECES,        // of the checkpoint; `absent` names their keepers
    LACKS_STORAGE,       // neither the caller nor a keeper has room for a checkpoint
    LACKS_AUDITORS,      // holders on other members, to repeat an interval
    LACKS_THIRD_MEMBER,  // to decide a dispute
};

// It starts zeroed, but for the first fields, `spread.forced`, and those that audit.h names.
struct leader {
    struct leader_calls calls;
    uint64_t room;         // bytes of arrays up to which the caller keeps a checkpoint
    uint64_t site;         // the caller's
    uint64_t patience_ns;  // for which a call waits for members
    uint64_t epoch;        // begins at a random number
    bool awaits_more;      // a forced plan waits for its holders, until leader_settle
    // ---- posts and plans ----
    struct leader_post posts[WARM_RANKS_MAX];
    struct spread spread;  // its holders are ranks, and its `count` bounds those of all posts
    struct array_shares shares;
    struct spread_plan coming;
    uint32_t unsynced;  // listed posts that owe a PONG
    uint64_t memory;    // of the holders that are ready
    bool is_changing, has_gpus, has_unlisted_keeper;
    bool is_returning;   // the coming plan is the one that an audit has interrupted
    bool seeks_keepers;  // until the crew has asked the plan's members for some
    bool has_failed;     // no memory
    uint64_t now_ns;
    // ---- arrays and kernels ----
    struct leader_entry **entries;  // by number, as the next one
    struct leader_code *codes;
    uint32_t entry_room, code_room, free_from;
    uint64_t bytes, admitted, unsaved_bytes;  // of arrays that are open at `next`, and at `pending`
    uint64_t spare, copied;                   // for copies, on the fullest holder
    struct leader_cut *cuts[LEADER_CUTS];     // the latest first
    // ---- operations ----
    struct array_operation *oldest, *saved, *running, *sent, *next, *last;  // `sent` is the one before `next`
    struct array_operation *pending;                                        // the first one that the caller hasn't got
    struct array_operation *by_step[2 * LEADER_IN_FLIGHT_MAX];
    uint64_t delivered;  // the last serial that the caller has got
    uint64_t steps, confirmed, met;
    uint64_t waiting, log_weight, flight_weight, flight_ns, streamed;
    uint32_t in_flight, window;
    bool is_midway, owes_step;  // `next` was sent in part; a LOAD was sent since the last STEP
    struct writer run;
    struct {
        uint64_t step;  // 0: there is none
        bool is_full;
        char why[ARRAY_WHY_SIZE];
    } fault;
    char last_launch[2 * KERNEL_NAME_SIZE];  // that the caller has got
    uint64_t counted_ns, progress_ns;
    uint64_t changed_ns;            // when a change of the plan began, after which no run has finished yet
    double recent_ns, recent_runs;  // for the mean time of a step
    bool has_progressed;
    // ---- checkpoints ----
    struct leader_piece **pieces;  // by slot
    uint32_t piece_room, piece_count, free_slot, fetching;
    uint64_t blobs, kept_serial;
    uint64_t written;  // bytes that writes have left with keepers since the last checkpoint
    bool lacks_base, wants_checkpoint, needs_repair;
    struct {
        enum { SAVING_NOTHING, SAVING_AT_CALLER, SAVING_AT_KEEPERS } state;
        struct array_operation *behind;
        uint64_t step, bytes, began_ns;
        uint32_t reads;
        bool keeps_base;  // it isn't audited, so it only lies on top of the last one that is
    } saving;
    double saving_ns_per_byte;  // at keepers; 0: unknown
    uint64_t unsaved_ns, unkept_ns, idle_since_ns, marked_ns, absent_since_ns;
    uint32_t losses, setbacks;  // since the checkpoint; since the last progress
    struct leader_audit audit;
    uint32_t outvoted_holders;  // that aren't dismissed yet
    // ---- for the crew ----
    enum leader_lack lack;
    uint64_t needed;
    char absent[3 * LEADER_NAME_SIZE];
    uint64_t launches, exchanged, checkpoints, rollbacks, changes, overlaps;
};

// Each of these only notes its event. Call leader_advance after them.
void leader_add(struct leader *l, struct array_operation *ops);
int leader_join(struct leader *l, const struct leader_member *member, bool keeps);  // returns its rank; -1: too many
void leader_take(struct leader *l, uint32_t rank, const struct array_letter *letter, uint64_t now_ns);
// `crash`: the words for a holder that has ended by its own fault; otherwise NULL.
void leader_lose(struct leader *l, uint32_t rank, const char *crash);
void leader_set_away(struct leader *l, uint32_t rank, bool is_away);  // a keeper whose member doesn't answer
void leader_settle(struct leader *l);                                 // no more holders will join soon
// Gives back all operations that the caller hasn't got, if there are any.
void leader_fail(struct leader *l, enum queue_loss loss, int err, const char *why);

// Returns when it is to be called again at the latest; UINT64_MAX: only after an event, or when letters were taken.
uint64_t leader_advance(struct leader *l, uint64_t now_ns);
uint64_t leader_first_pending(const struct leader *l);                    // serial; UINT64_MAX: none
double leader_reach_ns(const struct leader *l);                           // as spread_reach_ns
bool leader_awaits(const struct leader *l, uint32_t rank);                // the holder owes a letter
bool leader_needs_keepers(const struct leader *l);                        // for the plan's checkpoints
bool leader_has_pieces_at(const struct leader *l, const uint8_t id[32]);  // of a checkpoint
bool leader_has_outvoted(const struct leader *l, const uint8_t id[32]);   // then don't ask it for holders
// No third member will come. `cause` ends the sentence with which the loop fails.
void leader_fail_dispute(struct leader *l, const char *cause);
// Hands all operations that the caller hasn't got to `failed`.
void leader_free(struct leader *l);

static inline bool leader_lacks_auditors(const struct leader *l)
{
    return l->lack == LACKS_AUDITORS || l->lack == LACKS_THIRD_MEMBER;
}

#endif
