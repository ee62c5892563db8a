// This peer's job queues (jobs/task/queue.h): the choice of a queue for a single job, orders, and the end of a queue
// that is no longer needed. Loop's thread.
#ifndef NODE_TASK_QUEUES_H
#define NODE_TASK_QUEUES_H

#include "node/task/task_ref.h"

struct tasks;

// A job goes into a queue once its maker has so many unfetched tasks that would share it. Until then a task of its own
// begins sooner.
enum { QUEUES_FROM_TASKS = 4 };

// Is it worth a queue? All members must be able to read one.
bool queues_want(const struct tasks *all, const struct task_spec *job);
// Adds the job to a queue, which it starts if necessary. `is_awaited`: a caller waits for it. WOULD_BLOCK: the deciders
// are behind, so try again later; errors of peer_run_start and peer_say.
CORE_MUST_USE enum core_err queues_add(struct tasks *all, struct task_spec *job, bool is_awaited, struct core_hash *id);
// Gives a command to a task, or the equal order to an entry. References are invalid afterwards.
void task_ref_command(struct tasks *all, const struct task_ref *ref, enum run_command_kind kind);
void task_ref_take(struct tasks *all, const struct task_ref *ref);  // the same for: its maker has all results
// Ends the queues whose entries have all ended a while ago. Call it each second, unless a task waits for another.
void queues_close_spent(struct tasks *all);

#endif
