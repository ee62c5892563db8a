// Leave notices: members confirm that they know which members are about to stop (RUN_STATEMENT_LEAVERS). A peer waits
// for that before it stops or sleeps, so that no member hands it a vote that would be lost with it (voters.h).
//
//   statement's place: the height at which its author confirms;  body: for each leaving member, u8 slot | u64 place
//   of its notice
#ifndef RUNS_TRAIN_LEAVE_NOTICE_H
#define RUNS_TRAIN_LEAVE_NOTICE_H

#include "runs/train/run_parts.h"

// This peer has announced at `place` that it leaves, or that it stays.
void leave_notice_said(struct run *r, bool goes, uint64_t place);
// Confirms notices heard since the last call.
void leave_notice_confirm(struct run *r, struct outbox *out);
void leave_notice_heard(struct run *r, const struct statement *statement);
// The member has confirmed this peer's notice, or needn't. If it leaves itself, its own notice was heard first.
bool leave_notice_known_by(const struct run *r, const struct core_id *id);
// A present member hasn't confirmed this peer's notice yet, or did so at a later height than this peer has reached.
bool leave_notice_open(const struct run *r);

#endif
