// Internals of an arbitrated task (tail.h), for this folder's files only: audits, and the third member that decides.
//
// Each of the task's N parts has three copies, with the numbers p, N + p and 2 N + p, which three members must run. The
// first copy is due from the start, and with replicas the second. The others are dormant until their part needs them.
//
//   FIRST --its result counts--> UNDRAWN --a draw passes it--> UNCHECKED
//     |                             | a draw chooses it
//     |                             v
//     `--with replicas--------->  SECOND --both agree--> AGREED
//                                   | they differ
//                                   v
//                                 THIRD --it agrees with one--> OUTVOTED
//                                   `--it agrees with neither, or a draw waives it--> DISPUTED
//
//   messages   a worker signs a result, and the voters decide that it counts (task_job.c)
//              the task's maker draws among results that count, by a secret of its own, and broadcasts that (draws.c)
//              the voters put the draw into a value; it takes effect after the value's reports and its step
//
// A failed first copy is never drawn. In a kernel an outvoted worker is convicted: none of its later results counts.
// With audits, its first copies then reopen, and all parts do if the total has one of them (holders.c).
//
// Invariants
//   1. A part's state, and the convictions, are a function of the decided values alone.
//   2. Only a due copy counts, and only if its worker is allowed, isn't convicted, and has no other copy of the part.
//   3. A part is drawn only after its result counts, so no worker can know beforehand whether it will be.
//   4. When the task is complete, each device with a successful first copy has an audit with a verdict. The
//      maker's draws see to that; bench/sim/peers/tasks_audits.c checks it.
//   5. With audits, no successful first copy is of a convicted worker.
#ifndef RUNS_TASK_VERDICT_PARTS_H
#define RUNS_TASK_VERDICT_PARTS_H

#include "runs/task/task_parts.h"
#include "runs/task/verdicts.h"

// Those from PART_UNCHECKED on are final, unless the part reopens.
enum task_part_stage {
    PART_FIRST,
    PART_UNDRAWN,
    PART_SECOND,
    PART_THIRD,
    PART_UNCHECKED,
    PART_AGREED,
    PART_OUTVOTED,
    PART_DISPUTED,
};

// The effect of a draw on a part.
enum task_draw_action { DRAW_NONE, DRAW_PASS, DRAW_AUDIT, DRAW_WAIVE };

struct task_part_verdict {
    uint8_t stage;    // enum task_part_stage
    uint8_t drawn;    // DRAW_NONE, DRAW_PASS or DRAW_AUDIT
    bool is_waived;   // its third copy isn't waited for
    bool differs;     // as in task_verdict
    bool confirms;    // another member has reproduced the first copy
    uint32_t device;  // with audits: 1 + the index of the device with its successful first copy; 0: it has none
};

struct task_verdicts {
    // ---- verdicts.c: a function of the decided values ----
    struct task_part_verdict *parts;
    uint32_t unsettled;  // parts whose stage isn't final
    uint32_t differing;
    uint32_t thirds;  // parts in PART_THIRD
    uint32_t due;     // copies beyond spec.parts that are due, and have no result
    uint64_t serial;  // grows with each draw and each reopened part; a draw holds only for the number that it names
    struct task_audited_device *devices;
    uint32_t device_count;
    struct key_map device_places;
    struct task_conviction *convictions;
    uint32_t conviction_count;

    // ---- draws.c ----
    uint8_t draw[STATEMENT_LIMIT];  // the maker's statement that waits for a decision
    size_t draw_size;               // 0: there is none
    uint64_t draw_serial;
    bool has_news;           // at the maker: a decision has come since it last tried to draw
    uint64_t say_ms;         // .. when it repeats its draw
    uint64_t look_ms;        // .. when it looks again for third copies that nobody can run
    uint64_t unrunnable_ms;  // .. and since when there are some; 0: there are none
};

// Is the copy one that no part needs now?
static inline bool task_copy_is_dormant(const struct task_job *m, uint32_t copy)
{
    if (copy < m->spec.parts) return false;
    const uint32_t parts = task_spec_distinct(&m->spec);
    const struct task_part_verdict *v = &m->verdicts->parts[copy % parts];
    if (copy < 2 * parts) return v->drawn != DRAW_AUDIT;
    return v->stage != PART_THIRD && !m->parts[copy].report;
}

// ---- verdicts.c: all but the first also for a task that isn't arbitrated ----
CORE_MUST_USE enum core_err task_verdicts_open(struct task_job *m);  // NO_MEMORY
void task_verdicts_close(struct task_job *m);
bool task_results_agree(const struct task_part_result *a, const struct task_part_result *b);
bool task_is_convicted(const struct task_job *m, const struct core_id *worker);
bool task_verdicts_admit(const struct task_job *m, const struct core_id *worker);  // may its results count?
// Has one of the worker's audits ended, or is none to come? A total that waits for this rarely has to be rebuilt.
bool task_worker_is_tried(const struct task_job *m, const struct core_id *worker);
// Applies what follows from a value's reports and its draw. Call it after the value's step.
void task_verdicts_decided(struct task_job *m, const struct task_value *v, uint64_t now_ms, struct outbox *out);
void task_verdict_reopen(struct task_job *m, uint32_t copy);  // the copy's result has ceased to count
void task_verdicts_reopened(struct task_job *m);              // call it after the last of these
void task_verdict_draw(struct task_job *m, uint32_t part, enum task_draw_action action);

// ---- draws.c: only for an arbitrated task ----
void task_draws_advance(struct task_job *m, uint64_t now_ms, struct outbox *out);
void task_draw_word(struct task_job *m, const struct statement *statement);
struct slice task_draw_pending(const struct task_job *m);  // for this voter's next value; empty: there is none
bool task_draw_follows(const struct task_job *m, struct slice draw);
void task_draw_decided(struct task_job *m, struct slice draw);  // it may be empty

#endif
