// Report of a reduced task's total to a client that follows it (docs/reference/json.md, task): its beginning while it
// grows, and then its whole text, which a worker writes. Loop's thread.
#ifndef NODE_TASK_TOTAL_TOTAL_REPORT_H
#define NODE_TASK_TOTAL_TOTAL_REPORT_H

#include <jansson.h>

#include "gossip/reduce/aggregate_text.h"
#include "node/control/control_server.h"
#include "node/task/tasks.h"

struct total_writing;

// Starts zeroed.
struct total_report {
    struct total_writing *writing;
    struct aggregate_text text;  // `text` NULL: not written yet
    char *odd_key;               // a copy of text.odd.key
    size_t sent;
    bool told;
};

// Adds `reduce`, `summed` and `preview` to a report about the task, if it is reduced.
void total_report_preview(const struct job *job, json_t *report);
// Has the final total written. True: `r->text` has it.
bool total_report_write(struct total_report *r, struct tasks *all, const struct job *job);
// Sends as much of it as the client has room for. `r->told`: that was all.
void total_report_send(struct total_report *r, struct session *s);
bool total_report_is_under_way(const struct total_report *r);
void total_report_close(struct total_report *r);
// With audits a part is folded before it is compared, so a total with a part that differs is shown to nobody.
bool total_is_spoilt(const struct task_status *status);

#endif
