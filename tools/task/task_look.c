// task ls, show, logs, cancel.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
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
        table_add(&table, TINT_NONE, "%s",
                  field_text(task, "failure", NULL) ? "failed" : field_text(task, "state", ""));
        table_add(&table, TINT_NONE, "%.0f/%.0f", field_number(task, "counted", 0), field_number(task, "parts", 0));
        table_add(&table, TINT_NONE, "%.0f", field_number(task, "failed", 0));
        table_add(&table, TINT_NONE, "%s", field_text(task, "by", ""));
        table_add(&table, TINT_NONE, "%s", field_text(task, "order", ""));
    }
    table_print(&table, &call->out);
    if (i == 0)
        output_note(&call->out, "No tasks yet; 'mycel help task run' shows how to run a program over many files.");
    json_decref(answer);
    return status;
}

// A task with the results that there are: {"task", "results"}. The exit status; NULL with a failure.
static int fetch_task(struct call *call, json_t **all)
{
    struct client c;
    json_t *results = json_array(), *task = NULL;
    int status = client_open(&c, call), final = 0;
    if (!status) {
        status = client_send(&c, "task_follow", json_pack("{s:s}", "task", call->args.words[0]));
        for (bool last = false; !status && !last;) {
            json_t *answer;
            status = client_next(&c, CLIENT_PATIENCE_MS, &answer, &last, &final);
            if (!answer) break;
            if (!call->out.json) client_make_safe(answer);
            if (!task) task = json_incref(json_object_get(answer, "task"));
            json_array_extend(results, json_object_get(answer, "results"));
            json_decref(answer);
        }
        client_close(&c);
    }
    *all = status || final || !task ? NULL : json_pack("{s:O, s:O}", "task", task, "results", results);
    json_decref(task);
    json_decref(results);
    return status ? status : final;
}

static void name_of(const json_t *task, const struct task_inputs *inputs, const json_t *result, char *out)
{
    task_part_name(inputs, (uint64_t)field_number(task, "first", 0), (uint32_t)field_number(task, "digits", 0),
                   (uint32_t)field_number(result, "part", 0), out);
}

static void print_workers(const json_t *task)
{
    size_t i;
    json_t *w;
    json_array_foreach(json_object_get(task, "workers"), i, w)
    {
        const char *why = field_text(w, "why", "");
        printf("  %-16s %s%s%s\n", field_text(w, "peer", ""),
               !field_true(w, "alive")           ? "gone"
               : field_number(w, "parts", 0) > 0 ? "works"
                                                 : "lends nothing",
               why[0] ? ": " : "", why);
    }
}

int command_task_show(struct call *call)
{
    json_t *all, *result;
    struct task_inputs inputs;
    char name[INPUT_NAME_MAX + 1];
    size_t i;
    int status = fetch_task(call, &all);
    if (!all) return status;
    if (call->out.json) {
        output_json(all);
        return status;
    }
    const json_t *task = json_object_get(all, "task");
    status = task_names(call, task, &inputs);
    printf("task      %s\nstate     %s\nparts     %.0f of %.0f have a result, %.0f failed\nby        %s, %s\nprogram   "
           "%s\n",
           field_text(task, "id", ""), field_text(task, "state", ""), field_number(task, "counted", 0),
           field_number(task, "parts", 0), field_number(task, "failed", 0), field_text(task, "by", ""),
           field_text(task, "created", ""), field_text(task, "order", ""));
    if (field_text(task, "failure", NULL)) printf("failure   %s\n", field_text(task, "failure", ""));
    printf("peers\n");
    print_workers(task);
    task_found_print(json_object_get(task, "total"), "total");
    if (json_object_get(task, "reduce"))
        printf("total     %s of %.0f parts: %s\n", field_text(task, "reduce", ""), field_number(task, "summed", 0),
               field_text(task, "preview", "not on this peer"));
    json_array_foreach(json_object_get(all, "results"), i, result)
    {
        if (strcmp(field_text(result, "state", ""), "failed") != 0) continue;
        name_of(task, &inputs, result, name);
        output_line(name);
        printf("failed    %s: status %.0f at %s\n", name, field_number(result, "status", 0),
               field_text(result, "peer", ""));
    }
    task_inputs_free(&inputs);
    json_decref(all);
    return status;
}

int command_task_logs(struct call *call)
{
    const char *wanted = call->args.word_count > 1 ? call->args.words[1] : NULL;
    json_t *all, *result;
    struct task_inputs inputs;
    char name[INPUT_NAME_MAX + 1];
    size_t i;
    bool any = false;
    int status = fetch_task(call, &all);
    if (!all) return status;
    const json_t *task = json_object_get(all, "task");
    const char *tmp = getenv("TMPDIR");
    if (task_is_over(task)) {
        output_error(&call->out, "NOT_FOUND", "the task is %s: its programs' output was deleted with it",
                     field_text(task, "state", ""));
        json_decref(all);
        return core_error_exit(CORE_ERR_NOT_FOUND);
    }
    status = task_names(call, task, &inputs);
    json_array_foreach(json_object_get(all, "results"), i, result)
    {
        struct task_result r;
        name_of(task, &inputs, result, name);
        if (status || (wanted && strcmp(wanted, name) != 0)) continue;
        if (json_object_get(task, "reduce") && strcmp(field_text(result, "state", ""), "failed") != 0) continue;
        any = true;
        output_line(name);
        if (json_object_get(result, "found")) {
            task_found_print(json_object_get(result, "found"), name);
            continue;
        }
        status = task_result_open(call, field_text(result, "object", ""), tmp && *tmp ? tmp : "/var/tmp", &r);
        if (status) break;
        if (!wanted) output_note(&call->out, "== %s", name);
        task_result_print(&r, false, 0, stdout);
        fflush(stdout);
        task_result_print(&r, true, 0, stderr);
        task_result_drop(&r);
    }
    if (!status && !any && json_object_get(task, "reduce")) {
        output_note(&call->out, "A reduced task keeps the output of failed parts only.");
    } else if (!status && wanted && !any) {
        output_error(&call->out, "NOT_FOUND", "no part '%s' has a result; 'mycel task show %s' shows the parts", wanted,
                     call->args.words[0]);
        status = core_error_exit(CORE_ERR_NOT_FOUND);
    }
    task_inputs_free(&inputs);
    json_decref(all);
    return status;
}

int command_task_cancel(struct call *call)
{
    json_t *answer;
    const int status = client_ask(call, "task_cancel", json_pack("{s:s}", "task", call->args.words[0]),
                                  2 * CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    if (call->out.json) {
        output_json(answer);
        return status;
    }
    if (strcmp(field_text(answer, "state", ""), "cancelled") == 0)
        output_note(&call->out, "Cancelled.");
    else
        output_note(&call->out, "Most members that decide are offline: it ends when they are back.");
    json_decref(answer);
    return status;
}
