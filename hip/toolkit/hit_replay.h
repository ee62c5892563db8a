// Replay of a recorder's hits (hip/user/formats/hit_program.h) on the host. It changes copies of the deferred arrays'
// pages, and writes back only what it has stored. So a list costs time by its hits, and not by its size. One thread.
//
// Invariant: a block is replayed wholly or not at all. The copies are then as one core leaves the arrays behind it.
#ifndef HIP_TOOLKIT_HIT_REPLAY_H
#define HIP_TOOLKIT_HIT_REPLAY_H

#include "hip/arrays/common/calls.h"
#include "hip/user/formats/hit_program.h"
#include "hip/toolkit/hit_table.h"

struct hit_replay;

// For the arguments of `call`, which must outlive it, as must `program`. NULL: no memory.
struct hit_replay *hit_replay_open(const struct hit_program *program, const struct mycel_call *call, uint32_t threads);
void hit_replay_close(struct hit_replay *r);  // takes NULL

// Replays all sorted records of one block, which are untrusted. `is_replayed` false: the block must run as the kernel
// itself. That is so if a guard or a poll would have gone otherwise there, if the order of its threads isn't known,
// or if it prints or faults. These two return an error of mycel.h.
CORE_MUST_USE int hit_replay_block(struct hit_replay *r, const struct hit_record *records, size_t count,
                                   bool *is_replayed);
CORE_MUST_USE int hit_replay_flush(struct hit_replay *r);  // queues the writes
void hit_replay_forget(struct hit_replay *r);              // its flushed copies, before a kernel changes the arrays

#endif
