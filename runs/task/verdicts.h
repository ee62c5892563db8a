// Verdicts on a task's parts, for the driver: the outcome of comparing a part's copies, and the members that were
// outvoted. verdict_parts.h explains the states behind them. Call these between two events.
#ifndef RUNS_TASK_VERDICTS_H
#define RUNS_TASK_VERDICTS_H

#include "core/standings.h"
#include "runs/task/task_job.h"

enum task_verdict_kind {
    TASK_UNCHECKED,  // one member ran the part
    TASK_AGREED,     // two got the same result
    TASK_OUTVOTED,   // they didn't, and a third member got the result of one of them
    TASK_DISPUTED,   // there is no third member, or it got a third result
};

struct task_verdict {
    enum task_verdict_kind kind;
    struct task_part_result copies[TASK_COPIES];  // as many as `kind` says; a DISPUTED part has two
    uint32_t outvoted;                            // of an OUTVOTED part: 0 or 1
    bool differs;                                 // the part has no result
    uint32_t standing;                            // otherwise the copy that is its result; 0 if it differs
};

// `part` is below task_spec_distinct. False: a copy is still due, or the part may still be drawn for an audit.
bool task_part_verdict(const struct job *job, uint32_t part, struct task_verdict *verdict);

#define TASK_WHY_CONVICTED "was outvoted, and takes no more parts"  // as task_worker_status.why

// A kernel's worker that was outvoted. It takes no more part in the task.
struct task_conviction {
    struct core_id worker;
    uint8_t device;
    uint32_t part;
    struct core_id majority[2];
    bool casts_doubt;  // on the result: beside earlier convictions, it shows that wrong members may have agreed
};
bool task_conviction_at(const struct job *job, uint32_t index, struct task_conviction *conviction);  // false: fewer

// A device that has results in a task with audits. The numbers cover its results that stand now.
struct task_audited_device {
    struct core_id worker;
    uint8_t number;  // as in task_part_result
    uint32_t parts;
    uint32_t undrawn;    // of these, the parts that may still be drawn
    uint32_t audits;     // .. that were drawn
    uint32_t ended;      // .. whose audit has a verdict
    uint32_t confirmed;  // .. and which another member has reproduced
};
bool task_audited_device_at(const struct job *job, uint32_t index, struct task_audited_device *device);  // false: fewer

// The name under which a device has its standing: that of task_device_name for a kernel, else "programs".
const char *task_standing_name(const struct task_spec *spec, uint8_t device, char name[TASK_DEVICE_NAME_SIZE]);

#endif
