// Replay of a recorded kernel on this machine's cores. Its source is compiled and run in sandboxes (replay_sandbox.h),
// by the launcher that a peer uses. Those return buffers and never see a hash: each part's value is made and compared
// here. One thread.
//
//   a slot   free -> runs one call for its range of parts -> the answered parts are compared -> runs the rest, or free
#ifndef TOOLS_RECORD_KERNEL_REPLAY_H
#define TOOLS_RECORD_KERNEL_REPLAY_H

#include "tools/record/replay_sandbox.h"

struct kernel_replay {
    // ---- given ----
    const struct kernel_contents *contents;
    uint32_t first, count;  // parts
    bool is_whole;          // those are all, and their results must have the recorded hash
    uint64_t seconds;       // time limit for a part
    // ---- found ----
    bool has_wrong_part;  // the first that was seen to differ from its signed result
    uint32_t wrong_part;
    struct core_hash computed;  // the hash of its value
    struct core_hash results;   // of a whole replay; else zero
    char *totals;               // of a whole replay, as text; the caller frees it
    char why[REPLAY_WHY_SIZE];  // of any other error
};

// VERIFY_FAILED: the source doesn't give what the record says. Other errors are no verdict: REFUSED without a sandbox,
// TIMED_OUT, INTERRUPTED, and those of replay_sandbox_compile.
CORE_MUST_USE enum core_err kernel_replay_run(const struct call *call, struct kernel_replay *r);

#endif
