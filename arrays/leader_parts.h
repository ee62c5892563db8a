// Parts of the leader (leader.h): leader.c has plans and epochs, leader_posts.c the posts and their letters,
// leader_operations.c the way of an operation, leader_runs.c the instructions for a cut, leader_arrays.c the arrays on
// the holders, leader_checkpoints.c the checkpoints, and leader_pieces.c their pieces at the keepers.
// Of the audits (audit.h), leader_audits.c has the intervals, leader_auditors.c the devices and their plans, and
// leader_disputes.c the way from a difference to a verdict.
#ifndef ARRAYS_LEADER_PARTS_H
#define ARRAYS_LEADER_PARTS_H

#include "arrays/cut.h"
#include "arrays/leader.h"

enum {
    PIECE_COPIES = 3,
    ENTRY_COPIES = KERNEL_PARAMETERS_MAX,
    ENTRY_SMALL = 64 << 10,
    LEADER_FIRST_WINDOW = 4,  // steps in flight, until a run of the epoch has finished
};

// A blob: one holder's bytes of an array, at a checkpoint or after a large write.
struct leader_piece {
    struct leader_piece *next;  // of its array or operation; a later one lies on top
    struct kernel_span span;
    uint64_t blob;
    int32_t fetcher;  // the rank that is getting it; -1: none
    bool is_dropped;  // it goes when that has ended
    bool is_of_base;  // with audits: it stays until a later checkpoint is audited
    uint32_t count;
    struct piece_copy {
        uint8_t member[32];
        char name[LEADER_NAME_SIZE];
        int32_t rank;  // -1: the member has no keeper at present
    } copies[PIECE_COPIES];
};

struct leader_entry {
    struct mycel_array *array;
    bool is_open;                          // between its ADMIT and its FORGET
    uint64_t used_serial, written_serial;  // of the last such operations that were sent
    // ---- checkpoints ----
    uint8_t *kept, *incoming;  // the caller's; NULL: zeros. The latter has the bytes of `saving`
    struct leader_piece *pieces, *coming;
    struct leader_piece *hidden;                  // of the base, which later pieces have replaced
    struct kernel_range unsaved, unkept, saving;  // written since the last checkpoint, and since the caller's
    bool is_covered;                              // the pieces hide all of `kept`
    bool was_closed;                              // when the running checkpoint began
    // ---- on the holders ----
    enum { ENTRY_UNLOADED, ENTRY_RESTORING, ENTRY_LOADED } state;
    struct array_layout layout;
    uint64_t restored, version, trapped_step;
    struct {
        uint64_t digest;  // of a cut's operand
        bool is_current;
    } copies[ENTRY_COPIES];
    uint32_t copy_count;
    uint64_t copied;  // their memory on a holder
    uint64_t waste;   // bytes that another layout would have saved
    uint32_t moves;
    bool is_computed, must_be_plain;  // the former: a launch has written it
    bool needs_seal, needs_probe;     // the interval has written it; since the last probe
};

struct leader_code {
    struct mycel_code *code;         // NULL: the number is free
    bool is_known;                   // to the holders
    bool is_named_as_skipped;        // by audits
    uint32_t passes, cuts, numbers;  // the last: kernel_reach_numbers
    struct cut_choice choice;
    double alone_block_ns;  // on a single holder; 0: unknown
};

// Bytes that a holder will send as DATA.
struct leader_read {
    struct leader_read *next;
    struct array_operation *op;  // NULL: they are for the caller's checkpoint
    struct span_walk walk;
    uint64_t left, origin;
    uint8_t *to;  // gets the byte at `origin`; NULL: only their digest counts
};

// ---- leader.c ----
// False: the plan lacks the memory; another one is coming, or the leader lacks holders.
bool leader_has_plan(struct leader *l);
void leader_roll_back(struct leader *l);  // ends the epoch; the log runs again from the checkpoint
void leader_replan(struct leader *l);     // has a new epoch begin with the same plan
// Fails the running operation, and those behind it. If the caller has got that one, it fails the whole log.
void leader_fault(struct leader *l, enum queue_loss loss, int err, const char *why);
void leader_lose_arrays(struct leader *l);  // fails all that depends on pieces that no keeper has any more
bool leader_begin_epoch(struct leader *l);  // with the coming plan. False: one of its holders has gone
void leader_fail_audit(struct leader *l);   // fails the log with the audit's `failure`
bool leader_has_been_idle(const struct leader *l);
void leader_count_time(struct leader *l, uint64_t now_ns);

