// The beginning and end of this peer's unit in a run of programs. The peer is the member; its program comes and goes.
//
//   the program                    the peer
//   attaches                       asks to enter the run
//   is slower than its share       hurries it at the round's planned end, so that it delivers the steps that it has
//   has no step by then            commits an empty update, once another member has committed steps
//   ends                           commits empty updates while others train, and so keeps its vote and the state. It
//                                  asks to leave once so many train that their quorum survives a loss
//   runs only on a newcomer        commits an empty update, since members change only with a round
//
// Programs compute in their own processes, so they take no turns with other runs (runs/run_scheduler.h).
//
// Invariants: 1. A unit with an announced commit is never requested again, since a program doesn't repeat its bits.
// 2. No round closes while no program is attached anywhere, beyond the one in progress and the next.
#ifndef RUNS_TRAIN_PROGRAM_PROGRAM_UNITS_H
#define RUNS_TRAIN_PROGRAM_PROGRAM_UNITS_H

#include "runs/train/run_parts.h"

// runs/train/trainer.h describes these.
bool run_lacks_program(const struct run *r);
bool run_program_leaves(const struct run *r);
uint64_t run_program_deadline_ms(const struct run *r, bool has_quorum);
void run_program_unit(struct run *r, struct round *round, uint64_t now_ms, struct outbox *out);

#endif
