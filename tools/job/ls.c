// job ls: the jobs that the peer lists, below this home's ended ones; or all that is known of one job.
#include <string.h>
#include <sys/param.h>

#include "node/clock.h"
#include "node/look/work_list.h"
#include "tools/cli/verbs.h"
#include "tools/job/events.h"
#include "tools/job/lookup.h"
#include "tools/job/snapshot.h"
#include "tools/look/work_causes.h"
#include "tools/look/work_text.h"

enum { ENDED_SHOWN = 10, LABEL_WIDTH = 9, WIDE = 120 };

// The time for which the job has run, or has waited for its first start.
static const char *describe_time(char out[TEXT_SIZE], const json_t *row)
{
    const int64_t end = job_has_ended(row) ? work_row_time(row, "ended") : (int64_t)node_wall_s();
    int64_t begin = work_row_time(row, "started");
    if (!begin && !job_has_ended(row)) begin = work_row_time(row, "created");
    if (!begin || end < begin) return "-";
    if (end - begin >= 60) return text_seconds(out, (double)(end - begin));
    snprintf(out, TEXT_SIZE, "%ds", (int)(end - begin));
    return out;
}

static void add_id_and_state(struct table *table, const json_t *row)
{
    const char *state = field_text(row, "state", "?");
    char id[JOB_ID_SIZE];
    table_add(table, TINT_NONE, "%s", job_shorten_id(id, field_text(row, "id", "")));
    if (strcmp(state, "failed") == 0)
        table_add(table, TINT_BAD, "failed %.0f", field_number(row, "status", 1));
    else
        table_add(table, TINT_NONE, "%s", state);
}

// A narrow table has room only for the jobs that are done, and those that have failed.
static void add_counts(struct table *table, const json_t *row)
{
    const double failed = field_number(json_object_get(row, "sweep"), "failed", 0);
    char text[WORK_TEXT_SIZE];
    if (!work_is_sweep(row))
        table_add(table, TINT_NONE, "-");
    else if (table->width >= WIDE)
        table_add(table, TINT_NONE, "%s", work_text_sweep(text, row, true));
    else if (failed > 0)
        table_add(table, TINT_NONE, "%s, %.0f failed", work_text_progress(text, row, true), failed);
    else
        table_add(table, TINT_NONE, "%s done", work_text_progress(text, row, true));
}

// A running sweep shows the GPUs of all its jobs.
static double count_gpus(const json_t *row)
{
    const double each = field_number(row, "gpus", 0);
    const bool runs = strcmp(field_text(row, "state", ""), "running") == 0;
    return each > 0 && runs && work_is_sweep(row) ? MAX(field_number(row, "busy", 0), each) : each;
}

static void add_row(struct table *table, const json_t *row)
{
    const json_t *hosts = json_object_get(row, "hosts");
    char time[TEXT_SIZE], names[TABLE_CELL_MAX] = "", gpus[TEXT_SIZE] = "-";
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        const size_t used = strlen(names);
        snprintf(names + used, sizeof names - used, "%s%s", i ? "," : "",
                 field_text(json_array_get(hosts, i), "peer", "?"));
    }
    if (json_object_get(row, "gpus")) snprintf(gpus, sizeof gpus, "%.0f", count_gpus(row));
    add_id_and_state(table, row);
    table_add(table, TINT_NONE, "%s", field_text(row, "by", "?"));
    table_add(table, TINT_NONE, "%s", gpus);
    table_add(table, TINT_NONE, "%s", describe_time(time, row));
    table_add(table, TINT_NONE, "%s", names[0] ? names : "-");
    table_add(table, TINT_NONE, "%s", field_text(row, "title", ""));
}

static void print_table(const struct call *call, json_t *rows)
{
    // Only a line that is too long cuts names.
    static const struct table_column columns[] = {{"ID", false, 0},   {"STATE", false, 0}, {"BY", false, TABLE_CELL_MAX},
                                                  {"GPUS", true, 0},  {"TIME", true, 0},   {"HOSTS", false, TABLE_CELL_MAX},
                                                  {"NAME", false, TABLE_CELL_MAX}, {"JOBS", false, 0}};
    struct table table;
    bool has_sweep = false;
    for (size_t i = 0; i < json_array_size(rows); i++) has_sweep |= work_is_sweep(json_array_get(rows, i));
    table_open(&table, columns, sizeof columns / sizeof *columns - !has_sweep);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        add_row(&table, json_array_get(rows, i));
        if (has_sweep) add_counts(&table, json_array_get(rows, i));
    }
    table_print(&table, &call->out);
    fflush(stdout);
    work_say_causes(&call->out, rows, "job ls");
    if (!json_array_size(rows)) output_note(&call->out, "No jobs yet; 'mycel help job run' shows how to start one.");
}