// ---- leader_posts.c ----
struct leader_post *leader_holder(struct leader *l, uint32_t place);
void leader_tell(struct leader *l, struct leader_post *post, struct array_letter letter);
void leader_tell_holders(struct leader *l, struct array_letter letter);
void leader_ping(struct leader *l, struct leader_post *post, struct slice bytes);
void leader_dismiss(struct leader *l, struct leader_post *post, const char *offence);
void leader_list_posts(struct leader *l);  // sends the roster, and the epoch to those that are new in it
void leader_unlist_posts(struct leader *l);
bool leader_is_backed_up(struct leader *l);  // a holder's stream is full

// ---- leader_operations.c ----
bool leader_send_next(struct leader *l);                             // false: it must wait
uint64_t leader_step(struct leader *l, struct array_operation *op);  // ends what was sent; returns the step
bool leader_drain(struct leader *l);                                 // true: the holders have done all that was sent
bool leader_serve_at_once(struct leader *l, struct array_operation *op);  // true: `pending` needed no holder
// Takes an untrusted DONE, FAULT, DATA, TOTALS or PROBED of a holder in the plan. False: it is invalid.
bool leader_take_result(struct leader *l, struct leader_post *post, const struct array_letter *letter);
void leader_ask_for_bytes(struct leader *l, const struct leader_entry *e, struct leader_read read,
                          struct kernel_range range, uint32_t *answers);
void leader_finish_operations(struct leader *l);
double leader_alone_ns(const struct leader *l, const struct array_operation *op);  // 0: unknown

// ---- leader_runs.c ----
bool leader_send_run(struct leader *l, struct array_operation *op);  // false: it must wait
void leader_unload(struct leader *l, struct leader_code *c);
void leader_forget_cuts(struct leader *l);
struct cut_terms leader_cut_terms(const struct leader *l);  // of the plan

// ---- leader_arrays.c ----
struct leader_entry *leader_entry(const struct leader *l, const struct mycel_array *a);  // NULL: none
void leader_add_entry(struct leader *l, struct mycel_array *a);                          // unless it has one
void leader_remove_entry(struct leader *l, struct leader_entry *e);
void leader_open_entry(struct leader *l, struct leader_entry *e, bool is_open);
struct kernel_span leader_part(const struct leader *l, const struct leader_entry *e, uint32_t place);
// Has the holders load the array, unless `is_replaced`. False: it must wait.
bool leader_load(struct leader *l, struct leader_entry *e, bool is_replaced);
void leader_unload_entries(struct leader *l);
// Sends `bytes`, which begin at `range.begin`, from `*done` on. False: the rest must wait.
bool leader_stream(struct leader *l, const struct leader_entry *e, struct kernel_range range, const uint8_t *bytes,
                   uint64_t *done);
void leader_await_readers(struct leader *l, const struct leader_entry *e);  // before it changes
void leader_note_write(struct leader *l, struct leader_entry *e, struct kernel_range range, uint64_t serial);
void leader_release_copies(struct leader *l, struct leader_entry *e);
void leader_release_all_copies(struct leader *l);
void leader_make_room(struct leader *l, uint64_t bytes);  // on each holder, for so many more
// Gives the array another layout, if that fits. False: it doesn't.
bool leader_move(struct leader *l, struct leader_entry *e, const struct array_layout *layout);

// ---- leader_checkpoints.c ----
bool leader_has_room(const struct leader *l);
bool leader_awaits_keepers(const struct leader *l);  // some are being asked, or listed
bool leader_is_log_full(const struct leader *l, uint32_t times);
double leader_checkpoint_ns(const struct leader *l);  // expected
bool leader_is_checkpoint_due(const struct leader *l);
enum leader_start { START_MADE, START_WAITS, START_IS_IMPOSSIBLE };
enum leader_start leader_begin_checkpoint(struct leader *l);
bool leader_end_checkpoint(struct leader *l);  // false: it isn't complete
void leader_abandon_checkpoint(struct leader *l);
void leader_return_to_base(struct leader *l);  // gives up the checkpoints on top of it
bool leader_must_move_base(struct leader *l);  // with audits: the next checkpoint can't lie on top of it
void leader_move_base(struct leader *l);       // to `saved`, and frees the log up to there
bool leader_keep_bytes(struct leader_entry *e, uint64_t offset, struct slice bytes);  // false: no memory
void leader_free_kept(struct leader_entry *e);

