// Scheduler for a peer's lent slots (docs/lending.md). The owner's own parts come first. Other members share the slots'
// time: the next slot goes to the one that has recently used least of it, and the time of a member that gave more to
// others than it took counts less. Of one member's parts, that of the highest priority goes first, then the oldest.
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
    SLOT_SCHEDULER_FADE_MS = 600000,  // used time fades to 1/e in so long
    SLOT_SCHEDULER_USERS = 128,       // members whose use is known; a new one replaces the least
    SLOT_SCHEDULER_OTHERS = 20,       // others' part of the slots' time while the owner needs all of them: 1 of so many
    SLOT_SCHEDULER_TAKES_MS = 60000,  // .. and the assumed duration of a part before one has ended
    SLOT_SCHEDULER_COUNT_MS = 300000,  // maximum age of the credits used
};

struct slot_user {
    struct core_id id;
    uint32_t slots;  // that it holds
    double used_ms;  // slots times their time, faded, ..
    uint64_t at_ms;  // .. until then
};

struct slot_scheduler {
    struct slot_user users[SLOT_SCHEDULER_USERS];
    uint32_t user_count;
    struct credits credits;  // from the last count; empty before that
    uint64_t counted_ms;     // 0: never
    bool counting;
    uint32_t own, others;  // running parts: the owner's, and others'
    uint64_t took_ms;      // duration of others' last part; 0: none has ended
    uint64_t owner_ms;     // until then the owner's parts go first
};

struct slot_scheduler_part {
    struct core_id owner;  // creator of its task
    uint64_t since_ms;     // since when it waits for a slot
    bool own;              // this peer's owner created the task
    uint32_t priority;
    uint64_t created_ms;  // of a queue's entry, which goes before later entries; else 0
};

// Which of `count` parts, at least one, gets the slot? Pure, like the functions below.
uint32_t slot_scheduler_next(const struct slot_scheduler *t, const struct slot_scheduler_part *parts, uint32_t count,
                             uint64_t now_ms);
// A part waits for one of `places` slots, at least one; a part begins; a part has ended.
void slot_scheduler_wait(struct slot_scheduler *t, bool own, uint32_t places, uint64_t now_ms);
void slot_scheduler_begin(struct slot_scheduler *t, bool own);
void slot_scheduler_end(struct slot_scheduler *t, bool own, uint32_t places, uint64_t took_ms, uint64_t now_ms);
// The member's parts hold so many more slots from now on, or fewer.
void slot_scheduler_hold(struct slot_scheduler *t, const struct core_id *member, int32_t slots, uint64_t now_ms);
// Call it when members compete for this peer's slots: counts their credits on `worker` if the last count is too old.
void slot_scheduler_count(struct slot_scheduler *t, const struct run_folders *runs, struct worker *worker);
void slot_scheduler_close(struct slot_scheduler *t);

#endif
