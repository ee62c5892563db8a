// task logs: the output of a task's parts, from its record, its results in the mesh, and its running programs.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "tools/cli/verbs.h"
#include "tools/task/task_names.h"
#include "tools/task/task_view.h"

struct logs {
    struct call *call;
    struct task_view view;
    struct task_printer printer;
    bool *awaited;  // by part: it is wanted, and its result wasn't printed
    uint64_t awaited_count, wanted_count, last_wanted;
    bool is_running;  // a wanted part is
    int status;
};

// PART is a name, or "#7".
static void choose_parts(struct logs *l, const char *wanted)
{
    char number[TEXT_SIZE], place[TEXT_SIZE];
    l->awaited = calloc(l->view.parts + 1, sizeof *l->awaited);
    check(l->awaited);
    for (uint64_t p = 0; p < l->view.parts; p++) {
        snprintf(place, sizeof place, "#%llu", (unsigned long long)task_names_number(l->view.names, p));
        l->awaited[p] =
            !wanted || strcmp(wanted, task_names_get(l->view.names, p, number)) == 0 || strcmp(wanted, place) == 0;
        l->awaited_count += l->awaited[p];
        if (l->awaited[p]) l->last_wanted = p;
    }
    l->wanted_count = l->awaited_count;
}

static bool is_awaited(const struct logs *l, const json_t *about)
{
    const double part = field_number(about, "part", -1);
    return part >= 0 && part < (double)l->view.parts && l->awaited[(size_t)part];
}

// A command that fetches the results records each before it ends the task, which deletes them.
static void print_result(struct logs *l, const json_t *result, bool is_in_mesh)
{
    char number[TEXT_SIZE], shown[INPUT_NAME_MAX + 1];
    const uint64_t part = (uint64_t)field_number(result, "part", 0);
    const char *name = task_names_get(l->view.names, part, number);
    const json_t *recorded = task_record_result(&l->view.record, part);
    struct task_text texts[2];
    struct task_result r;
    l->awaited[part] = false;
    l->awaited_count--;
    if (json_object_get(result, "found")) {
        snprintf(shown, sizeof shown, "%s", name);
        output_line(shown);
        task_found_print(json_object_get(result, "found"), shown);
    } else if (recorded && (!is_in_mesh || !field_true(recorded, "cut"))) {
        task_record_texts(&l->view.record, recorded, texts);
        task_printer_result(&l->printer, part, name, texts);
    } else if (task_result_has_bytes(result) &&
               !(l->status = task_result_open(l->call, result, task_scratch_folder(), &r))) {
        task_result_texts(&r, texts);
        task_printer_result(&l->printer, part, name, texts);
        task_texts_close(texts);
        task_result_drop(&r);
    }
}

static bool take_answer(void *context, json_t *answer)
{
    struct logs *l = context;
    char number[TEXT_SIZE];
    const json_t *output = json_object_get(answer, "output");
    json_t *item;
    size_t i;
    if (is_awaited(l, output))
        task_printer_live(&l->printer, output,
                          task_names_get(l->view.names, (uint64_t)field_number(output, "part", 0), number));
    json_array_foreach(json_object_get(answer, "running"), i, item) l->is_running |= is_awaited(l, item);
    json_array_foreach(json_object_get(answer, "results"), i, item)
    {
        if (!l->status && is_awaited(l, item)) print_result(l, item, true);
    }
    const bool has_ended = json_object_get(answer, "halted") || json_object_get(answer, "reduced");
    return !l->status && l->awaited_count && !has_ended;
}

// Prints what `task cancel` has kept. False: it has kept nothing of the wanted parts.
static bool print_cancelled(struct logs *l)
{
    char number[TEXT_SIZE], *text = NULL;
    size_t room = 0;
    bool has_any = false;
    FILE *file = task_record_cancelled(&l->view.record, "re");
    while (file && getline(&text, &room, file) > 0) {
        json_t *output = json_loads(text, 0, NULL);
        const uint64_t part = (uint64_t)field_number(output, "part", 0);
        if (is_awaited(l, output)) task_printer_live(&l->printer, output, task_names_get(l->view.names, part, number));
        has_any |= is_awaited(l, output);
        json_decref(output);
    }
    free(text);
    if (file) fclose(file);
    return has_any;
}

static void print_total(struct logs *l)
{
    struct task_text texts[2] = {{.fd = -1}, {.fd = -1}};
    if (task_record_total(&l->view.record, &texts[0])) task_printer_result(&l->printer, l->view.parts, "total", texts);
    task_texts_close(texts);
}

static int print_logs(struct logs *l, const char *wanted)
{
    const struct output *out = &l->call->out;
    const json_t *task = l->view.task;
    const bool is_over = task_is_over(task), follows = args_has(&l->call->args, "follow");
    if (is_over && !l->view.record.order) {
        output_error(out, "NOT_FOUND",
                     "the task is %s: its programs' output was deleted with it, except where it was fetched",
                     field_text(task, "state", ""));
        return core_error_exit(CORE_ERR_NOT_FOUND);
    }
    if (!is_over && follows && !field_true(task, "own"))
        output_note(out, "Only %s gets the output of running parts; here it comes when a part ends.",
                    field_text(task, "by", "?"));
    if (!is_over && l->wanted_count) {
        json_t *fields = json_pack("{s:b, s:b}", "live", true, "wait", follows);
        if (l->wanted_count == 1) json_object_set_new(fields, "part", json_integer((json_int_t)l->last_wanted));
        const int status = task_view_follow(l->call, &l->view, fields, take_answer, l);
        if (status || l->status) return status ? status : l->status;
    }
    for (uint64_t p = 0; p < l->view.parts; p++) {
        const json_t *recorded = l->awaited[p] ? task_record_result(&l->view.record, p) : NULL;
        if (recorded) print_result(l, recorded, false);
    }
    if (is_over) l->is_running |= print_cancelled(l);
    if (!wanted && !l->printer.ends) print_total(l);
    if (l->awaited_count < l->wanted_count || l->is_running) return 0;
    if (json_object_get(task, "reduce") && l->wanted_count) {
        output_note(out, "A reduced task keeps the output of failed parts only.");
    } else if (wanted) {
        output_error(out, "NOT_FOUND", "no part '%s' %s; 'mycel task show %s' shows the parts", wanted,
                     l->wanted_count ? "has begun or has a result" : "exists", l->call->args.words[0]);
        return core_error_exit(CORE_ERR_NOT_FOUND);
    }
    return 0;
}

int command_task_logs(struct call *call)
{
    const char *wanted = call->args.word_count > 1 ? call->args.words[1] : NULL;
    struct logs l = {.call = call};
    int status = task_view_open(call, call->args.words[0], &l.view);
    if (!status) {
        choose_parts(&l, wanted);
        l.printer = (struct task_printer){.out = &call->out,
                                          .parts = l.view.parts,
                                          .ends = args_has(&call->args, "ends"),
                                          .tags = args_has(&call->args, "tag"),
                                          .headings = l.wanted_count > 1};
        status = print_logs(&l, wanted);
    }
    task_printer_close(&l.printer);
    free(l.awaited);
    task_view_close(&l.view);
    return status;
}