// ---- leader_pieces.c ----
// False: it has none that could take a piece.
bool leader_has_keeper(struct leader *l);
// Has each holder save its bytes in the range, and adds the pieces to the list.
void leader_save(struct leader *l, const struct leader_entry *e, struct kernel_range range, struct leader_piece **list);
bool leader_are_pieces_kept(const struct leader_piece *list);  // each has a copy
// False: one has no keeper that is present, and the leader lacks pieces; or the roster isn't confirmed.
bool leader_can_load(struct leader *l, const struct leader_piece *list);
void leader_load_pieces(struct leader *l, const struct leader_entry *e, const struct leader_piece *list);
void leader_drop_pieces(struct leader *l, struct leader_piece **list, struct kernel_range within);
// Drops the array's pieces within the range, but only hides those of the base.
void leader_hide_pieces(struct leader *l, struct leader_entry *e, struct kernel_range within);
void leader_restore_pieces(struct leader *l, struct leader_entry *e);  // leaves it only those of the base
void leader_note_keeper(struct leader *l, uint32_t rank, bool is_present);
// Takes an untrusted KEPT or LACKS. False: it is invalid.
bool leader_take_from_keeper(struct leader *l, uint32_t rank, const struct array_letter *letter);
void leader_strike_copy(struct leader *l, uint32_t rank, uint64_t blob);
void leader_stop_fetches(struct leader *l);
void leader_tend_pieces(struct leader *l);  // has missing copies made, and needless ones removed

// ---- leader_audits.c; without audits, the first five admit all and change nothing ----
void leader_begin_interval(struct leader *l);  // at each checkpoint, and at both ends of an epoch
bool leader_may_send(struct leader *l, const struct array_operation *op);  // false: it must wait
// For a launch, fill or copy that is about to be sent. `cut` NULL: there is one holder. False: it must wait.
bool leader_admit_work(struct leader *l, struct array_operation *op, const struct array_cut *cut);
void leader_note_sent(struct leader *l, struct array_operation *op);  // before its STEP
void leader_abandon_audit(struct leader *l);                          // before the log changes
void leader_note_result(struct leader *l, struct leader_entry *e);    // such work may have written it
// Adds to the digest of an operation's totals or bytes. `sender` NULL: they are of all holders.
void leader_note_value(struct leader *l, struct array_operation *op, const struct leader_post *sender, uint64_t digest);
uint64_t leader_value_key(const struct leader *l, const struct array_operation *op);                 // for that digest
bool leader_take_probe(struct leader *l, struct leader_post *p, const struct array_letter *letter);  // false: invalid
bool leader_have_one_result(const struct audit_run *a, const struct audit_run *b);
bool leader_repeats_shares(const struct leader *l);    // the present run has those of an audited one
bool leader_wants_last_audit(const struct leader *l);  // the interval is audited if the loop ends with it
bool leader_is_auditing(const struct leader *l);       // then only the next function sends operations
bool leader_advance_audit(struct leader *l);           // false: it must wait

// ---- leader_auditors.c; a `device` is an index among the audits' devices ----
bool leader_add_device(struct leader *l, struct leader_post *p);  // sets its `device`. False: no memory
bool leader_are_one_member(const struct leader *l, uint32_t device, uint32_t other);
void leader_tell_outcome(struct leader *l, uint32_t device, enum warm_audit outcome);
void leader_keep_holders(struct leader *l);  // those outside the plan, which their lenders would end as idle
bool leader_awaits_receipt(const struct leader *l);
bool leader_dismiss_outvoted(struct leader *l);  // false: one still owes its receipt
bool leader_have_same_shares(const struct spread_plan *a, const struct spread_plan *b);
// The devices of an earlier run, at the same places. False: one has no holder.
bool leader_plan_as(const struct leader *l, const struct audit_run *run, struct spread_plan *plan);
// Keeps the shares of the runs in `avoided`, which ends with NULL, and puts them on other members than these had: all
// shares, or only that of a place which isn't -1. If that is impossible, it takes other members with any shares.
bool leader_plan_auditors(struct leader *l, const struct audit_run *const *avoided, int only_place,
                          struct spread_plan *plan);

// ---- leader_disputes.c ----
void leader_open_dispute(struct leader *l);
// For its next run. False: the leader lacks a third member, or has given up the dispute.
bool leader_plan_trace(struct leader *l, struct spread_plan *plan);
void leader_begin_trace(struct leader *l);                        // in a new epoch
uint16_t leader_slot_of(const struct leader *l, uint32_t index);  // of the run's operation with that index
// Adds digests to a slot: `bytes` to the sum of all holders, and `work` to that of `p`, unless it is NULL.
void leader_trace(struct leader *l, uint32_t slot, const struct leader_post *p, struct audit_digests digests);
struct cut_terms leader_traced_terms(const struct leader *l);
void leader_end_trace(struct leader *l);
void leader_give_up_dispute(struct leader *l, const char *cause);
void leader_explain_change(const struct leader *l, const char *operation, char why[ARRAY_WHY_SIZE]);

#define WHOLE_RANGE ((struct kernel_range){0, UINT64_MAX})

#endif
