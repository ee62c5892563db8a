// This peer's job queues (runs/task/queue.h): the choice of a queue for a single job, orders, and the end of a queue
// that is no longer needed. Loop's thread.
#ifndef NODE_TASK_QUEUES_H
#define NODE_TASK_QUEUES_H

#include "node/task/task_ref.h"

struct task_draft;
struct tasks;

// Does the job go into a queue? Every single job does that fits a statement.
bool queues_want(const struct task_draft *d);
// Adds the job to a queue, which it starts if necessary. WOULD_BLOCK: the deciders are behind, so try again later;
// errors of peer_run_start and peer_say.
CORE_MUST_USE enum core_err queues_add(struct tasks *all, struct task_draft *d, struct core_hash *id);
// In a stream of submissions, only the first job with certain needs waits for the workers' answer. True: a recent job
// needed as much, in the same or neighbouring folders, and got no warning.
bool queues_know_fit(const struct tasks *all, const struct task_spec *job);
void queues_note_fit(struct tasks *all, const struct task_spec *job);
// Gives an order to a queue. Without room or disk space it is lost, so repeat it.
void queues_order(struct tasks *all, const struct core_hash *queue, enum task_queue_order order, struct slice body);
// Gives a command to a task, or the equal order to an entry. References are invalid afterwards.
void task_ref_command(struct tasks *all, const struct task_ref *ref, enum run_command_kind kind);
void task_ref_take(struct tasks *all, const struct task_ref *ref);     // the same for: its maker has all results
void task_ref_discard(struct tasks *all, const struct task_ref *ref);  // .. and for TASK_DISCARDS
// Ends the queues whose entries have all ended a while ago. Call it each second.
void queues_close_spent(struct tasks *all);

#endif
