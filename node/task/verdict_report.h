// Reports of a task's verdicts (runs/task/verdicts.h): to clients as JSON (docs/reference/json.md), and into this
// peer's standings. Loop's thread.
#ifndef NODE_TASK_VERDICT_REPORT_H
#define NODE_TASK_VERDICT_REPORT_H

#include <jansson.h>

#include "node/task/task_ref.h"
#include "node/task/tasks.h"

struct session;

// Adds the other members that ran the part to the JSON of its standing result, and says if it differs.
void verdict_report_part(const struct tasks *all, const struct task_verdict *verdict, json_t *part);

struct verdicts_told {
    uint32_t convictions;
    bool audits;
};
// Sends a client the convictions that it hasn't been told, and the audits once the task is complete.
void verdict_report_news(const struct tasks *all, const struct task_ref *ref, struct verdicts_told *told,
                         struct session *s);
// The numbers of audited parts, in all and by device; NULL: the task has no audits.
json_t *verdict_report_audits(const struct tasks *all, const struct job *job);

// Handles TASK_WORK_CONVICTION and TASK_WORK_AUDITED. The task's maker notes both, and a convicted peer its conviction.
void verdict_report_standings(struct tasks *all, uint32_t kind, const struct task_work *work);

#endif
