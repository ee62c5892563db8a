// Members whose slots all run other work. Such a member gives a step's shards back once, as STEPS_BUSY, after about as
// long as they would take to move. So a step waits at most twice as long as it must.
#include "node/steps/stepping.h"
#include "node/task/tasks.h"

enum { LEAST_MS = 2000, MOVED_BYTES_PER_MS = 100000 };

bool loan_is_blocked(const struct loan *l)
{
    bool waits = false;
    for (const struct warm_channel *c = l->all->parts->tasks->warm.first; c; c = c->next) {
        if (!c->is_local || !c->part || !c->task->warm || !id_equal(&c->peer, &l->caller.leader)) continue;
        if (c->part->stage != PART_QUEUED) return false;
        waits = true;
    }
    return waits;
}

uint64_t loan_patience_ms(const struct loan *l)
{
    return LEAST_MS + l->bytes / MOVED_BYTES_PER_MS;
}
