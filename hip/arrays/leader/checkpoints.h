// The checkpoints of a leader (leader.h). A checkpoint is a position in the holders' instructions, so they needn't be
// idle for it. It has the ranges that were written since the last one.
//
// The caller's lies in this process's memory, while the arrays take only a part of that; it is the usual one with a
// single holder. The keepers' lies on top of it, in pieces (pieces.h). While the caller has room, its checkpoint is the
// base of the log, so that the loop outlives all members. With audits, the base is the last audited state.
//
//   NOTHING -begin-> AT_CALLER or AT_KEEPERS -end, or the end of the epoch-> NOTHING
//
// A checkpoint goes first to the holder's own peer. A snapshot in the holder's memory would halve the arrays that fit.
//
// Invariant: a checkpoint with one copy of a piece is announced. It doesn't replace a base that would outlive a member,
// unless the log is full.
#ifndef HIP_ARRAYS_LEADER_CHECKPOINTS_H
#define HIP_ARRAYS_LEADER_CHECKPOINTS_H

#include "hip/arrays/leader/directory.h"

struct leader_checkpoints *leader_checkpoints_new(void);  // NULL: no memory

bool leader_is_saving(const struct leader *l);
// An epoch may begin with the operation: at the base, the last checkpoint, or the one that is being made.
bool leader_follows_checkpoint(const struct leader *l, const struct array_operation *op);
bool leader_lacks_base(const struct leader *l);         // the log can't run from the base without keepers
bool leader_has_losses(const struct leader *l);         // since the last checkpoint
uint64_t leader_kept_position(const struct leader *l);  // of the last operation in the caller's checkpoint
uint64_t leader_unsaved_ns(const struct leader *l);     // of work since the last checkpoint
uint64_t leader_unkept_ns(const struct leader *l);      // .. and since the caller's

// ---- events ----
void leader_age_checkpoints(struct leader *l, uint64_t ns);  // operations were in flight for so long
void leader_note_loss(struct leader *l);
void leader_note_kept_write(struct leader *l, const struct array_operation *op);  // whose bytes only keepers have
void leader_note_saving_speed(struct leader *l, double ns_per_byte);
void leader_request_checkpoint(struct leader *l);        // in front of the next operation
void leader_seek_keepers(struct leader *l, bool seeks);  // false: the plan's members were asked

// ---- when, and where ----
bool leader_needs_keepers(const struct leader *l);  // for the plan's checkpoints
bool leader_seeks_keepers(const struct leader *l);  // .. and hasn't asked for them yet
bool leader_has_room(const struct leader *l);
bool leader_awaits_keepers(const struct leader *l);  // some are being asked, or listed
bool leader_is_log_full(const struct leader *l, uint32_t times);
double leader_checkpoint_ns(const struct leader *l);  // expected
bool leader_is_checkpoint_due(const struct leader *l);

// ---- beginning and ending ----
enum leader_start { START_MADE, START_WAITS, START_IS_IMPOSSIBLE };
enum leader_start leader_begin_checkpoint(struct leader *l);
bool leader_end_checkpoint(struct leader *l);      // false: it isn't complete, or has no bytes
void leader_rewind_checkpoints(struct leader *l);  // at the end of an epoch
void leader_restore_base(struct leader *l);        // gives up the checkpoints on top of it
bool leader_must_move_base(struct leader *l);      // with audits: the next checkpoint can't lie on top of it
void leader_move_base(struct leader *l);           // to `saved`, and frees the log up to there
bool leader_keep_bytes(struct leader_entry *e, uint64_t offset, struct slice bytes);  // false: no memory
void leader_free_kept(struct leader_entry *e);

#endif
