// The audits of a loop: a part of its leader (leader.h). An *interval* is the operations between two
// checkpoints, and a *run* one execution of them. An audit runs an interval again from its checkpoint, with each share
// on another member, and compares digests (digest.h). A *probe* is a digest of the arrays that were written since the
// last probe, and the *seal* is one of all that the interval has written.
//
//   OPEN       operations are sent
//   CLOSING    a checkpoint is due, or a value must be audited. The holders finish, and give the seal
//   REPEATING  another run: first the repetition. If that differs, the three traced runs of a dispute follow
//   CLOSED     the interval has passed, or isn't audited. Its checkpoint begins
//
//   OPEN -> CLOSING -> CLOSED -> OPEN
//                   -> REPEATING -> CLOSED   the repetition agrees
//                                -> OPEN     a verdict, or none; the loop goes back to its base
//   The end of an epoch takes CLOSING and CLOSED to OPEN. In REPEATING the run begins anew.
//
// A dispute bisects the difference. The holders of the original run and those of the repetition run the interval with
// probes, which lie closer in each round, until one operation has equal inputs and different results. A third run has
// a third member on the share that differs, and two members outvote one.
//
// The *base* is the state in front of the leader's log. With audits it is the last audited state: later checkpoints lie
// on top of it at the keepers, and don't shorten the log.
//
// An audit repeats all shares of an interval, and not one. A single share would need every halo that it got, also in
// the intervals that aren't chosen, and traps make these depend on timing. All shares need only the checkpoint and the
// log, as after a loss, and cost the same for each share. The price is that the loop waits.
//
// Invariants
//   1. The caller's secret chooses an interval only after all holders have given its seal.
//   2. Until a device has passed an audit in this loop, no value that depends on its work reaches the caller, and no
//      checkpoint contains that work. Launches without fixed bits are exempt: no run repeats them.
//   3. In a repetition, no share is on the member that had it. Only two members that agree outvote a device.
//   4. A run that is compared with another one has the same operations, from the same checkpoint.
//   5. If a value that the caller has got comes out differently, it gets no further one until an audit has decided.
//   6. After a verdict, the arrays contain none of the member's work since its last audit, or the loop fails.
//   7. The outvoted member's peer has the verdict before the loop goes on, or fails.
//   8. If a member takes part in both runs, each place has the same blocks of a launch with totals in both, and the
//      places' subtotals are compared. A device that always adds 1 too much would otherwise spoil both totals alike.
#ifndef HIP_ARRAYS_LEADER_AUDITS_H
#define HIP_ARRAYS_LEADER_AUDITS_H

#include "hip/arrays/leader/directory.h"
#include "hip/arrays/leader/launches.h"

// The facts about the present interval on which its checkpoint depends. Without audits all are zero.
struct leader_interval {
    bool is_open;
    bool is_unaudited;       // it, or a checkpoint on top of the base, has work that no audit has covered
    bool has_new_work;       // of a device that hasn't passed an audit of such work
    bool has_first_launch;   // .. and it has a launch
    bool has_changed_value;  // one that the caller has got has come out differently
    uint64_t sealed_bytes;
};

struct leader_audit *leader_audit_new(void);  // NULL: no memory
void leader_audit_clear(struct leader *l);

struct leader_interval leader_interval(const struct leader *l);
bool leader_is_sealing(const struct leader *l);  // the interval is closing, and no value waits for that
bool leader_is_repeating(const struct leader *l);
bool leader_has_dispute(const struct leader *l);
bool leader_has_failed_audit(const struct leader *l);                              // the loop is about to fail
bool leader_holds_back(const struct leader *l, const struct array_operation *op);  // its value, until an audit
uint64_t leader_probe_count(const struct leader *l);
uint32_t leader_auditors_needed(const struct leader *l);

// ---- members ----
bool leader_has_outvoted(const struct leader *l, const uint8_t id[32]);  // then don't ask it for holders
// Goes through the devices that were outvoted, from `*index` 0 on. NULL: there is no more.
const struct leader_member *leader_next_outvoted(const struct leader *l, uint32_t *index);
void leader_screen_member(struct leader *l, const uint8_t id[32]);  // that joins
// No third member will come. `cause` ends the sentence with which the loop fails.
void leader_fail_dispute(struct leader *l, const char *cause);

// ---- the course of an interval; without audits, the first five admit all and change nothing ----
void leader_begin_interval(struct leader *l);  // at each checkpoint, and at both ends of an epoch
bool leader_may_send(struct leader *l, const struct array_operation *op);  // false: it must wait
// For a launch, fill or copy that is about to be sent. `partition` NULL: there is one holder. False: it must wait.
bool leader_admit_work(struct leader *l, struct array_operation *op, const struct array_partition *partition);
void leader_note_sent(struct leader *l, struct array_operation *op);  // before its STEP
void leader_abandon_audit(struct leader *l);                          // before the log changes
void leader_note_result(struct leader *l, struct leader_entry *e);    // such work may have written it
// Adds to the digest of an operation's totals or bytes. `sender` NULL: they are of all holders.
void leader_note_value(struct leader *l, struct array_operation *op, const struct leader_rank *sender, uint64_t digest);
uint64_t leader_value_key(const struct leader *l, const struct array_operation *op);  // for that digest
bool leader_take_probe(struct leader *l, struct leader_rank *p, const struct array_message *message);  // false: invalid
bool leader_repeats_shares(const struct leader *l);               // the present run has those of an audited one
bool leader_wants_last_audit(const struct leader *l);             // the interval is audited if the loop ends with it
bool leader_is_auditing(const struct leader *l);                  // then only the next function sends operations
bool leader_advance_audit(struct leader *l);                      // false: it must wait
bool leader_add_device(struct leader *l, struct leader_rank *p);  // sets its `device`. False: no memory
struct partition_terms leader_traced_terms(const struct leader *l);
void leader_explain_change(const struct leader *l, const char *operation, char why[ARRAY_WHY_SIZE]);
// The operation's value isn't the one that the caller has got. False: no audit can tell which of the two is right.
bool leader_audit_change(struct leader *l, const char name[2 * KERNEL_NAME_SIZE]);
void leader_close_interval(struct leader *l);       // it then begins its checkpoint
void leader_bury_unaudited_work(struct leader *l);  // the last checkpoint becomes the base

#endif
