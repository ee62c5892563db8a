// A job queue as release 1.3 has stored it (runs/task/queue.h), for tests of the code that runs such a queue.
#ifndef TESTS_QUEUE_1_3_H
#define TESTS_QUEUE_1_3_H

#include <string.h>

#include "runs/task/queue.h"

// The queue for the job and its like. It points into `job`.
static inline struct task_spec queue_spec_1_3(const struct task_spec *job)
{
    struct task_spec queue = *job;
    queue.parts = 4096;
    queue.program.size = strlen((const char *)job->program.data) + 1;
    queue.tail.queue = queue.tail.measured = 1;
    queue.tail.large_leases = task_spec_has_side_effects(job);
    return queue;
}

// As task_entry_write, for a queue of either form.
static inline void write_entry_for(struct writer *w, const struct task_spec *queue, const struct task_spec *job,
                                   const struct task_entry_extras *extras)
{
    if (queue->tail.mixed) {
        task_entry_write(w, job, extras);
        return;
    }
    write_u64(w, job->created_ms);
    write_u64(w, job->first);
    write_u8(w, (uint8_t)job->digits);
    write_hash(w, &job->inputs);
    write_u8(w, (uint8_t)(job->tail.after.size / CORE_HASH_SIZE));
    if (job->tail.after.size) write_bytes(w, job->tail.after.data, job->tail.after.size);
    write_bytes(w, job->program.data, job->program.size);
}

#endif
