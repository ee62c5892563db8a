// Work requests of a task to the peer's driver, and their answers. EFFECT_WORK carries `struct task_work`; answer with
// a `struct task_reply` through peer_work_done. The task may request the same work again (after a full disk): don't
// start it twice, and answer once.
#ifndef RUNS_TASK_WORK_H
#define RUNS_TASK_WORK_H

#include "runs/task/result.h"
#include "runs/task/slot_set.h"

enum task_work_kind {
    // asks how much this peer lends to tasks; answered by TASK_LENDS, and again whenever that changes
    TASK_WORK_LEND = 0x200,
    // run the program for `part`; answered by TASK_BEGAN and TASK_RAN (both optional) and TASK_ENDED, or by TASK_LOST.
    // For parts without output (builtin.h), `count` neighbours are requested, and answered, together. A kernel's batch
    // of `count` parts runs on `slot`, and may end early (pace.c)
    TASK_WORK_PART,
    // Of a reduced task. Write the bytes that task_total_named has for `total` to disk, and delete the earlier ones but
    // `decided`; answered by TASK_SAVED, also after an error
    TASK_WORK_SAVE,
    TASK_WORK_LOAD,  // read them; answered by TASK_LOADED
    // kill what was requested for `part`, or for a kernel's `slot`; answered by TASK_STOPPED once nothing of it runs,
    // unless it ends as usual
    TASK_WORK_STOP,
    // Of a mixed queue: can this peer run the entries among `count` from `part` on for which task_entry_is_checked
    // holds? Answered by one TASK_CHECKED
    TASK_WORK_CHECK,
    // News for this peer's standings (verdicts.h), without an answer: the conviction with the index `part` is new ..
    TASK_WORK_CONVICTION,
    TASK_WORK_AUDITED,  // .. and a task with audits is done
};

struct task_work {
    struct core_hash run;  // first
    uint32_t part, count;
    uint8_t tried;
    bool is_last_resort;   // of an entry: every worker has lost it or refuses it, so a stale input makes it fail
    uint32_t slot, ahead;  // as in struct task_attempt
    struct core_hash total, decided;
};

enum { TASK_WHY_SIZE = 128 };
enum { TASK_CODE_LATE = 124 };     // status of a part that has reached its time limit, the same as that of `timeout`
enum { TASK_CODE_NO_INPUT = 66 };  // EX_NOINPUT

enum task_reply_kind {
    TASK_LENDS,   // `slots` parts at a time; if 0, `why` says what this peer lacks for the task, or is empty
    TASK_RAN,     // the program has ended, and its output is being stored: another part may begin
    TASK_ENDED,   // the output is stored
    TASK_LOST,    // no result, for a reason (`why`) that isn't the program's fault. Others try, and this peer later
    TASK_TAKEN,   // this peer gave the task and has all results: the output needn't be kept
    TASK_SAVED,   // the total `object`
    TASK_LOADED,  // `value` has its bytes, or is empty
    TASK_BEGAN,   // the program has got a slot
    TASK_STOPPED,
    TASK_WAITS,     // the part, or the batch on `slot`, has long had no slot; TASK_BEGAN follows once it has one
    TASK_CHECKED,   // `count` `fits`
    TASK_KEPT,      // this peer gave the task, and keeps its results by itself (custody.c)
    TASK_DISCARDS,  // it gave the task, and won't keep the results of the entry `part`, or of TASK_WHOLE
};
#define TASK_WHOLE UINT32_MAX

// The answer to whether this peer can run an entry of a queue.
struct task_fit {
    uint32_t part;
    uint32_t slots;           // that it takes here; 0: it can't run here, ..
    char why[TASK_WHY_SIZE];  // .. for this reason
};

struct task_reply {
    enum task_reply_kind what;
    uint32_t slots;
    uint32_t ahead;  // LENDS: so many of these would have to wait for a slot
    uint32_t part;
    enum task_outcome outcome;
    uint32_t code;  // also with RAN
    bool timed_out;
    uint64_t size;
    struct core_hash object;
    struct slice value;  // of a reduced task's part that is done: an aggregate, whose shape and hash are the two above
    struct slice carried;  // as in task_part_result
    char why[TASK_WHY_SIZE];
    bool defers;              // LENDS: it is to take no further part for now, since earlier tasks go first
    bool lacks_input;         // LOST: the part's inputs couldn't be fetched
    struct task_usage usage;  // ENDED; it is dropped unless the task is measured
    // ---- of a queue ----
    uint32_t gpus;           // LENDS: those that no part of another task holds
    uint64_t busy_until_ms;  // LENDS: the time by which other tasks' running parts reach their limits
    uint32_t version;        // LENDS: it changes whenever earlier fits may no longer hold
    const struct task_fit *fits;
    // ---- of a kernel ----
    struct slot_set usable;  // LENDS
    uint32_t slot;           // RAN, LOST
    uint32_t count;          // RAN: number of parts that ran, from the batch's first on
    uint64_t took_us;        // the device's time for them; ENDED: for the part ..
    uint8_t device;          // .. and the device, as in task_part_result
    bool more;               // ENDED: another one follows at once
};

#endif
