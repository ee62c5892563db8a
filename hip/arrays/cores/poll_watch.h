// Deadlock detector for a launch whose threads wait (waiting_blocks.h). All streams are one queue, so a copy that
// should release a kernel waits behind it. Every 2 s, the image reports its polls for a *window* of rounds.
//
// A launch is *stuck* if its loops are steady (hip/user/analysis/steady_loops.h), no polled word has changed in the
// window, and the host reaches none of them. No time decides that, so a long kernel is never stuck.
//
//   stuck, and a queued operation writes a polled word   the launch fails. A member assumes such an operation
//   stuck, and none does                                 a warning after 10 s: the program may exit without it
//   not known to be stuck                                the same warning, if it looks so
#ifndef HIP_ARRAYS_CORES_POLL_WATCH_H
#define HIP_ARRAYS_CORES_POLL_WATCH_H

#include "hip/arrays/cores/engine.h"

enum { POLL_WATCH_WORDS = 1 << 16 };

struct poll_watch {
    const struct array_operation *op;
    const struct array_engine_hooks *hooks;
    uint64_t began_ns, next_window_ns;
    uint32_t rounds_left;  // of the window; 0: none is open
    bool has_warned, is_deadlocked;
    struct poll_window {
        bool has_changed;  // a polled word has, or the table is full
        bool has_progressed, has_fence;
        uint32_t count;
        struct polled_word {
            const uint8_t *at;
            uint32_t value;
            uint8_t size;
            bool has_changed;
        } words[POLL_WATCH_WORDS];
    } window;
};

// These two run within a job. The second is for rounds after all blocks have begun, and leaves the job at a deadlock.
void poll_watch_begin(struct poll_watch *w, const struct array_operation *op, const struct array_engine_hooks *hooks);
void poll_watch_end_round(struct poll_watch *w, bool has_progressed, bool is_steady);
void poll_watch_end(struct poll_watch *w);  // after the job, on its thread

#endif
