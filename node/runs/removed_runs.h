// Removal of jobs from this peer: of runs that the user removes, and of the jobs that the protocol calls spare
// (runs/peer_forget.c). The order survives a crash at any point: the job's credits are saved, its tombstone is made
// durable, the protocol forgets it, and its folder is deleted, at the latest at the next start. Loop's thread.
//
//   HOME/runs/forgotten   a journal of tombstones (runs/tombstones.h); when it is long, the whole set replaces it
//   HOME/runs/removed     ids that version 1.0 and earlier have removed, 32 bytes each; only read
#ifndef NODE_RUNS_REMOVED_RUNS_H
#define NODE_RUNS_REMOVED_RUNS_H

#include "node/runs/run_folders.h"

// Call it before runs are restored.
void removed_runs_open(struct run_folders *all);
// True: the run is removed; deletes files left after a crash.
bool removed_runs_restore(struct run_folders *all, const struct core_hash *run);
// Call it once a second: removes the spare jobs.
void removed_runs_second(struct run_folders *all);

// Removes a run that has ended, or was given up, from memory and disk, for good. For a run that was given up this also
// means that this peer never signs anything in it again, so that its members can't make a decision that depends on this
// peer. REFUSED: the run is active; IN_USE: its data is being read or written, try again soon; NOT_FOUND, NO_SPACE, IO:
// nothing was removed.
CORE_MUST_USE enum core_err removed_runs_add(struct run_folders *all, const struct core_hash *run);
// The same for a run whose chain never ends, once its driver knows that it is over.
CORE_MUST_USE enum core_err removed_runs_add_idle(struct run_folders *all, const struct core_hash *run);

#endif
