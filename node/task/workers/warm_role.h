// The role of a channel (warm.h): a table of everything in which the kinds of channels differ. The words of an order
// choose the role, at both ends alike. The roles of jobs come from node/job, through struct job_hooks (tasks.h).
//
//   the lender   open -> [admit -> adopt -> its first turn -> prepare -> its process -> started] -> kill -> release
//   the asker    asker_opened -> hear, for WAITS and STARTED -> asker_ended
//
// The steps in brackets are those of warm_lender_open_worker. A channel may end after any step.
//
// Invariant: `kill` or `asker_ended` comes once, inside warm_channel_end, when the channel is ENDING and has its cause.
// So two channels may end each other there. Loop's thread.
#ifndef NODE_TASK_WORKERS_WARM_ROLE_H
#define NODE_TASK_WORKERS_WARM_ROLE_H

#include "core/message.h"

struct session;
struct tasks;
struct warm_channel;
struct warm_order;

struct warm_role {
    bool (*is_for)(struct slice program);  // the untrusted words of an order; NULL: no words choose it
    size_t size;                           // of the channel's `own`, which starts zeroed
    uint32_t window;                       // in bytes; 0: WARM_WINDOW
    bool takes_calls;     // Its worker answers calls, in turns. They count in the list of work (warm_calls.h).
    bool is_of_loop;      // It gets a loop's roster and notes, and has routes (warm_routes.h).
    bool holds_arrays;    // Its worker is a holder (warm_holder.c).
    bool runs_ranks;      // A job's claim holds its worker's `gpus`, and has decided that it may run beside other jobs.
    bool is_lossy;        // It has lossy routes, and its last frames are dropped when it ends.
    bool sits_out_drops;  // It outlasts the stall of a pinned link (mesh/links.h).

    // ---- the lender's end. `why` has TASK_WHY_SIZE bytes ----
    // Returns the new channel, which has told its state. NULL: `why` it is refused.
    struct warm_channel *(*open)(struct tasks *all, const struct warm_role *role, struct warm_order *order,
                                 const struct message_worker_open *sent, char *why);
    void (*kill)(struct warm_channel *c);
    // ---- each of the others may be NULL ----
    // Turns a member's order into this peer's, whose words may lie in `words`. A text in `why` refuses it.
    void (*admit)(struct tasks *all, struct warm_order *order, struct writer *words, char *why);
    // The worker exists, and is WAITING. `asked` has the words as the member has sent them.
    void (*adopt)(struct warm_channel *c, const struct warm_order *order, struct slice asked);
    bool (*prepare)(struct warm_channel *c);  // Its folder and limits are set. False refuses it.
    void (*started)(struct warm_channel *c);  // The asker has been told so.
    const char *(*say)(const struct warm_channel *c, bool has_started);  // the text of WAITS or STARTED
    void (*release)(struct warm_channel *c);                             // at both ends, before the channel is freed

    // ---- the asker's end ----
    void (*asker_opened)(const struct warm_channel *c, const struct session *s);
    // Takes the untrusted text of WAITS or STARTED. Returns the text of the program's notice, and may change its value.
    const char *(*hear)(struct warm_channel *c, const char *text, uint32_t *value);
    void (*asker_ended)(const struct warm_channel *c);
};

extern const struct warm_role warm_program_role, warm_holder_role, warm_keeper_role;

const struct warm_role *warm_role_of(const struct tasks *all, struct slice program);  // in warm_program.c

// Are the words just these, which a literal separates by zero bytes?
#define WARM_HAS_WORDS(program, words) \
    ((program).size == sizeof(words) && memcmp((program).data, words, sizeof(words)) == 0)

#endif
