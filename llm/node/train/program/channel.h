// The channel over which a user's program does a run's WORK_TRAIN. It is a session of the control socket that goes on
// in lines of JSON, beside shared memory (exchange.h). python/mycel/_scripts/_training.py is its other end.
//
//   program                                peer
//                                      <-- the run, as program_find has it, with the memory's descriptor
//   BETWEEN --{"next": true}--> ASKING
//                                      <-- {"waiting": ..}, at times
//                                      <-- {"revision": ..}, before the first unit of each (script_revision.h)
//   TRAINING                           <-- {"unit": ..}: the memory has the round's state and the unit's rows
//           --{"taken": N}-->              after each step
//                                      <-- {"hurry": true}, at most once
//   BETWEEN --{"steps": N, "loss": X}-->   the memory has the change and the buffers
//   ASKING                             <-- {"state": "done", "params_hash": .., "exit": 0}: the memory has the result
//
// {"curves": ..} (node/overview/curves.h) is allowed at any time, if the run came with `takes_curves`.
// "next" is allowed at any time, and drops the program's unit. The run's unit stays open meanwhile, also without any
// program, until it is delivered, replaced, or hurried with `may_be_empty` (runs/train/program/program_units.h).
//
// Invariants
//   1. A run has at most one channel on a peer. One that a user has started displaces one that the peer has.
//   2. A change counts only for the unit whose state and rows the program was given, and only once.
//   3. At most one job of a run uses the memory, and the peer writes it only while the program is ASKING.
//   4. The program may be hostile. Its lines and memory reach nothing but this peer's update and its curves.
// Loop's thread.
#ifndef LLM_NODE_TRAIN_PROGRAM_CHANNEL_H
#define LLM_NODE_TRAIN_PROGRAM_CHANNEL_H

#include "llm/node/models/runs.h"
#include "node/parts.h"

struct session;

// The request has `run`, and `launched` if the peer has started the program.
void verb_program_channel(struct work_parts *p, struct session *s);
// Takes a WORK_TRAIN or WORK_HURRY.
void program_channel_work(struct work_parts *p, struct local_run *run, uint32_t kind, const void *work);
void program_channels_second(struct work_parts *p);

#endif
