// job usage: the GPU time of a cluster's jobs, for each person and host.
#include <string.h>
#include <sys/param.h>

#include "core/defaults.h"
#include "core/json_values.h"
#include "node/clock.h"
#include "tools/cli/client.h"
#include "tools/cli/csv.h"
#include "tools/cli/verbs.h"
#include "tools/job/history_fetch.h"

enum { DAY_SECONDS = 86400, HOUR_SECONDS = 3600 };

static void print_csv(const json_t *rows)
{
    static const char *const texts[] = {"by", "by_id", "peer", "id"};
    printf("person,person_id,host,host_id,jobs,gpu_seconds,utilisation\r\n");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        for (size_t k = 0; k < sizeof texts / sizeof *texts; k++) {
            csv_text(stdout, field_text(row, texts[k], ""));
            putchar(',');
        }
        printf("%.0f,%.3f,", field_number(row, "jobs", 0), field_number(row, "gpu_seconds", 0));
        if (field_number(row, "utilisation", -1) >= 0) printf("%.2f", field_number(row, "utilisation", 0));
        printf("\r\n");
    }
}

static void add_row(struct table *table, const json_t *row)
{
    const double utilisation = field_number(row, "utilisation", -1);
    table_add(table, TINT_NONE, "%s", field_text(row, "by", "(all)"));
    table_add(table, TINT_NONE, "%s", field_text(row, "peer", "(all)"));
    table_add(table, TINT_NONE, "%.0f", field_number(row, "jobs", 0));
    table_add(table, TINT_NONE, "%.2f", field_number(row, "gpu_seconds", 0) / HOUR_SECONDS);
    if (utilisation < 0)
        table_add(table, TINT_NONE, "-");
    else
        table_add(table, TINT_NONE, "%.0f%%", 100 * utilisation);
}

static bool is_same_person(const json_t *a, const json_t *b)
{
    return json_equal(json_object_get(a, "by_id"), json_object_get(b, "by_id"));
}

// A total is left out where it would repeat a row. `usage` and `people` have one order.
static void print_table(const struct call *call, const json_t *sums)
{
    static const struct table_column columns[] = {{"PERSON", false, TABLE_CELL_MAX},
                                                  {"HOST", false, TABLE_CELL_MAX},
                                                  {"JOBS", true, 0},
                                                  {"GPU-HOURS", true, 0},
                                                  {"UTIL", true, 0}};
    const json_t *usage = json_object_get(sums, "usage"), *people = json_object_get(sums, "people");
    const json_t *hosts = json_object_get(sums, "hosts");
    struct table table;
    table_open(&table, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0, next = 0; i < json_array_size(people); i++) {
        const size_t first = next;
        while (is_same_person(json_array_get(usage, next), json_array_get(people, i)))
            add_row(&table, json_array_get(usage, next++));
        if (next - first > 1) add_row(&table, json_array_get(people, i));
    }
    for (size_t i = 0; json_array_size(people) > 1 && i < json_array_size(hosts); i++)
        add_row(&table, json_array_get(hosts, i));
    table_print(&table, &call->out);
    if (!json_array_size(usage)) output_note(&call->out, "The hosts know of no job in that time.");
}

// A member that lends nothing runs no jobs, and is often a laptop that is off.
static bool lacks_host(const struct job_history *history)
{
    for (size_t i = 0; i < json_array_size(history->silent); i++) {
        const json_t *id = json_object_get(json_array_get(history->silent, i), "id");
        for (size_t k = 0; k < json_array_size(history->members); k++) {
            const json_t *member = json_array_get(history->members, k);
            if (json_equal(json_object_get(member, "id"), id) && !field_true(member, "helper")) return true;
        }
    }
    return false;
}

int command_job_usage(struct call *call)
{
    const bool is_csv = strcmp(args_text(&call->args, "as", "text"), "csv") == 0;
    const uint64_t asked_s = args_seconds(&call->args, "since", (uint64_t)DEFAULT_USAGE_DAYS * DAY_SECONDS);
    const uint64_t period_s = MIN(asked_s, (uint64_t)HISTORY_DAYS * DAY_SECONDS), now_s = node_wall_s();
    const uint64_t since_s = now_s - MIN(period_s, now_s);
    struct job_history history;
    if (is_csv && call->out.json) {
        output_error(&call->out, "USAGE", "--json and --as csv are mutually exclusive; choose one");
        return core_error_exit(CORE_ERR_USAGE);
    }
    const int status = job_history_fetch(call, since_s, &history);
    if (status) return status;
    json_t *sums = job_history_usage(&history, 1000 * since_s);
    if (call->out.json) {
        json_object_update_new(sums, json_pack("{s:o, s:o, s:O, s:o}", "since", json_time(since_s), "until",
                                               json_time(now_s), "unanswered", history.silent, "gpus",
                                               job_history_gpus(&history, 1000 * since_s, 1000 * now_s)));
        output_json(json_incref(sums));
    } else if (is_csv) {
        print_csv(json_object_get(sums, "usage"));
    } else {
        print_table(call, sums);
    }
    fflush(stdout);
    job_history_warn(&history);
    if (asked_s > period_s) fprintf(stderr, "mycel: hosts keep only the last %d days\n", HISTORY_DAYS);
    const bool is_incomplete = lacks_host(&history);
    if (is_incomplete) fprintf(stderr, "mycel: the sums are incomplete; ask again when all hosts answer\n");
    json_decref(sums);
    job_history_close(&history);
    return is_incomplete ? core_error_exit(CORE_ERR_FAILED) : 0;
}
