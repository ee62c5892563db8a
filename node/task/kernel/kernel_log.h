// Log of a kernel's record (runs/ledger/record/record.h): the task, its source, and the signed result of each part. The
// task's maker signs the checkpoint. Pure; any thread.
//
//   entry 0   the task's description
//   entry 1   u8 1 | hash of the recipe's object (kernel_recipe.h) | the hash of the results, as the command printed it
//   others    u8 2 | a worker's signed report (runs/task/result.h) | a bit for each of its results, the lowest first
//
// A report may hold results that were repeated or outvoted. The bits mark those that stand.
//
// Invariants of a log that is accepted
//   1. Each part has exactly one marked result, and that is a success. Result number n is of part n mod the parts.
//   2. Each report is signed by its worker, for this task.
//   3. No entry is a decision, so all certificates are empty.
#ifndef NODE_TASK_KERNEL_KERNEL_LOG_H
#define NODE_TASK_KERNEL_KERNEL_LOG_H

#include "runs/task/result.h"
#include "runs/ledger/record/record.h"
#include "node/task/kernel/kernel_task.h"

struct kernel_log_part {
    struct core_hash value;  // the hash of its value (kernel_task.h)
    struct core_id worker;
    bool is_signed;
};

struct kernel_log {
    struct core_hash id;
    struct task_spec spec;  // points into the record
    struct kernel_task task;
    struct core_hash recipe, results;
    struct kernel_log_part *parts;  // task.plan.parts
};

// Is entry 0 meant as a task's description? Its signature isn't checked.
bool kernel_log_is(const struct record *r);
// Checks all entries of an untrusted record. VERIFY_FAILED, with `why`; UNSUPPORTED: a newer release described the
// task; NO_MEMORY. Free the log in any case.
CORE_MUST_USE enum core_err kernel_log_read(struct kernel_log *log, const struct record *r, char why[RECORD_WHY_SIZE]);
void kernel_log_free(struct kernel_log *log);

// A part's standing result.
struct kernel_log_result {
    struct slice report;  // a valid one
    uint32_t number;      // of the result in it
};
// Sets the entries of `r`, and sorts `results`. `*bytes` receives their memory; the caller frees it and both lists of
// `r`, also after NO_MEMORY. `hashes`: those of the recipe and of the results.
CORE_MUST_USE enum core_err kernel_log_write(struct record *r, uint8_t **bytes, struct slice description,
                                             const struct core_hash hashes[2], struct kernel_log_result *results,
                                             uint32_t count);

#endif
