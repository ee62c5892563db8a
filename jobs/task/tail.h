// Tail of a task's description: the fields that mycel 1.2 added. A field that is zero or empty is never written, so a
// task without a tail keeps the bytes and the id that 1.1 gave it, and equal tails have equal bytes. A task with a tail
// needs LEVEL_1_2. To add a field, give it a member here and a row in tail.c. Pure; any thread.
//
//   32 folders   33 u64 1: the network   34 names of variables   35 their hash   36 working folder     (reach.h)
#ifndef JOBS_TASK_TAIL_H
#define JOBS_TASK_TAIL_H

#include "jobs/description.h"
#include "jobs/task/reach.h"

enum { TASK_TAIL_FIRST = 32 };  // the lowest tag

// Slices are views into the description's bytes. Numbers are uint64_t.
struct task_tail {
    struct task_reach reach;
};

bool task_tail_is_empty(const struct task_tail *tail);
bool task_tail_equal(const struct task_tail *a, const struct task_tail *b);
// Are all fields within their limits, and canonical?
bool task_tail_is_sound(const struct task_tail *tail);
void task_tail_write(struct writer *w, const struct task_tail *tail);
// Takes a field of untrusted bytes; one that is zero or empty fails the reader. False: the tag is unknown.
bool task_tail_take(struct task_tail *tail, struct description *d, uint16_t tag, struct slice value);

#endif
