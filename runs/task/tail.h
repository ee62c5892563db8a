// Tail of a task's description: the fields that came after 1.1. A field that is zero or empty is never written, so
// equal tails have equal bytes. To add a field, give it a member here and a row in tail.c. Pure; any thread.
//
//   32 folders   33 u64 1: the network   34 names of variables   35 their hash   36 working folder     (reach.h)
//   48 u64 placeholders   49 u64 jobs   50 u64 halt   51 ids of earlier tasks   52 u64 1: measured
//   53 u64 1: shell rules of 1.3   54 u64 GPUs   55 hosts of 1.8   56 u64 1: large leases   57 u64 1: a queue
//   58 u64 carried bytes   59 u64 1: a mixed queue   60 u64 1: arbitrated   61 u64 percent of audits
//   62 u64 1: retries after crashes   63 u64 bytes of GPU memory   64 hosts
#ifndef RUNS_TASK_TAIL_H
#define RUNS_TASK_TAIL_H

#include "runs/description.h"
#include "runs/task/reach.h"

enum { TASK_TAIL_FIRST = 32 };  // the lowest tag

enum { TASK_AFTER_MAX = 16, TASK_LEASE_SMALL = 128, TASK_GPUS_MAX = 16, TASK_HOSTS_MAX = 128 };
enum { TASK_READERS_SIZE = (1 + TASK_HOSTS_MAX) * CORE_ID_SIZE };
enum { TASK_CARRIED_MAX = 1024 };

// The placeholders that are replaced in a program's words (node/task/placeholders.h).
enum task_placeholders {
    TASK_PLACEHOLDERS_1_1,   // {} alone, as plain text also in a shell's script
    TASK_PLACEHOLDERS_ALL,   // {}, {.}, {#}, columns ..
    TASK_PLACEHOLDERS_NAME,  // {} alone
    TASK_PLACEHOLDERS_NONE,
    TASK_PLACEHOLDERS_1_3 = 4,  // a flag for ALL and NAME: a shell's script follows the rules of 1.3
};

// Slices are views into the description's bytes. Numbers are uint64_t.
struct task_tail {
    struct task_reach reach;
    uint64_t placeholders;   // enum task_placeholders, without its flag
    uint64_t jobs;           // most parts that run at a time in the whole mesh; 0: any number
    uint64_t halt;           // no part begins once so many have failed for good; 0: never
    struct slice after;      // ids of tasks that must succeed first; the task begins paused, and its maker resumes it
    uint64_t measured;       // 1: results have their usage (result.h)
    uint64_t shell_1_3;      // 1: TASK_PLACEHOLDERS_1_3
    uint64_t gpus;           // that a part needs, if they are more than the one of task_spec.gpu
    struct slice hosts_1_8;  // the first 8 bytes of each id of the only members that may run parts; they hide nothing
    uint64_t large_leases;   // 1: a worker may lease more than TASK_LEASE_SMALL parts (leases.c)
    uint64_t queue;          // 1: its parts are single jobs that its maker adds (queue.h)
    uint64_t carried;        // a result of at most so many bytes may stand in its report, and has no object (result.h)
    uint64_t mixed;          // 1: each job of the queue has a whole description of its own
    uint64_t arbitrated;     // 1: a third member runs a part whose two copies differ (verdict_parts.h)
    uint64_t audits;         // percent of the parts that a second member repeats, if it is arbitrated without replicas
    uint64_t crash_retries;  // 1: an entry of the mixed queue outlives as many crashes as it has retries (crashes.c)
    uint64_t gpu_memory;     // bytes that must be free on each of a part's GPUs
    struct slice hosts;      // ids of the only members that may run parts, and get files, variables and results
};

bool task_tail_is_empty(const struct task_tail *tail);
bool task_tail_equal(const struct task_tail *a, const struct task_tail *b);
// Are all fields within their limits, and canonical?
bool task_tail_is_sound(const struct task_tail *tail);
bool task_tail_allows_host(const struct task_tail *tail, const struct core_id *member);
// The members that may get the task's data, as the readers of an object (mesh/store/object.h): its maker, and then its
// hosts. Empty: all may.
struct slice task_tail_readers(const struct task_tail *tail, const struct core_id *maker,
                               uint8_t buffer[TASK_READERS_SIZE]);
void task_tail_write(struct writer *w, const struct task_tail *tail);
// Takes a field of untrusted bytes; one that is zero or empty fails the reader. False: the tag is unknown.
bool task_tail_take(struct task_tail *tail, struct description *d, uint16_t tag, struct slice value);

#endif
