// task show: a task, its workers, and each part's state, host, time and memory.
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/cli/csv.h"
#include "tools/cli/verbs.h"
#include "tools/task/task_names.h"
#include "tools/task/task_view.h"

enum { SCREEN_PARTS = 40, STATUS_LATE = 124 };

struct shown {
    struct task_view view;
    json_t *results, *running;
    const json_t **of_part;  // its result, or its entry among the running ones; NULL: it waits
};

static bool take_answer(void *context, json_t *answer)
{
    struct shown *s = context;
    json_array_extend(s->results, json_object_get(answer, "results"));
    json_array_extend(s->running, json_object_get(answer, "running"));
    return true;
}

static void read_record(struct shown *s)
{
    static const char *const private[] = {"texts", "cut", "files", "folder"};
    for (uint64_t p = 0; p < s->view.parts; p++) {
        json_t *result = json_deep_copy(task_record_result(&s->view.record, p));
        for (size_t i = 0; i < sizeof private / sizeof *private; i++) json_object_del(result, private[i]);
        if (result) json_array_append_new(s->results, result);
    }
}

static void name_parts(struct shown *s, json_t *list)
{
    char number[TEXT_SIZE];
    json_t *item;
    size_t i;
    json_array_foreach(list, i, item)
    {
        const uint64_t part = (uint64_t)field_number(item, "part", 0);
        json_object_set_new(item, "name", json_string(task_names_get(s->view.names, part, number)));
        if (part < s->view.parts) s->of_part[part] = item;
    }
}

static const char *state_of(const struct shown *s, const json_t *part)
{
    const char *state = field_text(s->view.task, "state", "");
    const bool may_begin = strcmp(state, "running") == 0 || strcmp(state, "paused") == 0;
    if (part) return field_text(part, "state", "");
    if (s->view.removed && json_object_get(s->view.task, "reduce") && strcmp(state, "done") == 0) return "done";
    return !may_begin ? "missing" : field_true(s->view.task, "own") ? "waiting" : "open";
}

// ---- CSV ----

static void print_time(const json_t *part, const char *key)
{
    const json_int_t ms = json_integer_value(json_object_get(part, key));
    const time_t seconds = (time_t)(ms / 1000);
    char text[TEXT_SIZE];
    struct tm t;
    putchar(',');
    if (ms && gmtime_r(&seconds, &t) && strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &t))
        printf("%s.%03dZ", text, (int)(ms % 1000));
}

static void print_number(const json_t *part, const char *key, int decimals)
{
    putchar(',');
    if (json_is_number(json_object_get(part, key))) printf("%.*f", decimals, field_number(part, key, 0));
}

static void print_name(const char *name)
{
    char text[INPUT_NAME_MAX + 1];
    const bool is_number =
        name[0] && strlen(name) < 16 && !name[strspn(name, "0123456789")] && (name[0] != '0' || !name[1]);
    snprintf(text, sizeof text, "%s", name);
    if (isatty(STDOUT_FILENO)) output_line(text);
    if (is_number || !name[0])
        fputs(name, stdout);
    else
        csv_text(stdout, text);
}

static void print_csv(const struct shown *s)
{
    char number[TEXT_SIZE];
    puts("number,part,state,status,tries,host,start,end,seconds,memory_bytes");
    for (uint64_t p = 0; p < s->view.parts; p++) {
        const json_t *part = s->of_part[p];
        printf("%llu,", (unsigned long long)task_names_number(s->view.names, p));
        print_name(task_names_get(s->view.names, p, number));
        printf(",%s", state_of(s, part));
        print_number(part, "status", 0);
        print_number(part, "tries", 0);
        putchar(',');
        print_name(field_text(part, "peer", ""));
        print_time(part, "start_ms");
        print_time(part, "end_ms");
        print_number(part, "seconds", 3);
        print_number(part, "memory_bytes", 0);
        putchar('\n');
    }
}

// ---- text ----

