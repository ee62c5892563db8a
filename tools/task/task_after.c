#include "tools/task/task_after.h"

#include <string.h>

#include "tools/task/task_view.h"

static bool has_succeeded(struct task_view *v)
{
    if (strcmp(field_text(v->task, "state", ""), "done") != 0 || field_number(v->task, "failed", 0) > 0) return false;
    // Replicas that differ aren't counted as failures, and a reduced task records only the parts that it left out.
    for (uint64_t p = 0; p < v->parts; p++)
        if (strcmp(field_text(task_record_result(&v->record, p), "state", "done"), "done") != 0) return false;
    return true;
}

static bool has_recorded_end(const struct call *call, const char *id)
{
    struct task_record record;
    (void)task_record_open(call, id, &record);
    json_t *task = task_record_last_state(&record);
    const bool has = task;
    json_decref(task);
    task_record_close(&record);
    return has;
}

static int add_ended(struct call *call, const char *id, json_t *after, json_t *succeeded)
{
    struct task_view view;
    int status = task_view_open(call, id, &view);
    json_t *whole_id = json_object_get(view.task, "id");
    if (!status && has_succeeded(&view)) {
        json_array_append(succeeded, whole_id);
    } else if (!status && view.removed) {
        output_error(&call->out, "REFUSED",
                     "--after %.8s: that task has failed parts, or was cancelled; 'mycel task ls' lists the tasks", id);
        status = core_error_exit(CORE_ERR_REFUSED);
    }
    json_array_append(after, whole_id);
    task_view_close(&view);
    return status;
}

int task_after_find(struct call *call, json_t **after, json_t **succeeded)
{
    const char *id;
    int status = 0;
    *after = json_array();
    *succeeded = json_array();
    for (size_t i = 0; !status && (id = args_nth(&call->args, "after", i)); i++) {
        if (has_recorded_end(call, id))
            status = add_ended(call, id, *after, *succeeded);
        else
            json_array_append_new(*after, output_text(id));
    }
    return status;
}
