// References to tasks as users see them: a task with a chain of its own, or an entry of a queue (runs/task/queue.h).
// A reference is valid until the protocol's next event, and points into itself, so don't copy one. Loop's thread.
#ifndef NODE_TASK_TASK_REF_H
#define NODE_TASK_TASK_REF_H

#include "runs/task/queue.h"
#include "runs/task/verdicts.h"

struct peer;

struct task_ref {
    const struct job *job;  // for an entry, its queue
    bool is_entry;
    struct task_entry it;  // for a whole task, `part` is 0. A whole queue has as many parts as entries
};

void task_ref_of_job(const struct job *job, struct task_ref *ref);
bool task_ref_of_entry(const struct job *queue, uint32_t index, struct task_ref *ref);  // false: there are fewer
bool task_ref_find(const struct peer *peer, const struct core_hash *id, struct task_ref *ref);
// The number of results that this peer keeps of a cancelled task.
uint32_t task_ref_kept_parts(const struct task_ref *ref);
// As task_part_result, by the part's number in the referenced task.
bool task_ref_result(const struct task_ref *ref, uint32_t part, struct task_part_result *result);
// As task_part_verdict, likewise. Each copy has that number.
bool task_ref_verdict(const struct task_ref *ref, uint32_t part, struct task_verdict *verdict);

// As task_worker_at. A worker that refuses an entry has no slots for it.
bool task_ref_worker_at(const struct task_ref *ref, uint32_t index, struct task_worker_status *worker);

// Calls `each` for the maker's unfetched tasks that may have this program, the oldest first, until it returns false. Of
// a queue it takes the two latest entries that task_entry_find_repeat finds, so that thousands of equal commands cost
// no more than two.
void task_refs_with_program(const struct peer *peer, const struct core_id *maker, struct slice program,
                            uint64_t repeat_key, bool (*each)(void *context, const struct task_ref *ref),
                            void *context);

#endif
