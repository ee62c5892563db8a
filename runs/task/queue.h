// Job queue: a task whose parts its maker adds one by one. Each part is an entry: a single job with its own id, which
// users see as a task of one part. The entries share the queue's chain, offers and leases, so an entry that waits or
// has ended costs only its row in a table. Pure.
//
// In a mixed queue each entry has a whole description: program, folders, variables, needs and limits. In a queue of 1.3
// it has only its command and inputs, and takes the rest from the queue's description. New queues are mixed.
//
//   an entry   pending --ADD--> HELD --RELEASE--> OPEN --its result counts, TAKE--> TAKEN
//                        |       `-----------------`--CANCEL, CANCEL_MANY, or the last CRASH--> CANCELLED
//                        `--> OPEN, unless it comes after other tasks
//
//   messages   1. a member signs an order, as a statement. It stores an ADD, TAKE or cancel, and then broadcasts it
//              2. every peer keeps the order until a decision has applied it, and repeats it if that takes long
//              3. the voters put orders into a value, where they apply after its reports and leases
//              4. workers check the open entries (fits.c), and take them in their order (queue_slots.c)
//              5. once all entries have ended, the maker says TAKEN of the whole queue, which ends it as any task
//
//   ADD           u64 Unix ms | u64 repeat key | u16 size, the sealed values of its variables | its fields (task.h).
//                 The hash of this statement is the entry's id. Its place is 1 if somebody waits for the job
//   ADD of 1.3    u64 Unix ms | u64 first | u8 digits | hash inputs | u8 count, ids of earlier tasks | the command
//   CANCEL_MANY   u16 count | the first 7 bytes of so many ids | a bit for each part. Only in a mixed queue, as:
//   CRASH         hash of the entry | u32 number that identifies the attempt (crashes.c)
//   the others    hash of the entry
//
// Invariants
//   1. An entry's part is its position among the decided ADDs, so all peers agree on it. No id is added twice.
//   2. Only an OPEN entry's part runs, is leased, or gets a result. It starts on no peer that has heard of its cancel.
//   3. Only the maker adds, releases and takes. Any member that may cancel the queue may cancel its entries.
//   4. The maker adds nothing after it has said TAKEN. It can't know that after a restart, so it then adds nothing.
//   5. An entry's failures, losses and needs have no effect on where other entries may run.
#ifndef RUNS_TASK_QUEUE_H
#define RUNS_TASK_QUEUE_H

#include "runs/task/task_job.h"

enum {
    TASK_QUEUE_BACKLOG = 256,  // a peer's undecided orders, from which on it adds no entry
    TASK_ENTRY_KEY_SIZE = 7,   // the first bytes of an id; a whole backlog of them fits one CANCEL_MANY
    TASK_CHECKS_MOST = 256,    // entries of one TASK_WORK_CHECK
    TASK_CRASHES_LEAST = 4,    // no entry is cancelled before so many workers have crashed while they ran it
};
#define TASK_ENTRY_PENDING UINT32_MAX

// The numbers of statements (task_parts.h), for peer_say.
enum task_queue_order {
    TASK_ORDER_ADD = 32,
    TASK_ORDER_RELEASE,
    TASK_ORDER_TAKE,
    TASK_ORDER_CANCEL,
    TASK_ORDER_CANCEL_MANY,
    TASK_ORDER_CRASH,
};

// The part of an entry that isn't in its description. A queue of 1.3 has no room for it.
struct task_entry_extras {
    uint64_t repeat_key;         // equal for jobs whose commands may be the same
    struct slice sealed_values;  // node/task/variables.c
};

// Can such a task be an entry? It has one part, and runs no program of mycel's own.
bool task_queue_admits(const struct task_spec *job);
struct task_spec task_queue_spec(void);  // the description of a new queue, without date and voters
// Writes the body of an ADD for a mixed queue. A job that overflows STATEMENT_BODY can't be an entry.
void task_entry_write(struct writer *w, const struct task_spec *job, const struct task_entry_extras *extras);

// The body of a CANCEL_MANY. It begins zeroed.
struct task_cancel_set {
    uint16_t key_count;
    uint8_t keys[TASK_QUEUE_BACKLOG][TASK_ENTRY_KEY_SIZE];
    uint8_t bits[TASK_QUEUE_PARTS / 8];
    uint32_t bits_size;
};
// False: it has no room for another pending entry. The maker never has so many, but a member that lags behind it may.
bool task_cancel_set_add(struct task_cancel_set *set, uint32_t part, const struct core_hash *id);
void task_cancel_set_write(struct writer *w, const struct task_cancel_set *set);

// ---- a queue's state; `job` is of task_kind, and pointers are valid until the next event ----

struct task_queue_status {
    uint32_t entries;     // decided and pending ones
    uint32_t held;        // decided entries that wait for RELEASE
    uint32_t unfetched;   // entries that are neither taken nor cancelled
    uint32_t backlog;     // this peer's undecided orders
    uint32_t fits_heard;  // a number that grows whenever a worker accepts or refuses an entry
    uint32_t voters;
    bool is_growing;      // this peer may add an entry, once the backlog allows it
    bool can_decide;      // a quorum of its voters is present
    uint64_t changed_ms;  // time of the last decided order
};
bool task_queue_status(const struct job *job, struct task_queue_status *status);  // false: the task is no queue

struct task_entry {
    struct core_hash id;
    uint32_t part;  // or TASK_ENTRY_PENDING
    struct task_spec spec;
    struct task_entry_extras extras;
    struct task_status status;  // as of a task of one part; it points to `spec`
    bool has_ended;
    bool is_given_up;        // a CANCEL isn't decided yet
    bool is_released;        // .. or a RELEASE
    uint32_t fatal_crashes;  // the number of crashes that has cancelled it; 0: none has
    uint32_t ended_ago;      // number of entries that have ended after it
};

// COMPLETE and FAILED entries have a result that waits to be fetched.
enum task_entry_stage { TASK_STAGE_UNFINISHED, TASK_STAGE_COMPLETE, TASK_STAGE_FAILED, TASK_STAGE_GONE };

// Indexes count the decided entries by their parts, and then the pending ones. False, NULL: there are fewer.
bool task_entry_at(const struct job *job, uint32_t index, struct task_entry *entry);
const struct core_hash *task_entry_id(const struct job *job, uint32_t index);
bool task_entry_is_unfetched(const struct job *job, uint32_t index);
enum task_entry_stage task_entry_stage(const struct job *job, uint32_t index);
bool task_entry_may_be_held(const struct job *job, uint32_t index);  // it is HELD, or pending
bool task_entry_is_checked(const struct job *job, uint32_t index);   // TASK_WORK_CHECK asks about it
// The reason why the worker with this index (task_worker_at) can't run the entry; NULL: it has named none.
const char *task_entry_refusal(const struct job *job, uint32_t index, uint32_t worker);
bool task_queue_has_refusals(const struct job *job);  // false: no entry has one, or the task is no queue
// Has a worker said that it can run the entry? Workers say so only if its ADD has the place 1.
bool task_entry_is_accepted(const struct job *job, uint32_t index);
// These return an index; UINT32_MAX: there is none.
uint32_t task_entry_find(const struct job *job, const struct core_hash *id);
// The last unfetched entry below `end` that may have this program. With a `repeat_key` other than 0, an entry of a
// mixed queue must have that.
uint32_t task_entry_find_repeat(const struct job *job, struct slice program, uint64_t repeat_key, uint32_t end);

#endif