static void print_fact(const char *label, const char *text)
{
    char lead[TEXT_SIZE];
    snprintf(lead, sizeof lead, "%-*s", LABEL_WIDTH, label);
    if (text[0]) output_wrapped(stdout, LABEL_WIDTH, lead, text);
}

static void print_details(const json_t *row)
{
    static const char *const texts[] = {"id", "state", "by", "command", "folder", "created", "started", "ended"};
    static const char *const numbers[] = {"gpus", "restarts", "status"};
    char text[WORK_TEXT_SIZE];
    print_fact("name", field_text(row, "title", ""));
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) print_fact(texts[i], field_text(row, texts[i], ""));
    print_fact(job_has_ended(row) ? "ran" : "runs", work_text_hosts(text, row));
    print_fact("done", work_text_progress(text, row, false));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        const double number = field_number(row, numbers[i], -1);
        if (number >= 0) printf("%-*s%.0f\n", LABEL_WIDTH, numbers[i], number);
    }
    job_snapshot_print(row, print_fact);
    print_fact("waits", work_text_reason(text, row));
    print_fact("cause", field_text(row, "cause", ""));
}

static void print_sweeps_jobs(const struct call *call, const json_t *rows)
{
    static const struct table_column columns[] = {{"ID", false, 0}, {"STATE", false, 0}, {"NAME", false, TABLE_CELL_MAX}};
    struct table table;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        add_id_and_state(&table, json_array_get(rows, i));
        table_add(&table, TINT_NONE, "%s", field_text(json_array_get(rows, i), "title", ""));
    }
    putchar('\n');
    table_print(&table, &call->out);
}

// Adds what only this home knows: the job's events, its code's changes, and a sweep's jobs.
static void add_own_facts(const char *home, json_t *row)
{
    char record[PATH_MAX], snapshot[PATH_MAX], id[JOB_ID_SIZE], outer[JOB_ID_SIZE];
    struct sweep_ledger ledger;
    snprintf(id, sizeof id, "%s", field_text(row, "id", ""));
    snprintf(outer, sizeof outer, "%.*s", JOB_ID_DIGITS, id);
    job_snapshot_describe(row, job_record_path(snapshot, home, outer, ""), job_record_path(record, home, id, ""));
    json_t *list = json_array();
    if (sweep_ledger_open(&ledger, home, id)) {
        for (uint32_t number = 1; number <= ledger.count; number++)
            json_array_append_new(list, job_row_in_sweep(row, &ledger, number));
        json_object_set_new(row, "jobs", list);
        sweep_ledger_close(&ledger);
        return;
    }
    FILE *events = job_events_open(home, id);
    for (json_t *event; events && (event = job_events_next(events));) json_array_append_new(list, event);
    if (events) fclose(events);
    json_object_set_new(row, "events", list);
}

static int list_one(struct call *call)
{
    json_t *row;
    const int status = job_find(call, call->args.words[0], &row);
    if (status) return status;
    if (field_true(row, "own")) add_own_facts(call->home, row);
    if (call->out.json) {
        output_json(json_pack("{s:[o], s:i}", "jobs", row, "left_out", 0));
        return 0;
    }
    client_make_safe(row);
    print_details(row);
    if (json_object_get(row, "jobs")) print_sweeps_jobs(call, json_object_get(row, "jobs"));
    json_decref(row);
    return 0;
}

static bool has_job(const json_t *rows, const json_t *job)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (json_equal(json_object_get(json_array_get(rows, i), "id"), json_object_get(job, "id"))) return true;
    return false;
}

// The records are read last, so that a job that ends meanwhile isn't missed.
int command_job_ls(struct call *call)
{
    json_t *answer;
    if (call->args.word_count) return list_one(call);
    const int status = client_ask(call, "ranks_ls", NULL, CLIENT_PATIENCE_MS, &answer);
    if (!answer) return status;
    const bool shows_all = args_has(&call->args, "all") || call->out.json;
    json_t *ended = job_records_ended(call->home, shows_all ? SIZE_MAX : ENDED_SHOWN + 1);
    json_t *rows = json_object_get(answer, "jobs");
    const bool has_older = !shows_all && json_array_remove(ended, ENDED_SHOWN) == 0;
    for (size_t i = json_array_size(rows); i-- > 0;)
        if (has_job(ended, json_array_get(rows, i))) json_array_remove(rows, i);
    for (size_t i = 0; i < json_array_size(ended); i++) json_array_insert(rows, 0, json_array_get(ended, i));
    json_decref(ended);
    if (call->out.json) {
        output_json(answer);
        return 0;
    }
    client_make_safe(answer);
    print_table(call, rows);
    if (has_older) output_note(&call->out, "'mycel job ls --all' lists older jobs, too.");
    if (field_number(answer, "left_out", 0) > 0)
        output_note(&call->out, "%.0f more jobs are queued.", field_number(answer, "left_out", 0));
    json_decref(answer);
    return 0;
}
