// task ls.
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/look/work_causes.h"
#include "tools/task/task_result.h"

int command_task_ls(struct call *call)
{
    json_t *answer, *task;
    const int status = client_ask(call, "task_ls", NULL, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    static const struct table_column columns[] = {{"ID", false, 16},   {"STATE", false, 0}, {"PARTS", true, 0},
                                                  {"FAILED", true, 0}, {"BY", false, 16},   {"PROGRAM", false, 32}};
    struct table table;
    size_t i;
    table_open(&table, columns, 6);
    json_array_foreach(json_object_get(answer, "tasks"), i, task)
    {
        table_add(&table, TINT_NONE, "%.8s", field_text(task, "id", ""));
        table_add(&table, TINT_NONE, "%s", task_state_text(task));
        table_add(&table, TINT_NONE, "%.0f/%.0f", field_number(task, "counted", 0), field_number(task, "parts", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(task, "failed", 0));
        table_add(&table, TINT_NONE, "%s", field_text(task, "by", ""));
        table_add(&table, TINT_NONE, "%s", field_text(task, "order", ""));
    }
    table_print(&table, &call->out);
    fflush(stdout);
    work_say_causes(&call->out, json_object_get(answer, "tasks"), "task show");
    if (i == 0)
        output_note(&call->out, "No tasks yet; 'mycel help task run' shows how to run a program over many files.");
    if (field_number(answer, "left_out", 0) > 0)
        output_note(&call->out, "%.0f more jobs are queued.", field_number(answer, "left_out", 0));
    json_decref(answer);
    return status;
}
