// Scheduler for a peer's lent slots (docs/credits.md). The owner's own parts come first; then the task of the member
// that gave most to others, compared with what it took; and at times the part that has waited longest, so that no task
// waits forever.
//
// While the owner's own parts wait, others' parts get one slot at a time, and a twentieth of all slots' time. To keep
// that limit, the owner's parts go first when they arrive, and after each part of others', for as long as the limit
// requires if the next part takes as long as others' last ones.
#ifndef NODE_TASK_SLOT_SCHEDULER_H
#define NODE_TASK_SLOT_SCHEDULER_H

#include "node/compute/worker.h"
#include "node/runs/credits.h"

struct run_folders;

enum {
    SLOT_SCHEDULER_OLDEST = 4,        // one in so many slots goes to the part that has waited longest
    SLOT_SCHEDULER_OTHERS = 20,       // others' part of the slots' time while the owner needs all of them: 1 of so many
    SLOT_SCHEDULER_TAKES_MS = 60000,  // .. and the assumed duration of a part before one has ended
    SLOT_SCHEDULER_COUNT_MS = 300000,  // maximum age of the credits used
};

struct slot_scheduler {
    struct credits credits;  // from the last count; empty before that
    uint64_t counted_ms;     // 0: never
    bool counting;
    uint32_t given;        // number of slots assigned since the peer's start
    uint32_t own, others;  // running parts: the owner's, and others'
    uint64_t took_ms;      // duration of others' last part; 0: none has ended
    uint64_t owner_ms;     // until then the owner's parts go first
};

struct slot_scheduler_part {
    struct core_id owner;  // creator of its task
    uint64_t since_ms;     // since when it waits for a slot
    bool own;              // this peer's owner created the task
};

// Which of `count` parts, at least one, gets the slot? Pure, like the functions below.
uint32_t slot_scheduler_next(const struct slot_scheduler *t, const struct slot_scheduler_part *parts, uint32_t count,
                             uint64_t now_ms);
// A part waits for one of `places` slots, at least one; a part begins; a part has ended.
void slot_scheduler_wait(struct slot_scheduler *t, bool own, uint32_t places, uint64_t now_ms);
void slot_scheduler_begin(struct slot_scheduler *t, bool own);
void slot_scheduler_end(struct slot_scheduler *t, bool own, uint32_t places, uint64_t took_ms, uint64_t now_ms);
// Call it when members compete for this peer's slots: counts their credits on `worker` if the last count is too old.
void slot_scheduler_count(struct slot_scheduler *t, const struct run_folders *runs, struct worker *worker);
void slot_scheduler_close(struct slot_scheduler *t);

#endif
