// Job queue: a task whose parts its maker adds one by one. Each part is an entry: a single job with its own id, command
// and inputs, which users see as a task of one part. The entries share all else with the queue's description (task.h),
// and they share its chain, offers and leases. So an entry that waits or has ended costs only its row in a table. Pure.
//
//   an entry   pending --ADD--> HELD --RELEASE--> OPEN --its result counts, TAKE--> TAKEN
//                        |       `-----------------`--CANCEL--> CANCELLED
//                        `--> OPEN, unless it comes after other tasks
//
//   messages   1. a member signs an order, as a statement. It stores an ADD or CANCEL, and then broadcasts it
//              2. every peer keeps the order until a decision has applied it, and repeats it if that takes long
//              3. the voters put orders into a value, where they apply after its reports and leases
//              4. once all entries have ended, the maker says TAKEN of the whole queue, which ends it as any task
//
//   ADD        u64 Unix ms | u64 first | u8 digits | hash inputs | u8 count, ids of earlier tasks | the command.
//              The hash of this statement is the entry's id. Its place is 1 if a caller waits for the job
//   the others hash of the entry
//
// Invariants
//   1. An entry's part is its position among the decided ADDs, so all peers agree on it. No id is added twice.
//   2. Only an OPEN entry's part runs, is leased, or gets a result.
//   3. Only the maker adds, releases and takes. Any member that may cancel the queue may cancel an entry.
//   4. The maker adds nothing after it has said TAKEN. It can't know that after a restart, so it then adds nothing.
#ifndef JOBS_TASK_QUEUE_H
#define JOBS_TASK_QUEUE_H

#include "jobs/task/task_job.h"

enum {
    TASK_QUEUE_PARTS = 4096,   // entries that a new queue has room for
    TASK_QUEUE_BACKLOG = 256,  // a peer's undecided orders, from which on it adds no entry
};
#define TASK_ENTRY_PENDING UINT32_MAX

// The numbers of statements (task_parts.h), for peer_say.
enum task_queue_order { TASK_ORDER_ADD = 32, TASK_ORDER_RELEASE, TASK_ORDER_TAKE, TASK_ORDER_CANCEL };

// Can such a task be an entry? It has one part, and its command fits a statement.
bool task_queue_admits(const struct task_spec *job);
// The description of a queue for the job and its like, without date and voters. It points into `job`.
struct task_spec task_queue_spec(const struct task_spec *job);
// Do both have the same queue? Either may be a job or a queue.
bool task_queue_is_shared(const struct task_spec *a, const struct task_spec *b);
void task_entry_write(struct writer *w, const struct task_spec *job);  // the body of an ADD

// ---- a queue's state; `job` is of task_kind, and pointers are valid until the next event ----

struct task_queue_status {
    uint32_t entries;     // decided and pending ones
    uint32_t held;        // entries that wait for RELEASE
    uint32_t unfetched;   // entries that are neither taken nor cancelled
    uint32_t backlog;     // this peer's undecided orders
    bool is_growing;      // this peer may add an entry, once the backlog allows it
    uint64_t changed_ms;  // time of the last decided order
};
bool task_queue_status(const struct job *job, struct task_queue_status *status);  // false: the task is no queue

struct task_entry {
    struct core_hash id;
    uint32_t part;  // or TASK_ENTRY_PENDING
    struct task_spec spec;
    struct task_status status;  // as of a task of one part; it points to `spec`
    bool has_ended;
    bool is_given_up;    // a CANCEL isn't decided yet
    bool is_released;    // .. or a RELEASE
    uint32_t ended_ago;  // number of entries that have ended after it
};

// Indexes count the decided entries by their parts, and then the pending ones. False, NULL: there are fewer.
bool task_entry_at(const struct job *job, uint32_t index, struct task_entry *entry);
const struct core_hash *task_entry_id(const struct job *job, uint32_t index);
bool task_entry_is_unfetched(const struct job *job, uint32_t index);
bool task_entry_is_held(const struct job *job, uint32_t index);
// These return an index; UINT32_MAX: there is none.
uint32_t task_entry_find(const struct job *job, const struct core_hash *id);
// The last unfetched entry below `end` that may have this program.
uint32_t task_entry_find_program(const struct job *job, struct slice program, uint32_t end);

#endif