static void print_task(const json_t *task)
{
    size_t i;
    json_t *item;
    printf("task      %s\nstate     %s\nparts     %.0f of %.0f have a result, %.0f failed\nby        %s, %s\nprogram   "
           "%s\n",
           field_text(task, "id", ""), task_state_text(task), field_number(task, "counted", 0),
           field_number(task, "parts", 0), field_number(task, "failed", 0), field_text(task, "by", ""),
           field_text(task, "created", ""), field_text(task, "order", ""));
    json_array_foreach(json_object_get(task, "after"), i, item) printf("after     %.8s\n", json_string_value(item));
    if (field_text(task, "failure", NULL)) printf("failure   %s\n", field_text(task, "failure", ""));
    if (!task_is_over(task) && field_text(task, "waiting", NULL))
        printf("waits     %s\n", field_text(task, "waiting", ""));
    if (!task_is_over(task) && json_array_size(json_object_get(task, "workers"))) printf("peers\n");
    json_array_foreach(task_is_over(task) ? NULL : json_object_get(task, "workers"), i, item)
    {
        const char *why = field_text(item, "why", "");
        const char *state = field_number(item, "parts", 0) > 0 ? "works" : "lends nothing";
        printf("  %-16s %s%s%s\n", field_text(item, "peer", ""), field_true(item, "alive") ? state : "gone",
               why[0] ? ": " : "", why);
    }
    task_found_print(json_object_get(task, "total"), "total");
    if (json_object_get(task, "reduce"))
        printf("total     %s of %.0f parts: %s\n", field_text(task, "reduce", ""), field_number(task, "summed", 0),
               field_text(task, "preview", "not on this peer"));
}

static void add_row(struct table *t, const struct shown *s, uint64_t p)
{
    char number[TEXT_SIZE], name[INPUT_NAME_MAX + 1], text[TEXT_SIZE];
    const json_t *part = s->of_part[p];
    const char *state = state_of(s, part);
    const double status = field_number(part, "status", -1), seconds = field_number(part, "seconds", -1);
    const double memory = field_number(part, "memory_bytes", 0), tries = field_number(part, "tries", 0);
    const bool failed = strcmp(state, "failed") == 0;
    snprintf(name, sizeof name, "%s", task_names_get(s->view.names, p, number));
    output_line(name);
    table_add(t, TINT_NONE, "%s", name);
    table_add(t, failed ? TINT_BAD : TINT_NONE, "%s", failed && status == STATUS_LATE ? "timed out" : state);
    table_add(t, TINT_NONE, status < 0 ? "-" : "%.0f", status);
    table_add(t, TINT_NONE, tries < 1 ? "-" : "%.0f", tries);
    table_add(t, TINT_NONE, "%s", field_text(part, "peer", "-"));
    table_add(t, TINT_NONE, "%s", seconds < 0 ? "-" : text_seconds(text, seconds));
    table_add(t, TINT_NONE, "%s", memory > 0 ? text_bytes(text, memory) : "-");
}

// A terminal would lose the task's lines above many parts.
static void print_parts(const struct call *call, const struct shown *s)
{
    static const struct table_column columns[] = {{"PART", false, 28}, {"STATE", false, 0}, {"STATUS", true, 0},
                                                  {"TRIES", true, 0},  {"HOST", false, 14}, {"TIME", true, 0},
                                                  {"MEMORY", true, 0}};
    const bool shows_all = s->view.parts <= SCREEN_PARTS || args_has(&call->args, "parts") || !isatty(STDOUT_FILENO);
    struct table table;
    uint64_t rows = 0;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (uint64_t p = 0; p < s->view.parts; p++) {
        const bool stands_out = s->of_part[p] && strcmp(state_of(s, s->of_part[p]), "done") != 0;
        if (!shows_all && (!stands_out || rows == SCREEN_PARTS)) continue;
        add_row(&table, s, p);
        rows++;
    }
    if (rows) putchar('\n');
    table_print(&table, &call->out);
    fflush(stdout);
    if (!shows_all) output_note(&call->out, "Only running and failed parts are listed; --parts or --csv lists all.");
}

int command_task_show(struct call *call)
{
    struct shown s = {.results = json_array(), .running = json_array()};
    const bool every = !call->out.json || args_has(&call->args, "parts");
    int status = task_view_open(call, call->args.words[0], &s.view);
    if (!status && s.view.removed)
        read_record(&s);
    else if (!status)
        status =
            task_view_follow(call, &s.view, json_pack("{s:b, s:b}", "running", true, "every", every), take_answer, &s);
    s.of_part = calloc(s.view.parts + 1, sizeof(json_t *));
    check(s.of_part);
    name_parts(&s, s.running);
    name_parts(&s, s.results);
    if (!status && call->out.json) {
        output_json(json_pack("{s:O, s:O, s:O}", "task", s.view.task, "results", s.results, "running", s.running));
    } else if (!status && args_has(&call->args, "csv")) {
        print_csv(&s);
    } else if (!status) {
        print_task(s.view.task);
        print_parts(call, &s);
    }
    free(s.of_part);
    json_decref(s.results);
    json_decref(s.running);
    task_view_close(&s.view);
    return status;
}
